/*
 * The names of a simulated disk, and what a power cut leaves of them.
 *
 * Only a sync of its folder makes a creation, a rename or a removal durable. The changes of one
 * folder reach the disk in their order, as on every file system with a journal. Those of different
 * folders do not, and a folder whose name is lost takes its files with it.
 */
#pragma once

#include "proto/base/rng.h"

/* That of one file or folder. */
struct name {
    int64_t id;
    char *path;         /* NULL: removed */
    int64_t parent;     /* its present or last folder; 0: the disk does not have that */
    int64_t changed_at; /* 0: `path` is durable, and the fields below mean nothing */
    char *old_leaf;     /* its durable name in `old_parent`; NULL: it has none */
    int64_t old_parent;
    int64_t changed_last_at;
    bool lasts; /* during a power cut: its change is on the disk */
};

/* Call this before `path` and `parent` change. */
void name_will_change(struct name *n, int64_t now);
void name_settle(struct name *n);
/* The folder with this id was synced. */
void name_synced(struct name *n, int64_t folder);
void name_copy(struct name *to, const struct name *from);
void name_deinit(struct name *n);

/* Takes back some of the changes that are not durable, and settles all. */
void names_crash(struct name **names, size_t count, struct rng *rng);
