/*
 * Folds the log of a state partition into the stored states of queues.
 *
 * The promise is that a record whose acknowledgement was answered is not delivered again, and that
 * no record counts as finished which nobody has finished. A queue's state changes with each record,
 * which is too often for the quorum. So it goes into an internal topic, and is as durable as any
 * record with acks=all. Handing a record out is not stored, so that a fetch waits for no disk.
 * After a crash, the records that members held are delivered again.
 *
 * The usual path. A queue's leader appends a claim, and gets the stored state with a ticket, which
 * is the claim's place in the log. It then sends numbered updates with that ticket. They say what
 * the state of a range is, not how it changes. Each is answered when it is committed.
 *
 * Claims and updates are appended first and judged afterwards, by record_see() alone. So the log
 * decides what counts, and the next leader of the state partition reads the same states from it.
 *
 * What can go wrong:
 *
 * - A queue's former leader still sends updates. The newer claim has replaced its ticket, so they
 *   are in the log but have no effect.
 * - An answer is lost, and updates come twice or late. Those whose number is not higher are
 *   ignored.
 * - The state partition has lost updates, after an unclean election. The next one does not follow
 *   the stored number, and is refused. The queue's leader drops its state, because a state with a
 *   hole would be one that never existed.
 * - The log grows without end. Compaction would not help, since an update does not replace the
 *   earlier ones. So states get snapshots in turn, and the log is deleted below the oldest one that
 *   is still needed, once the newer ones are committed.
 *
 * state_claim.h has the other side, and the case of a state that is ahead of its queue's log.
 */
#include "replication/queues/state_partition.h"

#include <errno.h>

#include "proto/base/mutant.h"
#include "proto/base/vec.h"

constexpr int STATE_BYTES = 128; /* about what a snapshot takes, and each of its ranges */
constexpr int RANGE_BYTES = 29;
constexpr int SNAPSHOTS_BYTES = 256 << 10; /* a batch begins no further snapshot after this size */

struct stored_state {
    struct list link; /* in by_age */
    struct buffer key;
    int64_t state_epoch, ticket, number;
    struct state_partition_stamp stamp;
    int64_t start_offset; /* -1: there was no update yet */
    struct ranges ranges;
    /* The record from which on the log has all of this state, and the bytes before its batch. */
    int64_t base_offset, base_bytes;
};

void state_partition_init(struct state_partition *h, int64_t tail_bytes)
{
    *h = (struct state_partition){.tail_bytes = tail_bytes};
    list_init(&h->by_age);
}

static void state_clear(struct state_partition *h, struct stored_state *s)
{
    h->ranges_count -= s->ranges.count;
    ranges_deinit(&s->ranges);
    s->ranges = (struct ranges){0};
    s->start_offset = -1;
    s->stamp = (struct state_partition_stamp){.leader_epoch = -1};
}

static void state_free(struct state_partition *h, struct stored_state *s)
{
    state_clear(h, s);
    map_remove(&h->states, buffer_slice(&s->key));
    list_remove(&s->link);
    buffer_deinit(&s->key);
    free(s);
}

void state_partition_deinit(struct state_partition *h)
{
    LIST_FOR_EACH (s, &h->by_age, struct stored_state, link)
        state_free(h, s);
    map_deinit(&h->states);
}

/* --- Folding --- */

static void state_apply(struct state_partition *h, struct stored_state *s,
                        const struct state_value *v)
{
    struct state_walk w = {.rest = v->updates};
    struct span span = {0};
    h->ranges_count -= s->ranges.count;
    while (state_walk_update(&w)) {
        if (w.start_offset > MAX(s->start_offset, 0))
            ranges_erase(&s->ranges, 0, w.start_offset);
        s->start_offset = w.start_offset;
        while (state_walk_range(&w, &span.range)) {
            if (share_range_is_blank(&span.range))
                ranges_erase(&s->ranges, span.range.first_offset, span.range.end_offset);
            else
                ranges_put(&s->ranges, &span);
        }
    }
    h->ranges_count += s->ranges.count;
    s->number = v->number;
    s->stamp = v->stamp;
}

/* Returns the state, which needs no record before `offset` from now on. */
static struct stored_state *state_rebase(struct state_partition *h, struct slice key,
                                         int64_t offset)
{
    struct stored_state *s = map_find(&h->states, key);
    if (s == nullptr) {
        s = mem_zalloc(sizeof(*s));
        buffer_append_slice(&s->key, key);
        map_put(&h->states, key, s);
        state_clear(h, s);
    }
    s->base_offset = offset;
    s->base_bytes = h->seen_bytes;
    list_remove(&s->link);
    list_push_back(&h->by_age, &s->link);
    return s;
}

/* An offset alone can come again after an unclean election. */
static int64_t ticket_of(const struct state_partition *h, int64_t offset)
{
    return (int64_t)(((uint64_t)h->leader_epoch << 40 ^ (uint64_t)offset) & INT64_MAX);
}

static bool is_claimed_by(const struct stored_state *s, const struct state_value *v)
{
    return s != nullptr && s->state_epoch == v->state_epoch &&
           (s->ticket == v->ticket || MUTANT(MUTANT_ANY_TICKET_UPDATES));
}

/* After a cut, the log may begin with claims and updates of a state that it does not have yet. They
 * do no harm, because that state's snapshot follows. */
static void record_see(struct state_partition *h, struct slice key, const struct state_value *v,
                       int64_t offset)
{
    struct stored_state *s = map_find(&h->states, key);
    if (v->kind == STATE_UPDATE) {
        if (is_claimed_by(s, v) && (v->after <= s->number || MUTANT(MUTANT_UPDATE_GAP_IGNORED)) &&
            (v->number > s->number || MUTANT(MUTANT_LATE_UPDATE_COUNTS)))
            state_apply(h, s, v);
        return;
    }
    if (s == nullptr || v->kind == STATE_SNAPSHOT ||
        (s->state_epoch != v->state_epoch && !MUTANT(MUTANT_OLD_STATE_KEPT))) {
        s = state_rebase(h, key, offset);
        state_clear(h, s);
    }
    s->state_epoch = v->state_epoch;
    s->ticket = v->kind == STATE_CLAIM ? ticket_of(h, offset) : v->ticket;
    s->number = 0;
    if (v->kind == STATE_SNAPSHOT)
        state_apply(h, s, v);
}

int state_partition_see(struct state_partition *h, struct slice batch,
                        const struct batch_header *header, bool own)
{
    struct buffer scratch = {0};
    struct slice body = SLICE("");
    struct record r;
    int err = batch_is_control(header) ? 0 : batch_body(batch, header, INT32_MAX, &scratch, &body);
    h->leader_epoch = header->leader_epoch;
    struct record_iter it = record_iter(err == 0 ? body : SLICE(""));
    for (int more; (more = record_next(&it, &r)) != 0;) {
        struct state_key key;
        struct state_value value;
        if (more < 0) {
            err = more;
            break;
        }
        int64_t offset = header->base_offset + r.offset_delta;
        if (own && r.value.data[0] == STATE_SNAPSHOT)
            state_rebase(h, r.key, offset);
        else if (state_key_decode(r.key, &key) == 0 && state_value_decode(r.value, &value) == 0)
            record_see(h, r.key, &value, offset);
        else
            err = -EBADMSG;
    }
    buffer_deinit(&scratch);
    h->end_offset = batch_next_offset(header);
    h->seen_bytes += (int64_t)batch.size;
    return err == 0 ? 0 : -EBADMSG;
}

/* --- Snapshots and cuts --- */

static void state_encode(const struct stored_state *s, struct buffer *out)
{
    state_value_encode(out, &(struct state_value){.kind = STATE_SNAPSHOT,
                                                  .state_epoch = s->state_epoch,
                                                  .ticket = s->ticket,
                                                  .number = s->number,
                                                  .stamp = s->stamp});
    if (s->start_offset >= 0)
        state_stored_encode(out, s->start_offset, &s->ranges);
}

/* Snapshots take about a third of what is written, or less. */
void state_partition_snapshots(const struct state_partition *h, int64_t now_ms,
                               struct batch_builder *batch)
{
    size_t live_bytes = h->states.count * STATE_BYTES + h->ranges_count * RANGE_BYTES;
    int64_t due_bytes = h->seen_bytes - h->tail_bytes - 3 * (int64_t)live_bytes;
    struct buffer value = {0};
    LIST_FOR_EACH (s, &h->by_age, struct stored_state, link) {
        if (s->base_bytes >= due_bytes || batch->body.size >= SNAPSHOTS_BYTES)
            break;
        buffer_clear(&value);
        state_encode(s, &value);
        batch_builder_append(batch, now_ms, buffer_slice(&s->key), buffer_slice(&value), SLICE(""),
                             0);
    }
    buffer_deinit(&value);
}

int64_t state_partition_cut(struct state_partition *h)
{
    if (list_is_empty(&h->by_age))
        return -1;
    struct list *first = MUTANT(MUTANT_HOME_CUT_EARLY) ? h->by_age.prev : h->by_age.next;
    const struct stored_state *oldest = CONTAINER_OF(first, struct stored_state, link);
    if (oldest->base_bytes - h->cut_bytes < h->tail_bytes / 2)
        return -1;
    h->cut_bytes = oldest->base_bytes;
    return oldest->base_offset;
}

/* --- Questions --- */

enum error_code state_answer(const struct state_partition *h, struct slice key,
                             const struct state_value *asked, int64_t offset, struct buffer *state)
{
    const struct stored_state *s = map_find(&h->states, key);
    if (asked->kind == STATE_UPDATE)
        return is_claimed_by(s, asked) && s->number >= asked->number ? ERR_NONE
                                                                     : ERR_FENCED_STATE_EPOCH;
    if (s == nullptr || s->ticket != ticket_of(h, offset))
        return ERR_FENCED_STATE_EPOCH;
    state_encode(s, state);
    return ERR_NONE;
}

void state_partition_sweep(struct state_partition *h,
                           bool (*keeps)(void *arg, const struct state_key *, int64_t epoch),
                           void *arg)
{
    LIST_FOR_EACH (s, &h->by_age, struct stored_state, link) {
        struct state_key key;
        CHECK(state_key_decode(buffer_slice(&s->key), &key) == 0);
        if (!keeps(arg, &key, s->state_epoch))
            state_free(h, s);
    }
}
