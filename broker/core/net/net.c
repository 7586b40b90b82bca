/* Network threads, each with a libevent loop and an inbox. */
#include "broker/core/net/net.h"

#include <errno.h>
#include <event2/thread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "coord/quorum/hosts.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/wakeup.h"

constexpr int OFFLOAD_THREADS = 8; /* for each log folder */

constexpr int DRAIN_ROUNDS_MAX = 1000;
constexpr int LOOK_US = 500; /* events run for so long before the loop checks the sockets again */

struct net_call_message {
    struct inbox_message message;
    void (*fn)(void *arg);
    void *arg;
    sem_t *done;
};

static void inbox_readable(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    struct net_thread *t = arg;
    inbox_run(&t->inbox);
}

/* The current network thread, which may use only its own events. NULL: after the loops have ended,
 * any. */
static thread_local struct net_thread *running;

static void net_run(void *arg)
{
    struct net_thread *t = arg;
    running = t;
    atomic_store(&t->id, gettid());
    event_base_loop(t->base, EVLOOP_NO_EXIT_ON_EMPTY);
}

/* The kernel counts this, so the threads themselves do not have to. */
static int64_t busy_us(int id)
{
    char path[64], text[96] = "", *end;
    snprintf(path, sizeof(path), "/proc/self/task/%d/schedstat", id);
    FILE *f = fopen(path, "re"); /* ns on a processor, ns of waiting for one, … */
    if (f == nullptr)
        return 0;
    const char *line = fgets(text, sizeof(text), f);
    fclose(f);
    int64_t worked_ns = line != nullptr ? strtoll(text, &end, 10) : 0;
    return line != nullptr ? (worked_ns + strtoll(end, nullptr, 10)) / 1000 : 0;
}

int64_t net_busy_us(const struct net *net, int *threads)
{
    int64_t sum = 0;
    *threads = net_data_count(net);
    for (int i = 1; i <= *threads; i++)
        sum += busy_us(atomic_load(&net->threads[net->sides + i].id));
    return sum;
}

bool net_is_current(const struct net_thread *thread)
{
    return running == thread;
}

void net_assert(const struct net_thread *thread)
{
    thread_assert(&NET);
    CHECK(running == thread || running == nullptr);
}

static void thread_close(struct net_thread *t)
{
    event_free(t->inbox_event);
    event_base_free(t->base);
    inbox_deinit(&t->inbox);
}

static thread_local bool makes_base;

/* With the precise clock, libevent 2.1 sets a timerfd before each wait, and has no option against
 * that. Without one it uses the timeout of epoll_wait(), whose milliseconds are exact enough. So
 * this takes the place of the C library's function, and refuses it to new event bases. */
int timerfd_create(clockid_t clock, int flags)
{
    if (!makes_base)
        return (int)syscall(SYS_timerfd_create, clock, flags);
    errno = ENOSYS;
    return -1;
}

static int thread_open(struct net_thread *t, int index, const char *name)
{
    t->index = index;
    list_init(&t->conns);
    int rc = inbox_init(&t->inbox);
    if (rc < 0)
        return rc;
    struct event_config *config = event_config_new();
    event_config_set_flag(config, EVENT_BASE_FLAG_EPOLL_USE_CHANGELIST);
    /* With the coarse clock many timers run slightly early, and an idle node wakes up twice. */
    event_config_set_flag(config, EVENT_BASE_FLAG_PRECISE_TIMER);
    /* A connection that has more to read than its turn allows makes itself active again. Without
     * this limit, a few such connections would keep the loop from ever checking other sockets and
     * timers. */
    event_config_set_max_dispatch_interval(config, &(struct timeval){.tv_usec = LOOK_US}, -1, 0);
    makes_base = true;
    t->base = event_base_new_with_config(config);
    makes_base = false;
    event_config_free(config);
    if (t->base == nullptr)
        return -ENOMEM;
    t->inbox_event =
        event_new(t->base, inbox_fd(&t->inbox), EV_READ | EV_PERSIST | EV_ET, inbox_readable, t);
    CHECK(t->inbox_event != nullptr && event_add(t->inbox_event, nullptr) == 0);
    rc = thread_start(&t->thread, &NET, name, net_run, t);
    t->started = rc == 0;
    if (rc < 0)
        thread_close(t);
    return rc;
}

int net_grow(struct net *net)
{
    int index = atomic_load(&net->count);
    CHECK(index < NET_THREADS_MAX);
    char name[32];
    if (net_is_side(net, &net->threads[index]))
        snprintf(name, sizeof(name), "side-%d", index);
    else
        snprintf(name, sizeof(name), "net-%d", MAX(index - net->sides, 0));
    net->threads[index].hosts = net->hosts;
    int rc = thread_open(&net->threads[index], index, name);
    if (rc < 0)
        LOG_ERROR("cannot start a network thread", "error=\"%s\"", strerror(-rc));
    else
        atomic_store(&net->count, index + 1);
    return rc;
}

int net_start(struct net *net, int count)
{
    atomic_store(&net->data_threads, count - 1);
    net->sides = count - 1;
    net->threads = mem_zalloc(NET_THREADS_MAX * sizeof(*net->threads));
    net->offload = work_queue_new("offload", OFFLOAD_THREADS);
    net->hosts = hosts_new();
    int rc = 0;
    while (rc == 0 && net->count < count + net->sides)
        rc = net_grow(net);
    return rc;
}

struct net_thread *net_data_thread(const struct net *net, size_t turn)
{
    return &net->threads[1 + (size_t)net->sides + turn % (size_t)atomic_load(&net->data_threads)];
}

int net_data_count(const struct net *net)
{
    return atomic_load(&net->count) - 1 - net->sides;
}

struct net_thread *net_side_thread(const struct net *net, size_t turn)
{
    return &net->threads[1 + turn % (size_t)net->sides];
}

bool net_is_side(const struct net *net, const struct net_thread *thread)
{
    return thread > net->threads && thread <= net->threads + net->sides;
}

struct net_thread *net_control_thread(const struct net *net)
{
    return &net->threads[0];
}

static void loop_break(void *arg)
{
    struct net_thread *t = arg;
    event_base_loopbreak(t->base);
}

/* Runs all messages. A message may post another one to a thread whose inbox was already handled, so
 * this is repeated, a limited number of times. */
static void drain_all(struct net *net)
{
    int count = 1;
    for (int round = 0; count > 0 && round < DRAIN_ROUNDS_MAX; round++) {
        count = 0;
        for (int i = 0; i < net->count; i++)
            if (net->threads[i].started)
                count += inbox_drain(&net->threads[i].inbox);
    }
}

void net_stop(struct net *net)
{
    work_queue_stop(net->offload);
    for (int i = 0; i < net->count; i++) {
        struct net_thread *t = &net->threads[i];
        if (!t->started)
            continue;
        net_call(t, loop_break, t);
        pthread_join(t->thread, nullptr);
    }
    /* The loops have ended, so this thread runs the messages that are left. */
    thread_set_role(&NET);
    drain_all(net);
}

void net_free(struct net *net)
{
    drain_all(net);
    hosts_free(net->hosts); /* this waits for a look-up that is just waking a thread */
    for (int i = 0; i < net->count; i++) {
        struct net_thread *t = &net->threads[i];
        if (t->started)
            thread_close(t);
    }
    free(net->threads);
    work_queue_free(net->offload);
    *net = (struct net){0};
}

static void wake(void *inbox)
{
    inbox_wake(inbox);
}

void net_post(struct net_thread *thread, struct inbox_message *message)
{
    inbox_put(&thread->inbox, message);
    net_wake(thread);
}

void net_wake(struct net_thread *thread)
{
    if (thread == running)
        event_active(thread->inbox_event, EV_READ, 0); /* no system call */
    else
        wakeup(wake, &thread->inbox);
}

static void call_run(struct inbox_message *message)
{
    struct net_call_message *call = CONTAINER_OF(message, struct net_call_message, message);
    call->fn(call->arg);
    if (call->done != nullptr)
        sem_post(call->done);
    else
        free(call);
}

void net_call(struct net_thread *thread, void (*fn)(void *arg), void *arg)
{
    struct net_call_message *call = mem_zalloc(sizeof(*call));
    *call = (struct net_call_message){.message.run = call_run, .fn = fn, .arg = arg};
    net_post(thread, &call->message);
}

static void pong(void *arg)
{
    struct net_thread *thread = arg;
    thread->pinged_ms = 0;
}

int64_t net_stuck_ms(struct net *net)
{
    int64_t now_ms = clock_monotonic_ms(), stuck_ms = 0;
    for (int i = 0; i < net->count; i++) {
        int64_t pinged_ms = 0;
        if (atomic_compare_exchange_strong(&net->threads[i].pinged_ms, &pinged_ms, now_ms))
            net_call(&net->threads[i], pong, &net->threads[i]);
        else
            stuck_ms = MAX(stuck_ms, now_ms - pinged_ms);
    }
    return stuck_ms;
}

void net_call_wait(struct net_thread *thread, void (*fn)(void *arg), void *arg)
{
    sem_t done;
    sem_init(&done, 0, 0);
    struct net_call_message call = {.message.run = call_run, .fn = fn, .arg = arg, .done = &done};
    if (inbox_post(&thread->inbox, &call.message))
        semaphore_wait(&done, 1);
    sem_destroy(&done);
}
