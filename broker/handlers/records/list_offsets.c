/* ListOffsets: the first offset, the last one, or the offset for a timestamp. */
#include "broker/core/config/node_settings.h"
#include "broker/core/requests/access.h"
#include "broker/core/requests/named.h"
#include "broker/core/requests/request.h"
#include "proto/base/clock.h"
#include "replication/replicas/reads/reads.h"

constexpr int STORE_AGAIN_MS =
    250; /* a load from the store that has failed is only begun again by a look */

/* Returns true if this version of the request has the special timestamp. Otherwise the partition
 * gets an error. */
static bool timestamp_known(int64_t timestamp, int16_t version)
{
    switch (timestamp) {
    case -3: /* the largest timestamp */
        return version >= 7;
    case -4: /* the earliest local offset */
        return version >= 8;
    case -5: /* the latest tiered offset */
        return version >= 9;
    case -6: /* the earliest offset that is not uploaded yet */
        return version >= 11;
    default:
        return timestamp >= -2;
    }
}

/* How much longer the request may wait for the store. */
static int64_t store_wait_ms(const struct request *req)
{
    const struct list_offsets_request *in = req->in;
    int64_t most_ms = in->timeout_ms > 0 ? in->timeout_ms
                                         : node_setting_number(req->parts->config, req->image,
                                                               CONFIG_TIER_LIST_WAIT_MS);
    return most_ms - (clock_monotonic_us() - req->start_us) / 1000;
}

/* The first offset, and a record that was found by its time, do not depend on where the log
 * ends. */
static bool depends_on_end(int64_t timestamp, const struct replica_offset *found)
{
    return timestamp != -2 && (timestamp < 0 || found->offset < 0);
}

static enum error_code look_up(struct request *req, const struct list_offsets_request *in,
                               const struct image_topic *topic,
                               const struct list_offsets_partition *p,
                               struct list_offsets_partition_result *o)
{
    thread_assert(&NET);
    if (!timestamp_known(p->timestamp, req->header.api_version))
        return ERR_UNSUPPORTED_VERSION;
    struct replica *r;
    enum read_right reading = self_reading(req->parts->self);
    enum error_code err = request_partition_to_read(req, topic, p->partition_index, reading, &r);
    if (err != ERR_NONE)
        return err;
    /* No follower sends this request, so replica_id does not count. */
    enum partition_read_upto upto =
        in->isolation_level == 1 ? READ_TO_LAST_STABLE : READ_TO_HIGH_WATERMARK;
    struct replica_offset found;
    err = replica_list_offset(r, p->current_leader_epoch, p->timestamp, upto, &found);
    if (err == ERR_NONE && found.tier_pending) {
        err = ERR_REQUEST_TIMED_OUT; /* unless it is looked up again in time */
        if (store_wait_ms(req) > 0)
            request_await_data(req, r, WAIT_TIER_LOAD, found.tier_loads);
    }
    if (err == ERR_NONE && reading != READING_ALL && depends_on_end(p->timestamp, &found))
        err = ERR_NOT_LEADER_OR_FOLLOWER;
    replica_unref(r);
    o->offset = found.offset;
    o->timestamp = found.timestamp;
    o->leader_epoch = found.leader_epoch;
    return err;
}

/* Clients of older versions do not know OFFSET_NOT_AVAILABLE, and would not ask again. */
static enum error_code as_known(enum error_code err, int16_t version)
{
    return err == ERR_OFFSET_NOT_AVAILABLE && version < 5 ? ERR_LEADER_NOT_AVAILABLE : err;
}

static bool role_is_coming(const struct request *req, const struct list_offsets_request *in)
{
    for (int i = 0; req->image != nullptr && i < in->topics_count; i++) {
        const struct image_topic *topic = image_find_topic(req->image, in->topics[i].name);
        for (int k = 0; k < in->topics[i].partitions_count; k++)
            if (request_role_is_coming(req, topic, in->topics[i].partitions[k].partition_index))
                return true;
    }
    return false;
}

/* A topic of the request. */
struct asked_topic {
    enum error_code refusal;
    int32_t number; /* the same for topics of one name */
};

/* Checks the client's rights, and notes the partitions that it may ask for. A key has the topic's
 * number, because a name may be long and stand above many partitions. */
static struct asked_topic *note_all(struct request *req, const struct list_offsets_request *in,
                                    struct map *named)
{
    thread_assert(&NET);
    struct asked_topic *all =
        arena_need(&req->arena, sizeof(*all) * (size_t)MAX(in->topics_count, 0));
    struct map names = {0};
    for (int32_t i = 0; i < in->topics_count; i++) {
        const struct list_offsets_topic *t = &in->topics[i];
        all[i].refusal = access_check(req, ACL_TOPIC, t->name, ACL_DESCRIBE);
        if (all[i].refusal != ERR_NONE)
            continue;
        const struct asked_topic *same = map_put(&names, t->name, &all[i]);
        all[i].number = same != nullptr ? same->number : i;
        FOR_EACH (p, t->partitions, t->partitions_count) {
            int32_t key[] = {all[i].number, p->partition_index};
            named_note(named, MAP_KEY(key));
        }
    }
    map_deinit(&names);
    return all;
}

static void result_end(const struct request *req, enum error_code err,
                       struct list_offsets_partition_result *p)
{
    p->error_code = (int16_t)as_known(err, req->header.api_version);
    if (p->error_code != ERR_NONE)
        p->offset = p->timestamp = p->leader_epoch = -1;
}

static void look_again(struct request *req);

static void finish(struct request *req, bool pending)
{
    thread_assert(&NET);
    if (pending && (req->parked > 0 || store_wait_ms(req) > 0))
        request_when_any(req, MIN(store_wait_ms(req), (int64_t)STORE_AGAIN_MS), look_again);
    else
        request_reply(req);
}

/* Repeats the look-ups that wait for the store. */
static void look_again(struct request *req)
{
    const struct list_offsets_request *in = req->in;
    const struct list_offsets_response *out = req->out;
    bool pending = false;
    for (int i = 0; i < in->topics_count; i++) {
        const struct list_offsets_topic *t = &in->topics[i];
        for (int k = 0; k < t->partitions_count; k++) {
            struct list_offsets_partition_result *p = &out->topics[i].partitions[k];
            if (p->error_code != ERR_REQUEST_TIMED_OUT)
                continue;
            const struct image_topic *topic = image_find_topic(req->image, t->name);
            result_end(req, look_up(req, in, topic, &t->partitions[k], p), p);
            pending = pending || p->error_code == ERR_REQUEST_TIMED_OUT;
        }
    }
    finish(req, pending);
}

HANDLER(list_offsets)
{
    thread_assert(&NET);
    if (role_is_coming(req, in)) {
        request_when_roles(req, handle_list_offsets);
        return;
    }
    struct map named = {0};
    bool pending = false;
    const struct asked_topic *asked = note_all(req, in, &named);
    out->topics = list_offsets_topic_result_array(&req->arena, in->topics_count);
    out->topics_count = in->topics_count;
    for (int i = 0; i < in->topics_count; i++) {
        const struct list_offsets_topic *t = &in->topics[i];
        const struct image_topic *topic =
            req->image ? image_find_topic(req->image, t->name) : nullptr;
        struct list_offsets_topic_result *o = &out->topics[i];
        o->name = t->name;
        o->partitions = list_offsets_partition_result_array(&req->arena, t->partitions_count);
        o->partitions_count = t->partitions_count;
        for (int k = 0; k < t->partitions_count; k++) {
            struct list_offsets_partition_result *p = &o->partitions[k];
            p->partition_index = t->partitions[k].partition_index;
            p->offset = p->timestamp = p->leader_epoch = -1;
            int32_t key[] = {asked[i].number, p->partition_index};
            enum error_code err = asked[i].refusal;
            if (err == ERR_NONE)
                err = named_twice(&named, MAP_KEY(key))
                          ? ERR_INVALID_REQUEST
                          : look_up(req, in, topic, &t->partitions[k], p);
            result_end(req, err, p);
            pending = pending || err == ERR_REQUEST_TIMED_OUT;
        }
    }
    map_deinit(&named);
    finish(req, pending);
}
