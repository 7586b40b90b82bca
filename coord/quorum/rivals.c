/*
 * Notices a second cluster among this cluster's nodes, and notes it as a trouble. Neither cluster
 * gives way, because both may have acknowledged records.
 *
 * Two clusters need not call each other. So the leader asks the voters of its file that it does not
 * hear. The question tells one side, and the answer tells the other.
 */
#include <stdio.h>

#include "coord/quorum/quorum_internal.h"
#include "proto/base/clock.h"
#include "proto/base/troubles.h"

constexpr int ASK_MS = TROUBLE_LASTS_MS + 500;

static const struct raft_server *member_find(const struct quorum *q, int32_t node_id)
{
    FOR_EACH (s, q->raft.configuration.servers, (int)q->raft.configuration.n)
        if (raft_id_node(s->id) == node_id)
            return s;
    return nullptr;
}

/* The subject names no peer, because the other node need not be one of this cluster. */
static void tell(struct quorum *q, int32_t node_id, const char *finding)
{
    char where[32], text[320];
    snprintf(where, sizeof(where), "node %d", node_id);
    if (finding == nullptr) {
        troubles_clear(q->options.troubles, TROUBLE_CLUSTER, -1, where);
        return;
    }
    snprintf(text, sizeof(text), "node %d %s; see Two clusters in docs/recovery.md", node_id,
             finding);
    troubles_note(q->options.troubles, TROUBLE_CLUSTER, -1, where, text);
}

void rivals_see(struct quorum *q, int32_t node_id, const char *cluster_id, uint64_t restored)
{
    if (!q->raft_running || cluster_id[0] == '\0' || strcmp(cluster_id, q->marker.cluster_id) != 0)
        return;
    tell(q, node_id,
         restored == q->marker.restored ? nullptr
                                        : "belongs to a second cluster with the same cluster id");
}

static void answered(void *arg, const struct transport_answer *answer)
{
    struct quorum *q = arg;
    q->rivals.asks--;
    if (q->closing || answer == nullptr || answer->cluster_id[0] == '\0')
        return;
    if (answer->status == STATUS_FORMED)
        rivals_see(q, answer->node_id, answer->cluster_id, answer->restored);
    /* Another cluster may have the machine of a former voter. That is no trouble. */
    const struct raft_server *member = member_find(q, answer->node_id);
    if (strcmp(answer->cluster_id, q->marker.cluster_id) != 0 && member != nullptr &&
        member->role == RAFT_VOTER && member->id != q->marker.raft_id &&
        !members_heard_lately(q, member->id))
        tell(q, answer->node_id, "is a voter here, but has the data of another cluster");
}

void rivals_turn(struct quorum *q)
{
    int64_t now_ms = clock_monotonic_ms();
    if (q->options.troubles == nullptr || !q->ready || !q->formed || q->stopping ||
        q->rivals.asks > 0 || now_ms - q->rivals.asked_ms < ASK_MS)
        return;
    struct transport_hello hello;
    join_introduce(q, &hello);
    hello.kind = TRANSPORT_ASK;
    q->rivals.asked_ms = now_ms;
    FOR_EACH (voter, q->options.voters, q->options.voters_count) {
        const struct raft_server *member = member_find(q, voter->node_id);
        if (voter->node_id < 0 || voter->node_id == q->options.node_id ||
            (member != nullptr && members_heard_lately(q, member->id)))
            continue;
        q->rivals.asks++;
        transport_ask(q->transport, voter->address, &hello, answered, q);
    }
}
