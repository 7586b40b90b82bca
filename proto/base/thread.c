/* Thread roles, mutexes, inboxes. */
#include "proto/base/thread.h"

#include <errno.h>
#include <poll.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/clock.h"

/* The default depends on the C library and on `ulimit -s`, and can be as low as 128 KiB. Only the
 * pages that a thread uses take memory. */
constexpr unsigned STACK_BYTES = 8u << 20;

struct thread_role NET = {"net"}, QUORUM = {"quorum"}, FLUSH = {"flush"},
                   BACKGROUND = {"background"};

static thread_local struct thread_role *role_now;
static thread_local int brief_locks;

struct thread_start_arg {
    struct thread_role *role;
    void (*run)(void *);
    void *arg;
};

void thread_set_role(struct thread_role *role)
{
    role_now = role;
}

bool thread_has_role(const struct thread_role *role)
{
    return role_now == role;
}

int thread_brief_locks(void)
{
    return brief_locks;
}

void thread_assert(struct thread_role *role)
{
    CHECK(role_now == role);
}

static void *thread_main(void *p)
{
    struct thread_start_arg start = *(struct thread_start_arg *)p;
    free(p);
    thread_set_role(start.role);
    start.run(start.arg);
    return nullptr;
}

int thread_start(pthread_t *thread, struct thread_role *role, const char *name, void (*run)(void *),
                 void *arg)
{
    struct thread_start_arg *start = mem_alloc(sizeof(*start));
    *start = (struct thread_start_arg){role, run, arg};
    pthread_attr_t attributes;
    CHECK(pthread_attr_init(&attributes) == 0);
    CHECK(pthread_attr_setstacksize(&attributes, STACK_BYTES) == 0);
    int rc = pthread_create(thread, &attributes, thread_main, start);
    pthread_attr_destroy(&attributes);
    if (rc != 0) {
        free(start);
        return -rc;
    }
    pthread_setname_np(*thread, name);
    return 0;
}

void semaphore_wait(sem_t *s, size_t count)
{
    while (count > 0)
        count -= sem_wait(s) == 0;
}

void rest_init(struct rest *r)
{
    atomic_init(&r->ended, false);
    CHECK(sem_init(&r->woken, 0, 0) == 0);
}

void rest_deinit(struct rest *r)
{
    sem_destroy(&r->woken);
}

void rest_end(struct rest *r)
{
    atomic_store(&r->ended, true);
    rest_cut(r);
}

void rest_cut(struct rest *r)
{
    CHECK(sem_post(&r->woken) == 0);
}

static bool rest_wait(struct rest *r, struct timespec until)
{
    int rc;
    while ((rc = sem_clockwait(&r->woken, CLOCK_MONOTONIC, &until)) != 0 && errno == EINTR)
        continue;
    if (rc != 0 || !atomic_load(&r->ended))
        return false;
    rest_cut(r); /* the next pause has to end as well */
    return true;
}

bool rest_for(struct rest *r, int64_t ms)
{
    int64_t until_ms = clock_monotonic_ms() + ms;
    return rest_wait(r, (struct timespec){until_ms / 1000, until_ms % 1000 * 1000000});
}

bool rest_until(struct rest *r, int64_t until_us)
{
    return rest_wait(r, (struct timespec){until_us / 1000000, until_us % 1000000 * 1000});
}

void mutex_init(struct mutex *m)
{
    CHECK(pthread_mutex_init(&m->m, nullptr) == 0);
    m->brief = false;
}

void mutex_init_brief(struct mutex *m)
{
    mutex_init(m);
    m->brief = true;
}

void mutex_deinit(struct mutex *m)
{
    pthread_mutex_destroy(&m->m);
}

TS_(no_thread_safety_analysis) void mutex_lock(struct mutex *m)
{
    CHECK(pthread_mutex_lock(&m->m) == 0);
    brief_locks += m->brief;
}

TS_(no_thread_safety_analysis) void mutex_unlock(struct mutex *m)
{
    brief_locks -= m->brief;
    CHECK(pthread_mutex_unlock(&m->m) == 0);
}

int inbox_init(struct inbox *in)
{
    *in = (struct inbox){.fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
    if (in->fd < 0)
        return -errno;
    mutex_init(&in->lock);
    list_init(&in->messages);
    return 0;
}

void inbox_deinit(struct inbox *in)
{
    close(in->fd);
    mutex_deinit(&in->lock);
}

int inbox_fd(const struct inbox *in)
{
    return in->fd;
}

/* `message` may be NULL. Returns false if the inbox is closed. */
static bool deliver(struct inbox *in, struct inbox_message *message, bool wake)
{
    mutex_lock(&in->lock);
    bool open = !in->closed;
    if (open && message != nullptr)
        list_push_back(&in->messages, &message->link);
    wake = wake && !in->woken && !list_is_empty(&in->messages);
    in->woken = in->woken || wake;
    mutex_unlock(&in->lock);
    if (wake)
        CHECK(eventfd_write(in->fd, 1) == 0 || errno == EAGAIN);
    return open;
}

bool inbox_post(struct inbox *in, struct inbox_message *message)
{
    return deliver(in, message, true);
}

bool inbox_put(struct inbox *in, struct inbox_message *message)
{
    return deliver(in, message, false);
}

void inbox_wake(struct inbox *in)
{
    deliver(in, nullptr, true);
}

void inbox_close(struct inbox *in)
{
    mutex_lock(&in->lock);
    in->closed = true;
    mutex_unlock(&in->lock);
}

int inbox_drain(struct inbox *in)
{
    uint64_t ignored;
    ssize_t got = read(in->fd, &ignored, sizeof(ignored));
    CHECK(got == sizeof(ignored) || errno == EAGAIN || errno == EINTR);
    return inbox_run(in);
}

int inbox_run(struct inbox *in)
{
    struct list batch;
    list_init(&batch);
    mutex_lock(&in->lock);
    list_splice(&batch, &in->messages);
    in->woken = false;
    mutex_unlock(&in->lock);

    int count = 0;
    struct list *node;
    while ((node = list_pop_front(&batch)) != nullptr) {
        struct inbox_message *message = CONTAINER_OF(node, struct inbox_message, link);
        message->run(message);
        count++;
    }
    return count;
}

void inbox_wait(struct inbox *in, int timeout_ms)
{
    struct pollfd p = {.fd = in->fd, .events = POLLIN};
    poll(&p, 1, timeout_ms);
}
