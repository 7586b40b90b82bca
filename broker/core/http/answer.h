/*
 * The answer to one HTTP request. It is sent whole, or in pieces. The next piece is made when the
 * client has taken the last one, so a slow client costs little memory.
 *
 * If the client leaves, the answer becomes pointless. It still has to be ended.
 */
#pragma once

#include <event2/http.h>

#include "broker/core/net/tls.h"
#include "proto/base/budget.h"
#include "proto/base/thread.h"

struct answer;

struct http_client {
    struct slice address, peer; /* `peer` has the port, too */
    struct slice subject;       /* of its certificate; null: it has none */
};

/* These tell of the request. Call them before `serve` (http.h) returns. */
struct evhttp_request *answer_request(const struct answer *a);
const char *answer_path(const struct answer *a); /* as it was sent, with its escapes */
const char *answer_asked(const struct answer *a, const char *header); /* NULL: it was not sent */
bool answer_asked_has(const struct answer *a, const char *header, const char *word);
const struct tls_conn *answer_tls(const struct answer *a); /* NULL: plain HTTP */
const char *answer_method(const struct answer *a);         /* HEAD counts as "GET" */
struct http_client answer_client(const struct answer *a, struct arena *arena);
/* Ends the answer with 405 and returns true, unless the method is GET or HEAD. */
[[nodiscard]] bool answer_refuses_changes(struct answer *a) ON(NET);

void answer_header(struct answer *a, const char *name, const char *value) ON(NET);
/* Both send all of the answer, and free it. */
void answer_whole(struct answer *a, int status, const char *type, struct slice body) ON(NET);
void answer_text(struct answer *a, int status, const char *text) ON(NET);
/* Like answer_whole(), but takes the body and its charge over, until the client has the body. */
void answer_charged(struct answer *a, int status, const char *type, struct buffer *body,
                    struct charge *charge) ON(NET);

/* Begins an answer in pieces. With `gzip` the client may see a piece only with a later one. */
void answer_start(struct answer *a, const char *type, bool gzip) ON(NET);
/* Sends the text and clears it. more(arg) is called later, when the client has taken it or is
 * gone. */
void answer_send(struct answer *a, struct buffer *text, void (*more)(void *arg), void *arg) ON(NET);
bool answer_is_pointless(const struct answer *a) ON(NET); /* the client is gone */
/* Sends the last text, which may be empty, and frees the answer. more() is not called any more. */
void answer_end(struct answer *a, struct buffer *text) ON(NET);
/* Frees the answer and closes its connection. So the client learns that something is missing. */
void answer_abort(struct answer *a) ON(NET);

/* For http.c: what a connection and its answer know of each other. */
struct answer_seat {
    struct answer *answer; /* NULL: the connection is idle */
    int64_t since_ms;      /* when it became idle */
    struct tls_conn *tls;
};
struct answer *answer_new(struct evhttp_request *req, struct answer_seat *seat) ON(NET);
void answer_lose(struct answer *a) ON(NET); /* the connection is being closed */
