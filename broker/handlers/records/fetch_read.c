/* See fetch_read.h. */
#include "broker/handlers/records/fetch_read.h"

#include <stdlib.h>

#include "broker/core/cluster/replica_throttle.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"
#include "proto/base/order.h"
#include "replication/replicas/reads/cold_reads.h"
#include "replication/replicas/reads/tier_reads.h"

constexpr int BY_ID_VERSION = 13;
constexpr int STORAGE_ERROR_VERSION = 6; /* older clients do not look for another leader after it */
constexpr int64_t ABORTED_SIZE = 16;     /* size of an aborted transaction in the answer */
constexpr int COLD_READS_MAX = 64; /* of a round; more would fill the disk's queue, and then wait */
constexpr int LOADS_MAX = 16;      /* then pages leave as they come, and the round waits for them */

const struct image_topic *fetch_topic_of(const struct request *req, const struct fetch_want *w)
{
    if (req->image == nullptr)
        return nullptr;
    return req->header.api_version >= BY_ID_VERSION
               ? image_find_topic_by_id(req->image, w->topic_id)
               : image_find_topic(req->image, w->topic);
}

static enum partition_read_upto read_upto(const struct request *req, const struct fetch_state *st)
{
    const struct fetch_request *in = req->in;
    if (st->replica_id >= 0)
        return READ_TO_LOG_END;
    return in->isolation_level == 1 ? READ_TO_LAST_STABLE : READ_TO_HIGH_WATERMARK;
}

struct aborted_list {
    VEC(struct fetch_aborted_transaction) items;
};

static void aborted_add(void *arg, int64_t producer_id, int64_t first_offset)
{
    struct aborted_list *list = arg;
    struct fetch_aborted_transaction one = {.producer_id = producer_id,
                                            .first_offset = first_offset};
    vec_push(&list->items, one);
}

ORDER_BY(by_first_offset, struct fetch_aborted_transaction, first_offset)

/* Takes over the list. It must be sorted by first offset, because clients read it along with the
 * records. */
static void aborted_fill(struct request *req, struct aborted_list *list,
                         struct fetch_partition_result *o)
{
    size_t count = list->items.count;
    if (count > 0) {
        o->aborted_transactions = fetch_aborted_transaction_array(&req->arena, (int32_t)count);
        CHECK(o->aborted_transactions != nullptr);
        memcpy(o->aborted_transactions, list->items.items, sizeof(*list->items.items) * count);
        qsort(o->aborted_transactions, count, sizeof(*o->aborted_transactions), by_first_offset);
        o->aborted_transactions_count = (int32_t)count;
    }
    vec_deinit(&list->items);
}

static void read_fill(struct request *req, const struct partition_read *read,
                      struct fetch_partition_result *o, struct fetch_round *round)
{
    o->high_watermark = read->high_watermark;
    o->last_stable_offset = read->last_stable_offset;
    o->log_start_offset = read->log_start_offset;
    if (read->diverging) {
        o->diverging_epoch.epoch = read->diverging_epoch;
        o->diverging_epoch.end_offset = read->diverging_end_offset;
        round->failed = true;
        return;
    }
    if (read->log.range.size == 0)
        return;
    struct file_range *file = arena_need(&req->arena, sizeof(*file));
    *file = read->log.range;
    o->records.file = file;
    int64_t aborted = MAX(o->aborted_transactions_count, 0) * ABORTED_SIZE;
    /* A read ends with its segment or its piece of the store, so waiting would add nothing. */
    round->failed = round->failed || read->log.is_behind || read->log.tiered_end > 0;
    round->bytes += file->size;
    round->bytes_left -= (int32_t)MIN(round->bytes_left, file->size + aborted);
}

bool fetch_streams(const struct fetch_state *st, const struct fetch_want *w)
{
    return st->plan.streams && w->sending.streams;
}

int64_t fetch_read_offset(const struct fetch_state *st, const struct fetch_want *w)
{
    return fetch_streams(st, w) ? w->sending.offset : w->fetch_offset;
}

bool fetch_gets_no_records(const struct request *req, const struct fetch_state *st, int i)
{
    const struct fetch_want *w = &st->plan.wants[i];
    return st->put_off[i] || w->was_sent || req->awaits_output;
}

struct follower_fetch fetch_position_of(const struct fetch_state *st, const struct fetch_want *w)
{
    return (struct follower_fetch){.replica = st->replica_id,
                                   .broker_epoch = st->replica_epoch,
                                   .leader_epoch = w->current_leader_epoch,
                                   .fetch_offset = w->fetch_offset,
                                   .last_fetched_epoch = w->last_fetched_epoch,
                                   .log_start_offset = w->log_start_offset,
                                   .sent_offset = fetch_streams(st, w) ? w->sending.offset : 0};
}

bool fetch_reads_any_role(const struct request *req, const struct fetch_state *st)
{
    return st->replica_id < 0 && req->header.api_version >= READ_REPLICA_VERSION;
}

static enum error_code follower_note(struct request *req, const struct fetch_state *st,
                                     struct replica *r, const struct fetch_want *w)
{
    if (st->replica_id < 0 || st->followed)
        return ERR_NONE;
    struct follower_fetch position = fetch_position_of(st, w);
    return replica_follower_fetched(req->node->replicas, r, &position);
}

static struct replica_read read_wanted(const struct request *req, const struct fetch_state *st,
                                       const struct fetch_want *w, const struct fetch_round *round)
{
    const struct fetch_request *in = req->in;
    return (struct replica_read){
        .current_leader_epoch = w->current_leader_epoch,
        .any_role = fetch_reads_any_role(req, st),
        .offset = fetch_read_offset(st, w),
        .last_fetched_epoch = fetch_streams(st, w) ? w->sending.epoch : w->last_fetched_epoch,
        .tells_end = fetch_streams(st, w),
        .reading_since_ms = st->loads == 0 ? conn_reading_since_ms(req->conn) : 0,
        .upto = read_upto(req, st),
        .bytes_max = MIN(w->bytes_max, round->bytes_left),
        .at_least_one = round->bytes == 0,
        .from_memory = true,
        .near = st->near.ids,
        .near_count = st->near.count,
        .aborted = in->isolation_level == 1 ? aborted_add : nullptr,
    };
}

/* Counts an error. As in Kafka, errors that clients meet while leaders change are not counted. */
static void failure_count(const struct replica *r, enum error_code err)
{
    if (err != ERR_NONE && err != ERR_UNKNOWN_TOPIC_OR_PARTITION && err != ERR_UNKNOWN_TOPIC_ID &&
        err != ERR_NOT_LEADER_OR_FOLLOWER && err != ERR_UNKNOWN_LEADER_EPOCH &&
        err != ERR_FENCED_LEADER_EPOCH && err != ERR_REPLICA_NOT_AVAILABLE &&
        err != ERR_KAFKA_STORAGE_ERROR && err != ERR_OFFSET_OUT_OF_RANGE &&
        err != ERR_OFFSET_MOVED_TO_TIERED_STORAGE)
        traffic_add(r->traffic, TRAFFIC_FETCHES_FAILED, 1);
}

/* Reads the plan's partition i as far as the page cache has it. */
static enum error_code read_cached(const struct fetch_state *st, int i, struct replica *r,
                                   struct replica_read *want, struct partition_read *read,
                                   struct fetch_round *round)
{
    const struct fetch_want *w = &st->plan.wants[i];
    int32_t *better = &st->found[i].preferred_read_replica;
    if (st->loads >= LOADS_MAX)
        return replica_read(r, want, read, better);
    struct cold_terms terms = {.is_new = w->told_high_watermark >= 0 &&
                                         want->offset >= w->told_high_watermark,
                               .polls = st->replica_id >= 0};
    if (!terms.is_new && round->cold_count > 0 &&
        (round->cold_count >= COLD_READS_MAX ||
         cold_reads_bytes(round->cold) >= round->bytes_left)) {
        st->put_off[i] = true;
        want->bytes_max = -1;
    }
    bool is_cold;
    enum error_code err = cold_reads_try(&round->cold, r, want, terms, read, better, &is_cold);
    st->put_off[i] = st->put_off[i] || is_cold;
    round->cold_count += is_cold;
    return err;
}

/* Tells a follower where the store ends. It gets the producers' state there in place of records. */
static void tail_fill(struct request *req, struct replica *r, struct fetch_partition_result *o,
                      struct fetch_round *round)
{
    struct buffer producers = {0};
    if (round->bytes_left == 0 && round->bytes > 0)
        return; /* it asks again */
    o->snapshot_id.end_offset = replica_tail(r, &producers);
    o->records.bytes = arena_copy(&req->arena, buffer_slice(&producers));
    round->bytes += (int64_t)producers.size;
    round->bytes_left -= (int32_t)MIN((size_t)round->bytes_left, producers.size);
    buffer_deinit(&producers);
}

/* Followers need the lease, because their positions move the high watermark. */
enum read_right fetch_reading(const struct request *req, const struct fetch_state *st)
{
    if (st->replica_id < 0)
        return self_reading(req->parts->self);
    return self_has_lease(req->parts->self) ? READING_ALL : READING_NOTHING;
}

static bool is_at_end(const struct replica_read *want, const struct partition_read *read)
{
    return want->offset >=
           (want->upto == READ_TO_LAST_STABLE ? read->last_stable_offset : read->high_watermark);
}

/* A broker that may have been replaced does not say that there are no records: the consumer would
 * wait here for ever, or give up its position. It sends the consumer to look for the leader. */
static enum error_code only_records(enum error_code err, const struct replica_read *want,
                                    const struct partition_read *read)
{
    bool none = err == ERR_NONE && (read->diverging || is_at_end(want, read));
    return none || err == ERR_OFFSET_OUT_OF_RANGE ? ERR_NOT_LEADER_OR_FOLLOWER : err;
}

/* Consumers stop where the answer says that the log ends. So while more may be committed, it names
 * a later end; a client would take -1 for an end that it has passed. A consumer that has read all
 * that is known waits, as a new leader usually learns its end at once, and then gets an error.
 * A busy follower is always a little behind, which is no error for a consumer that names a rack.
 * Other clients take it for the leader, and an empty answer below its end for a gap in the log. */
static void end_tell(const struct request *req, const struct replica_read *want,
                     const struct partition_read *read, bool has_lease, struct fetch_end *end,
                     struct fetch_partition_result *o)
{
    const struct fetch_request *in = req->in;
    bool is_behind = read->possible_end > read->high_watermark && in->rack_id.size == 0;
    bool is_known = has_lease && read->knows_end && !is_behind;
    end->is_unknown = !is_known && !read->diverging && is_at_end(want, read);
    o->high_watermark = MAX(read->possible_end, read->high_watermark + (is_known ? 0 : 1));
    if (want->upto == READ_TO_LAST_STABLE && o->high_watermark > read->high_watermark)
        o->last_stable_offset = o->high_watermark;
}

static enum error_code read_one(struct request *req, const struct fetch_state *st,
                                const struct image_topic *topic, int i, struct fetch_round *round)
{
    const struct fetch_want *w = &st->plan.wants[i];
    struct fetch_partition_result *o = &st->found[i];
    struct replica *r;
    enum read_right reading = fetch_reading(req, st);
    enum error_code err = request_partition_to_read(req, topic, w->partition, reading, &r);
    if (err != ERR_NONE)
        return err;
    traffic_add(r->traffic, TRAFFIC_FETCHES, 1);
    struct replica_throttle *throttle = req->node->replica_throttle;
    struct aborted_list aborted = {0};
    struct partition_read read = {0};
    struct replica_read want = read_wanted(req, st, w, round);
    want.arg = &aborted;
    st->put_off[i] =
        replica_throttle_leader_waits(throttle, req->image, topic, w->partition, st->replica_id);
    if (fetch_gets_no_records(req, st, i))
        want.bytes_max = -1;
    err = follower_note(req, st, r, w);
    if (err == ERR_OFFSET_OUT_OF_RANGE) { /* the follower needs the log's start, too */
        want.bytes_max = -1;
        err = replica_read(r, &want, &read, &o->preferred_read_replica);
        err = err == ERR_NONE ? ERR_OFFSET_OUT_OF_RANGE : err;
    } else if (err == ERR_OFFSET_MOVED_TO_TIERED_STORAGE) {
        tail_fill(req, r, o, round);
    } else if (err == ERR_NONE) {
        err = read_cached(st, i, r, &want, &read, round);
        err = reading == READING_ALL ? err : only_records(err, &want, &read);
    }
    st->tier_loads[i] = read.tier_pending ? read.tier_loads : -1;
    round->awaits_store = round->awaits_store || read.tier_pending;
    if (st->put_off[i])
        aborted.items.count = 0;
    round->failed = round->failed || o->preferred_read_replica >= 0;
    aborted_fill(req, &aborted, o);
    st->reads[i] = read.log;
    failure_count(r, err);
    if (err == ERR_NONE)
        st->sources[i] = r;
    else
        replica_unref(r);
    /* A follower needs these offsets to find its new position. Clients do not get them, as in
     * Kafka. */
    if (err == ERR_NONE || (err == ERR_OFFSET_OUT_OF_RANGE && st->replica_id >= 0))
        read_fill(req, &read, o, round);
    st->committed[i].high_watermark = read.high_watermark;
    if (err == ERR_NONE && st->replica_id < 0 && o->preferred_read_replica < 0)
        end_tell(req, &want, &read, reading == READING_ALL, &st->committed[i], o);
    /* Only Kafka's metadata log uses this field. Older followers ignore it. */
    if ((err == ERR_NONE || err == ERR_OFFSET_OUT_OF_RANGE) && st->replica_id >= 0 &&
        read.log.purges.end_offset > 0)
        o->snapshot_id = (struct fetch_snapshot_id){.end_offset = read.log.purges.end_offset,
                                                    .epoch = read.log.purges.count};
    if (err == ERR_NONE && read.log.is_full)
        round->unfilled_bytes += MAX(want.bytes_max - read.log.range.size, 0);
    st->ends[i] = read.end;
    if (err == ERR_NONE && fetch_streams(st, w))
        o->stream =
            (struct fetch_stream){want.offset, o->records.file ? read.end.offset : want.offset};
    if (err == ERR_NONE)
        replica_throttle_leader_sent(throttle, req->image, topic, w->partition, st->replica_id,
                                     (size_t)read.log.range.size);
    return err;
}

bool fetch_wants_watermarks(const struct request *req, const struct fetch_state *st)
{
    return st->replica_id >= 0 && st->plan.kind == FETCH_INCREMENTAL &&
           read_replica_is_selected(&req->node->config);
}

static int16_t error_for(const struct request *req, enum error_code err)
{
    bool is_unknown =
        err == ERR_KAFKA_STORAGE_ERROR && req->header.api_version < STORAGE_ERROR_VERSION;
    return (int16_t)(is_unknown ? ERR_NOT_LEADER_OR_FOLLOWER : err);
}

static void found_reset(struct request *req, int32_t index, struct fetch_partition_result *o)
{
    const struct fetch_request *in = req->in;
    fetch_partition_result_init(o);
    o->partition_index = index;
    o->high_watermark = o->last_stable_offset = o->log_start_offset = -1;
    o->records.bytes = SLICE("");
    /* read_committed gets a list, read_uncommitted null. */
    o->aborted_transactions_count = in->isolation_level == 1 ? 0 : -1;
}

void fetch_refuse(struct request *req, struct fetch_partition_result *o, enum error_code err)
{
    found_reset(req, o->partition_index, o);
    o->error_code = error_for(req, err);
}

/* Returns the error for a partition that the client may not read, or ERR_NONE. */
static enum error_code want_check(struct request *req, const struct fetch_state *st,
                                  const struct fetch_want *w, const struct image_topic *topic)
{
    thread_assert(&NET);
    bool by_id = req->header.api_version >= BY_ID_VERSION;
    bool deleted = w->was_known && st->replica_id < 0;
    if (st->poses)
        return ERR_TOPIC_AUTHORIZATION_FAILED;
    if (topic == nullptr && by_id)
        return deleted ? ERR_NONE : ERR_UNKNOWN_TOPIC_ID;
    if (st->replica_id >= 0)
        return ERR_NONE;
    return access_check(req, ACL_TOPIC, topic != nullptr ? topic->name : w->topic, ACL_READ);
}

void fetch_read_all(struct request *req, struct fetch_state *st, struct fetch_round *round)
{
    thread_assert(&NET);
    bool watermarks = fetch_wants_watermarks(req, st);
    for (int i = 0; i < st->plan.count; i++) {
        const struct fetch_want *w = &st->plan.wants[i];
        const struct image_topic *topic = fetch_topic_of(req, w);
        found_reset(req, w->partition, &st->found[i]);
        st->put_off[i] = false;
        st->committed[i] = (struct fetch_end){0};
        enum error_code err = want_check(req, st, w, topic);
        if (err == ERR_NONE)
            err = read_one(req, st, topic, i, round);
        st->found[i].error_code = error_for(req, err);
        if (err == ERR_UNKNOWN_TOPIC_OR_PARTITION || err == ERR_UNKNOWN_TOPIC_ID)
            st->found[i].aborted_transactions_count = 0; /* not null, as in Apache Kafka */
        /* A DeleteRecords request waits until the follower has the new start. */
        bool shortened = st->replica_id >= 0 && w->told_high_watermark >= 0 &&
                         st->found[i].log_start_offset > w->told_log_start_offset;
        round->failed = round->failed || err != ERR_NONE || shortened ||
                        (watermarks && st->found[i].high_watermark > w->told_high_watermark);
    }
    st->followed = true;
}
