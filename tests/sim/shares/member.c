/* The members. The fates say what each request should get, without a look at the state. */
#include "tests/sim/shares/world.h"

constexpr int BYTES_A_RECORD = 3000;

/* A delivery has ended without an accept. Returns when the next one may be. */
static int64_t fate_fail(struct world *w, struct fate *f, bool backoff)
{
    f->holder = 0;
    if (f->deliveries >= w->rules.delivery_limit) {
        f->may_finish = true;
        f->needs_letter = w->rules.dead_letters;
    }
    int64_t ms = MIN(w->rules.backoff_ms << (f->deliveries - 1), w->rules.backoff_ms_max);
    return f->not_before_ms = backoff ? w->now_ms + ms : 0;
}

void members_tick(struct world *w)
{
    share_tick(&w->sp, world_time(w));
    FOR_EACH (f, w->fates, w->log_end)
        if (f->holder != 0 && f->lock_end_ms <= w->now_ms)
            fate_fail(w, f, true);
}

void members_tell(struct world *w)
{
    while (w->answers.count > 0 && share_is_stored(&w->sp, w->answers.items[0].number)) {
        struct answer a = w->answers.items[0];
        struct fate *f = &w->fates[a.offset];
        vec_remove(&w->answers, 0);
        COUNT(w, acked);
        if (a.redrives != f->redrives)
            continue;
        f->told_finished = f->told_finished || a.type != SHARE_RELEASE;
        f->told_deliveries = a.deliveries;
        f->told_not_before_ms = a.not_before_ms;
    }
}

/* --- Fetching --- */

static void order_check(struct world *w, int64_t offset)
{
    const struct fate *f = &w->fates[offset];
    for (int64_t before = w->sp.start_offset; f->exists && f->key != 0 && before < offset; before++)
        if (w->fates[before].exists && w->fates[before].key == f->key)
            EXPECT(w, leader_span(w, before).range.state >= SHARE_FINISHED,
                   "%ld goes out before %ld, which has its key", (long)offset, (long)before);
}

static void delivery_check(struct world *w, int64_t offset, int deliveries)
{
    const struct fate *f = &w->fates[offset];
    int64_t wall_ms = world_time(w).wall_ms;
    long o = (long)offset;
    EXPECT(w, !f->told_finished, "%ld was finished, and is acquired again", o);
    EXPECT(w, f->holder == 0, "%ld has two holders", o);
    EXPECT(w, offset >= w->log_start, "%ld is deleted, and is acquired", o);
    EXPECT(w, f->deliveries < 0 ? deliveries > f->told_deliveries : deliveries == f->deliveries + 1,
           "%ld has the count %d", o, deliveries);
    EXPECT(w, deliveries <= w->rules.delivery_limit, "%ld is delivered too often", o);
    EXPECT(w, w->now_ms >= f->not_before_ms, "%ld is delivered during its backoff", o);
    if (deliveries == 1 && f->exists) {
        EXPECT(w, !w->rules.by_header || wall_ms >= f->due_ms, "%ld is not due yet", o);
        EXPECT(w, w->rules.delay_ms == 0 || wall_ms >= f->timestamp_ms + w->rules.delay_ms,
               "%ld is delivered during its delay", o);
    }
    if (w->rules.by_key)
        order_check(w, offset);
    if (deliveries == w->rules.delivery_limit && deliveries > 2) {
        EXPECT(w, w->take.records == 1, "the last delivery of %ld has other records", o);
        COUNT(w, last_delivery);
    }
}

/* The bytes of the answer have each acquired record, in batches that members may read. */
static void bytes_check(struct world *w, const struct model_batch *first_read)
{
    int64_t position = 0, covered = 0;
    for (const struct model_batch *b = first_read; b < w->batches.items + w->batches.count; b++) {
        bool sent = position >= w->take.skipped_bytes &&
                    position < w->take.skipped_bytes + w->take.bytes && !b->skipped && !b->removed;
        position += b->removed ? 0 : (b->end_offset - b->first_offset) * BYTES_A_RECORD;
        FOR_EACH (r, w->take.acquired.items, sent ? w->take.acquired.count : 0)
            covered +=
                MAX(MIN(r->end_offset, b->end_offset) - MAX(r->first_offset, b->first_offset),
                    (int64_t)0);
    }
    EXPECT(w, covered == w->take.records, "the answer lacks acquired records");
}

static void batches_show(struct world *w, int64_t offset)
{
    const struct model_batch *first = w->batches.items, *end = first + w->batches.count;
    while (first < end && first->end_offset <= offset)
        first++;
    int64_t left = 1 + draw(w, 8), lag = share_figures(&w->sp, w->log_end).lag;
    for (const struct model_batch *b = first; b < end && left > 0; b++) {
        struct share_batch batch = {b->first_offset, b->end_offset,
                                    (int32_t)(b->end_offset - b->first_offset) * BYTES_A_RECORD,
                                    .skipped = b->skipped};
        if (!b->removed)
            left = share_take_batch(&w->sp, &w->take, &batch) ? left - 1 : 0;
    }
    w->counters[COUNT_hole_finished] += share_figures(&w->sp, w->log_end).lag < lag;
    bytes_check(w, first);
}

bool member_fetch(struct world *w, int member)
{
    struct share_wish wish = {.holder = (uint64_t)member};
    int64_t offset, held = 0;
    w->take.records = 0;
    wish.records_max = 1 + (int32_t)draw(w, 30);
    wish.exact = draw(w, 2) == 0;
    wish.batch_size = (int32_t)draw(w, 10);
    members_tick(w);
    share_log_starts(&w->sp, w->log_start);
    FOR_EACH (f, w->fates, w->log_end)
        held += f->holder != 0;
    w->counters[COUNT_window_full] += held >= w->rules.locks_max;
    if (!w->yields && share_next(&w->sp, &offset) && offset < w->log_end) {
        EXPECT(w, held < w->rules.locks_max && !w->rules.paused, "records may not go out");
        if (w->first_start < 0)
            w->first_start = w->sp.start_offset;
        share_take_begin(&w->sp, &w->take, &wish, offset);
        batches_show(w, offset);
        share_take_end(&w->sp, &w->take, world_time(w));
        EXPECT(w,
               !wish.exact || w->take.records <= MIN(wish.records_max, w->rules.locks_max - held),
               "a fetch has too many records");
        FOR_EACH (r, w->take.acquired.items, w->take.acquired.count) {
            say(w, "member %d acquires %ld..%ld, count %d", member, (long)r->first_offset,
                (long)r->end_offset - 1, r->deliveries);
            for (int64_t o = r->first_offset; o < r->end_offset; o++) {
                delivery_check(w, o, r->deliveries);
                w->fates[o].holder = member;
                w->fates[o].lock_end_ms = w->now_ms + w->rules.lock_ms;
                w->fates[o].deliveries = r->deliveries;
            }
            vec_push(&w->held[member], *r);
        }
    }
    return w->take.records > 0;
}

/* --- Answering --- */

static int8_t type_draw(struct world *w, int64_t offset, bool calm)
{
    static const int8_t TYPES[] = {SHARE_ACCEPT,  SHARE_ACCEPT,  SHARE_ACCEPT, SHARE_ACCEPT,
                                   SHARE_RELEASE, SHARE_RELEASE, SHARE_REJECT, SHARE_RENEW};
    if (!w->fates[offset].exists)
        return SHARE_GAP;
    if (calm)
        return SHARE_ACCEPT;
    return offset % 23 == 0 ? SHARE_RELEASE : TYPES[draw(w, ARRAY_COUNT(TYPES))];
}

static void fate_answer(struct world *w, int64_t offset, int8_t type)
{
    struct fate *f = &w->fates[offset];
    struct answer a = {share_last_number(&w->sp), offset, 0, type, f->deliveries, f->redrives};
    if (type == SHARE_RENEW) {
        f->lock_end_ms = w->now_ms + w->rules.lock_ms;
        return;
    }
    if (type == SHARE_RELEASE) {
        a.not_before_ms = fate_fail(w, f, true);
    } else {
        f->holder = 0;
        f->may_finish = true;
        f->was_accepted = f->was_accepted || type != SHARE_REJECT;
        f->needs_letter = type == SHARE_REJECT && w->rules.dead_letters;
    }
    vec_push(&w->answers, a);
}

/* Sends the answers for one range, which the member may or may not hold. */
static void range_answer(struct world *w, int member, struct share_range r, bool calm)
{
    int8_t types[OFFSETS_MAX];
    int32_t count = (int32_t)(r.end_offset - r.first_offset);
    bool same = draw(w, 2) == 0, holds = true;
    int64_t start = w->sp.start_offset;
    for (int32_t i = 0; i < count; i++) {
        int64_t offset = r.first_offset + i;
        types[i] = type_draw(w, offset, calm);
        types[i] = same && i > 0 && types[0] != SHARE_GAP ? types[0] : types[i];
        holds = holds && (offset < start || w->fates[offset].holder == member);
    }
    holds = holds && (r.end_offset > start || types[0] != SHARE_RENEW);
    same = same && types[0] != SHARE_GAP;
    struct share_ack ack = {r.first_offset, r.end_offset - 1, types, same ? 1 : count};
    struct share_acks acks = {(uint64_t)member, &ack, 1, true};
    const char *reason;
    CHECK(share_acks_check(&acks, &reason) == ERR_NONE);
    enum error_code err = share_acknowledge(&w->sp, &acks, world_time(w), &reason);
    say(w, "member %d answers %ld..%ld with %d: %s", member, (long)ack.first_offset,
        (long)ack.last_offset, types[0], error_name(err));
    EXPECT(w, (err == ERR_NONE) == holds, "an acknowledgement has the wrong result");
    w->counters[COUNT_ack_after_lock] +=
        !holds && w->fates[r.first_offset].lock_end_ms <= w->now_ms;
    for (int32_t i = 0; i < count && holds; i++)
        if (r.first_offset + i >= start)
            fate_answer(w, r.first_offset + i, types[i]);
}

void member_answer(struct world *w, int member, bool calm)
{
    if (w->held[member].count == 0)
        return;
    size_t i = (size_t)draw(w, (int64_t)w->held[member].count);
    struct share_range r = w->held[member].items[i];
    int64_t mishap = calm ? -1 : draw(w, 20);
    if (mishap >= 14) /* it answers only the first records now */
        r.end_offset -= draw(w, r.end_offset - r.first_offset);
    if (mishap > 1 || mishap < 0)
        w->held[member].items[i].first_offset = r.end_offset;
    if (w->held[member].items[i].first_offset == w->held[member].items[i].end_offset)
        vec_remove(&w->held[member], i);
    members_tick(w);
    range_answer(w, mishap == 0 ? member % MEMBERS + 1 : member, r, calm);
    leader_settle(w);
}

void member_close(struct world *w, int member)
{
    bool clean = draw(w, 2) == 0;
    say(w, "member %d %s", member, clean ? "closes" : "is lost");
    line_leave(w, member);
    share_release_all(&w->sp, (uint64_t)member, clean, world_time(w));
    FOR_EACH (f, w->fates, w->log_end) {
        if (f->holder != member)
            continue;
        fate_fail(w, f, !clean);
        COUNT(w, closed_holding);
        EXPECT(w, leader_span(w, f - w->fates).range.state != SHARE_ACQUIRED,
               "%ld is still held after its session", (long)(f - w->fates));
    }
    vec_clear(&w->held[member]);
    leader_settle(w);
}
