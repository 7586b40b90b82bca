/* A queue, and the threads that work on it. */
#include "broker/core/net/offload.h"

#include <stdlib.h>

#include "proto/base/thread.h"
#include "proto/base/vec.h"
#include "proto/base/waiting.h"

#define THREADS_MAX 8

struct work {
    struct list link;
    void (*fn)(void *arg);
    void *arg;
};

struct offload {
    struct mutex lock;
    pthread_cond_t more;
    /* guarded by lock */
    struct list queue; /* struct work.link */
    int unfinished;    /* in the queue, or running */
    bool stopped;
    VEC(struct offload *) dirs; /* constant once it is stopped */
    int count, count_max;
    pthread_t threads[];
};

struct offload *offload_new_with(int threads_max)
{
    struct offload *o = mem_zalloc(sizeof(*o) + (size_t)threads_max * sizeof(pthread_t));
    o->count_max = threads_max;
    mutex_init(&o->lock);
    pthread_cond_init(&o->more, NULL);
    list_init(&o->queue);
    return o;
}

struct offload *offload_new(void)
{
    return offload_new_with(THREADS_MAX);
}

static void work_loop(void *arg)
{
    struct offload *o = arg;
    mutex_lock(&o->lock);
    while (!o->stopped || !list_is_empty(&o->queue)) {
        if (list_is_empty(&o->queue)) {
            pthread_cond_wait(&o->more, &o->lock.m);
            continue;
        }
        struct work *work = CONTAINER_OF(list_pop_front(&o->queue), struct work, link);
        mutex_unlock(&o->lock);
        work->fn(work->arg);
        free(work);
        mutex_lock(&o->lock);
        o->unfinished--;
    }
    mutex_unlock(&o->lock);
}

void offload_run(struct offload *o, void (*fn)(void *arg), void *arg)
{
    mutex_lock(&o->lock);
    if (!o->stopped && o->unfinished >= o->count && o->count < o->count_max &&
        thread_start(&o->threads[o->count], &BACKGROUND, "offload", work_loop, o) == 0)
        o->count++;
    bool queued = !o->stopped && o->count > 0;
    if (queued) {
        struct work *work = mem_alloc(sizeof(*work));
        *work = (struct work){.fn = fn, .arg = arg};
        list_push_back(&o->queue, &work->link);
        o->unfinished++;
        pthread_cond_signal(&o->more);
    }
    mutex_unlock(&o->lock);
    if (queued)
        return;
    waiting_allow_begin();
    fn(arg);
    waiting_allow_end();
}

struct offload *offload_for(struct offload *o, int dir)
{
    mutex_lock(&o->lock);
    while (!o->stopped && (int)o->dirs.count <= dir)
        vec_push(&o->dirs, offload_new_with(o->count_max));
    struct offload *found = dir < 0 || o->stopped ? o : o->dirs.items[dir];
    mutex_unlock(&o->lock);
    return found;
}

void offload_stop(struct offload *o)
{
    if (o == NULL)
        return;
    mutex_lock(&o->lock);
    int count = o->stopped ? 0 : o->count;
    o->stopped = true;
    pthread_cond_broadcast(&o->more);
    mutex_unlock(&o->lock);
    for (int i = 0; i < count; i++)
        pthread_join(o->threads[i], NULL);
    for (size_t i = 0; i < o->dirs.count; i++)
        offload_stop(o->dirs.items[i]);
}

void offload_free(struct offload *o)
{
    if (o == NULL)
        return;
    for (size_t i = 0; i < o->dirs.count; i++)
        offload_free(o->dirs.items[i]);
    vec_deinit(&o->dirs);
    pthread_cond_destroy(&o->more);
    mutex_deinit(&o->lock);
    free(o);
}
