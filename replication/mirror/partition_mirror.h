/*
 * A leader that follows another cluster, the source of a mirror. Pure, like partition.h.
 *
 * It appends the source's batches unchanged, so its log has the source's leader epochs. It begins
 * no epoch of its own until it is promoted. Flush, ISR and high watermark work as for a Produce.
 *
 * 1. Our leader epoch is above every epoch in the log. A batch waits until that is true.
 * 2. The log is cut only when a leader epoch begins. So followers and consumers look at it again.
 *    What is cut is set aside.
 * 3. Where the source has deleted records that were not copied, empty batches fill the log, and
 *    transactions that were open are aborted. If their markers need more offsets than are lost, the
 *    last batches are cut. Followers find these batches by comparing (mirror_compare.c).
 * 4. A promoted leader ends the source's open transactions before anybody writes.
 * 5. A producer of this cluster may have an id that the source has given out, too. What the log
 *    knows of the other one neither refuses its batches nor takes them for duplicates.
 * 6. A failback may cut the marker of a transaction whose records the new source has deleted. If
 *    this log keeps them longer, its last batches below the source's start count as lost, so that
 *    rule 3 ends the transaction.
 * 7. Every replica acts on the mirror end and the lost range in each leader epoch. So the metadata
 *    is corrected before the log gets what contradicts them. The source of a failback may have more
 *    of our former records after an unclean election, and a new leader may end before the range.
 *
 * Lock: the partition's.
 */
#pragma once

#include "replication/partition/mirror_hooks.h"
#include "replication/partition/partition.h"

constexpr int MIRROR_UNCOMMITTED_BYTES_MAX = 32 << 20; /* above the high watermark of a partition */

struct mirror_position {
    int64_t offset;
    int32_t last_epoch; /* -1: none */
    int64_t age_ms;     /* for partition_mirrored(): the Fetch was sent this long ago */
};

/* Where to fetch from the source. Returns false if this is no leader of a mirrored partition, or if
 * too much waits for the disks. */
bool partition_mirror_position(struct partition *p, struct mirror_position *out);

/* What the caller has to do before the copy can go on. */
enum mirror_need_kind {
    NEED_NOTHING,
    NEED_EPOCH,  /* have our leader epoch raised above `epoch` */
    NEED_CUT,    /* have a new leader epoch begun; the log then ends at `offset` */
    NEED_ANEW,   /* likewise; the log is then empty */
    NEED_LOST,   /* have the metadata note that [offset, end_offset) is lost */
    NEED_END,    /* have the mirror end raised to `offset` and `epoch` */
    NEED_START,  /* ask the source where its log starts, for partition_mirror_started() */
    NEED_BEGIN,  /* call partition_mirror_begin() with `offset`, which waits for the disk */
    NEED_PURGED, /* call partition_mirror_purged() with `offset`; likewise */
    NEED_FORMAT, /* give up: the caller could not convert the old message at `offset` */
    NEED_STORED, /* give up: it would have to be cut at `offset`, which the store has */
    NEED_HISTORY /* give up: the source's log does not reach `offset`, and cannot say why */
};

struct mirror_need {
    enum mirror_need_kind kind;
    int32_t epoch;
    int64_t offset, end_offset;
    bool for_markers; /* the cut is that of rule 3 */
};

/* One partition of the source's answer to a consumer's Fetch from `at`. An answer for another
 * position than the present one is ignored. answer->leader_epoch is the source's.
 *   ERR_CORRUPT_MESSAGE  a batch is not valid; those before it were appended
 *   the source's error, and those of the log */
enum error_code partition_mirrored(struct partition *p, struct mirror_position at,
                                   const struct fetched *answer, int64_t wall_ms,
                                   struct mirror_need *need, struct partition_effects *fx);
/* Rule 6. Call it if partition_mirrored() has taken `answer` and needs nothing. stable_offset is
 * the source's last stable offset in that answer; -1: not known. */
void partition_mirror_stable(struct partition *p, const struct fetched *answer,
                             int64_t stable_offset, struct mirror_need *need);
/* The source's log starts at start_offset, and it has refused a Fetch from `at`. */
void partition_mirror_started(struct partition *p, struct mirror_position at, int64_t start_offset,
                              struct mirror_need *need);
/* Lets an empty log begin at `offset`. */
enum error_code partition_mirror_begin(struct partition *p, int64_t offset,
                                       struct partition_effects *fx);
/* Notes that an empty log may miss tombstones and markers below `offset` (partition_purges.h). */
enum error_code partition_mirror_purged(struct partition *p, int64_t offset);
/* The high watermark, if every replica which may lead next has reached it. -1: that is not known,
 * because it may have jumped to a new start of the log, which the followers do not have yet. */
int64_t partition_mirror_committed(const struct partition *p);
/* Takes over the source's log start, as far as the high watermark and the failover point allow.
 * *behind: call it again when they have advanced. */
enum error_code partition_mirror_take_start(struct partition *p, bool *behind);

/* The mirror end of a promoted leader: where the source's records end, and their last leader epoch.
 * Returns false until that is committed. */
bool partition_mirror_end(const struct partition *p, struct mirror_position *out);

/* Where the log starts if it follows its source's start; 0 if it does not. */
int64_t partition_mirror_start(const struct partition *p);
/* The source's log started at `offset` in the stored failover point. A mirror that keeps such a
 * point follows the source's start no further, except in a promotion. */
void partition_mirror_point_starts(struct partition *p, int64_t offset);

/* How far the records from `from` to the last stable offset may be compacted or go to a store,
 * which no cut undoes. Their markers must be committed, and before the failover point if there is
 * one. */
int64_t partition_mirror_lasting(struct partition *p, int64_t from, int64_t stable_offset);

/* For a source without topic ids. Returns false if there is no last batch to compare with. */
bool partition_mirror_can_recognize(struct partition *p);
/* Whether the source's answer to a Fetch of this log's last offset may be from the same log. */
bool partition_mirror_recognizes(struct partition *p, const struct fetched *answer);
