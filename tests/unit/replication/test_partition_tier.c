/* Which logs fit the head of the store. */
#include "tests/unit/replication/log/log_fixture.h"

#include "replication/partition/partition_purges.h"
#include "replication/partition/partition_waits.h"
#include "replication/tier/job_internal.h"

constexpr int SELF = 1;
constexpr int OTHER = 2;
constexpr int END = 30;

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
    assert_int_equal(log_latest_epoch(partition_log(p), nullptr), -1);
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

static bool is_read_from_store(struct partition *p, int64_t offset)
{
    struct partition_read read;
    return partition_read(p, offset, -1, READ_TO_HIGH_WATERMARK, 0, false, &read) ==
           ERR_OFFSET_MOVED_TO_TIERED_STORAGE;
}

/* The replica that uploaded may have a value whose tombstone this one had purged. */
LOG_TEST(who_begins_in_the_store_stays_there_until_the_log_has_all_tombstones)
{
    struct partition *p = copy_with_gaps();
    struct partition_state s = state_of(SELF, END, 5);
    assert_int_equal(partition_apply(p, &s, 1, &(struct partition_effects){0}), ERR_NONE);
    assert_int_equal(purges_store(p, 25), ERR_NONE);
    assert_false(is_read_from_store(p, 0));
    assert_int_equal(log_raise_start(p->log, 10), ERR_NONE);
    assert_true(is_read_from_store(p, 24));
    assert_false(is_read_from_store(p, 25));
    partition_free(p);
}

static enum error_code note_epoch_start(void *arg, const struct tier_change *change)
{
    struct tier_index index = tier_index_decode(change->index, 0);
    tier_epoch_end(&index, 1, &(int32_t){0}, arg);
    return ERR_NONE;
}

static int64_t no_time(void *arg)
{
    (void)arg;
    return 0;
}

/* This log begins epoch 3 at offset 5. Another one has uploaded records of epoch 1 up to 8. */
LOG_TEST(an_upload_begins_no_epoch_among_what_the_store_has)
{
    int64_t start = -1;
    struct buffer entries = {0}, epochs = {0}, head = {0};
    struct replica r = {.partition = copy_with_gaps()};
    struct partition_state s = state_of(SELF, 8, 1);
    struct tier_hands hands = {&start, .commit = note_epoch_start, .now_ms = no_time};
    struct job job = {&r,     &(struct tier_work){0},    &(struct tier_options){0},
                      &hands, &(struct tier_outcome){0}, .leader_epoch = s.leader_epoch};
    tier_entry_append(&entries, &(struct tier_entry){.end_offset = 8});
    tier_epochs_add(&epochs, 1, 0);
    tier_index_encode(&(struct tier_index){buffer_slice(&entries), .epochs = buffer_slice(&epochs)},
                      &head);
    s.tier.index = buffer_slice(&head);
    mutex_init(&r.lock);
    assert_int_equal(partition_apply(r.partition, &s, 1, &(struct partition_effects){0}), ERR_NONE);
    assert_int_equal(job_look(&job), 0);
    assert_int_equal(job_append(&job, SLICE(""), 15), 0);
    assert_int_equal(start, 8);
    FOR_EACH (buffer, ((struct buffer *[]){&entries, &epochs, &head, &job.bytes}), 4)
        buffer_deinit(*buffer);
    mutex_deinit(&r.lock);
    partition_free(r.partition);
}

LOG_TEST(objects_of_a_former_life_stay_until_the_second_restore_point)
{
    struct partition *p = copy_with_gaps();
    struct partition_state s = state_of(OTHER, END, 5);
    struct tier_work work = {0};
    s.tier.life = 1;
    assert_int_equal(partition_apply(p, &s, 1, &(struct partition_effects){0}), ERR_NONE);
    for (int point = 5; point <= 7; point++) {
        (void)tier_next_task(&work, p, &(struct tier_options){.point = point}, 1, true);
        assert_int_equal(work.ripe.life, point == 7);
    }
    tier_work_deinit(&work);
    partition_free(p);
}
