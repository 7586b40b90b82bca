/* OffsetCommit, from a member of the group, or from a consumer that uses the group only for its
 * offsets. */
#include "broker/core/coordinators/groups.h"
#include "broker/core/coordinators/offsets_asked.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"

constexpr int VERSION_GROUP_ERROR =
    9; /* unknown groups have their own error; member epochs are known */
constexpr int VERSION_TOPIC_ID = 10;

static void committed(struct request *req, void *arg, enum error_code err, struct slice value)
{
    (void)arg, (void)value;
    thread_assert(&NET);
    offsets_asked_answer(req, req->state,
                         err == ERR_REQUEST_TIMED_OUT ? ERR_COORDINATOR_NOT_AVAILABLE : err);
    request_reply(req);
}

OFFSETS_ASKED(offset_commit)

HANDLER(offset_commit)
{
    thread_assert(&NET);
    struct offsets_rules rules = {
        .by_id = req->header.api_version >= VERSION_TOPIC_ID,
        .metadata_max = config_number(&req->node->config, CONFIG_OFFSET_METADATA_MAX),
        .now_ms = self_stamp_ms(&req->node->self),
        .retention_ms = in->retention_time_ms,
        .refusal = access_check(req, ACL_GROUP, in->group_id, ACL_READ),
    };
    struct offsets_asked *all = offset_commit_offsets(req, &rules);
    if (rules.refusal != ERR_NONE) {
        request_reply(req);
        return;
    }
    req->state = all;
    struct commit_offsets c = {
        .group = in->group_id, .offsets = all->right, .offsets_count = all->count};
    struct group_committer who = {
        .member_id = in->member_id,
        .instance_id = in->group_instance_id,
        .generation = in->generation_id_or_member_epoch,
        .group_must_exist = req->header.api_version >= VERSION_GROUP_ERROR,
        .modern = req->header.api_version >= VERSION_GROUP_ERROR,
    };
    groups_commit(req->node->groups, req, &who, &c, committed);
}
