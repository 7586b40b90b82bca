/*
 * Checks the log folders before anything is started: that they are different folders, and whose
 * they are. A folder of another node or another cluster is a mistake, which is easy to correct as
 * long as nothing in the folder was changed.
 */
#pragma once

#include "broker/core/config/config.h"
#include "replication/replicas/replicas.h"

struct image;

/* A log folder has this file while `millrace restore` fills it. */
#define FOLDER_RESTORING "restore-unfinished"
/* A node that was restored beside another one has this file until it has joined that. It has
 * RESTORED_FROM_MS and RESTORED_PLAN (proto/restore_marks.h). */
#define FOLDER_ORIGIN "restored-from"
constexpr int FOLDER_ORIGIN_SIZE = 48;

/* Returns the full path, because clients and tools name a log folder by it. Takes over `path`. */
char *folders_full_path(char *path);

/* Compares device and inode, because a folder may have several names. A folder that cannot be read
 * is known by its name only. */
bool folders_are_same(const char *a, const char *b);

/* Frees and removes folders that are named a second time. Returns -EINVAL after logging the reason
 * if one folder lies in another one under a name that would be deleted there. */
[[nodiscard]] int folders_tell_apart(char **dirs, int *count);

/* Checks that all log folders belong to this node and to one cluster. If the configuration names a
 * cluster, it must be that one. Returns -EINVAL after logging the reason. cluster_id is set to the
 * cluster of the folders, or "" if all are new. A folder that cannot be read is skipped. */
[[nodiscard]] int folders_check(const struct config *c, char *const *dirs, int count,
                                char cluster_id[64]);

/* Checks that restored logs come from the same restore as the metadata. Returns -EINVAL after
 * logging the reason. It waits for the disks. */
[[nodiscard]] int folders_check_origin(const struct config *c, const struct image *img);
