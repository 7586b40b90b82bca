/* A thread that does jobs in their order. It starts with the first job. */
#pragma once

#include "proto/base/thread.h"

struct worker {
    const char *name; /* constant */
    struct mutex lock;
    pthread_cond_t changed;
    /* Guarded by lock. */
    struct list jobs;
    bool started, stopping;
    pthread_t thread;
};

void worker_init(struct worker *w, const char *name);
/* Both wait until all jobs are done. Jobs that come after the stop run in worker_deinit(). */
void worker_stop(struct worker *w);
void worker_deinit(struct worker *w);
/* Never waits for a job. Any thread, with any lock. */
void worker_add(struct worker *w, void (*run)(void *arg), void *arg);
