/* Which nodes are voters. No step leaves the quorum weaker than it was. */
#include "coord/metadata/voters.h"
#include "proto/base/vec.h"
#include "tests/unit/unit.h"

constexpr int REPLACE_MS = 60000;
constexpr int SILENT_MS = REPLACE_MS + 1;

static struct voters_member voter(int32_t id)
{
    return (struct voters_member){.raft_id = (uint64_t)id, .node_id = id, .voter = true};
}

static struct voters_member standby(int32_t id)
{
    return (struct voters_member){.raft_id = (uint64_t)id, .node_id = id};
}

static struct voters_change next(const struct voters_member *m, int count, int wanted)
{
    return voters_next(m, count, wanted, REPLACE_MS);
}

static void expect(struct voters_change c, enum voters_step step, int32_t node_id)
{
    assert_int_equal(c.step, step);
    assert_int_equal(c.member != nullptr ? c.member->node_id : -1, node_id);
}

/* The dead voter is demoted first, because a majority of the voters must be able to decide at each
 * step. */
TEST(dead_voter_loses_its_vote_before_another_gets_one)
{
    struct voters_member m[] = {voter(1), voter(2), voter(3), standby(4)};
    m[0].leader = true;
    expect(next(m, 4, 3), VOTERS_SETTLED, -1);
    m[1].silent_ms = REPLACE_MS - 1;
    expect(next(m, 4, 3), VOTERS_SETTLED, -1);
    m[1].silent_ms = SILENT_MS;
    expect(next(m, 4, 3), VOTERS_DEMOTE, 2);
    m[1].voter = false;
    expect(next(m, 4, 3), VOTERS_PROMOTE, 4);
    m[3].voter = true;
    m[1].silent_ms = 0; /* the node comes back and stays a standby */
    expect(next(m, 4, 3), VOTERS_SETTLED, -1);
}

/* The others would then need the deaf leader for their majority. */
TEST(leader_that_hears_nobody_takes_no_vote_away)
{
    struct voters_member m[] = {voter(1), voter(2), voter(3), standby(4)};
    m[0].leader = true;
    m[0].silent_ms = SILENT_MS; /* it sends nothing to itself */
    m[1].silent_ms = m[3].silent_ms = 990;
    m[2].silent_ms = 1000;
    expect(voters_next(m, 4, 3, 1000), VOTERS_SETTLED, -1);
    m[2].silent_ms = 1990; /* it was silent long before the others */
    expect(voters_next(m, 4, 3, 1000), VOTERS_DEMOTE, 3);
}

TEST(spare_controller_gets_a_vote_before_a_broker)
{
    struct voters_member m[] = {voter(1), voter(2), standby(4), standby(7)};
    m[0].leader = m[2].broker = true;
    expect(next(m, 4, 3), VOTERS_PROMOTE, 7);
    m[3].silent_ms = SILENT_MS;
    expect(next(m, 4, 3), VOTERS_PROMOTE, 4);
}

TEST(broker_loses_its_vote_before_a_controller_that_works)
{
    struct voters_member m[] = {voter(1), voter(2), voter(4), voter(7)};
    m[2].leader = m[2].broker = m[1].stuck = true;
    expect(next(m, 4, 3), VOTERS_DEMOTE, 2);
    m[1].stuck = false;
    expect(next(m, 4, 3), VOTERS_HAND_OVER, 1);
    m[2].leader = false;
    m[0].leader = true;
    expect(next(m, 4, 3), VOTERS_DEMOTE, 4);
    m[2].voter = false;
    expect(next(m, 4, 3), VOTERS_SETTLED, -1);
}

/* The stuck one may still vote. Without it, the leader and the dead one would have no majority. */
TEST(dead_voter_loses_its_vote_before_a_stuck_one)
{
    struct voters_member m[] = {voter(1), voter(2), voter(3)};
    m[0].leader = m[2].broker = m[2].stuck = true;
    m[1].silent_ms = REPLACE_MS - 1;
    expect(next(m, 3, 1), VOTERS_DEMOTE, 2);
}

static bool majority_lives(const struct voters_member *members, int count, bool stuck_ones_count)
{
    int lead = 0;
    FOR_EACH (m, members, count)
        if (m->voter)
            lead += voters_is_alive(m) && (stuck_ones_count || !m->stuck) ? 1 : -1;
    return lead > 0;
}

static void step_check(struct voters_member *m, int count, int wanted, bool stuck_ones_count)
{
    struct voters_change c = next(m, count, wanted);
    if (!majority_lives(m, count, stuck_ones_count) ||
        (c.step != VOTERS_DEMOTE && c.step != VOTERS_PROMOTE))
        return;
    m[c.member - m].voter ^= true;
    assert_true(majority_lives(m, count, stuck_ones_count));
    m[c.member - m].voter ^= true;
}

/* Walks all states of five members. A stuck one may or may not be able to vote. */
TEST(no_step_costs_the_majority)
{
    struct voters_member m[5];
    for (int bits = 0; bits < 1 << 4 * 5; bits++) {
        for (int i = 0; i < 5; i++) {
            int own = bits >> 4 * i;
            m[i] = own & 1 ? voter(i + 1) : standby(i + 1);
            m[i].leaving = own & 2;
            m[i].sick = m[i].stuck = own & 4;
            m[i].silent_ms = own & 8 ? REPLACE_MS - 1 : 0;
        }
        m[0].leader = true;
        for (int wanted = 1; m[0].voter && m[0].silent_ms == 0 && wanted <= 5; wanted += 2) {
            step_check(m, 5, wanted, true);
            step_check(m, 5, wanted, false);
        }
    }
}

TEST(dead_voter_keeps_its_vote_where_nobody_can_take_it)
{
    struct voters_member m[] = {voter(1), voter(2), voter(3), standby(4)};
    m[0].leader = true;
    m[1].silent_ms = m[3].silent_ms = SILENT_MS;
    expect(next(m, 3, 3), VOTERS_SETTLED, -1);
    expect(next(m, 4, 3), VOTERS_SETTLED, -1);
}

TEST(sick_leader_hands_over_to_a_voter_that_is_well)
{
    struct voters_member m[] = {voter(1), voter(2), voter(3)};
    m[0].leader = m[0].sick = m[1].sick = true;
    expect(next(m, 3, 3), VOTERS_HAND_OVER, 3);
    m[2].silent_ms = SILENT_MS;
    expect(next(m, 3, 3), VOTERS_SETTLED, -1);
}

TEST(leader_hands_over_to_the_voter_with_the_most_entries)
{
    struct voters_member m[] = {voter(1), voter(2), voter(3)};
    m[0].leader = m[0].sick = true;
    m[1].stored_index = 10;
    m[2].stored_index = 5000;
    expect(next(m, 3, 3), VOTERS_HAND_OVER, 3);
}

TEST(drained_voter_is_replaced_by_a_slow_standby_but_not_by_a_stuck_one)
{
    struct voters_member m[] = {voter(1), voter(2), voter(3), standby(4), standby(5)};
    m[0].leader = m[1].leaving = m[3].sick = true;
    expect(next(m, 5, 3), VOTERS_PROMOTE, 5);
    expect(next(m, 4, 3), VOTERS_PROMOTE, 4);
    m[3].stuck = true;
    expect(next(m, 4, 3), VOTERS_SETTLED, -1);
}

TEST(drained_voter_is_replaced_first_and_hands_its_leadership_over)
{
    struct voters_member m[] = {voter(1), voter(2), voter(3), standby(4)};
    m[0].leader = m[0].leaving = true;
    expect(next(m, 4, 3), VOTERS_PROMOTE, 4);
    m[3].voter = true;
    expect(next(m, 4, 3), VOTERS_HAND_OVER, 2);
    m[0].leader = false;
    m[1].leader = true;
    expect(next(m, 4, 3), VOTERS_DEMOTE, 1);
    m[0].voter = false;
    expect(next(m, 4, 3), VOTERS_SETTLED, -1);
    m[0].gone = true;
    expect(next(m, 4, 3), VOTERS_SETTLED, -1); /* the node still runs */
    m[0].silent_ms = SILENT_MS;
    expect(next(m, 4, 3), VOTERS_FORGET, 1);
}

TEST(more_and_fewer_one_at_a_time)
{
    struct voters_member m[] = {voter(1), voter(2), voter(3), standby(4), standby(5)};
    m[2].leader = true;
    expect(next(m, 5, 5), VOTERS_PROMOTE, 4);
    m[3].voter = true;
    expect(next(m, 5, 5), VOTERS_PROMOTE, 5);
    m[4].voter = true;
    expect(next(m, 5, 5), VOTERS_SETTLED, -1);
    expect(next(m, 5, 3), VOTERS_DEMOTE, 5);
    m[0].silent_ms = 5000; /* a silent voter is demoted first */
    expect(next(m, 5, 3), VOTERS_DEMOTE, 1);
}

TEST(votes_spread_over_racks)
{
    struct voters_member m[] = {voter(1), voter(2), standby(3), standby(4)};
    m[0].leader = true;
    m[0].rack = m[2].rack = SLICE("a");
    m[1].rack = SLICE("b");
    m[3].rack = SLICE("c");
    expect(next(m, 4, 3), VOTERS_PROMOTE, 4);
}

TEST(number_grows_with_the_named_members)
{
    struct voters_member m[] = {voter(1), standby(2), standby(3), standby(4)};
    m[0].leader = m[0].named = m[2].named = true;
    assert_int_equal(voters_grown(m, 4, 1), 1); /* two voters are worse than one */
    m[3].named = true;
    assert_int_equal(voters_grown(m, 4, 1), 3);
    assert_int_equal(voters_grown(m, 4, 5), 5);
    expect(next(m, 4, 3), VOTERS_PROMOTE, 3);
    m[3].leaving = true;
    assert_int_equal(voters_grown(m, 4, 1), 1);
    m[1].named = m[0].founder = m[1].founder = true;
    assert_int_equal(voters_grown(m, 4, 1), 1); /* it was lowered */
    assert_int_equal(voters_grown(m, 4, 2), 3);
}
