/* CreatePartitions adds partitions to existing topics. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/catch_up.h"
#include "broker/core/requests/named.h"
#include "broker/core/requests/request.h"
#include "broker/core/requests/request_quota.h"
#include "broker/core/requests/submissions.h"
#include "coord/metadata/command.h"
#include "coord/metadata/metadata.h"

constexpr int STRICT_VERSION = 3; /* the first version with THROTTLING_QUOTA_EXCEEDED (KIP-599) */

static void command_fill(struct request *req, const struct create_partitions_topic *in,
                         struct create_partitions *c)
{
    int32_t count = in->assignments_count;
    *c = (struct create_partitions){
        .topic = in->name,
        .count = in->count,
        .assignments = arena_need(&req->arena, sizeof(*c->assignments) * (size_t)MAX(count, 0)),
        .assignments_count = count,
    };
    for (int i = 0; i < count; i++)
        c->assignments[i] = (struct command_assignment){
            .broker_ids = in->assignments[i].broker_ids,
            .broker_ids_count = MAX(in->assignments[i].broker_ids_count, 0),
        };
}

/* Answers a topic that needs no command. Returns false if the command has to be submitted. */
static bool settle_early(struct request *req, const struct map *named,
                         const struct create_partitions *c, struct create_partitions_result *o)
{
    thread_assert(&NET);
    const struct create_partitions_request *in = req->in;
    struct reason reason = {};
    if (named_twice(named, c->topic)) {
        o->error_code = ERR_INVALID_REQUEST;
        o->error_message = SLICE("Duplicate topic name.");
        return true;
    }
    enum error_code err = req->image == nullptr
                              ? ERR_NOT_CONTROLLER
                              : metadata_check_create_partitions(req->image, c, &reason);
    if (err == ERR_NONE) {
        const struct image_topic *t = image_find_topic(req->image, c->topic);
        err = request_count_partitions(req, STRICT_VERSION, c->count - t->partitions_count);
    }
    o->error_code = (int16_t)err;
    if (err == ERR_THROTTLING_QUOTA_EXCEEDED)
        o->error_message = QUOTA_EXCEEDED;
    else if (reason.text[0] != '\0')
        o->error_message = arena_text(&req->arena, reason.text);
    return err != ERR_NONE || in->validate_only;
}

/* Topics that the client may not alter are refused in any case. */
static bool any_is_missing(struct request *req, const struct create_partitions_request *in)
{
    thread_assert(&NET);
    FOR_EACH (t, in->topics, in->topics_count)
        if (req->image != nullptr && image_find_topic(req->image, t->name) == nullptr &&
            access_check(req, ACL_TOPIC, t->name, ACL_ALTER) == ERR_NONE)
            return true;
    return false;
}

HANDLER(create_partitions)
{
    thread_assert(&NET);
    if (any_is_missing(req, in) && request_catch_up(req))
        return;
    struct submissions *all = submissions_new(req, in->timeout_ms, request_reply);
    out->results = create_partitions_result_array(&req->arena, in->topics_count);
    out->results_count = in->topics_count;
    struct map named = {0};
    FOR_EACH (t, in->topics, in->topics_count)
        named_note(&named, t->name);
    for (int i = 0; i < in->topics_count; i++) {
        struct create_partitions_result *o = &out->results[i];
        struct create_partitions c;
        o->name = in->topics[i].name;
        o->error_code = (int16_t)access_check(req, ACL_TOPIC, o->name, ACL_ALTER);
        if (o->error_code != ERR_NONE)
            continue;
        command_fill(req, &in->topics[i], &c);
        if (settle_early(req, &named, &c, o))
            continue;
        submissions_add(req, all, COMMAND(create_partitions, &c), &o->error_code,
                        &o->error_message);
    }
    map_deinit(&named);
    submissions_end(req, all);
}
