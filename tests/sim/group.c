/* A group that commits growing offsets, and its coordinator, which expires old offsets. No offset
 * is old enough to expire here, whatever the wall clocks say. */
#include "coord/groups/classic/group_classic.h"
#include "tests/sim/node.h"

constexpr int RETRY_MS = 300;
constexpr int64_t RETENTION_MS = INT64_C(7) * 24 * 3600 * 1000; /* offsets.retention.minutes */

static int any_node(struct sim *s)
{
    return (int)rng_below(&s->load, (uint64_t)s->plan.nodes);
}

void group_init(struct sim *s)
{
    s->commit_offset = 1;
}

void group_step(struct sim *s)
{
    if (s->commit_id != 0 && s->now_ms - s->commit_sent_ms < RETRY_MS)
        return;
    if (s->commit_id == 0 && rng_below(&s->load, 20) != 0)
        return;
    /* The client closes the connection of a commit that timed out, so that request is not read any
     * more. A commit that the coordinator has already read may still take effect. */
    s->commit_id = (int64_t)++s->order;
    s->commit_offset = MAX(s->commit_offset, s->commit_acked) + (int64_t)rng_below(&s->load, 3);
    s->commit_sent_ms = s->now_ms;
    const struct image_slot *slot = &s->img->slots[image_slot_of(SLICE(GROUP))];
    if (slot->node_id >= 0 && rng_below(&s->load, 3) == 0)
        s->believed_coordinator = slot->node_id;
    struct message *m = message_new(MSG_COMMIT, CLIENT, s->believed_coordinator);
    m->id = s->commit_id;
    m->offset = s->commit_offset;
    post(s, m);
}

void commit_answer(struct sim *s, int n, int64_t id, enum error_code err)
{
    struct message *m = message_new(MSG_COMMITTED, n, CLIENT);
    m->id = id;
    m->err = err;
    post(s, m);
}

void commit_take(struct sim *s, int n, const struct message *m)
{
    struct node *node = &s->nodes[n];
    int32_t slot = image_slot_of(SLICE(GROUP));
    if (m->id != s->commit_id)
        return;
    if (node->wired == nullptr || node->wired->slots[slot].node_id != n) {
        commit_answer(s, n, m->id, ERR_NOT_COORDINATOR);
        return;
    }
    if (image_find_topic(node->wired, SLICE(TOPIC)) == nullptr) {
        commit_answer(s, n, m->id, ERR_UNKNOWN_TOPIC_OR_PARTITION);
        return;
    }
    struct command_offset offset = {.topic = SLICE(TOPIC),
                                    .offset = m->offset,
                                    .leader_epoch = -1,
                                    .commit_time_ms = node_stamp_ms(s, n),
                                    .expire_time_ms = -1};
    struct commit_offsets c = {slot, node->wired->slots[slot].epoch, SLICE(GROUP), &offset, 1};
    struct buffer command = {0};
    command_encode_commit_offsets(&command, &c);
    node_submit(s, n, COMMAND_COMMIT_OFFSETS, &command)->id = m->id;
    if (MUTANT(MUTANT_COMMIT_ANSWERED_EARLY))
        commit_answer(s, n, m->id, ERR_NONE);
}

void group_committed(struct sim *s, const struct message *m)
{
    if (m->id != s->commit_id)
        return;
    s->commit_id = 0;
    if (m->err != ERR_NONE) {
        s->believed_coordinator = any_node(s);
        return;
    }
    /* An acknowledged commit must be in the metadata log. */
    if (s->committed.offset < s->commit_offset)
        fail(s, "commit of offset %lld was acknowledged, but the log has %lld",
             (long long)s->commit_offset, (long long)s->committed.offset);
    s->commit_acked = s->commit_offset;
    s->commit_acked_ms = s->now_ms;
    s->seen.committed++;
}

/* --- Time --- */

void group_check_stamp(struct sim *s, int64_t commit_time_ms)
{
    int64_t off_ms = commit_time_ms - WALL_MS - s->now_ms;
    if ((off_ms > RETENTION_MS / 2 && !s->stamps_may_be_late) || off_ms < -RETENTION_MS / 2)
        fail(s, "an offset was committed with a time that is wrong by %lld hours",
             (long long)off_ms / 3600000);
}

void group_expire(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    int32_t slot = image_slot_of(SLICE(GROUP));
    if (node->wired == nullptr || node->wired->slots[slot].node_id != n ||
        node->committed.offset < 0)
        return;
    struct group_offset_age age = {SLICE(TOPIC), node->committed.time_ms, -1};
    struct age now = node_age(s, n);
    if (!now.expires || !group_offset_expired(nullptr, 0, &age, now.ms, RETENTION_MS))
        return;
    struct command_partition row = {SLICE(TOPIC), 0};
    struct delete_offsets c = {slot, node->wired->slots[slot].epoch, SLICE(GROUP), &row, 1};
    struct buffer command = {0};
    command_encode_delete_offsets(&command, &c);
    node_submit(s, n, COMMAND_DELETE_OFFSETS, &command);
}
