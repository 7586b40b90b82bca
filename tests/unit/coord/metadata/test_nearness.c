/* When the quorum's leader hands over to a voter that is nearer to a majority. */
#include "coord/metadata/nearness.h"
#include "proto/base/rng.h"
#include "proto/base/vec.h"
#include "tests/unit/unit.h"

constexpr int LOOK_MS = 500;
constexpr int NEAR_US = 2000;
constexpr int FAR_US = 60000;
constexpr int LONG_MS = 3 * NEARNESS_WATCH_MS;

#define MAJORITY_US(...)                                                                           \
    nearness_majority_us((int32_t[]){__VA_ARGS__}, sizeof((int32_t[]){__VA_ARGS__}) / 4)

/* Node 1 leads. */
struct three {
    struct voters_member m[3];
    struct nearness nearness;
    int64_t now_ms;
};

static struct three three_of(int32_t leader_us, int32_t second_us, int32_t third_us)
{
    return (struct three){
        .m = {{.raft_id = 1, .node_id = 1, .voter = true, .majority_us = leader_us, .leader = true},
              {.raft_id = 2, .node_id = 2, .voter = true, .majority_us = second_us},
              {.raft_id = 3, .node_id = 3, .voter = true, .majority_us = third_us}}};
}

/* Returns the first node that is to get the lead within this time, or -1. */
static int32_t look_for(struct three *t, int64_t ms)
{
    for (int64_t end_ms = t->now_ms + ms; t->now_ms < end_ms;) {
        t->now_ms += LOOK_MS;
        const struct voters_member *m = nearness_look(&t->nearness, t->m, 3, t->now_ms);
        if (m != nullptr)
            return m->node_id;
    }
    return -1;
}

static int32_t successor_of(int32_t leader_us, int32_t second_us, int32_t third_us)
{
    struct three t = three_of(leader_us, second_us, third_us);
    return look_for(&t, LONG_MS);
}

TEST(majority_is_as_far_as_its_farthest_voter)
{
    assert_int_equal(nearness_majority_us(nullptr, 0), 0);
    assert_int_equal(MAJORITY_US(7), 7);
    assert_int_equal(MAJORITY_US(60, 2), 2);
    assert_int_equal(MAJORITY_US(60, 2, 30), 30);
    assert_int_equal(MAJORITY_US(60, 2, 70, 30), 30);
    assert_int_equal(MAJORITY_US(2, 60, 2, 60), 2);
}

TEST(voter_that_did_not_answer_is_no_part_of_a_majority)
{
    assert_int_equal(MAJORITY_US(0, 60), 60);
    assert_int_equal(MAJORITY_US(0, 0), 0);
    assert_int_equal(MAJORITY_US(0, 2, 0, 0), 0);
}

TEST(far_leader_hands_over_to_the_nearest_voter_after_it_has_watched)
{
    struct three t = three_of(FAR_US, NEAR_US + 1, NEAR_US);
    assert_int_equal(look_for(&t, NEARNESS_WATCH_MS), -1);
    assert_int_equal(look_for(&t, LOOK_MS), 3);
}

TEST(leader_stays_unless_another_voter_is_much_sooner)
{
    assert_int_equal(successor_of(NEAR_US, NEAR_US, FAR_US), -1);
    assert_int_equal(successor_of(FAR_US, FAR_US, FAR_US), -1);
    assert_int_equal(successor_of(FAR_US, FAR_US / 2 + 1, FAR_US), -1);
    assert_int_equal(successor_of(FAR_US, FAR_US / 2, FAR_US), 2);
    assert_int_equal(successor_of(NEARNESS_GAIN_US + 99, 100, 100), -1);
    assert_int_equal(successor_of(NEARNESS_GAIN_US + 100, 100, 100), 2);
}

/* Older versions tell nothing. */
TEST(what_is_not_known_moves_nothing)
{
    assert_int_equal(successor_of(0, NEAR_US, NEAR_US), -1);
    assert_int_equal(successor_of(FAR_US, 0, INT32_MIN), -1);
    assert_int_equal(successor_of(FAR_US, 0, NEAR_US), 3);
}

TEST(one_look_that_disagrees_begins_the_watch_anew)
{
    for (int changed = 0; changed < 2; changed++) {
        struct three t = three_of(FAR_US, NEAR_US, FAR_US);
        int32_t usual_us = t.m[changed].majority_us;
        for (int round = 0; round < 20; round++) {
            t.m[changed].majority_us = usual_us;
            assert_int_equal(look_for(&t, NEARNESS_WATCH_MS), -1);
            t.m[changed].majority_us = t.m[!changed].majority_us;
            assert_int_equal(look_for(&t, LOOK_MS), -1);
        }
    }
}

TEST(time_in_which_the_node_did_not_look_does_not_count)
{
    struct three t = three_of(FAR_US, NEAR_US, NEAR_US);
    assert_int_equal(look_for(&t, NEARNESS_WATCH_MS), -1);
    t.now_ms += 5000;
    assert_int_equal(look_for(&t, NEARNESS_WATCH_MS), -1);
    assert_int_equal(look_for(&t, LOOK_MS), 2);
}

TEST(near_voters_that_take_turns_do_not_delay_the_handover)
{
    struct three t = three_of(FAR_US, NEAR_US, NEAR_US + 1);
    assert_int_equal(look_for(&t, NEARNESS_WATCH_MS / 2), -1);
    t.m[2].majority_us = NEAR_US - 1;
    assert_int_equal(look_for(&t, NEARNESS_WATCH_MS / 2 + LOOK_MS), 2);
}

TEST(handover_that_failed_is_repeated_only_after_a_rest)
{
    struct three t = three_of(FAR_US, NEAR_US, NEAR_US);
    assert_int_equal(look_for(&t, LONG_MS), 2);
    assert_int_equal(look_for(&t, NEARNESS_REST_MS - LOOK_MS), -1);
    assert_int_equal(look_for(&t, LOOK_MS), 2);
}

TEST(voter_is_watched_only_while_it_is_fit)
{
    for (int flaw = 0; flaw < 6; flaw++) {
        struct three t = three_of(FAR_US, NEAR_US, FAR_US);
        struct voters_member fit = t.m[1];
        t.m[1].voter = flaw != 0;
        t.m[1].leaving = flaw == 1;
        t.m[1].sick = flaw == 2;
        t.m[1].inactive = flaw == 3;
        t.m[1].silent_ms = flaw == 4 ? 2000 : 0;
        t.m[1].stuck = flaw == 5;
        assert_int_equal(look_for(&t, LONG_MS), -1);
        t.m[1] = fit;
        assert_int_equal(look_for(&t, NEARNESS_WATCH_MS), -1);
        assert_int_equal(look_for(&t, LOOK_MS), 2);
    }
}

TEST(successor_has_no_reason_to_hand_over_again)
{
    struct rng rng = {1};
    int handovers = 0;
    for (int round = 0; round < 5000; round++) {
        struct three t = three_of(0, 0, 0);
        FOR_EACH (m, t.m, 3) {
            m->majority_us = (int32_t)rng_below(&rng, FAR_US);
            m->leaving = rng_below(&rng, 4) == 0;
            m->sick = rng_below(&rng, 4) == 0;
        }
        int wanted = 1 + (int)rng_below(&rng, 3);
        int32_t successor = look_for(&t, LONG_MS);
        if (successor < 0)
            continue;
        handovers++;
        t = (struct three){.m = {t.m[0], t.m[1], t.m[2]}};
        FOR_EACH (m, t.m, 3)
            m->leader = m->node_id == successor;
        assert_int_not_equal(voters_next(t.m, 3, wanted, INT64_MAX).step, VOTERS_HAND_OVER);
        assert_int_equal(look_for(&t, LONG_MS), -1);
    }
    assert_true(handovers > 100);
}
