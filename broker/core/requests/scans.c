/* The thread for long reads. */
#include "broker/core/requests/scans.h"

#include <stdlib.h>

#define REST_MS 3600000 /* the wait without work; a new scan ends it */

struct scan {
    struct list link;
    void (*fn)(void *arg);
    void *arg;
    struct request *req; /* NULL: the node's own scan */
    void (*fill)(struct request *req);
};

struct scans {
    pthread_t thread;
    struct rest rest;
    struct mutex lock;
    struct list own, asked; /* guarded by lock; struct scan.link */
    bool stopped;           /* guarded by lock */
};

static void filled(struct request *req, void *arg)
{
    (void)arg;
    thread_assert(&NET);
    req->conn->scanning = false;
    request_reply(req);
}

static void run(struct scan *scan, bool stopped)
{
    if (scan->req == NULL) {
        scan->fn(scan->arg);
    } else {
        if (!stopped)
            scan->fill(scan->req);
        request_resume(scan->req, filled, NULL);
    }
    free(scan);
}

static struct scan *next(struct scans *s, bool *stopped)
{
    mutex_lock(&s->lock);
    struct list *link = list_pop_front(&s->own);
    if (link == NULL)
        link = list_pop_front(&s->asked);
    *stopped = s->stopped;
    mutex_unlock(&s->lock);
    return link != NULL ? CONTAINER_OF(link, struct scan, link) : NULL;
}

static void scans_loop(void *arg)
{
    struct scans *s = arg;
    for (bool stopped = false; !stopped;) {
        struct scan *scan = next(s, &stopped);
        if (scan != NULL) {
            run(scan, stopped);
            stopped = false; /* there may be more in the queue */
        } else if (!stopped) {
            (void)rest_for(&s->rest, REST_MS);
        }
    }
}

static void add(struct scans *s, struct scan *scan)
{
    mutex_lock(&s->lock);
    bool late = s->stopped;
    if (!late)
        list_push_back(scan->req == NULL ? &s->own : &s->asked, &scan->link);
    mutex_unlock(&s->lock);
    if (late)
        run(scan, true);
    else
        rest_cut(&s->rest);
}

void scans_run(struct scans *s, void (*fn)(void *arg), void *arg)
{
    struct scan *scan = mem_zalloc(sizeof(*scan));
    *scan = (struct scan){.fn = fn, .arg = arg};
    add(s, scan);
}

void scans_reply(struct scans *s, struct request *req, void (*fill)(struct request *req))
{
    struct scan *scan = mem_zalloc(sizeof(*scan));
    *scan = (struct scan){.req = req, .fill = fill};
    request_hold(req);
    req->conn->scanning = true;
    add(s, scan);
}

struct scans *scans_start(void)
{
    struct scans *s = mem_zalloc(sizeof(*s));
    mutex_init(&s->lock);
    rest_init(&s->rest);
    list_init(&s->own);
    list_init(&s->asked);
    CHECK(thread_start(&s->thread, &BACKGROUND, "scans", scans_loop, s) == 0);
    return s;
}

void scans_stop(struct scans *s)
{
    if (s == NULL)
        return;
    mutex_lock(&s->lock);
    s->stopped = true;
    mutex_unlock(&s->lock);
    rest_cut(&s->rest);
    pthread_join(s->thread, NULL);
}

void scans_free(struct scans *s)
{
    if (s == NULL)
        return;
    rest_deinit(&s->rest);
    mutex_deinit(&s->lock);
    free(s);
}
