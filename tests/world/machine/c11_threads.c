/* The threads of C11, which librdkafka uses. The C library's own would not call threads.c. */
#include <errno.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <threads.h>

#include "tests/world/machine/clock.h"

struct c11_start {
    thrd_start_t run;
    void *arg;
};

static int result_of(int error)
{
    return error == 0 ? thrd_success : error == ETIMEDOUT ? thrd_timedout : thrd_error;
}

static void *c11_run(void *arg)
{
    struct c11_start start = *(struct c11_start *)arg;
    free(arg);
    clock_ticks_in_driver = true; /* librdkafka sometimes watches the clock in a loop */
    return (void *)(intptr_t)start.run(start.arg);
}

int thrd_create(thrd_t *id, thrd_start_t run, void *arg)
{
    struct c11_start *start = malloc(sizeof(*start));
    *start = (struct c11_start){run, arg};
    return result_of(pthread_create(id, nullptr, c11_run, start));
}

int thrd_join(thrd_t id, int *result)
{
    void *returned = nullptr;
    int error = pthread_join(id, &returned);
    if (result != nullptr)
        *result = (int)(intptr_t)returned;
    return result_of(error);
}

void call_once(once_flag *once, void (*run)(void))
{
    pthread_once((pthread_once_t *)once, run);
}

int mtx_lock(mtx_t *mutex)
{
    return result_of(pthread_mutex_lock((pthread_mutex_t *)mutex));
}

int mtx_unlock(mtx_t *mutex)
{
    return result_of(pthread_mutex_unlock((pthread_mutex_t *)mutex));
}

int cnd_wait(cnd_t *condition, mtx_t *mutex)
{
    return result_of(pthread_cond_wait((pthread_cond_t *)condition, (pthread_mutex_t *)mutex));
}

int cnd_timedwait(cnd_t *condition, mtx_t *mutex, const struct timespec *until)
{
    return result_of(
        pthread_cond_timedwait((pthread_cond_t *)condition, (pthread_mutex_t *)mutex, until));
}

int cnd_signal(cnd_t *condition)
{
    return result_of(pthread_cond_signal((pthread_cond_t *)condition));
}

int cnd_broadcast(cnd_t *condition)
{
    return result_of(pthread_cond_broadcast((pthread_cond_t *)condition));
}
