/* See work_queue.h. */
#include "proto/base/work_queue.h"

#include "proto/base/thread.h"
#include "proto/base/vec.h"
#include "proto/base/waiting.h"

struct job {
    struct list link;
    void (*run)(void *arg);
    void *arg;
};

struct work_queue {
    const char *name; /* constant */
    int threads_max;  /* constant */
    struct mutex lock;
    pthread_cond_t changed;
    /* guarded by lock */
    struct list urgent, jobs;
    size_t unfinished; /* jobs that wait or run */
    bool stopped;
    /* guarded by lock; they do not grow once it is stopped */
    VEC(pthread_t) threads;
    VEC(struct work_queue *) dirs;
};

struct work_queue *work_queue_new(const char *name, int threads_max)
{
    struct work_queue *q = mem_alloc(sizeof(*q));
    *q = (struct work_queue){.name = name, .threads_max = threads_max};
    mutex_init(&q->lock);
    pthread_cond_init(&q->changed, nullptr);
    list_init(&q->urgent);
    list_init(&q->jobs);
    return q;
}

/* Returns when the queue is stopped and empty. */
static void jobs_run(void *arg)
{
    struct work_queue *q = arg;
    mutex_lock(&q->lock);
    while (!q->stopped || !list_is_empty(&q->urgent) || !list_is_empty(&q->jobs)) {
        struct list *link = list_pop_front(list_is_empty(&q->urgent) ? &q->jobs : &q->urgent);
        if (link == nullptr) {
            pthread_cond_wait(&q->changed, &q->lock.m);
            continue;
        }
        struct job *job = CONTAINER_OF(link, struct job, link);
        mutex_unlock(&q->lock);
        job->run(job->arg);
        free(job);
        mutex_lock(&q->lock);
        q->unfinished--;
    }
    mutex_unlock(&q->lock);
}

static void job_add(struct work_queue *q, struct list *to, struct job job, bool may_run_here)
{
    pthread_t thread;
    mutex_lock(&q->lock);
    if (!q->stopped && q->unfinished >= q->threads.count &&
        (int)q->threads.count < q->threads_max &&
        thread_start(&thread, &BACKGROUND, q->name, jobs_run, q) == 0)
        vec_push(&q->threads, thread);
    bool here = may_run_here && (q->stopped || q->threads.count == 0);
    if (!here) {
        struct job *copy = mem_alloc(sizeof(*copy));
        *copy = job;
        list_push_back(to, &copy->link);
        q->unfinished++;
        pthread_cond_signal(&q->changed);
    }
    mutex_unlock(&q->lock);
    if (here) {
        waiting_allow_begin();
        job.run(job.arg);
        waiting_allow_end();
    }
}

void work_queue_run(struct work_queue *q, void (*run)(void *arg), void *arg)
{
    job_add(q, &q->jobs, (struct job){.run = run, .arg = arg}, true);
}

void work_queue_run_urgent(struct work_queue *q, void (*run)(void *arg), void *arg)
{
    job_add(q, &q->urgent, (struct job){.run = run, .arg = arg}, true);
}

void work_queue_add(struct work_queue *q, void (*run)(void *arg), void *arg)
{
    job_add(q, &q->jobs, (struct job){.run = run, .arg = arg}, false);
}

struct work_queue *work_queue_for(struct work_queue *q, int dir)
{
    mutex_lock(&q->lock);
    while (!q->stopped && (int)q->dirs.count <= dir)
        vec_push(&q->dirs, work_queue_new(q->name, q->threads_max));
    struct work_queue *found = dir < 0 || q->stopped ? q : q->dirs.items[dir];
    mutex_unlock(&q->lock);
    return found;
}

bool work_queue_is_stopped(struct work_queue *q)
{
    mutex_lock(&q->lock);
    bool stopped = q->stopped;
    mutex_unlock(&q->lock);
    return stopped;
}

void work_queue_stop(struct work_queue *q)
{
    if (q == nullptr)
        return;
    mutex_lock(&q->lock);
    size_t running = q->stopped ? 0 : q->threads.count;
    q->stopped = true;
    pthread_cond_broadcast(&q->changed);
    mutex_unlock(&q->lock);
    FOR_EACH (thread, q->threads.items, running)
        pthread_join(*thread, nullptr);
    jobs_run(q); /* those that have found no thread */
    FOR_EACH (dir, q->dirs.items, q->dirs.count)
        work_queue_stop(*dir);
}

void work_queue_free(struct work_queue *q)
{
    if (q == nullptr)
        return;
    work_queue_stop(q);
    FOR_EACH (dir, q->dirs.items, q->dirs.count)
        work_queue_free(*dir);
    vec_deinit(&q->dirs);
    vec_deinit(&q->threads);
    pthread_cond_destroy(&q->changed);
    mutex_deinit(&q->lock);
    free(q);
}
