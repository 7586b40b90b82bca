/*
 * StreamsGroupHeartbeat (KIP-1071): a thread of Kafka Streams joins, sends a heartbeat, or leaves.
 *
 * While the group lacks internal topics, each heartbeat tries to create them, with the rights and
 * the quota of its client. What goes wrong is added to the status that the client logs.
 */
#include "broker/core/cluster/gathering.h"
#include "broker/core/coordinators/groups_streams.h"
#include "broker/core/requests/access.h"
#include "broker/core/requests/config_change.h"
#include "broker/core/requests/request_quota.h"
#include "broker/core/requests/submissions.h"
#include "broker/features/mirror/control.h"
#include "broker/node.h"
#include "broker/observe/audit/audit.h"
#include "coord/image/topic_rules.h"
#include "coord/metadata/metadata.h"
#include "proto/base/rng.h"

constexpr int CREATE_MS = 5000;
constexpr int NAMED_MAX = 3; /* topics that could not be created, in a status */

struct beat_state {
    struct streams_heartbeat beat;
    int16_t *errors; /* for each missing topic */
    struct slice *messages;
};

static void refuse(struct request *req, enum error_code err, struct slice message)
{
    thread_assert(&NET);
    struct streams_group_heartbeat_response *out = req->out;
    streams_group_heartbeat_response_init(out);
    out->error_code = (int16_t)err;
    out->error_message = message;
    out->status_count = 0; /* the default is null, which Apache Kafka does not send */
    request_reply(req);
}

static void list_add(struct buffer *list, const char *separator, struct slice name)
{
    buffer_printf(list, "%s" SLICE_FMT, list->size > 0 ? separator : "", SLICE_ARG(name));
}

/* --- Internal topics --- */

/* Adds `what` and the list to the status, unless the list is empty. Frees the list. */
static void status_extend(struct request *req, const char *what, struct buffer *list)
{
    struct streams_group_heartbeat_response *out = req->out;
    if (list->size > 0) {
        FOR_EACH (status, out->status, out->status_count)
            if (status->status_code == STREAMS_MISSING_INTERNAL_TOPICS)
                status->status_detail = arena_printf(&req->arena, SLICE_FMT "; %s " SLICE_FMT ".",
                                                     SLICE_ARG(status->status_detail), what,
                                                     SLICE_ARG(buffer_slice(list)));
    }
    buffer_deinit(list);
}

/* Another member may have been quicker. */
static void created(struct request *req)
{
    thread_assert(&NET);
    const struct beat_state *s = req->state;
    struct buffer failed = {0};
    for (int32_t i = 0, named = 0; i < s->beat.missing_count && named < NAMED_MAX; i++) {
        if (s->errors[i] == ERR_NONE || s->errors[i] == ERR_TOPIC_ALREADY_EXISTS)
            continue;
        struct slice why =
            s->messages[i].size > 0 ? s->messages[i] : slice_from_text(error_name(s->errors[i]));
        list_add(&failed, ", ", s->beat.missing[i].name);
        buffer_printf(&failed, " (" SLICE_FMT ")", SLICE_ARG(why));
        named++;
    }
    status_extend(req, "Creation failed:", &failed);
    request_reply(req);
}

static void submitted(struct request *req, void *arg, enum error_code err, struct slice value)
{
    struct beat_state *s = req->state;
    const struct streams_group_heartbeat_topic_info *info = arg;
    s->errors[info - s->beat.missing] = (int16_t)err;
    s->messages[info - s->beat.missing] = value;
    if (err == ERR_NONE)
        audit_topic_created(req->node->events, req, info->name);
}

static void create(struct request *req, struct submissions *all, int32_t i)
{
    thread_assert(&NET);
    struct beat_state *s = req->state;
    const struct streams_group_heartbeat_topic_info *info = &s->beat.missing[i];
    struct create_topic c = {.name = info->name,
                             .topic_id = rng_system_uuid(),
                             .partitions = info->partitions,
                             .replication_factor = info->replication_factor};
    if (c.replication_factor == 0 || c.replication_factor == -1)
        c.replication_factor = gathering_replicas(req->parts->config, gathering_takers(req->image));
    c.configs = arena_need(&req->arena, sizeof(*c.configs) * (size_t)info->topic_configs_count);
    FOR_EACH (config, info->topic_configs, info->topic_configs_count)
        c.configs[c.configs_count++] =
            (struct image_config){config->key, config_value_trim(config->value)};
    struct reason reason = {};
    s->errors[i] = (int16_t)metadata_check_create_topic(req->image, &c, &reason);
    if (s->errors[i] == ERR_NONE)
        s->errors[i] =
            (int16_t)subsystems_check_create(req->parts->services, req->image, &c, &reason);
    if (s->errors[i] == ERR_NONE)
        s->errors[i] = (int16_t)request_count_partitions(req, 0, c.partitions);
    if (s->errors[i] != ERR_NONE) {
        s->messages[i] = arena_text(&req->arena, reason.text);
        return;
    }
    submissions_add_custom(req, all, COMMAND(create_topic, &c), submitted, &s->beat.missing[i]);
}

/* A client that may not create all of them creates none. */
static void topics_create(struct request *req)
{
    thread_assert(&NET);
    struct beat_state *s = req->state;
    size_t count = (size_t)s->beat.missing_count;
    struct buffer forbidden = {0};
    FOR_EACH (info, s->beat.missing, count)
        if (access_check_topic(req, info->name, ACL_CREATE) != ERR_NONE)
            list_add(&forbidden, ", ", info->name);
    bool allowed = forbidden.size == 0;
    status_extend(req, "Unauthorized to CREATE on topics", &forbidden);
    s->errors = arena_need(&req->arena, count * sizeof(*s->errors));
    s->messages = arena_need(&req->arena, count * sizeof(*s->messages));
    struct submissions *all = submissions_new(req, CREATE_MS, created);
    for (int32_t i = 0; allowed && i < s->beat.missing_count; i++)
        create(req, all, i);
    submissions_end(req, all);
}

static void replied(struct request *req, const struct group_reply *reply)
{
    thread_assert(&NET);
    const struct beat_state *s = req->state;
    if (reply->err != ERR_NONE)
        refuse(req, reply->err, reply->beat.message);
    else if (s->beat.missing_count > 0)
        topics_create(req);
    else
        request_reply(req);
}

/* --- The topology's topics --- */

struct names {
    struct buffer internal, invalid;
    bool forbidden;
};

static void name_check(struct request *req, struct slice name, struct names *names)
{
    thread_assert(&NET);
    if (topic_allows(topic_kind_of_name(name), TOPIC_USE_IN_STREAMS, nullptr) != ERR_NONE)
        list_add(&names->internal, ",", name);
    else if (!topic_name_valid(name))
        list_add(&names->invalid, ",", names->invalid.size + name.size > 0 ? name : SLICE("\"\""));
    else if (!names->forbidden)
        names->forbidden = !access_allowed(req, ACL_TOPIC, name, ACL_DESCRIBE);
}

static enum error_code names_check(struct request *req,
                                   const struct streams_group_heartbeat_topology *t,
                                   struct slice *message)
{
    struct names names = {0};
    FOR_EACH (sub, t->subtopologies, t->subtopologies_count) {
        FOR_EACH (name, sub->source_topics, sub->source_topics_count)
            name_check(req, *name, &names);
        FOR_EACH (name, sub->repartition_sink_topics, sub->repartition_sink_topics_count)
            name_check(req, *name, &names);
        FOR_EACH (info, sub->repartition_source_topics, sub->repartition_source_topics_count)
            name_check(req, info->name, &names);
        FOR_EACH (info, sub->state_changelog_topics, sub->state_changelog_topics_count)
            name_check(req, info->name, &names);
    }
    if (names.internal.size > 0)
        *message = arena_printf(&req->arena,
                                "Use of Kafka internal topics " SLICE_FMT
                                " in a Kafka Streams topology is prohibited.",
                                SLICE_ARG(buffer_slice(&names.internal)));
    else if (names.invalid.size > 0)
        *message = arena_printf(&req->arena, "Topic names " SLICE_FMT " are not valid topic names.",
                                SLICE_ARG(buffer_slice(&names.invalid)));
    buffer_deinit(&names.internal);
    buffer_deinit(&names.invalid);
    if (!slice_is_null(*message))
        return ERR_STREAMS_INVALID_TOPOLOGY;
    return names.forbidden ? ERR_TOPIC_AUTHORIZATION_FAILED : ERR_NONE;
}

HANDLER(streams_group_heartbeat)
{
    thread_assert(&NET);
    struct slice message = SLICE_NULL;
    enum error_code err = streams_enabled(req->image)
                              ? access_check(req, ACL_GROUP, in->group_id, ACL_READ)
                              : ERR_UNSUPPORTED_VERSION;
    if (err == ERR_NONE && in->topology != nullptr)
        err = names_check(req, in->topology, &message);
    if (err == ERR_NONE)
        err = streams_request_check(in, &req->arena, &message);
    if (err == ERR_NONE && in->member_epoch == 0 &&
        mirror_control_holds_group(req->node->subsystems.mirror, req->image, in->group_id))
        err = ERR_COORDINATOR_LOAD_IN_PROGRESS;
    if (err != ERR_NONE) {
        refuse(req, err, message);
        return;
    }
    struct beat_state *s = req->state = arena_need(&req->arena, sizeof(*s));
    s->beat = (struct streams_heartbeat){
        .in = in,
        .client_id = slice_is_null(req->header.client_id) ? SLICE("") : req->header.client_id,
        .client_host = request_client_host(req),
        .arena = &req->arena,
        .out = out,
    };
    groups_streams_heartbeat(req->node->groups, req, &s->beat, replied);
}
