/* What a start does with a log that is damaged, or has less than it had. */
#include "loading_fixture.h"
#include "proto/base/clock.h"
#include "replication/log/log_start.h"
#include "replication/replicas/recovering.h"

/* Overwrites one byte of the log. */
static void flip(int64_t position)
{
    struct fs_file file;
    uint8_t bad = 0x77;
    assert_int_equal(fs_real.open(nullptr, in_folder(FIRST_SEGMENT), FS_WRITE, &file), 0);
    assert_int_equal(fs_write_at(&fs_real, file, &bad, 1, position), 0);
    fs_real.close(nullptr, file);
}

static int64_t size_of(const char *name)
{
    struct stat st;
    assert_int_equal(stat(in_folder(name), &st), 0);
    return st.st_size;
}

static void clear_folder(void)
{
    (void)fs_real.list(nullptr, test_folder, remove_below, test_folder);
}

/* Writes three batches, then damages a byte in the length of the first one. */
static void damaged_log(void)
{
    whole_log(3);
    flip(9);
}

static bool is_offline(struct replicas *rs)
{
    struct replica *r = replicas_find(rs, topic_t, 0);
    assert_non_null(r);
    mutex_lock(&r->lock);
    bool offline = r->partition == nullptr;
    mutex_unlock(&r->lock);
    replica_unref(r);
    return offline;
}

REPLICAS_TEST(a_damaged_log_is_kept_and_never_served)
{
    damaged_log();
    struct replicas *rs = replicas_start();
    assert_true(is_offline(rs));
    assert_int_equal(apply(rs, led_by(ME, 2, 2, 2)), ERR_KAFKA_STORAGE_ERROR);
    assert_int_equal(apply(rs, led_by(2, 3, 3, 2)), ERR_KAFKA_STORAGE_ERROR); /* still in the ISR */
    assert_true(is_offline(rs));
    assert_true(exists("t-0/00000000000000000000.log"));
    replicas_close(rs);
    assert_false(exists(".kafka_cleanshutdown"));
}

REPLICAS_TEST(a_damaged_log_is_kept_over_any_number_of_starts)
{
    damaged_log();
    int64_t size = size_of(FIRST_SEGMENT);
    for (int i = 0; i < 3; i++) {
        struct replicas *rs = replicas_start();
        assert_true(is_offline(rs));
        assert_int_equal(apply(rs, led_by(ME, 2 + i, 2 + i, 1)), ERR_KAFKA_STORAGE_ERROR);
        replicas_close(rs);
        assert_int_equal(size_of(FIRST_SEGMENT), size);
    }
}

static void lose_metadata(void)
{
    write_file("t-0/partition.metadata", "");
}

static void lose_metadata_file(void)
{
    assert_int_equal(unlink(in_folder("t-0/partition.metadata")), 0);
}

static void lose_end(void)
{
    int64_t size = size_of(FIRST_SEGMENT);
    assert_int_equal(truncate(in_folder(FIRST_SEGMENT), size / 3), 0);
}

static void lose_log(void)
{
    assert_int_equal(unlink(in_folder(FIRST_SEGMENT)), 0);
}

static void lose_folder(void)
{
    assert_int_equal(partition_folder_remove(&fs_real, in_folder("t-0")), 0);
}

static void (*const losses[])(void) = {lose_metadata, lose_metadata_file, lose_end, lose_log,
                                       lose_folder};

/* The other replicas would truncate their intact logs to match it. */
REPLICAS_TEST(a_replica_that_is_less_than_it_was_never_leads)
{
    for (size_t i = 0; i < 2 * ARRAY_COUNT(losses); i++) {
        bool clean = i % 2 == 0;
        whole_log(3);
        if (!clean)
            assert_int_equal(unlink(in_folder(".kafka_cleanshutdown")), 0);
        losses[i / 2]();
        int64_t left = exists(FIRST_SEGMENT) ? size_of(FIRST_SEGMENT) : 0;
        for (int start = 0; start < 2; start++) {
            struct replicas *rs = replicas_start();
            assert_int_equal(apply(rs, led_by(ME, 2, 2, 1)), ERR_KAFKA_STORAGE_ERROR);
            assert_true(is_offline(rs));
            replicas_close(rs);
            assert_int_equal(exists(FIRST_SEGMENT) ? size_of(FIRST_SEGMENT) : 0, left);
        }
        clear_folder();
    }
}

static const char *out_of_reach; /* opening a path that contains this fails with EMFILE */

static int open_or_not(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    if (out_of_reach != nullptr && strstr(path, out_of_reach) != nullptr)
        return -EMFILE;
    return gate_open(arg, path, mode, file);
}

/* The log is opened when it gets its role. By then the checkpoints have been written again. */
REPLICAS_TEST(a_log_that_could_not_be_opened_at_the_start_is_checked_as_well)
{
    static const char *const paths[] = {"t-0/", "t-0/0", "t-0/partition.metadata"};
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
        damaged_log();
        assert_int_equal(unlink(in_folder(".kafka_cleanshutdown")), 0);
        int64_t size = size_of(FIRST_SEGMENT);
        gate.fs.open = open_or_not;
        out_of_reach = paths[i];
        struct replicas *rs = replicas_start();
        out_of_reach = nullptr;
        assert_true(is_offline(rs));
        assert_int_not_equal(apply(rs, led_by(ME, 2, 2, 1)), ERR_NONE);
        assert_true(is_offline(rs));
        assert_int_equal(size_of(FIRST_SEGMENT), size);
        replicas_close(rs);
        clear_folder();
    }
}

static int metadata_opened;

static int open_metadata_once(void *arg, const char *path, enum fs_open_mode mode,
                              struct fs_file *file)
{
    if (strstr(path, "t-0/partition.metadata") != nullptr && ++metadata_opened > 1)
        return -EIO;
    return gate_open(arg, path, mode, file);
}

REPLICAS_TEST(a_disk_error_at_the_start_does_not_make_it_forget_the_recovery_point)
{
    damaged_log();
    assert_int_equal(unlink(in_folder(".kafka_cleanshutdown")), 0);
    int64_t size = size_of(FIRST_SEGMENT);
    gate.fs.open = open_metadata_once;
    metadata_opened = 0;
    replicas_close(replicas_start());
    gate.fs.open = gate_open;
    struct replicas *rs = replicas_start();
    assert_true(is_offline(rs));
    assert_int_equal(size_of(FIRST_SEGMENT), size);
    replicas_close(rs);
}

/* docs/recovery.md describes this procedure. */
REPLICAS_TEST(what_is_left_is_served_once_somebody_deletes_the_line)
{
    for (size_t i = 0; i < ARRAY_COUNT(losses); i++) {
        whole_log(3);
        losses[i]();
        replicas_close(replicas_start());
        write_file("recovery-point-offset-checkpoint", "0\n1\n");
        struct replicas *rs = replicas_start();
        assert_int_equal(apply(rs, led_by(ME, 2, 2, 1)), ERR_NONE);
        struct replica *r = replicas_find(rs, topic_t, 0);
        assert_int_equal(end_of(r), losses[i] == lose_end ? 1 : 0);
        replica_unref(r);
        replicas_close(rs);
        clear_folder();
    }
}

/* Other replicas are in sync and one of them leads, so no records are at risk. */
REPLICAS_TEST(a_replica_that_is_less_than_it_was_is_fetched_anew)
{
    for (size_t i = 0; i < ARRAY_COUNT(losses); i++) {
        whole_log(3);
        losses[i]();
        struct replicas *rs = replicas_start();
        struct partition_state other = led_by(2, 3, 3, 2);
        other.isr[0] = 2;
        other.isr[1] = 3;
        assert_int_equal(apply(rs, other), ERR_NONE);
        struct replica *r = replicas_find(rs, topic_t, 0);
        assert_int_equal(end_of(r), 0);
        replica_unref(r);
        replicas_close(rs);
        replicas_close(replicas_start());
        assert_true(exists(".kafka_cleanshutdown"));
        clear_folder();
    }
}

REPLICAS_TEST(a_lost_replica_of_a_topic_that_is_gone_is_forgotten)
{
    for (size_t i = 0; i < ARRAY_COUNT(losses); i++) {
        whole_log(3);
        losses[i]();
        struct replicas *rs = replicas_start();
        strays_sort_out(rs, keep_none, nullptr);
        assert_null(replicas_find(rs, topic_t, 0));
        struct partition_config config = {.log = log_config_default(), .min_insync_replicas = 1};
        struct partition_state mine = led_by(ME, 1, 1, 1);
        assert_int_equal(replicas_apply(rs, SLICE("t"), (struct uuid){{8}}, 0, &mine, &config),
                         ERR_NONE);
        replicas_close(rs);
        rs = replicas_start();
        assert_null(replicas_find(rs, topic_t, 0));
        replicas_close(rs);
        clear_folder();
    }
}

/* Otherwise the next start would treat the whole log as unflushed, and truncate it at the first bad
 * bit. */
REPLICAS_TEST(a_replica_that_fails_is_remembered_as_far_as_it_was_on_disk)
{
    whole_log(10);
    checkpoint_ms = 3600000;
    struct replicas *rs = replicas_start();
    struct replica *r = lead(rs, 2);
    pthread_mutex_lock(&gate.lock);
    gate.error = -EIO;
    pthread_mutex_unlock(&gate.lock);
    produce(rs, r);
    gate_await(&gate.failed_calls, 1);
    gate_fail(0);
    replica_unref(r);
    replicas_close(rs);
    flip(2 * size_of(FIRST_SEGMENT) / 11 + 70); /* in the records of the third batch */
    rs = replicas_start();
    r = replicas_find(rs, topic_t, 0);
    assert_in_range(end_of(r), 10, 11);
    replica_unref(r);
    replicas_close(rs);
}

/* The damaged log may have more records, so it represents the partition. The other log is kept
 * too. */
REPLICAS_TEST(of_a_partition_in_two_log_folders_both_are_remembered)
{
    static const char *const names[] = {"a/recovery-point-offset-checkpoint",
                                        "b/recovery-point-offset-checkpoint"};
    char command[300];
    whole_log(3);
    snprintf(command, sizeof(command),
             "cd %s && mkdir a b && cp -r t-0 *checkpoint* .m* .k* b; "
             "printf xxxx | dd of=" FIRST_SEGMENT " bs=1 seek=8 conv=notrunc 2>/dev/null && "
             "mv t-0 *checkpoint* .m* .k* a",
             test_folder);
    assert_int_equal(system(command), 0);
    for (int i = 0; i < 2; i++) {
        replicas_close(start_on_two());
        for (size_t k = 0; k < ARRAY_COUNT(names); k++) {
            char *text;
            assert_int_equal(fs_read_text(&fs_real, in_folder(names[k]), &text, 4096), 0);
            assert_string_equal(text, "0\n1\nt 0 3\n");
            free(text);
        }
    }
    empty_folders();
}

/* Retention runs as soon as the logs are loaded, but a topic's settings come only with the role. */
REPLICAS_TEST(nothing_expires_before_the_topic_is_known)
{
    whole_log(3);
    struct replicas *rs = replicas_start();
    struct replica *r = replicas_find(rs, topic_t, 0);
    int64_t later_ms = clock_wall_ms() + INT64_C(1000) * 24 * 3600 * 1000;
    mutex_lock(&r->lock);
    struct log *log = partition_log(r->partition);
    for (int i = 0; i < 2; i++)
        assert_int_equal(log_apply_retention(log, later_ms, INT64_MAX), 0);
    assert_int_equal(log_start_offset(log), 0);
    mutex_unlock(&r->lock);
    replica_unref(r);
    replicas_close(rs);
}

/* An empty follower jumps to its leader's log start offset. The process crashes before it records
 * that in the log's folder. The next process crashes between writing two checkpoint files. */
REPLICAS_TEST(a_log_may_begin_anywhere_while_nothing_is_on_disk)
{
    static const char ids[] = ".millrace-checkpoint-ids";
    struct partition_state other = led_by(2, 1, 1, 2);
    struct fetched gone = {.error_code = ERR_OFFSET_OUT_OF_RANGE,
                           .leader_epoch = 1,
                           .high_watermark = 5,
                           .log_start_offset = 5,
                           .diverging_epoch = -1};
    bool pending;
    struct replicas *rs = replicas_start();
    assert_int_equal(apply(rs, other), ERR_NONE);
    replicas_close(rs);
    char *text = text_of(ids);
    rs = replicas_start();
    assert_int_equal(apply(rs, other), ERR_NONE);
    struct replica *r = replicas_find(rs, topic_t, 0);
    assert_int_equal(replica_fetched(rs, r, &gone, &pending), ERR_NONE);
    assert_int_equal(end_of(r), 5);
    replica_unref(r);
    replicas_close(rs);
    assert_int_equal(unlink(in_folder("t-0/log-start-offset-checkpoint")), 0);
    write_file(ids, text);
    free(text);
    rs = replicas_start();
    assert_false(is_offline(rs));
    replicas_close(rs);
}

/* Retention removes the oldest segments first, and their files a little later. */
REPLICAS_TEST(retention_explains_a_lost_segment_only_if_it_came_so_far)
{
    assert_int_equal(fs_real.make_dir(nullptr, in_folder("t-0")), 0);
    write_file("t-0/00000000000000000042.log.deleted", "x");
    write_file("t-0/00000000000000000070.log", "x");
    assert_int_equal(log_start_is_whole(&fs_real, in_folder("t-0"), 56), 0);
    write_file("t-0/00000000000000000056.log.deleted", "x");
    assert_int_equal(log_start_is_whole(&fs_real, in_folder("t-0"), 56), 1);
}

REPLICAS_TEST(a_damaged_follower_outside_the_isr_begins_anew)
{
    damaged_log();
    struct replicas *rs = replicas_start();
    struct partition_state other = led_by(2, 3, 3, 2);
    other.isr[0] = 2;
    other.isr[1] = 3;
    assert_int_equal(apply(rs, other), ERR_NONE);
    struct replica *r = replicas_find(rs, topic_t, 0);
    assert_int_equal(end_of(r), 0);
    replica_unref(r);
    char id[UUID_TEXT_SIZE], aside[64];
    uuid_to_text(topic_t, id);
    snprintf(aside, sizeof(aside), "t-0.%s-stray", id);
    assert_true(exists(aside));
    replicas_close(rs);
    assert_true(exists(".kafka_cleanshutdown"));
}

/* A replica in the ELR may lead next. It is reported first, which makes it no longer eligible. */
REPLICAS_TEST(a_damaged_replica_that_is_eligible_does_not_begin_anew)
{
    for (size_t i = 0; i < ARRAY_COUNT(losses); i++) {
        whole_log(3);
        losses[i]();
        struct replicas *rs = replicas_start();
        struct partition_state other = led_by(2, 3, 3, 1);
        other.isr[0] = 2;
        other.eligible = true;
        assert_int_equal(apply(rs, other), ERR_KAFKA_STORAGE_ERROR);
        assert_true(is_offline(rs));
        other.partition_epoch++;
        other.eligible = false;
        assert_int_equal(apply(rs, other), ERR_NONE);
        assert_false(is_offline(rs));
        replicas_close(rs);
        clear_folder();
    }
}

/* Three batches, a crash before any checkpoint, and this damage. Returns what is reported. */
static struct log_report report_after(void (*damage)(void))
{
    struct log_report report;
    clear_folder();
    whole_log(3);
    assert_int_equal(unlink(in_folder(".kafka_cleanshutdown")), 0);
    assert_int_equal(unlink(in_folder("recovery-point-offset-checkpoint")), 0);
    damage();
    struct replicas *rs = replicas_start();
    replicas_report(rs, topic_t, 0, &report);
    replicas_close(rs);
    return report;
}

static void tear_last_batch(void)
{
    assert_int_equal(truncate(in_folder(FIRST_SEGMENT), size_of(FIRST_SEGMENT) - 3), 0);
}

static void flip_in_second_batch(void)
{
    flip(size_of(FIRST_SEGMENT) / 3 * 2 - 1);
}

REPLICAS_TEST(more_than_a_torn_end_is_reported_as_a_sign_of_damage)
{
    struct log_report torn = report_after(tear_last_batch);
    struct log_report flipped = report_after(flip_in_second_batch);
    assert_int_equal(torn.condition, LOG_WHOLE);
    assert_int_equal(flipped.condition, LOG_DOUBTFUL);
    assert_int_equal(torn.end_offset, 2 * flipped.end_offset);
    assert_int_equal(log_report_epoch(&flipped), log_report_epoch(&torn));
}
