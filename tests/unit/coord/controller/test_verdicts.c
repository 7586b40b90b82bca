/* The verdict on the first broker at one moment. test_health.c has what follows over time. */
#include "coord/controller/health.h"
#include "proto/base/vec.h"
#include "tests/unit/unit.h"

constexpr int BROKERS_MAX = 5;
constexpr int STALL_MS = 2000;

struct moment {
    struct health_folder folders[BROKERS_MAX][2];
    struct health_link links[BROKERS_MAX][BROKERS_MAX]; /* from, to */
    struct health_broker of[BROKERS_MAX];
    int count;
};

/* Each has two folders that have just synced in 1 ms, and good links. */
static void all_well(struct moment *m, int count)
{
    *m = (struct moment){.count = count};
    for (int i = 0; i < count; i++) {
        FOR_EACH (f, m->folders[i], 2)
            *f = (struct health_folder){.path = SLICE("/a"), .sync_us = 1000};
        for (int to = 0; to < count; to++)
            m->links[i][to].peer = to;
        m->of[i] =
            (struct health_broker){i, m->folders[i], 2, m->links[i], count, .active_ms = 60000};
    }
}

static struct health_verdict judged(struct moment *m)
{
    return health_judge(&(struct health_view){m->of, m->count, STALL_MS, true}, &m->of[0]);
}

static void hang(struct health_folder *f, int64_t ms)
{
    f->stalled_ms = f->sync_age_ms = ms;
}

TEST(a_lone_broker_is_never_demoted)
{
    struct moment m;
    all_well(&m, 1);
    m.folders[0][0].full = true;
    assert_int_equal(judged(&m).kind, DEMOTION_NONE);
}

TEST(a_failed_folder_counts_only_if_it_was_the_last)
{
    struct moment m;
    all_well(&m, 3);
    m.folders[0][0].failed = true;
    hang(&m.folders[0][0], 60000);
    assert_int_equal(judged(&m).kind, DEMOTION_NONE);
    m.folders[0][1].failed = true;
    assert_int_equal(judged(&m).kind, DEMOTION_STUCK);
    assert_string_equal(judged(&m).cause, "all its log folders have failed");
}

TEST(a_failed_folder_neither_hangs_nor_stands_still)
{
    struct health_folder f = {.failed = true};
    struct health_standstill s = {0};
    hang(&f, 60000);
    health_standstill_note(&s, &f, STALL_MS, 100000);
    assert_false(health_folder_hangs(&f, STALL_MS));
    assert_int_equal(s.longest.syncs_ms + s.longest.call_ms, 0);
}

TEST(the_failed_folder_of_a_peer_hides_no_hang)
{
    struct moment m;
    all_well(&m, 3);
    hang(&m.folders[0][0], STALL_MS);
    hang(&m.folders[1][0], 60000);
    m.folders[1][0].failed = true;
    assert_int_equal(judged(&m).kind, DEMOTION_STUCK);
}

/* Older software reports no past standstills, and an idle peer has had none. */
TEST(a_hang_counts_only_if_the_disks_of_peers_are_known_to_work)
{
    static const struct health_folder unproved[] = {{.sync_us = 1000, .sync_age_ms = 60000},
                                                    {.sync_us = -1, .sync_age_ms = 1001},
                                                    {.stalled_ms = 900, .sync_age_ms = 900}};
    FOR_EACH (peer, unproved, ARRAY_COUNT(unproved)) {
        struct moment m;
        all_well(&m, 3);
        hang(&m.folders[0][0], STALL_MS);
        m.folders[1][0] = *peer;
        assert_int_equal(judged(&m).kind, DEMOTION_NONE);
        assert_true(judged(&m).suspect);
    }
}

TEST(a_broker_is_no_witness_against_itself)
{
    struct moment m;
    all_well(&m, 3);
    hang(&m.folders[0][0], STALL_MS);
    m.of[1].stood.syncs_ms = STALL_MS;
    assert_false(judged(&m).fails_over);
}

TEST(a_slow_disk_takes_25_ms_whether_it_is_demoted_or_not)
{
    struct moment m;
    all_well(&m, 3);
    m.folders[0][0].sync_us = 24999;
    assert_int_equal(judged(&m).kind, DEMOTION_NONE);
    m.folders[0][0].sync_us = 25000;
    assert_int_equal(judged(&m).kind, DEMOTION_SLOW);
    m.of[0].demoted = DEMOTION_SLOW;
    assert_int_equal(judged(&m).kind, DEMOTION_SLOW);
    m.folders[0][0].sync_us = 24999;
    assert_int_equal(judged(&m).kind, DEMOTION_NONE);
}

TEST(a_slow_disk_takes_eight_times_as_long_as_its_peers)
{
    struct moment m;
    all_well(&m, 3);
    m.folders[1][0].sync_us = m.folders[2][0].sync_us = 3800;
    m.folders[0][0].sync_us = 8 * 3800 - 1;
    assert_int_equal(judged(&m).kind, DEMOTION_NONE);
    m.folders[0][0].sync_us++;
    assert_int_equal(judged(&m).kind, DEMOTION_SLOW);
}

TEST(a_running_sync_counts_from_25_ms_on_for_a_broker_and_its_peers_alike)
{
    struct moment m;
    all_well(&m, 3);
    hang(&m.folders[0][0], 24);
    hang(&m.folders[1][0], 24);
    assert_int_equal(judged(&m).kind, DEMOTION_NONE);
    hang(&m.folders[0][0], 25);
    assert_int_equal(judged(&m).kind, DEMOTION_SLOW);
    hang(&m.folders[1][0], 25);
    assert_int_equal(judged(&m).kind, DEMOTION_NONE);
}

TEST(a_short_standstill_makes_all_brokers_measure)
{
    struct moment m;
    all_well(&m, 3);
    assert_false(judged(&m).suspect);
    m.folders[0][0].stalled_ms = 400;
    assert_true(judged(&m).suspect);
    all_well(&m, 3);
    m.links[0][1].silent_ms = 400;
    assert_true(judged(&m).suspect);
}

TEST(lost_packets_to_half_of_its_peers_demote_nobody)
{
    struct moment m;
    all_well(&m, 5);
    m.links[0][1].losses = m.links[0][2].losses = HEALTH_LOSSES;
    assert_int_equal(judged(&m).kind, DEMOTION_NONE);
    m.links[0][3].losses = HEALTH_LOSSES;
    assert_int_equal(judged(&m).kind, DEMOTION_SLOW);
}

TEST(a_peer_that_loses_packets_elsewhere_too_is_no_witness)
{
    struct moment m;
    all_well(&m, 5);
    m.links[0][1].losses = m.links[0][2].losses = m.links[0][3].losses = HEALTH_LOSSES;
    m.links[3][4].losses = HEALTH_LOSSES;
    assert_int_equal(judged(&m).kind, DEMOTION_NONE);
    m.links[0][4].losses = HEALTH_LOSSES;
    assert_int_equal(judged(&m).kind, DEMOTION_SLOW);
}

TEST(a_lossy_broker_whose_link_falls_silent_stays_slow_and_hands_over)
{
    struct moment m;
    all_well(&m, 3);
    m.links[1][0].losses = m.links[2][0].losses = HEALTH_LOSSES;
    m.links[1][0].silent_ms = STALL_MS;
    assert_int_equal(judged(&m).kind, DEMOTION_SLOW);
    assert_false(judged(&m).fails_over);
}

/* It would never learn of its successors. */
TEST(a_broker_that_applies_no_metadata_cannot_hand_over)
{
    struct moment m;
    all_well(&m, 3);
    m.of[0].log_behind_ms = STALL_MS;
    assert_true(judged(&m).stale);
    assert_true(judged(&m).fails_over);
}
