/*
 * The machines, links and disks of the world. The driver changes these fields while it has the
 * turn, and ../model.py has the same layout. Times are nanoseconds of the world's clock.
 */
#pragma once

#include <stdint.h>

constexpr int HOSTS = 12; /* host 0 runs the driver; host N has the address 127.0.1.N */
constexpr int DISKS = 3;  /* of each host; disk D of host N is the folder ROOT "/N/D" */
#define ROOT "/dev/shm/world"
constexpr int ANY_PORT = -1;
constexpr int64_t SECOND_NS = INT64_C(1000000000);
constexpr int64_t MS_NS = INT64_C(1000000);

enum hang { HANGS_NEVER, HANGS_IN_SYNCS, HANGS_IN_CHANGES };

struct disk {
    int64_t sync_ns;        /* 0: the disk takes no time */
    int64_t sync_jitter_ns; /* a sync takes up to this much longer */
    int64_t operation_ns;   /* what one operation takes of the budget; 0: one thing at a time */
    int64_t bytes_per_s;
    int64_t operations_until_ns, bytes_until_ns; /* the budgets are spent up to these times */
    int64_t hangs;                               /* enum hang */
    int64_t failing_syncs;                       /* so many of the next syncs of files fail */
    int64_t cold_one_in;                         /* one look of so many finds a file uncached */
    int64_t capacity_bytes, used_bytes;
    int64_t notes_changes, changes_bytes; /* see changes.h */
    int64_t syncs, bytes;                 /* counts */
    int64_t frees_bytes_per_s;            /* 0: freeing takes no time */
    int64_t dirty_bytes_max; /* with so much unwritten, the kernel writes all of it; 0: never */
    int64_t dirty_bytes, write_backs;
    int64_t read_bytes, freed_bytes; /* counts */
};

struct host {
    int64_t is_off; /* it answers no packet, not even with a reset */
    int64_t wall_ahead_ns, monotonic_ahead_ns;
    int64_t slept_ns; /* the boot clock is so far ahead of the monotonic one */
    struct disk disks[DISKS];
};

/* One direction between two hosts. */
struct link {
    int64_t delay_ns, jitter_ns;
    int64_t bytes_per_s; /* 0: no limit */
    int64_t loses_one_in;
    int64_t is_cut;      /* it loses all packets */
    int64_t closed_port; /* connections that are opened this way to this port lose all packets */
    int64_t busy_until_ns, bytes;
};

struct model {
    int64_t now_ns;
    int64_t tick_ns;         /* what a look at the clock takes; 0: computing takes no time */
    int64_t preempts_one_in; /* a thread loses its turn at one lock of so many; 0: never */
    int64_t window_bytes;    /* a connection holds so much that its reader has not taken */
    int64_t turns, trace;    /* how many turns were given, and a hash of all that happened */
    struct host hosts[HOSTS];
    struct link links[HOSTS][HOSTS]; /* from, to */
};
