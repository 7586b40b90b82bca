#include "log_fixture.h"

#include "replication/log/log_doubt.h"

constexpr int BATCHES = 60;
constexpr int END = 2 * BATCHES;

static struct log_config config;
static int64_t bases[8], batch_bytes, segments;

/* Leader epoch 1 begins in the middle. */
static void write_log(void)
{
    struct log *log;
    assert_int_equal(partition_folder_remove(&fs_real, test_folder), 0);
    (void)strays_of(true);
    config = small_segments();
    assert_int_equal(log_open(test_folder, &faults.fs, &config, UUID_ZERO, false, 0, 1000, &log),
                     ERR_NONE);
    for (int i = 0; i < BATCHES; i++)
        append(log, 2, i / 30);
    segments = (int64_t)log->segments.count;
    for (int i = 0; i < segments; i++)
        bases[i] = log->segments.items[i]->base_offset;
    batch_bytes = log_size_bytes(log) / BATCHES;
    assert_int_equal(log_checkpoint(log), ERR_NONE);
    log_close(log);
}

static const char *segment_file(int64_t i)
{
    static char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%020lld.log", test_folder, (long long)bases[i]);
    return path;
}

static void flip(int64_t segment, int64_t position, int bit)
{
    struct fs_file file;
    uint8_t byte;
    assert_int_equal(fs_real.open(nullptr, segment_file(segment), FS_WRITE, &file), 0);
    assert_int_equal(fs_real.read(nullptr, file, &byte, 1, position), 1);
    byte ^= (uint8_t)(1 << bit);
    assert_int_equal(fs_write_at(&fs_real, file, &byte, 1, position), 0);
    fs_real.close(nullptr, file);
}

struct sum {
    const char *dir;
    int64_t bytes;
};

static int add_size(void *arg, const char *name)
{
    struct sum *sum = arg;
    char path[FS_PATH_MAX + 300];
    struct fs_file file;
    snprintf(path, sizeof(path), "%s/%s", sum->dir, name);
    assert_int_equal(fs_real.open(nullptr, path, FS_READ, &file), 0);
    sum->bytes += fs_real.size(nullptr, file);
    fs_real.close(nullptr, file);
    return 0;
}

static int64_t bytes_aside(void)
{
    struct strays strays = strays_of(false);
    struct sum sum = {strays.last, 0};
    assert_true(strays.count <= 1);
    if (strays.count > 0)
        assert_int_equal(fs_real.list(nullptr, strays.last, add_size, &sum), 0);
    return sum.bytes;
}

static void expect_open(bool clean, int64_t recovery_point, int64_t end)
{
    struct log *log = reopen(&config, clean, recovery_point);
    assert_int_equal(log_end_offset(log), end);
    read_all(log, 0, 1000);
    log_close(log);
}

static void expect_salvage(int64_t end, int32_t epoch)
{
    struct log_peek peek;
    int writes = faults.writes;
    assert_int_equal(log_peek(test_folder, &faults.fs, &config, &peek), 0);
    assert_int_equal(peek.end_offset, end);
    assert_int_equal(peek.last_epoch, epoch);
    assert_int_equal(faults.writes, writes);
    config.salvage = true;
    expect_open(true, END, end);
    config.salvage = false;
    expect_open(false, END, end); /* the checkpoint was not written again yet */
}

LOG_TEST(a_torn_end_and_zeros_are_dropped)
{
    write_log();
    int64_t size = (END - bases[segments - 1]) / 2 * batch_bytes;
    assert_int_equal(truncate(segment_file(segments - 1), size + 5000), 0);
    expect_open(false, 0, END);
    assert_int_equal(truncate(segment_file(segments - 1), size - 10), 0);
    expect_open(false, 0, END - 2);
    assert_int_equal(strays_of(false).count, 0);
}

LOG_TEST(damage_above_the_recovery_point_is_set_aside)
{
    static const int places[] = {9, 11, 16, 100}; /* length, length, magic, value */
    for (size_t i = 0; i < ARRAY_COUNT(places); i++) {
        for (int from_end = 1; from_end <= 2; from_end++) {
            write_log();
            int64_t batch = (END - bases[segments - 1]) / 2 - from_end;
            flip(segments - 1, batch * batch_bytes + places[i], 1);
            expect_open(false, 0, END - 2 * from_end);
            assert_int_equal(bytes_aside(), from_end * batch_bytes);
        }
    }
}

LOG_TEST(without_a_recovery_point_later_segments_are_set_aside)
{
    write_log();
    assert_int_equal(truncate(segment_file(1), 2 * batch_bytes - 10), 0);
    expect_open(false, 0, bases[1] + 2);
    assert_int_equal(bytes_aside(), batch_bytes - 10 + (END - bases[2]) / 2 * batch_bytes);
}

LOG_TEST(salvage_opens_what_peek_tells_and_keeps_the_rest)
{
    static const int places[] = {0, 3, 6, 7, 10, 12, 15, 16, 18, 26, 100};
    for (size_t i = 0; i < ARRAY_COUNT(places); i++) {
        write_log();
        flip(1, 3 * batch_bytes + places[i], 2);
        expect_salvage(bases[1] + 6, 0);
        assert_int_equal(bytes_aside(), (END - bases[1] - 6) / 2 * batch_bytes);
    }
    write_log();
    assert_int_equal(unlink(segment_file(3)), 0);
    expect_salvage(bases[3], 1);
    write_log();
    assert_int_equal(unlink(segment_file(segments - 1)), 0);
    expect_salvage(bases[segments - 1], 1);
    write_log();
    flip(0, 100, 0);
    expect_salvage(0, -1);
    write_log();
    expect_salvage(END, 1);
    assert_int_equal(strays_of(false).count, 0);
    assert_int_equal(partition_folder_remove(&fs_real, test_folder), 0);
    expect_salvage(0, -1);
}

LOG_TEST(only_a_folder_from_kafka_may_have_gaps_between_segments)
{
    struct log *log;
    char path[FS_PATH_MAX];
    write_log();
    config.cleaned_offset = bases[3];
    assert_int_equal(unlink(segment_file(1)), 0);
    assert_int_equal(log_open(test_folder, &faults.fs, &config, UUID_ZERO, true, END, 0, &log),
                     ERR_CORRUPT_MESSAGE);
    snprintf(path, sizeof(path), "%s/" LOG_METADATA_FILE, test_folder);
    assert_int_equal(fs_put_text(&fs_real, path, "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA"),
                     0);
    log_close(reopen(&config, true, END));
}

/* Sends a follower what it lacks of two batches with a gap between them, and a third one at
 * next_offset unless that is 0. Returns its end. */
static int64_t offer_gap(struct log *log, int64_t next_offset, int64_t end_offset_max)
{
    struct buffer bytes = {0};
    if (log_end_offset(log) == 0)
        build_batch(&bytes, (struct batch_spec){.records = 2});
    build_batch(&bytes, (struct batch_spec){.records = 2, .base_offset = 10});
    if (next_offset > 0)
        build_batch(&bytes, (struct batch_spec){.records = 2, .base_offset = next_offset});
    struct slice records = buffer_slice(&bytes);
    if (log_refuse_gap(log, &records, end_offset_max) == ERR_NONE)
        assert_int_equal(log_append_as_follower(log, records, 1000), ERR_NONE);
    buffer_deinit(&bytes);
    return log_end_offset(log);
}

LOG_TEST(a_follower_takes_a_gap_only_if_the_batch_after_it_fits)
{
    config = small_segments();
    struct log *log = open_new(&config);
    assert_int_equal(offer_gap(log, 12, 0), 14);
    assert_int_equal(log_delete(log), 0);
    log = open_new(&config);
    assert_int_equal(offer_gap(log, 0, 12), 2); /* the leader has not begun to read there */
    assert_int_equal(offer_gap(log, 0, 11), 2);
    assert_int_equal(offer_gap(log, 4, 100), 2);
    assert_int_equal(offer_gap(log, 11, 100), 2);
    assert_int_equal(offer_gap(log, 0, 12), 12);
    log_close(log);
    log = reopen(&config, false, 0); /* it is no damage to the last batch's offset */
    assert_int_equal(log_end_offset(log), 12);
    log_close(log);
    assert_int_equal(partition_folder_remove(&fs_real, test_folder), 0);
    config.compact_enabled = true;
    log = open_new(&config);
    assert_int_equal(offer_gap(log, 0, 0), 12);
    log_close(log);
}
