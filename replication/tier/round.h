/*
 * One round of compaction in the store. compact.c plans it and makes the map, and rewrite.c
 * replaces the objects. Each job does one step, so uploads and retention go on in between.
 *
 *   [ clean ........ | dirty .............. | too young )
 *   start       dirty_offset   map_end   plan_end      the head's end
 *
 * A step that fails changes nothing here, and is done again. The round may be dropped at any time.
 */
#pragma once

#include "replication/log/cleanup/compact_filter.h"
#include "replication/tier/footer.h"
#include "replication/tier/job_internal.h"

constexpr int ROUND_STEP_OBJECTS =
    4; /* a step reads as many bytes as this many full objects have */
constexpr int ROUND_STEP_GETS = 256;

struct tier_round {
    int64_t life;
    int64_t dirty_offset, plan_end;
    struct offset_map map;
    size_t keys_max;
    int64_t map_end; /* never inside a batch */
    int64_t map_ms;  /* the newest time of the objects that are wholly in the map */
    bool is_mapped;
    int64_t next_offset; /* the objects below it are done */
    VEC(int64_t) open;   /* producers with a batch below next_offset, and its marker above */
    struct compact_stats stats;
    int64_t began_ms;
};

/* Shows the batches of one object, which are checked. */
struct object_reader {
    /* Returns 0 to go on. */
    int (*each)(void *arg, struct slice batch, const struct batch_header *h);
    void *arg;
    struct compact_txns txns; /* of the current object; `each` feeds it */
    int64_t bytes;
    int gets;
};

/* Returns 0, the first other result of `each`, or -errno. */
[[nodiscard]] int compact_read_object(struct job *job, const struct tier_entry *object,
                                      struct object_reader *reader);
bool compact_has_read_enough(const struct job *job, const struct object_reader *reader);

/* rewrite.c: passes the next objects through the filter, and commits one in their place. */
[[nodiscard]] int rewrite_step(struct job *job, struct tier_round *round, int64_t *moved_bytes);
