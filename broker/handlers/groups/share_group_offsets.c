/* AlterShareGroupOffsets and DeleteShareGroupOffsets (KIP-932), for groups without members. An
 * error of the whole group comes without topics, as in Kafka, unless an ACL has refused one. */
#include "broker/core/config/share_settings.h"
#include "broker/core/coordinators/groups_share.h"
#include "broker/core/requests/access.h"
#include "broker/core/requests/catch_up.h"
#include "broker/features/mirror/metadata/queue_starts.h"
#include "broker/node.h"
#include "coord/image/image_shares.h"
#include "coord/image/topic_rules.h"

#define NO_PARTITION SLICE("There is no such topic or partition.")

/* Returns true if it has answered the request. */
static bool refuses(struct request *req, struct slice group, enum acl_operation operation,
                    int16_t *error_code) ON(NET)
{
    enum error_code err = ERR_UNSUPPORTED_VERSION;
    if (shares_enabled(req->image))
        err = access_check(req, ACL_GROUP, group, operation);
    if (err == ERR_NONE && group.size == 0)
        err = ERR_INVALID_GROUP_ID;
    *error_code = (int16_t)err;
    if (err != ERR_NONE)
        request_reply(req);
    return err != ERR_NONE;
}

/* Finds a topic that the client may read. */
static enum error_code topic_find(struct request *req, struct slice name,
                                  const struct image_topic **topic) ON(NET)
{
    enum error_code err = access_check(req, ACL_TOPIC, name, ACL_READ);
    *topic = err == ERR_NONE ? image_find_topic(req->image, name) : nullptr;
    return err == ERR_NONE && *topic == nullptr ? ERR_UNKNOWN_TOPIC_OR_PARTITION : err;
}

/* --- Alter --- */

static void altered(struct request *req)
{
    thread_assert(&NET);
    struct alter_share_group_offsets_response *out = req->out;
    bool denied = false;
    FOR_EACH (t, out->responses, out->responses_count)
        FOR_EACH (p, t->partitions, t->partitions_count) {
            denied = denied || p->error_code == ERR_TOPIC_AUTHORIZATION_FAILED;
            p->error_code = p->error_code != ERR_NONE ? p->error_code : out->error_code;
        }
    if (out->error_code != ERR_NONE && !denied)
        out->responses_count = 0;
    request_reply(req);
}

static void topic_alter(struct request *req, const struct alter_share_group_offsets_topic *t,
                        struct alter_share_group_offsets_topic_result *out, struct put_shares *c)
    ON(NET)
{
    const struct image_topic *topic;
    enum error_code err = topic_find(req, t->topic_name, &topic);
    out->topic_name = t->topic_name;
    out->topic_id = topic != nullptr ? topic->id : UUID_ZERO;
    out->partitions =
        alter_share_group_offsets_partition_result_array(&req->arena, t->partitions_count);
    FOR_EACH (p, t->partitions, t->partitions_count) {
        struct alter_share_group_offsets_partition_result *o =
            &out->partitions[out->partitions_count++];
        o->partition_index = p->partition_index;
        o->error_code = (int16_t)err;
        if (err == ERR_NONE && image_find_partition(topic, p->partition_index) == nullptr)
            o->error_code = ERR_UNKNOWN_TOPIC_OR_PARTITION;
        if (o->error_code == ERR_UNKNOWN_TOPIC_OR_PARTITION)
            o->error_message = NO_PARTITION;
        if (o->error_code == ERR_NONE)
            o->error_code =
                (int16_t)topic_allows(topic_kind_of(topic), TOPIC_READ_AS_QUEUE, &o->error_message);
        if (o->error_code == ERR_NONE && p->start_offset < SHARE_START_UNSET) {
            o->error_code = ERR_INVALID_REQUEST;
            o->error_message = SLICE("The start offset must not be below -1.");
        }
        if (o->error_code == ERR_NONE)
            c->shares[c->shares_count++] = (struct command_share){.topic_id = topic->id,
                                                                  .partition = p->partition_index,
                                                                  .start_offset = p->start_offset};
    }
}

/* A mirror would raise such a start again as soon as the source's workers go on. */
static bool lowers_a_copy(struct request *req, struct slice group, const struct put_shares *c)
{
    FOR_EACH (s, c->shares, c->shares_count) {
        const struct image_share *row =
            image_find_share(req->image, group, s->topic_id, s->partition);
        if (row != nullptr && s->start_offset < row->start_offset &&
            queue_is_copy(req->parts->services, req->image, group,
                          image_find_topic_by_id(req->image, s->topic_id)))
            return true;
    }
    return false;
}

HANDLER(alter_share_group_offsets)
{
    thread_assert(&NET);
    if (refuses(req, in->group_id, ACL_READ, &out->error_code))
        return;
    size_t count = 0;
    FOR_EACH (t, in->topics, in->topics_count) {
        if (image_find_topic(req->image, t->topic_name) == nullptr && request_catch_up(req))
            return;
        count += (size_t)t->partitions_count;
    }
    struct put_shares c = {.reset = true,
                           .shares = arena_need(&req->arena, count * sizeof(*c.shares))};
    out->responses = alter_share_group_offsets_topic_result_array(&req->arena, in->topics_count);
    FOR_EACH (t, in->topics, in->topics_count)
        topic_alter(req, t, &out->responses[out->responses_count++], &c);
    if (lowers_a_copy(req, in->group_id, &c)) {
        out->error_code = ERR_POLICY_VIOLATION;
        out->error_message =
            SLICE("A mirror copies this queue, and would undo that. Reset it at the "
                  "source, or after the promotion.");
        altered(req);
        return;
    }
    groups_share_change(req->node->groups, req,
                        &(struct share_change){.group = in->group_id,
                                               .reset = &c,
                                               .error_code = &out->error_code,
                                               .message = &out->error_message,
                                               .ready = altered});
}

/* --- Delete --- */

static void deleted(struct request *req)
{
    thread_assert(&NET);
    struct delete_share_group_offsets_response *out = req->out;
    bool denied = false;
    FOR_EACH (t, out->responses, out->responses_count) {
        denied = denied || t->error_code == ERR_TOPIC_AUTHORIZATION_FAILED;
        t->error_code = t->error_code != ERR_NONE ? t->error_code : out->error_code;
    }
    if (out->error_code != ERR_NONE && !denied)
        out->responses_count = 0;
    request_reply(req);
}

HANDLER(delete_share_group_offsets)
{
    thread_assert(&NET);
    if (refuses(req, in->group_id, ACL_DELETE, &out->error_code) || request_catch_up(req))
        return;
    int count;
    const struct image_share *rows = image_shares_of(req->image, in->group_id, &count);
    struct map used = {0};
    FOR_EACH (row, rows, count)
        map_put(&used, MAP_KEY(row->topic_id), req);
    struct delete_shares c = {
        .topic_ids = arena_need(&req->arena, (size_t)in->topics_count * sizeof(*c.topic_ids))};
    out->responses = delete_share_group_offsets_result_array(&req->arena, in->topics_count);
    FOR_EACH (t, in->topics, in->topics_count) {
        struct delete_share_group_offsets_result *o = &out->responses[out->responses_count++];
        const struct image_topic *topic;
        o->topic_name = t->topic_name;
        o->error_code = (int16_t)topic_find(req, t->topic_name, &topic);
        if (topic != nullptr && map_find(&used, MAP_KEY(topic->id)) != nullptr) {
            o->topic_id = c.topic_ids[c.topic_ids_count++] = topic->id;
        } else if (o->error_code != ERR_TOPIC_AUTHORIZATION_FAILED) {
            o->error_code = ERR_UNKNOWN_TOPIC_OR_PARTITION;
            o->error_message =
                topic != nullptr ? SLICE("The group has no offsets in this topic.") : NO_PARTITION;
        }
    }
    map_deinit(&used);
    groups_share_change(req->node->groups, req,
                        &(struct share_change){.group = in->group_id,
                                               .forget = &c,
                                               .error_code = &out->error_code,
                                               .message = &out->error_message,
                                               .ready = deleted});
}
