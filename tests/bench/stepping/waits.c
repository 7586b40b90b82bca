/*
 * The clock of a node, and its timed waits. A thread notes its deadline and waits without one.
 * A signal ends the wait. It cannot come too early, because time passes only while all threads
 * sleep.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "tests/bench/stepping/shared.h"

#define NEVER 0

/* A thread in pthread_cond_timedwait(), which no signal would end. */
struct waiter {
    struct waiter *next;
    pthread_cond_t *condition;
    sem_t signalled;
};

struct shared *shared;
struct disk *own_disk;

static pthread_key_t place_key;
static _Thread_local int64_t timer_ns; /* libevent may set a timerfd before each wait */
static pthread_mutex_t waiters_lock = PTHREAD_MUTEX_INITIALIZER;
static struct waiter *waiters;

static void on_signal(int number)
{
    (void)number;
}

static void place_free(void *place)
{
    atomic_store((_Atomic int64_t *)place, 0);
}

__attribute__((constructor)) static void attach(void)
{
    int fd = open(getenv("STEPPED_SHARED"), O_RDWR | O_CLOEXEC);
    shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (shared == MAP_FAILED)
        abort();
    close(fd);
    own_disk = &shared->disks[strtol(getenv("STEPPED_NODE"), NULL, 10) - 1];
    pthread_key_create(&place_key, place_free);
    sigaction(SIGRTMAX, &(struct sigaction){.sa_handler = on_signal}, NULL);
}

static int64_t place_take(void)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGRTMAX);
    pthread_sigmask(SIG_UNBLOCK, &set, NULL);
    int64_t self = (int64_t)getpid() << 32 | gettid();
    for (int64_t i = 0; i < SLEEPERS_MAX; i++) {
        if (i >= shared->sleepers_count)
            shared->sleepers_count++;
        if (atomic_compare_exchange_strong(&shared->threads[i], &(int64_t){0}, self)) {
            pthread_setspecific(place_key, (void *)&shared->threads[i]);
            return i;
        }
    }
    abort();
}

/* Notes when this thread's wait ends. Returns whether that time has come. */
static bool wake_at(int64_t until_ns)
{
    static _Thread_local int64_t place = -1;
    if (place < 0)
        place = place_take();
    bool is_due = until_ns != NEVER && until_ns <= shared->now_ns;
    shared->until_ns[place] = is_due ? NEVER : until_ns;
    return is_due;
}

static int64_t ns_of(const struct timespec *t)
{
    return t->tv_sec * SECOND_NS + t->tv_nsec;
}

static int64_t after_ms(int ms)
{
    return ms < 0 ? NEVER : shared->now_ns + ms * INT64_C(1000000);
}

int clock_gettime(clockid_t id, struct timespec *out)
{
    bool is_wall = id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE;
    if (shared == NULL || (!is_wall && id != CLOCK_MONOTONIC && id != CLOCK_MONOTONIC_COARSE))
        return REAL(clock_gettime)(id, out);
    int64_t ns = shared->now_ns + (is_wall ? shared->wall_ahead_ns : 0);
    *out = (struct timespec){ns / SECOND_NS, ns % SECOND_NS};
    return 0;
}

void sleep_until(int64_t until_ns)
{
    while (!wake_at(until_ns))
        pause();
}

int nanosleep(const struct timespec *duration, struct timespec *left)
{
    (void)left;
    sleep_until(shared->now_ns + ns_of(duration));
    return 0;
}

int usleep(useconds_t us)
{
    sleep_until(shared->now_ns + us * INT64_C(1000));
    return 0;
}

int timerfd_settime(int fd, int flags, const struct itimerspec *value, struct itimerspec *old)
{
    int64_t ns = ns_of(&value->it_value);
    timer_ns = ns == 0 ? NEVER : ns + (flags & TFD_TIMER_ABSTIME ? 0 : shared->now_ns);
    return REAL(timerfd_settime)(fd, 0, &(struct itimerspec){0}, old); /* so that it is counted */
}

static int epoll_until(int fd, struct epoll_event *events, int count, int64_t until_ns)
{
    int n;
    do
        n = REAL(epoll_wait)(fd, events, count, wake_at(until_ns) ? 0 : -1);
    while (n < 0 && errno == EINTR);
    wake_at(NEVER);
    return n;
}

int epoll_wait(int fd, struct epoll_event *events, int count, int ms)
{
    return epoll_until(fd, events, count, ms < 0 ? timer_ns : after_ms(ms));
}

int epoll_pwait(int fd, struct epoll_event *events, int count, int ms, const sigset_t *mask)
{
    (void)mask;
    return epoll_wait(fd, events, count, ms);
}

int poll(struct pollfd *fds, nfds_t count, int ms)
{
    int64_t until_ns = after_ms(ms);
    int n;
    do
        n = REAL(poll)(fds, count, wake_at(until_ns) ? 0 : -1);
    while (n < 0 && errno == EINTR);
    wake_at(NEVER);
    return n;
}

int sem_clockwait(sem_t *s, clockid_t id, const struct timespec *until)
{
    int64_t until_ns = ns_of(until) - (id == CLOCK_REALTIME ? shared->wall_ahead_ns : 0);
    while (!wake_at(until_ns > 0 ? until_ns : 1)) {
        if (sem_wait(s) == 0) {
            wake_at(NEVER);
            return 0;
        }
    }
    if (sem_trywait(s) == 0)
        return 0;
    errno = ETIMEDOUT;
    return -1;
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex,
                           const struct timespec *until)
{
    struct waiter self = {.condition = condition};
    sem_init(&self.signalled, 0, 0);
    REAL(pthread_mutex_lock)(&waiters_lock);
    self.next = waiters;
    waiters = &self;
    pthread_mutex_unlock(&waiters_lock);

    /* A condition does not tell its clock. But the two clocks are decades apart. */
    bool is_wall = ns_of(until) > shared->wall_ahead_ns;
    pthread_mutex_unlock(mutex);
    int rc = sem_clockwait(&self.signalled, is_wall ? CLOCK_REALTIME : CLOCK_MONOTONIC, until);

    REAL(pthread_mutex_lock)(&waiters_lock);
    struct waiter **link = &waiters;
    while (*link != &self)
        link = &(*link)->next;
    *link = self.next;
    pthread_mutex_unlock(&waiters_lock);
    REAL(pthread_mutex_lock)(mutex);
    return rc == 0 ? 0 : ETIMEDOUT;
}

static void waiters_wake(const pthread_cond_t *condition)
{
    REAL(pthread_mutex_lock)(&waiters_lock);
    for (struct waiter *w = waiters; w != NULL; w = w->next)
        if (w->condition == condition)
            sem_post(&w->signalled);
    pthread_mutex_unlock(&waiters_lock);
}

int pthread_cond_signal(pthread_cond_t *condition)
{
    waiters_wake(condition);
    return REAL(pthread_cond_signal)(condition);
}

int pthread_cond_broadcast(pthread_cond_t *condition)
{
    waiters_wake(condition);
    return REAL(pthread_cond_broadcast)(condition);
}
