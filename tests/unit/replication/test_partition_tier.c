/* Which logs fit the head of the store. */
#include "tests/unit/replication/log/log_fixture.h"

#include "replication/partition/partition_waits.h"

#define SELF  1
#define OTHER 2
#define END   30

/* It has copied a compacted log: offsets 0 to 4 of epoch 1, 10 to 14 of epoch 3, and 25 to 29 of
 * epoch 5. */
static struct partition *copy_with_gaps(void)
{
    struct partition_config c = {.log = log_config_default(), .min_insync_replicas = 1};
    struct buffer bytes = {0};
    c.log.compact_enabled = c.log.tier.enabled = true;
    struct log *log = open_new(&c.log);
    assert_int_equal(log_truncate_fully(log, 0), ERR_NONE);
    build_batch(&bytes, (struct batch_spec){.records = 5, .base_offset = 0, .epoch = 1});
    build_batch(&bytes, (struct batch_spec){.records = 5, .base_offset = 10, .epoch = 3});
    build_batch(&bytes, (struct batch_spec){.records = 5, .base_offset = 25, .epoch = 5});
    assert_int_equal(log_append_as_follower(log, buffer_slice(&bytes), 1), ERR_NONE);
    assert_int_equal(flush(log), ERR_NONE);
    buffer_deinit(&bytes);
    return partition_new(SELF, SLICE("t"), (struct uuid){{1}}, 0, &c, log, 0);
}

static struct partition_state state_of(int32_t leader, int64_t end_offset, int32_t last_epoch)
{
    return (struct partition_state){
        .leader = leader,
        .leader_epoch = 6,
        .replicas = {SELF, OTHER},
        .replicas_count = 2,
        .isr = {SELF, OTHER},
        .isr_count = 2,
        .tier = {.version = 1, .end_offset = end_offset, .last_epoch = last_epoch}};
}

static bool keeps_its_log(int32_t leader, int64_t end_offset, int32_t last_epoch)
{
    struct partition *p = copy_with_gaps();
    struct partition_state s = state_of(leader, end_offset, last_epoch);
    struct partition_effects fx = {0};
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    bool kept = log_end_offset(partition_log(p)) == END;
    partition_free(p);
    return kept;
}

LOG_TEST(a_follower_keeps_its_log_if_the_store_ends_in_a_gap)
{
    assert_true(keeps_its_log(OTHER, 6, 1));
    assert_true(keeps_its_log(OTHER, 10, 1));
    assert_true(keeps_its_log(OTHER, 8, 2)); /* nothing is left of that epoch */
    assert_true(keeps_its_log(OTHER, 20, 3));
}

LOG_TEST(so_does_a_leader)
{
    assert_true(keeps_its_log(SELF, 8, 1));
}

LOG_TEST(a_log_with_another_history_starts_over)
{
    for (int32_t leader = SELF; leader <= OTHER; leader++) {
        assert_false(keeps_its_log(leader, 11, 1));
        assert_false(keeps_its_log(leader, 11, 4));
        assert_false(keeps_its_log(leader, 8, 4));  /* the batch after the gap is older */
        assert_false(keeps_its_log(leader, 20, 2)); /* the one before it is newer */
        assert_false(keeps_its_log(leader, 8, 0));
    }
}

/* It has led in epoch 5 without a record, and all before that has left its disk. */
LOG_TEST(a_follower_whose_only_epoch_is_unknown_stays_at_the_stores_end)
{
    struct partition *p = copy_with_gaps();
    struct partition_state s = state_of(OTHER, END, 4);
    struct partition_effects fx = {0};
    struct fetched answer = {.leader_epoch = 6, .diverging_epoch = 4, .diverging_end_offset = END};
    assert_int_equal(log_truncate_fully(partition_log(p), END), ERR_NONE);
    assert_int_equal(log_begin_epoch(partition_log(p), 5), ERR_NONE);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(partition_fetched(p, &answer, 1, &fx), ERR_NONE);
    assert_int_equal(log_end_offset(partition_log(p)), END);
    assert_int_equal(log_latest_epoch(partition_log(p), NULL), -1);
    partition_free(p);
}

LOG_TEST(a_log_that_cannot_be_compared_is_kept_and_goes_offline)
{
    struct partition *p = copy_with_gaps();
    struct partition_state s = state_of(SELF, 8, 1);
    struct partition_effects fx = {0};
    assert_true(partition_apply_may_wait(p, &s));
    faults.read_error = -EIO;
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_KAFKA_STORAGE_ERROR);
    assert_int_equal(partition_role(p), PARTITION_NONE);
    faults.read_error = 0;
    assert_true(log_is_failed(partition_log(p)));
    assert_int_equal(log_end_offset(partition_log(p)), END);
    partition_free(p);
}

LOG_TEST(a_gap_is_read_once_for_each_head)
{
    struct partition *p = copy_with_gaps();
    struct partition_state s = state_of(SELF, 8, 1);
    struct partition_effects fx = {0};
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_false(partition_apply_may_wait(p, &s));
    s.tier.version++;
    assert_true(partition_apply_may_wait(p, &s));
    partition_free(p);
}
