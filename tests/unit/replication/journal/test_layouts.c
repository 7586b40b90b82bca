/* New logs, segments and epochs that are durable only in the journal. */
#include <inttypes.h>

#include "replication/journal/replay.h"
#include "replication/log/log_doubt.h"
#include "replication/log/log_internal.h"
#include "tests/unit/replication/journal/journal_fixture.h"

constexpr int LOGS = 20;

static atomic_int file_syncs, folder_syncs;

static int counted_sync(void *arg, struct fs_file file)
{
    file_syncs++;
    return disk_sync(arg, file);
}

static int counted_sync_dir(void *arg, const char *path)
{
    folder_syncs++;
    return fs_real.sync_dir(arg, path);
}

static struct log *log_of(struct replica *r)
{
    return partition_log(r->partition);
}

static void roll(struct replica *r)
{
    mutex_lock(&r->lock);
    assert_int_equal(log_roll(log_of(r), log_end_offset(log_of(r)), 0), ERR_NONE);
    mutex_unlock(&r->lock);
}

static struct replica *lead_as(struct replicas *rs, struct uuid id, int32_t index, int32_t epoch)
{
    struct partition_config config = config_alone();
    struct partition_state state = {.leader = ME,
                                    .leader_epoch = epoch,
                                    .partition_epoch = epoch,
                                    .replicas = {ME},
                                    .replicas_count = 1,
                                    .isr = {ME},
                                    .isr_count = 1};
    assert_int_equal(replicas_apply(rs, SLICE("t"), id, index, &state, &config), ERR_NONE);
    struct replica *r = replicas_find(rs, id, index);
    replica_unref(r);
    return r;
}

/* One record that is too large for the journal. */
static int64_t acked_beside(struct replicas *rs, struct replica *r)
{
    struct buffer bytes = {0};
    struct batch_header h;
    struct partition_append_result out;
    build_batch(&bytes, (struct batch_spec){.records = 1100, .value_size = 1000});
    assert_int_equal(batch_header_decode(buffer_slice(&bytes), &h), 0);
    assert_int_equal(replica_append(rs, r, bytes.data, bytes.size, &h, -1, &out), ERR_NONE);
    buffer_deinit(&bytes);
    AWAIT(watermark_of(r) >= out.end_offset);
    return out.end_offset;
}

static int remove_if_named(void *ending, const char *name)
{
    char path[FS_PATH_MAX + 300];
    snprintf(path, sizeof(path), "%s/%s", in_first("t-0"), name);
    return strstr(name, ending) != nullptr ? unlink(path) : 0;
}

static void lose_name(const char *ending)
{
    assert_int_equal(fs_real.list(nullptr, in_first("t-0"), remove_if_named, (void *)ending), 0);
}

static void assert_epochs(const char *expected)
{
    char *text;
    assert_int_equal(fs_read_text(&fs_real, in_first("t-0/" LOG_EPOCHS_FILE), &text, 4096), 0);
    assert_string_equal(text, expected);
    free(text);
}

static void drain(struct replicas *rs)
{
    writer_hurry(rs->dirs[0].writer);
    AWAIT(writer_counts(rs, 0)->of[JOURNAL_USED_BYTES] == 0);
}

JOURNAL_TEST(new_files_cost_one_sync_and_the_drain_syncs_them)
{
    disk.fs.sync = counted_sync;
    disk.fs.sync_dir = counted_sync_dir;
    struct replicas *rs = start();
    acked(rs, leader(rs, LOGS));
    drain(rs);
    file_syncs = folder_syncs = 0;
    for (int i = 0; i < LOGS; i++) {
        struct replica *r = leader(rs, i);
        acked(rs, r);
        roll(r);
        acked(rs, r);
        acked(rs, lead_as(rs, topic_t, i, 2));
    }
    assert_int_equal(file_syncs, 3 * LOGS);
    assert_int_equal(folder_syncs, LOGS); /* of the log folder, beside each first commit */
    file_syncs = folder_syncs = 0;
    drain(rs);
    /* Two segments, two indexes, partition.metadata, the epochs twice; and the journal's header. */
    assert_int_equal(file_syncs, 7 * LOGS + 1);
    assert_int_equal(folder_syncs, 2 * LOGS);
    replicas_close(rs);
}

static atomic_int next_folder_error;

static int sync_dir_but_once(void *arg, const char *path)
{
    int err = strcmp(path, folders[0]) == 0 ? atomic_exchange(&next_folder_error, 0) : 0;
    return err != 0 ? err : fs_real.sync_dir(arg, path);
}

JOURNAL_TEST(a_failed_sync_of_the_log_folder_fails_only_the_new_log)
{
    static const int errors[] = {EIO, ENOSPC, EACCES};
    disk.fs.sync_dir = sync_dir_but_once;
    struct replicas *rs = start();
    struct replica *old = leader(rs, LOGS);
    int64_t end = journaled(rs, old);
    for (int i = 0; i < (int)ARRAY_COUNT(errors); i++) {
        struct replica *r = leader(rs, i);
        next_folder_error = -errors[i];
        (void)produce(rs, r);
        gate_await(&gate.failed_calls, i + 1);
        assert_false(replicas_works(rs, topic_t, i));
        end = journaled(rs, old);
    }
    assert_int_equal(writer_counts(rs, 0)->of[JOURNAL_FAILED], 0);
    lose_power(rs);
    rs = start();
    assert_whole(rs, LOGS, end);
    replicas_close(rs);
}

JOURNAL_TEST(a_sync_of_the_log_folder_that_lacked_a_descriptor_is_repeated)
{
    disk.fs.sync_dir = sync_dir_but_once;
    struct replicas *rs = start();
    journaled(rs, leader(rs, 0));
    struct replica *r = leader(rs, 1);
    next_folder_error = -EMFILE;
    acked(rs, r);
    assert_int_equal(next_folder_error, 0);
    int64_t end = journaled(rs, r);
    lose_power(rs);
    rs = start();
    assert_whole(rs, 1, end);
    replicas_close(rs);
}

static int is_nothing(void *arg, const struct journal_entry *entry)
{
    (void)arg, (void)entry;
    return 0;
}

JOURNAL_TEST(a_power_cut_may_take_any_names)
{
    static const char *const names[] = {LOG_MARK_SUFFIX, "00.log",          "01.log",
                                        "02.log",        LOG_METADATA_FILE, LOG_EPOCHS_FILE};
    for (int lost = 0; lost < 1 << ARRAY_COUNT(names); lost++) {
        struct replicas *rs = start();
        for (int epoch = 1; epoch <= 3; epoch++) {
            struct replica *r = lead_as(rs, topic_t, 0, epoch);
            roll(r);
            acked(rs, r);
        }
        lose_power(rs);
        for (size_t i = 0; i < ARRAY_COUNT(names); i++)
            if (lost & (1 << i))
                lose_name(names[i]);
        assert_int_equal(journal_each_lacking(&fs_real, folders[0], is_nothing, nullptr),
                         (lost & 31) != 0 ? -ESTALE : 0);
        lose_power(start());
        rs = start();
        assert_whole(rs, 0, 3);
        assert_epochs("0\n3\n1 0\n2 1\n3 2\n");
        assert_int_equal(access(in_first("t-0/00000000000000000000.log"), F_OK), 0);
        replicas_close(rs);
        assert_int_equal(journal_teardown(state), 0);
        assert_int_equal(journal_setup(state), 0);
    }
}

JOURNAL_TEST(an_older_or_torn_file_gets_all_epochs_also_those_that_passed_the_journal)
{
    static const char *const left[] = {"0\n1\n1 0\n", "0\n3\n1 0\n2", ""};
    FOR_EACH (text, left, (ptrdiff_t)ARRAY_COUNT(left)) {
        struct replicas *rs = start();
        acked(rs, leader(rs, 0));
        acked(rs, lead_as(rs, topic_t, 0, 2));
        roll(lead_as(rs, topic_t, 0, 3));
        int64_t end = acked_beside(rs, lead_as(rs, topic_t, 0, 3));
        lose_power(rs);
        assert_int_equal(fs_put_text(&fs_real, in_first("t-0/" LOG_EPOCHS_FILE), *text), 0);
        rs = start();
        assert_whole(rs, 0, end);
        assert_epochs("0\n3\n1 0\n2 1\n3 2\n");
        replicas_close(rs);
        assert_int_equal(journal_teardown(state), 0);
        assert_int_equal(journal_setup(state), 0);
    }
}

JOURNAL_TEST(a_segment_behind_a_hole_leaves_no_epoch)
{
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    struct stat st;
    int64_t end = acked(rs, r);
    assert_int_equal(stat(in_first("t-0/00000000000000000000.log"), &st), 0);
    acked_beside(rs, r);
    roll(r);
    acked_beside(rs, lead_as(rs, topic_t, 0, 2));
    lose_power(rs);
    assert_int_equal(truncate(in_first("t-0/00000000000000000000.log"), st.st_size), 0);
    lose_name(LOG_EPOCHS_FILE);
    rs = start();
    assert_int_equal(report_of(rs, 0).end_offset, end);
    assert_epochs("0\n1\n1 0\n");
    replicas_close(rs);
}

/* After a gap of compaction, a follower lets an epoch begin before its first batch. */
JOURNAL_TEST(an_older_file_in_which_the_last_epoch_begins_too_early_is_replaced)
{
    struct replicas *rs = start();
    acked(rs, leader(rs, 0));
    acked(rs, leader(rs, 0));
    int64_t end = acked(rs, lead_as(rs, topic_t, 0, 2));
    lose_power(rs);
    assert_int_equal(fs_put_text(&fs_real, in_first("t-0/" LOG_EPOCHS_FILE), "0\n2\n1 0\n2 1\n"),
                     0);
    rs = start();
    assert_whole(rs, 0, end);
    assert_epochs("0\n2\n1 0\n2 2\n");
    replicas_close(rs);
}

JOURNAL_TEST(a_segment_that_retention_has_deleted_does_not_return)
{
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    acked(rs, r);
    roll(r);
    int64_t end = acked(rs, r);
    struct log_config config = log_config_default();
    config.retention_bytes = config.file_delete_delay_ms = 0;
    mutex_lock(&r->lock);
    log_configure(log_of(r), &config);
    assert_int_equal(log_retain(log_of(r), 1000, end - 1, (struct log_expiry){0}), 1);
    log_remove_deleted(log_of(r), 1000);
    mutex_unlock(&r->lock);
    lose_power(rs);
    rs = start();
    assert_whole(rs, 0, end);
    assert_int_equal(access(in_first("t-0/00000000000000000000.log"), F_OK), -1);
    replicas_close(rs);
}

JOURNAL_TEST(a_removed_log_does_not_return_nor_fill_another_of_its_name)
{
    struct log_report report;
    const struct uuid other = {{8}};
    struct replicas *rs = start();
    acked(rs, leader(rs, 0));
    acked(rs, leader(rs, 1));
    acked(rs, leader(rs, 2));
    hold_drains("t-2");
    replicas_remove(rs, topic_t, 0);
    replicas_remove(rs, topic_t, 1);
    int64_t end = acked_beside(rs, lead_as(rs, other, 0, 1));
    lose_power(rs);
    rs = start();
    assert_int_equal(access(in_first("t-1"), F_OK), -1);
    replicas_report(rs, other, 0, &report);
    assert_true(report.condition == LOG_WHOLE && report.end_offset == end);
    replicas_close(rs);
}

JOURNAL_TEST(a_folder_that_was_never_synced_keeps_no_batch_but_the_journals)
{
    struct replicas *rs = start();
    int64_t end = acked(rs, leader(rs, 0));
    lose_power(rs);
    lose_name(LOG_MARK_SUFFIX);
    assert_int_equal(truncate(in_first("t-0/" LOG_METADATA_FILE), 15), 0);
    assert_int_equal(fs_put_text(&fs_real, in_first("t-0/00000000000000000001.log"), "other"), 0);
    rs = start();
    assert_whole(rs, 0, end);
    assert_int_equal(access(in_first("t-0/00000000000000000001.log"), F_OK), -1);
    replicas_close(rs);
}

JOURNAL_TEST(a_log_that_has_another_name_is_not_made_again_in_a_new_folder_of_its_old_one)
{
    static const char *const names[] = {"t-0.id-stray", "undeleted-0"};
    FOR_EACH (name, names, (ptrdiff_t)ARRAY_COUNT(names)) {
        char kept[FS_PATH_MAX];
        struct replicas *rs = start();
        acked(rs, leader(rs, 0));
        lose_power(rs);
        snprintf(kept, sizeof(kept), "%s", in_first(*name));
        assert_int_equal(rename(in_first("t-0"), kept), 0);
        assert_int_equal(mkdir(in_first("t-0"), 0700), 0);
        replicas_close(start());
        assert_int_equal(access(in_first("t-0/00000000000000000000.log"), F_OK), -1);
        assert_int_equal(access(kept, F_OK), 0);
        assert_int_equal(journal_teardown(state), 0);
        assert_int_equal(journal_setup(state), 0);
    }
}

/* As before a compaction. Returns the successor of the mark. */
static int64_t leave(struct replica *r)
{
    mutex_lock(&r->lock);
    assert_int_equal(log_leave_journal(log_of(r)), 0);
    int64_t left = log_of(r)->left_mark;
    mutex_unlock(&r->lock);
    return left;
}

static void put_left_mark(const char *folder, int64_t mark)
{
    char name[128];
    snprintf(name, sizeof(name), "%s/%020" PRId64 LOG_LEFT_SUFFIX, folder, mark);
    assert_int_equal(fs_put_text(&fs_real, in_first(name), ""), 0);
}

/* The power cut takes the last join of t-0. The other folder is that of the log which got the next
 * mark, and has left less often; or it is somebody's copy of t-0. */
JOURNAL_TEST(no_other_folder_makes_the_records_of_a_log_void)
{
    for (int is_copy = 0; is_copy < 2; is_copy++) {
        struct replicas *rs = start();
        struct replica *r = leader(rs, 0), *next = leader(rs, 1);
        int64_t left = 0, end = acked(rs, r);
        acked(rs, next);
        int64_t other = leave(next);
        for (int i = 0; i < 3; i++) {
            left = leave(r);
            end = journaled(rs, r);
        }
        lose_power(rs);
        lose_name(LOG_MARK_SUFFIX);
        put_left_mark("t-0", left);
        assert_int_equal(mkdir(in_first("t-9.id-stray"), 0700), 0);
        put_left_mark("t-9.id-stray", is_copy ? left : other);
        rs = start();
        assert_whole(rs, 0, end);
        replicas_close(rs);
        assert_int_equal(journal_teardown(state), 0);
        assert_int_equal(journal_setup(state), 0);
    }
}

JOURNAL_TEST(a_log_that_may_lack_records_syncs_its_own_folder)
{
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    mutex_lock(&r->lock);
    assert_int_equal(log_note_loss(log_of(r)), 0);
    assert_false(log_may_journal(log_of(r)));
    mutex_unlock(&r->lock);
    replicas_close(rs);
}

static const char *unreadable;

static int open_but_one(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    bool fails = strstr(path, unreadable) != nullptr && access(path, F_OK) == 0;
    return fails ? -EIO : disk_open(arg, path, mode, file);
}

JOURNAL_TEST(a_small_file_that_cannot_be_read_does_not_stop_the_replay)
{
    static const char *const names[] = {"t-0/" LOG_EPOCHS_FILE, "t-0/" LOG_METADATA_FILE};
    FOR_EACH (name, names, (ptrdiff_t)ARRAY_COUNT(names)) {
        struct replicas *rs = start();
        acked_beside(rs, leader(rs, 0));
        acked(rs, leader(rs, 0));
        int64_t end = acked(rs, leader(rs, 1));
        lose_power(rs);
        unreadable = *name;
        disk.fs.open = open_but_one;
        rs = start();
        assert_whole(rs, 1, end);
        replicas_close(rs);
        assert_int_equal(journal_teardown(state), 0);
        assert_int_equal(journal_setup(state), 0);
    }
}

static int64_t recovery_point_of(struct replica *r)
{
    mutex_lock(&r->lock);
    int64_t offset = checkpoint_of_log(r->partition).recovery_point;
    mutex_unlock(&r->lock);
    return offset;
}

JOURNAL_TEST(the_recovery_point_passes_only_indexes_that_are_synced)
{
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0);
    int64_t closed_end = acked(rs, r);
    roll(r);
    int64_t end = acked(rs, r);
    assert_int_equal(recovery_point_of(r), closed_end);
    atomic_store(&rs->dirs[0].changed, true);
    keeper_ask(&rs->dirs[0], CHORE_CHECKPOINT);
    AWAIT(recovery_point_of(r) == end);
    assert_true(writer_counts(rs, 0)->of[JOURNAL_USED_BYTES] > 0);
    replicas_close(rs);
}

JOURNAL_TEST(what_a_dead_process_was_cutting_is_synced_at_the_start)
{
    struct replicas *rs = start();
    acked_beside(rs, leader(rs, 0));
    die(rs);
    assert_int_equal(fs_put_text(&fs_real, in_first("t-0/" LOG_CUTTING_FILE), ""), 0);
    int syncs = gate_count(&gate.syncs);
    rs = start();
    assert_int_equal(gate_count(&gate.syncs), syncs + 1);
    assert_int_equal(access(in_first("t-0/" LOG_CUTTING_FILE), F_OK), -1);
    replicas_close(rs);
}

JOURNAL_TEST(a_folder_that_had_a_journal_begins_with_one)
{
    struct replicas *rs = start();
    acked(rs, leader(rs, 0));
    disk.options.journal.after_flushes = 1000;
    for (int life = 0; life < 3; life++) {
        (life == 1 ? lose_power : replicas_close)(rs);
        rs = start();
        replicas_note_cluster(rs, SLICE("some-cluster"));
        AWAIT(access(in_first(JOURNAL_FILE), F_OK) == 0);
        acked(rs, leader(rs, 0));
        assert_true(writer_counts(rs, 0)->of[JOURNAL_ENTRIES] > 0);
    }
    replicas_close(rs);
}

JOURNAL_TEST(after_a_crash_a_flush_waits_for_the_journal_before_the_cluster_is_known)
{
    struct replicas *rs = start();
    acked(rs, leader(rs, 0));
    disk.options.journal.after_flushes = 1000;
    lose_power(rs);
    rs = start();
    acked(rs, leader(rs, 0));
    assert_true(writer_counts(rs, 0)->of[JOURNAL_ENTRIES] > 0);
    replicas_close(rs);
}
