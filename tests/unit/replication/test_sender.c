/* What a leader sends in a stream, and how much. */
#include "replication/partition/sender.h"
#include "tests/unit/unit.h"

constexpr int WINDOW = 1000;

static void sent(struct sender *s, struct sender_part *p, int64_t bytes, int64_t end_offset)
{
    assert_true(sender_may_send(s, p));
    sender_sent(s, p, bytes, (struct read_end){end_offset, 4});
}

TEST(records_are_sent_until_the_window_is_full)
{
    struct sender s = {.window_bytes = WINDOW};
    struct sender_part p = {0};
    sender_told(&s, &p, STREAM_BEGINS, 10, 3);
    sent(&s, &p, 600, 16);
    sent(&s, &p, 600, 22);
    assert_int_equal(p.offset, 22);
    assert_int_equal(p.epoch, 4);
    assert_false(sender_may_send(&s, &p));
    sender_told(&s, &p, STREAM_GOES_ON, 16, 4);
    assert_int_equal(p.offset, 22);
    assert_int_equal(s.bytes, 600);
    assert_true(sender_may_send(&s, &p));
    sender_told(&s, &p, STREAM_GOES_ON, 22, 4);
    assert_int_equal(s.bytes, 0);
}

TEST(a_quiet_partition_does_not_wait_for_a_flooded_one)
{
    struct sender s = {.window_bytes = WINDOW};
    struct sender_part flooded = {0}, quiet = {0};
    sender_told(&s, &flooded, STREAM_BEGINS, 0, -1);
    sender_told(&s, &quiet, STREAM_BEGINS, 0, -1);
    sent(&s, &flooded, WINDOW, 50);
    sent(&s, &quiet, 10, 1);
    assert_false(sender_may_send(&s, &quiet));
    sender_told(&s, &quiet, STREAM_GOES_ON, 1, 4);
    assert_true(sender_may_send(&s, &quiet));
    assert_false(sender_may_send(&s, &flooded));
    sender_forget(&s, &flooded);
    assert_int_equal(s.bytes, 0);
}

TEST(the_leader_goes_back_for_a_follower_that_begins_again)
{
    static const struct {
        enum stream_wish wish;
        int64_t offset;
    } cases[] = {{STREAM_BEGINS, 12}, {STREAM_GOES_ON, 9}, {STREAM_GOES_ON, 17}};
    FOR_EACH (c, cases, 3) {
        struct sender s = {.window_bytes = WINDOW};
        struct sender_part p = {0};
        sender_told(&s, &p, STREAM_BEGINS, 10, 3);
        sent(&s, &p, 600, 16);
        sender_told(&s, &p, c->wish, c->offset, 2);
        assert_int_equal(p.offset, c->offset);
        assert_int_equal(p.epoch, 2);
        assert_int_equal(s.bytes, 0);
    }
}

TEST(without_a_stream_or_a_known_end_one_answer_has_records)
{
    struct sender s = {.window_bytes = WINDOW};
    struct sender_part plain = {0}, damaged = {0};
    sender_told(&s, &plain, STREAM_NONE, 10, 3);
    sent(&s, &plain, 10, 11);
    assert_false(sender_may_send(&s, &plain));
    sender_told(&s, &damaged, STREAM_BEGINS, 10, 3);
    sent(&s, &damaged, 10, 0);
    assert_false(sender_may_send(&s, &damaged));
}
