/*
 * What may be deleted. Retention and compaction ask here, on the disks and in the store. Their
 * settings say what is due, and this says who still needs it. Pure, and under the partition's lock.
 */
#pragma once

#include "replication/partition/partition.h"

enum deletion {
    DELETE_RECORDS,   /* for all readers */
    DELETE_ON_DISK,   /* this replica's copy; without a tier that is the same */
    DELETE_TOMBSTONES /* on this disk, and the markers of transactions */
};

/* Brokers send each other these numbers. */
enum holder {
    HOLDER_NONE,   /* later records are not committed yet */
    HOLDER_MIRROR, /* the way back to its source, or its consistent point */
    HOLDER_QUEUE,  /* share.keep.unfinished */
    HOLDER_UPLOAD,
    HOLDER_READ_BACK, /* this replica has not read the store's copy yet, */
    HOLDER_LOST,      /* or has found it missing or damaged */
    HOLDER_LEAVING,   /* the tier is switched off, and other replicas may need this copy */
    HOLDER_REPLICA,   /* one is not in sync (partition_purges.h) */
    HOLDERS
};

/* Nothing from this offset on may be deleted. */
struct hold {
    int64_t offset;
    enum holder holder;
};

struct hold partition_hold(const struct partition *p, enum deletion what);
/* For people: what keeps this disk from deleting. The holders of records are in the metadata. */
struct hold partition_hold_to_tell(const struct partition *p);
/* The log cannot be cut below this offset, because objects never change. */
int64_t partition_fixed_end(const struct partition *p);

/* How far the log on the disk may be compacted. */
int64_t partition_compactable_end(struct partition *p);
