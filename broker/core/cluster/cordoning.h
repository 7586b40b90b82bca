/*
 * Log folders that take no new replicas (coord/image/cordon.h). This module marks them for the
 * replicas. Only the broker itself knows its folders and its file, so it also writes both into its
 * settings in the metadata. The controller needs them for the placement of replicas.
 */
#pragma once

#include "broker/core/config/config.h"
#include "coord/quorum/quorum.h"
#include "replication/replicas/replicas.h"

struct cordoning {
    const struct config *config;
    struct quorum *quorum;
    struct replicas *replicas;
    /* The metadata may lack the folders, because a command timed out. Call cordoning_apply() again.
     * Runs on the QUORUM thread. */
    void (*again)(void *arg);
    void *arg;
    _Atomic bool reporting; /* a command is under way */
};

/* Marks the cordoned folders. Call it before new replicas are created. It also sends this node's
 * folders to the metadata if they are not there. One thread at a time. `c` must live until the
 * quorum has stopped. `complete`: no log is missing any more, so a folder that is gone may be
 * forgotten. */
void cordoning_apply(struct cordoning *c, const struct image *img, bool complete);
/* Whether the node had a log folder that it lacks now: a disk was replaced or taken out. */
bool cordoning_folder_is_gone(const struct cordoning *c, const struct image *img);
