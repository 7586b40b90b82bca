/* ShareGroupHeartbeat (KIP-932): a member of a share group joins, sends a heartbeat, or leaves. */
#include "broker/core/config/share_settings.h"
#include "broker/core/coordinators/groups_share.h"
#include "broker/core/requests/access.h"
#include "broker/features/mirror/control.h"
#include "broker/node.h"
#include "coord/groups/heartbeat_ids.h"
#include "coord/image/topic_rules.h"

constexpr int MEMBER_ID_MAX = 36; /* a UUID as text */

static struct share_group_heartbeat_assignment *assignment_of(
    struct arena *arena, const struct group_reply_heartbeat *beat)
{
    struct partition_set set = {(struct set_partition *)beat->partitions, beat->partitions_count,
                                0};
    struct share_group_heartbeat_assignment *a = arena_need(arena, sizeof(*a));
    a->topic_partitions = share_group_heartbeat_topic_partitions_array(arena, (int32_t)set.count);
    for (size_t i = 0; i < set.count;) {
        size_t end = partition_set_topic_end(&set, i);
        struct share_group_heartbeat_topic_partitions *o =
            &a->topic_partitions[a->topic_partitions_count++];
        o->topic_id = set.items[i].topic;
        o->partitions = arena_need(arena, (end - i) * sizeof(*o->partitions));
        while (i < end)
            o->partitions[o->partitions_count++] = set.items[i++].index;
    }
    return a;
}

static void replied(struct request *req, const struct group_reply *reply)
{
    thread_assert(&NET);
    struct share_group_heartbeat_response *out = req->out;
    const struct group_reply_heartbeat *beat = &reply->beat;
    out->error_code = (int16_t)reply->err;
    out->error_message = arena_copy(&req->arena, beat->message);
    out->member_id =
        reply->err == ERR_NONE ? arena_copy(&req->arena, reply->member_id) : SLICE_NULL;
    out->member_epoch = beat->epoch;
    out->heartbeat_interval_ms = beat->interval_ms;
    if (beat->has_assignment)
        out->assignment = assignment_of(&req->arena, beat);
    /* A leader must know the share-partition before the member fetches from it. */
    if (beat->partitions_count > 0)
        request_when_everywhere(req, request_reply);
    else
        request_reply(req);
}

/* Returns what is wrong with the request, or NULL. */
static const char *check(const struct share_group_heartbeat_request *in)
{
    const char *blank = heartbeat_ids_check(in->member_id, in->group_id, SLICE_NULL, in->rack_id);
    if (blank != nullptr)
        return blank;
    if (in->member_id.size > MEMBER_ID_MAX)
        return "MemberId can't have more than 36 characters.";
    if (in->member_epoch == 0 && in->subscribed_topic_names_count <= 0)
        return "SubscribedTopicNames must be set in first request.";
    return in->member_epoch < CONSUMER_EPOCH_LEAVE ? "MemberEpoch is invalid." : nullptr;
}

HANDLER(share_group_heartbeat)
{
    thread_assert(&NET);
    struct group_reply refusal = {.err = ERR_UNSUPPORTED_VERSION};
    if (shares_enabled(req->image))
        refusal.err = access_check(req, ACL_GROUP, in->group_id, ACL_READ);
    else if (req->image == nullptr)
        refusal.err = ERR_COORDINATOR_NOT_AVAILABLE;
    for (int i = 0; refusal.err == ERR_NONE && i < in->subscribed_topic_names_count; i++)
        refusal.err = access_check(req, ACL_TOPIC, in->subscribed_topic_names[i], ACL_DESCRIBE);
    if (refusal.err == ERR_NONE && check(in) != nullptr) {
        refusal.err = ERR_INVALID_REQUEST;
        refusal.beat.message = slice_from_text(check(in));
    }
    FOR_EACH (name, in->subscribed_topic_names, in->subscribed_topic_names_count)
        if (refusal.err == ERR_NONE)
            refusal.err =
                topic_allows(topic_kind_of_name(*name), TOPIC_READ_AS_QUEUE, &refusal.beat.message);
    if (refusal.err == ERR_NONE && in->member_epoch == 0 &&
        mirror_control_holds_group(req->node->subsystems.mirror, req->image, in->group_id))
        refusal.err = ERR_COORDINATOR_LOAD_IN_PROGRESS;
    if (refusal.err != ERR_NONE) {
        replied(req, &refusal);
        return;
    }
    struct group_share_heartbeat beat = {
        .member_id = in->member_id,
        .epoch = in->member_epoch,
        .rack = in->rack_id,
        .client_id = slice_is_null(req->header.client_id) ? SLICE("") : req->header.client_id,
        .client_host = request_client_host(req),
        .topics = in->subscribed_topic_names,
        .topics_count = in->subscribed_topic_names_count,
    };
    groups_share_heartbeat(req->node->groups, req, in->group_id, &beat, replied);
}
