/* Chooses the records of one delivery. */
#include "replication/queues/share_take.h"

#include "proto/base/mutant.h"
#include "replication/queues/share_internal.h"

constexpr int IDLE_BYTES_MAX =
    64 << 10;                     /* of batches that are sent only because they lie in between */
constexpr int CHANGED_MAX = 4096; /* that wait for an update; the state partition is stuck then */

bool share_next(const struct share_partition *sp, int64_t *offset)
{
    struct span s;
    /* Until the start is stored, the next leader could choose a later one. */
    if (sp->stored == 0 && !MUTANT(MUTANT_SHARE_LATEST_UNSTORED))
        return false;
    if (sp->rules.paused || sp->held >= sp->rules.locks_max || sp->changed.count >= CHANGED_MAX ||
        !ranges_find(&sp->ranges, sp->start_offset, SPAN_READY, &s))
        return false;
    *offset = s.range.first_offset;
    return *offset < share_horizon(sp);
}

void share_take_begin(const struct share_partition *sp, struct share_take *t,
                      const struct share_wish *wish, int64_t offset)
{
    struct share_take fresh = {.wish = *wish, .offset = offset, .horizon = share_horizon(sp)};
    fresh.acquired.items = t->acquired.items;
    fresh.acquired.capacity = t->acquired.capacity;
    fresh.wish.records_max = (int32_t)MIN(wish->records_max, sp->rules.locks_max - sp->held);
    *t = fresh;
}

void share_take_deinit(struct share_take *t)
{
    vec_deinit(&t->acquired);
}

/* A record that makes its consumer fail must not take its neighbours along. So from half of the
 * limit on, each delivery is half as large as the one before, and the last one has a single record.
 * These are Apache Kafka's rules. Returns the size of the delivery, or 0 if it is a usual one. */
static int64_t suspects_most(const struct share_rules *rules, const struct span *s)
{
    int from = MAX(2, (rules->delivery_limit + 1) / 2), deliveries = s->range.deliveries;
    if (deliveries < from || MUTANT(MUTANT_SHARE_POISON_SHARED))
        return 0;
    if (deliveries >= rules->delivery_limit - 1)
        return 1;
    int64_t width = s->width != 0 ? s->width : span_size(s);
    return MAX(width >> MIN(deliveries - from + 1, 32), (int64_t)1);
}

static void choose(struct share_take *t, const struct span *s, const struct share_batch *batch)
{
    struct share_range r = {s->range.first_offset, s->range.end_offset,
                            .deliveries = (int16_t)(s->range.deliveries + 1)};
    struct share_range *last = t->records > 0 ? &t->acquired.items[t->acquired.count - 1] : nullptr;
    bool parted = last != nullptr && !t->wish.exact && r.first_offset == batch->first_offset &&
                  t->wish.batch_size > 0 &&
                  last->end_offset - last->first_offset >= t->wish.batch_size;
    if (last != nullptr && last->end_offset == r.first_offset && last->deliveries == r.deliveries &&
        !parted)
        last->end_offset = r.end_offset;
    else
        vec_push(&t->acquired, r);
    t->records += (int32_t)span_size(s);
}

/* Takes what it may of a span that is ready and begins in this batch. */
static void consider(const struct share_partition *sp, struct share_take *t, struct span s,
                     const struct share_batch *batch)
{
    int64_t most = suspects_most(&sp->rules, &s);
    if (t->records == 0 && most > 0) {
        t->suspects = true;
        t->wish.records_max = (int32_t)MIN(most, (int64_t)t->wish.records_max);
    } else if ((most > 0) != t->suspects || (t->suspects && most <= t->records)) {
        t->full = true;
        return;
    }
    /* Headers are not trusted to say how many records a batch has. */
    int64_t room = t->wish.exact || t->suspects ? t->wish.records_max : INT32_MAX;
    room = MIN(room, most > 0 ? most : room) - t->records;
    s = span_until(s, MIN(batch->end_offset, t->horizon));
    t->full = span_size(&s) >= room;
    s = span_until(s, s.range.first_offset + room);
    choose(t, &s, batch);
}

bool share_take_batch(struct share_partition *sp, struct share_take *t,
                      const struct share_batch *batch)
{
    int64_t records_from = batch->skipped ? batch->end_offset : batch->first_offset;
    int32_t records_before = t->records;
    struct span s;
    bool more = false;
    while (!t->full && (more = ranges_find(&sp->ranges, t->offset, SPAN_READY, &s)) &&
           s.range.first_offset < MIN(batch->end_offset, t->horizon)) {
        if (s.range.first_offset < records_from) {
            if (s.range.first_offset < batch->first_offset)
                sp->counts.compacted +=
                    MIN(s.range.end_offset, batch->first_offset) - s.range.first_offset;
            s = span_until(s, records_from);
            if (!MUTANT(MUTANT_SHARE_HOLES_STAY))
                share_finish(sp, &s);
            share_advance(sp);
        } else {
            consider(sp, t, s, batch);
        }
        t->offset = MIN(s.range.end_offset, batch->end_offset);
    }
    if (t->records == 0) {
        t->skipped_bytes += batch->size;
    } else if (t->records == records_before) {
        t->idle_bytes += batch->size;
    } else {
        t->first = records_before == 0 ? *batch : t->first;
        t->last = *batch;
        t->bytes += t->idle_bytes + batch->size;
        t->idle_bytes = 0;
    }
    return more && !t->full && t->records < t->wish.records_max && t->idle_bytes < IDLE_BYTES_MAX &&
           s.range.first_offset < t->horizon;
}

void share_take_end(struct share_partition *sp, struct share_take *t, struct share_time time)
{
    FOR_EACH (r, t->acquired.items, t->acquired.count) {
        SHARE_FOR_EACH (s, sp, SPAN_READY, r->first_offset, r->end_offset) {
            struct span now = s;
            now.range.state = SHARE_ACQUIRED;
            now.range.deliveries = r->deliveries;
            now.range.holder = t->wish.holder;
            now.lock_end_ms = time.now_ms + sp->rules.lock_ms;
            now.width = s.width != 0 ? s.width : (int32_t)(r->end_offset - r->first_offset);
            share_change(sp, &s, now);
        }
        sp->handed_end = MAX(sp->handed_end, r->end_offset);
    }
    sp->counts.acquired += t->records;
}
