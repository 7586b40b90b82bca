/* Clients: idempotent producers with acks=all that retry, one producer with acks=1, and a consumer.
 * Also the nodes' side of handing out producer ids. */
#include <stdlib.h>

#include "proto/records.h"
#include "tests/sim/sim.h"

constexpr int RETRY_MS = 300;
constexpr int AGAIN_MS = 20;

static int any_node(struct sim *s)
{
    return (int)rng_below(&s->load, (uint64_t)s->plan.nodes);
}

/* --- Producers --- */

/* Each producer has its partition. */
static struct promises *promises_to(struct sim *s, int producer)
{
    return &s->promises[producer % s->plan.partitions];
}

static void produce_send(struct sim *s, int producer, int to, int64_t id, int32_t sequence)
{
    struct batch_builder b;
    struct message *m = message_new(MSG_PRODUCE, CLIENT, to);
    m->index = (int)((producer >= 0 ? producer : id) % s->plan.partitions);
    batch_builder_init(&b);
    batch_builder_append(&b, id, SLICE_NULL, SLICE("value"), SLICE_NULL, 0);
    m->acks = 1;
    if (producer >= 0) {
        m->acks = -1;
        b.header.producer_id = s->producers[producer].producer_id;
        b.header.producer_epoch = 0;
        b.header.base_sequence = sequence;
    }
    CHECK(batch_builder_finish(&b, 0, 0, &m->bytes) == 0);
    batch_builder_deinit(&b);
    m->id = id;
    m->producer = producer;
    post(s, m);
}

static void ask_producer_id(struct sim *s, int i)
{
    struct producer *p = &s->producers[i];
    if (s->now_ms - p->asked_ms < RETRY_MS)
        return;
    struct message *m = message_new(MSG_PRODUCER_ID, CLIENT, any_node(s));
    p->asked_ms = s->now_ms;
    m->id = i;
    post(s, m);
}

static void producer_reset(struct producer *p)
{
    *p = (struct producer){.producer_id = -1,
                           .asked_ms = p->asked_ms,
                           .last_sequence = -1,
                           .last_offset = -1,
                           .broken = true};
}

/* Sequence numbers in flight must fit in the window, because a leader remembers only the last five
 * batches. */
static bool may_begin(const struct sim *s, const struct producer *p)
{
    for (int i = 0; i < s->plan.window; i++)
        if (p->window[i].busy && p->window[i].sequence <= p->next_sequence - s->plan.window)
            return false;
    return true;
}

static void sending_send(struct sim *s, int i, struct sending *w)
{
    struct producer *p = &s->producers[i];
    w->sent_ms = s->now_ms;
    if (!p->broken && s->nodes[p->leader].incarnation == p->incarnation)
        produce_send(s, i, p->leader, w->id, w->sequence);
    else
        p->broken = true;
}

/* Opens a new connection and sends all requests in flight again, in order. */
static void reconnect(struct sim *s, int i)
{
    struct producer *p = &s->producers[i];
    p->broken = false;
    p->leader = promises_to(s, i)->believed_leader;
    p->incarnation = s->nodes[p->leader].incarnation;
    p->arrival_ms = s->now_ms;
    p->retry_ms = INT64_MAX;
    for (int32_t sequence = p->next_sequence - WINDOW_MAX; sequence < p->next_sequence; sequence++)
        for (int k = 0; k < s->plan.window; k++)
            if (p->window[k].busy && p->window[k].sequence == sequence)
                sending_send(s, i, &p->window[k]);
}

/* In a quiet period the high watermark does not move, so a late message may still match the log. */
static bool is_quiet(const struct sim *s)
{
    return !s->healing && s->plan.quiet_ms > 0 && s->now_ms / s->plan.quiet_ms % 2 != 0;
}

static void producer_step(struct sim *s, int i)
{
    struct producer *p = &s->producers[i];
    if (p->producer_id < 0) {
        ask_producer_id(s, i);
        return;
    }
    if (!s->healing && rng_below(&s->load, 4000) == 0) {
        producer_reset(p); /* the outcome of requests in flight stays unknown */
        return;
    }
    for (int k = 0; k < s->plan.window; k++)
        if (p->window[k].busy && s->now_ms - p->window[k].sent_ms >= RETRY_MS)
            p->retry_ms = s->now_ms;
    if (s->now_ms >= p->retry_ms)
        reconnect(s, i);
    for (int k = 0; k < s->plan.window; k++) {
        struct sending *w = &p->window[k];
        if (w->busy || is_quiet(s) || !may_begin(s, p) || rng_below(&s->load, 3) != 0)
            continue;
        *w = (struct sending){true, s->next_record++, p->next_sequence++, 0};
        vec_push(&s->acked, ((struct acked){i % s->plan.partitions, -1}));
        sending_send(s, i, w);
    }
}

static bool is_lowest(const struct producer *p, const struct sending *w)
{
    for (int k = 0; k < WINDOW_MAX; k++)
        if (p->window[k].busy && p->window[k].sequence < w->sequence)
            return false;
    return true;
}

static void produced_take(struct sim *s, const struct message *m)
{
    struct producer *p = &s->producers[m->producer];
    struct promises *known = promises_to(s, m->producer);
    if (m->err == ERR_NONE)
        check_acked(s, m->id, m->offset);
    for (int k = 0; k < WINDOW_MAX; k++) {
        struct sending *w = &p->window[k];
        if (!w->busy || w->id != m->id)
            continue;
        if (m->err == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER && is_lowest(p, w)) {
            /* A later batch was accepted while the leader did not know this producer, as Kafka
             * allows. The producer starts over. */
            producer_reset(p);
            return;
        }
        if (m->err != ERR_NONE) {
            if (m->err == ERR_NOT_LEADER_OR_FOLLOWER)
                known->believed_leader = any_node(s);
            p->retry_ms = MIN(p->retry_ms, s->now_ms + AGAIN_MS);
            return;
        }
        w->busy = false;
        bool later = w->sequence > p->last_sequence;
        /* The leader forgets a producer whose records were all deleted. */
        if (later != (m->offset > p->last_offset) &&
            MIN(m->offset, p->last_offset) >= known->delete_offset)
            fail(s, "sequence %d is at %lld, but sequence %d at %lld", w->sequence,
                 (long long)m->offset, p->last_sequence, (long long)p->last_offset);
        if (later) {
            p->last_sequence = w->sequence;
            p->last_offset = m->offset;
        }
    }
}

/* --- The node's blocks of producer ids --- */

void producer_id_answer(struct sim *s, int n, int64_t id)
{
    struct node *node = &s->nodes[n];
    struct message *m = message_new(MSG_PRODUCER_ID, n, CLIENT);
    m->id = id;
    m->offset = node->next_producer_id++;
    post(s, m);
}

void producer_id_take(struct sim *s, int n, const struct message *m)
{
    struct node *node = &s->nodes[n];
    if (node->next_producer_id < node->producer_ids_end) {
        producer_id_answer(s, n, m->id);
        return;
    }
    struct buffer command = {0};
    command_encode_allocate_producer_ids(&command, &(struct allocate_producer_ids){n});
    node_submit(s, n, COMMAND_ALLOCATE_PRODUCER_IDS, &command)->id = m->id;
}

static void got_producer_id(struct sim *s, const struct message *m)
{
    struct producer *p = &s->producers[m->id];
    FOR_EACH (id, s->producer_ids.items, s->producer_ids.count)
        if (*id == m->offset)
            fail(s, "producer id %lld was given twice", (long long)m->offset);
    vec_push(&s->producer_ids, m->offset);
    if (p->producer_id < 0)
        p->producer_id = m->offset;
}

/* --- Steps --- */

void client_init(struct sim *s)
{
    for (int i = 0; i < producers_count(s); i++) {
        s->producers[i].asked_ms = -RETRY_MS;
        producer_reset(&s->producers[i]);
    }
    group_init(s);
}

void client_take(struct sim *s, const struct message *m)
{
    if (m->kind == MSG_PRODUCED)
        produced_take(s, m);
    else if (m->kind == MSG_COMMITTED)
        group_committed(s, m);
    else if (m->kind == MSG_PRODUCER_ID)
        got_producer_id(s, m);
    else if (m->kind == MSG_TXN_TOLD)
        txn_told(s, m);
    else if (m->kind == MSG_TXN_PRODUCED)
        txn_produced(s, m);
    else
        CHECK(false);
}

/* Sends a record with acks=1. */
static void produce_loose(struct sim *s)
{
    int64_t id = LOOSE_ID + s->next_loose++;
    produce_send(s, -1, s->promises[id % s->plan.partitions].believed_leader, id, -1);
}

void client_step(struct sim *s)
{
    for (int i = 0; i < s->plan.partitions; i++) {
        const struct image_partition *p = committed_partition(s, i);
        if (p != nullptr && p->leader >= 0 && rng_below(&s->load, 25) == 0)
            s->promises[i].believed_leader = p->leader;
    }
    if (s->now_ms % 4 == 0) {
        for (int i = 0; i < producers_count(s); i++)
            producer_step(s, i);
        group_step(s);
    }
    if (!s->healing && !is_quiet(s) && rng_below(&s->load, 20) == 0)
        produce_loose(s);
    if (s->now_ms % 7 == 0)
        check_read(s, &s->nodes[any_node(s)].replicas[s->now_ms / 7 % s->plan.partitions]);
}
