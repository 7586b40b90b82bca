/* What compaction keeps of one batch. It serves a log's segments, and the objects of a store. */
#pragma once

#include "replication/log/cleanup/compact.h"
#include "replication/log/cleanup/compact_txns.h"
#include "replication/log/cleanup/offset_map.h"
#include "replication/log/log_parts.h"

constexpr unsigned COMPACT_INFLATED_MAX = 256u << 20; /* largest size of a decompressed batch */

/* The last batch that a live producer wrote. */
struct compact_producer {
    int64_t id;
    int64_t last_offset; /* of its last batch with records; -1: only a marker is known */
    int16_t epoch;
};

struct compact_filter {
    const struct offset_map *map;
    struct compact_txns *txns;
    const struct map *producers; /* id -> struct compact_producer */
    int64_t dirty_offset;        /* a delete horizon from here on was not set by this log */
    int64_t map_end_offset;      /* all records from here on are kept */
    int64_t keep_end_offset;     /* the batch that ends here is kept, even if it is empty */
    int64_t now_ms;
    int64_t delete_retention_ms;
    bool purges;               /* tombstones and markers go after their delete horizon */
    int64_t purged_end_offset; /* of the last one that went */
    struct buffer scratch;
    struct compact_stats *stats;
};

/* Appends what is kept of `batch` to `out`. *aborted is an entry for the new segment's transaction
 * index (producer id -1: none). 0, -EBADMSG or -ENOMEM. */
[[nodiscard]] int compact_filter_batch(struct compact_filter *f, struct slice batch,
                                       const struct batch_header *h, struct buffer *out,
                                       struct aborted_txn *aborted);
/* Appends a marker whose transaction still has records here. It loses a delete horizon that another
 * log has given it, so that it gets its time once those records are gone. The errors are the
 * same. */
[[nodiscard]] int compact_filter_keep_marker(struct compact_filter *f, struct slice batch,
                                             const struct batch_header *h, struct buffer *out);
