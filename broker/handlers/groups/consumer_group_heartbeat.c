/* ConsumerGroupHeartbeat (KIP-848): a member of the consumer protocol joins, sends a heartbeat, or
 * leaves. */
#include "broker/core/config/features.h"
#include "broker/core/coordinators/groups.h"
#include "broker/core/requests/access.h"
#include "broker/features/mirror/control.h"
#include "broker/node.h"
#include "coord/groups/consumer/assignor.h"
#include "coord/groups/heartbeat_ids.h"
#include "proto/base/rng.h"
#include "proto/text/names.h"

constexpr int VERSION_OWN_ID = 1; /* the member creates its own id */

static void replied(struct request *req, const struct group_reply *reply)
{
    thread_assert(&NET);
    struct consumer_group_heartbeat_response *out = req->out;
    const struct group_reply_heartbeat *beat = &reply->beat;
    out->error_code = (int16_t)reply->err;
    out->error_message = beat->message;
    out->member_id = reply->err == ERR_NONE ? reply->member_id : SLICE_NULL;
    out->member_epoch = beat->epoch;
    out->heartbeat_interval_ms = beat->interval_ms;
    if (beat->has_assignment) {
        struct consumer_group_heartbeat_assignment *a = arena_need(&req->arena, sizeof(*a));
        a->topic_partitions = consumer_group_heartbeat_topic_partitions_array(
            &req->arena, (int32_t)beat->partitions_count);
        int32_t *indexes = arena_need(&req->arena, (beat->partitions_count + 1) * sizeof(int32_t));
        for (size_t i = 0; i < beat->partitions_count; i++) {
            const struct set_partition *p = &beat->partitions[i];
            if (i == 0 || !uuid_equal(p->topic, p[-1].topic)) {
                a->topic_partitions[a->topic_partitions_count].topic_id = p->topic;
                a->topic_partitions[a->topic_partitions_count++].partitions = &indexes[i];
            }
            indexes[i] = p->index;
            a->topic_partitions[a->topic_partitions_count - 1].partitions_count++;
        }
        out->assignment = a;
    }
    request_reply(req);
}

static void refuse(struct request *req, enum error_code err, const char *text)
{
    struct group_reply reply = {.err = err, .beat.message = slice_from_text(text)};
    replied(req, &reply);
}

static const char *check_join(const struct consumer_group_heartbeat_request *in)
{
    if (in->rebalance_timeout_ms < 0)
        return "RebalanceTimeoutMs must be provided in first request.";
    if (in->topic_partitions_count != 0)
        return "TopicPartitions must be empty when (re-)joining.";
    if (in->subscribed_topic_names_count < 0 && slice_is_null(in->subscribed_topic_regex))
        return "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when "
               "(re-)joining.";
    return nullptr;
}

/* Returns what is wrong with the request, or NULL. */
static const char *check(const struct request *req,
                         const struct consumer_group_heartbeat_request *in)
{
    bool needs_id = req->header.api_version >= VERSION_OWN_ID || in->member_epoch != 0;
    const char *blank = heartbeat_ids_check(needs_id ? in->member_id : SLICE_NULL, in->group_id,
                                            in->instance_id, in->rack_id);
    if (blank != nullptr)
        return blank;
    if (in->member_epoch == 0)
        return check_join(in);
    if (in->member_epoch == CONSUMER_EPOCH_LEAVE_STATIC && slice_is_null(in->instance_id))
        return "InstanceId can't be null.";
    if (in->member_epoch < CONSUMER_EPOCH_LEAVE_STATIC)
        return "MemberEpoch is invalid.";
    return nullptr;
}

static bool assignor_allowed(const struct request *req, struct slice name)
{
    const char *list = config_text(&req->node->config, CONFIG_CONSUMER_ASSIGNORS);
    return slice_is_null(name) || names_have(slice_from_text(list), name);
}

static void owned_fill(const struct consumer_group_heartbeat_request *in,
                       struct partition_set *owned)
{
    FOR_EACH (t, in->topic_partitions, in->topic_partitions_count) {
        FOR_EACH (index, t->partitions, t->partitions_count)
            partition_set_push(owned, t->topic_id, *index, 0);
    }
    partition_set_sort(owned);
}

/* The member needs READ on the group, and DESCRIBE on all topics that it names. */
static enum error_code may_join(struct request *req,
                                const struct consumer_group_heartbeat_request *in)
{
    thread_assert(&NET);
    enum error_code err = access_check(req, ACL_GROUP, in->group_id, ACL_READ);
    for (int i = 0; err == ERR_NONE && i < in->subscribed_topic_names_count; i++)
        err = access_check(req, ACL_TOPIC, in->subscribed_topic_names[i], ACL_DESCRIBE);
    if (err == ERR_NONE && in->member_epoch == 0 &&
        mirror_control_holds_group(req->node->subsystems.mirror, req->image, in->group_id))
        return ERR_COORDINATOR_LOAD_IN_PROGRESS;
    return err;
}

HANDLER(consumer_group_heartbeat)
{
    thread_assert(&NET);
    const char *wrong = check(req, in);
    if (feature_level(req->image, feature_find(SLICE("group.version"))) < 1) {
        refuse(req, ERR_UNSUPPORTED_VERSION, nullptr);
        return;
    }
    enum error_code err = may_join(req, in);
    if (err != ERR_NONE) {
        refuse(req, err, nullptr);
        return;
    }
    if (wrong != nullptr) {
        refuse(req, ERR_INVALID_REQUEST, wrong);
        return;
    }
    if (!assignor_allowed(req, in->server_assignor)) {
        refuse(req, ERR_UNSUPPORTED_ASSIGNOR, "The server assignor is not supported.");
        return;
    }
    struct consumer_heartbeat beat = {
        .member_id = in->member_id,
        .epoch = in->member_epoch,
        .instance_id = in->instance_id,
        .rack = in->rack_id,
        .client_id = slice_is_null(req->header.client_id) ? SLICE("") : req->header.client_id,
        .client_host = request_client_host(req),
        .principal = access_principal(req),
        .rebalance_timeout_ms = in->rebalance_timeout_ms,
        .topics = in->subscribed_topic_names,
        .topics_count = in->subscribed_topic_names_count,
        .regex = in->subscribed_topic_regex,
        .assignor = in->server_assignor,
        .has_owned = in->topic_partitions_count >= 0,
        .unique = rng_system_uuid(),
    };
    owned_fill(in, &beat.owned);
    groups_consumer_heartbeat(req->node->groups, req, in->group_id, &beat, replied);
    partition_set_deinit(&beat.owned);
}
