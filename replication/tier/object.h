/* An object that is made of a replica's log. Its batches stay in the segments' files. */
#pragma once

#include "replication/tier/footer.h"
#include "replication/tier/job_internal.h"

constexpr int RANGES_MAX = 32; /* segments in one object; each is an open file */

struct object {
    struct footer_builder builder;
    struct file_range ranges[RANGES_MAX];
    int ranges_count;
    struct store_part parts[RANGES_MAX + 1];
    struct buffer footer;
    struct tier_entry entry;
};

/* `o` is all zero. It has no ranges afterwards if the log has no batch below `end`. */
[[nodiscard]] int object_make(struct job *job, struct object *o, int64_t from, int64_t end);
void object_deinit(struct object *o);
