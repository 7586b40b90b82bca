/* What is measured of each log folder. */
#include "replicas_fixture.h"
#include "tests/unit/await.h"

#include "replication/disk/meter.h"
#include "replication/replicas/folder_health.h"

constexpr int S = 1000000;

TEST(the_quickest_sync_of_a_second_counts_and_later_the_last)
{
    struct meter m;
    meter_init(&m, 1);
    assert_int_equal(meter_read(&m, 2).sync_us, -1);
    meter_synced(&m, 10 * S - 2000, 10 * S);
    meter_synced(&m, 10 * S, 10 * S + S / 2);
    assert_int_equal(meter_read(&m, 10 * S + S / 2).sync_us, 2000);
    assert_int_equal(meter_read(&m, 11 * S).sync_us, S / 2);
    assert_int_equal(meter_read(&m, 20 * S).sync_us, S / 2);
    assert_int_equal(meter_read(&m, 20 * S).sync_age_ms, 9500);
    assert_int_equal(meter_syncs(&m).counts[1], 1);
    assert_int_equal(meter_syncs(&m).sum_us, 2000 + S / 2);
    meter_deinit(&m);
}

TEST(one_quick_sync_does_not_hide_an_overload)
{
    struct meter m;
    meter_init(&m, 1);
    assert_int_equal(meter_recent_us(&m, 2), -1);
    meter_synced(&m, 9 * S, 10 * S);
    meter_synced(&m, 10 * S, 10 * S + 2000);
    assert_int_equal(meter_recent_us(&m, 10 * S + 2000), (S + 2000) / 2);
    assert_int_equal(meter_recent_us(&m, 12 * S), 2000);
    meter_deinit(&m);
}

TEST(the_oldest_unfinished_call_is_the_stall)
{
    struct meter m;
    meter_init(&m, 1);
    struct meter_call *first = meter_begin(&m, S), *second = meter_begin(&m, 2 * S);
    assert_int_equal(meter_read(&m, 5 * S).stalled_ms, 4000);
    meter_end(first);
    assert_int_equal(meter_read(&m, 5 * S).stalled_ms, 3000);
    meter_end(second);
    assert_int_equal(meter_read(&m, 5 * S).stalled_ms, 0);
    meter_deinit(&m);
}

static void count_one(void *count, struct uuid topic_id, int32_t partition)
{
    (void)topic_id;
    (void)partition;
    ++*(int *)count;
}

REPLICAS_TEST(a_hung_flush_shows_in_its_own_folder)
{
    struct replicas *rs = start_on_two();
    struct partition_config config = config_alone();
    int count = 0;
    replicas_folder_avoid(rs, 0, true);
    struct replica *r = lead_alone(rs, 0, &config);
    replica_unref(lead_alone(rs, 1, &config));
    replicas_folder_each(rs, 1, count_one, &count);
    assert_int_equal(count, 2);
    gate_set(true);
    (void)produce(rs, r);
    AWAIT(replicas_folder_health(rs, 1).stalled_ms > 100);
    AWAIT(replicas_folder_health(rs, 0).stalled_ms == 0);
    gate_set(false);
    AWAIT(replicas_folder_health(rs, 1).stalled_ms == 0);
    replica_unref(r);
    replicas_close(rs);
    empty_folders();
}

REPLICAS_TEST(one_probe_runs_at_a_time)
{
    gate.of = ".millrace-sync";
    struct replicas *rs = replicas_start();
    gate_set(true);
    for (int i = 0; i < 3; i++)
        replicas_folder_probe(rs, 0);
    AWAIT(replicas_folder_health(rs, 0).stalled_ms > 20);
    gate_set(false);
    replicas_close(rs);
    assert_int_equal(gate.syncs, 1);
}
