/* How much a follower lets its leader put on their link. */
#include "replication/partition/window.h"
#include "tests/unit/unit.h"

#define MIB (1 << 20)

/* The leader always has enough to send. */
static int64_t after_answers(int64_t link_bytes, int64_t bytes_a_ms, int count)
{
    for (int i = 0; i < count; i++)
        link_bytes = window_link_bytes(link_bytes, link_bytes, link_bytes / bytes_a_ms);
    return link_bytes;
}

TEST(it_becomes_what_the_link_carries_in_half_a_second)
{
    assert_in_range(after_answers(WINDOW_BYTES_MIN, 2500, 5), 1200000, 1250000);
    assert_in_range(after_answers(10 * MIB, 2500, 1), 1200000, 1250000);
    assert_int_equal(after_answers(10 * MIB, 20, 1), WINDOW_BYTES_MIN);
}

TEST(a_quick_link_gets_the_usual_limit_within_four_answers)
{
    assert_true(after_answers(WINDOW_BYTES_MIN, 125000, 4) > 10 * MIB);
}

TEST(answers_of_one_partition_raise_it_far_beyond_their_size)
{
    int64_t link_bytes = WINDOW_BYTES_MIN;
    for (int i = 0; i < 20; i++)
        link_bytes = window_link_bytes(link_bytes, MIB, 8);
    assert_true(link_bytes > 50 * MIB);
}

TEST(small_answers_neither_lower_nor_raise_it)
{
    assert_int_equal(window_link_bytes(10 * MIB, 20000, 40), 10 * MIB);
    assert_int_equal(window_link_bytes(10 * MIB, 200, 600), 10 * MIB);
    assert_int_equal(window_link_bytes(WINDOW_BYTES_MIN, 16000, 0), WINDOW_BYTES_MIN);
}

TEST(one_answer_that_seems_to_take_no_time_does_not_open_it_wide)
{
    assert_int_equal(window_link_bytes(MIB, MIB, 0), 4 * MIB);
}

TEST(a_slow_disk_adds_what_the_link_carries_during_six_syncs)
{
    assert_int_equal(window_bytes(500000, 0), 500000);
    assert_int_equal(window_bytes(500000, 800), 5300000);
}
