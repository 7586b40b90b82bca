/* See ring.h. */
#include "replication/journal/ring.h"

#include "proto/base/check.h"
#include "proto/base/mutant.h"
#include "replication/log/segments/held.h"

#define BLOCK_BYTES (8 << 20)
#define DEMAND_MS   4000

void ring_init(struct ring *r, int64_t unit, int64_t limit)
{
    *r = (struct ring){.unit = unit,
                       .limit = limit - limit % unit,
                       .head = unit,
                       .tail = unit,
                       .next_number = 1,
                       .first_number = 1};
}

int64_t ring_place(const struct ring *r, int64_t size)
{
    size += (r->unit - size % r->unit) % r->unit;
    /* The head never reaches the tail from behind, so they are equal only in an empty ring. */
    if (r->head < r->tail)
        return r->head + size < r->tail ? r->head : -1;
    if (r->head + size <= r->limit)
        return r->head;
    return r->unit + size < r->tail || MUTANT(MUTANT_FULL_JOURNAL_WRAPS) ? r->unit : -1;
}

int64_t ring_block_bytes(const struct ring *r)
{
    return MIN(r->limit / 8, (int64_t)BLOCK_BYTES);
}

void ring_wrote(struct ring *r, int64_t size)
{
    r->head = ring_place(r, size) + size;
    r->next_number++;
}

void ring_release(struct ring *r, const struct ring *then)
{
    r->tail = then->head;
    r->first_number = then->next_number;
    if (r->first_number == r->next_number) /* so the file of a quiet folder stays small */
        r->head = r->tail = r->unit;
}

int64_t ring_used_bytes(const struct ring *r)
{
    return r->head >= r->tail ? r->head - r->tail : r->limit - r->tail + r->head - r->unit;
}

int64_t ring_drain_due_ms(const struct ring *r)
{
    if (r->first_number == r->next_number)
        return INT64_MAX;
    return ring_used_bytes(r) >= r->limit / 2 ? INT64_MIN : r->since_ms + RING_AGE_MS;
}

int ring_drainers(const struct ring *r)
{
    int64_t sixteenths = 16 * ring_used_bytes(r) / r->limit;
    return sixteenths < 8 ? 1 : MIN(4 << (sixteenths - 8), RING_DRAINERS_MAX);
}

bool ring_holds(bool held, int64_t entries_a_second, int64_t wanted, int64_t free_bytes,
                int64_t journal_bytes)
{
    bool has_room =
        free_bytes > 4 * journal_bytes + 2 * (int64_t)HELD_PIECES_MAX * HELD_PIECE_BYTES;
    return wanted > 0 && has_room && entries_a_second * (held ? 4 : 1) >= wanted;
}

bool ring_is_demanded(struct ring_demand *d, int flushes, int32_t wanted, int64_t now_ms)
{
    if (now_ms - d->since_ms > DEMAND_MS)
        *d = (struct ring_demand){.since_ms = now_ms};
    d->flushes += flushes;
    if (d->flushes < wanted)
        return false;
    d->flushes = 0;
    return true;
}
