/*
 * Locks for a table in which many threads look things up, and which seldom changes. A look-up takes
 * only the lock of its key, so it does not meet those of most other keys. A change takes all locks.
 */
#pragma once

#include "proto/base/thread.h"

constexpr int STRIPES = 32;

struct stripes {
    struct {
        struct mutex lock;
        char gap[64]; /* no two locks share a cache line */
    } of[STRIPES];
};

void stripes_init(struct stripes *s);
void stripes_deinit(struct stripes *s);
/* The caller holds none of them. */
void stripes_lock_all(struct stripes *s);
void stripes_unlock_all(struct stripes *s);

static inline struct mutex *stripes_get(struct stripes *s, uint32_t key)
{
    return &s->of[key % STRIPES].lock;
}
