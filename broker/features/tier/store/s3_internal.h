/* What s3.c and s3_request.c share. */
#pragma once

#include "broker/features/tier/store/addresses.h"
#include "broker/features/tier/store/credentials.h"
#include "broker/features/tier/store/pools.h"
#include "proto/base/thread.h"

constexpr int S3_TRANSFERS_MAX = 2 * POOL_CALLS + POOL_AHEAD_CALLS;

struct s3 {
    /* constant */
    struct pools pools;
    struct bucket bucket;
    char region[ADDRESS_REGION_MAX + 2];
    char sse[64], sse_key[320]; /* headers of each upload; "": none */
    int64_t timeout_ms;
    void (*waits)(const char *reason, int64_t left_ms); /* NULL: it is not patient */
    struct web *web;
    struct credentials *credentials;

    atomic_bool deletes_singly, puts_if_absent, has_answered;
    _Atomic int64_t told_ms; /* the last call of waits() */

    struct mutex lock;
    pthread_cond_t room;
    int running, allowed; /* guarded by lock; transfers */
};

struct s3_request {
    const char *method;
    const char *key;   /* NULL: the bucket itself */
    const char *query; /* as sigv4.h needs it; NULL: none */
    const char *range; /* the header; NULL: none */
    bool if_absent;    /* If-None-Match */
    const struct store_part *parts;
    int parts_count;
    /* As in struct web_request. restart() is called before each attempt. */
    bool (*take)(void *arg, struct web_answer *answer, struct slice piece);
    void (*restart)(void *arg);
    /* Reads a 2xx answer. Returns 0 or -errno; with -EPROTO the request is repeated. It sets
     * answer.failure for an error. NULL: any such answer is good. */
    int (*judge)(void *arg, struct web_answer *answer);
    void *arg;
    int status; /* set to that of the last answer */
};

/* Makes the header with the MD5 of the request's parts, and counts their bytes. */
constexpr int S3_MD5_SIZE = 64;
[[nodiscard]] int s3_body_digest(const struct s3_request *r, char header[S3_MD5_SIZE],
                                 int64_t *bytes);

/* Signs and sends it, and repeats it while that may help. Returns a call's err, and its reason. */
[[nodiscard]] int s3_send(struct s3 *s, struct s3_request *r, char reason[STORE_REASON_SIZE]);
