/* The times of one disk's writes and syncs. All times are monotonic and above 0. Any thread. */
#pragma once

#include <stdatomic.h>

#include "proto/base/thread.h"
#include "replication/disk/figures.h"

constexpr int METER_CALLS = 128; /* more calls at once are not watched, but older ones are */
constexpr int METER_SPANS = 4;   /* the last second is divided into so many */

struct meter_call {
    _Atomic int64_t began_us; /* 0: free */
    char apart[56];           /* each thread writes to its own line of the processor's cache */
};

struct meter {
    struct meter_call calls[METER_CALLS];
    _Atomic int64_t full_us; /* when a call last met a full disk; 0: never */
    struct mutex lock;
    /* Guarded by lock. */
    struct meter_span {
        int64_t number, quickest_us;
        int64_t sum_us, count;
    } spans[METER_SPANS];
    int64_t last_us, ended_us; /* of the last sync */
    struct folder_syncs syncs;
};

void meter_init(struct meter *m, int64_t now_us);
void meter_deinit(struct meter *m);
/* A call that may wait for the disk begins, and ends. These two take no lock. */
struct meter_call *meter_begin(struct meter *m, int64_t now_us);
void meter_end(struct meter_call *call);
void meter_synced(struct meter *m, int64_t began_us, int64_t now_us);
/* Leaves `path` and `failed` empty. */
struct folder_health meter_read(struct meter *m, int64_t now_us);
/* As sync_us of struct folder_health. */
int64_t meter_quickest_us(struct meter *m, int64_t now_us);
/* How long syncs take now: the last one, or the mean of the last second if that is longer. The last
 * one alone may have met an overloaded disk between two bursts. -1: there was none. */
int64_t meter_recent_us(struct meter *m, int64_t now_us);
struct folder_syncs meter_syncs(struct meter *m);
