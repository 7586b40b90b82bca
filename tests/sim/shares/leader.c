/* The leader around the real state, and a state partition that stores its updates in order. */
#include "tests/sim/shares/world.h"

struct span leader_span(const struct world *w, int64_t offset)
{
    struct span s = {.range.state = SHARE_FINISHED};
    if (offset >= w->sp.start_offset)
        CHECK(ranges_find(&w->sp.ranges, offset, SPAN_ANY, &s));
    return s;
}

static void load(struct world *w)
{
    VEC(struct share_range) ranges = {0};
    RANGES_FOR_EACH (s, &w->state_partition, SPAN_ANY, w->state_partition_start) {
        vec_push(&ranges, s.range);
        w->counters[COUNT_letter_resumed] += s.range.state == SHARE_ARCHIVING;
        FOR_EACH (b, w->batches.items, w->batches.count)
            w->counters[COUNT_loaded_in_batch] +=
                b->first_offset < s.range.end_offset && s.range.end_offset < b->end_offset;
    }
    struct share_update state = {w->state_partition_start, ranges.items, (int32_t)ranges.count};
    share_init(&w->sp, &state, false, &w->rules, world_time(w));
    vec_deinit(&ranges);
}

void leader_start(struct world *w)
{
    if (w->started)
        return;
    if (w->state_partition_start >= 0)
        load(w);
    else /* `latest` */
        share_init(&w->sp, &(struct share_update){.start_offset = w->log_end}, true, &w->rules,
                   world_time(w));
    w->started = true;
    say(w, "the leader starts at %ld", (long)w->sp.start_offset);
    leader_settle(w);
}

static void figures_check(struct world *w)
{
    struct share_figures got = share_figures(&w->sp, w->log_end);
    int64_t of[SHARE_ARCHIVING + 1] = {0}, delayed = 0;
    RANGES_FOR_EACH (s, &w->sp.ranges, SPAN_ANY, 0) {
        int64_t records = MIN(s.range.end_offset, w->log_end) - s.range.first_offset;
        of[s.range.state] += records;
        delayed += s.range.due_ms != 0 ? records : 0;
    }
    EXPECT(w,
           got.held == of[SHARE_ACQUIRED] && got.archiving == of[SHARE_ARCHIVING] &&
               got.available + got.delayed + got.blocked + got.unread == of[SHARE_AVAILABLE] &&
               got.blocked >= 0 && got.unread >= 0 && got.available >= 0 &&
               (got.delayed == delayed || w->sp.sleep_until_ms != 0),
           "the figures are wrong");
    w->counters[COUNT_crowded] += got.crowded;
    w->counters[COUNT_slept] += w->sp.sleep_until_ms != 0;
}

void leader_settle(struct world *w)
{
    if (share_update_is_due(&w->sp)) {
        struct sent_update sent = {.redrive = w->redriven};
        struct share_update update = share_update_take(&w->sp, &sent.number);
        int64_t end = sent.start_offset = update.start_offset;
        FOR_EACH (r, update.ranges, update.ranges_count) {
            EXPECT(w, end <= r->first_offset && (r->state != SHARE_ACQUIRED || w->yields),
                   "a bad update");
            end = r->end_offset;
            vec_push(&sent.ranges, *r);
        }
        vec_push(&w->sent, sent);
        w->redriven = false;
    }
    members_tell(w);
    line_serve(w);
    figures_check(w);
    w->tick_ms = share_next_tick_ms(&w->sp, world_time(w));
}

static void finished_check(struct world *w, int64_t first_offset, int64_t end_offset)
{
    for (int64_t offset = MAX(first_offset, w->first_start);
         w->first_start >= 0 && offset < end_offset; offset++) {
        const struct fate *f = &w->fates[offset];
        EXPECT(w, f->may_finish, "%ld is finished without a reason", (long)offset);
        EXPECT(w, !f->exists || !f->needs_letter || f->has_letter || f->was_accepted,
               "%ld is finished without its dead letter", (long)offset);
    }
}

static void update_store(struct world *w)
{
    struct sent_update *u = &w->sent.items[0];
    EXPECT(w, u->start_offset >= w->state_partition_start || u->redrive, "the stored start falls");
    finished_check(w, w->state_partition_start, u->start_offset);
    FOR_EACH (r, u->ranges.items, u->ranges.count) {
        if (r->state == SHARE_FINISHED)
            finished_check(w, r->first_offset, r->end_offset);
        ranges_put(&w->state_partition, &(struct span){.range = *r});
    }
    w->state_partition_start = u->start_offset;
    ranges_erase(&w->state_partition, 0, w->state_partition_start);
    vec_deinit(&u->ranges);
    vec_remove(&w->sent, 0);
}

void state_store(struct world *w)
{
    if (w->sent.count == 0)
        return;
    int64_t number = w->sent.items[0].number;
    update_store(w);
    share_stored(&w->sp, number);
    leader_settle(w);
}

void leader_crash(struct world *w)
{
    say(w, "the leader dies");
    while (w->sent.count > 0 && draw(w, 2) == 0)
        update_store(w);
    FOR_EACH (u, w->sent.items, w->sent.count)
        vec_deinit(&u->ranges);
    COUNT(w, crashes);
    line_end(w);
    w->counters[COUNT_start_lost] += w->started && w->state_partition_start < 0;
    w->counters[COUNT_ack_unanswered] += w->answers.count > 0;
    vec_clear(&w->sent);
    vec_clear(&w->answers);
    if (w->started)
        share_deinit(&w->sp);
    w->started = w->yields = w->looking = w->redriven = false;
    FOR_EACH (f, w->fates, w->log_end) {
        f->holder = 0;
        f->deliveries = -1;
        f->not_before_ms = f->told_not_before_ms;
    }
    RANGES_FOR_EACH (s, &w->state_partition, SPAN_HELD, 0)
        FOR_EACH (f, w->fates + s.range.first_offset, s.range.end_offset - s.range.first_offset) {
            EXPECT(w, !f->told_finished, "%ld was finished, and is held again",
                   (long)(f - w->fates));
            COUNT(w, lock_outlived_crash);
            f->holder = (int)s.range.holder;
            f->deliveries = s.range.deliveries;
            f->lock_end_ms = w->now_ms + w->rules.lock_ms;
        }
}

/* The fates stay, so the members expect of the next leader all that they did of this one. */
static void hand_over(struct world *w)
{
    say(w, "the leader hands over");
    line_end(w);
    share_deinit(&w->sp);
    w->started = w->yields = w->looking = false;
    FOR_EACH (f, w->fates, w->log_end)
        if (f->holder != 0) {
            COUNT(w, lock_passed_on);
            f->lock_end_ms = w->now_ms + w->rules.lock_ms;
        }
    leader_start(w);
}

void leader_yield(struct world *w)
{
    if (!w->yields || draw(w, 5) == 0) {
        w->counters[COUNT_called_off] += w->yields;
        w->yields = !w->yields;
        say(w, "a change of leader is %s", w->yields ? "planned" : "called off");
        share_store_locks(&w->sp, w->yields);
        leader_settle(w);
    } else if (w->sent.count == 0) {
        hand_over(w);
    }
}

/* One call reads the notes, and the next one brings them. */
void leader_look(struct world *w)
{
    struct share_look *look = &w->look;
    share_log_starts(&w->sp, w->log_start);
    if (w->looking) {
        w->counters[COUNT_look_void] += look->number != w->sp.looks;
        share_looked(&w->sp, look, world_time(w));
        w->looking = false;
    } else if (share_look_wanted(&w->sp, look) && look->first_offset < w->log_end) {
        int64_t most = look->first_offset + 1 + draw(w, 60);
        look->end_offset = MIN(MIN(look->end_offset, w->log_end), most);
        vec_clear(&look->notes);
        for (int64_t offset = look->first_offset; offset < look->end_offset; offset++) {
            const struct fate *f = &w->fates[offset];
            struct share_note note = {offset, f->timestamp_ms, w->rules.by_header ? f->due_ms : 0,
                                      f->key};
            if (f->exists)
                vec_push(&look->notes, note);
        }
        w->looking = true;
    }
    leader_settle(w);
}

void leader_redrive(struct world *w)
{
    int64_t lowest = MAX(w->log_start, w->first_start), end = w->sp.handed_end;
    if (w->first_start < 0 || lowest >= end || !share_may_reopen(&w->sp, 1))
        return;
    int64_t offset = lowest + draw(w, end - lowest);
    bool finished = leader_span(w, offset).range.state == SHARE_FINISHED;
    share_log_starts(&w->sp, w->log_start);
    EXPECT(w, share_reopen(&w->sp, &offset, 1) == finished, "a redrive has a wrong count");
    if (finished) {
        struct fate *f = &w->fates[offset];
        say(w, "%ld is redriven", (long)offset);
        COUNT(w, redriven);
        f->told_finished = false;
        f->told_deliveries = 0;
        f->told_not_before_ms = f->not_before_ms = 0;
        f->deliveries = 0;
        f->redrives++;
        w->redriven = true;
    }
    leader_settle(w);
}

/* A letter is written only for a record that is stored as archiving. */
void leader_write_letter(struct world *w)
{
    RANGES_FOR_EACH (s, &w->state_partition, SPAN_ANY, w->state_partition_start) {
        if (s.range.state != SHARE_ARCHIVING || draw(w, 2) == 0)
            continue;
        for (int64_t offset = s.range.first_offset; offset < s.range.end_offset; offset++)
            w->fates[offset].has_letter = true;
        share_lettered(&w->sp, s.range.first_offset, s.range.end_offset, true);
    }
    leader_settle(w);
}
