/* Copies the records of the mirrored partitions that this node leads. Without a mirror it costs
 * nothing. */
#pragma once

#include "broker/features/mirror/records/source.h"
#include "broker/subsystem.h"

struct mirrors;

struct mirrors *mirrors_start(const struct services *parts);
/* Closes the connections. Free it after the network threads have ended. */
void mirrors_stop(struct mirrors *ms);
void mirrors_free(struct mirrors *ms);

/* Call it for each image whose roles this node has taken over, from one thread at a time. */
void mirrors_apply(struct mirrors *ms, const struct image *img);

struct mirror_progress {
    /* of the log here */
    int64_t stable_offset, high_watermark; /* -1: not known */
    int64_t end_offset;
    int32_t leader_epoch;
    int32_t last_epoch;        /* of the last record; -1: there is none */
    int32_t coordinator_epoch; /* the highest in the last markers of its producers; -1: none */
    /* What the source said last; -1: this leader has not heard it yet. */
    int64_t source_end_offset;
    int64_t silent_ms;   /* since the source last answered; -1: it never did */
    int64_t lag_records; /* source_end_offset - high_watermark; -1: not known */
    /* Everything that the source had this long ago is committed here. 0: it keeps up. It counts
     * from the beginning of this leader's copy at most. */
    int64_t lag_ms;
    char why[SOURCE_WHY_MAX]; /* why the copy does not go on; "": it does */
};

/* Returns false if this node does not lead the partition. It works for any topic, also one that is
 * paused or promoted. It takes the partition's lock. Any thread. */
bool mirrors_progress(struct mirrors *ms, struct uuid topic_id, int32_t partition,
                      struct mirror_progress *out);
