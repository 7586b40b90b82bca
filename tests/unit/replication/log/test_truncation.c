/* What recovery finds when the checkpoint is older than a truncation. */
#include "replication/log/recovery/log_aside.h"
#include "tests/unit/replication/log/log_fixture.h"

/* Returns the recovery point that the next checkpoint would have. */
static int64_t recovery_point(const struct log *log)
{
    return MIN(log_flushed_end_offset(log), log_end_offset(log));
}

LOG_TEST(a_truncation_after_another_one_outlives_the_checkpoint_between_them)
{
    struct log_config config = log_config_default();
    struct log *log = open_new(&config);
    for (int i = 0; i < 10; i++)
        append(log, 1, 0);
    assert_int_equal(log_truncate(log, 8, 0), ERR_NONE); /* this also syncs the records */
    int64_t checkpoint = recovery_point(log);
    assert_int_equal(checkpoint, 8);
    assert_int_equal(log_truncate(log, 5, 0), ERR_NONE);
    append(log, 1, 1);
    log_close(log);
    power_cut();
    log = reopen(&config, false, checkpoint);
    assert_int_equal(log_end_offset(log), 5);
    read_all(log, 0, 500);
    log_close(log);
}

LOG_TEST(a_log_that_begins_anew_twice_outlives_the_checkpoint_between)
{
    struct log_config config = log_config_default();
    struct log *log = open_new(&config);
    assert_int_equal(log_truncate_fully(log, 30), ERR_NONE);
    int64_t checkpoint = recovery_point(log);
    assert_int_equal(checkpoint, 30);
    assert_int_equal(log_truncate_fully(log, 20), ERR_NONE);
    log_close(log);
    power_cut();
    log = reopen(&config, false, checkpoint);
    assert_int_equal(log_start_offset(log), 20);
    assert_int_equal(log_end_offset(log), 20);
    log_close(log);
}

/* After such a crash the folder has no segment, or an empty one. */
LOG_TEST(a_log_that_dies_while_it_begins_anew_has_lost_nothing)
{
    struct log_config config = log_config_default();
    struct log *log = open_new(&config);
    char path[FS_PATH_MAX];
    assert_int_equal(log_truncate_fully(log, 30), ERR_NONE);
    log_path(log, "00000000000000000030.log", path);
    log_close(log);
    assert_int_equal(unlink(path), 0);
    log = reopen(&config, false, 30);
    assert_int_equal(log_start_offset(log), 30);
    assert_int_equal(log_end_offset(log), 30);
    log_close(log);
}

static struct log *five_records(const struct log_config *config)
{
    struct log *log = open_new(config);
    for (int i = 0; i < 5; i++)
        append(log, 1, 0);
    assert_int_equal(flush(log), ERR_NONE);
    return log;
}

/* `checkpointed` is the log start offset that the log folder's checkpoint still has. */
static void assert_new_records_stay(struct log *log, int64_t checkpointed)
{
    struct log_config config = log->config;
    int64_t first = append(log, 10, 1);
    assert_int_equal(flush(log), ERR_NONE);
    log_close(log);
    power_cut();
    log = reopen(&config, false, 0);
    assert_int_equal(log_restore(log, checkpointed, 0), ERR_NONE);
    assert_int_equal(log_start_offset(log), first);
    assert_int_equal(log_end_offset(log), first + 10);
    log_close(log);
}

/* The log grows beyond the cleaned offset of the checkpoint, which is 5, and the power fails. */
static void assert_cleaned_after_power_cut(struct log *log, int64_t cleaned_offset)
{
    struct log_config config = log->config;
    append(log, 10, 1);
    assert_int_equal(flush(log), ERR_NONE);
    log_close(log);
    power_cut();
    log = reopen(&config, false, 5);
    assert_int_equal(log_restore(log, 0, 5), ERR_NONE);
    assert_int_equal(log_cleaned_offset(log), cleaned_offset);
    log_close(log);
}

static struct log *five_compacted_records(void)
{
    struct log_config config = log_config_default();
    struct log *log = five_records(&config);
    assert_int_equal(log_restore(log, 0, 5), ERR_NONE);
    return log;
}

/* Otherwise compaction would purge their tombstones, and keep the values that these delete. */
LOG_TEST(records_after_a_truncation_do_not_count_as_compacted)
{
    struct log *log = five_compacted_records();
    assert_int_equal(log_truncate(log, 2, 0), ERR_NONE);
    assert_cleaned_after_power_cut(log, 2);
}

LOG_TEST(records_after_a_truncation_and_a_full_disk_do_not_count_as_compacted)
{
    int64_t offset;
    struct log *log = five_compacted_records();
    assert_int_equal(log_truncate(log, 2, 0), ERR_NONE);
    faults.write_error = -ENOSPC;
    assert_int_equal(log_store_lowered(log), -ENOSPC);
    assert_int_equal(append_spec(log, (struct batch_spec){.records = 1}, 1, &offset),
                     ERR_KAFKA_STORAGE_ERROR);
    faults.write_error = 0;
    assert_cleaned_after_power_cut(log, 2);
}

LOG_TEST(records_after_a_new_start_do_not_count_as_compacted)
{
    struct log *log = five_compacted_records();
    assert_int_equal(log_truncate_fully(log, 1), ERR_NONE);
    assert_cleaned_after_power_cut(log, 0);
}

LOG_TEST(records_after_a_truncation_and_a_crash_do_not_count_as_compacted)
{
    struct log *log = five_compacted_records();
    struct log_config config = log->config;
    assert_int_equal(log_truncate(log, 2, 0), ERR_NONE);
    log_close(log);
    power_cut();
    log = reopen(&config, false, 5);
    assert_int_equal(log_restore(log, 0, 5), ERR_NONE);
    assert_cleaned_after_power_cut(log, 2);
}

LOG_TEST(a_checkpoint_from_before_a_truncation_does_not_end_its_cleaned_offset)
{
    struct log *log = five_compacted_records();
    assert_int_equal(log_tell_recovery_point(log), 5);
    assert_int_equal(log_truncate(log, 2, 0), ERR_NONE);
    log_recovery_point_stored(log);
    assert_cleaned_after_power_cut(log, 2);
}

LOG_TEST(a_checkpoint_from_after_a_truncation_counts_again)
{
    struct log *log = five_compacted_records();
    assert_int_equal(log_truncate(log, 2, 0), ERR_NONE);
    append(log, 1, 1);
    assert_int_equal(log_tell_recovery_point(log), 2);
    log_recovery_point_stored(log);
    assert_false(log_has_truncation_note(log));
    assert_cleaned_after_power_cut(log, 5);
}

LOG_TEST(a_start_above_the_end_hides_no_new_record_even_after_a_full_disk)
{
    struct log_config config = log_config_default();
    struct log *log = five_records(&config);
    int64_t offset;
    assert_int_equal(log_store_start(log, 8, log->lives), 0);
    log_close(log);
    faults.write_error = -ENOSPC;
    log = reopen(&config, false, 0);
    assert_int_equal(append_spec(log, (struct batch_spec){.records = 1}, 1, &offset),
                     ERR_KAFKA_STORAGE_ERROR);
    faults.write_error = 0;
    assert_new_records_stay(log, 0);
}

LOG_TEST(a_checkpoint_above_the_end_hides_no_new_record)
{
    struct log_config config = log_config_default();
    struct log *log = five_records(&config);
    assert_int_equal(log_restore(log, 8, 0), ERR_NONE);
    assert_new_records_stay(log, 8);
}

LOG_TEST(a_truncation_below_the_start_hides_no_new_record)
{
    struct log_config config = log_config_default();
    struct log *log = five_records(&config);
    assert_int_equal(log_raise_start(log, 4), ERR_NONE);
    assert_int_equal(flush(log), ERR_NONE);
    assert_int_equal(log_truncate(log, 2, 0), ERR_NONE);
    assert_new_records_stay(log, 0);
}

LOG_TEST(beginning_anew_below_the_checkpoint_hides_no_new_record)
{
    struct log_config config = log_config_default();
    struct log *log = five_records(&config);
    assert_int_equal(log_truncate_fully(log, 2), ERR_NONE);
    assert_new_records_stay(log, 4);
}

/* Segments leave the log before the truncation that follows. */
LOG_TEST(a_log_that_dies_while_its_end_is_set_aside_has_lost_nothing)
{
    struct log_config config = small_segments();
    struct log *log = open_new(&config);
    char aside[FS_PATH_MAX];
    while (log->segments.count < 3)
        append(log, 10, 0);
    assert_int_equal(flush(log), ERR_NONE);
    for (int empties = 0; empties < 2; empties++) {
        int64_t checkpoint = recovery_point(log), offset = empties ? 0 : 10;
        int64_t end = empties ? 0 : log->segments.items[0]->end_offset;
        log_close(log);
        log = reopen(&config, true, checkpoint);
        assert_int_equal(log_set_aside(log, offset, (struct log_aside){.empties = empties}, aside),
                         ERR_NONE);
        log_close(log);
        log = reopen(&config, false, checkpoint);
        assert_int_equal(log_end_offset(log), end);
    }
    log_close(log);
}
