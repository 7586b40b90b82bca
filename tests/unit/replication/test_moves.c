/* A replica moves to the other log folder of its node. */
#include "replicas_fixture.h"

#include <sys/stat.h>

#include "replication/log/files/partition_metadata.h"
#include "replication/replicas/disk_moves.h"
#include "replication/replicas/replicas_internal.h"
#include "tests/unit/await.h"

constexpr int RECORDS = 200;

/* --- A crash during the move: from some operation on, every change fails --- */

static struct {
    atomic_int left; /* operations before the crash */
    atomic_bool counts;
} end;

static bool ended(void)
{
    return end.counts && atomic_fetch_sub(&end.left, 1) <= 0;
}

static int ending_open(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    *file = FS_FILE_NONE;
    return mode != FS_READ && ended() ? -EIO : gate_open(arg, path, mode, file);
}

static int ending_write(void *arg, struct fs_file file, const struct iovec *parts, int count,
                        int64_t position)
{
    return ended() ? -EIO : fs_real.write(arg, file, parts, count, position);
}

static int ending_rename(void *arg, const char *from, const char *to)
{
    return ended() ? -EIO : fs_real.rename(arg, from, to);
}

static int ending_remove(void *arg, const char *path)
{
    return ended() ? -EIO : fs_real.remove(arg, path);
}

/* This simulates a process crash, not a power cut, so nothing needs to be synced. */
static int ending_sync_dir(void *arg, const char *path)
{
    (void)arg;
    (void)path;
    return ended() ? -EIO : 0;
}

static int ending_sync(void *arg, struct fs_file file)
{
    (void)arg;
    (void)file;
    return ended() ? -EIO : 0;
}

static int ending_truncate(void *arg, struct fs_file file, int64_t size)
{
    return ended() ? -EIO : fs_real.truncate(arg, file, size);
}

static void may_end(void)
{
    gate.fs.open = ending_open;
    gate.fs.write = ending_write;
    gate.fs.rename = ending_rename;
    gate.fs.remove = ending_remove;
    gate.fs.sync_dir = ending_sync_dir;
    gate.fs.truncate = ending_truncate;
    gate.fs.sync = ending_sync;
    end.counts = false;
}

/* --- Helpers and tests --- */

static struct replica *lead_with(struct replicas *rs, int32_t segment_bytes, int32_t epoch)
{
    struct partition_config config = {
        .log = log_config_default(), .min_insync_replicas = 1, .replica_lag_time_max_ms = 600000};
    struct partition_state alone = led_by(ME, epoch, epoch, 1);
    config.log.segment_bytes = segment_bytes;
    config.log.retention_ms = -1;
    assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, 0, &alone, &config), ERR_NONE);
    return replicas_find(rs, topic_t, 0);
}

static bool moves(struct replica *r, struct replica_copy *copy)
{
    mutex_lock(&r->lock);
    bool is = replica_find_copy(r, copy);
    mutex_unlock(&r->lock);
    return is;
}

static void await_rest(struct replica *r)
{
    struct replica_copy copy;
    for (int waited_ms = 0; moves(r, &copy); waited_ms++) {
        assert_true(waited_ms < WAIT_S * 1000);
        usleep(1000);
    }
}

/* Appends one record and waits until it is committed. */
static int64_t produce_durably(struct replicas *rs, struct replica *r)
{
    struct parked parked;
    int64_t end_offset = produce(rs, r);
    if (park(&parked, r, WAIT_HIGH_WATERMARK, end_offset))
        assert_int_equal(unpark(&parked), ERR_NONE);
    return end_offset;
}

static void check_records(struct replica *r, int64_t end_offset)
{
    mutex_lock(&r->lock);
    assert_non_null(r->partition);
    struct log *log = partition_log(r->partition);
    assert_int_equal(log_end_offset(log), end_offset);
    read_all(log, 0, 4096);
    mutex_unlock(&r->lock);
}

static int count_name(void *arg, const char *name)
{
    *(int *)arg += strncmp(name, "t-0", 3) == 0;
    return 0;
}

/* Counts the partition's folders under any name. */
static int folders_count(int dir)
{
    int count = 0;
    assert_int_equal(fs_real.list(nullptr, folders[dir], count_name, &count), 0);
    return count;
}

static void await_folders(int in_first, int in_second)
{
    for (int ms = 0; folders_count(0) != in_first || folders_count(1) != in_second; ms++) {
        assert_true(ms < WAIT_S * 1000);
        usleep(1000);
    }
}

REPLICAS_TEST(a_replica_moves_while_records_come)
{
    struct replicas *rs = start_on_two();
    struct replica *r = lead_with(rs, 20000, 1);
    for (int i = 0; i < RECORDS; i++)
        produce(rs, r);
    int from = replica_dir(r);
    for (int turn = 0; turn < 4; turn++) { /* there and back, twice */
        int to = (from + 1 + turn) % 2;
        assert_int_equal(replicas_move(rs, topic_t, 0, to), ERR_NONE);
        struct replica_copy copy;
        while (moves(r, &copy)) {
            assert_int_equal(copy.dir, to);
            produce_durably(rs, r);
        }
        int64_t end_offset = produce_durably(rs, r);
        assert_int_equal(replica_dir(r), to);
        check_records(r, end_offset);
    }
    int64_t end_offset = end_of(r);
    replica_unref(r);
    replicas_close(rs);
    rs = start_on_two();
    r = replicas_find(rs, topic_t, 0);
    check_records(r, end_offset);
    assert_int_equal(folders_count(from), 1);
    assert_int_equal(folders_count(1 - from), 0);
    replica_unref(r);
    replicas_close(rs);
    empty_folders();
}

/* The copy is blocked at its first sync. Meanwhile the log is truncated and gets other records. */
REPLICAS_TEST(the_copy_is_cut_where_the_log_was)
{
    struct replicas *rs = start_on_two();
    struct replica *r = lead_with(rs, 1 << 20, 1);
    for (int i = 0; i < 20; i++)
        produce_durably(rs, r);
    int syncs = gate_count(&gate.syncs);
    gate_set(true);
    assert_int_equal(replicas_move(rs, topic_t, 0, 1 - replica_dir(r)), ERR_NONE);
    gate_await(&gate.syncs, syncs + 1);
    mutex_lock(&r->lock);
    gate_set(false);
    struct log *log = partition_log(r->partition);
    truncate_replica(r, 7);
    assert_int_equal(log_begin_epoch(log, 5), ERR_NONE);
    append(log, 30, 5);
    assert_int_equal(log_begin_epoch(log, 9), ERR_NONE); /* an epoch without records */
    mutex_unlock(&r->lock);
    await_rest(r);
    check_records(r, 37);
    mutex_lock(&r->lock);
    log = partition_log(r->partition);
    assert_int_equal(log_epoch_at(log, 6), 1);
    assert_int_equal(log_epoch_at(log, 7), 5);
    assert_int_equal(log_latest_epoch(log, nullptr), 9);
    mutex_unlock(&r->lock);
    replica_unref(r);
    replicas_close(rs);
    empty_folders();
}

/* The log is emptied and fetched anew, from a leader that has compacted it. Its offsets and epochs
 * are as before, so the copy would keep records whose tombstones are gone. */
REPLICAS_TEST(the_copy_of_a_compacted_log_begins_anew_with_it)
{
    struct replicas *rs = start_on_two();
    struct partition_config config = config_alone();
    config.log.compact_enabled = true;
    struct replica *r = lead_alone(rs, 0, &config);
    for (int i = 0; i < 20; i++)
        produce_durably(rs, r);
    int syncs = gate_count(&gate.syncs), to = 1 - replica_dir(r);
    gate_set(true);
    assert_int_equal(replicas_move(rs, topic_t, 0, to), ERR_NONE);
    gate_await(&gate.syncs, syncs + 1);
    mutex_lock(&r->lock);
    gate_set(false);
    struct log *log = partition_log(r->partition);
    truncate_replica(r, 0);
    for (int i = 0; i < 30; i++)
        append(log, 1, 1);
    int64_t bytes = log_size_bytes(log);
    mutex_unlock(&r->lock);
    await_rest(r);
    assert_int_equal(replica_dir(r), to);
    mutex_lock(&r->lock);
    int64_t moved_bytes = log_size_bytes(partition_log(r->partition));
    mutex_unlock(&r->lock);
    replica_unref(r);
    replicas_close(rs);
    empty_folders();
    assert_int_equal(moved_bytes, bytes);
}

/* A follower on a full disk tries its cut again and again. The move is its way out. */
REPLICAS_TEST(a_cut_that_fails_does_not_hold_up_a_move)
{
    struct replicas *rs = start_on_two();
    struct partition_config config = config_alone();
    struct replica_copy copy;
    config.log.compact_enabled = true;
    struct replica *r = lead_alone(rs, 0, &config);
    produce_durably(rs, r);
    int to = 1 - replica_dir(r);
    assert_int_equal(replicas_move(rs, topic_t, 0, to), ERR_NONE);
    for (int ms = 0; moves(r, &copy) && ms < WAIT_S * 1000; ms++) {
        mutex_lock(&r->lock);
        waiters_cut(ENTRY(r), 1);
        mutex_unlock(&r->lock);
        usleep(1000);
    }
    int dir = replica_dir(r);
    replica_unref(r);
    replicas_close(rs);
    empty_folders();
    assert_int_equal(dir, to);
}

REPLICAS_TEST(one_that_is_called_back_stays)
{
    struct replicas *rs = start_on_two();
    struct replica *r = lead_with(rs, 1 << 20, 1);
    struct replica_copy copy;
    produce(rs, r);
    int home = replica_dir(r);
    gate_set(true);
    assert_int_equal(replicas_move(rs, topic_t, 0, 1 - home), ERR_NONE);
    assert_true(moves(r, &copy));
    assert_int_equal(copy.dir, 1 - home);
    assert_int_equal(replicas_move(rs, topic_t, 0, home), ERR_NONE);
    assert_false(moves(r, &copy));
    gate_set(false);
    await_folders(home == 0, home == 1);
    assert_int_equal(replica_dir(r), home);
    check_records(r, 1);
    replica_unref(r);
    replicas_close(rs);
    empty_folders();
}

static atomic_int copy_refused;

static int write_unless_copy(void *arg, struct fs_file file, const struct iovec *parts, int count,
                             int64_t position)
{
    char link[64], path[FS_PATH_MAX] = "";
    snprintf(link, sizeof(link), "/proc/self/fd/%d", file.fd);
    bool is_copy = readlink(link, path, sizeof(path) - 1) > 0 &&
                   strstr(path, "-future/") != nullptr && strstr(path, ".log") != nullptr;
    copy_refused |= is_copy;
    return is_copy ? -ENOSPC : fs_real.write(arg, file, parts, count, position);
}

REPLICAS_TEST(a_copy_that_does_not_fit_is_deleted)
{
    gate.fs.write = write_unless_copy;
    struct replicas *rs = start_on_two();
    struct replica *r = lead_with(rs, 1 << 20, 1);
    produce_durably(rs, r);
    int home = replica_dir(r);
    assert_int_equal(replicas_move(rs, topic_t, 0, 1 - home), ERR_NONE);
    AWAIT(copy_refused);
    await_folders(home == 0, home == 1);
    check_records(r, produce_durably(rs, r));
    replica_unref(r);
    replicas_close(rs);
    empty_folders();
}

/* After a start, the copy is opened only when its replica has a role. */
REPLICAS_TEST(a_copy_from_before_the_start_goes_when_its_move_ends)
{
    enum { CALLED_BACK, DISK_FULL, REMOVED, CASES };
    for (int why = 0; why < CASES; why++) {
        char path[200], copy[FS_PATH_MAX];
        struct log_config config = log_config_default();
        struct log *log;
        struct replicas *rs = start_on_two();
        struct replica *r = lead_with(rs, 1 << 20, 1);
        produce_durably(rs, r);
        int home = replica_dir(r);
        replica_unref(r);
        replicas_close(rs);
        snprintf(path, sizeof(path), "%s/t-0", folders[1 - home]);
        partition_folder_name(path, topic_t, "-future", copy);
        assert_int_equal(log_open(copy, &fs_real, &config, topic_t, false, 0, 0, &log), ERR_NONE);
        log_close(log);

        rs = start_on_two();
        if (why == CALLED_BACK)
            assert_int_equal(replicas_move(rs, topic_t, 0, home), ERR_NONE);
        if (why == REMOVED)
            replicas_remove(rs, topic_t, 0);
        if (why == DISK_FULL) {
            atomic_store(&rs->dirs[1 - home].full, true);
            replica_unref(lead_with(rs, 1 << 20, 2));
        }
        await_folders(home == 0 && why != REMOVED, home == 1 && why != REMOVED);
        replicas_close(rs);
        empty_folders();
    }
}

/* The disk stalls while a copy is synced. Meanwhile the replica is removed, assigned again, and
 * moved. */
REPLICAS_TEST(a_removed_one_takes_its_copy_along_and_nothing_of_the_next)
{
    struct replicas *rs = start_on_two();
    struct replica *former = lead_with(rs, 1000, 1);
    for (int i = 0; i < RECORDS; i++)
        (void)produce_durably(rs, former);
    gate_set(true);
    assert_int_equal(replicas_move(rs, topic_t, 0, 1 - replica_dir(former)), ERR_NONE);
    gate_await(&gate.waiting, 1);
    replicas_remove(rs, topic_t, 0);
    struct replica *r = lead_with(rs, 1000, 1);
    assert_int_equal(end_of(r), 0);
    int to = 1 - replica_dir(r);
    assert_int_equal(replicas_move(rs, topic_t, 0, to), ERR_NONE);
    gate_set(false);
    replica_unref(former);
    for (int i = 0; i < 5; i++)
        (void)produce_durably(rs, r);
    await_rest(r);
    assert_int_equal(replica_dir(r), to);
    assert_int_equal(produce_durably(rs, r), 6);
    replica_unref(r);
    replicas_close(rs);

    rs = start_on_two();
    r = replicas_find(rs, topic_t, 0);
    check_records(r, 6);
    replica_unref(r);
    replicas_close(rs);
    empty_folders();
}

REPLICAS_TEST(one_to_come_is_made_where_it_was_asked_to_be)
{
    struct replicas *rs = start_on_two();
    for (int32_t i = 0; i < 4; i++) {
        assert_int_equal(replicas_move(rs, topic_t, i, 1), ERR_REPLICA_NOT_AVAILABLE);
        struct partition_state state_of_it = led_by(ME, 0, 0, 1);
        struct partition_config config = {.log = log_config_default(), .min_insync_replicas = 1};
        assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, i, &state_of_it, &config),
                         ERR_NONE);
        assert_int_equal(dir_of(rs, i), 1);
    }
    replicas_close(rs);
    empty_folders();
}

/* All records that were produced before the crash must be there afterwards, in one folder. */
static bool ends_after(int operations, bool *moved)
{
    may_end();
    struct replicas *rs = start_on_two();
    struct replica *r = lead_with(rs, 2000, 1);
    for (int i = 0; i < 39; i++)
        produce(rs, r);
    assert_int_equal(produce_durably(rs, r), 40);
    int home = replica_dir(r);
    atomic_store(&end.left, operations);
    end.counts = true;
    assert_int_equal(replicas_move(rs, topic_t, 0, 1 - home), ERR_NONE);
    for (int i = 0; i < WAIT_S * 1000 && atomic_load(&end.left) > 0 && folders_count(home) > 0; i++)
        usleep(1000);
    bool reached = atomic_load(&end.left) <= 0;
    atomic_store(&end.left, 0);
    replica_unref(r);
    replicas_close(rs);

    end.counts = false;
    rs = start_on_two();
    r = lead_with(rs, 2000, 2);
    check_records(r, 40);
    await_rest(r);
    check_records(r, 40);
    await_folders(replica_dir(r) == 0, replica_dir(r) == 1);
    *moved = replica_dir(r) != home;
    replica_unref(r);
    replicas_close(rs);
    empty_folders();
    return reached;
}

REPLICAS_TEST(an_end_at_any_step_leaves_one_log_with_everything)
{
    int operations = 0, stayed = 0;
    bool moved;
    while (ends_after(operations++, &moved))
        stayed += !moved;
    assert_true(operations > 15);
    assert_true(moved);
    assert_true(stayed > 0);
}

/* Opens the partition's log in folder `dir`. Writes `earlier` records in epoch 1 and `later`
 * records in epoch 3. */
static int64_t write_log(int dir, int earlier, int later)
{
    struct log_config config = log_config_default();
    struct log *log;
    char path[200];
    snprintf(path, sizeof(path), "%s/t-0", folders[dir]);
    assert_int_equal(log_open(path, &fs_real, &config, topic_t, false, 0, 0, &log), ERR_NONE);
    append(log, earlier, 1);
    if (later > 0)
        append(log, later, 3);
    int64_t end_offset = log_end_offset(log);
    log_close(log);
    snprintf(path, sizeof(path), "%s/.kafka_cleanshutdown", folders[dir]);
    assert_int_equal(unlink(path), 0);
    return end_offset;
}

/* Both folders have the partition, as after a crash between the renames or after one folder was
 * missing. The later epoch wins over the higher offset. */
REPLICAS_TEST(of_two_logs_the_one_that_goes_further_is_used)
{
    for (int further = 0; further < 2; further++) {
        for (int lacks = 0; lacks < 2; lacks++) {
            replicas_close(start_on_two());
            int64_t ends_at = write_log(further, 5, 2);
            write_log(1 - further, lacks ? 9 : 5, 0);
            struct replicas *rs = start_on_two();
            struct replica *r = replicas_find(rs, topic_t, 0);
            assert_int_equal(replica_dir(r), further);
            check_records(r, ends_at);
            replica_unref(r);
            replicas_close(rs);
            assert_int_equal(folders_count(1 - further), lacks); /* kept for its four records */
            replicas_close(start_on_two());
            assert_int_equal(folders_count(1 - further), lacks);
            empty_folders();
        }
    }
}

/* As if a power cut had taken the records of this epoch, but not the file that lists it. */
static void write_log_with_empty_epoch(int dir, int records, int epoch)
{
    char path[200], epochs[40];
    write_log(dir, records, 0);
    snprintf(path, sizeof(path), "%s/t-0/leader-epoch-checkpoint", folders[dir]);
    snprintf(epochs, sizeof(epochs), "0\n2\n1 0\n%d %d\n", epoch, records);
    assert_int_equal(fs_put_text(&fs_real, path, epochs), 0);
}

static void assert_start_uses(int dir, int64_t end_offset)
{
    struct replicas *rs = start_on_two();
    struct replica *r = replicas_find(rs, topic_t, 0);
    int64_t found_dir = replica_dir(r), found_end = end_of(r);
    replica_unref(r);
    replicas_close(rs);
    empty_folders();
    assert_int_equal(found_end, end_offset);
    assert_int_equal(found_dir, dir);
}

/* The leader of epoch 4 may have committed the other four records of epoch 1. */
REPLICAS_TEST(an_epoch_without_records_does_not_make_a_log_go_further)
{
    for (int further = 0; further < 2; further++) {
        replicas_close(start_on_two());
        write_log(further, 9, 0);
        write_log_with_empty_epoch(1 - further, 5, 3);
        assert_start_uses(further, 9);
    }
}

/* The leader of epoch 4 committed records of epoch 1, where the other log has one of epoch 3. */
REPLICAS_TEST(of_two_histories_that_with_the_later_epoch_is_used_even_if_it_is_empty)
{
    for (int further = 0; further < 2; further++) {
        replicas_close(start_on_two());
        write_log_with_empty_epoch(further, 9, 4);
        write_log(1 - further, 5, 1);
        assert_start_uses(further, 9);
    }
}

/* The other log has 9 records, the last ones of epoch 3. One that ends at 0 never had a record. */
REPLICAS_TEST(a_log_whose_records_were_all_deleted_goes_by_its_latest_epoch)
{
    static const struct {
        int end, epoch;
        bool wins;
    } cases[] = {{20, 3, true}, {7, 4, true}, {20, 1, false}, {0, 4, false}};
    FOR_EACH (c, cases, ARRAY_COUNT(cases)) {
        struct log_config config = log_config_default();
        struct log *log;
        char path[200], epochs[40];
        replicas_close(start_on_two());
        write_log(0, 5, 4);
        write_log(1, 5, 0);
        snprintf(path, sizeof(path), "%s/t-0", folders[1]);
        assert_int_equal(log_open(path, &fs_real, &config, topic_t, false, 0, 0, &log), ERR_NONE);
        assert_int_equal(log_truncate_fully(log, c->end), ERR_NONE);
        log_close(log);
        snprintf(path, sizeof(path), "%s/t-0/leader-epoch-checkpoint", folders[1]);
        snprintf(epochs, sizeof(epochs), "0\n1\n%d %d\n", c->epoch, c->end);
        assert_int_equal(fs_put_text(&fs_real, path, epochs), 0);
        assert_start_uses(c->wins, c->wins ? c->end : 9);
    }
}

/* The copy's replica was on a disk that is no longer in log.dirs. */
REPLICAS_TEST(a_copy_without_its_replica_is_set_aside)
{
    char path[200], copy[FS_PATH_MAX];
    replicas_close(start_on_two());
    write_log(1, 5, 0);
    snprintf(path, sizeof(path), "%s/t-0", folders[1]);
    partition_folder_name(path, topic_t, "-future", copy);
    assert_int_equal(rename(path, copy), 0);
    for (int i = 0; i < 2; i++) {
        struct replicas *rs = start_on_two();
        assert_null(replicas_find(rs, topic_t, 0));
        replicas_close(rs);
        assert_int_not_equal(access(copy, F_OK), 0);
        assert_int_equal(folders_count(1), 1);
    }
    empty_folders();
}

TEST(a_folders_name_fits_whatever_the_topic_is_called)
{
    char dir[400] = "/a-b/", name[FS_PATH_MAX];
    memset(dir + 5, 'x', 249);
    strcpy(dir + 5 + 249, "-17");
    partition_folder_name(dir, topic_t, "-delete", name);
    assert_int_equal(strlen(strrchr(name, '/') + 1), 255);
    assert_non_null(strstr(name, "x-17."));
    partition_folder_name("/a/t-3", topic_t, "-stray", name);
    assert_string_equal(name, "/a/t-3.BwAAAAAAAAAAAAAAAAAAAA-stray");
}
