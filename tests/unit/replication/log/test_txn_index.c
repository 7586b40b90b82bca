#include "log_fixture.h"

#include "replication/log/recovery/index_audit.h"
#include "replication/log/summary.h"

static void append_txn(struct log *log, int64_t producer_id, int32_t sequence)
{
    struct batch_builder b;
    struct buffer bytes = {0};
    int64_t offset;
    batch_builder_init(&b);
    b.header.producer_id = producer_id;
    b.header.producer_epoch = 0;
    b.header.base_sequence = sequence;
    b.header.attributes |= BATCH_TRANSACTIONAL;
    for (int i = 0; i < 4; i++)
        batch_builder_append(&b, 1000, SLICE_NULL, slice_from_text("in a transaction"), SLICE_NULL,
                             0);
    assert_int_equal(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, &bytes), 0);
    batch_builder_deinit(&b);
    assert_int_equal(log_append(log, bytes.data, bytes.size, 0, 1000, &offset), ERR_NONE);
    buffer_deinit(&bytes);
}

static int64_t end_txn(struct log *log, int64_t producer_id, int16_t type)
{
    struct buffer bytes = {0};
    struct control_record marker = {.type = type, .coordinator_epoch = 3};
    int64_t offset;
    batch_build_control(&bytes, producer_id, 0, &marker, 1000);
    assert_int_equal(log_append(log, bytes.data, bytes.size, 0, 1000, &offset), ERR_NONE);
    buffer_deinit(&bytes);
    return offset;
}

static void print_aborted(void *arg, int64_t producer_id, int64_t first_offset)
{
    size_t used = strlen(arg);
    snprintf((char *)arg + used, 256 - used, "%lld@%lld ", (long long)producer_id,
             (long long)first_offset);
}

static const char *aborted(struct log *log, int64_t from, int64_t to)
{
    static char text[256];
    text[0] = '\0';
    log_each_aborted(log, from, to, print_aborted, text);
    return text;
}

/* Offsets by producer. 7: 0-3, commit at 17. 8: 4-7, abort at 12. 9: 8-11, 13-16, abort at 18. */
static void three_transactions(struct log *log)
{
    append_txn(log, 7, 0);
    append_txn(log, 8, 0);
    append_txn(log, 9, 0);
    assert_int_equal(end_txn(log, 8, CONTROL_ABORT), 12);
    append_txn(log, 9, 4);
    assert_int_equal(end_txn(log, 7, CONTROL_COMMIT), 17);
    assert_int_equal(end_txn(log, 9, CONTROL_ABORT), 18);
}

LOG_TEST(consumers_stop_at_the_oldest_open_transaction)
{
    struct log_config config = log_config_default();
    struct log *log = open_new(&config);
    append(log, 5, 0);
    assert_int_equal(log_last_stable_offset(log, 5), 5);
    append_txn(log, 7, 0);
    append_txn(log, 8, 0);
    assert_int_equal(log_last_stable_offset(log, 13), 5);
    assert_int_equal(log_last_stable_offset(log, 3), 3);
    end_txn(log, 7, CONTROL_COMMIT);
    assert_int_equal(log_last_stable_offset(log, 14), 9);
    end_txn(log, 8, CONTROL_COMMIT);
    log_close(log);
}

LOG_TEST(a_marker_counts_once_it_is_below_the_high_watermark)
{
    struct log_config config = log_config_default();
    struct log *log = open_new(&config);
    append_txn(log, 7, 0);
    end_txn(log, 7, CONTROL_COMMIT);
    assert_int_equal(log_last_stable_offset(log, 4), 0);
    assert_int_equal(log_last_stable_offset(log, 5), 5);
    log_close(log);
}

LOG_TEST(aborts_are_found_by_the_range_that_they_touch)
{
    struct log_config config = log_config_default();
    struct log *log = open_new(&config);
    three_transactions(log);
    assert_string_equal(aborted(log, 0, 19), "8@4 9@8 ");
    assert_string_equal(aborted(log, 0, 8), "8@4 ");
    assert_string_equal(aborted(log, 13, 19), "9@8 ");
    assert_string_equal(aborted(log, 0, 4), "");
    log_close(log);
}

LOG_TEST(aborts_and_open_transactions_survive_any_stop)
{
    struct log_config config = small_segments();
    config.segment_bytes = 300;
    struct log *log = open_new(&config);
    three_transactions(log);
    append_txn(log, 10, 0);
    assert_true(log->segments.count > 3);
    assert_int_equal(log_checkpoint(log), ERR_NONE);
    for (int clean = 0; clean <= 1; clean++) {
        log_close(log);
        log = reopen(&config, clean, clean ? 23 : 0);
        assert_string_equal(aborted(log, 0, 19), "8@4 9@8 ");
        assert_int_equal(log_last_stable_offset(log, 23), 19);
    }
    log_close(log);
}

/* All aborts are in closed segments, which are on disk. */
static struct log *closed_transactions(const struct log_config *config)
{
    struct log *log = open_new(config);
    three_transactions(log);
    assert_int_equal(log_roll(log, 19, 0), ERR_NONE);
    append(log, 1, 0);
    assert_int_equal(flush(log), ERR_NONE);
    return log;
}

LOG_TEST(an_index_that_is_built_again_below_the_recovery_point_is_synced_at_once)
{
    char path[512];
    struct log_config config = log_config_default();
    struct log *log = closed_transactions(&config);
    snprintf(path, sizeof(path), "%s/00000000000000000000.txnindex", test_folder);
    synced_file(path)->size_synced = 0; /* it is emptied first */
    assert_int_equal(log_replay_from(log, log->segments.items[0], 0), ERR_NONE);
    log_close(log);
    assert_int_equal(synced_file(path)->size_synced, 2 * 34);
}

LOG_TEST(a_start_on_a_full_disk_after_a_crash_keeps_the_aborts_in_memory)
{
    struct log_config config = log_config_default();
    log_close(closed_transactions(&config));
    faults.write_error = -ENOSPC;
    for (int64_t recovery_point = 19; recovery_point <= 20; recovery_point++) {
        struct log *log = reopen(&config, false, recovery_point);
        assert_string_equal(aborted(log, 0, 19), "8@4 9@8 ");
        log_close(log);
    }
}

LOG_TEST(an_index_that_is_built_again_on_a_full_disk_is_served_and_no_start_trusts_its_file)
{
    struct log_config config = log_config_default();
    struct log *log = closed_transactions(&config);
    faults.write_error = -ENOSPC;
    enum error_code err = log_replay_from(log, log->segments.items[0], 0);
    assert_string_equal(aborted(log, 0, 19), "8@4 9@8 ");
    log_close(log);
    assert_int_equal(err, ERR_NONE);
    log = reopen(&config, false, 20); /* the file has one whole entry */
    assert_string_equal(aborted(log, 0, 19), "8@4 9@8 ");
    log_close(log);
}

static int write_nothing(void *arg, struct fs_file file, const struct iovec *parts, int count,
                         int64_t position)
{
    (void)arg, (void)file, (void)parts, (void)count, (void)position;
    return -ENOSPC;
}

static void remove_summary(const struct segment *seg)
{
    char path[FS_PATH_MAX];
    segment_path(seg, SUMMARY_SUFFIX, path);
    assert_int_equal(unlink(path), 0);
}

/* Restarts with the recovery point above the closed segments. Returns whether indexes were built
 * again. */
static bool restart_and_check_aborts(struct log *log, const struct log_config *config)
{
    log_close(log);
    log = reopen(config, false, 20);
    bool reindexed = log->recovery.reindexed;
    const char *found = aborted(log, 0, 19);
    log_close(log);
    assert_string_equal(found, "8@4 9@8 ");
    return reindexed;
}

LOG_TEST(no_start_trusts_an_empty_index_that_a_full_disk_kept_from_being_corrected)
{
    struct log_config config = log_config_default();
    struct log *log = closed_transactions(&config);
    struct segment *seg = log->segments.items[0];
    assert_int_equal(txn_index_truncate(&seg->txns, 0), 0);
    summary_store(log, seg);
    faults.fs.write = write_nothing;
    assert_int_equal(log_replay_from(log, seg, 0), ERR_NONE);
    read_all(log, 0, 100);
    faults.fs.write = fault_write;
    restart_and_check_aborts(log, &config);
}

LOG_TEST(no_start_trusts_an_unfinished_index_without_a_summary)
{
    struct log_config config = log_config_default();
    struct log *log = closed_transactions(&config);
    remove_summary(log->segments.items[0]);
    faults.write_error = -ENOSPC;
    assert_int_equal(log_replay_from(log, log->segments.items[0], 0), ERR_NONE);
    faults.write_error = 0;
    restart_and_check_aborts(log, &config);
}

static int truncate_and_fail(void *arg, struct fs_file file, int64_t size)
{
    assert_int_equal(fault_truncate(arg, file, size), 0);
    return -EIO;
}

LOG_TEST(no_start_trusts_an_index_whose_rebuild_was_interrupted)
{
    struct log_config config = log_config_default();
    struct log *log = closed_transactions(&config);
    remove_summary(log->segments.items[0]);
    faults.fs.truncate = truncate_and_fail;
    assert_int_not_equal(log_replay_from(log, log->segments.items[0], 0), ERR_NONE);
    faults.fs.truncate = fault_truncate;
    restart_and_check_aborts(log, &config);
}

LOG_TEST(a_start_trusts_an_index_whose_rebuild_was_finished)
{
    struct log_config config = log_config_default();
    struct log *log = closed_transactions(&config);
    assert_int_equal(log_replay_from(log, log->segments.items[0], 0), ERR_NONE);
    assert_false(restart_and_check_aborts(log, &config));
}

LOG_TEST(entries_that_stayed_in_memory_are_written_when_there_is_room)
{
    struct log_config config = log_config_default();
    struct log *log = closed_transactions(&config);
    struct segment *seg = log->segments.items[0];
    faults.write_error = -ENOSPC;
    assert_int_equal(log_replay_from(log, seg, 0), ERR_NONE);
    assert_int_equal(log_finish_indexes(log, seg), ERR_NONE);
    assert_true(seg->offsets.hidden);
    faults.write_error = 0;
    assert_int_equal(log_finish_indexes(log, seg), ERR_NONE);
    power_cut();
    assert_false(restart_and_check_aborts(log, &config));
}

static int sync_dir_without_descriptors(void *arg, const char *path)
{
    (void)arg, (void)path;
    return -EMFILE;
}

LOG_TEST(the_indexes_of_a_closed_segment_count_as_synced_only_with_their_names)
{
    struct log_config config = log_config_default();
    struct log *log = open_new(&config);
    three_transactions(log);
    assert_int_equal(flush(log), ERR_NONE);
    assert_int_equal(log_roll(log, 19, 0), ERR_NONE);
    faults.fs.sync_dir = sync_dir_without_descriptors;
    assert_int_not_equal(flush(log), ERR_NONE);
    faults.fs.sync_dir = fault_sync_dir;
    size_t first_unsynced = log_first_unsynced(log);
    log_close(log);
    assert_int_equal(first_unsynced, 0);
}

LOG_TEST(an_empty_first_segment_makes_no_start_write_the_later_indexes_again)
{
    struct log_config config = log_config_default();
    struct log *log = open_new(&config);
    assert_int_equal(log_roll(log, 5, 0), ERR_NONE);
    append_txn(log, 7, 0);
    end_txn(log, 7, CONTROL_ABORT);
    assert_int_equal(flush(log), ERR_NONE);
    assert_int_equal(log_checkpoint(log), ERR_NONE);
    log_close(log);
    config.cleaned_offset = 5;
    log = reopen(&config, true, 10);
    size_t segments = log->segments.count;
    int64_t written_from = log->recovery.txns_from;
    assert_string_equal(aborted(log, 0, 10), "7@5 ");
    log_close(log);
    assert_int_equal(segments, 2);
    assert_int_equal(written_from, INT64_MAX);
}

LOG_TEST(a_broken_index_is_read_anew_from_the_log)
{
    struct log_config config = log_config_default();
    struct log *log = open_new(&config);
    three_transactions(log);
    assert_int_equal(log_checkpoint(log), ERR_NONE);
    log_close(log);
    char path[512];
    snprintf(path, sizeof(path), "%s/00000000000000000000.txnindex", test_folder);
    for (int size = 1; size <= 35; size += 34) { /* a torn entry, then an invalid one */
        struct fs_file file;
        uint8_t junk[35] = {0xff};
        assert_int_equal(fs_real.open(nullptr, path, FS_WRITE, &file), 0);
        assert_int_equal(fs_real.truncate(nullptr, file, 0), 0);
        assert_int_equal(fs_write_at(&fs_real, file, junk, size == 1 ? 1 : 34, 0), 0);
        fs_real.close(nullptr, file);
        log = reopen(&config, true, 19);
        assert_string_equal(aborted(log, 0, 19), "8@4 9@8 ");
        log_close(log);
    }
}

LOG_TEST(truncation_reopens_what_a_cut_marker_decided)
{
    struct log_config config = log_config_default();
    struct log *log = open_new(&config);
    three_transactions(log);
    assert_int_equal(log_truncate(log, 18, 1000), ERR_NONE);
    assert_string_equal(aborted(log, 0, 19), "8@4 ");
    assert_int_equal(log_last_stable_offset(log, 18), 8);
    assert_int_equal(log_truncate(log, 12, 1000), ERR_NONE);
    assert_string_equal(aborted(log, 0, 19), "");
    assert_int_equal(log_last_stable_offset(log, 12), 0);
    end_txn(log, 8, CONTROL_ABORT);
    assert_string_equal(aborted(log, 0, 19), "8@4 ");
    log_close(log);
}

/* A log that is truncated to `offset` while a flush syncs its indexes. -1: no truncation. */
static struct {
    struct log *log;
    int64_t offset;
} cut = {.offset = -1};

static int cutting_sync(void *arg, struct fs_file file)
{
    int64_t offset = cut.offset;
    int err = fault_sync(arg, file);
    if (offset >= 0 && strstr(faults.files[file.fd].path, ".timeindex") != nullptr) {
        cut.offset = -1;
        assert_int_equal(log_truncate(cut.log, offset, 1000), ERR_NONE);
    }
    return err;
}

LOG_TEST(an_index_that_was_cut_while_it_was_synced_is_synced_again)
{
    struct log_config config = log_config_default();
    struct log *log = open_new(&config);
    append(log, 4, 0);
    append(log, 4, 0);
    assert_int_equal(log_roll(log, 8, 1000), ERR_NONE);
    faults.fs.sync = cutting_sync;
    cut.log = log;
    cut.offset = 4; /* the first segment is the active one again */
    assert_int_equal(flush(log), ERR_NONE);
    assert_int_equal(cut.offset, -1);
    assert_int_equal(log->segments.count, 1);

    append_txn(log, 8, 0);
    end_txn(log, 8, CONTROL_ABORT);
    assert_int_equal(flush(log), ERR_NONE); /* all is on disk before the segment rolls */
    assert_int_equal(log_roll(log, 9, 1000), ERR_NONE);
    append(log, 1, 0);
    assert_int_equal(flush(log), ERR_NONE);
    log_close(log);
    power_cut();
    log = reopen(&config, false, 10);
    assert_string_equal(aborted(log, 0, 10), "8@4 ");
    log_close(log);
}
