/* What a replica knows of its mirror, and what the files of this folder share. */
#pragma once

#include "replication/mirror/partition_mirror.h"
#include "replication/partition/partition_internal.h"

struct mirror_lasting {
    int64_t offset;
    int64_t next_offset, next_end; /* a last stable offset, and the high watermark at that time */
};

struct partition_mirror {
    bool fresh;                  /* it began with an empty log, and has not caught up since */
    bool all_copied;             /* it began with an empty log, and has not cut that since */
    int32_t fresh_epoch;         /* of the source, then */
    bool purges_noted;           /* by partition_mirror_purged(), in this leader epoch */
    int64_t current_ms;          /* the source wrote what this log lacks after this time */
    int64_t source_start_offset; /* as last heard */
    int64_t point_start_offset;  /* the source's, in the failover point; 0: not known */
    int64_t begun_offset;        /* what it asked for when its log was empty */
    int64_t own_offset;          /* the first one after the source's records; -1: it has none */
    /* Not 0: it has emptied its log, and a follower below this may have stale records. */
    int64_t purged_offset;
    struct mirror_need cut; /* what the next leader epoch does */
    struct mirror_lasting lasting;
};

/* The largest timestamp of the last segment that has one, or else of the store; 0: none. */
int64_t mirror_newest_ms(const struct partition *p);
/* Whether it is a batch of rule 3. */
bool mirror_is_filler(const struct batch_header *h);
bool mirror_is_gap_marker(const struct batch_header *h);
