/*
 * Transactions in the state machine. This file finds the transactional id, lets txn.c decide, and
 * notes the rows that changed. All transactional ids are kept in memory (struct metadata.txns).
 * Offsets that wait for the end of their transaction are rows of the database only.
 */
#include <stdlib.h>

#include "coord/image/level_history.h"
#include "coord/image/topic_rules.h"
#include "coord/metadata/marker_epochs.h"
#include "coord/metadata/metadata_internal.h"
#include "coord/metadata/txn.h"
#include "proto/base/mutant.h"
#include "proto/wire.h"

static struct txn *find(struct apply *a, struct slice id)
{
    return map_find(&a->m->txns, id);
}

static struct txn_ids txn_ids(struct apply *a)
{
    return (struct txn_ids){&a->m->next_producer_id, level_of(a->m->img) >= LEVEL_EPOCHS_END};
}

static void store(struct apply *a, struct txn *t)
{
    struct buffer bytes = {0};
    txn_check_change(t, txn_ids(a));
    txn_encode(t, &bytes);
    apply_changed(a, (struct change){.kind = CHANGE_TXN,
                                     .key = arena_copy(a->arena, t->id),
                                     .value = arena_copy(a->arena, buffer_slice(&bytes))});
    buffer_deinit(&bytes);
}

static void answer(struct apply *a, const struct txn_answer *answer)
{
    uint8_t *bytes = arena_need(a->arena, 10);
    wire_store(bytes, (uint64_t)answer->producer_id, 8);
    wire_store(bytes + 8, (uint64_t)answer->epoch, 2);
    a->value = slice_of(bytes, 10);
}

/* Stores what txn.c decided. producer_id is the transaction's producer before that decision. */
static enum error_code settle(struct apply *a, struct txn *t, int64_t producer_id,
                              const struct txn_answer *out)
{
    if (out->changed) {
        store(a, t);
        deleted_note_txn(a, t);
    }
    if (out->offsets != TXN_OFFSETS_KEEP) {
        bool commits = out->offsets == TXN_OFFSETS_COMMIT || MUTANT(MUTANT_ABORTED_OFFSETS_COUNT);
        apply_changed(a, (struct change){.kind = CHANGE_TXN_OFFSETS_END,
                                         .number = producer_id,
                                         .offset = !commits            ? TXN_OFFSETS_END_ABORT
                                                   : commits_newest(a) ? TXN_OFFSETS_END_NEWEST
                                                                       : TXN_OFFSETS_END_COMMIT});
        deleted_end_offsets(a);
    }
    if (out->error_code != ERR_NONE && !out->changed)
        return out->error_code;
    answer(a, out);
    return ERR_NONE;
}

static void begin(const struct apply *a, struct txn *t, int64_t now_ms)
{
    bool grows = t->state != TXN_ONGOING && level_of(a->m->img) >= LEVEL_TXN_STARTS;
    txn_begin(t, grows && now_ms <= t->start_ms ? t->start_ms + 1 : now_ms);
}

/* Checks that the sender is still the coordinator. A slot_epoch of 0 means that the sender did not
 * say. */
static enum error_code check_coordinator(struct apply *a, struct slice id, int64_t slot_epoch)
{
    if (slot_epoch == 0 || MUTANT(MUTANT_FORMER_DECIDES))
        return ERR_NONE;
    return check_slot(a, image_slot_of(id), (int32_t)slot_epoch, id);
}

/* EndTxn tells a producer its next id at once, but that id counts only when the markers of the last
 * one are written. Until then the producer has to wait, like one that has its next epoch. */
static bool is_early(const struct apply *a, const struct txn *t, int64_t producer_id)
{
    return t != nullptr && producer_id >= 0 && producer_id == t->next_producer_id &&
           level_of(a->m->img) >= LEVEL_NEXT_ID_WAITS;
}

static void note_producer_ids(struct apply *a, int64_t before)
{
    if (a->m->next_producer_id != before)
        apply_changed(
            a, (struct change){.kind = CHANGE_PRODUCER_IDS, .number = a->m->next_producer_id});
}

enum error_code apply_init_txn_producer(struct apply *a, const struct init_txn_producer *c)
{
    int64_t ids_before = a->m->next_producer_id;
    struct txn *t = find(a, c->transactional_id);
    if (c->transactional_id.size == 0)
        return ERR_INVALID_REQUEST;
    enum error_code err = check_coordinator(a, c->transactional_id, c->slot_epoch);
    if (err != ERR_NONE)
        return err;
    if (is_early(a, t, c->producer_id))
        return ERR_CONCURRENT_TRANSACTIONS;
    bool fresh = t == nullptr;
    if (fresh)
        t = txn_new(c->transactional_id);
    struct txn_init in = {.timeout_ms = c->timeout_ms,
                          .producer_id = c->producer_id,
                          .epoch = c->epoch,
                          .now_ms = c->now_ms,
                          .spares = level_of(a->m->img) >= LEVEL_OWN_ABORTS};
    struct txn_answer out = {0};
    int64_t producer_id = t->producer_id;
    txn_init_producer(t, &in, txn_ids(a), &out);
    note_producer_ids(a, ids_before);
    err = settle(a, t, producer_id, &out);
    if (fresh && err == ERR_NONE)
        map_put(&a->m->txns, t->id, t);
    else if (fresh)
        txn_free(t);
    return err;
}

/* Finds the transaction and checks that this producer may write in it now. */
static enum error_code find_for(struct apply *a, const struct command_txn_producer *producer,
                                struct txn **t)
{
    *t = find(a, producer->transactional_id);
    if (*t == nullptr)
        return ERR_INVALID_PRODUCER_ID_MAPPING;
    if (is_early(a, *t, producer->producer_id))
        return ERR_CONCURRENT_TRANSACTIONS;
    return txn_check(*t, (struct txn_producer){producer->producer_id, producer->epoch});
}

static struct txn_partition partition_of(const struct command_txn_partition *p)
{
    return (struct txn_partition){p->topic_id, p->partition};
}

static void verify(struct apply *a, const struct txn *t, const struct add_to_txn *c)
{
    size_t size = 2 * (size_t)MAX(c->partitions_count, 0);
    uint8_t *bytes = arena_need(a->arena, size + 1);
    for (int32_t i = 0; i < c->partitions_count; i++) {
        bool has = txn_has_partition(t, partition_of(&c->partitions[i]));
        wire_store(bytes + 2 * (size_t)i, has ? ERR_NONE : ERR_TRANSACTION_ABORTABLE, 2);
    }
    a->value = slice_of(bytes, size);
}

static bool is_sealed(const struct apply *a, struct uuid topic_id)
{
    return topic_kind_of(image_find_topic_by_id(a->m->img, topic_id)) == TOPIC_SEALED;
}

/* A transaction that has a sealed topic may go on, so that it can end. Others have to wait. */
static bool may_add_sealed(const struct apply *a, const struct txn *t)
{
    FOR_EACH (p, t->partitions.items, (ptrdiff_t)t->partitions.count)
        if (t->state == TXN_ONGOING && is_sealed(a, p->topic_id))
            return true;
    return false;
}

enum error_code apply_add_to_txn(struct apply *a, const struct add_to_txn *c)
{
    struct txn *t;
    enum error_code err = check_coordinator(a, c->producer.transactional_id, c->slot_epoch);
    if (err == ERR_NONE)
        err = find_for(a, &c->producer, &t);
    if (err != ERR_NONE)
        return err;
    if (c->verify_only) {
        verify(a, t, c);
        return ERR_NONE;
    }
    FOR_EACH (p, c->partitions, c->partitions_count) {
        const struct image_topic *topic = image_find_topic_by_id(a->m->img, p->topic_id);
        if (topic == nullptr || image_find_partition(topic, p->partition) == nullptr)
            return ERR_UNKNOWN_TOPIC_OR_PARTITION;
        if (topic_kind_of(topic) == TOPIC_MIRRORED && level_of(a->m->img) < LEVEL_COPIES_IN_TXNS)
            return ERR_POLICY_VIOLATION;
        err = topic_allows(topic_kind_of(topic), TOPIC_ADD_TO_TXN, nullptr);
        if (err != ERR_NONE && !(is_sealed(a, topic->id) && may_add_sealed(a, t)))
            return err;
    }
    bool changed = t->state != TXN_ONGOING;
    int64_t stored_ms = t->updated_ms;
    begin(a, t, c->now_ms);
    FOR_EACH (p, c->partitions, c->partitions_count)
        changed = txn_add_partition(t, partition_of(p)) || changed;
    if (!slice_is_null(c->group))
        changed = txn_add_group(t, c->group) || changed;
    if (changed)
        store(a, t);
    else
        t->updated_ms = stored_ms; /* a node that loads the row must have the same state */
    return ERR_NONE;
}

static void put_pending(struct apply *a, const struct commit_txn_offsets *c)
{
    bool in_order = level_of(a->m->img) >= LEVEL_OFFSETS_IN_ORDER;
    FOR_EACH (row, c->commit.offsets, c->commit.offsets_count) {
        if (commit_is_late(a, row))
            continue;
        apply_changed(a, (struct change){.kind = CHANGE_TXN_OFFSET,
                                         .number = c->producer.producer_id,
                                         .key = c->commit.group,
                                         .topic = row->topic,
                                         .partition = row->partition,
                                         .offset = row->offset,
                                         .leader_epoch = row->leader_epoch,
                                         .value = row->metadata,
                                         .commit_time_ms = row->commit_time_ms,
                                         .in_order = in_order,
                                         .expire_time_ms = row->expire_time_ms});
    }
}

enum error_code apply_commit_txn_offsets(struct apply *a, const struct commit_txn_offsets *c)
{
    struct txn *t;
    enum error_code err = check_slot(a, c->commit.slot, c->commit.slot_epoch, c->commit.group);
    if (err == ERR_NONE)
        err = find_for(a, &c->producer, &t);
    if (err == ERR_NONE)
        err = check_offsets(a, &c->commit);
    if (err != ERR_NONE)
        return err;
    bool has = txn_has_group(t, c->commit.group);
    if (!has && !c->add)
        return ERR_INVALID_TXN_STATE;
    if (!has) {
        begin(a, t, c->now_ms);
        txn_add_group(t, c->commit.group);
        store(a, t);
    }
    put_pending(a, c);
    return ERR_NONE;
}

enum error_code apply_end_txn(struct apply *a, const struct end_txn *c)
{
    int64_t ids_before = a->m->next_producer_id;
    enum error_code err = check_coordinator(a, c->producer.transactional_id, c->slot_epoch);
    if (err != ERR_NONE)
        return err;
    struct txn *t = find(a, c->producer.transactional_id);
    if (t == nullptr)
        return ERR_INVALID_PRODUCER_ID_MAPPING;
    if (is_early(a, t, c->producer.producer_id))
        return ERR_CONCURRENT_TRANSACTIONS;
    struct txn_end in = {.producer = {c->producer.producer_id, c->producer.epoch},
                         .commit = c->commit,
                         .version = c->version,
                         .now_ms = c->now_ms};
    struct txn_answer out = {0};
    txn_end(t, &in, txn_ids(a), &out);
    note_producer_ids(a, ids_before);
    return settle(a, t, c->producer.producer_id, &out);
}

enum error_code apply_time_out_txn(struct apply *a, const struct time_out_txn *c)
{
    struct txn *t = find(a, c->transactional_id);
    if (t == nullptr)
        return ERR_INVALID_PRODUCER_ID_MAPPING;
    struct txn_answer out = {0};
    int64_t producer_id = t->producer_id, ids_before = a->m->next_producer_id;
    txn_time_out(t, c->start_ms, c->now_ms, txn_ids(a), &out);
    note_producer_ids(a, ids_before);
    return settle(a, t, producer_id, &out);
}

enum error_code apply_complete_txn(struct apply *a, const struct complete_txn *c)
{
    int64_t ids_before = a->m->next_producer_id;
    enum error_code err = check_coordinator(a, c->producer.transactional_id, c->slot_epoch);
    if (err != ERR_NONE)
        return err;
    struct txn *t = find(a, c->producer.transactional_id);
    if (t == nullptr)
        return ERR_INVALID_PRODUCER_ID_MAPPING;
    if (c->start_ms != 0 && c->start_ms != t->start_ms)
        return ERR_INVALID_TXN_STATE;
    struct txn_answer out = {0};
    txn_complete(t, (struct txn_producer){c->producer.producer_id, c->producer.epoch}, c->now_ms,
                 txn_ids(a), &out);
    note_producer_ids(a, ids_before);
    return settle(a, t, c->producer.producer_id, &out);
}

enum error_code apply_forget_txn(struct apply *a, const struct forget_txn *c)
{
    struct txn *t = find(a, c->transactional_id);
    if (t == nullptr)
        return ERR_INVALID_PRODUCER_ID_MAPPING;
    if (t->state == TXN_ONGOING || txn_is_ending(t->state) || t->updated_ms != c->updated_ms)
        return ERR_INVALID_TXN_STATE;
    apply_changed(a, (struct change){.kind = CHANGE_TXN, .key = c->transactional_id});
    map_remove(&a->m->txns, c->transactional_id);
    txn_free(t);
    return ERR_NONE;
}

/* `used` has the producer ids of all transactional ids. Two must never share one, because pending
 * offsets and markers name only that. */
static bool import_one(struct apply *a, const struct import_txns *c,
                       const struct command_imported_txn *in, struct map *used)
{
    const struct command_txn_producer *p = &in->producer;
    const struct txn *old = find(a, p->transactional_id);
    if (p->transactional_id.size == 0 || p->producer_id < 0 || p->epoch < 0 ||
        p->epoch == INT16_MAX || in->timeout_ms <= 0)
        return false;
    if (old != nullptr &&
        (old->state == TXN_ONGOING || txn_is_ending(old->state) ||
         old->previous_producer_id == p->producer_id ||
         (old->producer_id == p->producer_id ? old->epoch >= p->epoch : !c->replaces)))
        return false;
    struct txn *t = txn_new(p->transactional_id);
    bool shared = map_put(used, MAP_KEY(p->producer_id), used) != nullptr &&
                  (old == nullptr || old->producer_id != p->producer_id);
    t->producer_id = shared ? a->m->next_producer_id++ : p->producer_id;
    t->epoch = shared ? 0 : p->epoch;
    t->timeout_ms = in->timeout_ms;
    t->updated_ms = c->time_ms;
    store(a, t);
    txn_free(map_remove(&a->m->txns, t->id));
    map_put(&a->m->txns, t->id, t);
    return true;
}

/* A leader refuses a marker with a lower coordinator epoch than the producer's last one. */
static void slots_raise(struct apply *a, int32_t coordinator_epoch)
{
    static const struct marker_epochs NONE_LOST;
    int32_t epoch = coordinator_epoch / marker_epoch(&NONE_LOST, 0, 1) + 1;
    for (int slot = 0; slot < COORDINATOR_SLOTS; slot++) {
        if (a->m->img->slots[slot].epoch >= epoch)
            continue;
        apply_image(a)->slots[slot].epoch = epoch;
        apply_changed(a, (struct change){.kind = CHANGE_SLOT, .number = slot});
    }
}

enum error_code apply_import_txns(struct apply *a, const struct import_txns *c)
{
    int64_t taken = 0, ids_before = a->m->next_producer_id;
    struct map used = {0};
    MAP_FOR_EACH (entry, &a->m->txns)
        map_put(&used, MAP_KEY(((const struct txn *)entry->value)->producer_id), &used);
    FOR_EACH (in, c->txns, c->txns_count)
        taken += import_one(a, c, in, &used);
    map_deinit(&used);
    note_producer_ids(a, ids_before);
    if (c->coordinator_epoch >= 0)
        slots_raise(a, c->coordinator_epoch);
    apply_answer_int64(a, taken);
    return ERR_NONE;
}

void metadata_txns_free(struct metadata *m)
{
    MAP_FOR_EACH (entry, &m->txns)
        txn_free(entry->value);
    map_deinit(&m->txns);
}

void metadata_load_txn(struct metadata *m, struct slice id, struct slice value)
{
    struct txn *t;
    CHECK(txn_decode(id, value, &t) == 0);
    txn_free(map_put(&m->txns, t->id, t));
}

static int by_id(const void *a, const void *b)
{
    const struct txn *const *x = a, *const *y = b;
    return slice_compare((*x)->id, (*y)->id);
}

void metadata_txns_digest(const struct metadata *m, struct wire_writer *w)
{
    VEC(const struct txn *) all = {0};
    MAP_FOR_EACH (entry, &m->txns)
        vec_push(&all, entry->value);
    vec_sort(&all, by_id);
    FOR_EACH (t, all.items, (ptrdiff_t)all.count) {
        wire_put_bytes(w, true, true, (*t)->id);
        txn_encode(*t, w->out);
    }
    vec_deinit(&all);
}

bool metadata_txn_is_ending(const struct metadata *m, struct slice id)
{
    const struct txn *t = map_find(&m->txns, id);
    return t != nullptr && txn_is_ending(t->state);
}
