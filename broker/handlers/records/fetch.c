/*
 * Fetch sends whole record batches from the page cache to the socket. The request is parked until
 * there is enough data or its time is up.
 *
 * A session (fetch_sessions.h) turns the request into a plan: the partitions that may have news, in
 * their order. Each round reads all of them. If there is too little data, the round releases what
 * it read, and the request is parked on these partitions, and on the session for its idle ones. The
 * first batch is always sent whole (KIP-74). The answer leaves out what the session's client
 * already knows.
 *
 * A follower may send its next request while one is parked here. The parked request is then
 * answered at once, so that the records that the follower has written to its disk are acknowledged
 * without delay. Records of that answer are left out of the next one.
 *
 * A round does not wait for a disk (replication/cold_reads.h). A consumer's request runs again when
 * the missing pages are loaded. A follower's request goes on without those partitions, because
 * producers wait for its other ones. A round does not wait for the store either: the request is
 * parked until a load from there ends.
 */
#include <stdlib.h>

#include "broker/core/cluster/replica_throttle.h"
#include "broker/core/config/node_settings.h"
#include "broker/core/requests/access.h"
#include "broker/core/requests/login.h"
#include "broker/core/requests/request.h"
#include "broker/core/requests/request_quota.h"
#include "broker/handlers/records/fetch_sessions.h"
#include "broker/handlers/records/leader_hint.h"
#include "broker/handlers/records/read_replica.h"
#include "broker/node.h"
#include "coord/image/image_access.h"
#include "proto/base/clock.h"
#include "proto/base/order.h"
#include "replication/cold_reads.h"
#include "replication/tier_reads.h"
#include "replication/upkeep/first_read.h"

#define BY_ID_VERSION         13
#define STORAGE_ERROR_VERSION 6 /* older clients do not look for another leader after it */
#define NEW_LOGS_AWAITED      32
#define ABORTED_SIZE          ((int64_t)16) /* size of an aborted transaction in the answer */
#define COLD_READS_MAX        64  /* of a round; more would fill the disk's queue, and then wait */
#define LOADS_USUAL           4   /* an index, the first batch, the last one, and the records */
#define LOADS_MAX             16  /* then pages leave as they come, and the round waits for them */
#define PAUSE_MS_MAX          500 /* for a consumer whose request has no memory to wait in */
#define MEMORY_BYTES_MAX      (256 << 10) /* of a round; they are copied into the answer */
#define PUT_OFF_MS            5 /* until a follower's request looks again at what it has put off */

struct fetch_state {
    struct fetch_plan plan;
    struct fetch_partition_result *found; /* the results for plan.wants, in the same order */
    struct replica **sources; /* in the same order: the replicas that were read; only in a round */
    bool *put_off;            /* in the same order: there may be records, but not in this round */
    int64_t *tier_loads;      /* in the same order: not -1 while the records come from the store */
    int capacity;             /* of these four */
    int loads;                /* how often the request has waited for the disk */
    struct cold_reads *cold;  /* what it waits for now */
    int64_t deadline_ms;
    int32_t replica_id; /* -1: a consumer */
    bool poses;         /* a client that may not be a replica; all its partitions are refused */
    int64_t replica_epoch;
    struct read_near near; /* brokers near the consumer */
    struct quota_limit quota;
    bool followed;    /* the follower's positions were noted in the first round */
    bool interrupted; /* the same follower has sent its next request */
};

struct fetch_round {
    struct watcher *watcher; /* the session's, with a reference; NULL: there is none */
    int64_t bytes;
    int32_t bytes_left, memory_bytes;
    struct cold_reads *cold; /* NULL: there is nothing to load */
    int cold_count;          /* partitions that were put off for the disk */
    bool awaits_store;
    /* A partition has news that must not wait: an error, a diverging epoch, a better replica, or a
     * new watermark for a follower that consumers read from. */
    bool failed;
};

static const struct image_topic *topic_of(const struct request *req, const struct fetch_want *w)
{
    if (req->image == NULL)
        return NULL;
    return req->header.api_version >= BY_ID_VERSION
               ? image_find_topic_by_id(req->image, w->topic_id)
               : image_find_topic(req->image, w->topic);
}

/* Returns a reference, or NULL. */
static struct replica *replica_of(const struct request *req, const struct fetch_want *w)
{
    const struct image_topic *topic = topic_of(req, w);
    return topic ? replicas_find(req->node->replicas, topic->id, w->partition) : NULL;
}

/* --- Reading --- */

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
        CHECK(o->aborted_transactions != NULL);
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
    round->failed = round->failed || read->log.tiered_end > 0; /* waiting would add nothing */
    round->bytes += file->size;
    round->memory_bytes += file->bytes != NULL ? file->size : 0;
    round->bytes_left -= (int32_t)MIN(round->bytes_left, file->size + aborted);
}

/* Whether a follower only tells its position. Those of version 0.2 do so while they are busy. */
static bool pauses(const struct fetch_state *st, const struct fetch_want *w)
{
    return st->replica_id >= 0 && w->bytes_max == 0;
}

static struct follower_fetch position_of(const struct fetch_state *st, const struct fetch_want *w)
{
    return (struct follower_fetch){.replica = st->replica_id,
                                   .broker_epoch = st->replica_epoch,
                                   .leader_epoch = w->current_leader_epoch,
                                   .fetch_offset = w->fetch_offset,
                                   .last_fetched_epoch = w->last_fetched_epoch,
                                   .log_start_offset = w->log_start_offset,
                                   .pauses = pauses(st, w)};
}

static bool reads_any_role(const struct request *req, const struct fetch_state *st)
{
    return st->replica_id < 0 && req->header.api_version >= READ_REPLICA_VERSION;
}

static enum error_code follower_note(struct request *req, const struct fetch_state *st,
                                     struct replica *r, const struct fetch_want *w)
{
    if (st->replica_id < 0 || st->followed)
        return ERR_NONE;
    struct follower_fetch position = position_of(st, w);
    return replica_follower_fetched(req->node->replicas, r, &position);
}

static struct replica_read read_wanted(const struct request *req, const struct fetch_state *st,
                                       const struct fetch_want *w, const struct fetch_round *round)
{
    const struct fetch_request *in = req->in;
    return (struct replica_read){
        .current_leader_epoch = w->current_leader_epoch,
        .any_role = reads_any_role(req, st),
        .offset = w->fetch_offset,
        .last_fetched_epoch = w->last_fetched_epoch,
        .upto = read_upto(req, st),
        .bytes_max = MIN(w->bytes_max, round->bytes_left),
        .at_least_one = round->bytes == 0,
        .memory_max = MEMORY_BYTES_MAX - round->memory_bytes,
        .near = st->near.ids,
        .near_count = st->near.count,
        .aborted = in->isolation_level == 1 ? aborted_add : NULL,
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
                                         w->fetch_offset >= w->told_high_watermark,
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

static enum error_code read_one(struct request *req, const struct fetch_state *st,
                                const struct image_topic *topic, int i, struct fetch_round *round)
{
    const struct fetch_want *w = &st->plan.wants[i];
    struct fetch_partition_result *o = &st->found[i];
    struct replica *r;
    enum error_code err = request_partition(req, topic, w->partition, &r);
    if (err != ERR_NONE)
        return err;
    traffic_add(r->traffic, TRAFFIC_FETCHES, 1);
    struct replica_throttle *throttle = req->node->replica_throttle;
    struct aborted_list aborted = {0};
    struct partition_read read = {0};
    struct replica_read want = read_wanted(req, st, w, round);
    want.arg = &aborted;
    st->put_off[i] = replica_throttle_leader_waits(throttle, topic, w->partition, st->replica_id);
    if (st->put_off[i] || w->was_sent || pauses(st, w))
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
    }
    st->tier_loads[i] = read.tier_pending ? read.tier_loads : -1;
    round->awaits_store = round->awaits_store || read.tier_pending;
    if (st->put_off[i])
        aborted.items.count = 0;
    round->failed = round->failed || o->preferred_read_replica >= 0;
    aborted_fill(req, &aborted, o);
    if (err == ERR_NONE && read.log.unread)
        err = first_read_check(r, &read.log);
    failure_count(r, err);
    if (err == ERR_NONE)
        st->sources[i] = r;
    else
        replica_unref(r);
    /* A follower needs these offsets to find its new position. Clients do not get them, as in
     * Kafka. */
    if (err == ERR_NONE || (err == ERR_OFFSET_OUT_OF_RANGE && st->replica_id >= 0))
        read_fill(req, &read, o, round);
    /* Only Kafka's metadata log uses this field. Older followers ignore it. */
    if (err == ERR_NONE && st->replica_id >= 0 && read.log.purges.end_offset > 0)
        o->snapshot_id = (struct fetch_snapshot_id){.end_offset = read.log.purges.end_offset,
                                                    .epoch = read.log.purges.count};
    if (err == ERR_NONE)
        replica_throttle_leader_sent(throttle, topic, w->partition, st->replica_id,
                                     (size_t)read.log.range.size);
    return err;
}

/* Returns true if the follower must get each new high watermark at once. Consumers that read from
 * it see records only up to the watermark that it knows. */
static bool follower_wants_watermarks(const struct request *req, const struct fetch_state *st)
{
    return st->replica_id >= 0 && st->plan.kind == FETCH_INCREMENTAL &&
           read_replica_is_selected(&req->node->config);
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

/* Returns the error for a partition that the client may not read, or ERR_NONE. */
static enum error_code want_check(struct request *req, const struct fetch_state *st,
                                  const struct fetch_want *w, const struct image_topic *topic)
{
    thread_assert(&NET);
    bool by_id = req->header.api_version >= BY_ID_VERSION;
    bool deleted = w->was_known && st->replica_id < 0;
    if (st->poses)
        return ERR_TOPIC_AUTHORIZATION_FAILED;
    if (topic == NULL && by_id)
        return deleted ? ERR_NONE : ERR_UNKNOWN_TOPIC_ID;
    if (st->replica_id >= 0)
        return ERR_NONE;
    return access_check(req, ACL_TOPIC, topic != NULL ? topic->name : w->topic, ACL_READ);
}

static void read_all(struct request *req, struct fetch_state *st, struct fetch_round *round)
{
    thread_assert(&NET);
    bool watermarks = follower_wants_watermarks(req, st);
    for (int i = 0; i < st->plan.count; i++) {
        const struct fetch_want *w = &st->plan.wants[i];
        const struct image_topic *topic = topic_of(req, w);
        found_reset(req, w->partition, &st->found[i]);
        st->put_off[i] = false;
        enum error_code err = want_check(req, st, w, topic);
        if (err == ERR_NONE)
            err = read_one(req, st, topic, i, round);
        if (err == ERR_KAFKA_STORAGE_ERROR && req->header.api_version < STORAGE_ERROR_VERSION)
            err = ERR_NOT_LEADER_OR_FOLLOWER;
        st->found[i].error_code = (int16_t)err;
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

/* Ends the use of the replicas that were read, and counts the bytes if they are sent. */
static void sources_release(const struct fetch_state *st, bool sent)
{
    enum traffic_kind kind = st->replica_id < 0 ? TRAFFIC_BYTES_OUT : TRAFFIC_REPLICA_BYTES_OUT;
    for (int i = 0; i < st->plan.count; i++) {
        if (st->sources[i] == NULL)
            continue;
        if (sent && st->found[i].records.file != NULL)
            traffic_add(st->sources[i]->traffic, kind, (uint64_t)st->found[i].records.file->size);
        replica_unref(st->sources[i]);
        st->sources[i] = NULL;
    }
}

static void reads_release(const struct fetch_state *st)
{
    for (int i = 0; i < st->plan.count; i++) {
        struct records *records = &st->found[i].records;
        if (records->file != NULL)
            records->file->release(records->file->owner);
        records->file = NULL;
    }
}

/* --- Answering --- */

static void hints_fill(struct request *req, const struct fetch_state *st)
{
    struct fetch_response *out = req->out;
    struct leader_hints hints = {0};
    if (req->header.api_version < LEADER_HINT_FETCH_VERSION)
        return;
    for (int i = 0; i < st->plan.count; i++) {
        struct fetch_partition_result *o = &st->found[i];
        if (o->error_code == ERR_NOT_LEADER_OR_FOLLOWER || o->error_code == ERR_FENCED_LEADER_EPOCH)
            leader_hints_find(&hints, req, st->plan.wants[i].topic, st->plan.wants[i].topic_id,
                              o->partition_index, &o->current_leader);
    }
    out->node_endpoints = leader_hints_endpoints(&hints, req, &out->node_endpoints_count);
}

/* Fills the answer with the partitions that belong in it. Neighbours of the same topic share an
 * entry. */
static void topics_fill(struct request *req, const struct fetch_state *st,
                        const struct fetch_news *news)
{
    struct fetch_response *out = req->out;
    out->responses = fetch_topic_result_array(&req->arena, st->plan.count);
    struct fetch_topic_result *t = NULL;
    /* The partitions that stay are moved together in `found`, so that an entry's are in one
     * piece. */
    int kept = 0;
    for (int i = 0; i < st->plan.count; i++) {
        if (!news[i].include)
            continue;
        const struct fetch_want *w = &st->plan.wants[i];
        st->found[kept] = st->found[i];
        if (t == NULL || !slice_equal(t->topic, w->topic) ||
            !uuid_equal(t->topic_id, w->topic_id)) {
            t = &out->responses[out->responses_count++];
            t->topic = w->topic;
            t->topic_id = w->topic_id;
            t->partitions = &st->found[kept];
        }
        t->partitions_count++;
        kept++;
    }
}

/* Sets a watch on the plan's partition i, if neither the request nor the answer has news of it. */
static struct watch *watch_if_idle(const struct request *req, const struct fetch_state *st, int i,
                                   struct watcher *watcher)
{
    const struct fetch_want *w = &st->plan.wants[i];
    const struct fetch_partition_result *o = &st->found[i];
    if (watcher == NULL || !w->may_idle || st->sources[i] == NULL || o->records.file != NULL ||
        o->high_watermark != w->told_high_watermark)
        return NULL;
    struct partition_reader reader = {.fetch = position_of(st, w),
                                      .any_role = reads_any_role(req, st),
                                      .high_watermark = o->high_watermark,
                                      .log_start_offset = o->log_start_offset};
    return replica_watch(st->sources[i], watcher, &reader);
}

static void answer(struct request *req, struct fetch_state *st, struct watcher *watcher)
{
    thread_assert(&NET);
    struct node *node = req->node;
    struct fetch_response *out = req->out;
    struct fetch_news *news = arena_need(&req->arena, sizeof(*news) * (size_t)st->plan.count);
    for (int i = 0; i < st->plan.count; i++)
        news[i] = (struct fetch_news){.error_code = (enum error_code)st->found[i].error_code,
                                      .high_watermark = st->found[i].high_watermark,
                                      .log_start_offset = st->found[i].log_start_offset,
                                      .records = st->found[i].records.file != NULL,
                                      .watch = watch_if_idle(req, st, i, watcher),
                                      .must_tell = st->found[i].diverging_epoch.end_offset >= 0 ||
                                                   st->found[i].preferred_read_replica >= 0};
    sources_release(st, true);
    mutex_lock(&node->fetch_sessions_lock);
    enum error_code err =
        fetch_sessions_end(node->fetch_sessions, &st->plan, news, st->replica_id >= 0,
                           clock_monotonic_ms(), &out->session_id);
    mutex_unlock(&node->fetch_sessions_lock);
    out->error_code = (int16_t)err;
    if (err == ERR_NONE) {
        hints_fill(req, st);
        topics_fill(req, st, news);
    } else {
        reads_release(st);
    }
    request_reply(req);
}

/* Returns true if the consumer is over its quota. It then gets an empty answer and has to ask again
 * later. */
static bool is_held(struct request *req, const struct fetch_state *st, int64_t bytes)
{
    thread_assert(&NET);
    bool hold;
    if (st->replica_id >= 0)
        return false;
    request_throttle(req,
                     quotas_record_or_hold(req->node->quotas, &st->quota, (double)bytes, &hold));
    return hold;
}

static void answer_empty(struct request *req, const struct fetch_state *st)
{
    thread_assert(&NET);
    struct fetch_response *out = req->out;
    sources_release(st, false);
    reads_release(st);
    out->session_id = st->plan.kind == FETCH_INCREMENTAL ? st->plan.session_id : 0;
    request_reply(req);
}

/* --- Rounds --- */

static void round_run(struct request *req);

/* An ACL that was removed while a consumer's request was parked counts for it, too. So does the end
 * of its login. */
static void round_again(struct request *req)
{
    thread_assert(&NET);
    const struct fetch_state *st = req->state;
    if (login_has_ended(req->conn->login)) {
        answer_empty(req, st);
        return;
    }
    struct image *newest =
        access_is_checked(req) && st->replica_id < 0 ? quorum_image(req->node->quorum) : NULL;
    if (newest != NULL) {
        image_unref(req->image);
        req->image = newest;
    }
    round_run(req);
}

static void park_all(struct request *req, const struct fetch_state *st, struct watcher *watcher,
                     int64_t wait_ms)
{
    thread_assert(&NET);
    enum waiter_kind kind = st->replica_id >= 0 ? WAIT_APPENDED_DATA : WAIT_COMMITTED_DATA;
    bool watermarks = follower_wants_watermarks(req, st);
    for (int i = 0; i < st->plan.count; i++) {
        const struct fetch_want *w = &st->plan.wants[i];
        if (st->put_off[i])
            wait_ms = MIN(wait_ms, (int64_t)PUT_OFF_MS);
        if (st->put_off[i] || w->was_sent || pauses(st, w))
            continue;                       /* its records would end the wait at once */
        struct replica *r = st->sources[i]; /* a round with an error is not parked */
        /* A consumer has seen everything below this watermark, and it was too little. A follower
         * has everything below its position. */
        int64_t seen = kind == WAIT_COMMITTED_DATA ? st->found[i].high_watermark : w->fetch_offset;
        if (st->tier_loads[i] >= 0)
            request_await_data(req, r, WAIT_TIER_LOAD, st->tier_loads[i]);
        else
            request_await_data(req, r, kind, seen);
        if (watermarks)
            request_await_data(req, r, WAIT_COMMITTED_DATA, st->found[i].high_watermark);
    }
    sources_release(st, false);
    if (watcher != NULL)
        request_await_watcher(req, watcher);
    request_when_any(req, wait_ms, round_again);
}

/* The largest size of the answer. As in Apache Kafka, fetch.max.bytes also applies to followers. A
 * single batch may be larger. */
static int32_t bytes_most(const struct request *req, const struct fetch_state *st)
{
    const struct fetch_request *in = req->in;
    int64_t most =
        MIN(config_number(&req->node->config, CONFIG_FETCH_BYTES_MAX), (int64_t)RECORDS_SIZE_MAX);
    return (int32_t)MIN(MIN((int64_t)MAX(in->max_bytes, 0), most), quota_limit_most(&st->quota));
}

/* Adds the session's partitions that are no longer idle, and makes room for the results. */
static void plan_extend(struct request *req, struct fetch_state *st, struct fetch_round *round)
{
    struct node *node = req->node;
    if (st->plan.kind == FETCH_INCREMENTAL) {
        mutex_lock(&node->fetch_sessions_lock);
        round->watcher = fetch_sessions_extend(node->fetch_sessions, &req->arena, &st->plan);
        mutex_unlock(&node->fetch_sessions_lock);
        round->failed = round->watcher == NULL;
    }
    if (st->capacity == st->plan.capacity)
        return;
    st->capacity = st->plan.capacity;
    st->found = arena_need(&req->arena, sizeof(*st->found) * (size_t)st->capacity);
    st->sources = arena_need(&req->arena, sizeof(struct replica *) * (size_t)st->capacity);
    st->put_off = arena_need(&req->arena, sizeof(bool) * (size_t)st->capacity);
    st->tier_loads = arena_need(&req->arena, sizeof(int64_t) * (size_t)st->capacity);
}

static void loaded(struct request *req, void *arg)
{
    (void)arg;
    thread_assert(&NET);
    if (req->abandoned)
        request_reply(req); /* the consumer is gone */
    else
        round_again(req);
}

static void load_for_request(void *arg)
{
    struct request *req = arg;
    const struct fetch_state *st = req->state;
    cold_reads_load(st->cold);
    request_resume(req, loaded, NULL);
}

static void load(void *cold)
{
    cold_reads_load(cold);
}

/* Has the round's missing pages loaded. Returns true if the request waits for that. */
static bool load_start(struct request *req, struct fetch_state *st, const struct fetch_round *round)
{
    thread_assert(&NET);
    if (round->cold == NULL)
        return false;
    struct work_queue *offload =
        work_queue_for(req->parts->net->offload, cold_reads_dir(round->cold));
    if (st->replica_id >= 0 || (st->loads >= LOADS_USUAL && round->bytes > 0)) {
        work_queue_run(offload, load, round->cold);
        return false;
    }
    sources_release(st, false);
    reads_release(st);
    st->loads++;
    st->cold = round->cold;
    request_hold(req);
    work_queue_run(offload, load_for_request, req);
    return true;
}

static void round_run(struct request *req)
{
    thread_assert(&NET);
    const struct fetch_request *in = req->in;
    struct fetch_state *st = req->state;
    int32_t most = bytes_most(req, st);
    int32_t enough = MIN(in->min_bytes, most - most / 8); /* whole batches rarely fill it */
    struct fetch_round round = {.bytes_left = most};
    plan_extend(req, st, &round);
    read_all(req, st, &round);
    if (load_start(req, st, &round)) {
        watcher_unref(round.watcher);
        return;
    }
    int64_t wait_ms = st->deadline_ms - clock_monotonic_ms();
    if (round.awaits_store && round.bytes == 0) {
        int64_t least_ms =
            node_setting_number(&req->node->config, req->image, CONFIG_TIER_FETCH_WAIT_MS);
        wait_ms += MAX(least_ms - MAX(in->max_wait_ms, 0), (int64_t)0);
        enough = MAX(enough, 1);
    }
    bool due = round.failed || round.bytes >= enough || wait_ms <= 0 || st->interrupted;
    if (due || request_room(req) != ERR_NONE) {
        if (!due) /* the next request waits instead, in the socket */
            conn_mute(req->conn, MIN(wait_ms, (int64_t)PAUSE_MS_MAX));
        if (is_held(req, st, round.bytes))
            answer_empty(req, st);
        else
            answer(req, st, round.watcher);
    } else {
        reads_release(st);
        park_all(req, st, round.watcher, wait_ms);
    }
    watcher_unref(round.watcher);
}

/* Ends the wait of the same follower's previous request on this connection. Returns false if that
 * request will be answered a moment later. The new request must not begin before that. Otherwise it
 * would advance the session, and the previous request would end with an error, which costs the
 * follower its session and a pause. */
static bool interrupt_former(struct request *req)
{
    thread_assert(&NET);
    struct list *link = req->link.prev;
    if (link == &req->conn->requests)
        return true;
    struct request *former = CONTAINER_OF(link, struct request, link);
    struct fetch_state *st = former->state;
    if (former->handler != req->handler || former->replied)
        return true;
    if (st == NULL)
        return false; /* that request itself waits for the one before it */
    if (st->replica_id < 0)
        return true;
    st->interrupted = true;
    return request_interrupt(former);
}

/* Whether to wait until this node has taken over its new roles. A follower does not wait while many
 * logs are created, because the records of all its other partitions would wait, too. */
static bool role_is_coming(const struct request *req, const struct fetch_state *st)
{
    int coming = 0, missing = 0;
    FOR_EACH (w, st->plan.wants, st->plan.count) {
        if (!request_role_is_coming(req, topic_of(req, w), w->partition))
            continue;
        struct replica *r = replica_of(req, w);
        coming++;
        missing += r == NULL;
        replica_unref(r);
    }
    return coming > 0 && (st->replica_id < 0 || missing <= NEW_LOGS_AWAITED);
}

static enum error_code begin(struct request *req, const struct fetch_request *in)
{
    thread_assert(&NET);
    struct node *node = req->node;
    struct fetch_state *st = arena_need(&req->arena, sizeof(*st));
    bool new_style = req->header.api_version >= 15;
    st->replica_id = new_style ? in->replica_state.replica_id : in->replica_id;
    st->replica_epoch = new_style ? in->replica_state.replica_epoch : -1;
    st->deadline_ms = clock_monotonic_ms() + MAX(in->max_wait_ms, 0);
    /* The position of a replica moves the high watermark. */
    if (st->replica_id >= 0 && !access_is_replica(req, st->replica_id)) {
        st->poses = true;
        st->replica_id = -1;
    }
    bool checked = st->replica_id < 0 && req->image != NULL && access_is_checked(req);
    struct fetch_terms terms = {.payer = conn_payer(req->conn),
                                .version = req->header.api_version,
                                .replica_id = st->replica_id,
                                .replica_epoch = st->replica_epoch,
                                .refused = st->poses || !self_has_lease(&node->self),
                                .acls_version = checked ? image_acls_version(req->image) : 0};
    mutex_lock(&node->fetch_sessions_lock);
    enum error_code err = fetch_sessions_begin(node->fetch_sessions, in, &terms,
                                               clock_monotonic_ms(), &req->arena, &st->plan);
    mutex_unlock(&node->fetch_sessions_lock);
    if (err != ERR_NONE)
        return err;
    if (st->replica_id < 0)
        st->quota = request_quota(req, QUOTA_FETCH);
    else
        req->run_us = 0; /* followers are never throttled */
    if (st->replica_id < 0 && req->header.api_version >= READ_REPLICA_VERSION)
        st->near = read_replica_near(req, in->rack_id);
    req->state = st;
    return ERR_NONE;
}

static void serve(struct request *req) ON(NET);

static void former_answered(struct request *req, void *arg)
{
    (void)arg;
    thread_assert(&NET);
    if (req->abandoned)
        request_reply(req); /* the follower is gone */
    else
        serve(req);
}

static void serve(struct request *req)
{
    struct fetch_response *out = req->out;
    if (req->state == NULL) {
        /* The previous request waits for a role. It would lose its session if this one began. */
        if (req->conn->roles_awaited > 0 && !req->roles_awaited) {
            request_when_roles(req, serve);
            return;
        }
        /* The answer to the previous request may find that the connection is broken. */
        request_hold(req);
        if (!interrupt_former(req)) {
            request_resume(req, former_answered, NULL);
            return;
        }
        if (!request_unhold(req))
            return;
        out->error_code = (int16_t)begin(req, req->in);
        if (out->error_code != ERR_NONE) {
            request_reply(req);
            return;
        }
        if (role_is_coming(req, req->state)) {
            request_when_roles(req, serve);
            return;
        }
    }
    round_run(req);
}

HANDLER(fetch)
{
    thread_assert(&NET);
    serve(req);
}
