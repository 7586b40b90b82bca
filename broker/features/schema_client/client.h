/* Asks a schema registry by Confluent's REST API. Each call may wait. */
#pragma once

#include "proto/formats/envelope.h"

constexpr int SR_OK = 200;
constexpr int SR_NO_LOGIN = 401;
constexpr int SR_FORBIDDEN = 403;
constexpr int SR_NOT_FOUND = 404;
constexpr int SR_UNUSABLE = 422; /* also for an answer that is not understood */

struct sr_request {
    const char *method, *path; /* the path begins with a slash, and has the query */
    struct slice body;
};

/* The way to a registry: HTTP (remote.h), or a call inside the node. */
struct sr_client {
    /* Fills the empty `answer`, and returns the HTTP status. After 0 it has a sentence. */
    int (*ask)(void *arg, const struct sr_request *request, struct buffer *answer);
    /* May be NULL. Returns true if it is known without a request that there is no such schema. */
    bool (*lacks)(void *arg, const struct envelope *named);
    void *arg;
};

/* Some requests of one thread. Functions that take it return NULL or false after a failure. */
struct sr_session {
    struct sr_client client;
    struct arena *arena; /* for all results; it must have no limit */
    /* Of the last request: */
    int status;       /* 0: there was no answer */
    int32_t code;     /* the registry's error_code, or 0 */
    struct slice why; /* a sentence, unless the status is SR_OK */
};

const struct json *sr_ask(struct sr_session *s, struct sr_request request);
/* An answer of another kind is a failure. */
const struct json *sr_get(struct sr_session *s, enum json_kind kind, const char *path);
bool sr_fail(struct sr_session *s, int status, const char *fmt, ...) PRINTF(3, 4);
/* Whether the same request may succeed later. */
bool sr_is_passing(int status);

/* Returns `before`, the escaped name, and the formatted rest. */
const char *sr_path(struct sr_session *s, const char *before, struct slice name, const char *fmt,
                    ...) PRINTF(4, 5);
/* Members of an answer, which may be NULL. What is missing is null, or -1. */
struct slice sr_text(const struct json *map, const char *key);
int32_t sr_number(const struct json *map, const char *key);
