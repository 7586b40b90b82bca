/*
 * How well each log folder works. These functions never touch a disk, and take no lock that is held
 * during a disk access. Any thread. Folders have the indexes of replicas_dirs_count().
 */
#pragma once

#include "replication/replicas.h"

struct folder_health {
    const char *path;
    /* The age of the oldest unfinished write or sync; 0: none. One large sync may take long on a
     * good disk. Other syncs end meanwhile, such as those of a probe. */
    int64_t stalled_ms;
    /* The quickest sync of a file in about the last second, else the last one; -1: none yet. So
     * load and large flushes do not look like a slow disk. */
    int64_t sync_us;
    int64_t sync_age_ms; /* since the last sync ended, or since the start */
    bool full;
    bool failed;
};

struct folder_health replicas_folder_health(struct replicas *rs, int index);
/* Has a thread of the folder write and sync a few bytes, unless that is under way. */
void replicas_folder_probe(struct replicas *rs, int index);
/* New replicas go to an avoided folder only if there is no other. */
void replicas_folder_avoid(struct replicas *rs, int index, bool avoided);
/* While this is set, no replica is copied to another log folder. */
void replicas_pause_moves(struct replicas *rs, bool paused);
/* Names the folder's replicas, also those that are offline. No lock is held during each(). */
void replicas_folder_each(struct replicas *rs, int index,
                          void (*each)(void *arg, struct uuid topic_id, int32_t partition),
                          void *arg);

#define FOLDER_SYNC_BUCKETS 13
/* The longest sync of each bucket. The last one is INT64_MAX. */
extern const int64_t FOLDER_SYNC_BOUNDS_US[FOLDER_SYNC_BUCKETS];

/* The syncs of files since the start. Each is counted in one bucket. */
struct folder_syncs {
    uint64_t counts[FOLDER_SYNC_BUCKETS];
    int64_t sum_us;
};

struct folder_syncs replicas_folder_syncs(struct replicas *rs, int index);
