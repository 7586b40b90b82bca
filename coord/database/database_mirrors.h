/* Reads for a failover that tears no transaction. Any thread. They return 0 or -EIO. */
#pragma once

#include "coord/database/database.h"

/* The arguments are valid during the call. An offset has no epoch and no times. */
struct moment_visitor {
    void (*txn)(void *arg, struct slice id, struct slice value);
    void (*offset)(void *arg, struct slice group, const struct committed_offset *o);
    void *arg;
};

/* Visits all transactions and committed offsets, as they were at one moment. */
[[nodiscard]] int database_read_moment(struct database *s, const struct moment_visitor *v);
/* What PUT_MIRROR_POINT stored last; a null slice: nothing. */
[[nodiscard]] int database_read_mirror_point(struct database *s, struct slice mirror,
                                             struct arena *arena, struct slice *value);
