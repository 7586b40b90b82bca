/* See state_record.h. */
#include "replication/queues/state_record.h"

#include "proto/wire.h"

void state_key_encode(struct buffer *out, const struct state_key *key)
{
    struct wire_writer w = {.out = out};
    wire_put_uuid(&w, key->topic_id);
    wire_put_i32(&w, key->partition);
    buffer_append_slice(out, key->group);
}

int state_key_decode(struct slice bytes, struct state_key *out)
{
    struct wire_reader r;
    wire_reader_init(&r, bytes, nullptr);
    out->topic_id = wire_get_uuid(&r);
    out->partition = wire_get_i32(&r);
    out->group = slice_of(r.at, wire_remaining(&r));
    return r.err;
}

/* --- Updates --- */

static void range_put(struct wire_writer *w, const struct share_range *range)
{
    wire_put_i64(w, range->first_offset);
    wire_put_i64(w, range->end_offset);
    wire_put_i16(w, range->deliveries);
    wire_put_i8(w, range->state);
    wire_put_i8(w, range->cause);
    wire_put_bool(w, range->due_ms != 0);
    if (range->due_ms != 0)
        wire_put_i64(w, range->due_ms);
    if (range->state == SHARE_ACQUIRED)
        wire_put_i64(w, (int64_t)range->holder);
}

void state_update_encode(struct buffer *out, const struct share_update *update)
{
    struct wire_writer w = {.out = out};
    wire_put_i64(&w, update->start_offset);
    wire_put_i32(&w, update->ranges_count);
    FOR_EACH (range, update->ranges, update->ranges_count)
        range_put(&w, range);
}

void state_stored_encode(struct buffer *out, int64_t start_offset, const struct ranges *rs)
{
    struct wire_writer w = {.out = out};
    wire_put_i64(&w, start_offset);
    wire_put_i32(&w, (int32_t)rs->count);
    RANGES_FOR_EACH (s, rs, SPAN_ANY, 0)
        range_put(&w, &s.range);
}

bool state_walk_update(struct state_walk *w)
{
    struct wire_reader r;
    wire_reader_init(&r, w->rest, nullptr);
    int64_t start_offset = wire_get_i64(&r);
    int32_t count = wire_get_i32(&r);
    if (r.err != 0)
        return false;
    *w = (struct state_walk){slice_of(r.at, wire_remaining(&r)), start_offset, count};
    return true;
}

bool state_walk_range(struct state_walk *w, struct share_range *out)
{
    struct wire_reader r;
    if (w->ranges_left <= 0)
        return false;
    wire_reader_init(&r, w->rest, nullptr);
    out->first_offset = wire_get_i64(&r);
    out->end_offset = wire_get_i64(&r);
    out->deliveries = wire_get_i16(&r);
    out->state = wire_get_i8(&r);
    out->cause = wire_get_i8(&r);
    out->due_ms = wire_get_bool(&r) ? wire_get_i64(&r) : 0;
    out->holder = out->state == SHARE_ACQUIRED ? (uint64_t)wire_get_i64(&r) : 0;
    if (r.err != 0)
        return false;
    w->rest = slice_of(r.at, wire_remaining(&r));
    w->ranges_left--;
    return true;
}

static bool range_is_valid(const struct share_range *r, int64_t from)
{
    return r->first_offset >= from && r->end_offset > r->first_offset && r->deliveries >= 0 &&
           (r->state == SHARE_AVAILABLE || r->state == SHARE_FINISHED ||
            r->state == SHARE_ARCHIVING ||
            (r->state == SHARE_ACQUIRED && r->deliveries > 0 && r->due_ms == 0));
}

static bool updates_are_valid(struct slice updates)
{
    struct state_walk w = {.rest = updates};
    struct share_range range;
    while (state_walk_update(&w)) {
        for (int64_t from = w.start_offset; state_walk_range(&w, &range); from = range.end_offset)
            if (!range_is_valid(&range, from))
                return false;
        if (w.ranges_left != 0 || w.start_offset < 0)
            return false;
    }
    return w.rest.size == 0;
}

/* --- Values --- */

void state_value_encode(struct buffer *out, const struct state_value *value)
{
    struct wire_writer w = {.out = out};
    wire_put_i8(&w, value->kind);
    wire_put_i64(&w, value->state_epoch);
    wire_put_i64(&w, value->ticket);
    wire_put_i64(&w, value->after);
    wire_put_i64(&w, value->number);
    wire_put_i32(&w, value->stamp.leader_epoch);
    wire_put_i64(&w, value->stamp.start_offset);
    buffer_append_slice(out, value->updates);
}

int state_value_decode(struct slice bytes, struct state_value *out)
{
    struct wire_reader r;
    wire_reader_init(&r, bytes, nullptr);
    out->kind = wire_get_i8(&r);
    out->state_epoch = wire_get_i64(&r);
    out->ticket = wire_get_i64(&r);
    out->after = wire_get_i64(&r);
    out->number = wire_get_i64(&r);
    out->stamp.leader_epoch = wire_get_i32(&r);
    out->stamp.start_offset = wire_get_i64(&r);
    out->updates = slice_of(r.at, wire_remaining(&r));
    bool known = out->kind >= STATE_CLAIM && out->kind <= STATE_SNAPSHOT;
    return r.err == 0 && known && updates_are_valid(out->updates) ? 0 : -EBADMSG;
}
