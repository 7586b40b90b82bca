/*
 * A node as transaction coordinator. It submits commands that the real coord/metadata/txn.c
 * decides, and finds timed-out transactions with coord/metadata/txn_ages.c. Markers are sent as in
 * broker/core/coordinators/txn_markers.c.
 */
#include "tests/sim/node.h"

constexpr int AGAIN_MS = 20;
constexpr int MARKER_MS = 400; /* a marker without an answer is sent again after this time */
constexpr int SCAN_MS = 100;

/* --- Requests of clients --- */

const struct image_slot *txn_slot(const struct sim *s, int n, int i)
{
    const struct image *img = s->nodes[n].wired;
    return img != nullptr ? &img->slots[image_slot_of(txn_name(i))] : nullptr;
}

void txn_ask_take(struct sim *s, int n, const struct message *m)
{
    struct buffer command = {0};
    int64_t now_ms = node_stamp_ms(s, n);
    struct command_txn_producer producer = {txn_name(m->producer), m->txn.producer_id,
                                            m->txn.epoch};
    const struct image_slot *slot = txn_slot(s, n, m->producer);
    bool ours = slot != nullptr && slot->node_id == n;
    if (m->txn.what == COMMAND_INIT_TXN_PRODUCER && ours) {
        struct init_txn_producer c = {.transactional_id = producer.transactional_id,
                                      .timeout_ms = s->plan.txn_timeout_ms,
                                      .producer_id = -1,
                                      .epoch = -1,
                                      .now_ms = now_ms,
                                      .slot_epoch = slot->epoch};
        command_encode_init_txn_producer(&command, &c);
    } else if (m->txn.what == COMMAND_END_TXN && ours) {
        struct end_txn c = {producer, m->txn.commit, m->txn.version, now_ms,
                            .slot_epoch = slot->epoch};
        command_encode_end_txn(&command, &c);
    } else if (m->txn.what != COMMAND_COMMIT_TXN_OFFSETS ||
               !txn_offset_command(s, n, m, &producer, &command)) {
        struct queued refused = {.id = m->id, .producer = m->producer};
        txn_asked(s, n, &refused, ERR_NOT_COORDINATOR, -1, -1);
        return;
    }
    struct queued *q = node_submit(s, n, m->txn.what, &command);
    q->id = m->id;
    q->producer = m->producer;
}

void txn_asked(struct sim *s, int n, const struct queued *q, enum error_code err, int64_t value,
               int16_t epoch)
{
    struct message *m = message_new(MSG_TXN_TOLD, n, CLIENT);
    m->id = q->id;
    m->producer = q->producer;
    m->err = err;
    m->txn = (struct txn_request){.producer_id = value, .epoch = epoch};
    post(s, m);
}

/* --- Markers --- */

static void marker_send(struct sim *s, int n, int i, int index, int32_t leader)
{
    struct txn_coordinator *c = &s->nodes[n].txn_coordinator;
    struct txn_ending *e = &c->endings[i];
    struct message *m = message_new(MSG_MARKER, n, leader);
    int slot = image_slot_of(txn_name(i));
    if (e->marker[index] != 0)
        marker_epochs_lost(&c->epochs, slot, e->slot_epoch, e->marker[index]);
    m->id = e->marker[index] = (int64_t)++s->order;
    e->due_ms[index] = s->now_ms + MARKER_MS;
    m->producer = i;
    m->index = index;
    m->txn =
        (struct txn_request){.producer_id = e->txn.producer_id,
                             .epoch = e->txn.marker.epoch,
                             .commit = e->txn.state == TXN_PREPARE_COMMIT,
                             .version = e->txn.marker.version,
                             .coordinator_epoch = marker_epoch(&c->epochs, slot, e->slot_epoch)};
    post(s, m);
}

void txn_marked(struct sim *s, int n, const struct message *m)
{
    struct txn_ending *e = &s->nodes[n].txn_coordinator.endings[m->producer];
    if (!e->active || m->id != e->marker[m->index])
        return;
    trace(s, "marker of producer %lld epoch %d in partition %d: %s", (long long)e->txn.producer_id,
          e->txn.epoch, m->index, error_name(m->err));
    e->marker[m->index] = 0;
    /* If the partition knows a later epoch, nothing of this epoch is open there. */
    if (m->err == ERR_NONE || m->err == ERR_INVALID_PRODUCER_EPOCH)
        e->open &= ~(1U << m->index);
    else
        e->due_ms[m->index] = s->now_ms + AGAIN_MS;
}

static void complete(struct sim *s, int n, int i)
{
    struct txn_ending *e = &s->nodes[n].txn_coordinator.endings[i];
    struct buffer command = {0};
    struct complete_txn c = {.producer = {txn_name(i), e->txn.producer_id, e->txn.epoch},
                             .now_ms = node_stamp_ms(s, n),
                             .start_ms = e->txn.start_ms,
                             .slot_epoch = e->slot_epoch};
    command_encode_complete_txn(&command, &c);
    node_submit(s, n, COMMAND_COMPLETE_TXN, &command)->producer = i;
    e->completing = true;
}

void txn_completed(struct sim *s, int n, int i, enum error_code err)
{
    struct txn_ending *e = &s->nodes[n].txn_coordinator.endings[i];
    e->completing = false;
    e->complete_ms = s->now_ms + AGAIN_MS;
    if (err == ERR_NONE || err == ERR_INVALID_TXN_STATE || err == ERR_INVALID_PRODUCER_ID_MAPPING)
        e->active = false;
}

/* A command that failed may still have been applied, and the next transaction may end with the same
 * epoch. So a retry is only sent if the stored transaction is unchanged. */
static void complete_when_due(struct sim *s, int n, int i)
{
    struct txn_ending *e = &s->nodes[n].txn_coordinator.endings[i];
    const struct txn_view *now = &s->nodes[n].txns[i], *then = &e->txn;
    bool same = now->state == then->state && now->start_ms == then->start_ms &&
                now->updated_ms == then->updated_ms;
    if (e->completing || s->now_ms < e->complete_ms)
        return;
    if (e->complete_ms > 0 && !same)
        e->active = false;
    else
        complete(s, n, i);
}

static void end_step(struct sim *s, int n, int i)
{
    struct node *node = &s->nodes[n];
    struct txn_ending *e = &node->txn_coordinator.endings[i];
    const struct image_topic *t = image_find_topic(node->wired, SLICE(TOPIC));
    for (int index = 0; t != nullptr && index < s->plan.partitions; index++) {
        const struct image_partition *p = image_find_partition(t, index);
        if ((e->open & 1U << index) != 0 && s->now_ms >= e->due_ms[index] && p->leader >= 0)
            marker_send(s, n, i, index, p->leader);
    }
    if (e->open == 0)
        complete_when_due(s, n, i);
}

/* --- Steps --- */

/* A transaction's age is how long this node has seen it, whatever the wall clocks say. Only its
 * coordinator aborts it. */
static void time_out(struct sim *s, int n, int i)
{
    struct node *node = &s->nodes[n];
    const struct txn_view *v = &node->txns[i];
    const struct txn_opened *opened = &s->txn_opened[i];
    int64_t age_ms = txn_ages_of(&node->txn_coordinator.ages, txn_name(i), v->start_ms, s->now_ms);
    if (age_ms < v->timeout_ms || txn_slot(s, n, i)->node_id != n)
        return;
    if (opened->producer_id == v->producer_id && opened->epoch == v->epoch &&
        s->now_ms - opened->ms < v->timeout_ms)
        fail(s, "node %d ends a transaction after %lld ms, not %d", n,
             (long long)(s->now_ms - opened->ms), v->timeout_ms);
    struct buffer command = {0};
    struct time_out_txn c = {txn_name(i), v->start_ms, v->start_ms + age_ms};
    command_encode_time_out_txn(&command, &c);
    node_submit(s, n, COMMAND_TIME_OUT_TXN, &command);
    s->seen.timed_out_txns++;
}

static void scan(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    struct txn_coordinator *c = &node->txn_coordinator;
    txn_ages_round(&c->ages);
    for (int i = 0; i < TXN_IDS; i++) {
        const struct image_slot *slot = &node->wired->slots[image_slot_of(txn_name(i))];
        if (node->txns[i].state == TXN_ONGOING)
            time_out(s, n, i);
        else if (slot->node_id == n && txn_is_ending(node->txns[i].state) && !c->endings[i].active)
            c->endings[i] = (struct txn_ending){.active = true,
                                                .txn = node->txns[i],
                                                .slot_epoch = slot->epoch,
                                                .open = node->txns[i].partitions};
    }
}

void txn_coordinate(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    struct txn_coordinator *c = &node->txn_coordinator;
    for (int i = 0; i < TXN_IDS; i++) {
        /* The slot moved away, and perhaps came back. Its new owner ends the transaction. */
        struct txn_ending *e = &c->endings[i];
        bool deposed = node->wired->slots[image_slot_of(txn_name(i))].epoch != e->slot_epoch;
        if (e->active && deposed && !e->completing)
            e->active = false;
        if (e->active && !deposed)
            end_step(s, n, i);
    }
    if (s->now_ms < c->scan_ms)
        return;
    c->scan_ms = s->now_ms + SCAN_MS;
    scan(s, n);
}

void txn_coordinator_clear(struct node *node)
{
    txn_ages_deinit(&node->txn_coordinator.ages);
    node->txn_coordinator = (struct txn_coordinator){0};
}
