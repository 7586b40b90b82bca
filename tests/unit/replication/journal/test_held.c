/* Appends that wait in memory, with real threads, a killed process and power cuts. */
#include "replication/copy/live_dir.h"
#include "replication/journal/ring.h"
#include "replication/log/log_internal.h"
#include "replication/replicas/read_check.h"
#include "replication/replicas/reads/reads.h"
#include "tests/unit/replication/journal/journal_fixture.h"

static int64_t size_of(struct replica *r)
{
    mutex_lock(&r->lock);
    int64_t size = partition_log(r->partition)->segments.items[0]->size;
    mutex_unlock(&r->lock);
    return size;
}

/* How many bytes of the first partition its first file lacks. */
static int64_t unwritten(struct replica *r)
{
    struct stat st;
    mutex_lock(&r->lock);
    assert_int_equal(stat(in_first("t-0/00000000000000000000.log"), &st), 0);
    int64_t size = partition_log(r->partition)->segments.items[0]->size;
    mutex_unlock(&r->lock);
    return size - st.st_size;
}

/* Appends three records that stay in memory, and no others. Returns their end offset. */
static int64_t three_held(struct replicas *rs, struct replica *r)
{
    int64_t end, before;
    do {
        end = journaled(rs, r);
        before = size_of(r);
        for (int i = 0; i < 3; i++) {
            hold_next(r);
            end = acked(rs, r);
        }
    } while (unwritten(r) != size_of(r) - before); /* they have crossed a stride */
    return end;
}

JOURNAL_TEST(a_busy_folder_holds_appends_and_a_quiet_one_writes_them)
{
    disk.options.journal.holding_rate = 1;
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    AWAIT((acked(rs, r), unwritten(r) > 0));
    AWAIT(unwritten(r) == 0);
    replicas_close(rs);
}

static int write_nothing(void *, struct fs_file, const struct iovec *, int, int64_t)
{
    return 0;
}

JOURNAL_TEST(all_pieces_together_stay_within_their_budget)
{
    static uint8_t bytes[1 << 20];
    VEC(struct segment *) all = {0};
    struct fs fs = fs_real;
    fs.write = write_nothing;
    for (int taken = 1; taken == 1;) {
        struct segment *seg = segment_new(&fs, test_folder, (int64_t)all.count);
        vec_push(&all, seg);
        assert_int_equal(segment_create(seg), 0);
        taken = held_append(seg, bytes, sizeof(bytes));
    }
    assert_in_range(all.count * sizeof(bytes), HELD_BYTES_MAX / 2, HELD_BYTES_MAX);
    FOR_EACH (seg, all.items, all.count) {
        assert_int_equal(segment_remove(*seg), 0);
        segment_unref(*seg);
    }
    vec_deinit(&all);
}

TEST(only_a_busy_folder_with_much_room_holds_appends)
{
    int64_t gib = 1 << 30;
    assert_true(ring_holds(false, 2000, 2000, 5 * gib, gib));
    assert_false(ring_holds(false, 1999, 2000, 5 * gib, gib));
    assert_true(ring_holds(true, 500, 2000, 5 * gib, gib));
    assert_false(ring_holds(true, 499, 2000, 5 * gib, gib));
    assert_false(ring_holds(true, 2000, 2000, 4 * gib, gib));
    assert_false(ring_holds(true, 2000, 2000, -EIO, gib));
    assert_false(ring_holds(true, 2000, 0, 5 * gib, gib));
}

JOURNAL_TEST(they_outlive_the_process_and_the_power)
{
    for (int power = 0; power < 2; power++) {
        struct replicas *rs = start();
        int64_t end = three_held(rs, leader(rs, 0));
        (power ? lose_power : die)(rs);
        rs = start();
        assert_whole(rs, 0, end);
        replicas_close(rs);
    }
}

static atomic_bool no_room;
static atomic_int full_file = -1; /* its writes lack room for their last byte */

static int write_if_room(void *arg, struct fs_file file, const struct iovec *parts, int count,
                         int64_t position)
{
    if (file.fd != full_file)
        return no_room ? -ENOSPC : fail_write(arg, file, parts, count, position);
    struct iovec fewer[2] = {parts[0], parts[count - 1]};
    fewer[count - 1].iov_len--;
    assert_int_equal(fail_write(arg, file, fewer, count, position), 0);
    return -ENOSPC;
}

/* Appends until the file ends within the last batch. Returns the end offset. */
static int64_t held_in_part(struct replicas *rs, struct replica *r)
{
    int64_t end = journaled(rs, r), before;
    do {
        before = size_of(r);
        hold_next(r);
        end = acked(rs, r);
    } while (unwritten(r) == 0 || unwritten(r) >= size_of(r) - before);
    return end;
}

JOURNAL_TEST(writes_end_at_multiples_of_a_stride)
{
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    journaled(rs, r);
    for (int64_t first = size_of(r), written = first; written < 8192;) {
        hold_next(r);
        acked(rs, r);
        written = size_of(r) - unwritten(r);
        assert_true(written == first || written % 2048 == 0);
    }
    replicas_close(rs);
}

JOURNAL_TEST(a_batch_of_which_the_file_has_a_part_outlives_the_process_and_the_power)
{
    for (int power = 0; power < 2; power++) {
        struct replicas *rs = start();
        int64_t end = held_in_part(rs, leader(rs, 0));
        (power ? lose_power : die)(rs);
        rs = start();
        assert_whole(rs, 0, end);
        replicas_close(rs);
    }
}

JOURNAL_TEST(an_append_whose_write_finds_no_room_is_refused_and_leaves_the_others)
{
    struct partition_append_result out;
    enum error_code err;
    disk.fs.write = write_if_room;
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    int64_t end = three_held(rs, r);
    mutex_lock(&r->lock);
    full_file = log_active(partition_log(r->partition))->log.file.fd;
    mutex_unlock(&r->lock);
    for (hold_next(r); (err = produce_as(rs, r, -1, &out)) == ERR_NONE; hold_next(r)) {
        end = out.end_offset;
        AWAIT(watermark_of(r) == end);
    }
    assert_int_equal(err, ERR_KAFKA_STORAGE_ERROR);
    assert_true(replica_view(r).online);
    full_file = -1;
    lose_power(rs);
    rs = start();
    assert_whole(rs, 0, end);
    assert_int_equal(end_of(leader(rs, 0)), end);
    replicas_close(rs);
}

JOURNAL_TEST(a_drain_writes_them_before_their_entries_go)
{
    struct replicas *rs = start();
    int64_t end = three_held(rs, leader(rs, 0));
    writer_hurry(rs->dirs[0].writer);
    AWAIT(writer_counts(rs, 0)->of[JOURNAL_USED_BYTES] == 0);
    lose_power(rs);
    rs = start();
    assert_whole(rs, 0, end);
    replicas_close(rs);
}

JOURNAL_TEST(a_drain_that_cannot_write_them_keeps_the_entries)
{
    struct replicas *rs = start();
    int64_t end = three_held(rs, leader(rs, 0));
    fail_once_at(0, -EIO);
    writer_hurry(rs->dirs[0].writer);
    gate_await(&gate.failed_calls, 1);
    lose_power(rs);
    rs = start();
    assert_whole(rs, 0, end);
    replicas_close(rs);
}

JOURNAL_TEST(a_drain_that_finds_no_room_for_them_tries_again)
{
    for (int room_comes = 0; room_comes < 2; room_comes++) {
        struct replicas *rs = start();
        struct replica *r = leader(rs, 0);
        const struct journal_counts *counts = writer_counts(rs, 0);
        int64_t end = three_held(rs, r), tries = counts->of[JOURNAL_SEGMENT_SYNCS];
        fail_once_at(0, -ENOSPC);
        atomic_store(&fail_once.lasting, true);
        writer_hurry(rs->dirs[0].writer);
        AWAIT(counts->of[JOURNAL_SEGMENT_SYNCS] >= tries + 2 || counts->of[JOURNAL_FAILED]);
        assert_int_equal(counts->of[JOURNAL_FAILED], 0);
        assert_true(counts->of[JOURNAL_USED_BYTES] > 0);
        assert_true(replica_view(r).online);
        if (room_comes) {
            atomic_store(&fail_once.lasting, false);
            AWAIT(counts->of[JOURNAL_USED_BYTES] == 0);
            end = journaled(rs, r);
        }
        lose_power(rs);
        rs = start();
        assert_whole(rs, 0, end);
        replicas_close(rs);
    }
}

/* The disk gets the room of a deleted file only when that is closed. */
JOURNAL_TEST(such_a_drain_keeps_no_file_of_a_removed_replica_open)
{
    disk.fs.write = write_if_room;
    struct replicas *rs = start();
    int64_t end = three_held(rs, leader(rs, 0));
    journaled(rs, leader(rs, 1));
    journaled(rs, leader(rs, 2));
    hold_next(leader(rs, 2));
    acked(rs, leader(rs, 2));
    no_room = true;
    for (int32_t index = 1; index <= 2; index++) {
        replicas_remove(rs, topic_t, index);
        AWAIT(file_cache_open_count(rs->fs->files) == 3 - index);
    }
    lose_power(rs);
    no_room = false;
    rs = start();
    assert_whole(rs, 0, end);
    replicas_close(rs);
}

static struct log_read read_from(struct replica *r, int64_t offset, bool from_memory)
{
    struct replica_read in = {.current_leader_epoch = -1,
                              .offset = offset,
                              .last_fetched_epoch = -1,
                              .upto = READ_TO_HIGH_WATERMARK,
                              .bytes_max = 1 << 20,
                              .from_memory = from_memory};
    struct partition_read out;
    int32_t better;
    assert_int_equal(replica_read(r, &in, &out, &better), ERR_NONE);
    return out.log;
}

JOURNAL_TEST(a_reader_gets_the_same_bytes_from_memory_and_from_the_file)
{
    uint8_t bytes[FS_PAGE];
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    int64_t end = three_held(rs, r);
    struct log_read memory = read_from(r, end - 2, true);
    assert_non_null(memory.range.bytes);
    assert_int_equal(log_read_end_offset(&memory), end);
    assert_true(unwritten(r) > 0);
    struct file_range file = read_from(r, end - 2, false).range;
    assert_null(file.bytes);
    assert_int_equal(
        fs_real.read(nullptr, (struct fs_file){file.fd}, bytes, sizeof(bytes), file.position),
        memory.range.size);
    file.release(file.owner);
    file = read_from(r, 0, true).range; /* it begins before what is held */
    assert_null(file.bytes);
    file.release(file.owner);
    replicas_close(rs);
    assert_memory_equal(bytes, memory.range.bytes, memory.range.size);
    memory.range.release(memory.range.owner);
}

JOURNAL_TEST(a_full_disk_keeps_no_reader_from_them)
{
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    int64_t end = three_held(rs, r), offset = 0;
    fail_once_at(0, -ENOSPC);
    for (int reads = 0; reads < 2; reads++) {
        struct log_read read = read_from(r, offset, true);
        offset = log_read_end_offset(&read);
        read.range.release(read.range.owner);
        assert_int_equal(offset, reads == 0 ? end - 3 : end);
    }
    assert_true(fail_once_end());
    replicas_close(rs);
}

JOURNAL_TEST(a_flush_that_cannot_write_them_waits_for_room)
{
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    three_held(rs, r);
    hold_next(r);
    mutex_lock(&r->lock);
    atomic_store(&log_active(partition_log(r->partition))->named, false); /* no journal entry */
    mutex_unlock(&r->lock);
    fail_once_at(0, -ENOSPC);
    atomic_store(&fail_once.lasting, true);
    int64_t end = produce(rs, r);
    AWAIT(atomic_load(&fail_once.failed) && !is_flushing(r));
    atomic_store(&fail_once.lasting, false);
    assert_true(fail_once_end());
    assert_true(replica_view(r).online);
    AWAIT(watermark_of(r) == end);
    lose_power(rs);
    rs = start();
    assert_whole(rs, 0, end);
    replicas_close(rs);
}

JOURNAL_TEST(only_a_read_from_the_file_has_to_be_checked)
{
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    int64_t end = three_held(rs, r);
    struct log_read memory = read_from(r, end - 2, true);
    struct log_read file = read_from(r, end - 2, false);
    assert_int_equal(memory.unchecked_size, 0);
    assert_int_equal(file.unchecked_size, memory.range.size);
    assert_int_equal(read_check(r, &file), ERR_NONE);
    assert_int_equal(file.unchecked_size, 0);
    memory.range.release(memory.range.owner);
    file.range.release(file.range.owner);
    replicas_close(rs);
}

JOURNAL_TEST(what_counts_without_a_flush_is_written_at_once)
{
    struct partition_append_result out;
    struct partition_config config = config_alone();
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    three_held(rs, r);
    hold_next(r);
    assert_int_equal(produce_as(rs, r, 1, &out), ERR_NONE);
    assert_int_equal(unwritten(r), 0);
    three_held(rs, r);
    hold_next(r);
    config.write_caching = true;
    leader_with(rs, 0, config);
    assert_int_equal(unwritten(r), 0);
    acked(rs, r);
    assert_int_equal(unwritten(r), 0);
    replicas_close(rs);
}

JOURNAL_TEST(a_checkpoint_and_a_new_segment_write_them)
{
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    three_held(rs, r);
    assert_true(checkpoints_write(rs));
    assert_int_equal(unwritten(r), 0);
    int64_t end = three_held(rs, r);
    mutex_lock(&r->lock);
    assert_int_equal(log_roll(partition_log(r->partition), end, 0), ERR_NONE);
    mutex_unlock(&r->lock);
    assert_int_equal(unwritten(r), 0);
    replicas_close(rs);
}

static void cut(struct replica *r, int64_t offset)
{
    mutex_lock(&r->lock);
    truncate_replica(r, offset);
    mutex_unlock(&r->lock);
}

JOURNAL_TEST(a_truncation_keeps_those_before_it_and_no_others)
{
    struct replicas *rs = start();
    int64_t end = three_held(rs, leader(rs, 0));
    cut(leader(rs, 0), end - 1);
    assert_int_equal(unwritten(leader(rs, 0)), 0);
    lose_power(rs);
    rs = start();
    assert_whole(rs, 0, end - 1);
    replicas_close(rs);
}

/* Returns the end offset of a copy of the first partition, and frees `d`. */
static int64_t copy_end(struct live_dir *d)
{
    char to[FS_PATH_MAX];
    struct log_copied copied;
    int64_t cleaned;
    snprintf(to, sizeof(to), "%s/copy", test_folder);
    struct log_copy copy = {.fs = &fs_real, .from = in_first("t-0"), .to = to, .topic_id = topic_t};
    assert_int_equal(live_dir_copy(d, SLICE("t"), 0, &copy, &copied, &cleaned), 0);
    live_dir_free(d);
    copy = (struct log_copy){.fs = &fs_real, .from = to, .topic_id = topic_t};
    assert_int_equal(log_copy(&copy, &copied), 0);
    assert_int_equal(partition_folder_remove(&fs_real, to), 0);
    return copied.end_offset;
}

static struct live_dir *with_journal(void)
{
    struct live_dir *d = live_dir_new(folders[0]);
    assert_int_equal(live_dir_read_journal(d, &fs_real), 0);
    return d;
}

JOURNAL_TEST(a_backup_gets_them_from_the_journal)
{
    struct replicas *rs = start();
    int64_t end = three_held(rs, leader(rs, 0));
    assert_int_equal(copy_end(live_dir_new(folders[0])), end - 3);
    assert_int_equal(copy_end(with_journal()), end);
    die(rs);
    assert_int_equal(copy_end(with_journal()), end);
    lose_power(nullptr);
    assert_int_equal(copy_end(with_journal()), end);
}

JOURNAL_TEST(a_backup_completes_a_batch_of_which_the_file_has_a_part)
{
    struct replicas *rs = start();
    int64_t end = held_in_part(rs, leader(rs, 0));
    assert_int_equal(copy_end(live_dir_new(folders[0])), end - 1);
    assert_int_equal(copy_end(with_journal()), end);
    replicas_close(rs);
}

JOURNAL_TEST(a_backup_goes_on_behind_a_hole)
{
    struct stat st;
    struct fs_file file;
    struct replicas *rs = start();
    journaled(rs, leader(rs, 0));
    journaled(rs, leader(rs, 0));
    assert_int_equal(stat(in_first("t-0/00000000000000000000.log"), &st), 0);
    int64_t end = three_held(rs, leader(rs, 0));
    die(rs);
    assert_int_equal(
        fs_real.open(nullptr, in_first("t-0/00000000000000000000.log"), FS_WRITE, &file), 0);
    assert_int_equal(fs_write_at(&fs_real, file, (char[8]){0}, 8, st.st_size - 8), 0);
    fs_real.close(nullptr, file);
    assert_int_equal(copy_end(with_journal()), end);
}

JOURNAL_TEST(a_backup_undoes_no_truncation)
{
    struct replicas *rs = start();
    int64_t end = three_held(rs, leader(rs, 0));
    struct live_dir *d = with_journal();
    cut(leader(rs, 0), end - 2);
    assert_int_equal(copy_end(d), end - 2);
    replicas_close(rs);
}
