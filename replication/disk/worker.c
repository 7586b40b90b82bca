/* See worker.h. */
#include "replication/disk/worker.h"

#include <stdlib.h>

struct job {
    struct list link;
    void (*run)(void *arg);
    void *arg;
};

void worker_init(struct worker *w, const char *name)
{
    *w = (struct worker){.name = name};
    mutex_init(&w->lock);
    pthread_cond_init(&w->changed, NULL);
    list_init(&w->jobs);
}

static struct job *job_await(struct worker *w)
{
    mutex_lock(&w->lock);
    while (list_is_empty(&w->jobs) && !w->stopping)
        pthread_cond_wait(&w->changed, &w->lock.m);
    struct list *link = list_pop_front(&w->jobs);
    mutex_unlock(&w->lock);
    return link != NULL ? CONTAINER_OF(link, struct job, link) : NULL;
}

static void worker_run(void *worker)
{
    for (struct job *job; (job = job_await(worker)) != NULL; free(job))
        job->run(job->arg);
}

void worker_stop(struct worker *w)
{
    mutex_lock(&w->lock);
    w->stopping = true;
    bool started = w->started;
    w->started = false;
    pthread_cond_signal(&w->changed);
    mutex_unlock(&w->lock);
    if (started)
        pthread_join(w->thread, NULL);
    else
        worker_run(w);
}

void worker_deinit(struct worker *w)
{
    worker_stop(w);
    pthread_cond_destroy(&w->changed);
    mutex_deinit(&w->lock);
}

void worker_add(struct worker *w, void (*run)(void *arg), void *arg)
{
    struct job *job = mem_alloc(sizeof(*job));
    *job = (struct job){.run = run, .arg = arg};
    mutex_lock(&w->lock);
    list_push_back(&w->jobs, &job->link);
    if (!w->started && !w->stopping) /* after a failure, the next job tries again */
        w->started = thread_start(&w->thread, &BACKGROUND, w->name, worker_run, w) == 0;
    pthread_cond_signal(&w->changed);
    mutex_unlock(&w->lock);
}
