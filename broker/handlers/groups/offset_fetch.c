/*
 * OffsetFetch: the committed offsets of groups. Up to version 7 a request has one group, later
 * many. From version 10 on topics are named by id. A partition without a commit has offset -1 and
 * no error.
 *
 * A share group with share.offset.fetch.enable has the end minus its lag as offsets. So tools that
 * know only consumer groups find its lag.
 */
#include <stdlib.h>

#include "broker/core/config/config_groups.h"
#include "broker/core/coordinators/groups.h"
#include "broker/core/requests/access.h"
#include "broker/features/queues/queue_stats.h"
#include "broker/node.h"
#include "broker/observe/why/facts.h"
#include "coord/image/image_shares.h"
#include "proto/base/clock.h"
#include "proto/base/order.h"

/* COORDINATOR_NOT_AVAILABLE would end a Java consumer before version 3.9. */
#define UNREADABLE ERR_NOT_COORDINATOR

constexpr int HOLD_MS_MAX = 3000; /* a broker that hangs is fenced before this time is over */
constexpr int HOLD_LOOK_MS = 20;
constexpr int SINGLE_READS_MAX =
    1000; /* for more partitions it is faster to read all of the group */
constexpr int VERSION_GROUP_ERROR = 2;
constexpr int VERSION_GROUPS = 8;
constexpr int VERSION_TOPIC_ID = 10;

constexpr int LIBRDKAFKA_OFFSET_STORED = -1000;

static struct offset_fetch_group_partition none(int32_t index, enum error_code err)
{
    return (struct offset_fetch_group_partition){.partition_index = index,
                                                 .committed_offset = -1,
                                                 .committed_leader_epoch = -1,
                                                 .metadata = SLICE(""),
                                                 .error_code = (int16_t)err};
}

static struct offset_fetch_group_partition some(const struct committed_offset *c)
{
    struct offset_fetch_group_partition p = none(c->partition, ERR_NONE);
    p.committed_offset = c->offset;
    if (c->offset >= 0) {
        p.committed_leader_epoch = c->leader_epoch;
        p.metadata = slice_is_null(c->metadata) ? SLICE("") : c->metadata;
    }
    return p;
}

/* Offsets of one group, in the order of by_partition(). */
struct rows {
    struct committed_offset *items;
    int count;
};

ORDER_BY_TWO(by_partition, struct committed_offset, partition, topic)

static void rows_sort(const struct rows *rows)
{
    if (rows->count > 1)
        qsort(rows->items, (size_t)rows->count, sizeof(*rows->items), by_partition);
}

static const struct committed_offset *rows_find(const struct rows *rows, struct slice topic,
                                                int32_t partition)
{
    struct committed_offset key = {.topic = topic, .partition = partition};
    return rows->count > 0
               ? bsearch(&key, rows->items, (size_t)rows->count, sizeof(key), by_partition)
               : nullptr;
}

/* A consumer tries again after this error. INVALID_REQUEST would end it. */
static enum error_code room(struct request *req)
{
    return request_room_or(req, ERR_COORDINATOR_LOAD_IN_PROGRESS);
}

/* `all` has all of the group's offsets. With NULL each one is read by itself. */
static enum error_code fetch_topic(struct request *req, struct slice group, const struct rows *all,
                                   const struct offset_fetch_group_topic *t,
                                   struct offset_fetch_group_topic_result *o)
{
    thread_assert(&NET);
    struct slice name = t->name;
    enum error_code err = ERR_NONE;
    if (req->header.api_version >= VERSION_TOPIC_ID) {
        const struct image_topic *topic =
            req->image ? image_find_topic_by_id(req->image, t->topic_id) : nullptr;
        err = topic == nullptr ? ERR_UNKNOWN_TOPIC_ID : ERR_NONE;
        name = topic ? topic->name : SLICE("");
    }
    if (err == ERR_NONE)
        err = access_check(req, ACL_TOPIC, name, ACL_DESCRIBE);
    o->name = name;
    o->topic_id = t->topic_id;
    o->partitions_count = t->partition_indexes_count;
    o->partitions = offset_fetch_group_partition_array(&req->arena, t->partition_indexes_count);
    for (int i = 0; i < t->partition_indexes_count; i++) {
        int32_t index = t->partition_indexes[i];
        struct committed_offset c;
        o->partitions[i] = none(index, err);
        if (err != ERR_NONE)
            continue;
        enum error_code full = room(req); /* each offset may have long metadata */
        if (full != ERR_NONE)
            return full;
        if (all == nullptr &&
            quorum_read_offset(req->node->quorum, group, name, index, &req->arena, &c) < 0)
            /* This is the group's error. Clients do not try again after a partition's error. */
            return UNREADABLE;
        const struct committed_offset *found = all != nullptr ? rows_find(all, name, index) : &c;
        if (found != nullptr)
            o->partitions[i] = some(found);
        if (all != nullptr && o->partitions[i].metadata.size > 0) /* request_room() counts a copy */
            o->partitions[i].metadata = arena_copy(&req->arena, o->partitions[i].metadata);
    }
    return ERR_NONE;
}

/* Sets the topic's id in versions that need it. Returns false for a deleted topic, which has
 * none. */
static bool topic_named(const struct request *req, struct offset_fetch_group_topic_result *o)
{
    if (req->header.api_version < VERSION_TOPIC_ID)
        return true;
    const struct image_topic *topic = req->image ? image_find_topic(req->image, o->name) : nullptr;
    if (topic != nullptr)
        o->topic_id = topic->id;
    return topic != nullptr;
}

/* The offsets of a topic stand together. Topics that the client may not describe are left out. */
static void all_fill(struct request *req, const struct committed_offset *rows, int count,
                     struct offset_fetch_group_result *o)
{
    thread_assert(&NET);
    o->topics = offset_fetch_group_topic_result_array(&req->arena, count);
    struct offset_fetch_group_partition *all =
        offset_fetch_group_partition_array(&req->arena, count);
    for (int i = 0; i < count;) {
        struct offset_fetch_group_topic_result *topic = &o->topics[o->topics_count];
        topic->name = rows[i].topic;
        topic->partitions = &all[i];
        topic->partitions_count = 0;
        for (; i < count && slice_equal(rows[i].topic, topic->name); i++)
            topic->partitions[topic->partitions_count++] = some(&rows[i]);
        o->topics_count +=
            topic_named(req, topic) && access_shows(req, ACL_TOPIC, topic->name, ACL_DESCRIBE);
    }
}

static enum error_code fetch_all(struct request *req, struct slice group,
                                 struct offset_fetch_group_result *o)
{
    struct committed_offset *rows;
    int count;
    if (quorum_read_offsets(req->node->quorum, group, &req->arena, &rows, &count) < 0)
        return UNREADABLE;
    all_fill(req, rows, count, o);
    return ERR_NONE;
}

/*
 * If librdkafka's assignment changes while it asks, it overlooks UNSTABLE_OFFSET_COMMIT and goes on
 * with the offset in the answer. With Kafka's -1 it follows auto.offset.reset, and skips or repeats
 * records. With its own OFFSET_STORED it asks again. Its bindings name it in their software's name
 * or version, except Confluent's, which all use it.
 */
static int64_t unstable_offset(const struct conn *c)
{
    bool is_librdkafka = strstr(c->software_name, "rdkafka") != nullptr ||
                         strstr(c->software_version, "rdkafka") != nullptr ||
                         strstr(c->software_name, "confluent-kafka-") == c->software_name;
    return is_librdkafka ? LIBRDKAFKA_OFFSET_STORED : -1;
}

/* KIP-447: a client that asks for stable offsets gets an error for an offset that an open
 * transaction may replace. */
static void hide_unstable(const struct request *req, struct offset_fetch_group_result *o,
                          const struct rows *pending)
{
    rows_sort(pending);
    for (int i = 0; pending->count > 0 && i < o->topics_count; i++)
        for (int k = 0; k < o->topics[i].partitions_count; k++) {
            int32_t index = o->topics[i].partitions[k].partition_index;
            bool shown = o->topics[i].partitions[k].error_code == ERR_NONE;
            if (!shown || rows_find(pending, o->topics[i].name, index) == nullptr)
                continue;
            o->topics[i].partitions[k] = none(index, ERR_UNSTABLE_OFFSET_COMMIT);
            o->topics[i].partitions[k].committed_offset = unstable_offset(req->conn);
        }
}

static enum error_code named_fill(struct request *req, const struct offset_fetch_group *in,
                                  const struct rows *all, struct offset_fetch_group_result *o)
{
    enum error_code err = ERR_NONE;
    o->topics = offset_fetch_group_topic_result_array(&req->arena, in->topics_count);
    for (int i = 0; i < in->topics_count && err == ERR_NONE; i++)
        err = fetch_topic(req, in->group_id, all, &in->topics[i], &o->topics[i]);
    o->topics_count = err == ERR_NONE ? in->topics_count : 0;
    return err;
}

static enum error_code fetch_named(struct request *req, const struct offset_fetch_group *in,
                                   struct offset_fetch_group_result *o)
{
    thread_assert(&NET);
    struct rows all = {0};
    int64_t asked = 0;
    FOR_EACH (t, in->topics, in->topics_count)
        asked += t->partition_indexes_count;
    bool at_once = asked > SINGLE_READS_MAX;
    if (at_once && quorum_read_offsets(req->node->quorum, in->group_id, &req->arena, &all.items,
                                       &all.count) < 0)
        return UNREADABLE;
    rows_sort(&all);
    return named_fill(req, in, at_once ? &all : nullptr, o);
}

static bool shows_lag(const struct request *req, struct slice group)
{
    int count;
    return req->image != nullptr && image_shares_of(req->image, group, &count) != nullptr &&
           config_group_number(&req->node->config, req->image, group, "share.offset.fetch.enable");
}

/* A lag that is too low would make a scaler stop workers. So all leaders have to answer. */
static enum error_code fetch_queue(struct request *req, const struct offset_fetch_group *in,
                                   const struct queue_row *queue, int count,
                                   struct offset_fetch_group_result *o)
{
    struct rows all = {arena_need(&req->arena, sizeof(*all.items) * (size_t)count), 0};
    FOR_EACH (row, queue, count) {
        if (!row->loaded)
            return ERR_COORDINATOR_LOAD_IN_PROGRESS;
        if (row->lag >= 0)
            all.items[all.count++] = (struct committed_offset){.topic = row->topic,
                                                               .partition = row->partition,
                                                               .offset = row->end_offset - row->lag,
                                                               .leader_epoch = -1};
    }
    if (in->topics_count < 0) {
        all_fill(req, all.items, all.count, o);
        return ERR_NONE;
    }
    rows_sort(&all);
    return named_fill(req, in, &all, o);
}

/* `stats` may be NULL. */
static void fetch_group(struct request *req, const struct offset_fetch_group *in, bool stable,
                        const struct queue_stats *stats, struct offset_fetch_group_result *o)
{
    thread_assert(&NET);
    o->group_id = in->group_id;
    o->topics_count = 0;
    o->error_code = (int16_t)access_check(req, ACL_GROUP, in->group_id, ACL_DESCRIBE);
    if (o->error_code == ERR_NONE)
        o->error_code = (int16_t)groups_check_fetch(req->node->groups, in->group_id, in->member_id,
                                                    in->member_epoch);
    if (o->error_code == ERR_COORDINATOR_NOT_AVAILABLE)
        o->error_code = UNREADABLE;
    int count = 0;
    const struct queue_row *queue = stats ? queue_stats_of(stats, in->group_id, &count) : nullptr;
    if (count > 0 && shows_lag(req, in->group_id)) {
        if (o->error_code == ERR_NONE)
            o->error_code = (int16_t)fetch_queue(req, in, queue, count, o);
        return;
    }
    /* Pending offsets are read first. Otherwise a transaction that ends between the two reads would
     * be in neither, and the client would begin where the transaction had begun. */
    struct rows pending = {0};
    if (o->error_code == ERR_NONE && stable &&
        quorum_read_pending_offsets(req->node->quorum, in->group_id, &req->arena, &pending.items,
                                    &pending.count) < 0)
        o->error_code = UNREADABLE;
    if (o->error_code != ERR_NONE)
        return;
    o->error_code =
        (int16_t)(in->topics_count < 0 ? fetch_all(req, in->group_id, o) : fetch_named(req, in, o));
    hide_unstable(req, o, &pending);
}

/* --- Up to version 7: the same with other structs --- */

static void ask_one(struct request *req, const struct offset_fetch_request *in,
                    struct offset_fetch_group *group)
{
    *group = (struct offset_fetch_group){.group_id = in->group_id,
                                         .member_id = SLICE_NULL,
                                         .member_epoch = -1,
                                         .topics_count = in->topics_count};
    group->topics = offset_fetch_group_topic_array(&req->arena, MAX(in->topics_count, 0));
    for (int i = 0; i < in->topics_count; i++) {
        group->topics[i].name = in->topics[i].name;
        group->topics[i].partition_indexes = in->topics[i].partition_indexes;
        group->topics[i].partition_indexes_count = in->topics[i].partition_indexes_count;
    }
}

static void answer_one(struct request *req, const struct offset_fetch_group_result *group,
                       struct offset_fetch_response *out)
{
    out->error_code = group->error_code;
    out->topics = offset_fetch_topic_result_array(&req->arena, group->topics_count);
    out->topics_count = group->topics_count;
    for (int i = 0; i < group->topics_count; i++) {
        const struct offset_fetch_group_topic_result *t = &group->topics[i];
        struct offset_fetch_topic_result *o = &out->topics[i];
        o->name = t->name;
        o->partitions_count = t->partitions_count;
        o->partitions = offset_fetch_topic_partition_array(&req->arena, t->partitions_count);
        for (int k = 0; k < t->partitions_count; k++) {
            o->partitions[k].partition_index = t->partitions[k].partition_index;
            o->partitions[k].committed_offset = t->partitions[k].committed_offset;
            o->partitions[k].committed_leader_epoch = t->partitions[k].committed_leader_epoch;
            o->partitions[k].metadata = t->partitions[k].metadata;
            o->partitions[k].error_code = t->partitions[k].error_code;
        }
    }
}

/* Versions below 2 have no error for the group, so each partition gets it. */
static void fail_partitions(struct request *req, const struct offset_fetch_group *in,
                            struct offset_fetch_group_result *group)
{
    group->topics = offset_fetch_group_topic_result_array(&req->arena, in->topics_count);
    group->topics_count = in->topics_count;
    for (int i = 0; i < in->topics_count; i++) {
        int count = in->topics[i].partition_indexes_count;
        struct offset_fetch_group_topic_result *o = &group->topics[i];
        o->name = in->topics[i].name;
        o->partitions = offset_fetch_group_partition_array(&req->arena, count);
        o->partitions_count = count;
        for (int k = 0; k < count; k++)
            o->partitions[k] =
                none(in->topics[i].partition_indexes[k], (enum error_code)group->error_code);
    }
}

static bool may_speak_soon(const struct request *req, const struct offset_fetch_request *in)
{
    struct slice group = in->group_id;
    if (req->header.api_version >= VERSION_GROUPS)
        group = in->groups_count == 1 ? in->groups[0].group_id : SLICE_NULL;
    return !slice_is_null(group) && groups_may_speak_soon(req->node->groups, group);
}

static void group_fill(struct request *req, int32_t i, const struct queue_stats *stats)
{
    const struct offset_fetch_request *in = req->in;
    struct offset_fetch_response *out = req->out;
    out->groups[i].group_id = in->groups[i].group_id;
    out->groups[i].error_code = (int16_t)room(req);
    if (out->groups[i].error_code == ERR_NONE)
        fetch_group(req, &in->groups[i], in->require_stable, stats, &out->groups[i]);
}

static void one_group(struct request *req, int32_t i)
{
    const struct offset_fetch_request *in = req->in;
    if (!shows_lag(req, in->groups[i].group_id))
        group_fill(req, i, nullptr);
}

/* req->state is the statistics, or NULL. */
static void fill(struct request *req)
{
    thread_assert(&NET);
    const struct offset_fetch_request *in = req->in;
    struct offset_fetch_response *out = req->out;
    if (req->header.api_version < VERSION_GROUPS) {
        struct offset_fetch_group group;
        struct offset_fetch_group_result found = {0};
        ask_one(req, in, &group);
        fetch_group(req, &group, in->require_stable, req->state, &found);
        if (found.error_code != ERR_NONE && req->header.api_version < VERSION_GROUP_ERROR)
            fail_partitions(req, &group, &found);
        answer_one(req, &found, out);
        request_reply(req);
        return;
    }
    out->groups = offset_fetch_group_result_array(&req->arena, in->groups_count);
    out->groups_count = in->groups_count;
    for (int32_t i = 0; i < in->groups_count; i++)
        if (shows_lag(req, in->groups[i].group_id))
            group_fill(req, i, req->state);
    request_reply_each(req, in->groups_count, one_group);
}

static void queue_stats_add(struct request *req, struct slice group) ON(NET)
{
    if (!shows_lag(req, group) || !access_shows(req, ACL_GROUP, group, ACL_DESCRIBE))
        return;
    if (req->state == nullptr)
        req->state = queue_stats_new(&req->arena, req->image);
    queue_stats_want(req->state, group);
}

/*
 * If this node will soon be able to answer for the group, the request waits. librdkafka tries only
 * three times within half a second. A consumer that was refused three times reads nothing until the
 * group's next rebalance.
 */
static void answer(struct request *req)
{
    thread_assert(&NET);
    const struct offset_fetch_request *in = req->in;
    if (may_speak_soon(req, in) && clock_monotonic_us() - req->start_us < HOLD_MS_MAX * 1000) {
        request_when_any(req, HOLD_LOOK_MS, answer);
        return;
    }
    if (req->header.api_version < VERSION_GROUPS)
        queue_stats_add(req, in->group_id);
    FOR_EACH (group, in->groups, in->groups_count)
        queue_stats_add(req, group->group_id);
    if (req->state != nullptr)
        queue_stats_gather(req->state, req, fill);
    else
        fill(req);
}

HANDLER(offset_fetch)
{
    answer(req);
}
