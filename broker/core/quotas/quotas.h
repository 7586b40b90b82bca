/*
 * Quotas for the bytes that a client sends and receives (KIP-13), the time it uses our threads
 * (KIP-124), the partitions it creates or deletes (KIP-599), and the connections from an address
 * (KIP-612). A client that is over its quota gets its answer at once. The answer has the time for
 * which the connection is then not read from (KIP-219). Rates are measured for each node, as in
 * Apache Kafka.
 *
 * Any thread, but a struct quota_client belongs to one thread.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/arena.h"
#include "proto/errors.h"

struct quotas;
struct quota_client;

enum quota_kind {
    QUOTA_PRODUCE,    /* bytes */
    QUOTA_FETCH,      /* bytes */
    QUOTA_REQUEST,    /* percent of one thread's time */
    QUOTA_MUTATION,   /* partitions */
    QUOTA_CONNECTION, /* connections */
    QUOTA_KINDS_COUNT
};

struct quotas *quotas_new(void);
void quotas_free(struct quotas *qs);

/* The quota that applies to a client. Rate 0: there is none. */
struct quota_limit {
    enum quota_kind kind;
    double rate;      /* units per second */
    struct slice who; /* the entity that shares it; in the arena */
};

/* In quota_limit.c. *client is NULL at first. It keeps what was found until a quota changes, so a
 * connection has one. `img` may be NULL. */
struct quota_limit quota_limit_find(struct quota_client **client, const struct image *img,
                                    struct slice user, struct slice client_id, enum quota_kind kind,
                                    struct arena *arena);
struct quota_limit quota_limit_find_address(const struct image *img, struct slice address,
                                            struct arena *arena);
const char *quota_key(enum quota_kind kind); /* the name in AlterClientQuotas */
void quota_client_free(struct quota_client *c);

/* Returns the largest size that one answer should have: the quota of ten seconds. INT64_MAX: no
 * limit. */
int64_t quota_limit_most(const struct quota_limit *limit);

/* Counts units. Returns the milliseconds for which to throttle the client, 0: none. */
int32_t quotas_record(struct quotas *qs, const struct quota_limit *limit, double units);
/* Counts bytes that are about to be sent. If the client is over its rate, *hold is set: the bytes
 * must not be sent and do not count. More than quota_limit_most(), like one large batch, is allowed
 * if the client was within its rate before. */
int32_t quotas_record_or_hold(struct quotas *qs, const struct quota_limit *limit, double units,
                              bool *hold);

/* Counts partitions that a client creates or deletes. With `strict` it returns
 * ERR_THROTTLING_QUOTA_EXCEEDED if the quota is used up. The partitions then do not count, and must
 * not be created or deleted. *throttle_ms is the time for which to throttle the client. */
enum error_code quotas_mutate(struct quotas *qs, const struct quota_limit *limit,
                              int32_t partitions, bool strict, int32_t *throttle_ms);

/* Counts a new connection from an address. Returns how long it has to wait before it is closed, 0:
 * it is accepted. */
int32_t quotas_connect(struct quotas *qs, const struct image *img, struct slice address);
