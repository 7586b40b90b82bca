/*
 * How well each log folder works. These functions never touch a disk, and take no lock that is held
 * during a disk access. Any thread. Folders have the indexes of replicas_dirs_count().
 */
#pragma once

#include "replication/disk/figures.h"
#include "replication/replicas/replicas.h"

struct folder_health replicas_folder_health(struct replicas *rs, int index);
/* How long syncs take now in the slowest folder that has not failed. */
int64_t replicas_slowest_sync_us(struct replicas *rs);
/* Has a thread of the folder write and sync a few bytes, unless that is under way. */
void replicas_folder_probe(struct replicas *rs, int index);
/* New replicas go to an avoided folder only if there is no other. */
void replicas_folder_avoid(struct replicas *rs, int index, bool avoided);
/* While this is set, the node's own work leaves the disks alone as far as it can. No replica is
 * copied to another log folder, and from its next commit a journal's drain has only one thread. */
void replicas_yield(struct replicas *rs, bool yields);
/* For a stop, when no client waits any more: background work no longer takes turns. */
void replicas_end_pacing(struct replicas *rs);
/* Names the folder's replicas, also those that are offline. No lock is held during each(). */
void replicas_folder_each(struct replicas *rs, int index,
                          void (*each)(void *arg, struct uuid topic_id, int32_t partition),
                          void *arg);

struct folder_syncs replicas_folder_syncs(struct replicas *rs, int index);

/* The folder's file operations, for other files on its disk. They share its budget. */
const struct fs *replicas_folder_fs(struct replicas *rs, int index);
