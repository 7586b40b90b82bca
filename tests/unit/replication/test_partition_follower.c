/* What a follower takes from its leader's answers, and what it cuts or sets aside. */
#include "tests/unit/replication/partition_fixture.h"

#include <glob.h>
#include <sys/stat.h>

#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_doubt.h"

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
    if (strstr(path, ".log") != nullptr && stat(path, &st) == 0)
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
    if (glob(pattern, 0, nullptr, &found) == 0)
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
    return unit_run(nullptr, nullptr);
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
