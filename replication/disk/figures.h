/* What is measured of the disk of a log folder. */
#pragma once

#include <stdint.h>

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

constexpr int FOLDER_SYNC_BUCKETS = 13;
/* The longest sync of each bucket. The last one is INT64_MAX. */
extern const int64_t FOLDER_SYNC_BOUNDS_US[FOLDER_SYNC_BUCKETS];

/* The syncs of files since the start. Each is counted in one bucket. */
struct folder_syncs {
    uint64_t counts[FOLDER_SYNC_BUCKETS];
    int64_t sum_us;
};
