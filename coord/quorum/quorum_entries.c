/* Changes entries of a leader, and answers to entries, on their way to libraft. libraft 0.22.1
 * handles some of them wrongly as they are. */
#include "coord/quorum/quorum_internal.h"
#include "proto/base/mutant.h"

/* Copies the entries from `first` on into new memory. */
static void copy_from(struct raft_append_entries *a, unsigned first)
{
    const struct raft_entry *from = a->entries + first;
    size_t size = 0, at = 0;
    a->prev_log_index += first;
    a->prev_log_term = from[-1].term;
    a->n_entries -= first;
    FOR_EACH (e, from, a->n_entries)
        size += e->buf.len;
    a->entries = raft_calloc(a->n_entries, sizeof(*a->entries));
    char *batch = raft_malloc(size + 1);
    CHECK(a->entries != nullptr && batch != nullptr);
    for (unsigned i = 0; i < a->n_entries; i++) {
        a->entries[i] = from[i];
        a->entries[i].batch = batch;
        a->entries[i].buf.base = batch + at;
        if (from[i].buf.len > 0)
            memcpy(batch + at, from[i].buf.base, from[i].buf.len);
        at += from[i].buf.len;
    }
}

/*
 * The leader may send entries again that this node has only in its snapshot. libraft takes them for
 * new ones, and writes them behind its last entry. So this function removes the entries that the
 * snapshot covers. They are committed, so every leader has the same ones.
 */
static void skip_known(const struct raft_trail *trail, struct raft_append_entries *a)
{
    raft_index known = trail->snapshot.index, end = a->prev_log_index + a->n_entries;
    const struct raft_append_entries all = *a;
    if (a->prev_log_index >= known)
        return;
    if (end > known) {
        copy_from(a, (unsigned)(known - a->prev_log_index));
    } else {
        a->n_entries = 0;
        a->prev_log_index = known;
        a->prev_log_term = trail->snapshot.term;
    }
    if (all.n_entries > 0) {
        raft_free(all.entries[0].batch);
        raft_free(all.entries);
    }
}

/*
 * A message may end before the commit index that this node knows, but carry a later one. Then
 * libraft lowers its commit index to the end of the message. A snapshot taken then would get that
 * lower index, but have the state of a later one. So this function lowers the commit index in the
 * message.
 */
static void keep_commit(const struct raft *raft, struct raft_append_entries *a)
{
    if (a->prev_log_index + a->n_entries < raft->commit_index)
        a->leader_commit = MIN(a->leader_commit, raft->commit_index);
}

/*
 * libraft refuses a message of an earlier term by naming the index before its entries. But 0 means
 * success, and the confirmed index was never set. If the sender leads again, it would count that.
 */
static void refuse_old_term(const struct raft *raft, struct raft_append_entries *a)
{
    if (a->term < raft->current_term)
        a->prev_log_index = MAX(a->prev_log_index, (raft_index)1);
}

/*
 * One message can commit the last configuration change and begin with the next one. libraft marks a
 * configuration as committed only while there is no later one. If the next change was taken back,
 * this node would return to the configuration before both. So libraft is told of the commit first,
 * in a message without entries.
 */
static void commit_last_change(struct quorum *q, struct raft_io *io, struct raft_message message)
{
    struct raft_append_entries *a = &message.append_entries;
    raft_index last = q->raft.configuration_uncommitted_index;
    if (a->n_entries == 0 || a->entries[0].type != RAFT_CHANGE || last == 0 ||
        last > MIN(a->leader_commit, a->prev_log_index))
        return;
    a->n_entries = 0;
    a->entries = nullptr;
    q->recv(io, &message);
}

/*
 * When a configuration follows other entries in one message, libraft stores it under the index of
 * the first of them. Then it never counts as committed. If this node led later, it would refuse
 * every change of the quorum. So each configuration gets a message of its own here.
 */
void entries_recv(struct quorum *q, struct raft_io *io, struct raft_message part)
{
    struct raft_append_entries *a = &part.append_entries;
    if (!q->raft.snapshot.installing)
        skip_known(&q->raft.trail, a);
    refuse_old_term(&q->raft, a);
    for (;;) {
        struct raft_message rest = part;
        unsigned at = 1;
        while (at < a->n_entries && a->entries[at].type != RAFT_CHANGE)
            at++;
        bool more = at < a->n_entries;
        if (more) {
            copy_from(&rest.append_entries, at);
            a->n_entries = at;
        }
        keep_commit(&q->raft, a);
        commit_last_change(q, io, part);
        q->recv(io, &part);
        if (!more)
            return;
        part = rest;
    }
}

/*
 * True for a refusal that arrives late. A follower that had an entry in this term does not lose it,
 * so it sent the refusal before it had the entry. On such a refusal libraft would go back to an
 * index before that entry, and then send no entries any more.
 */
bool entries_refusal_is_late(const struct quorum *q, const struct raft_message *message)
{
    const struct raft_append_entries_result *result = &message->append_entries_result;
    raft_index match;
    return message->type == RAFT_APPEND_ENTRIES_RESULT && result->rejected > 0 &&
           result->term == q->raft.current_term &&
           raft_match_index(&q->raft, message->server_id, &match) == 0 && result->rejected <= match;
}

bool entries_are_lacking(const struct quorum *q, const struct raft_message *message)
{
    const struct raft_append_entries_result *result = &message->append_entries_result;
    raft_index match;
    return result->rejected > 0 && result->term == q->raft.current_term &&
           raft_match_index(&q->raft, message->server_id, &match) == 0 &&
           MIN(result->rejected - 1, result->last_log_index) < match;
}

static bool votes_in(const struct raft_configuration *conf, raft_id id)
{
    FOR_EACH (server, conf->servers, (int)conf->n) {
        if (server->id == id)
            return server->role == RAFT_VOTER;
    }
    return false;
}

/*
 * A node that loses its vote gets that configuration only after it is committed. Suppose it got the
 * entry earlier and the leader died. It could be the only node that has the entry. The others would
 * need its vote, which it refuses because their logs are shorter. And libraft does not let a node
 * without a vote lead.
 */
void entries_hold_back(const struct quorum *q, raft_id to, struct raft_append_entries *a)
{
    const struct raft *raft = &q->raft;
    raft_index change = raft->configuration_uncommitted_index;
    if (change > raft->commit_index && change > a->prev_log_index &&
        change <= a->prev_log_index + a->n_entries &&
        votes_in(&raft->configuration_committed, to) && !votes_in(&raft->configuration, to) &&
        !MUTANT(MUTANT_TOLD_OF_LOST_VOTE))
        a->n_entries = (unsigned)(change - a->prev_log_index - 1);
}
