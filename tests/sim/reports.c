/* What a simulated node tells the metadata about its replicas, and whether the election that
 * follows keeps the promise: no record is lost while a running node has it. */
#include "coord/image/best_log.h"
#include "coord/image/offline.h"
#include "tests/sim/node.h"

constexpr int REPORT_MS = 300; /* between two reports of the same replica */

static const struct image_partition *wired_partition(const struct node *node, int index)
{
    const struct image_topic *topic =
        node->wired ? image_find_topic(node->wired, SLICE(TOPIC)) : nullptr;
    return image_find_partition(topic, index);
}

static bool is_readable(const struct sim *s, const struct replica *r)
{
    return s->nodes[r->node].up && !r->offline && !log_is_failed(partition_log(r->partition));
}

static void tell_failure(struct sim *s, struct replica *r, enum offline_news news)
{
    const struct node *node = &s->nodes[r->node];
    struct replica_failed c = {.node_id = r->node,
                               .broker_epoch = node->broker_epoch,
                               .topic_id = image_find_topic(node->wired, SLICE(TOPIC))->id,
                               .partition = r->index,
                               .returned = news == OFFLINE_RETURNED};
    struct buffer command = {0};
    command_encode_replica_failed(&command, &c);
    node_submit(s, r->node, COMMAND_REPLICA_FAILED, &command);
}

static void tell_log(struct sim *s, struct replica *r, const struct image_partition *p)
{
    const struct node *node = &s->nodes[r->node];
    struct command_log log = {.topic_id = image_find_topic(node->wired, SLICE(TOPIC))->id,
                              .partition = r->index,
                              .leader_epoch = p->leader_epoch};
    struct report_logs c = {r->node, node->broker_epoch, &log, 1};
    struct buffer command = {0}, text = {0};
    folder_report(node->folder, log.topic_id, r->index, &log.report);
    r->reported_all = is_readable(s, r) && holds_promises(s, r);
    log_report_print(&log.report, &text);
    trace(s, "partition %d: report " SLICE_FMT, r->index, SLICE_ARG(buffer_slice(&text)));
    buffer_deinit(&text);
    command_encode_report_logs(&command, &c);
    node_submit(s, r->node, COMMAND_REPORT_LOGS, &command);
}

/* Returns whether the metadata lacks something. */
static bool replica_tell(struct sim *s, struct replica *r)
{
    const struct node *node = &s->nodes[r->node];
    const struct image_partition *p = wired_partition(node, r->index);
    if (p == nullptr || !ids_contain(p->replicas, p->replicas_count, r->node))
        return false;
    enum offline_news news = offline_news(p, r->node, !r->offline);
    if (news == OFFLINE_KNOWN && !offline_wants_report(p, r->node, !r->offline))
        return false;
    bool closing = r->offline && r->partition != nullptr;
    bool told =
        r->told_ms > 0 && s->now_ms - r->told_ms < REPORT_MS && r->told_epoch == p->partition_epoch;
    if (told || closing || r->leaving)
        return true;
    r->told_ms = s->now_ms;
    r->told_epoch = p->partition_epoch;
    if (news != OFFLINE_KNOWN)
        tell_failure(s, r, news);
    else
        tell_log(s, r, p);
    return true;
}

void reports_step(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    bool lacks = false;
    if (node->wired == nullptr || node->broker_epoch < 0)
        return;
    FOR_EACH (r, node->replicas, s->plan.partitions)
        lacks = replica_tell(s, r) || lacks;
    node->reported = node->reported || !lacks;
}

/* Whether the replica runs, as far as the metadata can know, and has every promised record. */
static bool has_all(struct sim *s, int n, int index)
{
    const struct replica *r = &s->nodes[n].replicas[index];
    const struct image_partition *p = committed_partition(s, index);
    const struct image_broker *b = image_find_broker(s->img, n);
    return is_readable(s, r) && node_registered(s, n, s->img) &&
           (b->starting || (!b->fenced && !b->shutting_down)) &&
           !(b->demotion.fails_over &&
             (broker_is_stuck(s->img, n) || partition_is_sure_of(p, n))) &&
           ids_contain(p->replicas, p->replicas_count, n) && holds_promises(s, r);
}

/* A member lost records without a trace, and the only other one may not be running. */
static bool may_lack_records(const struct sim *s, const struct image_partition *old)
{
    bool harmed = false;
    for (int n = 0; n < s->plan.nodes; n++)
        harmed = harmed || (s->nodes[n].lossy && partition_has_member(old, n));
    return harmed && old->isr_count + old->elr_count < REPLICAS && s->plan.script == nullptr;
}

/* A leader that was away during such an election may learn of a commit only afterwards. */
static void absence_note(struct sim *s, int index, const struct image_partition *old)
{
    struct unseen unseen = {.epoch = old->leader_epoch};
    for (int n = 0; n < s->plan.nodes; n++) {
        const struct replica *r = &s->nodes[n].replicas[index];
        if (has_all(s, n, index))
            unseen.offset = MAX(unseen.offset, log_end_offset(partition_log(r->partition)));
        else if (partition_is_sure_of(old, n) && is_readable(s, r))
            unseen.ends[n] = log_end_offset(partition_log(r->partition));
    }
    s->promises[index].unseen = unseen;
}

void check_commit(struct sim *s, const struct replica *r, const struct parked *w)
{
    const struct unseen *unseen = &s->promises[r->index].unseen;
    s->beyond_promise |= w->leader_epoch < unseen->epoch && w->end_offset > unseen->offset &&
                         w->end_offset <= unseen->ends[r->node];
}

void check_election(struct sim *s, int index, const struct image_partition *old)
{
    const struct image_partition *p = committed_partition(s, index);
    if (old->leader >= 0 || p->leader < 0 || partition_is_sure_of(old, p->leader))
        return;
    const struct replica *winner = &s->nodes[p->leader].replicas[index];
    s->seen.by_logs++;
    s->seen.outsiders += !partition_has_member(old, p->leader);
    if (!partition_has_member(old, p->leader)) /* it may have missed a deletion of records */
        s->promises[index].deleted_to = 0;
    if (may_lack_records(s, old) && has_all(s, p->leader, index))
        absence_note(s, index, old);
    if (is_readable(s, winner) ? holds_promises(s, winner) : winner->reported_all)
        return;
    for (int n = 0; n < s->plan.nodes; n++)
        if (has_all(s, n, index))
            fail(s, "node %d leads partition %d, but only node %d has all records", p->leader,
                 index, n);
    if (may_lack_records(s, old))
        s->beyond_promise = true;
    else
        fail(s, "node %d leads partition %d, and lacks records", p->leader, index);
}
