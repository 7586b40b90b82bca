/*
 * What the nodes share with the program that steps their clock. clock.py has the same layout.
 * Times are nanoseconds of the stepped clock.
 */
#pragma once

#include <dlfcn.h>
#include <stdatomic.h>
#include <stdint.h>

#define NODES        3
#define SLEEPERS_MAX 1024
#define LOCKS_MAX    65536
#define SECOND_NS    INT64_C(1000000000)

/* The C library's function of this name. */
#define REAL(name)                                                                                 \
    ({                                                                                             \
        static __typeof__(name) *found;                                                            \
        found != NULL ? found : (found = dlsym(RTLD_NEXT, #name));                                 \
    })

struct disk {
    int64_t sync_ns;      /* 0: the disk takes no time */
    int64_t operation_ns; /* what one operation takes of the budget */
    int64_t mb_s;
    int64_t is_serial;
    int64_t operations_until_ns, bytes_until_ns; /* the budgets are spent up to these times */
    int64_t syncs, bytes;
};

/* The mutexes that a node has taken since `count` was set to 0. */
struct locks {
    _Atomic int64_t count;
    int64_t addresses[LOCKS_MAX];
};

struct shared {
    _Atomic int64_t now_ns;
    int64_t wall_ahead_ns;
    int64_t step_ns;
    struct disk disks[NODES];
    _Atomic int64_t sleepers_count;
    _Atomic int64_t until_ns[SLEEPERS_MAX]; /* 0: the thread waits for no time */
    _Atomic int64_t threads[SLEEPERS_MAX];  /* process id << 32 | thread id; 0: free */
    struct locks locks[NODES];
    _Atomic int64_t allocations, openssl_allocations; /* of all nodes */
};

extern struct shared *shared;
extern struct disk *own_disk;

void sleep_until(int64_t until_ns);
