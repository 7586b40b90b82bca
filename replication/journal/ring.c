/* See ring.h. */
#include "replication/journal/ring.h"

#include <string.h>

#include "proto/base/check.h"
#include "proto/base/mutant.h"
#include "replication/log/segments/held.h"

constexpr int BLOCK_BYTES = 8 << 20;
constexpr int SMALL_WRITE_BYTES = 16 << 10;
constexpr int DEMAND_MS = 4000;

void ring_init(struct ring *r, int64_t unit, int64_t limit)
{
    *r = (struct ring){.unit = unit,
                       .limit = limit - limit % unit,
                       .head = unit,
                       .stop = limit - limit % unit,
                       .next_number = 1,
                       .first_number = 1};
}

/* Returns where the room ends that begins at the header's end, or at that of a run. */
static int64_t stop_of(const struct ring *r, int64_t position)
{
    int64_t stop = r->limit;
    FOR_EACH (run, r->runs, r->runs_count)
        if (run->begin >= position)
            stop = MIN(stop, run->begin);
    return stop;
}

/* The gaps are used last. Each would begin a run, and so leave more gaps for the next round. */
static int64_t place_elsewhere(const struct ring *r, int64_t size)
{
    int64_t place = stop_of(r, r->unit) >= r->unit + size ? r->unit : -1;
    FOR_EACH (run, r->runs, r->runs_count)
        if (run->end > place && stop_of(r, run->end) >= run->end + size)
            place = run->end;
    return place < 0 && MUTANT(MUTANT_FULL_JOURNAL_WRAPS) ? r->unit : place;
}

int64_t ring_place(const struct ring *r, int64_t size)
{
    size += (r->unit - size % r->unit) % r->unit;
    if (r->runs_count == RING_RUNS_MAX)
        return -1;
    return r->head + size <= r->stop ? r->head : place_elsewhere(r, size);
}

int64_t ring_block_bytes(const struct ring *r)
{
    return MIN(r->limit / 8, (int64_t)BLOCK_BYTES);
}

void ring_wrote(struct ring *r, int64_t size)
{
    int64_t position = ring_place(r, size);
    if (position != r->head)
        r->stop = stop_of(r, position);
    if (r->runs_count == 0 || r->runs[r->runs_count - 1].end != position)
        r->runs[r->runs_count++].begin = position;
    r->head = r->runs[r->runs_count - 1].end = position + size;
    r->used_bytes += size;
    r->next_number++;
}

void ring_release(struct ring *r, const struct ring *then)
{
    int freed = then->runs_count;
    if (freed > 0 && r->runs[freed - 1].end > then->runs[freed - 1].end) {
        freed--; /* that run has grown since */
        r->runs[freed].begin = then->runs[freed].end;
    }
    r->runs_count -= freed;
    memmove(r->runs, r->runs + freed, (size_t)r->runs_count * sizeof(*r->runs));
    r->used_bytes -= then->used_bytes;
    r->first_number = then->next_number;
    if (stop_of(r, r->unit) > r->unit)
        r->head = r->unit;
    r->stop = stop_of(r, r->head);
}

int64_t ring_used_bytes(const struct ring *r)
{
    return r->used_bytes;
}

int64_t ring_drain_due_ms(const struct ring *r)
{
    if (r->first_number == r->next_number)
        return INT64_MAX;
    bool is_short = r->used_bytes >= r->limit / 2 || ring_place(r, 2 * ring_block_bytes(r)) < 0;
    return is_short ? INT64_MIN : r->since_ms + RING_AGE_MS;
}

int ring_drainers(const struct ring *r)
{
    int64_t sixteenths = 16 * ring_used_bytes(r) / r->limit;
    return sixteenths < 8 ? 1 : MIN(4 << (sixteenths - 8), RING_DRAINERS_MAX);
}

int64_t ring_writes(int64_t entries, int64_t bytes)
{
    return entries + bytes / SMALL_WRITE_BYTES;
}

bool ring_holds(bool held, int64_t writes_a_second, int64_t wanted, int64_t free_bytes,
                int64_t journal_bytes)
{
    bool has_room = free_bytes > 4 * journal_bytes + HELD_BYTES_MAX;
    return wanted > 0 && has_room && writes_a_second * (held ? 4 : 1) >= wanted;
}

bool ring_is_demanded(struct ring_demand *d, int64_t flushes, int32_t wanted, int64_t now_ms)
{
    double left = 1 - (double)MIN(now_ms - d->noted_ms, (int64_t)DEMAND_MS) / DEMAND_MS;
    *d = (struct ring_demand){now_ms, d->flushes * left + (double)flushes};
    if (d->flushes <= wanted - 1)
        return false;
    d->flushes = 0;
    return true;
}
