/* See drain.h. */
#include "replication/journal/drain.h"

#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/mutant.h"
#include "replication/journal/costs.h"
#include "replication/log/segments/owed.h"

constexpr int STANDS_BY_US = 20000; /* a thread that is not wanted looks again after this time */
constexpr int GROUP = 32;           /* segments whose bytes go to the disk together */

static void write_back(const struct drain *d, size_t from)
{
    for (size_t i = from; i < MIN(from + GROUP, d->segments.count); i++)
        file_cache_write_back(d->segments.items[i].seg->files, &d->segments.items[i].seg->log);
}

/* Returns false if no segment is left. */
static bool settle_next(struct drain *d, int64_t *sync_us)
{
    size_t i = atomic_fetch_add(&d->next, 1);
    if (i >= d->segments.count)
        return false;
    bool hurries = atomic_load(&d->width) > 1;
    if (i % GROUP == 0 && hurries)
        write_back(d, i + GROUP);
    if (!hurries && !atomic_load(&d->awaited))
        usleep((useconds_t)costs_drain_pause_us(*sync_us, d->segments.count));
    int64_t began_us = clock_monotonic_us();
    d->segments.items[i].err = SYNC(DRAIN, owed_settle(d->segments.items[i].seg));
    *sync_us = clock_monotonic_us() - began_us;
    if (d->segment_bytes != nullptr)
        *d->segment_bytes += atomic_exchange(&d->segments.items[i].seg->piled_bytes, 0);
    if (atomic_fetch_add(&d->done, 1) + 1 == d->segments.count && d->waiting != nullptr)
        rest_cut(d->waiting);
    return true;
}

static void drain_run(void *drain)
{
    struct drain *d = drain;
    int64_t sync_us = 0;
    int number = atomic_fetch_add(&d->numbers, 1);
    do {
        while (number >= atomic_load(&d->width) && atomic_load(&d->next) < d->segments.count)
            usleep(STANDS_BY_US);
    } while (settle_next(d, &sync_us));
}

bool drain_help(struct drain *d, int threads)
{
    pthread_t thread;
    atomic_store(&d->width, threads);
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
    (void)drain_help(d, MAX(threads, (int)d->threads.count));
    for (int64_t sync_us = 0; settle_next(d, &sync_us);)
        continue;
    FOR_EACH (thread, d->threads.items, (ptrdiff_t)d->threads.count)
        pthread_join(*thread, nullptr);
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
