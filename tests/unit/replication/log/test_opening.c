/* Opening a log is canceled at each of its reads in turn. The log must stay as it was. */
#include "log_fixture.h"

constexpr int SEGMENTS = 6;

static struct {
    atomic_bool now;
    int reads_left; /* reads until `now` is set */
} cancel;

static int64_t canceling_read(void *arg, struct fs_file file, void *out, size_t size,
                              int64_t position)
{
    if (cancel.reads_left-- == 0)
        atomic_store(&cancel.now, true);
    return fault_read(arg, file, out, size, position);
}

static enum error_code open_canceled(int reads, bool clean, int64_t recovery_point)
{
    struct log *log;
    struct log_config config = small_segments();
    config.canceled = &cancel.now;
    cancel.reads_left = reads;
    atomic_store(&cancel.now, false);
    faults.fs.read = canceling_read;
    enum error_code err =
        log_open(test_folder, &faults.fs, &config, UUID_ZERO, clean, recovery_point, 0, &log);
    faults.fs.read = fault_read;
    assert_true(err == ERR_NONE ? log != nullptr : log == nullptr);
    log_close(log);
    return err;
}

static void append_aborted(struct log *log, int64_t producer_id, int32_t epoch)
{
    struct control_record marker = {.type = CONTROL_ABORT};
    struct buffer bytes = {0};
    struct batch_builder b;
    int64_t offset;
    batch_builder_init(&b);
    b.header.producer_id = producer_id;
    b.header.producer_epoch = 0;
    b.header.base_sequence = 0;
    b.header.attributes |= BATCH_TRANSACTIONAL;
    batch_builder_append(&b, 1000, SLICE_NULL, SLICE("aborted"), SLICE_NULL, 0);
    assert_int_equal(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, &bytes), 0);
    batch_builder_deinit(&b);
    assert_int_equal(log_append(log, bytes.data, bytes.size, epoch, 1000, &offset), ERR_NONE);
    buffer_clear(&bytes);
    batch_build_control(&bytes, producer_id, 0, &marker, 1000);
    assert_int_equal(log_append(log, bytes.data, bytes.size, epoch, 1000, &offset), ERR_NONE);
    buffer_deinit(&bytes);
}

/* Creates a log with aborted transactions in each segment. Returns their number. */
static int make_log(int64_t *end_offset)
{
    struct log_config config = small_segments();
    struct log *log = open_new(&config);
    int aborted = 0;
    while (log->segments.count < SEGMENTS) {
        append(log, 2, aborted / 8);
        append_aborted(log, 100 + aborted, aborted / 8);
        aborted++;
    }
    assert_int_equal(flush(log), ERR_NONE);
    assert_int_equal(log_checkpoint(log), ERR_NONE);
    *end_offset = log_end_offset(log);
    log_close(log);
    return aborted;
}

static void count_aborted(void *arg, int64_t producer_id, int64_t first_offset)
{
    int *count = arg;
    assert_int_equal(producer_id, 100 + *count);
    assert_true(first_offset >= 0);
    ++*count;
}

static void assert_whole(bool clean, int64_t recovery_point, int64_t end_offset, int aborted)
{
    struct log_config config = small_segments();
    struct log *log = reopen(&config, clean, recovery_point);
    int found = 0;
    assert_int_equal(log_end_offset(log), end_offset);
    assert_int_equal(log_last_stable_offset(log, end_offset), end_offset);
    log_each_aborted(log, 0, end_offset, count_aborted, &found);
    assert_int_equal(found, aborted);
    assert_int_equal(log_latest_epoch(log, nullptr), (aborted - 1) / 8);
    assert_int_equal(log_producer_last_offset(log, 100 + aborted - 1), end_offset - 2);
    read_all(log, 0, 1000);
    log_close(log);
}

LOG_TEST(opening_ends_between_two_batches_when_canceled)
{
    int64_t end;
    int aborted = make_log(&end), reads = 0;
    while (open_canceled(reads, false, 0) == ERR_OPERATION_NOT_ATTEMPTED) {
        /* A shutdown waits for one batch, not for the rest of the log. */
        assert_true(cancel.reads_left > -10);
        assert_whole(false, 0, end, aborted);
        reads++;
    }
    assert_true(reads > 3 * aborted); /* the opening was canceled at every batch */
}

static int remove_indexes(void *arg, const char *name)
{
    char path[512];
    (void)arg;
    snprintf(path, sizeof(path), "%s/%s", test_folder, name);
    return strstr(name, "index") != nullptr ? unlink(path) : 0;
}

LOG_TEST(damaged_indexes_are_not_half_made_anew_by_a_canceled_opening)
{
    int64_t end;
    int aborted = make_log(&end), reads = 0;
    enum error_code err = ERR_OPERATION_NOT_ATTEMPTED;
    for (; err == ERR_OPERATION_NOT_ATTEMPTED; reads++) {
        assert_int_equal(fs_real.list(nullptr, test_folder, remove_indexes, nullptr), 0);
        err = open_canceled(reads, true, end);
        assert_whole(reads % 2 == 0, end, end, aborted);
    }
    assert_int_equal(err, ERR_NONE);
    assert_true(reads > 3 * aborted);
}
