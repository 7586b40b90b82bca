/* DeleteTopics, by name or by id. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/catch_up.h"
#include "broker/core/requests/named.h"
#include "broker/core/requests/request.h"
#include "broker/core/requests/request_quota.h"
#include "broker/core/requests/submissions.h"
#include "broker/features/undelete/purger.h"
#include "broker/node.h"
#include "coord/image/topic_rules.h"
#include "coord/metadata/command.h"
#include "coord/metadata/metadata.h"

constexpr int VERSION_BY_ID = 6;
constexpr int STRICT_VERSION = 5; /* the first version with THROTTLING_QUOTA_EXCEEDED (KIP-599) */

enum { KEY_ID, KEY_NAME };

struct asked {
    struct slice name; /* null: the topic is named by id */
    struct uuid id;
};

static struct asked asked_for(const struct request *req, int index)
{
    const struct delete_topics_request *in = req->in;
    if (req->header.api_version < VERSION_BY_ID)
        return (struct asked){in->topic_names[index], UUID_ZERO};
    return (struct asked){in->topics[index].name, in->topics[index].topic_id};
}

/* Uses the id if the topic exists. So a topic that is named once by name and once by id is found to
 * occur twice. */
static struct slice key_of(struct request *req, const struct asked *t)
{
    if (slice_is_null(t->name))
        return named_key(&req->arena, KEY_ID, slice_of(&t->id, sizeof(t->id)));
    const struct image_topic *topic = req->image ? image_find_topic(req->image, t->name) : nullptr;
    return topic != nullptr
               ? named_key(&req->arena, KEY_ID, slice_of(&topic->id, sizeof(topic->id)))
               : named_key(&req->arena, KEY_NAME, t->name);
}

static enum error_code find(struct request *req, struct slice name, struct uuid id,
                            const struct image_topic **topic)
{
    *topic = nullptr;
    if (slice_is_null(name) == uuid_is_zero(id))
        return ERR_INVALID_REQUEST;
    if (req->image == nullptr)
        return ERR_NOT_CONTROLLER;
    if (!config_number(&req->node->config, CONFIG_DELETE_TOPICS))
        return ERR_TOPIC_DELETION_DISABLED;
    *topic = slice_is_null(name) ? image_find_topic_by_id(req->image, id)
                                 : image_find_topic(req->image, name);
    if (*topic == nullptr)
        return slice_is_null(name) ? ERR_UNKNOWN_TOPIC_ID : ERR_UNKNOWN_TOPIC_OR_PARTITION;
    return ERR_NONE;
}

/* For an id that the client may not describe, the answer has no name. */
static enum error_code may_delete(struct request *req, const struct asked *t,
                                  struct delete_topics_result *o)
{
    thread_assert(&NET);
    const struct image_topic *topic =
        slice_is_null(t->name) && req->image ? image_find_topic_by_id(req->image, t->id) : nullptr;
    if (slice_is_null(t->name) && topic == nullptr)
        return ERR_NONE; /* every client gets the same error for an unknown id */
    enum error_code err = access_check_topic(req, topic ? topic->name : t->name, ACL_DELETE);
    if (err != ERR_NONE && topic != nullptr &&
        access_shows(req, ACL_TOPIC, topic->name, ACL_DESCRIBE))
        o->name = topic->name;
    return err;
}

/* The command names the id. Another request may have deleted the topic just before. */
static void deleted_by_name(struct request *req, void *arg, enum error_code err, struct slice value)
{
    (void)req;
    struct delete_topics_result *o = arg;
    bool is_gone = err == ERR_UNKNOWN_TOPIC_ID;
    o->error_code = (int16_t)(is_gone ? ERR_UNKNOWN_TOPIC_OR_PARTITION : err);
    o->error_message = err == ERR_NONE || is_gone ? SLICE_NULL : value;
}

static void delete_one(struct request *req, struct submissions *all, const struct asked *t,
                       const struct map *named, struct delete_topics_result *o)
{
    thread_assert(&NET);
    const struct image_topic *topic = nullptr;
    o->name = t->name;
    o->topic_id = t->id;
    o->error_code = (int16_t)may_delete(req, t, o);
    if (o->error_code == ERR_NONE)
        o->error_code =
            (int16_t)(named_twice(named, key_of(req, t)) ? ERR_INVALID_REQUEST
                                                         : find(req, t->name, t->id, &topic));
    if (o->error_code == ERR_NONE)
        o->error_code =
            (int16_t)topic_allows(topic_kind_of(topic), TOPIC_DELETE, &o->error_message);
    struct reason reason;
    if (o->error_code == ERR_NONE &&
        metadata_check_delete_topic(req->image, topic, &reason) != ERR_NONE) {
        o->error_code = ERR_TOPIC_DELETION_DISABLED;
        o->error_message = arena_printf(&req->arena, "%s", reason.text);
    }
    if (o->error_code == ERR_NONE)
        o->error_code =
            (int16_t)request_count_partitions(req, STRICT_VERSION, topic->partitions_count);
    if (o->error_code == ERR_THROTTLING_QUOTA_EXCEEDED)
        o->error_message = QUOTA_EXCEEDED;
    if (o->error_code != ERR_NONE)
        return;
    o->name = topic->name;
    o->topic_id = topic->id;
    struct delete_topic now = {.topic_id = topic->id};
    struct delete_and_keep later = purger_plan(req->parts->services, req->image, topic);
    struct buffer *command =
        later.until_ms != 0 ? COMMAND(delete_and_keep, &later) : COMMAND(delete_topic, &now);
    if (slice_is_null(t->name))
        submissions_add(req, all, command, &o->error_code, &o->error_message);
    else
        submissions_add_custom(req, all, command, deleted_by_name, o);
}

static bool all_exist(const struct request *req, int32_t count)
{
    for (int i = 0; i < count; i++) {
        struct asked t = asked_for(req, i);
        if (slice_is_null(t.name) ? image_find_topic_by_id(req->image, t.id) == nullptr
                                  : image_find_topic(req->image, t.name) == nullptr)
            return false;
    }
    return true;
}

/* Returns true if the client may delete any topic. Other clients are refused in any case, so the
 * controller need not work for them. */
static bool may_delete_any(struct request *req)
{
    thread_assert(&NET);
    return access_shows(req, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_DELETE) ||
           access_allowed_any_topic(req, ACL_DELETE);
}

HANDLER(delete_topics)
{
    thread_assert(&NET);
    bool by_struct = req->header.api_version >= VERSION_BY_ID;
    int32_t count = MAX(by_struct ? in->topics_count : in->topic_names_count, 0);
    if (req->image != nullptr && !all_exist(req, count) && may_delete_any(req) &&
        request_catch_up(req))
        return;
    struct submissions *all = submissions_new(req, in->timeout_ms, request_reply);
    struct map named = {0};
    out->responses = delete_topics_result_array(&req->arena, count);
    out->responses_count = count;
    for (int i = 0; i < count; i++) {
        struct asked t = asked_for(req, i);
        named_note(&named, key_of(req, &t));
    }
    for (int i = 0; i < count; i++) {
        struct asked t = asked_for(req, i);
        delete_one(req, all, &t, &named, &out->responses[i]);
    }
    map_deinit(&named);
    submissions_end(req, all);
}
