/* The journal of a log folder, with real threads and power cuts. */
#include "replication/journal/costs.h"
#include "replication/journal/replay.h"
#include "replication/log/log_journal.h"
#include "replication/log/recovery/log_aside.h"
#include "replication/log/recovery/survey.h"
#include "tests/unit/replication/journal/journal_fixture.h"

constexpr int PARTITIONS = 20;

static int stop_at_first(void *arg, const struct journal_entry *entry)
{
    (void)arg, (void)entry;
    return 1;
}

/* Whether the journal has batches that the segments lack. */
static int has_more(const struct fs *fs, const char *dir)
{
    return journal_each_lacking(fs, dir, stop_at_first, nullptr);
}

JOURNAL_TEST(one_sync_makes_the_appends_of_all_partitions_durable)
{
    int64_t ends[PARTITIONS];
    gate.of = JOURNAL_FILE;
    struct replicas *rs = start();
    for (int i = 0; i < PARTITIONS; i++)
        journaled(rs, leader(rs, i));
    int syncs = gate_count(&gate.syncs);
    int64_t entries = writer_counts(rs, 0)->of[JOURNAL_ENTRIES];
    gate_set(true);
    ends[0] = produce(rs, leader(rs, 0));
    gate_await(&gate.waiting, 1);
    for (int i = 1; i < PARTITIONS; i++)
        ends[i] = produce(rs, leader(rs, i));
    for (int i = 0; i < PARTITIONS; i++)
        assert_int_equal(watermark_of(leader(rs, i)), ends[i] - 1);
    gate_set(false);
    for (int i = 0; i < PARTITIONS; i++)
        AWAIT(watermark_of(leader(rs, i)) == ends[i]);
    assert_int_equal(gate_count(&gate.syncs), syncs + 2);
    assert_int_equal(writer_counts(rs, 0)->of[JOURNAL_ENTRIES], entries + PARTITIONS);
    assert_int_equal(has_more(&fs_real, folders[0]), 0);
    lose_power(rs);
    assert_int_equal(has_more(&fs_real, folders[0]), 1);
    lose_power(start()); /* the replay is durable */
    rs = start();
    for (int i = 0; i < PARTITIONS; i++)
        assert_whole(rs, i, ends[i]);
    replicas_close(rs);
}

static struct {
    int count, error;
} writes;

static int counted_write(void *arg, struct fs_file file, const struct iovec *parts, int count,
                         int64_t position)
{
    writes.count++;
    return writes.error != 0 ? writes.error : fs_real.write(arg, file, parts, count, position);
}

JOURNAL_TEST(a_replay_joins_the_entries_of_a_segment_and_tells_an_error)
{
    int64_t ends[2];
    char *without_note;
    replicas_close(start());
    assert_int_equal(fs_read_text(&fs_real, in_first("meta.properties"), &without_note, 4096), 0);
    struct replicas *rs = start();
    for (int i = 0; i < 20; i++)
        ends[i % 2] = journaled(rs, leader(rs, i % 2));
    lose_power(rs);
    struct fs fs = fs_real;
    fs.write = counted_write;
    struct journal_place place = {.fs = &fs, .dir = folders[0], .unit = JOURNAL_UNIT};
    writes.error = -ENOSPC;
    assert_int_equal(journal_replay(&place, 0), -ENOSPC);
    writes.error = writes.count = 0;
    assert_int_equal(journal_replay(&place, 0), 0);
    /* Each log's batches, partition.metadata and epochs. The last one empties the journal. */
    assert_int_equal(writes.count, 7);
    /* A start's own replay also takes back the folder's note that it relies on a journal. */
    assert_int_equal(fs_write_text(&fs_real, in_first("meta.properties"), without_note), 0);
    free(without_note);
    rs = start();
    for (int i = 0; i < 2; i++)
        assert_whole(rs, i, ends[i]);
    replicas_close(rs);
}

static int refuse_direct(void *arg, struct fs_file file, bool on)
{
    (void)arg, (void)file, (void)on;
    return -EINVAL;
}

JOURNAL_TEST(a_file_system_without_direct_writes_gets_ordinary_ones)
{
    disk.fs.direct = refuse_direct;
    struct replicas *rs = start();
    int64_t end = journaled(rs, leader(rs, 0));
    lose_power(rs);
    rs = start();
    assert_whole(rs, 0, end);
    replicas_close(rs);
}

JOURNAL_TEST(a_quiet_folder_has_no_journal)
{
    disk.options.journal.after_flushes = 100;
    struct replicas *rs = start();
    for (int i = 0; i < 95; i++) /* the first counts as five */
        acked(rs, leader(rs, 0));
    assert_int_equal(access(in_first(JOURNAL_FILE), F_OK), -1);
    replicas_close(rs);
}

static int64_t append_bytes(struct replicas *rs, struct replica *r, int kilobytes)
{
    struct buffer bytes = {0};
    struct batch_header h;
    struct partition_append_result out;
    build_batch(&bytes, (struct batch_spec){.records = kilobytes, .value_size = 1000});
    assert_int_equal(batch_header_decode(buffer_slice(&bytes), &h), 0);
    assert_int_equal(replica_append(rs, r, bytes.data, bytes.size, &h, -1, &out), ERR_NONE);
    buffer_deinit(&bytes);
    AWAIT(watermark_of(r) >= out.end_offset);
    return out.end_offset;
}

JOURNAL_TEST(a_large_append_is_written_once)
{
    disk.options.journal.bytes = 16 * COSTS_BYTES_MAX;
    struct replicas *rs = start();
    journaled(rs, leader(rs, 0));
    int64_t bytes = writer_counts(rs, 0)->of[JOURNAL_WRITTEN_BYTES];
    append_bytes(rs, leader(rs, 0), COSTS_BYTES_MAX / 1000 + 1);
    assert_int_equal(writer_counts(rs, 0)->of[JOURNAL_WRITTEN_BYTES], bytes);
    int64_t end = journaled(rs, leader(rs, 0));
    lose_power(rs);
    rs = start();
    assert_whole(rs, 0, end);
    replicas_close(rs);
}

JOURNAL_TEST(a_full_journal_refuses_nobody_and_stays_in_its_bounds)
{
    struct stat st;
    struct replicas *rs = start();
    const struct journal_counts *counts = writer_counts(rs, 0);
    int64_t quiet_end = journaled(rs, leader(rs, 1));
    hold_drains("t-1");
    AWAIT((append_bytes(rs, leader(rs, 0), 30), counts->of[JOURNAL_REFUSALS] > 2));
    assert_int_equal(stat(in_first(JOURNAL_FILE), &st), 0);
    assert_in_range(st.st_size, JOURNAL_BYTES / 2, JOURNAL_BYTES);
    atomic_store(&disk.held, 0);
    AWAIT((append_bytes(rs, leader(rs, 0), 30),
           counts->of[JOURNAL_WRITTEN_BYTES] > 3 * JOURNAL_BYTES / 2));
    int64_t end = journaled(rs, leader(rs, 0));
    lose_power(rs);
    rs = start();
    assert_whole(rs, 0, end);
    assert_whole(rs, 1, quiet_end);
    replicas_close(rs);
}

JOURNAL_TEST(half_of_the_open_files_stay_free_of_it)
{
    disk.options.open_files_max = 4;
    struct replicas *rs = start();
    const struct journal_counts *counts = writer_counts(rs, 0);
    journaled(rs, leader(rs, 0));
    journaled(rs, leader(rs, 1));
    int64_t entries = counts->of[JOURNAL_ENTRIES];
    for (int i = 0; i < 3; i++)
        acked(rs, leader(rs, 2));
    assert_int_equal(counts->of[JOURNAL_ENTRIES], entries);
    assert_int_equal(counts->of[JOURNAL_REFUSALS], 3);
    journaled(rs, leader(rs, 0));
    replicas_close(rs);
}

JOURNAL_TEST(a_new_segment_is_taken_beyond_that_limit)
{
    disk.options.open_files_max = 4;
    struct replicas *rs = start();
    const struct journal_counts *counts = writer_counts(rs, 0);
    struct replica *r = leader(rs, 1);
    journaled(rs, leader(rs, 0));
    int64_t end = journaled(rs, r), entries = counts->of[JOURNAL_ENTRIES];
    mutex_lock(&r->lock);
    assert_int_equal(log_roll(partition_log(r->partition), end, 0), ERR_NONE);
    mutex_unlock(&r->lock);
    end = acked(rs, r);
    assert_int_equal(counts->of[JOURNAL_ENTRIES], entries + 1);
    lose_power(rs);
    rs = start();
    assert_whole(rs, 1, end);
    replicas_close(rs);
}

static int is_ours(void *arg, const char *name)
{
    (void)arg;
    return strstr(name, "journal") != nullptr;
}

static bool owner_is_plain(void)
{
    char *text;
    assert_int_equal(fs_read_text(&fs_real, in_first("meta.properties"), &text, 4096), 0);
    bool plain = strstr(text, "\nnode.id=1\n") != nullptr;
    free(text);
    return plain;
}

JOURNAL_TEST(a_clean_stop_leaves_nothing_of_it)
{
    struct replicas *rs = start();
    int64_t end = journaled(rs, leader(rs, 0));
    replicas_note_cluster(rs, SLICE("some-cluster"));
    assert_false(owner_is_plain());
    replicas_close(rs);
    lose_power(nullptr);
    assert_true(owner_is_plain());
    assert_int_equal(fs_real.list(nullptr, folders[0], is_ours, nullptr), 0);
    assert_int_equal(fs_real.list(nullptr, in_first("t-0"), is_ours, nullptr), 0);
    rs = start();
    assert_false(replicas_disk_is_new(rs));
    assert_whole(rs, 0, end);
    replicas_close(rs);
}

/* --- Old entries --- */

JOURNAL_TEST(a_truncation_is_not_undone)
{
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    int64_t end = journaled(rs, r);
    journaled(rs, r);
    mutex_lock(&r->lock);
    truncate_replica(r, end);
    mutex_unlock(&r->lock);
    lose_power(rs);
    rs = start();
    assert_whole(rs, 0, end);
    replicas_close(rs);
}

JOURNAL_TEST(a_segment_that_is_set_aside_has_all_its_records)
{
    char aside[FS_PATH_MAX];
    struct surveyed found;
    struct log_config config = log_config_default();
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    int64_t end = journaled(rs, r);
    mutex_lock(&r->lock);
    assert_int_equal(
        log_set_aside(partition_log(r->partition), 0, (struct log_aside){.empties = true}, aside),
        ERR_NONE);
    mutex_unlock(&r->lock);
    lose_power(rs);
    struct survey survey = {.fs = &fs_real, .dir = aside, .config = &config, .checksums = true};
    assert_int_equal(survey_run(&survey, &found), 0);
    assert_int_equal(found.end.end_offset, end);
}

JOURNAL_TEST(a_new_log_of_the_same_name_gets_none_of_them)
{
    struct replicas *rs = start();
    for (int i = 0; i < 5; i++)
        journaled(rs, leader(rs, 0));
    hold_drains("t-0");
    replicas_remove(rs, topic_t, 0);
    int64_t end = journaled(rs, leader(rs, 0));
    lose_power(rs);
    rs = start();
    assert_whole(rs, 0, end);
    replicas_close(rs);
}

JOURNAL_TEST(a_move_there_and_back_is_not_undone)
{
    disk.options.log_dirs_count = 2;
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    int64_t end = journaled(rs, r);
    hold_drains("t-0");
    for (int dir = 1; dir >= 0; dir--) {
        assert_int_equal(replicas_move(rs, topic_t, 0, dir), ERR_NONE);
        AWAIT(replica_dir(r) == dir);
        end = journaled(rs, r);
    }
    lose_power(rs);
    rs = start();
    assert_int_equal(dir_of(rs, 0), 0);
    assert_whole(rs, 0, end);
    replicas_close(rs);
}

static atomic_int written_back, synced;

static void count_write_back(void *arg, struct fs_file file)
{
    fs_real.write_back(arg, file);
    written_back++;
}

static int count_sync(void *arg, struct fs_file file)
{
    synced++;
    return fs_real.sync(arg, file);
}

/* So that the other thread cannot sync all segments first. */
static int sync_after_a_write_back(void *arg, struct fs_file file)
{
    for (int64_t until_ms = clock_monotonic_ms() + WAIT_S * 1000; written_back == 0; usleep(200))
        CHECK(clock_monotonic_ms() < until_ms);
    return count_sync(arg, file);
}

JOURNAL_TEST(only_a_drain_in_a_hurry_writes_ahead_and_each_syncs_all)
{
    enum { SEGMENTS = 70 };
    for (int threads = 1; threads <= 2; threads++) {
        struct fs fs = fs_real;
        struct drain drain = {0};
        fs.write_back = count_write_back;
        fs.sync = threads > 1 ? sync_after_a_write_back : count_sync;
        written_back = synced = 0;
        for (int i = 0; i < SEGMENTS; i++) {
            int cut_error;
            struct segment *seg = segment_new(&fs, folders[threads - 1], i);
            assert_int_equal(segment_create(seg), 0);
            assert_int_equal(segment_write(seg, (const uint8_t *)"x", 1, &cut_error), 0);
            vec_push(&drain.segments, (struct drained){.seg = seg});
        }
        assert_int_equal(drain_await(&drain, threads), 0);
        drain_drop(&drain);
        assert_int_equal(synced, SEGMENTS);
        assert_int_equal(written_back > 0, threads > 1);
    }
}

static _Atomic ino_t behind[2];

static void note_write_back(void *arg, struct fs_file file)
{
    struct stat st;
    CHECK(fstat(file.fd, &st) == 0);
    behind[written_back % 2] = st.st_ino;
    count_write_back(arg, file);
}

JOURNAL_TEST(only_segments_with_many_new_bytes_are_written_behind)
{
    struct stat st;
    written_back = 0;
    disk.fs.write_back = note_write_back;
    disk.options.journal.bytes = 4 * JOURNAL_BYTES; /* no drain begins */
    struct replicas *rs = start();
    for (int i = 0; i < 3; i++)
        journaled(rs, leader(rs, i));
    assert_int_equal(written_back, 0);
    for (int i = 0; i < 6; i++)
        append_bytes(rs, leader(rs, 2), 100);
    AWAIT(written_back == 2);
    assert_int_equal(stat(in_first("t-2/00000000000000000000.log"), &st), 0);
    assert_true(behind[0] == st.st_ino && behind[1] == st.st_ino);
    assert_int_equal(writer_counts(rs, 0)->of[JOURNAL_SEGMENT_SYNCS], 0);
    replicas_close(rs);
}

static int64_t cleaned_of(struct replica *r)
{
    mutex_lock(&r->lock);
    int64_t cleaned = log_cleaned_offset(partition_log(r->partition));
    mutex_unlock(&r->lock);
    return cleaned;
}

JOURNAL_TEST(a_compacted_segment_is_not_written_over)
{
    struct stat before, after;
    struct partition_config config = config_alone();
    disk.options.cleaner = (struct cleaner_options){
        .enabled = true, .backoff_ms = 1, .map_bytes_max = 1 << 20, .bytes_per_second = INT64_MAX};
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    journaled(rs, r);
    int64_t end = journaled(rs, r);
    mutex_lock(&r->lock);
    assert_int_equal(log_roll(partition_log(r->partition), end, 0), ERR_NONE);
    mutex_unlock(&r->lock);
    journaled(rs, r);
    end = journaled(rs, r);
    config.log.compact_enabled = true; /* the records have no keys, and are dropped */
    leader_with(rs, 0, config);
    AWAIT(cleaned_of(r) > 0);
    assert_int_equal(stat(in_first("t-0/00000000000000000000.log"), &before), 0);
    lose_power(rs);
    rs = start();
    assert_int_equal(stat(in_first("t-0/00000000000000000000.log"), &after), 0);
    assert_int_equal(after.st_size, before.st_size);
    assert_whole(rs, 0, end);
    replicas_close(rs);
}

/* --- Failures --- */

JOURNAL_TEST(a_failed_sync_of_a_segment_keeps_its_entries)
{
    struct replicas *rs = start();
    int64_t end = journaled(rs, leader(rs, 0));
    gate_fail(-EIO);
    writer_hurry(rs->dirs[0].writer);
    gate_await(&gate.failed_calls, 1);
    gate_fail(0);
    int64_t other_end = acked(rs, leader(rs, 1));
    replicas_close(rs);
    assert_false(owner_is_plain());
    lose_power(nullptr);
    rs = start();
    assert_whole(rs, 0, end);
    assert_whole(rs, 1, other_end);
    replicas_close(rs);
}

JOURNAL_TEST(after_a_failed_sync_of_the_journal_the_segments_are_synced)
{
    gate.of = JOURNAL_FILE;
    struct replicas *rs = start();
    int64_t quiet_end = journaled(rs, leader(rs, 1));
    journaled(rs, leader(rs, 0));
    gate_fail(-EIO);
    acked(rs, leader(rs, 0));
    gate_fail(0);
    int64_t end = acked(rs, leader(rs, 0));
    lose_power(rs);
    rs = start();
    assert_whole(rs, 0, end);
    assert_whole(rs, 1, quiet_end);
    replicas_close(rs);
}

/* Leaves a journal with three blocks of partition 0. Partition 1 does not rely on it. Returns the
 * end offset of partition 0. */
static int64_t three_blocks(void)
{
    struct replicas *rs = start();
    append_bytes(rs, leader(rs, 1), 1100);
    journaled(rs, leader(rs, 0));
    journaled(rs, leader(rs, 0));
    int64_t end = journaled(rs, leader(rs, 0));
    lose_power(rs);
    return end;
}

static void flip(int64_t position)
{
    struct fs_file file;
    uint8_t byte;
    assert_int_equal(fs_real.open(nullptr, in_first(JOURNAL_FILE), FS_WRITE, &file), 0);
    assert_int_equal(fs_real.read(nullptr, file, &byte, 1, position), 1);
    byte ^= 4;
    assert_int_equal(fs_write_at(&fs_real, file, &byte, 1, position), 0);
    fs_real.close(nullptr, file);
}

/* The doubt outlives another crash. */
static void assert_doubted(int64_t end_offset)
{
    lose_power(start());
    struct replicas *rs = start();
    assert_int_equal(report_of(rs, 0).condition, LOG_DOUBTFUL);
    assert_int_equal(report_of(rs, 0).end_offset, end_offset);
    assert_int_equal(report_of(rs, 1).condition, LOG_DOUBTFUL); /* its mark may have been lost */
    assert_int_equal(report_of(rs, 1).end_offset, 1100);
    replicas_close(rs);
}

JOURNAL_TEST(a_torn_last_block_is_no_damage)
{
    int64_t end = three_blocks();
    flip(3 * JOURNAL_UNIT + 60);
    struct replicas *rs = start();
    assert_whole(rs, 0, end - 1);
    replicas_close(rs);
}

/* Returns the position of a commit of several blocks, in which each partition got 30 records. */
static int64_t large_commit(struct replicas *rs, int partitions)
{
    struct buffer bytes = {0};
    struct batch_header h;
    struct partition_append_result out;
    const struct journal_counts *counts = writer_counts(rs, 0);
    for (int i = 0; i <= partitions; i++)
        journaled(rs, leader(rs, i));
    int64_t syncs = counts->of[JOURNAL_SYNCS];
    int64_t position = 2 * JOURNAL_UNIT + counts->of[JOURNAL_WRITTEN_BYTES];
    gate_set(true);
    (void)produce(rs, leader(rs, partitions));
    gate_await(&gate.waiting, 1);
    build_batch(&bytes, (struct batch_spec){.records = 30, .value_size = 1000});
    assert_int_equal(batch_header_decode(buffer_slice(&bytes), &h), 0);
    int64_t ends[300];
    for (int i = 0; i < partitions; i++) {
        assert_int_equal(replica_append(rs, leader(rs, i), bytes.data, bytes.size, &h, -1, &out),
                         ERR_NONE);
        ends[i] = out.end_offset;
    }
    gate_set(false);
    for (int i = 0; i < partitions; i++)
        AWAIT(watermark_of(leader(rs, i)) == ends[i]);
    assert_int_equal(counts->of[JOURNAL_SYNCS], syncs + 2);
    buffer_deinit(&bytes);
    return position;
}

JOURNAL_TEST(any_block_of_the_last_commit_may_be_torn)
{
    gate.of = JOURNAL_FILE;
    disk.options.journal.bytes = 8 * JOURNAL_BYTES;
    struct replicas *rs = start();
    int64_t position = large_commit(rs, 50);
    int64_t first_end = watermark_of(leader(rs, 0)), last_end = watermark_of(leader(rs, 49));
    lose_power(rs);
    flip(position + 60);
    rs = start();
    assert_whole(rs, 0, first_end - 30);
    assert_whole(rs, 49, last_end);
    replicas_close(rs);
}

JOURNAL_TEST(a_block_of_the_largest_size_is_replayed)
{
    gate.of = JOURNAL_FILE;
    disk.options.journal.bytes = 64 * JOURNAL_BYTES;
    disk.options.open_files_max = 700;
    struct replicas *rs = start();
    (void)large_commit(rs, 300);
    assert_int_equal(writer_counts(rs, 0)->of[JOURNAL_REFUSALS], 0);
    int64_t first_end = watermark_of(leader(rs, 0)), last_end = watermark_of(leader(rs, 299));
    lose_power(rs);
    rs = start();
    assert_whole(rs, 0, first_end);
    assert_whole(rs, 299, last_end);
    replicas_close(rs);
}

JOURNAL_TEST(a_damaged_block_before_it_is_reported)
{
    int64_t end = three_blocks();
    flip(2 * JOURNAL_UNIT + 60);
    assert_doubted(end - 2);
}

JOURNAL_TEST(a_damaged_header_is_reported_and_the_blocks_are_used)
{
    int64_t end = three_blocks();
    flip(10);
    assert_doubted(end);
}

JOURNAL_TEST(a_journal_that_is_cut_short_is_reported)
{
    int64_t end = three_blocks();
    assert_int_equal(truncate(in_first(JOURNAL_FILE), 3 * JOURNAL_UNIT), 0);
    assert_doubted(end - 1);
}

JOURNAL_TEST(a_missing_journal_is_reported)
{
    int64_t end = three_blocks();
    assert_int_equal(unlink(in_first(JOURNAL_FILE)), 0);
    assert_doubted(end - 3);
}

/* The mark is there when a comparison begins, and the log leaves once it was seen. */
static int open_beside_a_node(void *arg, const char *path, enum fs_open_mode mode,
                              struct fs_file *file)
{
    static char mark[FS_PATH_MAX];
    if (strstr(path, JOURNAL_FILE) != nullptr && mark[0] != '\0')
        assert_int_equal(fs_put_text(&fs_real, mark, ""), 0);
    int err = fs_real.open(arg, path, mode, file);
    if (err == 0 && strstr(path, LOG_MARK_SUFFIX) != nullptr) {
        char left[FS_PATH_MAX];
        snprintf(mark, sizeof(mark), "%s", path);
        snprintf(left, sizeof(left), "%s/t-0/%020lld" LOG_LEFT_SUFFIX, folders[0],
                 atoll(strrchr(path, '/') + 1) + 1);
        assert_int_equal(rename(mark, left), 0);
    }
    return err;
}

JOURNAL_TEST(a_log_that_changes_during_the_comparison_lacks_nothing)
{
    struct fs fs = fs_real;
    fs.open = open_beside_a_node;
    (void)three_blocks();
    assert_int_equal(has_more(&fs_real, folders[0]), 1);
    assert_int_equal(has_more(&fs, folders[0]), 0);
}

JOURNAL_TEST(a_comparison_fails_if_the_header_is_damaged)
{
    (void)three_blocks();
    flip(10);
    assert_int_equal(has_more(&fs_real, folders[0]), -EBADMSG);
}

JOURNAL_TEST(a_checkpoint_tells_of_a_lost_last_block)
{
    struct replicas *rs = start();
    journaled(rs, leader(rs, 0));
    assert_true(checkpoints_write(rs));
    lose_power(rs);
    flip(JOURNAL_UNIT + 60);
    rs = start();
    assert_int_equal(report_of(rs, 0).condition, LOG_DAMAGED);
    replicas_close(rs);
}

/* Appends, and returns the high watermark once the flush has ended in any way. */
static int64_t tried(struct replicas *rs, struct replica *r, int64_t before)
{
    struct partition_append_result out;
    hold_next(r);
    (void)produce_as(rs, r, -1, &out);
    AWAIT(!is_flushing(r));
    return MAX(watermark_of(r), before);
}

/* Begins a journal, writes to it, drains it, and replays or closes it. Returns what counted. */
static int64_t a_life(struct replicas *rs, bool crash)
{
    const struct journal_counts *counts = writer_counts(rs, 0);
    struct replica *r = replicas_find(rs, topic_t, 0);
    int64_t end = 0;
    for (int round = 1; round <= 2; round++) {
        AWAIT((end = tried(rs, r, end), counts->of[JOURNAL_ENTRIES] >= round || fail_once.failed));
        if (round == 1)
            writer_hurry(rs->dirs[0].writer);
        AWAIT(round == 2 || counts->of[JOURNAL_USED_BYTES] == 0 || fail_once.failed);
    }
    end = tried(rs, r, tried(rs, r, end));
    replica_unref(r);
    int error = fail_once.error, left = fail_once.left;
    bool failed = fail_once.failed;
    if (crash && !failed) {
        lose_power(rs);
        fail_once_at(left, error);
        if (replicas_open(&disk.options, &disk.fs, &rs) != ERR_NONE)
            return end;
    }
    replicas_close(rs);
    return end;
}

/* ThreadSanitizer is slow, and the threads are the same with each error. */
#ifdef __SANITIZE_THREAD__
constexpr int ERRORS_TRIED = 1;
#else
#define ERRORS_TRIED ((int)ARRAY_COUNT(FAIL_ERRORS))
#endif

JOURNAL_TEST(no_single_failure_loses_what_was_acknowledged)
{
    for (int kind = 0; kind < 2 * ERRORS_TRIED; kind++)
        for (int step = 0, failed = true; failed; step++) {
            struct replicas *rs = start();
            leader(rs, 0);
            fail_once_at(step, FAIL_ERRORS[kind / 2]);
            int64_t end = a_life(rs, kind % 2);
            failed = fail_once_end();
            lose_power(nullptr);
            rs = start();
            assert_true(end == 0 || report_of(rs, 0).condition == LOG_WHOLE);
            assert_true(report_of(rs, 0).end_offset >= end);
            replicas_close(rs);
            assert_int_equal(journal_teardown(state), 0);
            assert_int_equal(journal_setup(state), 0);
        }
}
