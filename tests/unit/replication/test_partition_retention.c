/* Which replica deletes by age, and what a leader does about a follower that lacks the start. */
#include "tests/unit/replication/log/log_fixture.h"

#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_retention.h"

constexpr int RETENTION_MS = 3600000;
constexpr int WRITTEN_MS = 1000;
constexpr int RECORDS = 4;

static int64_t clock_ms = 10;

static void apply(struct partition *p, int32_t leader, int32_t leader_epoch, int isr_count)
{
    struct partition_effects fx = {0};
    struct partition_state state = {.leader = leader,
                                    .leader_epoch = leader_epoch,
                                    .partition_epoch = 10 * leader_epoch - isr_count,
                                    .replicas = {1, 2, 3},
                                    .replicas_count = 3,
                                    .isr = {1, 2, 3},
                                    .isr_count = isr_count};
    assert_int_equal(partition_apply(p, &state, 1, &fx), ERR_NONE);
}

static enum error_code fetch(struct partition *p, int32_t replica, int64_t start, int64_t end,
                             struct partition_effects *fx)
{
    struct follower_fetch f = {.replica = replica,
                               .broker_epoch = 5,
                               .leader_epoch = 1,
                               .fetch_offset = end,
                               .last_fetched_epoch = -1,
                               .log_start_offset = start};
    return partition_follower_fetched(p, &f, clock_ms, fx);
}

/* Node 1 leads, and all three have the records. */
static struct partition *leader_open(int32_t min_isr)
{
    struct partition_config c = {
        .log = log_config_default(), .min_insync_replicas = min_isr, .replica_lag_time_max_ms = 99};
    struct partition_effects fx = {0};
    c.log.retention_ms = RETENTION_MS;
    struct partition *p =
        partition_new(1, SLICE("t"), (struct uuid){{1}}, 0, &c, open_new(&c.log), 0);
    apply(p, 1, 1, 3);
    struct buffer bytes = {0};
    struct partition_append_result out;
    struct batch_header h;
    build_batch(&bytes,
                (struct batch_spec){.records = RECORDS, .value_size = 10, .timestamp = WRITTEN_MS});
    assert_int_equal(batch_header_decode(buffer_slice(&bytes), &h), 0);
    assert_int_equal(partition_append(p, bytes.data, bytes.size, &h, -1, 1, &out, &fx), ERR_NONE);
    buffer_deinit(&bytes);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetch(p, 2, 0, RECORDS, &fx), ERR_NONE);
    assert_int_equal(fetch(p, 3, 0, RECORDS, &fx), ERR_NONE);
    return p;
}

LOG_TEST(only_a_leader_whose_clock_agrees_deletes_by_age)
{
    struct partition *p = leader_open(2);
    assert_int_equal(partition_apply_retention(p, (struct age){2 * RETENTION_MS, false}), 0);
    apply(p, 2, 2, 3);
    assert_int_equal(partition_apply_retention(p, (struct age){2 * RETENTION_MS, true}), 0);
    apply(p, 1, 3, 3);
    assert_int_equal(partition_apply_retention(p, (struct age){2 * RETENTION_MS, true}), 1);
    partition_free(p);
}

LOG_TEST(a_follower_deletes_what_its_leader_deleted)
{
    struct partition *p = leader_open(2);
    apply(p, 2, 2, 3);
    assert_int_equal(log_raise_start(partition_log(p), RECORDS), ERR_NONE);
    assert_int_equal(partition_apply_retention(p, (struct age){WRITTEN_MS, false}), 1);
    partition_free(p);
}

/* Node 3 has no record on its disk, and has to copy the log anew because the tier is switched off.
 * Returns the size of the ISR that the leader then wants. */
static int isr_after_order(struct partition *p)
{
    struct partition_effects fx = {0};
    assert_int_equal(fetch(p, 3, RECORDS, RECORDS, &fx), ERR_NONE);
    assert_true(partition_is_settled(p, clock_ms));
    isr_find_follower(p, 3)->late_start = RECORDS;
    partition_tick(p, clock_ms, &fx);
    assert_int_equal(partition_is_settled(p, clock_ms), !fx.propose);
    return fx.propose ? fx.proposal.isr_count : 3;
}

LOG_TEST(a_follower_that_lacks_the_start_leaves_the_isr_and_copies_anew)
{
    struct partition *p = leader_open(2);
    struct partition_effects fx = {0};
    assert_int_equal(isr_after_order(p), 2);
    assert_int_equal(fetch(p, 3, RECORDS, RECORDS, &fx), ERR_NONE); /* it may still be a member */
    apply(p, 1, 1, 2);
    clock_ms += 5000; /* the pause between two proposals */
    assert_int_equal(fetch(p, 3, RECORDS, RECORDS, &fx), ERR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(fetch(p, 3, 0, 0, &fx), ERR_NONE);
    assert_false(fx.propose);
    assert_int_equal(fetch(p, 3, 0, RECORDS, &fx), ERR_NONE);
    assert_true(fx.propose && fx.proposal.isr_count == 3);
    partition_free(p);
}

LOG_TEST(it_stays_if_writes_need_it)
{
    struct partition *p = leader_open(3);
    assert_int_equal(isr_after_order(p), 3);
    partition_free(p);
}
