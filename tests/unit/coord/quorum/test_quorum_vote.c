/* Which answers to a request for votes libraft gets. */
#include <stdlib.h>

#include "coord/quorum/quorum_internal.h"
#include "tests/unit/unit.h"

static bool taken;

static void take(struct raft_io *io, struct raft_message *message)
{
    (void)io;
    (void)message;
    taken = true;
}

static bool is_passed_on(unsigned short state, bool pre_vote)
{
    struct quorum *q = mem_zalloc(sizeof(*q));
    struct raft_message m = {.type = RAFT_REQUEST_VOTE_RESULT,
                             .request_vote_result = {.term = 3, .pre_vote = pre_vote}};
    q->raft.state = state;
    q->recv = take;
    taken = false;
    vote_answered(q, &q->io, &m);
    free(q);
    return taken;
}

TEST(a_follower_gets_no_late_answer_to_its_pre_vote)
{
    assert_false(is_passed_on(RAFT_FOLLOWER, true));
    assert_true(is_passed_on(RAFT_FOLLOWER, false));
    assert_true(is_passed_on(RAFT_CANDIDATE, true));
}
