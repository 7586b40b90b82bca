/* One HTTP exchange through libcurl, with a body of any size. It blocks. Connections are kept. */
#pragma once

#include <stdatomic.h>

#include "replication/tier/store.h"

#define WEB_ANSWER_BYTES_MAX (16 << 20) /* of a body in memory */
#define WEB_HEADERS_MAX      8

struct web;

struct web_answer {
    int status; /* 0: there is no whole answer, and `failure` says why */
    char failure[160];
    int local_err; /* -errno if a file of this node was the cause, or -ECANCELED */
    bool lasting;  /* asking again will not help */
    bool has_etag;
    char date[40], range[80], region[40]; /* headers; "": not sent */
    struct buffer body;                   /* the caller frees it */
};

struct web_request {
    const char *method, *url;
    const char *headers[WEB_HEADERS_MAX]; /* "name: value"; the rest is NULL */
    const struct store_part *parts;       /* the body */
    int parts_count;
    /* Takes the body of a 2xx answer in place of answer.body. false ends the exchange. */
    bool (*take)(void *arg, struct web_answer *answer, struct slice piece);
    void *arg;
    int64_t silence_ms, timeout_ms;
    bool fresh; /* use a new connection */
};

/* `trusted` is a PEM file or NULL. Exchanges end within a second once *stopped is set. Returns NULL
 * and why if libcurl cannot be loaded. */
struct web *web_new(const char *trusted, const atomic_bool *stopped, const char **why) MUST_CHECK;
void web_free(struct web *w);
/* Follows no redirect, and uses no proxy. Any thread that may wait. */
struct web_answer web_ask(struct web *w, const struct web_request *request);

/* Copies up to `size` bytes of a body, from `position` on. Returns their number, or -errno. */
int64_t web_parts_read(const struct store_part *parts, int count, int64_t position, void *to,
                       size_t size);
int64_t web_parts_size(const struct store_part *parts, int count);
