/* Which flushes go to the journal, on disks of several kinds. */
#include "proto/base/check.h"
#include "replication/journal/costs.h"
#include "tests/unit/unit.h"

constexpr int LARGE = 100000;
constexpr int64_t SECOND_US = 1000000;

struct folder {
    struct costs costs;
    struct costs_moment now;
};

static struct folder folder_new(int64_t sync_us)
{
    return (struct folder){.costs.quickest_us = sync_us, .now.us = SECOND_US};
}

static bool is_thrifty(const struct folder *f)
{
    return !costs_favour_journal(&f->costs, LARGE);
}

/* The disk writes so much. Unless the folder is thrifty, half of it is the journal's. */
static void pass(struct folder *f, int64_t us, int64_t mb_s)
{
    f->now.us += us;
    f->now.waited_us += mb_s > 0 ? us : 0;
    f->now.journal_bytes += is_thrifty(f) ? 0 : us * mb_s / 2;
    f->now.segment_bytes += us * mb_s / (is_thrifty(f) ? 1 : 2);
}

/* Commits follow each other until it is thrifty, or for a minute. Returns for how long. */
static int64_t commits_us(struct folder *f, int64_t each_us, int64_t gap_us, int64_t mb_s)
{
    int64_t from_us = f->now.us;
    while (!is_thrifty(f) && f->now.us - from_us < 60 * SECOND_US) {
        pass(f, gap_us, 0);
        struct costs_moment began = f->now;
        pass(f, each_us, mb_s);
        costs_committed(&f->costs, began, f->now);
    }
    return f->now.us - from_us;
}

/* Returns for how long it stays thrifty, while the syncs carry so much. */
static int64_t spell_us(struct folder *f, int64_t mb_s)
{
    int64_t from_us = f->now.us;
    for (int64_t wait_us = 0; is_thrifty(f); wait_us = costs_look(&f->costs, f->now))
        pass(f, wait_us, mb_s);
    return f->now.us - from_us;
}

TEST(a_slow_sync_is_worth_more_bytes)
{
    assert_true(costs_favour_journal(&(struct costs){0}, 256 << 10));
    assert_false(costs_favour_journal(&(struct costs){.quickest_us = 50}, (256 << 10) + 1));
    assert_true(costs_favour_journal(&(struct costs){.quickest_us = 8000}, 700000));
    assert_false(costs_favour_journal(&(struct costs){.quickest_us = 8000}, 900000));
    assert_false(costs_favour_journal(&(struct costs){.quickest_us = 900000}, COSTS_BYTES_MAX + 1));
    assert_false(costs_favour_journal(&(struct costs){0}, 0));
}

TEST(a_disk_at_its_limit_of_bytes_journals_only_the_smallest_flushes)
{
    struct folder f = folder_new(2000);
    assert_int_equal(commits_us(&f, 20000, 0, 125), 100000);
    assert_true(costs_favour_journal(&f.costs, COSTS_BYTES_MIN));
    assert_false(costs_favour_journal(&f.costs, COSTS_BYTES_MIN + 1));
}

TEST(quick_commits_and_bursts_and_stalls_are_no_such_limit)
{
    struct folder f = folder_new(2000);
    commits_us(&f, 8000, 0, 500);
    commits_us(&f, 20000, 30000, 500);
    commits_us(&f, 500000, 0, 10);
    assert_false(is_thrifty(&f));
}

TEST(a_spell_is_short_unless_the_limit_is_met_again_soon)
{
    struct folder f = folder_new(2000);
    for (int64_t seconds = 4; seconds <= 1024; seconds *= 2) {
        assert_int_equal(commits_us(&f, 20000, 0, 125), 100000);
        assert_int_equal(spell_us(&f, 100), MIN(seconds, 512) * SECOND_US);
    }
    pass(&f, 10 * SECOND_US, 0);
    commits_us(&f, 20000, 0, 125);
    assert_int_equal(spell_us(&f, 100), 4 * SECOND_US);
}

TEST(syncs_that_carry_less_are_tried_ever_more_rarely)
{
    struct folder f = folder_new(8000);
    commits_us(&f, 50000, 0, 150);
    for (int64_t seconds = 4; seconds <= 32; seconds *= 2) {
        assert_int_equal(spell_us(&f, 74), 200000);
        assert_in_range(commits_us(&f, 50000, 0, 150), seconds * SECOND_US - 200000,
                        seconds * SECOND_US);
    }
}

TEST(large_flushes_beside_the_commits_count_in_full)
{
    struct folder f = folder_new(100);
    while (!is_thrifty(&f)) {
        struct costs_moment began = f.now;
        pass(&f, 10000, 400);
        f.now.segment_bytes += 10000 * 300;
        costs_committed(&f.costs, began, f.now);
    }
    assert_int_equal(spell_us(&f, 490), 200000);
}

TEST(a_spell_ends_when_the_load_falls)
{
    struct folder f = folder_new(2000);
    commits_us(&f, 20000, 0, 125);
    pass(&f, SECOND_US, 100);
    costs_look(&f.costs, f.now);
    assert_int_equal(spell_us(&f, 50), 200000);
    assert_int_equal(commits_us(&f, 20000, 0, 125), 100000);
}

TEST(a_slow_disk_begins_its_journal_after_fewer_flushes)
{
    assert_int_equal(costs_weight(0), 1);
    assert_int_equal(costs_weight(20000), 4);
    assert_int_equal(costs_weight(500000), 100);
}

TEST(a_drain_leaves_most_of_a_fast_disk_to_the_commits)
{
    assert_int_equal(costs_drain_pause_us(0, 100), 0);
    assert_int_equal(costs_drain_pause_us(500, 100), 2000);
    assert_int_equal(costs_drain_pause_us(3000000, 100), 20000);
    assert_int_equal(costs_drain_pause_us(5000, 10000), 1000); /* 10 s in all */
}
