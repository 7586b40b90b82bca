/* The leaders of a mirror and of its source, when the source lacks records. */
#include "tests/unit/replication/fail_once.h"

#include "replication/log/cleanup/log_purges.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_mirror.h"
#include "replication/partition/partition_purges.h"

static const struct partition_mirroring FOLLOWS = {.writers = WRITERS_SOURCE};

static void lead(struct partition *p, int isr_count, struct partition_mirroring mirror)
{
    int32_t epoch = MAX(partition_leader_epoch(p), 0) + 1;
    struct partition_state s = {.leader = 1,
                                .leader_epoch = epoch,
                                .partition_epoch = epoch,
                                .replicas = {1, 2, 3},
                                .replicas_count = 3,
                                .isr = {1, 2, 3},
                                .isr_count = isr_count,
                                .mirror = mirror};
    assert_int_equal(partition_apply(p, &s, 1, &(struct partition_effects){0}), ERR_NONE);
}

static struct partition *leader_open(int isr_count)
{
    struct partition_config c = {
        .log = log_config_default(), .min_insync_replicas = 2, .replica_lag_time_max_ms = 1000};
    struct partition *p = partition_new(1, SLICE("t"), UUID_ZERO, 0, &c, open_new(&c.log), 0);
    lead(p, isr_count, FOLLOWS);
    return p;
}

static void follower_reaches(struct partition *p, int32_t replica, int64_t offset)
{
    struct follower_fetch f = {.replica = replica,
                               .leader_epoch = partition_leader_epoch(p),
                               .fetch_offset = offset,
                               .last_fetched_epoch = -1,
                               .log_start_offset = offset};
    assert_int_equal(partition_follower_fetched(p, &f, 1, &(struct partition_effects){0}), 0);
}

static void a_new_start_is_committed_when_all_that_may_lead_have_it(void **state)
{
    (void)state;
    struct partition *p = leader_open(2);
    assert_int_equal(partition_mirror_committed(p), 0);
    assert_int_equal(partition_mirror_begin(p, 20, &(struct partition_effects){0}), ERR_NONE);
    assert_int_equal(partition_mirror_committed(p), -1);
    follower_reaches(p, 2, 20);
    assert_int_equal(partition_mirror_committed(p), 20);
    lead(p, 1, FOLLOWS);
    assert_int_equal(partition_mirror_committed(p), -1);
    p->tier.end_offset = 20;
    assert_int_equal(partition_mirror_committed(p), 20);
    partition_free(p);
}

static enum mirror_need_kind source_answers(struct partition *p, struct slice records)
{
    struct mirror_position at;
    struct mirror_need need;
    assert_true(partition_mirror_position(p, &at));
    struct fetched answer = {
        .records = records, .high_watermark = at.offset, .diverging_epoch = -1};
    assert_int_equal(partition_mirrored(p, at, &answer, 1, &need, &(struct partition_effects){0}),
                     ERR_NONE);
    return need.kind;
}

/* Three transactions are open, with two records each. */
static struct partition *leader_with_transactions(void)
{
    struct partition *p = leader_open(3);
    for (int64_t id = 0; id < 3; id++) {
        struct batch_builder b;
        struct buffer batch = {0};
        batch_builder_init(&b);
        b.header.attributes |= BATCH_TRANSACTIONAL;
        b.header.producer_id = id;
        b.header.producer_epoch = 0;
        b.header.base_sequence = 0;
        for (int i = 0; i < 2; i++)
            batch_builder_append(&b, 1, SLICE_NULL, SLICE("v"), SLICE_NULL, 0);
        assert_int_equal(batch_builder_finish(&b, CODEC_NONE, 0, &batch), 0);
        batch_set_offset_and_epoch(batch.data, 2 * id, 0);
        source_answers(p, buffer_slice(&batch));
        batch_builder_deinit(&b);
        buffer_deinit(&batch);
    }
    return p;
}

static void lose(struct partition *p, int64_t offset, int64_t end_offset)
{
    struct partition_mirroring m = FOLLOWS;
    m.lost_offset = offset;
    m.lost_end_offset = end_offset;
    lead(p, 3, m);
}

static void a_loss_with_an_offset_for_each_marker_cuts_nothing(void **state)
{
    (void)state;
    struct partition *p = leader_with_transactions();
    lose(p, 6, 9);
    assert_int_equal(source_answers(p, SLICE("")), NEED_NOTHING);
    assert_int_equal(log_last_stable_offset(partition_log(p), 9), 9);
    partition_free(p);
}

static void a_smaller_loss_takes_the_last_batch_with_it(void **state)
{
    (void)state;
    struct partition *p = leader_with_transactions();
    lose(p, 6, 8);
    assert_int_equal(source_answers(p, SLICE("")), NEED_CUT);
    lose(p, 6, 8); /* the metadata has not noted the cut */
    assert_int_equal(log_end_offset(partition_log(p)), 6);
    assert_int_equal(source_answers(p, SLICE("")), NEED_CUT);
    lead(p, 3, FOLLOWS);
    assert_int_equal(log_end_offset(partition_log(p)), 4);
    assert_int_equal(strays_of(false).count, 1);
    lose(p, 4, 8);
    assert_int_equal(source_answers(p, SLICE("")), NEED_NOTHING);
    assert_int_equal(log_last_stable_offset(partition_log(p), 8), 8);
    partition_free(p);
}

/* Returns where a follower with six records ends after it was sent the marker of a lost range. */
static int64_t end_after_marker(bool eligible, int64_t high_watermark)
{
    struct partition *p = leader_with_transactions();
    struct partition_effects fx = {0};
    struct partition_state s = {
        .leader = 2,
        .leader_epoch = 2,
        .partition_epoch = 2,
        .replicas = {1, 2, 3},
        .replicas_count = 3,
        .isr = {2},
        .isr_count = 1,
        .eligible = eligible,
        .mirror = {WRITERS_SOURCE, .lost_offset = 20, .lost_end_offset = 30}};
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    struct fetched answer = {
        .leader_epoch = 2, .high_watermark = high_watermark, .diverging_epoch = -1};
    assert_int_equal(partition_fetched(p, &answer, 1, &fx), ERR_NONE);
    struct buffer marker = {0};
    batch_build_control(&marker, 0, 0, &(struct control_record){CONTROL_ABORT, 0},
                        BATCH_NO_TIMESTAMP);
    batch_set_offset_and_epoch(marker.data, 6, 0);
    answer.records = buffer_slice(&marker);
    assert_int_equal(partition_fetched(p, &answer, 1, &fx), ERR_NONE);
    int64_t end = log_end_offset(partition_log(p));
    buffer_deinit(&marker);
    partition_free(p);
    return end;
}

static void an_eligible_follower_keeps_its_last_batch_before_a_lost_range(void **state)
{
    (void)state;
    assert_int_equal(end_after_marker(true, 4), 7);
}

static void a_follower_keeps_a_committed_batch_before_a_lost_range(void **state)
{
    (void)state;
    assert_int_equal(end_after_marker(false, 6), 7);
}

static void another_follower_fetches_its_last_batch_again_before_a_lost_range(void **state)
{
    (void)state;
    assert_int_equal(end_after_marker(false, 4), 4);
}

static void own_records_in_a_lost_range_stay(void **state)
{
    (void)state;
    struct partition *p = leader_with_transactions();
    struct partition_mirroring promoted = {
        .own_epoch = 2, .end_offset = 6, .lost_offset = 6, .lost_end_offset = 100};
    lead(p, 3, promoted);
    int64_t offset = append(partition_log(p), 1, 2);
    lead(p, 3, promoted);
    assert_int_equal(log_end_offset(partition_log(p)), offset + 1);
    partition_free(p);
}

static void a_source_tells_where_an_epoch_before_all_of_its_own_ended(void **state)
{
    (void)state;
    struct partition *p = leader_open(3);
    struct partition_read read;
    append(partition_log(p), 2, -1);
    lead(p, 3, (struct partition_mirroring){0});
    append(partition_log(p), 5, 2);
    assert_int_equal(partition_read(p, 3, 0, READ_TO_HIGH_WATERMARK, 0, false, &read), ERR_NONE);
    assert_true(read.diverging && read.diverging_epoch == 0 && read.diverging_end_offset == 2);
    assert_int_equal(partition_read(p, 2, 0, READ_TO_HIGH_WATERMARK, 0, false, &read), ERR_NONE);
    assert_false(read.diverging);
    partition_free(p);
}

/* A follower of a former source fails back to offset 5. */
static struct partition *follower_fails_back(struct log *log)
{
    struct partition_config c = {.log = log_config_default()};
    struct partition *p = partition_new(1, SLICE("t"), UUID_ZERO, 0, &c, log, 0);
    struct partition_state s = {
        .leader = 2,
        .leader_epoch = 9,
        .replicas = {1, 2},
        .replicas_count = 2,
        .isr = {2},
        .isr_count = 1,
        .mirror = {.writers = WRITERS_SOURCE, .cuts = true, .own_epoch = 8, .end_offset = 5}};
    enum error_code err = partition_apply(p, &s, 1, &(struct partition_effects){0});
    assert_true(err == ERR_NONE || fail_once.failed);
    return p;
}

static void a_cut_into_compacted_records_empties_the_log_despite_a_crash(void **state)
{
    (void)state;
    struct log_config config = log_config_default();
    struct fetched answer = {.leader_epoch = 9, .records = SLICE("batch")};
    struct partition_effects fx = {0};
    bool crashed = true;
    for (int after = 0; crashed; after++) {
        fail_once_begin();
        struct log *log = open_new(&config);
        for (int i = 0; i < 10; i++)
            append(log, 1, 0);
        assert_int_equal(log_purges_store(log, 0), 0);
        assert_int_equal(log_restore(log, 0, 8), ERR_NONE);
        fail_once.lasting = true;
        fail_once_at(after, -EIO);
        partition_free(follower_fails_back(log));
        crashed = fail_once_end();

        assert_int_equal(log_open(test_folder, &faults.fs, &config, UUID_ZERO, false, 0, 1, &log),
                         ERR_NONE);
        assert_int_equal(log_restore(log, 0, 8), ERR_NONE);
        struct partition *p = follower_fails_back(log);
        assert_int_equal(purges_follow(p, &answer, (struct log_purges){0}, &fx), ERR_NONE);
        assert_int_equal(log_end_offset(log), 0);
        partition_free(p);
        strays_of(true);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LOG_TEST(a_new_start_is_committed_when_all_that_may_lead_have_it),
        LOG_TEST(a_loss_with_an_offset_for_each_marker_cuts_nothing),
        LOG_TEST(a_smaller_loss_takes_the_last_batch_with_it),
        LOG_TEST(an_eligible_follower_keeps_its_last_batch_before_a_lost_range),
        LOG_TEST(a_follower_keeps_a_committed_batch_before_a_lost_range),
        LOG_TEST(another_follower_fetches_its_last_batch_again_before_a_lost_range),
        LOG_TEST(own_records_in_a_lost_range_stay),
        LOG_TEST(a_source_tells_where_an_epoch_before_all_of_its_own_ended),
        FAIL_ONCE_TEST(a_cut_into_compacted_records_empties_the_log_despite_a_crash),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
