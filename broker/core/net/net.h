/*
 * Network threads. Each has a libevent base, an inbox, and its own connections.
 *
 * Everything that belongs to a connection (requests, timers, outgoing clients) stays on its thread
 * and needs no lock. Other threads reach it through net_post().
 */
#pragma once

#include <event2/event.h>

#include "proto/base/thread.h"
#include "proto/base/work_queue.h"

struct net_thread {
    struct event_base *base;
    struct inbox inbox;
    struct event *inbox_event;
    pthread_t thread;
    _Atomic int id; /* the kernel's thread id; 0: it has not begun */
    bool started;
    struct list conns; /* NET thread only: struct conn.link */
    int index;
    _Atomic int64_t pinged_ms; /* of the ping that it has not answered; 0: none */
    struct hosts *hosts;       /* that of struct net */
};

/* The control thread, and the most that num.network.threads allows, each with a side thread. */
constexpr int NET_THREADS_MAX = 1 + 2 * 256;

struct net {
    struct net_thread *threads; /* room for NET_THREADS_MAX: they must not move in memory */
    _Atomic int count;          /* running threads; it never shrinks */
    _Atomic int data_threads;   /* the threads that connections are spread over */
    int sides;                  /* constant; the number of side threads */
    struct work_queue *offload; /* constant; waits for disks in place of these threads */
    struct hosts *hosts;        /* constant; the addresses of host names */
};

/* Starts the control thread, `count` - 1 data threads, and as many side threads. They run until
 * net_stop(). Returns 0 or -errno. */
[[nodiscard]] int net_start(struct net *net, int count);
/* Starts one more data thread. Returns 0, or -errno after logging it. Only one thread may call it
 * at a time, and not while net_stop() runs. */
[[nodiscard]] int net_grow(struct net *net);
/* Stops the threads. Their owners must have closed the connections before. From then on the caller
 * counts as the NET thread. Messages that are posted later are run by net_free(), so everything
 * they use must live until then. */
void net_stop(struct net *net);
void net_free(struct net *net);

/* Connections of clients and followers are spread over the data threads by their number. If the
 * number of threads changes, a connection may move to another one. The control thread serves only
 * heartbeats, commands, and questions about the quorum. Heartbeats must not wait behind data.
 * Otherwise the busiest broker would be replaced, and the next one would become the busiest. */
struct net_thread *net_data_thread(const struct net *net, size_t turn);
struct net_thread *net_control_thread(const struct net *net);
/* Side threads serve the connections that send large requests, so that no others wait for those. */
struct net_thread *net_side_thread(const struct net *net, size_t turn);
bool net_is_side(const struct net *net, const struct net_thread *thread);
/* Returns how many data threads run. Some of them may be out of use. */
int net_data_count(const struct net *net);

/* Returns the time that the data threads have worked, or waited for a processor, since they began.
 * *threads is their number. Any thread. */
int64_t net_busy_us(const struct net *net, int *threads);

bool net_is_current(const struct net_thread *thread);
/* Checks that the current thread is this one, so that its base may be used. */
void net_assert(const struct net_thread *thread) TS_(assert_capability(NET));

/* Runs `message` on that thread. May be called on any thread. */
void net_post(struct net_thread *thread, struct inbox_message *message);
/* Makes sure that the thread sees what was posted, though the sender may hold its wake-ups. */
void net_wake(struct net_thread *thread);
/* Runs fn(arg) on that thread. May be called on any thread. */
void net_call(struct net_thread *thread, void (*fn)(void *arg), void *arg);
/* Runs fn(arg) on that thread and waits for its end. It must not be called on a network thread. */
void net_call_wait(struct net_thread *thread, void (*fn)(void *arg), void *arg);
/* Pings all threads, and returns the age of the oldest ping of an earlier call that has no answer.
 * It does not wait. */
int64_t net_stuck_ms(struct net *net);
