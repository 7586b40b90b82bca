/* A forward jump of the wall clock makes nothing older until an hour has passed. */
#include "replication/log/cleanup/age_clock.h"
#include "tests/unit/unit.h"

constexpr int64_t HOUR_MS = INT64_C(3600) * 1000;
constexpr int64_t YEAR_MS = 365 * 24 * HOUR_MS;
constexpr int64_t WALL_MS = 50 * YEAR_MS;

TEST(it_follows_small_steps_and_steps_back)
{
    struct age_clock c = {0};
    assert_int_equal(age_clock_ms(&c, 1000, WALL_MS), WALL_MS);
    assert_int_equal(age_clock_ms(&c, 2000, WALL_MS + 30000), WALL_MS + 30000);
    assert_int_equal(age_clock_ms(&c, 3000, WALL_MS - YEAR_MS), WALL_MS - YEAR_MS);
}

TEST(a_jump_forward_counts_after_an_hour)
{
    struct age_clock c = {0};
    assert_int_equal(age_clock_ms(&c, 0, WALL_MS), WALL_MS);
    assert_int_equal(age_clock_ms(&c, 10, WALL_MS + YEAR_MS + 10), WALL_MS + 10);
    assert_int_equal(age_clock_ms(&c, HOUR_MS, WALL_MS + YEAR_MS + HOUR_MS), WALL_MS + HOUR_MS);
    int64_t now_ms = HOUR_MS + 10;
    assert_int_equal(age_clock_ms(&c, now_ms, WALL_MS + YEAR_MS + now_ms),
                     WALL_MS + YEAR_MS + now_ms);
}

TEST(a_jump_that_is_put_right_never_counts)
{
    struct age_clock c = {0};
    assert_int_equal(age_clock_ms(&c, 0, WALL_MS), WALL_MS);
    assert_int_equal(age_clock_ms(&c, 10, WALL_MS + YEAR_MS), WALL_MS + 10);
    assert_int_equal(age_clock_ms(&c, 20, WALL_MS + 20), WALL_MS + 20);
    int64_t now_ms = 2 * HOUR_MS; /* the next jump waits its own hour */
    assert_int_equal(age_clock_ms(&c, now_ms, WALL_MS + YEAR_MS), WALL_MS + now_ms);
}

TEST(a_stamp_waits_with_steps_back_too)
{
    struct age_clock c = {0};
    assert_int_equal(age_clock_stamp_ms(&c, 0, WALL_MS), WALL_MS);
    assert_int_equal(age_clock_stamp_ms(&c, 10, WALL_MS - 30000), WALL_MS - 30000);
    assert_int_equal(age_clock_stamp_ms(&c, 20, WALL_MS - YEAR_MS), WALL_MS - 30000 + 10);
    assert_int_equal(age_clock_stamp_ms(&c, 30, WALL_MS + YEAR_MS), WALL_MS - 30000 + 20);
    assert_int_equal(age_clock_stamp_ms(&c, 40, WALL_MS), WALL_MS); /* the clock was corrected */
    int64_t now_ms = HOUR_MS + 50;
    assert_int_equal(age_clock_stamp_ms(&c, 50, WALL_MS - YEAR_MS), WALL_MS + 10);
    assert_int_equal(age_clock_stamp_ms(&c, now_ms, WALL_MS - YEAR_MS), WALL_MS - YEAR_MS);
}
