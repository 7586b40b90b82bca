/* A node expires things only while its clock agrees with the majority's. */
#include "replication/replicas/node_clock.h"
#include "tests/unit/unit.h"

constexpr int64_t WALL_MS = INT64_C(1700000000000);
constexpr int64_t MONTH_MS = INT64_C(30) * 24 * 3600 * 1000;

TEST(a_node_that_starts_with_a_wrong_clock_expires_nothing_until_it_is_right)
{
    for (int64_t wrong_ms = WALL_MS - MONTH_MS; wrong_ms <= WALL_MS + MONTH_MS;
         wrong_ms += 2 * MONTH_MS) {
        struct node_clock c = {0};
        assert_false(node_clock_age(&c, 0, wrong_ms).expires);
        node_clock_hear(&c, (struct clock_vote){0}, 0, wrong_ms);
        assert_false(node_clock_age(&c, 0, wrong_ms).expires);
        node_clock_hear(&c, (struct clock_vote){2, WALL_MS}, 0, wrong_ms);
        assert_false(node_clock_age(&c, 10, wrong_ms + 10).expires);
        assert_int_equal(node_clock_stamp_ms(&c, 10, wrong_ms + 10), WALL_MS + 10);
        struct age age = node_clock_age(&c, 20, WALL_MS + 20);
        assert_true(age.expires);
        assert_int_equal(age.ms, WALL_MS + 20);
    }
}

TEST(an_answer_without_clocks_lets_nothing_expire)
{
    struct node_clock c = {0};
    node_clock_hear(&c, (struct clock_vote){-1, 0}, 0, WALL_MS);
    assert_false(node_clock_age(&c, 0, WALL_MS).expires);
}
