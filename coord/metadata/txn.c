/*
 * The states of a transactional id, which txn.h draws.
 *
 * A transaction writes to partitions on several brokers, and must be visible in all of them or in
 * none. That needs one place where its outcome is decided: the step to PREPARE_COMMIT or
 * PREPARE_ABORT, in the metadata log. The markers in the partitions only publish that decision.
 * Kafka keeps it in a topic, and the transaction's offsets in another one. Here both are rows of
 * one state machine, so the offsets take effect in the same command, and need no marker.
 *
 * The usual path. A partition joins the transaction before its first batch is appended, so the
 * state names every partition that needs a marker. The producer ends the transaction, which fixes
 * the outcome. The coordinator sends the markers until each is below its partition's high
 * watermark, and then completes the transaction. Only then may the next one begin, because a marker
 * ends whatever its producer has open in a partition.
 *
 * What can go wrong:
 *
 * - The coordinator dies between the decision and the last marker. The next one finds PREPARE_x in
 *   the metadata, and sends all markers again. A marker of the former coordinator may still arrive,
 *   and could end the next transaction. So markers carry an epoch, too (marker_epochs.h).
 * - The producer dies. Its transaction would block read_committed consumers for ever. So it is
 *   aborted after its timeout, or when a new producer takes the id.
 * - That producer was only slow. Such an abort raises the epoch, so the metadata refuses its
 *   requests, and each partition that has the marker refuses its batches.
 * - An answer is lost, and the producer asks again with an epoch that its own request has raised.
 *   It must not be fenced by itself. So the last epoch and the previous producer id are kept.
 *
 * Nodes of different versions apply the same commands. So a changed rule depends on the cluster's
 * level or on a field of the command, and the old rule stays beside it.
 */
#include "coord/metadata/txn.h"

#include <stdlib.h>

#include "coord/image/image_mirrors.h"
#include "proto/base/mutant.h"
#include "proto/base/search.h"
#include "proto/wire.h"

constexpr int EPOCH_LAST =
    INT16_MAX - 1; /* the last epoch of a producer; the next is for markers */
constexpr int TXN_FORMAT = 0;

static struct slice copy_of(struct slice s)
{
    uint8_t *bytes = mem_alloc(s.size + 1);
    if (s.size > 0)
        memcpy(bytes, s.data, s.size);
    return slice_of(bytes, s.size);
}

struct txn *txn_new(struct slice id)
{
    struct txn *t = mem_zalloc(sizeof(*t));
    t->id = copy_of(id);
    t->producer_id = t->previous_producer_id = t->next_producer_id = -1;
    t->start_ms = -1;
    t->epoch = t->last_epoch = -1;
    t->version = 1;
    return t;
}

static void members_clear(struct txn *t)
{
    FOR_EACH (group, t->groups.items, (ptrdiff_t)t->groups.count)
        free((void *)(uintptr_t)group->data);
    vec_clear(&t->groups);
    vec_clear(&t->partitions);
}

void txn_free(struct txn *t)
{
    if (t == nullptr)
        return;
    members_clear(t);
    vec_deinit(&t->groups);
    vec_deinit(&t->partitions);
    free((void *)(uintptr_t)t->id.data);
    free(t);
}

/* --- Stored --- */

void txn_encode(const struct txn *t, struct buffer *out)
{
    struct wire_writer w;
    wire_writer_init(&w, out);
    wire_put_i8(&w, TXN_FORMAT);
    wire_put_i8(&w, (int8_t)t->state);
    wire_put_i8(&w, t->version);
    wire_put_i64(&w, t->producer_id);
    wire_put_i64(&w, t->previous_producer_id);
    wire_put_i64(&w, t->next_producer_id);
    wire_put_i16(&w, t->epoch);
    wire_put_i16(&w, t->last_epoch);
    wire_put_i32(&w, t->timeout_ms);
    wire_put_i64(&w, t->start_ms);
    wire_put_i64(&w, t->updated_ms);
    wire_put_count(&w, true, false, (int32_t)t->partitions.count);
    FOR_EACH (p, t->partitions.items, (ptrdiff_t)t->partitions.count) {
        wire_put_uuid(&w, p->topic_id);
        wire_put_i32(&w, p->partition);
    }
    wire_put_count(&w, true, false, (int32_t)t->groups.count);
    FOR_EACH (group, t->groups.items, (ptrdiff_t)t->groups.count)
        wire_put_bytes(&w, true, false, *group);
    wire_put_uvarint(&w, 0);
    wire_writer_deinit(&w);
}

static void members_decode(struct txn *t, struct wire_reader *r)
{
    uint32_t count = wire_get_uvarint(r);
    for (uint32_t i = 1; i < count && r->err == 0; i++) {
        struct txn_partition p = {.topic_id = wire_get_uuid(r)};
        p.partition = wire_get_i32(r);
        vec_push(&t->partitions, p);
    }
    count = wire_get_uvarint(r);
    for (uint32_t i = 1; i < count && r->err == 0; i++) {
        struct slice group = wire_get_bytes(r, true, false);
        if (r->err == 0)
            vec_push(&t->groups, copy_of(group));
    }
}

int txn_decode(struct slice id, struct slice bytes, struct txn **out)
{
    struct wire_reader r;
    struct txn *t = txn_new(id);
    *out = nullptr;
    wire_reader_init(&r, bytes, nullptr);
    int8_t format = wire_get_i8(&r);
    int8_t state = wire_get_i8(&r);
    t->version = wire_get_i8(&r);
    t->producer_id = wire_get_i64(&r);
    t->previous_producer_id = wire_get_i64(&r);
    t->next_producer_id = wire_get_i64(&r);
    t->epoch = wire_get_i16(&r);
    t->last_epoch = wire_get_i16(&r);
    t->timeout_ms = wire_get_i32(&r);
    t->start_ms = wire_get_i64(&r);
    t->updated_ms = wire_get_i64(&r);
    members_decode(t, &r);
    wire_skip_tags(&r);
    if (format != TXN_FORMAT || state < TXN_EMPTY || state > TXN_COMPLETE_ABORT)
        wire_fail(&r, -EBADMSG);
    if (r.err != 0) {
        txn_free(t);
        return -EBADMSG;
    }
    t->state = (enum txn_state)state;
    t->is_unchecked = !txn_invariant(t);
    *out = t;
    return 0;
}

const char *txn_state_name(enum txn_state state)
{
    static const char *const names[] = {"Empty",        "Ongoing",        "PrepareCommit",
                                        "PrepareAbort", "CompleteCommit", "CompleteAbort"};
    return names[state];
}

#define FROM(state) (1u << (state))
#define FROM_IDLE   (FROM(TXN_EMPTY) | FROM(TXN_COMPLETE_COMMIT) | FROM(TXN_COMPLETE_ABORT))

/* Every change of the state passes here. So an outcome that is fixed cannot change, and nothing
 * begins before its markers are written. A client may abort a transaction that has not begun. */
static void move_to(struct txn *t, enum txn_state state)
{
    static const unsigned ALLOWED[] = {[TXN_EMPTY] = FROM_IDLE,
                                       [TXN_ONGOING] = FROM_IDLE,
                                       [TXN_PREPARE_COMMIT] = FROM(TXN_ONGOING),
                                       [TXN_PREPARE_ABORT] = FROM(TXN_ONGOING) | FROM_IDLE,
                                       [TXN_COMPLETE_COMMIT] = FROM(TXN_PREPARE_COMMIT),
                                       [TXN_COMPLETE_ABORT] = FROM(TXN_PREPARE_ABORT)};
    CHECK((ALLOWED[state] & FROM(t->state)) != 0);
    t->state = state;
}

/* --- Producers --- */

static bool epoch_is_last(int16_t epoch)
{
    return epoch >= EPOCH_LAST;
}

/* True for an epoch that no producer may have. Below LEVEL_EPOCHS_END, epochs could be raised
 * beyond the largest number and became negative. -1 means none. */
static bool epoch_is_void(int16_t epoch)
{
    return epoch > EPOCH_LAST || epoch < -1;
}

static int64_t id_take(struct txn_ids ids)
{
    return (*ids.next)++;
}

struct txn_marker txn_marker(const struct txn *t)
{
    if (t->epoch < 0)
        return (struct txn_marker){INT16_MAX, 1};
    return (struct txn_marker){t->epoch, t->epoch > t->last_epoch ? t->version : 1};
}

static void refuse_txn(struct txn_answer *out, enum error_code err)
{
    out->error_code = err;
    out->producer_id = -1;
    out->epoch = -1;
}

static void answer_producer(const struct txn *t, struct txn_answer *out)
{
    bool moves = t->next_producer_id >= 0;
    out->producer_id = moves ? t->next_producer_id : t->producer_id;
    out->epoch = moves ? 0 : t->epoch;
}

/* Raises the epoch. The producer id stays, because the markers of the transaction need it. */
static void raise_epoch(struct txn *t, struct txn_ids ids)
{
    bool last = ids.renews && !MUTANT(MUTANT_EPOCHS_OVERFLOW) &&
                (epoch_is_last(t->epoch) || epoch_is_void(t->epoch));
    if (last && t->next_producer_id < 0)
        t->next_producer_id = id_take(ids);
    t->last_epoch = t->epoch;
    t->epoch = last ? INT16_MAX : (int16_t)(t->epoch + 1);
}

/* After this step the outcome is fixed. `bump`: the markers get the next epoch, which no producer
 * has yet. */
static void prepare(struct txn *t, bool commit, bool bump, int64_t now_ms, struct txn_ids ids,
                    struct txn_answer *out)
{
    t->version = bump ? 2 : 1;
    if (bump)
        raise_epoch(t, ids);
    move_to(t, commit ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT);
    t->updated_ms = now_ms;
    out->changed = true;
    out->offsets = commit ? TXN_OFFSETS_COMMIT : TXN_OFFSETS_DROP;
}

static bool may_continue(const struct txn *t, const struct txn_init *in)
{
    return in->producer_id < 0 || t->epoch < 0 || in->producer_id == t->producer_id ||
           (in->producer_id == t->previous_producer_id && epoch_is_last(in->epoch));
}

static bool is_present(const struct txn *t, const struct txn_init *in, struct txn_ids ids)
{
    return in->epoch == t->epoch && (in->producer_id == t->producer_id || !ids.renews);
}

/* An id from a mirror's source, or from before the first mirror. Another producer may have it too,
 * and logs may know it with epochs of another cluster. */
static bool id_is_foreign(const struct txn *t, struct txn_ids ids)
{
    return t->producer_id >> PRODUCER_RANGE_BITS != *ids.next >> PRODUCER_RANGE_BITS;
}

/* Gives the producer a new id, because the old one is foreign or has no epochs left. `last_epoch`
 * is the epoch of the old id whose producer may ask again. */
static void rotate(struct txn *t, int16_t last_epoch, struct txn_ids ids)
{
    t->previous_producer_id = t->producer_id;
    t->producer_id = id_take(ids);
    t->last_epoch = last_epoch;
    t->epoch = 0;
}

static enum error_code bump_for(struct txn *t, const struct txn_init *in, struct txn_ids ids)
{
    bool expects = in->producer_id >= 0;
    bool current = !expects || t->epoch < 0 || is_present(t, in, ids);
    int16_t last_epoch = (int16_t)(expects ? in->epoch : -1);
    /* A producer may ask again because it did not get the answer. Only that producer knows the
     * previous epoch. If another producer came in between, the previous epoch was forgotten. */
    if (!current && in->epoch != t->last_epoch)
        return ERR_PRODUCER_FENCED;
    if (t->producer_id < 0)
        t->producer_id = id_take(ids);
    if ((current && epoch_is_last(t->epoch)) || (ids.renews && epoch_is_void(t->epoch)) ||
        (!expects && id_is_foreign(t, ids))) {
        rotate(t, last_epoch, ids);
    } else if (current) {
        t->last_epoch = (int16_t)(expects ? t->epoch : -1);
        t->epoch++;
    }
    return ERR_NONE;
}

void txn_init_producer(struct txn *t, const struct txn_init *in, struct txn_ids ids,
                       struct txn_answer *out)
{
    if (!may_continue(t, in)) {
        refuse_txn(out, ERR_PRODUCER_FENCED);
        return;
    }
    if (txn_is_ending(t->state)) {
        refuse_txn(out, ERR_CONCURRENT_TRANSACTIONS);
        return;
    }
    if (t->state == TXN_ONGOING && in->producer_id >= 0 && !is_present(t, in, ids)) {
        refuse_txn(out, ERR_PRODUCER_FENCED);
        return;
    }
    if (t->state == TXN_ONGOING) {
        prepare(t, false, true, in->now_ms, ids, out);
        if (!in->spares || in->producer_id < 0)
            t->last_epoch = -1; /* fence the producer that has it */
        refuse_txn(out, ERR_CONCURRENT_TRANSACTIONS);
        return;
    }
    enum error_code err = bump_for(t, in, ids);
    if (err != ERR_NONE) {
        refuse_txn(out, err);
        return;
    }
    move_to(t, TXN_EMPTY);
    t->version = 1;
    t->timeout_ms = in->timeout_ms;
    t->start_ms = -1;
    t->updated_ms = in->now_ms;
    members_clear(t);
    out->changed = true;
    answer_producer(t, out);
}

/* --- Within a transaction --- */

enum error_code txn_check(const struct txn *t, struct txn_producer producer)
{
    if (t->producer_id != producer.id)
        return ERR_INVALID_PRODUCER_ID_MAPPING;
    if (t->epoch != producer.epoch)
        return ERR_PRODUCER_FENCED;
    return txn_is_ending(t->state) ? ERR_CONCURRENT_TRANSACTIONS : ERR_NONE;
}

static int partition_compare(struct txn_partition a, struct txn_partition b)
{
    int order = memcmp(a.topic_id.bytes, b.topic_id.bytes, sizeof(a.topic_id.bytes));
    return order != 0 ? order : (a.partition > b.partition) - (a.partition < b.partition);
}

/* The position of the first partition that is not smaller. */
static size_t partition_place(const struct txn *t, struct txn_partition partition)
{
    return SEARCH(i, t->partitions.count, partition_compare(t->partitions.items[i], partition) < 0);
}

static bool partition_is_at(const struct txn *t, size_t at, struct txn_partition partition)
{
    return at < t->partitions.count && partition_compare(t->partitions.items[at], partition) == 0;
}

bool txn_has_partition(const struct txn *t, struct txn_partition partition)
{
    return t->state == TXN_ONGOING && partition_is_at(t, partition_place(t, partition), partition);
}

bool txn_has_group(const struct txn *t, struct slice group)
{
    FOR_EACH (one, t->groups.items, (ptrdiff_t)t->groups.count)
        if (slice_equal(*one, group))
            return t->state == TXN_ONGOING;
    return false;
}

void txn_begin(struct txn *t, int64_t now_ms)
{
    t->updated_ms = now_ms;
    if (t->state == TXN_ONGOING)
        return;
    members_clear(t);
    move_to(t, TXN_ONGOING);
    t->start_ms = now_ms;
}

bool txn_add_partition(struct txn *t, struct txn_partition partition)
{
    size_t at = partition_place(t, partition);
    if (partition_is_at(t, at, partition) ||
        (t->partitions.count > 0 && MUTANT(MUTANT_FIRST_PARTITION_ENDS)))
        return false;
    vec_push(&t->partitions, partition);
    memmove(t->partitions.items + at + 1, t->partitions.items + at,
            (t->partitions.count - 1 - at) * sizeof(partition));
    t->partitions.items[at] = partition;
    return true;
}

bool txn_add_group(struct txn *t, struct slice group)
{
    FOR_EACH (one, t->groups.items, (ptrdiff_t)t->groups.count)
        if (slice_equal(*one, group))
            return false;
    vec_push(&t->groups, copy_of(group));
    return true;
}

/* --- The end --- */

/* True when this request repeats the last one, because the client did not get the answer. */
static bool is_repeat(const struct txn *t, const struct txn_end *in, struct txn_ids ids)
{
    if (in->version < 2 || t->version < 2 || t->state == TXN_EMPTY)
        return false;
    if (t->producer_id == in->producer.id)
        return t->epoch == in->producer.epoch + 1;
    return t->previous_producer_id == in->producer.id && t->epoch == 0 &&
           (in->producer.epoch == EPOCH_LAST ||
            (ids.renews && in->producer.epoch == t->last_epoch));
}

static bool ended_as(const struct txn *t, bool commit)
{
    return t->state == (commit ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT) ||
           t->state == (commit ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT);
}

/* Ends the open transaction. From transactions version 2 on, the client's next one has the next
 * epoch. */
static void end_open(struct txn *t, const struct txn_end *in, struct txn_ids ids,
                     struct txn_answer *out)
{
    bool bump = in->version >= 2 && !MUTANT(MUTANT_NO_EPOCH_A_TXN);
    if (bump && epoch_is_last(t->epoch))
        t->next_producer_id = id_take(ids);
    prepare(t, in->commit, bump, in->now_ms, ids, out);
    answer_producer(t, out);
}

/* A state that was stored below LEVEL_EPOCHS_END may lack the next producer id. If the end of the
 * transaction did not raise the epoch, the producer keeps its id. */
static bool lacks_id(const struct txn *t, struct txn_ids ids)
{
    return ids.renews && t->next_producer_id < 0 && t->version >= 2 && epoch_is_void(t->epoch) &&
           !MUTANT(MUTANT_EPOCHS_OVERFLOW);
}

static void complete(struct txn *t, int64_t now_ms, struct txn_ids ids)
{
    move_to(t, t->state == TXN_PREPARE_COMMIT ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT);
    t->updated_ms = now_ms;
    members_clear(t);
    if (lacks_id(t, ids))
        t->next_producer_id = id_take(ids);
    if (t->next_producer_id < 0)
        return;
    t->previous_producer_id = t->producer_id;
    t->producer_id = t->next_producer_id;
    t->next_producer_id = -1;
    t->last_epoch = ids.renews ? t->last_epoch : t->epoch;
    t->epoch = 0;
}

/* Nothing was written in this transaction, so there are no markers to wait for. */
static void abort_nothing(struct txn *t, const struct txn_end *in, struct txn_ids ids,
                          struct txn_answer *out)
{
    end_open(t, in, ids, out);
    complete(t, in->now_ms, ids);
}

static void answer_repeat(struct txn *t, const struct txn_end *in, struct txn_ids ids,
                          struct txn_answer *out)
{
    if (lacks_id(t, ids)) {
        rotate(t, in->producer.epoch, ids);
        out->changed = true;
    }
    answer_producer(t, out);
}

static void end_checked(struct txn *t, const struct txn_end *in, bool repeat, struct txn_ids ids,
                        struct txn_answer *out)
{
    bool raises = in->version >= 2;
    if (t->state == TXN_ONGOING) {
        if (repeat)
            refuse_txn(out, ERR_PRODUCER_FENCED); /* its next transaction is open already */
        else
            end_open(t, in, ids, out);
        return;
    }
    if (txn_is_ending(t->state)) {
        bool fits = ended_as(t, in->commit) || (raises && !repeat);
        refuse_txn(out, fits ? ERR_CONCURRENT_TRANSACTIONS : ERR_INVALID_TXN_STATE);
        return;
    }
    if (raises && !repeat && !in->commit)
        abort_nothing(t, in, ids, out);
    else if ((raises && !repeat) || !ended_as(t, in->commit))
        refuse_txn(out, ERR_INVALID_TXN_STATE);
    else
        answer_repeat(t, in, ids, out);
}

void txn_end(struct txn *t, const struct txn_end *in, struct txn_ids ids, struct txn_answer *out)
{
    bool repeat = is_repeat(t, in, ids);
    if (!repeat && t->producer_id != in->producer.id)
        refuse_txn(out, ERR_INVALID_PRODUCER_ID_MAPPING);
    else if (!repeat && t->epoch != in->producer.epoch)
        refuse_txn(out, ERR_PRODUCER_FENCED);
    else
        end_checked(t, in, repeat, ids, out);
}

void txn_time_out(struct txn *t, int64_t start_ms, int64_t now_ms, struct txn_ids ids,
                  struct txn_answer *out)
{
    if (t->state != TXN_ONGOING || t->start_ms != start_ms || now_ms - start_ms < t->timeout_ms) {
        refuse_txn(out, ERR_INVALID_TXN_STATE);
        return;
    }
    prepare(t, false, true, now_ms, ids, out);
    answer_producer(t, out);
}

void txn_complete(struct txn *t, struct txn_producer producer, int64_t now_ms, struct txn_ids ids,
                  struct txn_answer *out)
{
    if (!txn_is_ending(t->state) || t->producer_id != producer.id || t->epoch != producer.epoch) {
        refuse_txn(out, ERR_INVALID_TXN_STATE);
        return;
    }
    complete(t, now_ms, ids);
    out->changed = true;
    answer_producer(t, out);
}

/* --- The invariant --- */

static bool partitions_ascend(const struct txn *t)
{
    for (size_t i = 1; i < t->partitions.count; i++)
        if (partition_compare(t->partitions.items[i - 1], t->partitions.items[i]) >= 0)
            return false;
    return true;
}

bool txn_invariant(const struct txn *t)
{
    bool is_open = t->state == TXN_ONGOING || txn_is_ending(t->state);
    if (!is_open && (t->partitions.count > 0 || t->groups.count > 0))
        return false;
    if (t->state == TXN_EMPTY && t->start_ms != -1)
        return false;
    bool epoch_fits = t->next_producer_id != -1 ? txn_is_ending(t->state) && t->epoch == INT16_MAX
                                                : t->epoch >= 0 && t->epoch <= EPOCH_LAST;
    return epoch_fits && partitions_ascend(t);
}

void txn_check_change(struct txn *t, struct txn_ids ids)
{
    bool holds = txn_invariant(t);
    /* With that mutant, the simulation has to find the overflow by what clients see. */
    CHECK(holds || t->is_unchecked || !ids.renews || MUTANT(MUTANT_EPOCHS_OVERFLOW));
    t->is_unchecked = !holds;
}
