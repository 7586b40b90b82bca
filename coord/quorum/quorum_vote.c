/* The votes that this node gives: how they are stored, and when it may vote. */
#include "coord/quorum/quorum_internal.h"
#include "proto/base/mutant.h"

/* True when the newest configuration on this disk has this node as the only voter. */
static bool votes_alone(raft_id id, const struct raft_snapshot *snapshot,
                        const struct raft_entry *entries, size_t count)
{
    struct raft_configuration decoded;
    const struct raft_configuration *conf =
        snapshot != nullptr ? &snapshot->configuration : nullptr;
    int own = 0, others = 0;
    raft_configuration_init(&decoded);
    while (count > 0 && entries[count - 1].type != RAFT_CHANGE)
        count--;
    if (count > 0) {
        if (raft_configuration_decode(&entries[count - 1].buf, &decoded) != 0)
            return false; /* libraft reads it next and reports the error */
        conf = &decoded;
    }
    for (unsigned i = 0; conf != nullptr && i < conf->n; i++) {
        own += conf->servers[i].role == RAFT_VOTER && conf->servers[i].id == id;
        others += conf->servers[i].role == RAFT_VOTER && conf->servers[i].id != id;
    }
    raft_configuration_close(&decoded);
    return own == 1 && others == 0;
}

/*
 * The only voter leads as soon as it starts. libraft 0.22.1 lets it lead in the same term as
 * before. But in a crash the node may have lost entries of that term that another node has. New
 * entries would get the same index and term, and the other node would keep the old ones. So this
 * node begins a new term.
 */
static int load_wrapped(struct raft_io *io, raft_term *term, raft_id *vote,
                        struct raft_snapshot **snapshot, raft_index *start,
                        struct raft_entry **list, size_t *count)
{
    struct raft *raft = io->data;
    struct quorum *q = raft->data;
    int rv = q->io_load(io, term, vote, snapshot, start, list, count);
    if (rv == 0 && votes_alone(raft->id, *snapshot, *list, *count) &&
        !MUTANT(MUTANT_TERM_GOES_ON)) {
        rv = q->io_set_term(io, ++*term);
        if (rv == 0)
            rv = io->set_vote(io, raft->id);
        *vote = raft->id;
    }
    q->stored_term = rv == 0 ? *term : 0;
    return rv;
}

/*
 * When this node votes, libraft 0.22.1 writes the term first and then the vote. It does so again
 * when the same candidate asks twice. Writing the term deletes the vote. After a crash between the
 * two writes, this node could vote for another candidate in the same term. So a term that is
 * already stored is not written again.
 */
static int set_term_wrapped(struct raft_io *io, raft_term term)
{
    struct quorum *q = ((struct raft *)io->data)->data;
    if (term == q->stored_term)
        return 0;
    int rv = q->io_set_term(io, term);
    if (rv == 0)
        q->stored_term = term;
    return rv;
}

/*
 * libraft 0.22.1 does not vote when this node has no vote in its own configuration. But the
 * candidate may have a newer configuration: the leader gave this node a vote, told the candidate,
 * and died. What counts is the candidate's configuration, not that of the voter (Raft's
 * dissertation, 4.1). So for this question the node counts as a voter. All other rules stay: one
 * vote in each term, on disk before the answer, and no vote for a shorter log.
 */
void vote_asked(struct quorum *q, struct raft_io *io, struct raft_message *message)
{
    struct raft *raft = &q->raft;
    struct raft_configuration known = raft->configuration;
    struct raft_server self = {.id = raft->id, .address = raft->address, .role = RAFT_VOTER};
    bool stands_by = raft->state == RAFT_FOLLOWER && raft_role(raft) != RAFT_VOTER;
    if (stands_by && !MUTANT(MUTANT_UNKNOWN_VOTE_REFUSED))
        raft->configuration = (struct raft_configuration){&self, 1};
    q->recv(io, message);
    raft->configuration = known;
}

/*
 * The answer to a pre-vote names a term that has not begun. It may arrive when this node follows
 * its leader again. Then libraft 0.22.1 reads a candidate's flag from a follower's memory, and by
 * chance takes that term. The leader would step down. So a follower gets no such answer.
 */
void vote_answered(struct quorum *q, struct raft_io *io, struct raft_message *message)
{
    if (q->raft.state != RAFT_FOLLOWER || !message->request_vote_result.pre_vote)
        q->recv(io, message);
}

/*
 * When its leader was silent for the election timeout, a voter begins an election and forgets the
 * leader. A node without a vote remembers the leader for ever in libraft, and therefore refuses
 * every candidate. So this function makes it forget the leader, too.
 */
void vote_tick(struct quorum *q)
{
    struct raft *raft = &q->raft;
    if (raft->state != RAFT_FOLLOWER || raft_role(raft) == RAFT_VOTER ||
        q->io.time(&q->io) < raft_timeout(raft) || MUTANT(MUTANT_UNKNOWN_VOTE_REFUSED))
        return;
    raft->follower_state.current_leader.id = 0;
    raft_free(raft->follower_state.current_leader.address);
    raft->follower_state.current_leader.address = nullptr;
}

void vote_init(struct quorum *q)
{
    q->io_load = q->io.load;
    q->io_set_term = q->io.set_term;
    q->io.load = load_wrapped;
    q->io.set_term = set_term_wrapped;
}
