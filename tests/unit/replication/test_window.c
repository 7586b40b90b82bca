/* How much a follower lets its leader put on their link. */
#include "replication/partition/window.h"
#include "tests/unit/unit.h"

constexpr int MIB = 1 << 20;

/* No other answer has come lately. */
static int64_t after_answer(int64_t link_bytes, int64_t bytes, int64_t took_ms)
{
    struct link_window w = {.link_bytes = link_bytes};
    window_note(&w, bytes, took_ms, 60000);
    return w.link_bytes;
}

/* The leader always has enough to send. */
static int64_t after_answers(int64_t link_bytes, int64_t bytes_a_ms, int count)
{
    for (int i = 0; i < count; i++)
        link_bytes = after_answer(link_bytes, link_bytes, link_bytes / bytes_a_ms);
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
        link_bytes = after_answer(link_bytes, MIB, 8);
    assert_true(link_bytes > 50 * MIB);
}

TEST(one_small_answer_neither_lowers_nor_raises_it)
{
    assert_int_equal(after_answer(10 * MIB, 20000, 40), 10 * MIB);
    assert_int_equal(after_answer(10 * MIB, 200, 600), 10 * MIB);
    assert_int_equal(after_answer(WINDOW_BYTES_MIN, 16000, 0), WINDOW_BYTES_MIN);
}

TEST(many_small_answers_raise_it_to_what_arrives_in_half_a_second)
{
    struct link_window w = WINDOW_NEW;
    for (int64_t now_ms = 1000; now_ms < 60000; now_ms++)
        window_note(&w, 3000, 0, now_ms);
    assert_int_equal(w.link_bytes, 500 * 3000);
}

TEST(an_answer_that_ends_in_that_time_may_have_begun_before)
{
    struct link_window w = WINDOW_NEW;
    window_note(&w, MIB, 8000, 60000);
    window_note(&w, 200, 1, 60001);
    assert_int_equal(w.link_bytes, WINDOW_BYTES_MIN);
}

TEST(one_answer_that_seems_to_take_no_time_does_not_open_it_wide)
{
    assert_int_equal(after_answer(MIB, MIB, 0), 4 * MIB);
}

TEST(a_slow_disk_adds_what_the_link_carries_during_six_syncs)
{
    struct link_window w = {.link_bytes = 500000};
    assert_int_equal(window_bytes(&w, 0), 500000);
    assert_int_equal(window_bytes(&w, 800), 5300000);
}
