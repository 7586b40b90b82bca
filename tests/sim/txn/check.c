/*
 * A transaction is visible as a whole, with all its partitions and offsets, or not at all. A
 * read_committed consumer skips what the leader reports as aborted, as Kafka's clients do. It must
 * then have every record of the committed transactions, and no other. A transaction that its
 * coordinator completed is open in no partition. Each input that transactions copied, together with
 * their offsets, was copied exactly once.
 */
#include <stdlib.h>

#include "proto/records.h"
#include "replication/log/log_txn.h"
#include "tests/sim/sim.h"

struct aborted {
    int64_t producer_id, first_offset;
};

struct consumer {
    struct sim *s;
    int index; /* of the partition */
    VEC(struct aborted) aborted;
    VEC(int64_t) skipping;     /* producers whose transaction was aborted */
    VEC(struct decision) last; /* the last batch of each producer */
    bool *visible;             /* by record */
};

static void add_aborted(void *arg, int64_t producer_id, int64_t first_offset)
{
    struct consumer *c = arg;
    vec_push(&c->aborted, ((struct aborted){producer_id, first_offset}));
}

static bool is_skipped(struct consumer *c, const struct batch_header *h)
{
    for (size_t i = 0; i < c->aborted.count; i++) {
        if (c->aborted.items[i].first_offset > batch_last_offset(h))
            continue;
        vec_push(&c->skipping, c->aborted.items[i].producer_id);
        vec_remove(&c->aborted, i--);
    }
    for (size_t i = 0; i < c->skipping.count; i++)
        if (c->skipping.items[i] == h->producer_id)
            return true;
    return false;
}

static void marker(struct consumer *c, struct slice batch, const struct batch_header *h)
{
    struct control_record control;
    CHECK(batch_control_decode(batch, &control) == 0);
    for (size_t i = 0; control.type == CONTROL_ABORT && i < c->skipping.count; i++)
        if (c->skipping.items[i] == h->producer_id)
            vec_remove(&c->skipping, i--);
}

const struct decision *txn_decision(const struct sim *s, int64_t producer_id, int16_t epoch)
{
    FOR_EACH (d, s->decisions.items, s->decisions.count)
        if (d->producer_id == producer_id && d->epoch == epoch)
            return d;
    return nullptr;
}

static const struct decision *decision_of(const struct sim *s, const struct txn_record *r)
{
    return txn_decision(s, r->producer_id, r->epoch);
}

static void record(struct consumer *c, const struct batch_header *h)
{
    struct sim *s = c->s;
    int64_t id = h->base_timestamp - TXN_RECORD_ID;
    const struct txn_record *r = &s->txn_records.items[id];
    const struct decision *d = decision_of(s, r);
    if (c->visible[id] || r->index != c->index)
        fail(s, "record %lld of a transaction is there twice", (long long)id);
    c->visible[id] = true;
    if (d == nullptr || !d->committed)
        fail(s, "record %lld at %lld can be read, but its transaction (%lld/%d) %s", (long long)id,
             (long long)h->base_offset, (long long)r->producer_id, r->epoch,
             d == nullptr ? "is open" : "was aborted");
}

/* After a producer wrote with a later epoch, no batch of an older epoch follows. */
static void check_epoch(struct consumer *c, const struct batch_header *h)
{
    FOR_EACH (last, c->last.items, c->last.count) {
        if (last->producer_id != h->producer_id)
            continue;
        if (h->producer_epoch < last->epoch)
            fail(c->s, "producer %lld wrote with epoch %d at %lld after %d",
                 (long long)h->producer_id, h->producer_epoch, (long long)h->base_offset,
                 last->epoch);
        last->epoch = h->producer_epoch;
        return;
    }
    vec_push(&c->last, ((struct decision){h->producer_id, h->producer_epoch, false}));
}

static void read_batches(struct consumer *c, struct slice bytes, int64_t *at)
{
    struct slice batch;
    struct batch_header h;
    while (batch_next(&bytes, &batch, &h) == 1) {
        *at = batch_next_offset(&h);
        if (batch_is_transactional(&h))
            check_epoch(c, &h);
        bool skipped = is_skipped(c, &h);
        if (batch_is_control(&h))
            marker(c, batch, &h);
        else if (batch_is_transactional(&h) && !skipped)
            record(c, &h);
    }
}

/* Every acknowledged record of a committed transaction from `start` to `end` must be visible. */
static void check_whole(const struct consumer *c, int64_t start, int64_t end)
{
    struct sim *s = c->s;
    for (size_t id = 0; id < s->txn_records.count; id++) {
        const struct txn_record *r = &s->txn_records.items[id];
        const struct decision *d = decision_of(s, r);
        if (r->index == c->index && r->offset >= start && r->offset < end && d != nullptr &&
            d->committed && !c->visible[id])
            fail(s, "record %zu at %lld cannot be read, but its transaction was committed", id,
                 (long long)r->offset);
    }
}

void check_txns(struct sim *s, int index)
{
    const struct replica *r = s->plan.txns ? leading_replica(s, index) : nullptr;
    struct promises *promises = &s->promises[index];
    if (r == nullptr)
        return;
    struct log *log = partition_log(r->partition);
    int64_t start = log_start_offset(log), at = start;
    int64_t end = log_last_stable_offset(log, partition_high_watermark(r->partition));
    if (end == start)
        return; /* records were deleted, perhaps only on this replica: nothing to read */
    if (end < promises->served_stable)
        fail(s, "node %d serves last stable offset %lld of partition %d after %lld", r->node,
             (long long)end, index, (long long)promises->served_stable);
    if (end > promises->seen_stable)
        promises->stable_ms = s->now_ms;
    promises->seen_stable = end;
    /* A deletion that only this replica has applied hides open transactions only here. So the
     * offset is not a promise until all replicas have applied it. */
    if (partition_low_watermark(r->partition) >= start)
        promises->served_stable = end;
    struct consumer c = {.s = s, .index = index, .visible = mem_zalloc(s->txn_records.count + 1)};
    struct buffer bytes = {0};
    log_each_aborted(log, start, end, add_aborted, &c);
    while (at < end && read_from(s, r, at, end, &bytes))
        read_batches(&c, buffer_slice(&bytes), &at);
    check_whole(&c, start, end);
    buffer_deinit(&bytes);
    vec_deinit(&c.aborted);
    vec_deinit(&c.skipping);
    vec_deinit(&c.last);
    free(c.visible);
}

void check_txn_over(struct sim *s, int64_t producer_id, int16_t epoch)
{
    for (int i = 0; i < s->plan.partitions; i++) {
        const struct replica *r = leading_replica(s, i);
        if (r != nullptr && log_txn_is_open(partition_log(r->partition), producer_id, epoch))
            fail(s, "the transaction %lld/%d is complete, but open in partition %d",
                 (long long)producer_id, epoch, i);
    }
}

static void check_decider(struct sim *s, const struct proposed *p, int command, struct slice id,
                          enum error_code err)
{
    struct txn_decider *last = &s->txn_deciders[slice_equal(id, txn_name(0)) ? 0 : 1];
    s->seen.late_decisions += err == ERR_NOT_COORDINATOR;
    if (err != ERR_NONE)
        return;
    if (p->from != last->node && p->taken_ms[command] < last->taken_ms)
        fail(s, "node %d decides at %lld ms, late, what node %d did at %lld ms", p->from,
             (long long)p->taken_ms[command], last->node, (long long)last->taken_ms);
    *last = (struct txn_decider){p->from, p->taken_ms[command]};
}

void check_txn_deciders(struct sim *s, const struct proposed *p, const struct changes *changes,
                        const struct batch_results *results)
{
    struct arena arena;
    struct command_batch batch;
    struct command c;
    bool repeated = true;
    FOR_EACH (change, changes->list.items, changes->list.count)
        repeated = repeated && change->kind != CHANGE_STREAM;
    if (p->from < 0 || repeated)
        return;
    arena_init(&arena, 0);
    CHECK(command_batch_decode(buffer_slice(&p->batch), &arena, &batch) == 0);
    for (int i = 0; i < batch.commands_count; i++) {
        CHECK(command_decode(batch.commands[i], &arena, &c) == 0);
        if (c.kind == COMMAND_INIT_TXN_PRODUCER)
            check_decider(s, p, i, c.init_txn_producer.transactional_id, results->codes[i]);
        else if (c.kind == COMMAND_END_TXN)
            check_decider(s, p, i, c.end_txn.producer.transactional_id, results->codes[i]);
    }
    arena_deinit(&arena);
}

static void check_copies_of(struct sim *s, int client)
{
    int64_t end = txn_offset_committed(s, client);
    int *times = mem_zalloc(((size_t)end + 1) * sizeof(*times));
    FOR_EACH (r, s->txn_records.items, s->txn_records.count) {
        const struct decision *d = decision_of(s, r);
        if (r->client != client || r->input < 0 || d == nullptr || !d->committed)
            continue;
        if (r->input >= end || times[r->input]++ > 0)
            fail(s, "input %lld of client %d was copied %s", (long long)r->input, client,
                 r->input >= end ? "without its offset" : "twice");
    }
    for (int64_t i = 0; i < end; i++)
        if (times[i] == 0)
            fail(s, "input %lld of client %d was not copied", (long long)i, client);
    s->seen.copies += end;
    free(times);
}

void check_txn_copies(struct sim *s)
{
    for (int i = 0; i < TXN_IDS; i++)
        check_copies_of(s, i);
}
