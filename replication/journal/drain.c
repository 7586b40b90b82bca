/* See drain.h. */
#include "replication/journal/drain.h"

#include <unistd.h>

#include "proto/base/clock.h"
#include "replication/journal/costs.h"
#include "replication/log/segments/owed.h"

#define GROUP 32 /* segments whose bytes go to the disk together */

static void write_back(const struct drain *d, size_t from)
{
    for (size_t i = from; i < MIN(from + GROUP, d->segments.count); i++)
        file_cache_write_back(d->segments.items[i].seg->files, &d->segments.items[i].seg->log);
}

static void drain_run(void *drain)
{
    struct drain *d = drain;
    int64_t sync_us = 0;
    for (size_t i; (i = atomic_fetch_add(&d->next, 1)) < d->segments.count;) {
        if (i % GROUP == 0 && atomic_load(&d->hurries))
            write_back(d, i + GROUP);
        if (!atomic_load(&d->hurries) && !atomic_load(&d->awaited))
            usleep((useconds_t)costs_drain_pause_us(sync_us, d->segments.count));
        int64_t began_us = clock_monotonic_us();
        d->segments.items[i].err = owed_settle(d->segments.items[i].seg);
        sync_us = clock_monotonic_us() - began_us;
        if (atomic_fetch_add(&d->done, 1) + 1 == d->segments.count && d->waiting != NULL)
            rest_cut(d->waiting);
    }
}

bool drain_help(struct drain *d, int threads)
{
    pthread_t thread;
    if (threads > 1)
        atomic_store(&d->hurries, true);
    while (d->threads.count < (size_t)threads && atomic_load(&d->next) < d->segments.count &&
           thread_start(&thread, &FLUSH, "journal-drain", drain_run, d) == 0)
        vec_push(&d->threads, thread);
    return d->threads.count > 0;
}

bool drain_is_done(const struct drain *d)
{
    return atomic_load(&d->done) == d->segments.count;
}

int drain_await(struct drain *d, int threads)
{
    int err = 0;
    atomic_store(&d->awaited, true);
    (void)drain_help(d, threads);
    drain_run(d);
    FOR_EACH (thread, d->threads.items, (ptrdiff_t)d->threads.count)
        pthread_join(*thread, NULL);
    vec_deinit(&d->threads);
    FOR_EACH (s, d->segments.items, (ptrdiff_t)d->segments.count)
        if (s->err != 0 && (err == 0 || fs_error_passes(err)))
            err = s->err;
    return err;
}

void drain_drop(struct drain *d)
{
    FOR_EACH (s, d->segments.items, (ptrdiff_t)d->segments.count)
        segment_unref(s->seg);
    vec_deinit(&d->segments);
}
