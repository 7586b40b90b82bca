/* A log is copied while its owner changes it. The change happens at each read of the copy in
 * turn. */
#include "log_fixture.h"

#include "replication/copy/log_copy.h"
#include "replication/log/cleanup/compact.h"

constexpr int BATCHES = 60; /* three segments */

static char target[100];
static struct log *source;
static void (*change)(void);
static int reads_left;
static int32_t epochs[2 * BATCHES]; /* of the copy, by offset */

static int64_t read_and_change(void *arg, struct fs_file file, void *out, size_t size, int64_t at)
{
    int64_t got = fs_real.read(arg, file, out, size, at);
    if (reads_left-- == 0)
        change();
    return got;
}

static void on_batch(void *arg, const struct batch_header *h)
{
    (void)arg;
    epochs[h->base_offset] = h->leader_epoch;
}

static void fill(int32_t epoch)
{
    while (log_end_offset(source) < BATCHES)
        append(source, 1, epoch);
    assert_int_equal(flush(source), ERR_NONE);
}

static void begin(int change_at)
{
    struct log_config config = small_segments();
    assert_int_equal(partition_folder_remove(&fs_real, test_folder), 0);
    snprintf(target, sizeof(target), "%s-copy", test_folder);
    source = open_new(&config);
    reads_left = change_at;
    fill(1);
}

/* Copies the log. A successful copy must open as a log. A failed copy must leave no files. */
static int copy(struct log_copied *out)
{
    struct fs fs = faults.fs;
    struct log_config config = small_segments();
    struct log_copy c = {.fs = &fs, .from = test_folder, .to = target, .each = on_batch};
    struct log *log;
    fs.read = read_and_change;
    int err = log_copy(&c, out);
    if (err != 0) {
        assert_int_equal(access(target, F_OK), -1);
        return err;
    }
    assert_int_equal(log_open(target, &faults.fs, &config, UUID_ZERO, false, 0, 0, &log), ERR_NONE);
    assert_int_equal(log_end_offset(log), out->end_offset);
    assert_int_equal(log_size_bytes(log), out->bytes);
    read_all(log, log_start_offset(log), 1000);
    log_close(log);
    return partition_folder_remove(&fs_real, target);
}

static void replace_records(void)
{
    assert_int_equal(log_truncate(source, 5, 0), ERR_NONE);
    fill(2);
}

LOG_TEST(copy_never_mixes_records_with_those_that_replaced_them)
{
    struct log_copied copied;
    int refused = 0, at = 0;
    change = replace_records;
    do {
        begin(at++);
        int err = copy(&copied);
        refused += err != 0;
        for (int i = 6; err == 0 && i < BATCHES; i++)
            assert_int_equal(epochs[i], epochs[5]);
        log_close(source);
    } while (reads_left < 0);
    assert_true(refused > 0 && refused < at);
}

static void delete_two_segments(void)
{
    assert_int_equal(segment_remove(source->segments.items[0]), 0);
    assert_int_equal(segment_remove(source->segments.items[1]), 0);
}

LOG_TEST(segments_that_are_deleted_meanwhile_leave_no_hole)
{
    struct log_copied copied;
    int at = 0;
    change = delete_two_segments;
    do {
        begin(at++);
        assert_int_equal(copy(&copied), 0);
        assert_int_equal(copied.end_offset, BATCHES);
        log_close(source);
    } while (reads_left < 0);
}

static void resize(const struct segment *seg, int64_t size)
{
    char path[FS_PATH_MAX];
    segment_path(seg, ".log", path);
    assert_int_equal(truncate(path, size), 0);
}

LOG_TEST(zeros_and_half_a_batch_are_left_out)
{
    struct log_copied copied;
    begin(-1);
    resize(log_active(source), log_active(source)->size - 20);
    FOR_EACH (seg, source->segments.items, source->segments.count)
        resize(*seg, 3 << 20);
    assert_int_equal(copy(&copied), 0);
    assert_int_equal(copied.end_offset, BATCHES - 1);
    log_close(source);
}

LOG_TEST(batch_of_megabytes_is_copied)
{
    struct batch_spec spec = {.records = 400, .value_size = 8000, .timestamp = 1000};
    struct log_copied copied;
    int64_t offset;
    begin(-1);
    source->config.segment_bytes = 1 << 30;
    assert_int_equal(append_spec(source, spec, 1, &offset), ERR_NONE);
    assert_int_equal(copy(&copied), 0);
    assert_int_equal(copied.end_offset, BATCHES + 400);
    log_close(source);
}

LOG_TEST(full_disk_damage_and_a_running_swap_are_told_apart)
{
    char path[FS_PATH_MAX];
    struct log_copied copied;
    begin(-1);
    faults.write_error = -ENOSPC;
    assert_int_equal(copy(&copied), -ENOSPC);
    assert_true(copied.write_failed);
    faults.write_error = 0;
    resize(source->segments.items[1], 1000);
    assert_int_equal(copy(&copied), -EBADMSG);
    assert_false(copied.write_failed);
    log_path(source, COMPACT_SWAP_FILE, path);
    assert_int_equal(fs_put_text(&fs_real, path, "0\n"), 0);
    assert_int_equal(copy(&copied), -EAGAIN);
    log_close(source);
}
