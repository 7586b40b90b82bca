/* When a node may speak for the cluster, and what it says if it may not. */
#include "proto/verdict.h"
#include "tests/unit/unit.h"

/* One letter for each node from 1 on: V is a voter and broker, B only a broker, and C a voter that
 * is no broker or is fenced. In lower case the node is silent. Node 1 speaks. */
static struct verdict judged(const char *nodes, int32_t controller, enum verdict_lease lease)
{
    static struct roll_row roll[32];
    int32_t count = 0;
    for (const char *c = nodes; *c != '\0'; c++, count++)
        roll[count] = (struct roll_row){.node = count + 1,
                                        .votes = strchr("VvCc", *c) != nullptr,
                                        .serves = strchr("VvBb", *c) != nullptr,
                                        .silent = *c >= 'a'};
    return verdict_of((struct verdict_facts){1, controller, lease, roll, count});
}

TEST(a_lost_majority_outweighs_a_controller_and_a_lease)
{
    for (int32_t controller = -1; controller <= 3; controller++) {
        struct verdict v = judged("Vvv", controller, VERDICT_LEASE_HELD);
        assert_string_equal(v.text, "node 1 has lost the majority: it reaches 1 of 3 voters, and "
                                    "nodes 2 and 3 do not answer");
        assert_int_equal(v.controller, -1);
        assert_null(verdict_doubt(&v, 1));
        assert_string_equal(verdict_doubt(&v, 2), "unreachable");
    }
}

TEST(only_voters_make_a_majority_and_half_is_none)
{
    assert_int_equal(judged("VvcBB", 1, VERDICT_LEASE_HELD).kind, VERDICT_NO_MAJORITY);
    assert_int_equal(judged("VVvv", 1, VERDICT_LEASE_HELD).kind, VERDICT_NO_MAJORITY);
    assert_int_equal(judged("VVc", 1, VERDICT_LEASE_HELD).kind, VERDICT_CURRENT);
    assert_int_equal(judged("V", 1, VERDICT_LEASE_HELD).kind, VERDICT_CURRENT);
}

TEST(a_failure_that_the_controller_has_not_noticed_is_named)
{
    struct verdict v = judged("VVv", 2, VERDICT_LEASE_HELD);
    assert_string_equal(v.text, "broker 3 does not answer node 1");
    assert_int_equal(v.controller, 2);
    assert_string_equal(judged("Vbbbbbbb", 1, VERDICT_LEASE_HELD).text,
                        "brokers 2, 3, 4, 5, 6 and 2 more do not answer node 1");
    assert_int_equal(judged("VVv", 3, VERDICT_LEASE_HELD).kind, VERDICT_NO_CONTROLLER);
}

TEST(without_a_roll_call_and_a_controller_no_other_node_is_up)
{
    struct verdict v = judged("", -1, VERDICT_LEASE_HELD);
    assert_string_equal(v.text, "node 1 knows no controller, so its metadata may be old");
    assert_null(verdict_doubt(&v, 1));
    assert_string_equal(verdict_doubt(&v, 2), "unknown");
    v = judged("", 2, VERDICT_LEASE_LOST);
    assert_string_equal(verdict_doubt(&v, 2), "unknown");
    v = judged("", 2, VERDICT_LEASE_HELD);
    assert_null(verdict_doubt(&v, 2));
}

TEST(a_broker_stays_ready_during_an_election)
{
    assert_true(judged("", -1, VERDICT_LEASE_HELD).ready);
    assert_false(judged("", 2, VERDICT_LEASE_LOST).ready);
    assert_false(judged("", 2, VERDICT_LEASE_FENCED).ready);
    assert_true(judged("", 2, VERDICT_LEASE_NONE).ready);
    assert_false(judged("", -1, VERDICT_LEASE_NONE).ready);
}
