/*
 * A queue of jobs, and the BACKGROUND threads that run them. Jobs begin in their order. A thread
 * starts when a job finds none idle, so an unused queue has no thread.
 *
 * Queues share no threads. Give work that may hang, such as that of one log folder, its own queue.
 * Any thread may add jobs.
 */
#pragma once

struct work_queue;

/* `name` is a constant of up to 15 bytes. ps and gdb show it for the threads. */
struct work_queue *work_queue_new(const char *name, int threads_max);
/* Waits until all jobs are done, and ends the threads. NULL is allowed in both. */
void work_queue_stop(struct work_queue *q);
void work_queue_free(struct work_queue *q); /* it stops the queue first */
/* True from the beginning of work_queue_stop(), so that jobs can skip their work. */
bool work_queue_is_stopped(struct work_queue *q);

/* Adds a job. If the queue is stopped or cannot start any thread, the job runs in this call. */
void work_queue_run(struct work_queue *q, void (*run)(void *arg), void *arg);
/* The same, but the job begins before all waiting jobs that are not urgent. */
void work_queue_run_urgent(struct work_queue *q, void (*run)(void *arg), void *arg);
/* Adds a job that never runs in this call, so the caller may hold any lock. Without a thread, it
 * waits until a later job starts one, or until work_queue_free(). */
void work_queue_add(struct work_queue *q, void (*run)(void *arg), void *arg);

/* Returns a queue like `q` for one log folder, or `q` for -1. It is stopped and freed with `q`. */
struct work_queue *work_queue_for(struct work_queue *q, int dir);
