/*
 * Reads a partition whose older records are in the store, as if it were one log. These are the
 * reads of partition.h, and go on where those end. They never wait for the store: `tier_pending`
 * says that the caller has to ask again. A failing store gives ERR_KAFKA_STORAGE_ERROR, never
 * ERR_OFFSET_OUT_OF_RANGE, after which a consumer would skip records.
 *
 * The partition's lock is held. `reader` may be NULL on a node without a store.
 */
#pragma once

#include "replication/partition/partition.h"
#include "replication/tier/cache.h"

struct tier_reader {
    struct tier_cache *cache;
    char prefix[TIER_PREFIX_SIZE];
};

struct tier_wish {
    int64_t offset;
    enum partition_read_upto upto;
    int32_t bytes_max;
    bool at_least_one;
    /* Called for each aborted transaction among the records, and maybe some later ones. */
    void (*aborted)(void *arg, int64_t producer_id, int64_t first_offset);
    void *arg;
};

/* Call it when partition_read() gave ERR_OFFSET_MOVED_TO_TIERED_STORAGE, with the same `out`. */
enum error_code tier_read(const struct tier_reader *reader, struct partition *p,
                          const struct tier_wish *wish, struct partition_read *out);

struct tier_offset {
    int64_t offset, timestamp; /* -1: there is no such record */
    int32_t leader_epoch;
    bool pending;
};

/* Like partition_list_offset(). -5 is the last offset in the store, -6 the one after it. */
enum error_code tier_list_offset(const struct tier_reader *reader, struct partition *p,
                                 int64_t timestamp, enum partition_read_upto upto,
                                 struct tier_offset *out);
/* Like partition_epoch_end(). */
enum error_code tier_end_of_epoch(struct partition *p, int32_t asked, int32_t *epoch,
                                  int64_t *end_offset);
/* Like log_time_at(). For a record in the store it is the newest time of its object. */
int64_t tier_time_at(const struct tier_reader *reader, struct partition *p, int64_t offset);
