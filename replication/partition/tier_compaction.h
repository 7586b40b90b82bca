/*
 * What the head of a tiered partition says about compaction (../tier/README.md). Unless all of it
 * is zero, it stands before the head's index:
 *
 *   TIER_COMPACTION_FORMAT int8, the fields of the struct, big-endian
 */
#pragma once

#include "proto/base/buffer.h"

#define TIER_COMPACTION_FORMAT 2

struct tier_compaction {
    /* No record below it has an older one with its key. Only the store serves these offsets. */
    int64_t cleaned_offset;
    int64_t cleaned_ms;       /* the records above are about this old, or younger */
    int64_t replaced_version; /* the head's version after objects were last replaced */
    /* The log's end when the first object was committed, and the leader epoch of that commit. */
    int64_t first_end_offset;
    int32_t first_epoch;
    int64_t generation; /* under which it was committed */
};

/* Takes it off the front of *index. */
struct tier_compaction tier_compaction_decode(struct slice *index);
void tier_compaction_encode(const struct tier_compaction *c, struct buffer *out);
