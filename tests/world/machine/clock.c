/* The C library's clocks and sleeps. */
#include "tests/world/machine/clock.h"

#include <sys/time.h>
#include <unistd.h>

#include "tests/world/machine/turns.h"

/* A condition variable does not tell which clock it uses. But no host is up for ten years, and no
 * wall clock is set before 1980. */
constexpr int64_t WALL_NS_MIN = INT64_C(10) * 365 * 86400 * SECOND_NS;

thread_local bool clock_ticks_in_driver;

int64_t clock_wall_ns(void)
{
    return shared->model.now_ns + shared->model.hosts[own_host].wall_ahead_ns;
}

struct timespec clock_timespec(int64_t ns)
{
    return (struct timespec){ns / SECOND_NS, ns % SECOND_NS};
}

int64_t clock_ns(const struct timespec *t)
{
    return t->tv_sec * SECOND_NS + t->tv_nsec;
}

int64_t clock_after(const struct timespec *duration)
{
    return duration != nullptr ? shared->model.now_ns + clock_ns(duration) : NEVER;
}

int64_t clock_after_ms(int timeout_ms)
{
    return timeout_ms >= 0 ? shared->model.now_ns + timeout_ms * MS_NS : NEVER;
}

int64_t clock_deadline(const struct timespec *moment)
{
    const struct host *host = &shared->model.hosts[own_host];
    if (moment == nullptr || moment->tv_sec >= NEVER / SECOND_NS)
        return NEVER;
    int64_t ns = clock_ns(moment);
    return ns - (ns >= WALL_NS_MIN ? host->wall_ahead_ns : host->monotonic_ahead_ns);
}

int clock_gettime(clockid_t id, struct timespec *out)
{
    if (own_thread == nullptr)
        return REAL(clock_gettime)(id, out);
    struct model *m = &shared->model;
    if (own_process != 0 || clock_ticks_in_driver)
        m->now_ns += m->tick_ns; /* so that a loop that only watches the clock ends */
    bool is_wall = id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE;
    const struct host *host = &m->hosts[own_host];
    int64_t ahead_ns = host->monotonic_ahead_ns + (id == CLOCK_BOOTTIME ? host->slept_ns : 0);
    *out = clock_timespec(is_wall ? clock_wall_ns() : m->now_ns + ahead_ns);
    return 0;
}

int gettimeofday(struct timeval *out, void *zone)
{
    (void)zone;
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    *out = (struct timeval){now.tv_sec, now.tv_nsec / 1000};
    return 0;
}

time_t time(time_t *out)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return out != nullptr ? (*out = now.tv_sec) : now.tv_sec;
}

int clock_nanosleep(clockid_t id, int flags, const struct timespec *t, struct timespec *left)
{
    if (own_thread == nullptr)
        return REAL(clock_nanosleep)(id, flags, t, left);
    turn_wait(nullptr, flags & TIMER_ABSTIME ? clock_deadline(t) : clock_after(t));
    return 0;
}

int nanosleep(const struct timespec *duration, struct timespec *left)
{
    return clock_nanosleep(CLOCK_MONOTONIC, 0, duration, left) == 0 ? 0 : -1;
}

int usleep(useconds_t us)
{
    struct timespec duration = clock_timespec(us * INT64_C(1000));
    return nanosleep(&duration, nullptr);
}
