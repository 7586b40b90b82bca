/* Which flushes go to the journal, on disks of several kinds. */
#include "replication/journal/costs.h"
#include "tests/unit/unit.h"

constexpr int BYTES = 1000;

/* `width` syncs begin together, and each takes `us`. */
static void syncs(struct costs *c, int64_t *now_us, int width, int64_t us, int64_t quickest_us)
{
    for (int i = 0; i < width; i++)
        costs_sync_began(c, *now_us);
    *now_us += us;
    for (int i = 0; i < width; i++)
        costs_sync_ended(c, *now_us - us, *now_us, BYTES, quickest_us);
    *now_us += 1000000;
}

static int64_t cost_us(int width, int64_t us)
{
    struct costs c = {0};
    int64_t now_us = 1;
    for (int i = 0; i < 50; i++)
        syncs(&c, &now_us, width, us, us);
    return c.sync_us;
}

TEST(a_slow_sync_is_worth_more_bytes)
{
    assert_true(costs_favour_journal(cost_us(1, 50), COSTS_BYTES_MIN));
    assert_false(costs_favour_journal(cost_us(1, 50), COSTS_BYTES_MIN + 1));
    assert_true(costs_favour_journal(cost_us(1, 8000), 700000));
    assert_false(costs_favour_journal(cost_us(1, 8000), 900000));
    assert_false(costs_favour_journal(cost_us(1, 900000), COSTS_BYTES_MAX + 1));
    assert_false(costs_favour_journal(cost_us(1, 8000), 0));
}

TEST(syncs_that_a_disk_does_at_once_share_their_time)
{
    assert_in_range(cost_us(8, 8000), 600, 1200);
}

TEST(a_flush_that_found_its_file_on_disk_tells_nothing)
{
    struct costs c = {0};
    int64_t now_us = 1;
    syncs(&c, &now_us, 1, 8000, 8000);
    int64_t before_us = c.sync_us;
    syncs(&c, &now_us, 1, 3, 8000);
    assert_int_equal(c.sync_us, before_us);
}

TEST(a_stall_is_forgotten_with_the_next_quick_sync)
{
    struct costs c = {0};
    int64_t now_us = 1;
    syncs(&c, &now_us, 1, 1000, 1000);
    syncs(&c, &now_us, 1, 3000000, 3000000);
    assert_true(costs_favour_journal(c.sync_us, COSTS_BYTES_MAX));
    costs_limit(&c, 1000);
    assert_false(costs_favour_journal(c.sync_us, 200000));
}

TEST(a_slow_disk_begins_its_journal_after_fewer_flushes)
{
    assert_int_equal(costs_weight(0), 1);
    assert_int_equal(costs_weight(20000), 4);
    assert_int_equal(costs_weight(500000), 100);
}
