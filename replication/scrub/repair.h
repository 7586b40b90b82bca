/*
 * Repairs a damaged part of a closed segment with the leader's batches.
 *
 *   this replica   [ 40..44 ][ 45.. x x x x x ..58 ][ 59..61 ]
 *   the leader               [ 45..50 ][ 51..58 ]
 *
 * Replicas have the same bytes, unless one of them was compacted and the other was not. So the
 * leader's batches are written over this log, from the first damaged offset up to a place where
 * this log continues with the right offset. If there is no such place, the whole replica has to be
 * fetched anew.
 *
 * A damaged leader first hands its leadership over (scrub.h).
 */
#pragma once

#include "proto/base/buffer.h"
#include "replication/log/segments/segment.h"

constexpr int REPAIR_BYTES = 1024 * 1024; /* size of one request to the leader */

/* It is hopeless if the leader's records do not fit. */
enum repair_stage { REPAIR_NONE, REPAIR_PENDING, REPAIR_HOPELESS };

/* The repair of one replica; guarded by its lock. */
struct repair {
    int64_t segment;       /* base offset of the damaged segment */
    int64_t position;      /* file position of the first damaged batch */
    int64_t offset;        /* offset of that batch */
    int64_t found_ms;      /* when the damage was found, monotonic */
    int64_t asked_ms;      /* when the leader was asked, monotonic; 0: not yet */
    struct buffer records; /* from the leader; empty: not here yet */
    enum repair_stage stage;
};

/* Returns how many bytes of `records` replace the damage: whole batches with good checksums. 0:
 * they do not fit. -EBADMSG: the leader's batches are damaged as well; or another -errno. The
 * segment is pinned. */
[[nodiscard]] int64_t repair_fit(struct segment *seg, const struct repair *repair);
