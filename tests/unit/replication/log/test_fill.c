/* Zeros ahead of a busy log's end: when they are written, and that recovery does not take them for
 * damage. */
#include "log_fixture.h"

#include <sys/stat.h>

static struct log_config config;
static char first[FS_PATH_MAX]; /* the first segment's file */

static int64_t zeros(const struct log *log)
{
    struct stat st;
    assert_int_equal(stat(first, &st), 0);
    return st.st_size - log->segments.items[0]->size;
}

/* Returns a log after nine flushes of `records` records each, `pause_ms` apart. */
static struct log *flushed(int records, int64_t pause_ms)
{
    config = log_config_default();
    config.fill_after_flushes = 8;
    struct log *log = open_new(&config);
    segment_path(log_active(log), ".log", first);
    for (int64_t i = 0, offset; i < 9; i++) {
        struct batch_spec spec = {.records = records, .value_size = 200, .timestamp = i * pause_ms};
        assert_int_equal(append_spec(log, spec, 0, &offset), ERR_NONE);
        assert_int_equal(flush(log), ERR_NONE);
    }
    return log;
}

static struct log *busy(void)
{
    struct log *log = flushed(1, 1);
    assert_true(zeros(log) > 0);
    return log;
}

/* Resets the first file to its size at the last sync. All flushed records must still be there. */
static void survives_a_power_cut(struct log *log, bool clean)
{
    int64_t end = log_flushed_end_offset(log), size = synced_file(first)->size_synced;
    log_close(log);
    assert_int_equal(truncate(first, size), 0);
    log = reopen(&config, clean, end);
    assert_int_equal(log_end_offset(log), end);
    assert_int_equal(zeros(log), 0);
    read_all(log, 0, 1000);
    log_close(log);
}

static void small_flushes_of_a_busy_log_find_the_file_grown(void **state)
{
    (void)state;
    struct log *log = busy();
    int64_t size = synced_file(first)->size_synced;
    for (int i = 0; i < 7; i++) {
        append(log, 1, 0);
        assert_int_equal(flush(log), ERR_NONE);
    }
    assert_int_equal(synced_file(first)->size_synced, size);
    read_all(log, 0, 1 << 20);
    survives_a_power_cut(log, false);
}

static void large_flushes_get_no_zeros(void **state)
{
    (void)state;
    struct log *log = flushed(300, 1);
    assert_int_equal(zeros(log), 0);
    log_close(log);
}

static void rare_flushes_get_no_zeros(void **state)
{
    (void)state;
    struct log *log = flushed(1, 1000);
    assert_int_equal(zeros(log), 0);
    log_close(log);
}

static void a_quiet_log_gives_its_zeros_back_and_stops_cleanly(void **state)
{
    (void)state;
    struct log *log = busy();
    log_apply_retention(log, 100, 0);
    assert_true(zeros(log) > 0);
    log_apply_retention(log, 60000, 0);
    assert_int_equal(zeros(log), 0);
    assert_int_equal(log_checkpoint(log), ERR_NONE);
    survives_a_power_cut(log, true);
}

static void a_clean_stop_leaves_no_zeros(void **state)
{
    (void)state;
    struct log *log = busy();
    assert_int_equal(log_checkpoint(log), ERR_NONE);
    survives_a_power_cut(log, true);
}

static struct log *rolled_in_sync;

static int sync_and_roll(void *arg, struct fs_file file)
{
    int err = fault_sync(arg, file);
    struct log *log = rolled_in_sync;
    rolled_in_sync = NULL;
    if (log != NULL)
        assert_int_equal(log_roll(log, log_end_offset(log), 10), ERR_NONE);
    return err;
}

static void a_segment_that_is_closed_during_its_sync_is_synced_again(void **state)
{
    (void)state;
    file_cache_unref(faults.fs.files);
    faults.fs.sync = sync_and_roll;
    faults.fs.files = file_cache_new(&faults.fs, OPEN_MAX);
    struct log *log = busy();
    rolled_in_sync = log;
    for (int i = 0; i < 2; i++) {
        append(log, 1, 0);
        assert_int_equal(flush(log), ERR_NONE);
    }
    assert_int_equal(log->segments.count, 2);
    survives_a_power_cut(log, false);
}

static void a_truncation_syncs_the_segment_that_was_just_closed(void **state)
{
    (void)state;
    struct log *log = busy();
    assert_int_equal(log_roll(log, log_end_offset(log), 10), ERR_NONE);
    append(log, 1, 0);
    assert_int_equal(log_truncate(log, append(log, 1, 0), 10), ERR_NONE);
    survives_a_power_cut(log, false);
}

static void a_segment_stays_open_if_its_zeros_cannot_be_cut_off(void **state)
{
    (void)state;
    struct log *log = busy();
    faults.truncate_error = -ENOSPC;
    assert_int_equal(log_roll(log, log_end_offset(log), 10), ERR_KAFKA_STORAGE_ERROR);
    assert_int_equal(log_checkpoint(log), ERR_KAFKA_STORAGE_ERROR);
    faults.truncate_error = 0;
    append(log, 1, 0);
    assert_int_equal(flush(log), ERR_NONE);
    survives_a_power_cut(log, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LOG_TEST(small_flushes_of_a_busy_log_find_the_file_grown),
        LOG_TEST(large_flushes_get_no_zeros),
        LOG_TEST(rare_flushes_get_no_zeros),
        LOG_TEST(a_quiet_log_gives_its_zeros_back_and_stops_cleanly),
        LOG_TEST(a_clean_stop_leaves_no_zeros),
        LOG_TEST(a_segment_that_is_closed_during_its_sync_is_synced_again),
        LOG_TEST(a_truncation_syncs_the_segment_that_was_just_closed),
        LOG_TEST(a_segment_stays_open_if_its_zeros_cannot_be_cut_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
