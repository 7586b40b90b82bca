/*
 * Threads: roles that clang checks, a mutex that clang understands, and inboxes for messages
 * between threads.
 *
 * A function that must run on a certain kind of thread says so in its prototype:
 *     void conn_write(struct conn *c) ON(NET);
 *     void isr_expand(struct partition *p) HOLDS(p->lock);
 * A callback from libevent, libuv or libraft begins with thread_assert(&NET), because function
 * pointers lose the annotation. The annotations are empty under gcc.
 */
#pragma once

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdint.h>

#include "proto/base/check.h"
#include "proto/base/list.h"

#if defined(__clang__)
#define TS_(x) __attribute__((x))
#else
#define TS_(x)
#endif

struct TS_(capability("thread")) thread_role {
    const char *name;
};

struct TS_(capability("mutex")) mutex {
    pthread_mutex_t m;
    bool brief; /* constant */
};

extern struct thread_role NET, QUORUM, FLUSH, BACKGROUND;

#define ON(role)    TS_(requires_capability(role))
#define HOLDS(lock) TS_(requires_capability(lock))

/* Gives the calling thread its role. Call it once, first thing in the thread. */
void thread_set_role(struct thread_role *role);
bool thread_has_role(const struct thread_role *role);
/* How many brief locks the calling thread holds. */
int thread_brief_locks(void);
/* Stops the process unless the calling thread has this role. */
void thread_assert(struct thread_role *role) TS_(assert_capability(*role));

/* Starts a thread with a role. ps and gdb show its name. 0 or -errno. */
[[nodiscard]] int thread_start(pthread_t *thread, struct thread_role *role, const char *name,
                               void (*run)(void *), void *arg);

void mutex_init(struct mutex *m);
/* For a lock that network threads take, near code that uses a disk: see waiting.h. */
void mutex_init_brief(struct mutex *m);
void mutex_deinit(struct mutex *m);
void mutex_lock(struct mutex *m) TS_(acquire_capability(*m));
void mutex_unlock(struct mutex *m) TS_(release_capability(*m));

/* Waits for `count` posts, such as one for each answer. A signal does not end the wait. */
void semaphore_wait(sem_t *s, size_t count);

/* The pauses of a thread that works from time to time. Other threads can end them. */
struct rest {
    sem_t woken;
    _Atomic bool ended;
};

void rest_init(struct rest *r);
void rest_deinit(struct rest *r);
/* Ends the present pause and all later ones. Call it once, on any thread. */
void rest_end(struct rest *r);
/* Ends the present pause, or the next one if there is none now. Any thread. */
void rest_cut(struct rest *r);
/* Pauses for `ms`. Returns true if rest_end() was called. */
bool rest_for(struct rest *r, int64_t ms);
/* The same, until a time of clock_monotonic_us(). */
bool rest_until(struct rest *r, int64_t until_us);

/*
 * An inbox takes messages from any thread to the one thread that reads it. A message is embedded in
 * the object that it is about, and can be in one inbox at a time. inbox_fd() is an eventfd that
 * becomes readable when there are messages. The reader adds it to its event loop, which calls
 * inbox_drain().
 */
struct inbox_message {
    struct list link;
    void (*run)(struct inbox_message *message); /* runs on the reader's thread */
};

struct inbox {
    struct mutex lock;
    struct list messages; /* guarded by lock */
    int fd;               /* constant after init */
    bool closed;          /* guarded by lock */
    bool woken;           /* guarded by lock; the reader was woken for the waiting messages */
};

[[nodiscard]] int inbox_init(struct inbox *in);
void inbox_deinit(struct inbox *in);
int inbox_fd(const struct inbox *in);
/* Posts a message, on any thread. After inbox_close() the message is dropped, and false is
 * returned. */
bool inbox_post(struct inbox *in, struct inbox_message *message);
/* The two halves of inbox_post(). The inbox must live until inbox_wake() has returned. */
bool inbox_put(struct inbox *in, struct inbox_message *message);
void inbox_wake(struct inbox *in);
void inbox_close(struct inbox *in);
/* Runs the waiting messages in order, on the reader's thread. Returns their number. */
int inbox_drain(struct inbox *in);
/* Like inbox_drain(), but inbox_fd() stays readable. It is for an edge-triggered reader. */
int inbox_run(struct inbox *in);
/* Waits until there is a message, at most timeout_ms. It is for readers without an event loop. */
void inbox_wait(struct inbox *in, int timeout_ms);
