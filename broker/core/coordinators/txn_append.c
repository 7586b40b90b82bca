/* Batches that wait until their partition belongs to their transaction. */
#include "broker/core/coordinators/txn_append.h"

#include <stdlib.h>

#include "broker/core/coordinators/txns.h"
#include "coord/image/topic_rules.h"
#include "coord/metadata/command.h"
#include "proto/base/clock.h"
#include "proto/base/mutant_world.h"
#include "proto/base/vec.h"
#include "replication/replicas/reads/reads.h"

constexpr int VERSION_ABORTABLE = 11; /* the first version with TRANSACTION_ABORTABLE */
constexpr int VERSION_ADDS = 12;      /* the first version for transactions version 2 */

struct txn_batches {
    const struct config *config;
    struct self *self;
    struct replicas *replicas;
    struct list threads[NET_THREADS_MAX]; /* struct txn_append.link; used by that thread only */
};

struct txn_appends {
    struct txn_batches *all;
    struct request *req;
    struct slice transactional_id;
    void (*append)(struct request *req, struct txn_append *a);
    void (*done)(struct request *req);
    VEC(struct txn_append *) firsts; /* the batches to ask about; empty after the answer */
    int open;                        /* one for the answer, one for each batch behind another */
};

struct txn_batches *txn_batches_new(const struct config *config, struct self *self,
                                    struct replicas *replicas)
{
    struct txn_batches *all = mem_zalloc(sizeof(*all));
    all->config = config;
    all->self = self;
    all->replicas = replicas;
    FOR_EACH (list, all->threads, NET_THREADS_MAX)
        list_init(list);
    return all;
}

void txn_batches_free(struct txn_batches *all)
{
    free(all);
}

static struct list *list_of(const struct txn_appends *ts)
{
    return &ts->all->threads[ts->req->thread->index];
}

static bool is_open(struct partition *p, const struct batch_header *h)
{
    return log_txn_is_open(partition_log(p), h->producer_id, h->producer_epoch);
}

static bool is_unchanged(struct partition *p, const struct txn_guard *guard)
{
    return partition_leader_epoch(p) == guard->leader_epoch &&
           log_txn_marker(partition_log(p), guard->header->producer_id) == guard->marker_offset;
}

/* Returns something else than PRODUCER_OK if the producer's epoch or sequence already decides about
 * the batch. */
static enum log_producer_check check_sequence(struct partition *p, const struct batch_header *h,
                                              enum error_code *err)
{
    int64_t base_offset, append_time_ms;
    return partition_check_producer(p, h, clock_wall_ms(), err, &base_offset, &append_time_ms);
}

enum error_code txn_append_check(void *arg, struct partition *p)
{
    const struct txn_guard *guard = arg;
    const struct batch_header *h = guard->header;
    enum error_code err = ERR_NONE;
    if (!batch_has_producer(h) || partition_role(p) != PARTITION_LEADER ||
        check_sequence(p, h, &err) != PRODUCER_OK)
        return ERR_NONE; /* the append itself returns the error */
    /* A log takes any sequence number from a producer that it does not know. */
    if (guard->counts_from_zero && h->base_sequence != 0 &&
        !log_knows_producer(partition_log(p), h->producer_id))
        return ERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    if (is_open(p, h) || !guard->verified)
        return is_open(p, h) == batch_is_transactional(h) ? ERR_NONE : ERR_INVALID_TXN_STATE;
    /* The marker that came meanwhile may be that of the transaction before. The client sends the
     * batch again, and the metadata log is asked again. */
    return is_unchanged(p, guard) ? ERR_NONE : ERR_NOT_ENOUGH_REPLICAS;
}

/* Returns the batch behind which this one has to wait, or NULL. */
static struct txn_append *first_of(const struct txn_appends *ts, const struct replica *r,
                                   const struct batch_header *h)
{
    thread_assert(&NET);
    LIST_FOR_EACH (a, list_of(ts), struct txn_append, link)
        if (a->r->index == r->index && uuid_equal(a->r->topic_id, r->topic_id) &&
            a->header.producer_id == h->producer_id &&
            a->header.producer_epoch == h->producer_epoch)
            return a;
    return nullptr;
}

struct opening {
    struct txn_guard *guard;
    bool opens;
};

/* Checks whether the batch opens a transaction. If so, it notes what the guard compares later. */
static enum error_code opening_check(void *arg, struct partition *p)
{
    struct opening *o = arg;
    const struct batch_header *h = o->guard->header;
    enum error_code err;
    o->opens = partition_role(p) == PARTITION_LEADER && !is_open(p, h) &&
               check_sequence(p, h, &err) == PRODUCER_OK;
    if (o->opens) {
        o->guard->marker_offset = log_txn_marker(partition_log(p), h->producer_id);
        o->guard->leader_epoch = partition_leader_epoch(p);
    }
    return ERR_NONE;
}

bool txn_append_must_wait(const struct txn_appends *ts, struct replica *r, struct txn_guard *guard)
{
    const struct batch_header *h = guard->header;
    guard->verified = false;
    if (!batch_is_transactional(h))
        return false;
    guard->counts_from_zero = ts->req->header.api_version >= VERSION_ADDS;
    if (first_of(ts, r, h) != nullptr)
        return true;
    struct opening opening = {.guard = guard};
    return replica_ask(r, opening_check, &opening) == ERR_NONE && opening.opens;
}

struct txn_appends *txn_appends_new(struct txn_batches *all, struct request *req,
                                    struct slice transactional_id,
                                    void (*append)(struct request *req, struct txn_append *a),
                                    void (*done)(struct request *req))
{
    struct txn_appends *ts = arena_need(&req->arena, sizeof(*ts));
    *ts = (struct txn_appends){.all = all,
                               .req = req,
                               .transactional_id = transactional_id,
                               .append = append,
                               .done = done};
    return ts;
}

enum error_code txn_appends_keep(struct txn_appends *ts, struct replica *r, struct slice batch,
                                 const struct txn_guard *guard, void *out)
{
    struct request *req = ts->req;
    bool in_frame = batch.data >= req->frame && batch.data < req->frame + req->frame_size;
    /* A batch in the topic's codec may be far larger than the request. */
    if (!in_frame && request_room(req) != ERR_NONE)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    batch = in_frame ? batch : arena_copy(&req->arena, batch);
    struct txn_append *first = first_of(ts, r, guard->header);
    r = replicas_find(ts->all->replicas, r->topic_id, r->index);
    if (r == nullptr)
        return ERR_UNKNOWN_TOPIC_OR_PARTITION; /* the replica was removed a moment ago */
    struct txn_append *a = mem_zalloc(sizeof(*a));
    *a = (struct txn_append){
        .req = req, .r = r, .batch = batch, .header = *guard->header, .guard = *guard, .out = out};
    list_init(&a->behind);
    if (first != nullptr) {
        list_push_back(&first->behind, &a->link);
        ts->open++;
        request_hold(req);
    } else {
        list_push_back(list_of(ts), &a->link);
        vec_push(&ts->firsts, a);
    }
    return ERR_NONE;
}

static enum error_code error_of(const struct request *req, enum error_code err)
{
    switch (err) {
    case ERR_PRODUCER_FENCED:
        return ERR_INVALID_PRODUCER_EPOCH;
    case ERR_TRANSACTION_ABORTABLE:
        return req->header.api_version >= VERSION_ABORTABLE ? err : ERR_INVALID_TXN_STATE;
    case ERR_CONCURRENT_TRANSACTIONS:   /* the last transaction is still ending */
    case ERR_NOT_COORDINATOR:           /* another node took over a moment ago */
    case ERR_REQUEST_TIMED_OUT:         /* the metadata log is not available */
        return ERR_NOT_ENOUGH_REPLICAS; /* every client repeats the request after this error */
    default:
        return err;
    }
}

static void one_over(struct request *req, void *arg)
{
    (void)arg;
    thread_assert(&NET);
    struct txn_appends *ts = req->state;
    if (--ts->open == 0)
        ts->done(req);
}

/* Appends the batch if its transaction was confirmed, and frees it. */
static void settle(struct txn_append *a)
{
    const struct txn_appends *ts = a->req->state;
    a->guard.header = &a->header;
    a->guard.verified = a->err == ERR_NONE;
    ts->append(a->req, a);
    list_remove(&a->link);
    replica_unref(a->r);
    free(a);
}

/* Appends the waiting batches in the order in which they came. All use the first one's result and
 * guard. */
static void settle_with_followers(struct txn_append *first)
{
    struct list behind;
    struct txn_guard guard = first->guard;
    enum error_code err = first->err;
    list_init(&behind);
    list_splice(&behind, &first->behind);
    settle(first);
    while (!list_is_empty(&behind)) {
        struct txn_append *a = CONTAINER_OF(behind.next, struct txn_append, link);
        struct request *req = a->req;
        a->guard = guard;
        a->err = err;
        settle(a);
        request_resume(req, one_over, nullptr);
    }
}

/* A transaction may add a mirror's copy, because the replica refuses its records. But a replica
 * that was sealed until a moment ago may not know yet that it follows, and still takes
 * transactions. `img` is at least as new as the command that has added the partition. */
static bool is_copy(const struct image *img, const struct replica *r)
{
    return img != nullptr && !MUTANT(MUTANT_OPENS_IN_A_COPY) &&
           topic_kind_of(image_find_topic_by_id(img, r->topic_id)) == TOPIC_MIRRORED;
}

static void answered(struct request *req, void *arg, enum error_code err, struct slice value)
{
    thread_assert(&NET);
    struct txn_appends *ts = arg;
    bool adds = req->header.api_version >= VERSION_ADDS;
    struct image *img = quorum_image(req->parts->quorum);
    int32_t asked = 0;
    for (size_t i = 0; i < ts->firsts.count; i++) {
        struct txn_append *a = ts->firsts.items[i];
        if (a->err == ERR_NONE) {
            a->err = err;
            if (err == ERR_NONE && !adds)
                a->err = command_value_error(value, asked);
            if (a->err == ERR_NONE && is_copy(img, a->r))
                a->err = ERR_POLICY_VIOLATION;
            asked++;
        }
        a->err = error_of(req, a->err);
        settle_with_followers(a);
    }
    image_unref(img);
    vec_deinit(&ts->firsts);
    one_over(req, nullptr);
}

/* Fills the command's partitions. A request may have one producer only, so other producers' batches
 * are refused. */
static void partitions_fill(struct txn_appends *ts, struct add_to_txn *c)
{
    const struct batch_header *first = &ts->firsts.items[0]->header;
    c->partitions = arena_need(&ts->req->arena, ts->firsts.count * sizeof(*c->partitions));
    for (size_t i = 0; i < ts->firsts.count; i++) {
        struct txn_append *a = ts->firsts.items[i];
        if (a->header.producer_id != first->producer_id ||
            a->header.producer_epoch != first->producer_epoch)
            a->err = ERR_INVALID_PRODUCER_ID_MAPPING;
        else
            c->partitions[c->partitions_count++] =
                (struct command_txn_partition){a->r->topic_id, a->r->index};
    }
}

void txn_appends_submit(struct txn_appends *ts)
{
    struct request *req = ts->req;
    if (ts->firsts.count == 0) {
        if (ts->open == 0)
            ts->done(req); /* this may free the request, and `ts` with it */
        return;
    }
    const struct batch_header *first = &ts->firsts.items[0]->header;
    struct add_to_txn c = {
        .producer = {ts->transactional_id, first->producer_id, first->producer_epoch},
        .verify_only = req->header.api_version < VERSION_ADDS,
        .now_ms = self_stamp_ms(ts->all->self),
        .slot_epoch = txns_slot_epoch(req, ts->transactional_id),
    };
    partitions_fill(ts, &c);
    ts->open++;
    txns_submit(req, COMMAND(add_to_txn, &c),
                config_number(ts->all->config, CONFIG_REQUEST_TIMEOUT_MS), answered, ts);
}
