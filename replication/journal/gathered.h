/*
 * Entries on their way from the journal into the segments. Those that follow each other in a
 * segment get one write, because a write for each would take most of the time of a replay.
 */
#pragma once

#include "proto/base/vec.h"
#include "replication/journal/format.h"

#define GATHERED_BYTES_MAX (32 << 20)

struct segment;

/* A zeroed one is empty. */
struct gathered {
    struct buffer bytes;
    VEC(struct gathered_entry) entries;
};

/* Copies the entry's batches, and may write earlier ones. The caller keeps a reference to `seg`
 * until gathered_write(). 0 or -errno. */
int gathered_add(struct gathered *g, struct segment *seg,
                 const struct journal_entry *entry) MUST_CHECK;
/* Writes all, without a sync. 0 or -errno. */
int gathered_write(struct gathered *g) MUST_CHECK;
void gathered_deinit(struct gathered *g);
