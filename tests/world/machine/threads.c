/* Threads, locks, conditions and semaphores. Where the real ones would block, these pass the turn
 * on. */
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/world/machine/clock.h"
#include "tests/world/machine/turns.h"

enum { ONCE_RUNS = 1, ONCE_DONE = 2 }; /* as in the C library */

struct start {
    void *(*run)(void *);
    void *arg;
    struct thread *thread;
};

static pthread_key_t end_key;
static int lock_waiters; /* of this process; most locks are released without a search for them */

/* The destructors of other keys may still take locks. So the turn is kept until their last
 * round. */
static void thread_end(void *round)
{
    if ((uintptr_t)round < PTHREAD_DESTRUCTOR_ITERATIONS) {
        pthread_setspecific(end_key, (char *)round + 1);
        return;
    }
    turn_wake_all(own_process, own_thread);
    turn_remove(own_thread);
    shared->ended_pid = getpid();
    shared->ended_tid = gettid();
    turn_pass();
}

__attribute__((constructor)) static void make_end_key(void)
{
    pthread_key_create(&end_key, thread_end);
}

static void *thread_run(void *arg)
{
    struct start start = *(struct start *)arg;
    turn_await(start.thread);
    own_thread = start.thread;
    free(arg);
    pthread_setspecific(end_key, (void *)1);
    return start.run(start.arg);
}

int pthread_create(pthread_t *id, const pthread_attr_t *how, void *(*run)(void *), void *arg)
{
    if (own_thread == nullptr)
        return REAL(pthread_create)(id, how, run, arg);
    struct thread *t = turn_add(own_process);
    struct start *start = malloc(sizeof(*start));
    *start = (struct start){run, arg, t};
    if (REAL(pthread_create)(id, how, thread_run, start) != 0)
        give_up("a thread could not be started");
    t->id = *id;
    return 0;
}

int pthread_join(pthread_t id, void **result)
{
    for (int i = 0; own_thread != nullptr && i < shared->threads_count; i++) {
        struct thread *t = &shared->threads[i];
        while (t->exists && t->process == own_process && t->id == id)
            turn_wait(t, NEVER);
    }
    return REAL(pthread_join)(id, result);
}

int pthread_once(pthread_once_t *once, void (*run)(void))
{
    if (own_thread == nullptr)
        return REAL(pthread_once)(once, run);
    while (*once == ONCE_RUNS)
        turn_wait(once, NEVER);
    if (*once != ONCE_DONE) {
        *once = ONCE_RUNS;
        run();
        *once = ONCE_DONE;
        turn_wake_all(own_process, once);
    }
    return 0;
}

static void await_release(const void *lock)
{
    lock_waiters++;
    turn_wait(lock, NEVER);
    lock_waiters--;
}

static void announce_release(const void *lock)
{
    if (own_thread != nullptr && lock_waiters > 0)
        turn_wake_all(own_process, lock);
}

int pthread_mutex_lock(pthread_mutex_t *mutex)
{
    if (own_thread == nullptr)
        return REAL(pthread_mutex_lock)(mutex);
    turn_maybe_preempt();
    while (pthread_mutex_trylock(mutex) == EBUSY)
        await_release(mutex);
    return 0;
}

int pthread_mutex_unlock(pthread_mutex_t *mutex)
{
    announce_release(mutex);
    return REAL(pthread_mutex_unlock)(mutex);
}

int pthread_rwlock_rdlock(pthread_rwlock_t *lock)
{
    if (own_thread == nullptr)
        return REAL(pthread_rwlock_rdlock)(lock);
    while (pthread_rwlock_tryrdlock(lock) == EBUSY)
        await_release(lock);
    return 0;
}

int pthread_rwlock_wrlock(pthread_rwlock_t *lock)
{
    if (own_thread == nullptr)
        return REAL(pthread_rwlock_wrlock)(lock);
    while (pthread_rwlock_trywrlock(lock) == EBUSY)
        await_release(lock);
    return 0;
}

int pthread_rwlock_unlock(pthread_rwlock_t *lock)
{
    announce_release(lock);
    return REAL(pthread_rwlock_unlock)(lock);
}

static int await_condition(pthread_cond_t *condition, pthread_mutex_t *mutex, int64_t until_ns)
{
    pthread_mutex_unlock(mutex);
    bool is_late = turn_wait(condition, until_ns);
    pthread_mutex_lock(mutex);
    return is_late ? ETIMEDOUT : 0;
}

int pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex)
{
    return own_thread != nullptr ? await_condition(condition, mutex, NEVER)
                                 : REAL(pthread_cond_wait)(condition, mutex);
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex,
                           const struct timespec *until)
{
    return own_thread != nullptr ? await_condition(condition, mutex, clock_deadline(until))
                                 : REAL(pthread_cond_timedwait)(condition, mutex, until);
}

int pthread_cond_signal(pthread_cond_t *condition)
{
    if (own_thread == nullptr)
        return REAL(pthread_cond_signal)(condition);
    turn_wake_one(own_process, condition);
    return 0;
}

int pthread_cond_broadcast(pthread_cond_t *condition)
{
    if (own_thread == nullptr)
        return REAL(pthread_cond_broadcast)(condition);
    turn_wake_all(own_process, condition);
    return 0;
}

static int await_semaphore(sem_t *semaphore, int64_t until_ns)
{
    while (sem_trywait(semaphore) != 0) {
        if (shared->model.now_ns >= until_ns) {
            errno = ETIMEDOUT;
            return -1;
        }
        turn_wait(semaphore, until_ns);
    }
    return 0;
}

int sem_wait(sem_t *semaphore)
{
    return own_thread != nullptr ? await_semaphore(semaphore, NEVER) : REAL(sem_wait)(semaphore);
}

int sem_clockwait(sem_t *semaphore, clockid_t id, const struct timespec *until)
{
    return own_thread != nullptr ? await_semaphore(semaphore, clock_deadline(until))
                                 : REAL(sem_clockwait)(semaphore, id, until);
}

int sem_timedwait(sem_t *semaphore, const struct timespec *until)
{
    return sem_clockwait(semaphore, CLOCK_REALTIME, until);
}

int sem_post(sem_t *semaphore)
{
    if (own_thread != nullptr)
        turn_wake_all(own_process, semaphore);
    return REAL(sem_post)(semaphore);
}

int sched_yield(void)
{
    if (own_thread == nullptr)
        return REAL(sched_yield)();
    turn_wait(nullptr, shared->model.now_ns + shared->model.tick_ns);
    return 0;
}
