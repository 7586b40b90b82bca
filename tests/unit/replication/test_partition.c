#include "tests/unit/replication/log/log_fixture.h"

#include <glob.h>
#include <sys/stat.h>

#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_doubt.h"
#include "replication/partition/partition_handover.h"
#include "replication/partition/partition_internal.h"

static struct partition *partition_open(int32_t min_isr)
{
    struct partition_config c = {.log = log_config_default(),
                                 .min_insync_replicas = min_isr,
                                 .unclean_elections = true,
                                 .replica_lag_time_max_ms = 1000};
    return partition_new(1, SLICE("t"), (struct uuid){{1}}, 0, &c, open_new(&c.log), 0);
}

static struct partition_state state_of(int32_t leader, int32_t leader_epoch, int32_t epoch,
                                       int isr_count)
{
    return (struct partition_state){.leader = leader,
                                    .leader_epoch = leader_epoch,
                                    .partition_epoch = epoch,
                                    .replicas = {1, 2, 3},
                                    .replicas_count = 3,
                                    .isr = {1, 2, 3},
                                    .isr_count = isr_count};
}

static enum error_code produce(struct partition *p, int16_t acks)
{
    struct buffer bytes = {0};
    struct partition_append_result out;
    struct partition_effects fx = {0};
    struct batch_header h;
    build_batch(&bytes, (struct batch_spec){.records = 1, .value_size = 10, .timestamp = 1000});
    assert_int_equal(batch_header_decode(buffer_slice(&bytes), &h), 0);
    enum error_code err = partition_append(p, bytes.data, bytes.size, &h, acks, 1, &out, &fx);
    buffer_deinit(&bytes);
    return err;
}

static enum error_code fetched(struct partition *p, int32_t replica, int32_t epoch, int64_t offset,
                               struct partition_effects *fx)
{
    struct follower_fetch f = {.replica = replica,
                               .broker_epoch = 5,
                               .leader_epoch = epoch,
                               .fetch_offset = offset,
                               .last_fetched_epoch = -1};
    return partition_follower_fetched(p, &f, 10, fx);
}

LOG_TEST(watermark_waits_for_every_member_and_for_the_disk)
{
    struct partition *p = partition_open(2);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 3);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 1, &fx), ERR_NONE);
    assert_int_equal(partition_high_watermark(p), 0);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    partition_flushed(p, 11, &fx);
    assert_int_equal(partition_high_watermark(p), 1);
    partition_free(p);
}

/* Node 1 leads, and has three records that it has not flushed. Node 2 has confirmed all of them,
 * and node 3 two. Returns the watermark after node 2 has taken over. */
static int64_t watermark_of_replaced(int isr_before, int32_t changes, int isr_after,
                                     int32_t min_isr)
{
    struct partition *p = partition_open(min_isr);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, isr_before);
    struct partition_state next = state_of(2, 4, 1 + changes, isr_after);
    memcpy(next.isr, (int32_t[]){2, 3, 1}, 3 * sizeof(int32_t));
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    for (int i = 0; i < 3; i++)
        assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 3, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 2, &fx), ERR_NONE);
    assert_int_equal(partition_apply(p, &next, 11, &fx), ERR_NONE);
    int64_t watermark = partition_high_watermark(p);
    assert_int_equal(fx.watermark_advanced, watermark > 0);
    partition_free(p);
    return watermark;
}

LOG_TEST(a_replaced_leader_outside_the_isr_does_not_wait_for_its_disk)
{
    assert_int_equal(watermark_of_replaced(3, 1, 2, 2), 2);
}

LOG_TEST(a_replaced_leader_within_the_isr_waits_for_its_disk)
{
    assert_int_equal(watermark_of_replaced(3, 1, 3, 2), 0);
}

LOG_TEST(a_replaced_leader_commits_nothing_with_too_few_members)
{
    assert_int_equal(watermark_of_replaced(3, 1, 1, 2), 0);
}

LOG_TEST(a_replaced_leader_commits_nothing_if_it_has_missed_a_change)
{
    assert_int_equal(watermark_of_replaced(3, 2, 2, 2), 0);
}

LOG_TEST(a_replaced_leader_commits_nothing_after_an_unclean_election)
{
    assert_int_equal(watermark_of_replaced(1, 1, 1, 1), 0);
}

/* Without a leader, replicas stay eligible although min.insync.replicas was lowered. */
LOG_TEST(a_leader_that_nobody_replaces_commits_nothing)
{
    struct partition *p = partition_open(2);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 1), next = state_of(-1, 4, 2, 1);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    p->config.min_insync_replicas = 1;
    assert_int_equal(partition_apply(p, &next, 11, &fx), ERR_NONE);
    assert_int_equal(partition_high_watermark(p), 0);
    partition_free(p);
}

LOG_TEST(a_fetch_of_another_epoch_proves_nothing)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 2, 1, &fx), ERR_FENCED_LEADER_EPOCH);
    assert_int_equal(fetched(p, 2, 4, 1, &fx), ERR_UNKNOWN_LEADER_EPOCH);
    assert_int_equal(fetched(p, 2, 3, 2, &fx), ERR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(partition_high_watermark(p), 0);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(partition_high_watermark(p), 1);
    partition_free(p);
}

static void append_as_follower(struct partition *p, int32_t leader_epoch, int64_t offset,
                               int32_t records);

/* The leader's first epoch begins where the deleted records end. A follower with an older epoch has
 * another history, and is told to start over. */
LOG_TEST(a_follower_whose_epoch_is_not_known_any_more_is_not_in_sync)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state before = state_of(2, 3, 1, 2), s = state_of(1, 4, 2, 2);
    assert_int_equal(partition_apply(p, &before, 1, &fx), ERR_NONE);
    append_as_follower(p, 2, 0, 8);
    assert_int_equal(log_raise_start(partition_log(p), 6), ERR_NONE);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    struct follower_fetch f = {.replica = 3,
                               .broker_epoch = 5,
                               .leader_epoch = 4,
                               .fetch_offset = 8,
                               .last_fetched_epoch = 1,
                               .log_start_offset = 6};
    assert_int_equal(partition_follower_fetched(p, &f, 10, &fx), ERR_OFFSET_OUT_OF_RANGE);
    assert_false(fx.propose);
    struct partition_read read;
    assert_int_equal(partition_read(p, 8, 1, READ_TO_LOG_END, 1000, true, &read),
                     ERR_OFFSET_OUT_OF_RANGE);
    f.last_fetched_epoch = 2;
    assert_int_equal(partition_follower_fetched(p, &f, 10, &fx), ERR_NONE);
    assert_true(fx.propose);
    partition_free(p);
}

LOG_TEST(a_follower_with_more_converted_records_than_the_promoted_leader_is_refused)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state before = state_of(2, 3, 1, 2), s = state_of(1, 4, 2, 2);
    assert_int_equal(partition_apply(p, &before, 1, &fx), ERR_NONE);
    append_as_follower(p, -1, 0, 8);
    s.mirror = (struct partition_mirroring){.own_epoch = 4, .end_epoch = -1, .end_offset = -1};
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(fetched(p, 3, 4, 9, &fx), ERR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(fetched(p, 3, 4, 8, &fx), ERR_NONE);
    partition_free(p);
}

/* The records below offset 8 are deleted, and the epoch of a later leader begins there. */
LOG_TEST(an_epoch_older_than_the_log_ended_where_the_log_begins)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state before = state_of(2, 3, 1, 2), s = state_of(1, 4, 2, 2);
    assert_int_equal(partition_apply(p, &before, 1, &fx), ERR_NONE);
    append_as_follower(p, 2, 0, 8);
    assert_int_equal(log_raise_start(partition_log(p), 8), ERR_NONE);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    static const struct {
        int32_t asked, epoch;
        int64_t end;
    } cases[] = {{2, 2, 8}, {0, 0, 8}, {4, 4, 8}, {5, -1, -1}, {-1, -1, -1}};
    FOR_EACH (c, cases, 5) {
        int32_t epoch;
        int64_t end;
        assert_int_equal(partition_epoch_end(p, c->asked, &epoch, &end), ERR_NONE);
        assert_int_equal(epoch, c->epoch);
        assert_int_equal(end, c->end);
    }
    partition_free(p);
}

/* Fetching from a follower (KIP-392). */
LOG_TEST(a_near_member_of_the_isr_that_has_the_offset_is_preferred)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2); /* 3 is not in the ISR */
    const int32_t near[] = {2, 3, 7}, far[] = {3, 7}, leader_too[] = {2, 1};
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(partition_preferred_replica(p, 0, near, 3), 1); /* 2 has not fetched yet */
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 2, &fx), ERR_NONE);
    assert_int_equal(partition_preferred_replica(p, 0, near, 3), 2);
    assert_int_equal(partition_preferred_replica(p, 1, near, 3), 2);
    assert_int_equal(partition_preferred_replica(p, 2, near, 3), 1); /* 2 lacks that offset */
    assert_int_equal(partition_preferred_replica(p, 0, far, 2), 1);
    assert_int_equal(partition_preferred_replica(p, 0, leader_too, 2), 1);
    assert_int_equal(partition_preferred_replica(p, 0, NULL, 0), 1);
    partition_free(p);
}

LOG_TEST(a_follower_can_be_read_in_its_own_epoch)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(2, 3, 1, 2);
    assert_int_equal(partition_check_readable(p, -1), ERR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(partition_check_readable(p, -1), ERR_NONE);
    assert_int_equal(partition_check_readable(p, 3), ERR_NONE);
    assert_int_equal(partition_check_readable(p, 2), ERR_FENCED_LEADER_EPOCH);
    assert_int_equal(partition_check_readable(p, 4), ERR_UNKNOWN_LEADER_EPOCH);
    assert_int_equal(partition_check_leader(p, 3), ERR_NOT_LEADER_OR_FOLLOWER);
    partition_free(p);
}

static void append_as_follower(struct partition *p, int32_t leader_epoch, int64_t offset,
                               int32_t records)
{
    struct buffer bytes = {0};
    struct partition_effects fx = {0};
    build_batch(&bytes, (struct batch_spec){.records = records,
                                            .value_size = 10,
                                            .timestamp = 1000,
                                            .base_offset = offset,
                                            .epoch = leader_epoch});
    struct fetched answer = {.leader_epoch = 3,
                             .records = buffer_slice(&bytes),
                             .high_watermark = offset + records,
                             .diverging_epoch = -1};
    assert_int_equal(partition_fetched(p, &answer, 1, &fx), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    buffer_deinit(&bytes);
}

/* Returns a follower with records of epochs 0 and 1 that are deleted below offset 6. Its log ends
 * at 8. */
static struct partition *follower_from_6(void)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(2, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    append_as_follower(p, 0, 0, 3);
    append_as_follower(p, 1, 3, 5);
    assert_int_equal(log_raise_start(partition_log(p), 6), ERR_NONE);
    return p;
}

static void assert_starts_over(struct partition *p, const struct fetched *answer, int64_t at)
{
    struct partition_effects fx = {0};
    int64_t offset;
    int32_t last_epoch, leader_epoch;
    assert_int_equal(partition_fetched(p, answer, 2, &fx), ERR_NONE);
    assert_true(fx.cut);
    assert_true(partition_fetch_position(p, &offset, &last_epoch, &leader_epoch));
    assert_int_equal(offset, at);
    assert_int_equal(last_epoch, -1); /* otherwise the leader would refuse every fetch */
    assert_int_equal(log_start_offset(partition_log(p)), at);
    partition_free(p);
}

/* tests/sim/CMakeLists.txt replays this case with seed 1797509775501. */
LOG_TEST(who_left_the_leaders_history_before_its_start_keeps_no_epoch)
{
    struct fetched answer = {.leader_epoch = 3,
                             .high_watermark = 9,
                             .log_start_offset = 6,
                             .diverging_epoch = 1,
                             .diverging_end_offset = 4};
    assert_starts_over(follower_from_6(), &answer, 6);
    answer.diverging_epoch = 0;
    assert_starts_over(follower_from_6(), &answer, 6);
}

/* This happens after an unclean election. */
LOG_TEST(who_begins_behind_the_leaders_end_starts_over)
{
    struct fetched answer = {.error_code = ERR_OFFSET_OUT_OF_RANGE,
                             .leader_epoch = 3,
                             .high_watermark = 5,
                             .log_start_offset = 2,
                             .diverging_epoch = -1};
    assert_starts_over(follower_from_6(), &answer, 2);
}

/* This happens after an unclean election. Compaction may have removed earlier records in favor of
 * those that are truncated now. */
LOG_TEST(who_leaves_the_leaders_history_below_what_is_compacted_starts_over)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(2, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    append_as_follower(p, 1, 0, 3);
    append_as_follower(p, 1, 3, 5);
    assert_int_equal(log_restore(partition_log(p), 0, 8), ERR_NONE);
    struct fetched answer = {
        .leader_epoch = 3, .high_watermark = 3, .diverging_epoch = 1, .diverging_end_offset = 3};
    assert_starts_over(p, &answer, 0);
}

/* --- A leader that lacks what was committed --- */

static int add_bytes(void *arg, const char *path)
{
    struct stat st;
    if (strstr(path, ".log") != NULL && stat(path, &st) == 0)
        *(int64_t *)arg += st.st_size;
    return 0;
}

/* Returns the bytes of the log files in the folder that was set aside with this suffix, or 0 if
 * there is no such folder. */
static int64_t aside_bytes(const char *ending)
{
    char pattern[FS_PATH_MAX];
    glob_t found;
    int64_t bytes = 0;
    partition_folder_name(test_folder, UUID_ZERO, ending, pattern);
    strcat(pattern, "/*");
    if (glob(pattern, 0, NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc; i++)
            add_bytes(&bytes, found.gl_pathv[i]);
    globfree(&found);
    return bytes;
}

static void aside_remove(void)
{
    static const char *const endings[] = {"-stray", "-2-stray", "-3-stray"};
    for (size_t i = 0; i < ARRAY_COUNT(endings); i++) {
        char path[FS_PATH_MAX];
        partition_folder_name(test_folder, UUID_ZERO, endings[i], path);
        assert_int_equal(partition_folder_remove(&fs_real, path), 0);
    }
}

/* Appends committed records, one per batch, from offset `from` until the log ends at `records`. */
static void follow(struct partition *p, int from, int records)
{
    for (int i = from; i < records; i++)
        append_as_follower(p, 1, i, 1);
    assert_int_equal(partition_high_watermark(p), records);
}

static struct partition *follower_of(int records, bool unclean_elections)
{
    struct partition_config c = {.log = small_segments(),
                                 .min_insync_replicas = 1,
                                 .unclean_elections = unclean_elections,
                                 .replica_lag_time_max_ms = 1000};
    struct partition *p =
        partition_new(1, SLICE("t"), (struct uuid){{1}}, 0, &c, open_new(&c.log), 0);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(2, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    follow(p, 0, records);
    return p;
}

/* Tells the follower that the leader's log ends at `offset`. */
static void cut(struct partition *p, int64_t offset)
{
    struct partition_effects fx = {0};
    struct fetched answer = {.error_code = ERR_OFFSET_OUT_OF_RANGE,
                             .leader_epoch = 3,
                             .high_watermark = offset,
                             .diverging_epoch = -1};
    assert_int_equal(partition_fetched(p, &answer, 2, &fx), ERR_NONE);
    assert_int_equal(log_end_offset(partition_log(p)), offset);
    assert_int_equal(partition_high_watermark(p), offset);
}

LOG_TEST(committed_records_are_set_aside_before_they_are_cut)
{
    for (int64_t offset = 0; offset < 200; offset += 9) {
        struct partition *p = follower_of(200, false);
        struct log *log = partition_log(p);
        int64_t before = log_size_bytes(log);
        assert_true(log_first_base_offset(log) == 0 && log->segments.count > 3);
        cut(p, offset);
        assert_int_equal(aside_bytes("-stray"), before - log_size_bytes(log));
        follow(p, (int)offset, 210); /* it goes on like any follower */
        read_all(log, 0, 300);
        partition_free(p);
        aside_remove();
    }
}

LOG_TEST(what_an_unclean_election_gave_up_is_not_kept)
{
    struct partition *p = follower_of(200, true);
    cut(p, 5);
    assert_int_equal(aside_bytes("-stray"), 0);
    partition_free(p);
}

/* The follower was down for longer than the retention time. */
LOG_TEST(what_the_leader_deleted_is_not_kept)
{
    struct partition *p = follower_of(200, false);
    struct fetched answer = {.error_code = ERR_OFFSET_OUT_OF_RANGE,
                             .leader_epoch = 3,
                             .high_watermark = 900,
                             .log_start_offset = 700,
                             .diverging_epoch = -1};
    assert_starts_over(p, &answer, 700);
    assert_int_equal(aside_bytes("-stray"), 0);
}

/* Otherwise one bad disk would fill the disks of the other brokers. */
LOG_TEST(no_more_than_two_copies_are_kept_and_the_largest_is_one)
{
    struct partition *p = follower_of(200, false);
    cut(p, 10);
    int64_t largest = aside_bytes("-stray");
    for (int i = 0; i < 4; i++) {
        follow(p, 10, 20 + i);
        cut(p, 10);
        assert_int_equal(aside_bytes("-stray"), largest);
        assert_true(aside_bytes("-2-stray") > 0);
        assert_int_equal(aside_bytes("-3-stray"), 0);
    }
    partition_free(p);
    aside_remove();
}

/* Without the copy, nothing may be truncated. */
LOG_TEST(a_copy_that_cannot_be_made_ends_the_replica)
{
    struct partition *p = follower_of(200, false);
    struct partition_effects fx = {0};
    struct fetched answer = {.error_code = ERR_OFFSET_OUT_OF_RANGE,
                             .leader_epoch = 3,
                             .high_watermark = 3,
                             .diverging_epoch = -1};
    int64_t size = log_size_bytes(partition_log(p));
    faults.write_error = -ENOSPC;
    assert_int_equal(partition_fetched(p, &answer, 2, &fx), ERR_KAFKA_STORAGE_ERROR);
    faults.write_error = 0;
    assert_false(fx.cut);
    assert_int_equal(log_size_bytes(partition_log(p)), size);
    assert_int_equal(aside_bytes("-stray"), 0);
    cut(p, 3); /* the disk has space again */
    partition_free(p);
    aside_remove();
}

/* DeleteRecords is complete when no member of the ISR serves the records any more. */
LOG_TEST(the_low_watermark_is_that_of_the_slowest_in_sync)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    int64_t log_start;
    assert_int_equal(partition_delete_records(p, 2, &log_start), ERR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(partition_delete_records(p, -1, &log_start), ERR_NONE);
    assert_int_equal(log_start, 1);
    assert_int_equal(partition_low_watermark(p), 0);
    struct follower_fetch f = {.replica = 2,
                               .broker_epoch = 5,
                               .leader_epoch = 3,
                               .fetch_offset = 1,
                               .last_fetched_epoch = -1,
                               .log_start_offset = 1};
    assert_int_equal(partition_follower_fetched(p, &f, 10, &fx), ERR_NONE);
    assert_int_equal(partition_low_watermark(p), 0); /* a crash would bring the records back */
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(partition_low_watermark(p), 1); /* replica 3 is not in sync */
    partition_free(p);
}

LOG_TEST(under_min_isr_acks_all_is_refused_and_the_watermark_stands)
{
    struct partition *p = partition_open(2);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 1);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    partition_flushed(p, 2, &fx);
    assert_int_equal(partition_high_watermark(p), 0);
    partition_free(p);
}

LOG_TEST(a_proposed_member_is_waited_for_until_the_answer)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 0, &fx), ERR_NONE);
    assert_true(fx.propose);
    assert_int_equal(fx.proposal.isr_count, 3);
    assert_int_equal(fx.proposal.broker_epochs[2], 5);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(partition_high_watermark(p), 0);
    struct isr_proposal older = fx.proposal;
    older.number--;
    partition_proposal_failed(p, &older, ERR_INELIGIBLE_REPLICA, 20);
    partition_tick(p, 21, &fx);
    assert_int_equal(partition_high_watermark(p), 0); /* an older proposal was refused */
    partition_proposal_failed(p, &fx.proposal, ERR_INELIGIBLE_REPLICA, 20);
    partition_tick(p, 21, &fx);
    assert_int_equal(partition_high_watermark(p), 1);
    partition_free(p);
}

LOG_TEST(a_refused_copy_of_a_proposal_settles_nothing_while_another_is_out)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 0, &fx), ERR_NONE);
    struct isr_proposal first = fx.proposal;
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    fx = (struct partition_effects){0};
    partition_tick(p, 3000, &fx); /* there was no answer */
    assert_true(fx.propose);
    partition_proposal_failed(p, &first, ERR_INELIGIBLE_REPLICA, 3001);
    partition_tick(p, 3002, &fx);
    assert_int_equal(partition_high_watermark(p), 0); /* the second copy may be accepted */
    partition_proposal_failed(p, &fx.proposal, ERR_INELIGIBLE_REPLICA, 3003);
    partition_tick(p, 3004, &fx);
    assert_int_equal(partition_high_watermark(p), 1);
    partition_free(p);
}

/* Each proposal is an entry of the metadata log. */
LOG_TEST(a_follower_that_is_refused_again_and_again_is_proposed_ever_more_rarely)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    int proposals = 0;
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    struct follower_fetch f = {.broker_epoch = 5, .leader_epoch = 3, .last_fetched_epoch = -1};
    for (int64_t now_ms = 100; now_ms <= 60000; now_ms += 100) {
        f.replica = 2;
        assert_int_equal(partition_follower_fetched(p, &f, now_ms, &fx), ERR_NONE);
        fx = (struct partition_effects){0};
        f.replica = 3;
        assert_int_equal(partition_follower_fetched(p, &f, now_ms, &fx), ERR_NONE);
        if (!fx.propose)
            continue;
        proposals++;
        partition_proposal_failed(p, &fx.proposal, ERR_INELIGIBLE_REPLICA, now_ms);
    }
    assert_in_range(proposals, 5, 10);
    partition_free(p);
}

static enum error_code end_told(struct partition *p)
{
    int64_t offset, timestamp;
    int32_t epoch;
    return partition_list_offset(p, -1, READ_TO_HIGH_WATERMARK, &offset, &timestamp, &epoch);
}

LOG_TEST(a_sealed_leader_tells_its_end_only_when_all_its_records_are_committed)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(end_told(p), ERR_NONE);
    s.partition_epoch++;
    s.mirror.writers = WRITERS_TRANSACTIONS;
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(end_told(p), ERR_OFFSET_NOT_AVAILABLE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(end_told(p), ERR_NONE);
    partition_free(p);
}

/* The successor fetches one record each second, up to `reach`. Returns when the verdict came. */
static int64_t verdict_ms(int records, int reach, bool needed, enum handover_verdict expected)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 3);
    assert_int_equal(partition_apply(p, &s, 0, &fx), ERR_NONE);
    for (int i = 0; i < records; i++)
        assert_int_equal(produce(p, 1), ERR_NONE);
    s.partition_epoch++;
    s.successor = (struct partition_successor){true, needed, 2};
    assert_int_equal(partition_apply(p, &s, 0, &fx), ERR_NONE);
    int64_t seconds = 0;
    while (!fx.propose && seconds++ < 100) {
        struct follower_fetch f = {.replica = 2,
                                   .leader_epoch = 3,
                                   .fetch_offset = MIN(seconds, (int64_t)reach),
                                   .last_fetched_epoch = -1};
        assert_int_equal(partition_follower_fetched(p, &f, seconds * 1000, &fx), ERR_NONE);
    }
    assert_int_equal(fx.proposal.verdict, expected);
    assert_int_equal(produce(p, 1), ERR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(end_told(p), ERR_OFFSET_NOT_AVAILABLE); /* the successor may lead already */
    s = state_of(1, 3, 3, 3);                                /* it is called off */
    assert_int_equal(partition_apply(p, &s, seconds * 1000, &fx), ERR_NONE);
    assert_int_equal(end_told(p), ERR_NONE);
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_int_equal(log_truncate_fully(partition_log(p), 0), ERR_NONE); /* for the next call */
    partition_free(p);
    return seconds * 1000;
}

LOG_TEST(a_handover_waits_while_the_successor_makes_progress)
{
    assert_int_equal(verdict_ms(0, 0, false, HANDOVER_READY), 0);
    assert_int_equal(verdict_ms(20, 20, false, HANDOVER_READY), 20000);
    assert_int_equal(verdict_ms(20, 2, false, HANDOVER_STALLED), 2000 + HANDOVER_STALL_MS);
    assert_int_equal(verdict_ms(20, 2, true, HANDOVER_STALLED), 2000 + HANDOVER_NEEDED_STALL_MS);
    assert_int_equal(verdict_ms(40, 40, true, HANDOVER_STALLED), HANDOVER_MAX_MS);
}

LOG_TEST(a_leader_that_stops_waits_for_all_and_lets_nobody_join_with_less)
{
    struct partition *p = partition_open(3);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_int_equal(partition_leave(p, 2), HANDOVER_WAITS);
    assert_int_equal(produce(p, 1), ERR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(end_told(p), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(partition_leave(p, 10), HANDOVER_READY);
    assert_int_equal(end_told(p), ERR_OFFSET_NOT_AVAILABLE);
    assert_int_equal(fetched(p, 3, 3, 0, &fx), ERR_NONE);
    assert_false(fx.propose);
    assert_int_equal(fetched(p, 3, 3, 1, &fx), ERR_NONE);
    assert_true(fx.propose);
    partition_free(p);
}

/* C11 in tests/cases.md: what a leader that accepted acks=1 writes must wait for before it
 * stops. */
LOG_TEST(c11_a_leader_may_leave_when_all_in_sync_have_all_that_it_took)
{
    struct partition *p = partition_open(3);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2); /* below min ISR: the watermark stays */
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_false(partition_is_replicated(p));
    assert_int_equal(fetched(p, 2, 3, 0, &fx), ERR_NONE);
    assert_false(partition_is_replicated(p));
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_true(partition_is_replicated(p)); /* 3 is not in sync */
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_false(partition_is_replicated(p));
    s = state_of(2, 4, 2, 2);
    assert_int_equal(partition_apply(p, &s, 2, &fx), ERR_NONE);
    assert_true(partition_is_replicated(p)); /* a follower may stop at any time */
    partition_free(p);
}

/* A stopping broker fetches until it exits. The controller would refuse to add it to the ISR, so
 * the high watermark must not wait for it. */
LOG_TEST(a_replica_whose_broker_is_absent_is_neither_proposed_nor_waited_for)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    s.absent = 1u << 2; /* replica 3 */
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 0, &fx), ERR_NONE);
    assert_false(fx.propose);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(partition_high_watermark(p), 1);
    s.absent = 0; /* the broker is back; the epochs are unchanged */
    assert_int_equal(partition_apply(p, &s, 2, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 1, &fx), ERR_NONE);
    assert_true(fx.propose);
    partition_free(p);
}

LOG_TEST(the_watermark_waits_only_briefly_for_a_follower_that_returns_behind)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    p->config.replica_lag_time_max_ms = 30000;
    s.absent = 1u << 2;
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 0, &fx), ERR_NONE);
    for (int i = 0; i < 2; i++)
        assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    s.absent = 0;
    assert_int_equal(partition_apply(p, &s, 10, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 2, &fx), ERR_NONE);
    struct follower_fetch behind = {
        .replica = 3, .broker_epoch = 6, .leader_epoch = 3, .last_fetched_epoch = -1};
    for (int64_t now_ms = 500; now_ms <= 5000; now_ms += 500) {
        assert_int_equal(partition_follower_fetched(p, &behind, now_ms, &fx), ERR_NONE);
        assert_int_equal(partition_high_watermark(p), now_ms <= 4000 ? 1 : 2);
    }
    partition_free(p);
}

/* The late fetch comes from an earlier process that had the data. The current process started with
 * an empty disk. */
LOG_TEST(a_fetch_without_registration_does_not_count_under_a_later_one)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 0, &fx), ERR_NONE);
    struct follower_fetch late = {.replica = 3,
                                  .broker_epoch = -1,
                                  .leader_epoch = 3,
                                  .fetch_offset = 1,
                                  .last_fetched_epoch = -1};
    assert_int_equal(partition_follower_fetched(p, &late, 10, &fx), ERR_NONE);
    assert_false(fx.propose);
    assert_int_equal(fetched(p, 3, 3, 1, &fx), ERR_NONE);
    assert_true(fx.propose);
    partition_free(p);
}

/* Both followers are always three records behind. Only 3 is sent each record at once. */
LOG_TEST(a_stream_under_a_steady_load_keeps_its_follower_in_sync)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 3);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    for (int64_t end = 1; !fx.propose && end < 100; end++) {
        assert_int_equal(produce(p, -1), ERR_NONE);
        for (int32_t replica = 2; replica <= 3; replica++) {
            struct follower_fetch f = {.replica = replica,
                                       .broker_epoch = 5,
                                       .leader_epoch = 3,
                                       .fetch_offset = MAX(end - 3, (int64_t)0),
                                       .sent_offset = replica == 3 ? end : 0,
                                       .last_fetched_epoch = -1};
            assert_int_equal(partition_follower_fetched(p, &f, 100 * end, &fx), ERR_NONE);
        }
        partition_tick(p, 100 * end, &fx);
    }
    assert_true(fx.propose);
    assert_int_equal(fx.proposal.isr_count, 2);
    assert_int_equal(fx.proposal.isr[1], 3);
    partition_free(p);
}

LOG_TEST(a_streamed_answer_counts_only_where_the_log_ends)
{
    struct partition *p = follower_from_6();
    struct partition_effects fx = {0};
    struct buffer bytes = {0};
    build_batch(&bytes,
                (struct batch_spec){.records = 1, .timestamp = 1, .base_offset = 8, .epoch = 1});
    struct fetched answer = {.leader_epoch = 3,
                             .records = buffer_slice(&bytes),
                             .diverging_epoch = -1,
                             .streamed = true,
                             .from_offset = 7};
    assert_int_equal(partition_fetched(p, &answer, 1, &fx), ERR_OFFSET_NOT_AVAILABLE);
    assert_int_equal(log_end_offset(partition_log(p)), 8);
    answer.from_offset = 8;
    assert_int_equal(partition_fetched(p, &answer, 1, &fx), ERR_NONE);
    assert_int_equal(log_end_offset(partition_log(p)), 9);
    buffer_deinit(&bytes);
    partition_free(p);
}

int main(void)
{
    log_set_level(LOG_LEVEL_OFF);
    return unit_run(NULL, NULL);
}

/* A leader with batches of one record at 0 and 1, and of five at 2. The second batch says on the
 * disk that it begins at 3. Returns what a follower that ends at 1 has after one fetch. */
static int64_t end_after_damaged_offset(int isr_count, int64_t high_watermark)
{
    struct partition *p = partition_open(3);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(2, 3, 1, isr_count);
    struct partition_read read;
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    append_as_follower(p, 3, 0, 1);
    struct log *log = partition_log(p);
    int64_t position = log_size_bytes(log);
    append(log, 1, 3);
    int32_t size = (int32_t)(log_size_bytes(log) - position);
    append(log, 5, 3);
    assert_int_equal(flush(log), ERR_NONE);
    s = state_of(1, 4, 2, isr_count);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    partition_raise_watermark(p, high_watermark, &fx);

    struct segment *seg = log_active(log);
    assert_int_equal(segment_acquire(seg), 0);
    assert_int_equal(fs_write_at(&fs_real, seg->log.file, "\3", 1, position + 7), 0);
    segment_release(seg);
    struct buffer bytes = {0};
    enum error_code err = partition_read(p, 1, 3, READ_TO_LOG_END, size, true, &read);
    if (err == ERR_NONE) {
        assert_int_equal(pread(read.log.range.fd, buffer_reserve(&bytes, size), size, position),
                         size);
        bytes.size = (size_t)size;
        read.log.range.release(read.log.range.owner);
    }
    assert_true(err == ERR_NONE || log_take_suspicion(log)); /* the scrubber hears of it */
    assert_int_equal(log_delete(partition_take_log(p)), 0);
    partition_free(p);

    p = partition_open(3);
    s = state_of(2, 3, 1, 3);
    s.isr[0] = 3;
    s.isr[2] = 1; /* this follower is the first to be outside the ISR */
    s.isr_count = isr_count;
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    append_as_follower(p, 3, 0, 1);
    struct fetched answer = {.error_code = err,
                             .leader_epoch = 3,
                             .records = buffer_slice(&bytes),
                             .high_watermark = read.high_watermark,
                             .diverging_epoch = -1};
    (void)!partition_fetched(p, &answer, 1, &fx);
    int64_t end = log_end_offset(partition_log(p));
    buffer_deinit(&bytes);
    assert_int_equal(log_delete(partition_take_log(p)), 0);
    partition_free(p);
    return end;
}

/* The batch fills the answer, so the follower does not see that it reaches into the next one. */
LOG_TEST(a_recent_batch_with_a_damaged_offset_is_not_taken_for_a_gap)
{
    for (int isr_count = 3; isr_count >= 2; isr_count--) {
        assert_int_equal(end_after_damaged_offset(isr_count, 1), 1);
        assert_int_equal(end_after_damaged_offset(isr_count, 7), 1);
    }
}
