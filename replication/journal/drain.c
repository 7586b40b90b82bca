/* See drain.h. */
#include "replication/journal/drain.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "replication/journal/pause.h"
#include "replication/log/segments/segment.h"

#define GROUP 32 /* segments whose bytes go to the disk together */

static void write_back(const struct drain *d, size_t from)
{
    for (size_t i = from; i < MIN(from + GROUP, d->segments.count); i++)
        file_cache_write_back(d->segments.items[i]->files, &d->segments.items[i]->log);
}

static void drain_run(struct drain *d, bool may_pause)
{
    int64_t sync_us = 0;
    for (size_t i; (i = atomic_fetch_add(&d->next, 1)) < d->segments.count;) {
        struct segment *seg = d->segments.items[i];
        if (i % GROUP == 0 && atomic_load(&d->hurries))
            write_back(d, i + GROUP);
        if (may_pause && !atomic_load(&d->hurries) && !atomic_load(&d->awaited))
            usleep((useconds_t)pause_of_drain_us(sync_us, d->segments.count));
        int64_t began_us = clock_monotonic_us();
        int none = 0, err = segment_settle(seg);
        sync_us = clock_monotonic_us() - began_us;
        if (d->unwritten != NULL)
            d->unwritten[i] = fs_is_full(err);
        if (fs_is_full(err))
            atomic_store(&d->full, true);
        else
            atomic_compare_exchange_strong(&d->error, &none, err);
        if (atomic_fetch_add(&d->done, 1) + 1 == d->segments.count && d->waiting != NULL)
            rest_cut(d->waiting);
    }
}

static void helper_run(void *drain)
{
    drain_run(drain, true);
}

bool drain_help(struct drain *d, int threads)
{
    pthread_t thread;
    if (threads > 1)
        atomic_store(&d->hurries, true);
    while (d->threads.count < (size_t)threads && atomic_load(&d->next) < d->segments.count &&
           thread_start(&thread, &FLUSH, "journal-drain", helper_run, d) == 0)
        vec_push(&d->threads, thread);
    return d->threads.count > 0;
}

bool drain_is_done(const struct drain *d)
{
    return atomic_load(&d->done) == d->segments.count;
}

int drain_await(struct drain *d, int threads)
{
    (void)drain_help(d, threads);
    drain_run(d, false);
    FOR_EACH (thread, d->threads.items, (ptrdiff_t)d->threads.count)
        pthread_join(*thread, NULL);
    vec_deinit(&d->threads);
    return d->error == 0 && d->full ? -ENOSPC : d->error;
}

void drain_drop(struct drain *d)
{
    FOR_EACH (seg, d->segments.items, (ptrdiff_t)d->segments.count)
        segment_unref(*seg);
    vec_deinit(&d->segments);
    free(d->unwritten);
    d->unwritten = NULL;
}
