/* The only way to remove records from the end of a replica's log. cut.c says who may, and why. */
#pragma once

#include "replication/partition/partition.h"

enum cut_reason {
#define CUT(reason, ...) CUT_##reason,
#include "replication/partition/cuts.def"
#undef CUT
    CUT_REASONS
};

struct cut {
    enum cut_reason reason;
    /* The records from here on go. If the log is emptied, earlier ones go as well. The caller then
     * knows that those are deleted, or in the store, and they are never set aside. */
    int64_t offset;
    bool empties;
    int64_t start_offset;   /* where an emptied log begins */
    struct slice producers; /* CUT_TIER_TAIL: their state at start_offset */
    int64_t wall_ms;
    char *kept; /* gets the folder of what was set aside, or ""; FS_PATH_MAX bytes, or NULL */
};

/* NULL if cuts.def allows this cut now; otherwise why it does not. */
const char *cut_refusal(const struct partition *p, const struct cut *cut);
/* Makes the cut, which is durable when this returns. It waits for the disk.
 *   ERR_OPERATION_NOT_ATTEMPTED  cuts.def refuses it; that is logged, and nothing has changed
 *   ERR_KAFKA_STORAGE_ERROR */
enum error_code partition_cut(struct partition *p, const struct cut *cut,
                              struct partition_effects *fx);
/* No record from this offset on has made compaction remove an older one. A cut below it may leave a
 * log that lacks values which are valid again. */
int64_t cut_compaction_used_end(const struct partition *p);
/* The cut for a follower whose log has nothing in common with the leader's from `offset` on, and
 * needs nothing before it. A tiered one begins below the store's end, so that the leader sends it
 * to the tail, with the producers' state. */
struct cut cut_to_start_over(const struct partition *p, enum cut_reason reason, int64_t offset);
