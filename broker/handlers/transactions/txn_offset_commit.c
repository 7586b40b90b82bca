/*
 * TxnOffsetCommit: the offsets that a transaction commits for a group, sent by a member of the
 * group (KIP-447) or by another producer. They take effect when the transaction commits. From
 * version 5 on this request also adds the group to the transaction (KIP-890).
 */
#include "broker/core/coordinators/groups.h"
#include "broker/core/coordinators/offsets_asked.h"
#include "broker/core/coordinators/txns.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"

constexpr int VERSION_ADDS = 5;
constexpr int VERSION_TOPIC_ID = 6;

struct commit {
    struct offsets_asked *all;
    struct group_committer who;
    struct commit_txn_offsets command;
    int attempts;
};

static enum error_code error_of(enum error_code err)
{
    if (err == ERR_PRODUCER_FENCED)
        return ERR_INVALID_PRODUCER_EPOCH;
    if (err == ERR_REQUEST_TIMED_OUT)
        return ERR_COORDINATOR_NOT_AVAILABLE;
    /* The other transaction will end by itself. After this error every client tries again. */
    return err == ERR_CONCURRENT_TRANSACTIONS ? ERR_COORDINATOR_LOAD_IN_PROGRESS : err;
}

static void committed(struct request *req, void *arg, enum error_code err, struct slice value)
{
    (void)arg, (void)value;
    thread_assert(&NET);
    struct commit *c = req->state;
    /* The group is asked again, because the partitions may have another owner by now. */
    if (txns_try_again(err, &c->attempts)) {
        groups_commit_txn(req->node->groups, req, &c->who, &c->command, committed);
        return;
    }
    offsets_asked_answer(req, c->all, error_of(err));
    request_reply(req);
}

OFFSETS_ASKED(txn_offset_commit)

HANDLER(txn_offset_commit)
{
    thread_assert(&NET);
    struct command_txn_producer producer = {in->transactional_id, in->producer_id,
                                            in->producer_epoch};
    struct offsets_rules rules = {
        .by_id = req->header.api_version >= VERSION_TOPIC_ID,
        .metadata_max = config_number(&req->node->config, CONFIG_OFFSET_METADATA_MAX),
        .now_ms = self_stamp_ms(&req->node->self),
        .retention_ms = -1,
        .refusal = access_check(req, ACL_TRANSACTIONAL_ID, in->transactional_id, ACL_WRITE),
    };
    if (rules.refusal == ERR_NONE)
        rules.refusal = access_check(req, ACL_GROUP, in->group_id, ACL_READ);
    if (rules.refusal == ERR_NONE && req->header.api_version < VERSION_ADDS)
        rules.refusal = txns_check_late(req->node->txns, req, &producer, in->group_id);
    struct offsets_asked *all = txn_offset_commit_offsets(req, &rules);
    if (rules.refusal != ERR_NONE) {
        request_reply(req);
        return;
    }
    struct commit *c = req->state = arena_need(&req->arena, sizeof(*c));
    *c = (struct commit){.all = all};
    c->command = (struct commit_txn_offsets){
        .producer = producer,
        .add = req->header.api_version >= VERSION_ADDS,
        .now_ms = rules.now_ms,
        .commit = {.group = in->group_id, .offsets = all->right, .offsets_count = all->count},
    };
    c->who = (struct group_committer){
        .member_id = in->member_id,
        .instance_id = in->group_instance_id,
        .generation = in->generation_id_or_member_epoch,
        .modern = true,
    };
    groups_commit_txn(req->node->groups, req, &c->who, &c->command, committed);
}
