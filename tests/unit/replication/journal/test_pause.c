/* How long the journal waits between its commits. */
#include "replication/journal/costs.h"
#include "tests/unit/unit.h"

TEST(only_dense_flushes_are_gathered)
{
    assert_true(costs_favour_pauses(10000, 1000));
    assert_false(costs_favour_pauses(10000, 9000)); /* one partition on a fast disk */
    assert_false(costs_favour_pauses(2000, 200));
}

TEST(the_pause_is_brief_and_a_slow_disk_has_none)
{
    assert_int_equal(costs_pause_us(50), 150);
    assert_int_equal(costs_pause_us(1000), 1400);
    assert_int_equal(costs_pause_us(20000), 0);
}

TEST(a_drain_leaves_most_of_a_fast_disk_to_the_commits)
{
    assert_int_equal(costs_drain_pause_us(0, 100), 0);
    assert_int_equal(costs_drain_pause_us(500, 100), 2000);
    assert_int_equal(costs_drain_pause_us(3000000, 100), 20000);
    assert_int_equal(costs_drain_pause_us(5000, 10000), 1000); /* 10 s in all */
}
