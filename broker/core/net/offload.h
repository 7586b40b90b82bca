/*
 * Threads that wait for a disk in place of a network thread. They start when they are needed, so a
 * node whose readers all keep up has none.
 */
#pragma once

struct offload;

struct offload *offload_new(void); /* with up to 8 threads */
struct offload *offload_new_with(int threads_max);
/* Runs fn(arg) on a BACKGROUND thread. After offload_stop(), or if no thread can be started, it
 * runs in this call. Any thread. */
void offload_run(struct offload *o, void (*fn)(void *arg), void *arg);
/* Returns threads of their own for the work in one log folder, so that a hung disk takes no others.
 * For -1 it returns `o`. They are stopped and freed with `o`. Any thread. */
struct offload *offload_for(struct offload *o, int dir);
/* Waits until all work is done. NULL is allowed in both. */
void offload_stop(struct offload *o);
void offload_free(struct offload *o);
