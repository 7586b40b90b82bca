/*
 * What producers write, and a cluster's history: each committed offset, as if nothing were ever
 * deleted or compacted. The history is learned from the newest leader, as its high watermark moves.
 * It gets shorter only in a leader epoch that may cut, and in a mirror.
 */
#include "proto/base/map.h"
#include "replication/log/log_parts.h"
#include "tests/sim/partition/world.h"

constexpr int RECORDS_MAX = 3; /* of a batch */
#define UNKNOWN_ENTRY                                                                              \
    ((struct entry){UNKNOWN, .header.producer_id = -1, .timestamp = -1, .may_lack = true})

/* --- Entries --- */

int64_t history_end(const struct cluster *c)
{
    return (int64_t)c->history.count;
}

struct record_iter records_of(struct slice batch)
{
    return record_iter(slice_of(batch.data + BATCH_HEADER_SIZE, batch.size - BATCH_HEADER_SIZE));
}

static int32_t number_of(struct slice bytes)
{
    int32_t number = -1;
    if (bytes.size == sizeof(number))
        memcpy(&number, bytes.data, sizeof(number));
    return number;
}

struct entry entry_of(struct slice batch, const struct batch_header *h, const struct record *r)
{
    struct control_record marker;
    struct entry e = {RECORD, *h, .timestamp = record_timestamp(h, r)};
    if (batch_is_control(h) && batch_control_decode(batch, &marker) == 0) {
        e.kind = marker.type == CONTROL_ABORT ? ABORT : COMMIT;
    } else {
        e.key = number_of(r->key);
        e.value = number_of(r->value);
    }
    return e;
}

bool entry_is_marker(const struct entry *e)
{
    return e->kind >= COMMIT;
}

bool history_has(const struct cluster *c, struct slice batch, const struct batch_header *h)
{
    struct record_iter it = records_of(batch);
    struct record r;
    if (!batch_crc_matches(batch) || batch_last_offset(h) >= history_end(c))
        return false;
    const struct entry *last = &c->history.items[batch_last_offset(h)];
    if (last->kind == UNKNOWN)
        return true;
    if (last->header.base_offset != h->base_offset || last->header.producer_id != h->producer_id ||
        last->header.leader_epoch != h->leader_epoch)
        return false;
    while (c->w->plan.compacts && record_next(&it, &r) > 0) {
        struct entry e = entry_of(batch, h, &r), *t = &c->history.items[h->base_offset];
        t += r.offset_delta;
        if (t->kind != UNKNOWN && (t->kind != e.kind || t->timestamp != e.timestamp ||
                                   t->key != e.key || t->value != e.value))
            return false;
    }
    return c->w->plan.compacts || last->header.crc == h->crc;
}

enum fate fate_of(const struct cluster *c, int64_t offset)
{
    const struct entry *e = &c->history.items[offset];
    if (!batch_is_transactional(&e->header))
        return COMMITTED;
    for (const struct entry *t = e; t < c->history.items + c->history.count; t++) {
        if (t->kind == UNKNOWN || e->marker_lost)
            return EITHER;
        if (t->header.producer_id == e->header.producer_id && entry_is_marker(t))
            return t->kind == ABORT ? ABORTED : COMMITTED;
    }
    return OPEN;
}

/* --- Learning --- */

/* The first batch on the node's disk that ends at or after `offset`. */
static bool batch_at(struct node *node, int64_t offset, struct buffer *bytes,
                     struct batch_header *h)
{
    offset = MAX(offset, log_start_offset(node->p->log));
    buffer_clear(bytes);
    return offset < log_end_offset(node->p->log) &&
           node_read(node, &(struct tier_wish){offset, READ_TO_LOG_END, .bytes_max = 1}, -1,
                     &(struct partition_read){0}, bytes) == ERR_NONE &&
           batch_header_decode(buffer_slice(bytes), h) == 0;
}

/* Whether the leader's records may be those of another cluster, which it has not seen committed. */
static bool copies(const struct node *node)
{
    const struct partition_mirroring *m = &node->p->state.mirror;
    return partition_is_mirrored(node->p) || (m->own_epoch > 0 && m->end_offset < 0);
}

static bool has_epoch(const struct cluster *c, int64_t offset, int32_t epoch)
{
    return offset < history_end(c) && c->history.items[offset].header.leader_epoch == epoch;
}

/* An offset that the leader has no record for. `next` is the batch that ends at or after it. */
static struct entry missing_entry(struct node *node, int64_t offset,
                                  const struct batch_header *next)
{
    struct cluster *c = node->c, *source = &c->w->clusters[c == &c->w->clusters[0]];
    struct entry e = UNKNOWN_ENTRY;
    if (!copies(node) && c->cut_epoch < 0 && !c->w->plan.mirrors)
        fail(c->w, "%s leads, and lacks offset %lld", node->name, (long long)offset);
    /* An epoch and an offset name one history up to there. */
    if (copies(node) && offset >= log_start_offset(node->p->log) &&
        (has_epoch(source, offset, next->leader_epoch) ||
         has_epoch(source, batch_last_offset(next), next->leader_epoch))) {
        e = source->history.items[offset];
        e.replaced = compaction_may_replace(source, offset);
        /* After a failover before its marker, a later commit of its producer is not for it. */
        e.marker_lost |= e.kind == RECORD && fate_of(source, offset) == ABORTED;
    }
    e.may_lack = e.never_copied = true;
    return e;
}

/* A DeleteRecords that only this leader has carried out may have come before the uploads. */
static void hole_forget(struct node *node)
{
    struct cluster *c = node->c;
    int64_t start = log_start_offset(node->p->log);
    if (!partition_tier_has_records(node->p) || start > c->w->deleted_offset)
        return;
    for (int64_t at = head_of(c).end_offset; at > 0 && at < MIN(start, history_end(c)); at++)
        c->history.items[at] = UNKNOWN_ENTRY;
    /* If it has deleted all its records, no batch tells how far they were committed. */
    for (int64_t at = history_end(c); start == log_end_offset(node->p->log) && at < start; at++)
        vec_push(&c->history, missing_entry(node, at, &(struct batch_header){0}));
}

void history_learn(struct node *node)
{
    struct cluster *c = node->c;
    struct buffer bytes = {0};
    struct batch_header h;
    struct record r;
    if (node->p->role != PARTITION_LEADER || partition_leader_epoch(node->p) != c->epoch)
        return;
    hole_forget(node);
    while (history_end(c) < node->p->high_watermark && batch_at(node, history_end(c), &bytes, &h) &&
           batch_next_offset(&h) <= node->p->high_watermark) {
        struct record_iter it = records_of(buffer_slice(&bytes));
        bool more = record_next(&it, &r) > 0;
        for (int64_t at = history_end(c); at < batch_next_offset(&h); at++) {
            while (more && h.base_offset + r.offset_delta < at)
                more = record_next(&it, &r) > 0;
            struct entry e = {FILLER, h, h.max_timestamp, .may_lack = true};
            if (more && h.base_offset + r.offset_delta == at)
                e = entry_of(buffer_slice(&bytes), &h, &r);
            else if (at < h.base_offset || !mirror_is_filler(&h) || h.base_timestamp < 0)
                e = missing_entry(node, at, &h);
            /* After an unclean election, a replica may lack what the lost records had replaced. */
            const struct entry *before = at < c->history_end_max ? &c->history.items[at] : nullptr;
            if (c->w->plan.unclean && before != nullptr && before->timestamp == e.timestamp) {
                e.may_lack |= before->may_lack;
                e.replaced |= before->replaced;
                e.marker_lost |= before->marker_lost;
            }
            vec_push(&c->history, e);
        }
    }
    buffer_deinit(&bytes);
}

void history_allow_cut(struct cluster *c)
{
    c->cut_epoch = state_of(c)->leader_epoch;
}

/* A log's epochs ascend. So what the leader has deleted is not what later epochs wrote there. */
static void deleted_forget(struct node *node)
{
    struct cluster *c = node->c;
    int64_t start = log_start_offset(node->p->log);
    int32_t first = start < log_end_offset(node->p->log) ? log_epoch_at(node->p->log, start) : -1;
    for (int64_t at = head_of(c).end_offset; first >= 0 && at < MIN(start, history_end(c)); at++)
        if (c->history.items[at].header.leader_epoch > first)
            c->history.items[at] = UNKNOWN_ENTRY;
}

/* Also where the history does not know the batch's last offset, it may know an earlier one. */
static bool has_other_batch(const struct cluster *c, const struct batch_header *h)
{
    for (int64_t at = h->base_offset; at < MIN(batch_next_offset(h), history_end(c)); at++) {
        const struct entry *e = &c->history.items[at];
        if (e->kind != UNKNOWN &&
            (e->header.base_offset != h->base_offset || e->header.leader_epoch != h->leader_epoch))
            return true;
    }
    return false;
}

/* An unclean leader may have copied a batch by itself, after the source had compacted it. What it
 * did not get is then missing as if it had been the only leader. */
static void thinner_learn(struct node *node, struct slice batch, const struct batch_header *h,
                          int64_t from)
{
    struct cluster *c = node->c, *source = &c->w->clusters[c == &c->w->clusters[0]];
    struct record_iter it = records_of(batch);
    struct record r;
    bool more = record_next(&it, &r) > 0;
    for (int64_t at = MAX(from, log_cleaned_offset(node->p->log)); at < batch_next_offset(h);
         at++) {
        while (more && h->base_offset + r.offset_delta < at)
            more = record_next(&it, &r) > 0;
        struct entry *e = &c->history.items[at];
        if ((more && h->base_offset + r.offset_delta == at) ||
            !has_epoch(source, at, e->header.leader_epoch) || !compaction_may_remove(source, at))
            continue;
        e->may_lack = e->never_copied = true;
        e->replaced |= source->history.items[at].replaced;
    }
}

/* The history ends where the new leader's log ends or differs. */
static void history_cut(struct node *node)
{
    struct cluster *c = node->c;
    struct buffer bytes = {0};
    struct batch_header h = {.base_offset = INT64_MAX};
    int64_t end = MIN(log_start_offset(node->p->log), history_end(c));
    if (c->unclean_step > 0)
        deleted_forget(node);
    while (batch_at(node, end, &bytes, &h) && !has_other_batch(c, &h) &&
           history_has(c, buffer_slice(&bytes), &h)) {
        if (c->w->plan.compacts && c->unclean_step > 0 && copies(node))
            thinner_learn(node, buffer_slice(&bytes), &h, end);
        end = batch_next_offset(&h);
    }
    buffer_deinit(&bytes);
    /* A batch that differs may begin below the leader's start. */
    for (int64_t at = h.base_offset; at < end && end < batch_next_offset(&h); at++)
        c->history.items[at] = UNKNOWN_ENTRY;
    end = MAX(end, MIN(head_of(c).end_offset, log_end_offset(node->p->log)));
    if (end >= history_end(c) || disk_stopped(node->disk))
        return;
    trace(c->w, "%c's history ends at %lld, not %lld", c->name, (long long)end,
          (long long)history_end(c));
    const struct entry *last = &c->history.items[history_end(c) - 1];
    if (!c->w->plan.unclean && !partition_is_mirrored(node->p) &&
        last->header.leader_epoch >= node->p->state.mirror.own_epoch)
        fail(c->w, "%s leads, and lacks records that its cluster has acknowledged", node->name);
    for (int64_t at = 0; c->w->plan.compacts && at < history_end(c); at++)
        (void)compaction_may_remove(c, at); /* it notes what the lost records have replaced */
    if (c->w->plan.compacts && c->unclean_step > 0 && !partition_is_mirrored(node->p))
        compaction_note_loss(c, end);
    c->history_end_max = MAX(c->history_end_max, history_end(c));
    c->history.count = (size_t)end;
    for (int64_t at = 0; at < end; at++)
        c->history.items[at].marker_lost |= fate_of(c, at) == OPEN;
    c->cut_epoch = MAX(c->cut_epoch, c->epoch);
}

void history_lead(struct node *node, bool has_cut)
{
    struct cluster *c = node->c;
    bool agreed = is_asked(node);
    if (disk_stopped(node->disk))
        return;
    node->agreed_epoch = c->epoch = partition_leader_epoch(node->p);
    COUNT(c->w, elections, 1);
    if (!agreed || (has_cut && copies(node)))
        c->cut_epoch = c->epoch;
    if (!agreed || copies(node))
        history_cut(node);
    if (history_end(c) > log_end_offset(node->p->log) && !disk_stopped(node->disk))
        fail(c->w, "%s leads, and lacks committed records", node->name);
    if (log_end_offset(node->p->log) < head_of(c).end_offset)
        fail(c->w, "%s leads, and ends before the store", node->name);
}

/* --- Producers. They take their sequence numbers from the leader. --- */

static enum error_code append(struct node *node, struct buffer *batch,
                              struct partition_append_result *out)
{
    struct partition_effects fx = {0};
    struct batch_header h;
    CHECK(batch_header_decode(buffer_slice(batch), &h) == 0);
    enum error_code err =
        partition_append(node->p, batch->data, batch->size, &h, -1, node->w->now_ms, out, &fx);
    buffer_deinit(batch);
    return err;
}

enum error_code batch_write(struct node *node, const struct batch_header *h,
                            const struct entry *records, int count,
                            struct partition_append_result *out)
{
    struct batch_builder b;
    struct buffer batch = {0};
    batch_builder_init(&b);
    b.header.attributes |= h->attributes & BATCH_TRANSACTIONAL;
    b.header.producer_id = h->producer_id;
    b.header.producer_epoch = h->producer_id >= 0 ? h->producer_epoch : -1;
    b.header.base_sequence = h->producer_id >= 0 ? h->base_sequence : -1;
    FOR_EACH (e, records, count)
        batch_builder_append(&b, e->timestamp, MAP_KEY(e->key),
                             e->value < 0 ? SLICE_NULL : MAP_KEY(e->value), SLICE(""), 0);
    CHECK(batch_builder_finish(&b, CODEC_NONE, 0, &batch) == 0);
    batch_builder_deinit(&b);
    return append(node, &batch, out);
}

void records_write(struct node *node, const struct log_producer *producer, bool transactional)
{
    struct world *w = node->w;
    struct entry records[RECORDS_MAX];
    struct partition_append_result result;
    struct batch_header h = {.attributes = transactional ? BATCH_TRANSACTIONAL : 0,
                             .producer_id = producer->id,
                             .producer_epoch = producer->epoch,
                             .base_sequence = producer->last_sequence + 1};
    int count = 1 + draw(w, RECORDS_MAX);
    /* An odd value was written after the other cluster had failed over. Offsets that it has skipped
     * are below its mirror end and its start, so they count as old records that it has deleted. */
    bool orphan = node->c != w->active &&
                  topic_mirror_partition(topic_of(w->active), 0).end_offset >= 0 &&
                  log_end_offset(node->p->log) + count > w->active->skipped_end;
    for (int i = 0; i < count; i++) {
        /* A few keys change all the time, for a while. The others hardly ever do. */
        int key = draw(w, 8) == 0 ? draw(w, KEYS) : (int)(w->now_ms / 900 + draw(w, 4)) % KEYS;
        records[i] = (struct entry){
            .timestamp = w->now_ms - count + 1 + i,
            .key = key,
            .value = draw(w, w->plan.tombstones) == 0 ? -1 : 2 * w->values++ + orphan};
    }
    enum error_code err = batch_write(node, &h, records, count, &result);
    if (topic_is_mirrored(node->img->topics[0]) && err == ERR_NONE)
        fail(w, "%s has taken a client's batch into a mirror", node->name);
    if (result.duplicate)
        fail(w, "%s has taken a new batch for a duplicate", node->name);
    if (err == ERR_POLICY_VIOLATION || err == ERR_NOT_ENOUGH_REPLICAS)
        COUNT(w, refusals, 1);
    else if (err != ERR_NOT_LEADER_OR_FOLLOWER)
        node_expect(node, err, "appends a client's batch");
    COUNT(w, writes, err == ERR_NONE);
}

static void marker_write(struct node *node, int64_t producer_id, int16_t epoch)
{
    struct control_record marker = {.type = draw(node->w, 2) == 0 ? CONTROL_COMMIT : CONTROL_ABORT};
    struct buffer batch = {0};
    batch_build_control(&batch, producer_id, epoch, &marker, node->w->now_ms);
    (void)append(node, &batch, &(struct partition_append_result){0});
}

static void producer_see(void *arg, const struct log_producer *p)
{
    struct log_producer *wanted = arg;
    if (p->id == wanted->id)
        *wanted = *p;
}

static struct log_producer producer_find(struct node *node, int64_t id)
{
    struct log_producer producer = {id, .last_sequence = -1, .txn_first_offset = -1};
    log_each_producer(node->p->log, producer_see, &producer);
    return producer;
}

/* A coordinator ends every transaction that it has begun, also if the records were deleted before
 * this leader had them. Those from before a promotion are not this cluster's to end. */
static void transaction_end(struct node *node, int64_t id)
{
    const struct cluster *c = node->c;
    struct log_producer producer = producer_find(node, id);
    int64_t at = history_end(c) - 1, own = MAX(node->p->state.mirror.end_offset, (int64_t)0);
    while (at >= own && c->history.items[at].header.producer_id != id)
        at--;
    if (producer.txn_first_offset >= 0)
        marker_write(node, id, producer.epoch);
    else if (at >= own && history_end(c) == log_end_offset(node->p->log) &&
             at < log_start_offset(node->p->log) && !entry_is_marker(&c->history.items[at]))
        marker_write(node, id, MAX(producer.epoch, c->history.items[at].header.producer_epoch));
}

/* An unclean election may lose a marker whose records only the store has. The transaction then
 * hangs in a mirror, until an operator aborts it at the source. */
static void hanging_abort(struct node *node)
{
    struct node *copy = leader_of(node->w->passive);
    if (copy == nullptr || node != leader_of(node->w->active) ||
        log_end_offset(copy->p->log) != log_end_offset(node->p->log))
        return;
    const struct producers *ps = log_producers(copy->p->log);
    FOR_EACH (txn, ps->txns.items, (ptrdiff_t)ps->txns.count)
        if (txn->last_offset < 0 && txn->first_offset < log_start_offset(node->p->log))
            marker_write(node, txn->producer_id, INT16_MAX - 1);
}

void producers_step(struct node *node)
{
    struct world *w = node->w;
    bool sealed = topic_mirror_state(topic_of(node->c)) == MIRROR_SEALED;
    if (node->p->role != PARTITION_LEADER || draw(w, w->plan.mirrors ? 4 : 2) > 0)
        return;
    int number = draw(w, 20) == 0 ? FIRST_RARE + draw(w, PRODUCERS - FIRST_RARE) : draw(w, 4) - 1;
    bool transactional = number >= FIRST_TXN && number < FIRST_RARE;
    if (w->plan.unclean && w->plan.mirrors && w->now_ms > FAULTS_UNTIL_MS + 40000)
        hanging_abort(node);
    if (w->quiet || sealed) { /* a seal creates a mirror, and so changes the ids */
        int64_t first = draw(w, 2) == 0 ? node->c->first_id : node->c->old_id;
        transaction_end(node, first + FIRST_TXN + draw(w, FIRST_RARE - FIRST_TXN));
        return;
    }
    struct log_producer producer =
        producer_find(node, number < 0 ? -1 : node->c->first_id + number);
    /* As a real producer does, it begins a new epoch if its batches are unknown or may be lost. */
    if (producer.txn_first_offset < 0 &&
        (producer.last_sequence < 0 || producer.epoch < node->c->unclean_step))
        producer = (struct log_producer){producer.id, .txn_first_offset = -1, .last_sequence = -1,
                                         .epoch = (int16_t)((w->now_ms - START_MS) / STEP_MS + 1)};
    if (w->plan.mirrors && draw(w, 10) == 0)
        mirror_write(node);
    else if (producer.txn_first_offset >= 0 && draw(w, 3) == 0)
        marker_write(node, producer.id, producer.epoch);
    else
        records_write(node, &producer, transactional);
}
