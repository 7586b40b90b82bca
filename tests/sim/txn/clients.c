/*
 * Clients with a transactional id. Each copies inputs (numbers) to all partitions at the same time,
 * and commits its position in the same transaction. Some transactions only write. A client commits,
 * aborts, goes silent, or restarts as a new process while its requests are in flight.
 */
#include "proto/records.h"
#include "tests/sim/sim.h"

constexpr int RETRY_MS = 300;
constexpr int AGAIN_MS = 20;

constexpr int FORMER_PRODUCERS =
    1000000000; /* first id of the producers that exist from the start */

enum phase { PHASE_INIT, PHASE_WRITING, PHASE_OFFSETS, PHASE_ENDING };

struct slice txn_name(int i)
{
    return i == 0 ? SLICE("tx0") : SLICE("tx1");
}

static int index_of(struct slice name)
{
    return slice_equal(name, txn_name(0)) ? 0 : 1;
}

/* --- Transactions in the metadata --- */

static void view_of(const struct txn *t, struct txn_view *out)
{
    *out = (struct txn_view){.state = t->state,
                             .producer_id = t->producer_id,
                             .epoch = t->epoch,
                             .version = t->version,
                             .start_ms = t->start_ms,
                             .updated_ms = t->updated_ms,
                             .timeout_ms = t->timeout_ms,
                             .marker = txn_marker(t)};
    FOR_EACH (p, t->partitions.items, (ptrdiff_t)t->partitions.count)
        out->partitions |= 1U << p->partition;
}

static void decided(struct sim *s, int i, const struct txn_view *open, bool committed)
{
    vec_push(&s->decisions, ((struct decision){open->producer_id, open->epoch, committed}));
    s->decided_ms[i] = s->now_ms;
    s->seen.committed_txns += committed;
    s->seen.aborted_txns += !committed;
    s->seen.wide_txns += (open->partitions & (open->partitions - 1)) != 0;
    trace(s, "transaction of producer %lld epoch %d: %s", (long long)open->producer_id, open->epoch,
          committed ? "commit" : "abort");
}

void txn_changed(struct sim *s, struct slice id, struct slice value)
{
    int i = index_of(id);
    struct txn_view *v = &s->txns[i], before = *v;
    struct txn *t;
    CHECK(txn_decode(id, value, &t) == 0);
    view_of(t, v);
    txn_free(t);
    if (before.state != TXN_ONGOING && v->state == TXN_ONGOING) {
        s->txn_opened[i] = (struct txn_opened){v->producer_id, v->epoch, s->now_ms};
    } else if (before.state == TXN_ONGOING && txn_is_ending(v->state)) {
        decided(s, i, &before, v->state == TXN_PREPARE_COMMIT);
    } else if (txn_is_ending(before.state) && !txn_is_ending(v->state)) {
        check_txn_over(s, s->txn_opened[i].producer_id, s->txn_opened[i].epoch);
    }
}

/* --- Clients --- */

static int any_node(struct sim *s)
{
    return (int)rng_below(&s->txn, (uint64_t)s->plan.nodes);
}

static void begin(struct sim *s, struct txn_client *c)
{
    c->phase = PHASE_WRITING;
    c->offset = -1;
    c->request = 0;
    c->at_ms = s->now_ms;
    c->copies = rng_below(&s->txn, 3) != 0;
    for (int i = 0; i < s->plan.partitions; i++) {
        struct txn_sending *w = &c->sendings[i];
        *w = (struct txn_sending){
            .left = (int)rng_below(&s->txn, 3), .record = -1, .sequence = w->sequence};
    }
    c->sendings[rng_below(&s->txn, (uint64_t)s->plan.partitions)].left++;
    /* Some clients go silent, so that the coordinator has to time out their transactions. */
    if (!s->healing && rng_below(&s->txn, 12) == 0)
        c->at_ms += 3 * s->plan.txn_timeout_ms;
}

static void ask(struct sim *s, int i, enum command_kind what)
{
    struct txn_client *c = &s->txn_clients[i];
    const struct image_slot *slot = &s->img->slots[image_slot_of(txn_name(i))];
    bool offsets = what == COMMAND_COMMIT_TXN_OFFSETS;
    struct message *m = message_new(MSG_TXN_ASK, CLIENT,
                                    offsets ? txn_offset_coordinator(s, i) : MAX(slot->node_id, 0));
    if (offsets && c->offset < 0) {
        c->offset = (int64_t)s->txn_commits.count;
        vec_push(
            &s->txn_commits,
            ((struct txn_commit){
                .client = i, .producer_id = c->producer_id, .epoch = c->epoch, .input = c->input}));
    }
    m->offset = c->offset;
    c->request = m->id = (int64_t)++s->order;
    c->at_ms = s->now_ms + RETRY_MS;
    m->producer = i;
    m->txn = (struct txn_request){.what = what,
                                  .producer_id = c->producer_id,
                                  .epoch = c->epoch,
                                  .commit = c->commit,
                                  .version = 2};
    post(s, m);
}

static int64_t record_new(struct sim *s, int i, int index)
{
    struct txn_client *c = &s->txn_clients[i];
    vec_push(&s->txn_records, ((struct txn_record){.producer_id = c->producer_id,
                                                   .epoch = c->epoch,
                                                   .client = i,
                                                   .index = index,
                                                   .input = c->copies ? c->input++ : -1,
                                                   .offset = -1}));
    return (int64_t)s->txn_records.count - 1;
}

static void write_record(struct sim *s, int i, int index)
{
    struct txn_client *c = &s->txn_clients[i];
    struct txn_sending *w = &c->sendings[index];
    struct batch_builder b;
    if (w->record < 0)
        w->record = record_new(s, i, index);
    struct message *m = message_new(MSG_TXN_PRODUCE, CLIENT, s->promises[index].believed_leader);
    batch_builder_init(&b);
    batch_builder_append(&b, TXN_RECORD_ID + w->record, SLICE_NULL, SLICE("value"), SLICE_NULL, 0);
    b.header.producer_id = c->producer_id;
    b.header.producer_epoch = c->epoch;
    b.header.base_sequence = w->sequence;
    b.header.attributes |= BATCH_TRANSACTIONAL;
    CHECK(batch_builder_finish(&b, 0, 0, &m->bytes) == 0);
    batch_builder_deinit(&b);
    w->request = m->id = (int64_t)++s->order;
    w->at_ms = s->now_ms + RETRY_MS;
    m->index = index;
    m->producer = i;
    m->acks = -1;
    post(s, m);
}

static void client_turn(struct sim *s, int i)
{
    struct txn_client *c = &s->txn_clients[i];
    if (!s->healing && rng_below(&s->txn, 900) == 0) {
        c->phase = PHASE_INIT; /* a new process with the same id; old requests arrive late */
        c->producer_id = -1;
        c->epoch = -1;
        c->at_ms = s->now_ms;
    }
    if (s->now_ms < c->at_ms)
        return;
    if (c->phase == PHASE_INIT)
        ask(s, i, COMMAND_INIT_TXN_PRODUCER);
    else if (c->phase == PHASE_OFFSETS)
        ask(s, i, COMMAND_COMMIT_TXN_OFFSETS);
    else if (c->phase == PHASE_ENDING)
        ask(s, i, COMMAND_END_TXN);
    for (int p = 0; c->phase == PHASE_WRITING && p < s->plan.partitions; p++)
        if (c->sendings[p].left > 0 && s->now_ms >= c->sendings[p].at_ms)
            write_record(s, i, p);
}

static void start_over(struct sim *s, struct txn_client *c)
{
    *c = (struct txn_client){.phase = PHASE_INIT, .producer_id = -1, .epoch = -1};
    c->at_ms = s->now_ms + AGAIN_MS;
}

/* The transaction cannot go on. The client either aborts it or starts over. */
static void give_up(struct sim *s, struct txn_client *c)
{
    if (rng_below(&s->txn, 2) == 0) {
        start_over(s, c);
        return;
    }
    c->phase = PHASE_ENDING;
    c->commit = false;
    c->at_ms = s->now_ms + AGAIN_MS;
}

static bool is_retriable(enum error_code err)
{
    return error_is_retriable((int16_t)err) || err == ERR_CONCURRENT_TRANSACTIONS;
}

/* The client got a new epoch, as a new producer or for its next transaction. */
static void given(struct sim *s, int i, const struct txn_request *producer)
{
    struct txn_client *c = &s->txn_clients[i];
    bool goes_on = c->phase == PHASE_ENDING && c->commit;
    if (producer->epoch == INT16_MAX)
        fail(s, "client %d is given epoch %d, which is the markers'", i, producer->epoch);
    s->seen.renewed_ids += c->phase == PHASE_ENDING && c->producer_id != producer->producer_id;
    c->producer_id = producer->producer_id;
    c->epoch = producer->epoch;
    for (int p = 0; p < s->plan.partitions; p++)
        c->sendings[p].sequence = 0;
    if (!goes_on)
        c->input = txn_offset_committed(s, i);
    begin(s, c);
}

void txn_told(struct sim *s, const struct message *m)
{
    struct txn_client *c = &s->txn_clients[m->producer];
    if (m->id != c->request)
        return;
    trace(s, "client %d is told %s: producer %lld epoch %d", m->producer, error_name(m->err),
          (long long)m->txn.producer_id, m->txn.epoch);
    if (m->err == ERR_NONE && m->txn.epoch >= 0) {
        given(s, m->producer, &m->txn);
    } else if (m->err == ERR_NONE && c->phase == PHASE_OFFSETS) {
        s->txn_commits.items[c->offset].acked = true;
        c->phase = PHASE_ENDING;
        c->at_ms = s->now_ms;
    } else if (m->err == ERR_NONE || is_retriable(m->err)) {
        c->at_ms = s->now_ms + AGAIN_MS;
    } else {
        start_over(s, c);
    }
}

static bool all_written(const struct txn_client *c)
{
    FOR_EACH (w, c->sendings, TXN_PARTITIONS_MAX)
        if (w->left > 0)
            return false;
    return true;
}

void txn_produced(struct sim *s, const struct message *m)
{
    struct txn_client *c = &s->txn_clients[m->producer];
    struct txn_sending *w = &c->sendings[m->index];
    if (m->id != w->request || c->phase != PHASE_WRITING)
        return;
    trace(s, "client %d wrote record %lld to partition %d: %s", m->producer, (long long)w->record,
          m->index, error_name(m->err));
    if (m->err == ERR_NONE) {
        s->txn_records.items[w->record].offset = m->offset;
        w->record = -1;
        w->sequence++;
        w->left--;
        w->at_ms = s->now_ms;
        if (!all_written(c))
            return;
        c->phase = c->copies ? PHASE_OFFSETS : PHASE_ENDING;
        c->commit = rng_below(&s->txn, 4) != 0;
    } else if (is_retriable(m->err)) {
        w->at_ms = s->now_ms + AGAIN_MS;
        if (rng_below(&s->txn, 2) == 0)
            s->promises[m->index].believed_leader = any_node(s);
    } else {
        give_up(s, c);
    }
}

/* --- Steps --- */

void txn_load(struct sim *s)
{
    for (int i = 0; s->plan.txn_epoch > 0 && i < TXN_IDS; i++) {
        struct txn *t = txn_new(txn_name(i));
        struct buffer bytes = {0};
        t->producer_id = FORMER_PRODUCERS + i;
        t->epoch = s->plan.txn_epoch;
        txn_encode(t, &bytes);
        metadata_load_txn(s->metadata, t->id, buffer_slice(&bytes));
        buffer_deinit(&bytes);
        txn_free(t);
    }
}

void txn_init(struct sim *s)
{
    for (int i = 0; i < TXN_IDS; i++) {
        start_over(s, &s->txn_clients[i]);
        s->txns[i] = (struct txn_view){.producer_id = -1, .epoch = -1};
    }
}

void txn_step(struct sim *s)
{
    if (!s->plan.txns || committed_topic(s) == nullptr)
        return;
    for (int i = 0; s->now_ms % 4 == 0 && i < TXN_IDS; i++)
        client_turn(s, i);
    for (int n = 0; n < s->plan.nodes; n++)
        if (s->nodes[n].up && !s->nodes[n].paused && s->nodes[n].wired != nullptr)
            txn_coordinate(s, n);
}
