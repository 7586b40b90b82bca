#include <sys/stat.h>
#include <sys/time.h>

#include "replicas_fixture.h"
#include "replication/copy/live_dir.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/replicas/reads/reads.h"

static void checkpoint_text(const char *name, char out[4096])
{
    char path[600];
    char *text;
    snprintf(path, sizeof(path), "%s/%s", test_folder, name);
    assert_int_equal(fs_read_text(&fs_real, path, &text, 4096), 0);
    snprintf(out, 4096, "%s", text);
    free(text);
}

static void checkpoint_put(const char *name, const char *text)
{
    char path[600];
    snprintf(path, sizeof(path), "%s/%s", test_folder, name);
    assert_int_equal(fs_write_text(&fs_real, path, text), 0);
}

static bool exists(const char *name)
{
    char path[600];
    snprintf(path, sizeof(path), "%s/%s", test_folder, name);
    return access(path, F_OK) == 0;
}

/* Appends ten records. Six of them end up below the high watermark. */
static void fill(struct replicas *rs)
{
    struct replica *r = lead(rs, 2);
    struct parked w;
    for (int i = 0; i < 10; i++)
        produce(rs, r);
    if (park(&w, r, WAIT_HIGH_WATERMARK, 6)) {
        follower_at(rs, r, 2, 6);
        assert_int_equal(unpark(&w), ERR_NONE);
    }
    replica_unref(r);
}

REPLICAS_TEST(a_clean_stop_keeps_the_high_watermark)
{
    char text[4096];
    struct replicas *rs = replicas_start();
    fill(rs);
    replicas_close(rs);
    assert_true(exists(".kafka_cleanshutdown"));
    checkpoint_text("replication-offset-checkpoint", text);
    assert_string_equal(text, "0\n1\nt 0 6\n");
    checkpoint_text("recovery-point-offset-checkpoint", text);
    assert_string_equal(text, "0\n1\nt 0 10\n");

    rs = replicas_start();
    assert_false(exists(".kafka_cleanshutdown")); /* a crash from now on must not look clean */
    struct replica *r = replicas_find(rs, topic_t, 0);
    assert_int_equal(watermark_of(r), 6);
    assert_int_equal(end_of(r), 10);
    replica_unref(r);
    replicas_close(rs);
}

REPLICAS_TEST(checkpoints_are_written_while_it_runs)
{
    char text[4096] = "";
    struct replicas *rs = replicas_start();
    fill(rs);
    for (int i = 0; i < WAIT_S * 100 && strcmp(text, "0\n1\nt 0 6\n") != 0; i++) {
        struct timespec pause = {.tv_nsec = 10000000};
        nanosleep(&pause, nullptr);
        if (exists("replication-offset-checkpoint"))
            checkpoint_text("replication-offset-checkpoint", text);
    }
    assert_string_equal(text, "0\n1\nt 0 6\n");
    assert_false(exists(".kafka_cleanshutdown"));
    replicas_close(rs);
}

REPLICAS_TEST(a_high_watermark_above_the_log_is_cut_to_it)
{
    struct replicas *rs = replicas_start();
    fill(rs);
    replicas_close(rs);
    checkpoint_put("replication-offset-checkpoint", "0\n1\nt 0 99\n");
    rs = replicas_start();
    struct replica *r = replicas_find(rs, topic_t, 0);
    assert_int_equal(watermark_of(r), 10);
    replica_unref(r);
    replicas_close(rs);
}

REPLICAS_TEST(a_wrong_log_start_in_the_checkpoint_deletes_nothing)
{
    struct replicas *rs = replicas_start();
    fill(rs);
    replicas_close(rs);
    checkpoint_put("log-start-offset-checkpoint", "0\n1\nt 0 5\n");
    rs = replicas_start();
    struct replica *r = replicas_find(rs, topic_t, 0);
    assert_int_equal(replica_view(r).log_start_offset, 0);
    replica_unref(r);
    replicas_close(rs);
}

REPLICAS_TEST(a_lost_or_damaged_checkpoint_means_zero)
{
    static const char *const texts[] = {"",
                                        "0",
                                        "0\n1\n",
                                        "0\n1\nt 0\n",
                                        "0\n1\nt 0 x\n",
                                        "0\n1\nt 0 -6\n",
                                        "0\n1\nother 0 7\n",
                                        "0\n2\n\n\n \n"};
    struct replicas *rs = replicas_start();
    fill(rs);
    replicas_close(rs);
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        checkpoint_put("replication-offset-checkpoint", texts[i]);
        checkpoint_put("recovery-point-offset-checkpoint", texts[i]);
        rs = replicas_start();
        struct replica *r = replicas_find(rs, topic_t, 0);
        assert_int_equal(watermark_of(r), 0);
        assert_int_equal(end_of(r), 10);
        replica_unref(r);
        replicas_close(rs);
    }
}

static int open_but_for_recovery_points(void *arg, const char *path, enum fs_open_mode mode,
                                        struct fs_file *file)
{
    if (strstr(path, "recovery-point-offset-checkpoint") != nullptr)
        return -EIO;
    return gate_open(arg, path, mode, file);
}

REPLICAS_TEST(a_checkpoint_that_cannot_be_read_now_is_not_taken_for_none)
{
    char text[4096];
    struct replicas *rs = replicas_start();
    fill(rs);
    replicas_close(rs);
    const char *dirs[] = {test_folder};
    struct replicas_options options = {
        .node_id = ME, .log_dirs = dirs, .log_dirs_count = 1, .flush_threads = 1};
    gate.fs.open = open_but_for_recovery_points;
    assert_int_equal(replicas_open(&options, &gate.fs, &rs), ERR_KAFKA_STORAGE_ERROR);
    gate.fs.open = gate_open;
    checkpoint_text("recovery-point-offset-checkpoint", text);
    assert_string_equal(text, "0\n1\nt 0 10\n");
    assert_true(exists(".kafka_cleanshutdown"));
}

/* What could not be flushed has to be recovered: no marker then. */
REPLICAS_TEST(a_stop_that_could_not_flush_is_not_clean)
{
    struct replicas *rs = replicas_start();
    struct replica *r = lead(rs, 2);
    pthread_mutex_lock(&gate.lock);
    gate.error = -EIO;
    pthread_mutex_unlock(&gate.lock);
    produce(rs, r);
    gate_await(&gate.failed_calls, 1);
    replica_unref(r);
    replicas_close(rs);
    assert_false(exists(".kafka_cleanshutdown"));
}

REPLICAS_TEST(the_marker_names_the_broker_epoch)
{
    char text[4096];
    struct replicas *rs = replicas_start();
    fill(rs);
    assert_int_equal(replicas_clean_epoch(rs), -1);
    replicas_set_broker_epoch(rs, 77);
    replicas_close(rs);
    checkpoint_text(".kafka_cleanshutdown", text);
    assert_string_equal(text, "{\"version\":0,\"brokerEpoch\":77,"
                              "\"incarnation\":\"AAAAAAAAAAAAAAAAAAAAAA\"}\n");
    for (int i = 0; i < 2; i++) { /* the broker does not register between the starts */
        rs = replicas_start();
        assert_int_equal(replicas_clean_epoch(rs), 77);
        replicas_close(rs);
    }
}

/* If the response to a registration is lost and the process stops, it knows only its incarnation
 * id, not its broker epoch. */
REPLICAS_TEST(the_marker_names_the_process_that_closed_the_data)
{
    struct uuid first = {{1}}, second = {{2}};
    struct replicas *rs = replicas_start_as(first);
    fill(rs);
    assert_false(replicas_closed_by(rs, first));
    replicas_set_broker_epoch(rs, 77);
    replicas_close(rs);
    rs = replicas_start_as(second);
    assert_true(replicas_closed_by(rs, first));
    assert_false(replicas_closed_by(rs, second));
    replicas_close(rs);
    rs = replicas_start_as(first);
    assert_int_equal(replicas_clean_epoch(rs), 77);
    assert_true(replicas_closed_by(rs, second));
    replicas_close(rs);
    /* A marker from an older version has no incarnation id. */
    checkpoint_put(".kafka_cleanshutdown", "{\"version\":0,\"brokerEpoch\":78}\n");
    rs = replicas_start_as(first);
    assert_int_equal(replicas_clean_epoch(rs), 78);
    assert_false(replicas_closed_by(rs, (struct uuid){{0}}));
    replicas_close(rs);
}

/* Simulates a crash: the next start finds the files as they are at this moment. */
static void crash(struct replicas *rs)
{
    char command[300];
    /* A folder that is being deleted would change while it is copied. */
    snprintf(
        command, sizeof(command),
        "for i in $(seq 1000); do ls -d %s/*-delete >/dev/null 2>&1 || break; sleep 0.01; done",
        test_folder);
    assert_int_equal(system(command), 0);
    snprintf(command, sizeof(command), "cp -r %s %s.crash", test_folder, test_folder);
    assert_int_equal(system(command), 0);
    replicas_close(rs);
    snprintf(command, sizeof(command), "rm -r %s && mv %s.crash %s", test_folder, test_folder,
             test_folder);
    assert_int_equal(system(command), 0);
}

static struct replica *begin_alone(struct replicas *rs, int32_t segment_bytes)
{
    static int32_t epoch;
    struct partition_state alone = {.leader = ME, .replicas = {ME}, .isr = {ME}};
    alone.replicas_count = alone.isr_count = 1;
    alone.leader_epoch = alone.partition_epoch = ++epoch;
    struct partition_config config = {.log = log_config_default(), .min_insync_replicas = 1};
    config.log.segment_bytes = segment_bytes;
    assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, 0, &alone, &config), ERR_NONE);
    return replicas_find(rs, topic_t, 0);
}

/* Appends `records` records and waits until they are acknowledged. */
static void acknowledge(struct replicas *rs, struct replica *r, int records)
{
    struct parked w;
    int64_t end = 0;
    for (int i = 0; i < records; i++)
        end = produce(rs, r);
    if (park(&w, r, WAIT_HIGH_WATERMARK, end))
        assert_int_equal(unpark(&w), ERR_NONE);
}

/* The process crashes in the middle of a write, before the checkpoints are written again. */
REPLICAS_TEST(what_was_noted_of_a_log_does_not_count_for_the_next_one)
{
    struct replicas *rs = replicas_start();
    struct replica *r = begin_alone(rs, 1 << 20);
    acknowledge(rs, r, 10);
    replica_unref(r);
    replicas_close(rs);

    checkpoint_ms = 3600000;
    rs = replicas_start();
    replicas_remove(rs, topic_t, 0); /* and then assigned to this node again */
    r = begin_alone(rs, 1 << 20);
    acknowledge(rs, r, 3);
    replica_unref(r);
    crash(rs);
    char command[300];
    snprintf(command, sizeof(command), "head -c 100 /dev/zero >> %s/t-0/*0.log", test_folder);
    assert_int_equal(system(command), 0);

    rs = replicas_start();
    r = replicas_find(rs, topic_t, 0);
    assert_int_equal(end_of(r), 3);
    replica_unref(r);
    replicas_close(rs);
}

/* Ten segments of one record. */
static struct replicas *ten_segments(void)
{
    struct replicas *rs = replicas_start();
    struct replica *r = begin_alone(rs, 100);
    acknowledge(rs, r, 10);
    replica_unref(r);
    return rs;
}

REPLICAS_TEST(what_was_written_after_a_truncation_is_missed_as_well)
{
    char path[600];
    struct replicas *rs = replicas_start();
    fill(rs);
    struct replica *r = replicas_find(rs, topic_t, 0);
    mutex_lock(&r->lock);
    truncate_replica(r, 3);
    mutex_unlock(&r->lock);
    for (int i = 0; i < 4; i++) /* the log ends below its old recovery point */
        produce(rs, r);
    replica_unref(r);
    replicas_close(rs);
    snprintf(path, sizeof(path), "%s/t-0/00000000000000000000.log", test_folder);
    struct stat file;
    assert_int_equal(stat(path, &file), 0);
    assert_int_equal(truncate(path, file.st_size / 7 * 5), 0);
    rs = replicas_start();
    r = replicas_find(rs, topic_t, 0);
    assert_int_equal(end_of(r), -1); /* it is offline */
    replica_unref(r);
    replicas_close(rs);
}

static int rename_unless_cleaned_offsets(void *arg, const char *from, const char *to)
{
    return strstr(to, "cleaner-offset") != nullptr ? -ENOSPC : fs_real.rename(arg, from, to);
}

static int64_t cleaned_offset_of_copy(struct live_dir *d)
{
    char from[600], to[600];
    struct log_copied copied;
    int64_t cleaned_offset;
    snprintf(from, sizeof(from), "%s/t-0", test_folder);
    snprintf(to, sizeof(to), "%s/copy", test_folder);
    struct log_copy copy = {.fs = &fs_real, .from = from, .to = to, .topic_id = topic_t};
    assert_int_equal(live_dir_copy(d, SLICE("t"), 0, &copy, &copied, &cleaned_offset), 0);
    assert_int_equal(partition_folder_remove(&fs_real, to), 0);
    return cleaned_offset;
}

static int64_t cleaned_offset_of_backup(void)
{
    struct live_dir *d = live_dir_new(test_folder);
    int64_t cleaned_offset = cleaned_offset_of_copy(d);
    live_dir_free(d);
    return cleaned_offset;
}

static void stop_compacted_to_six(void)
{
    char path[600];
    struct replicas *rs = replicas_start();
    fill(rs);
    replicas_close(rs);
    snprintf(path, sizeof(path), "%s/cleaner-offset-checkpoint", test_folder);
    assert_int_equal(fs_write_text(&fs_real, path, "0\n1\nt 0 6\n"), 0);
    assert_int_equal(cleaned_offset_of_backup(), 6);
}

REPLICAS_TEST(a_running_backup_sees_a_lower_cleaned_offset_at_once)
{
    char path[600];
    stop_compacted_to_six();
    snprintf(path, sizeof(path), "%s/cleaner-offset-checkpoint", test_folder);
    assert_int_equal(utimes(path, (struct timeval[2]){{.tv_sec = 1}, {.tv_sec = 1}}), 0);
    struct live_dir *d = live_dir_new(test_folder);
    assert_int_equal(cleaned_offset_of_copy(d), 6);
    assert_int_equal(fs_write_text(&fs_real, path, "0\n1\nt 0 3\n"), 0);
    assert_int_equal(cleaned_offset_of_copy(d), 3);
    live_dir_free(d);
}

static int rename_unless_recovery_points(void *arg, const char *from, const char *to)
{
    return strstr(to, "recovery-point") != nullptr ? -ENOSPC : fs_real.rename(arg, from, to);
}

/* Only the old cleaned offset explains a log that ends in a gap below its truncation. */
REPLICAS_TEST(a_lower_cleaned_offset_is_not_stored_without_its_recovery_point)
{
    char text[4096];
    stop_compacted_to_six();
    gate.fs.rename = rename_unless_recovery_points;
    struct replicas *rs = replicas_start();
    struct replica *r = lead(rs, 2);
    mutex_lock(&r->lock);
    truncate_replica(r, 3);
    mutex_unlock(&r->lock);
    replica_unref(r);
    replicas_close(rs);
    checkpoint_text("cleaner-offset-checkpoint", text);
    assert_string_equal(text, "0\n1\nt 0 6\n");
    checkpoint_text("replication-offset-checkpoint", text); /* the other files do not wait */
    assert_string_equal(text, "0\n1\nt 0 3\n");
}

REPLICAS_TEST(a_cleaned_offset_of_an_earlier_log_counts_for_no_backup)
{
    char path[600];
    stop_compacted_to_six();
    snprintf(path, sizeof(path), "%s/t-0", test_folder);
    assert_int_equal(partition_metadata_replace(&fs_real, path, topic_t, 1), 0);
    assert_int_equal(cleaned_offset_of_backup(), 0);
}

REPLICAS_TEST(a_cleaned_offset_from_before_a_truncation_counts_for_no_start_and_no_backup)
{
    stop_compacted_to_six();
    gate.fs.rename = rename_unless_cleaned_offsets;
    struct replicas *rs = replicas_start();
    struct replica *r = lead(rs, 2);
    mutex_lock(&r->lock);
    truncate_replica(r, 3);
    mutex_unlock(&r->lock);
    for (int i = 0; i < 4; i++)
        produce(rs, r);
    replica_unref(r);
    replicas_close(rs);
    assert_int_equal(cleaned_offset_of_backup(), 3);
    rs = replicas_start();
    r = replicas_find(rs, topic_t, 0);
    mutex_lock(&r->lock);
    assert_int_equal(log_cleaned_offset(partition_log(r->partition)), 3);
    mutex_unlock(&r->lock);
    replica_unref(r);
    replicas_close(rs);
}

static int rename_unless_log_starts(void *arg, const char *from, const char *to)
{
    bool fails = strstr(to, "log-start-offset") != nullptr && strstr(to, "/t-0/") == nullptr;
    return fails ? -ENOSPC : fs_real.rename(arg, from, to);
}

/* After a clean stop, the checkpoint would overrule the log's own start. */
REPLICAS_TEST(a_log_start_from_before_a_truncation_hides_no_record_after_a_stop)
{
    int64_t start;
    struct replicas *rs = replicas_start();
    fill(rs);
    struct replica *r = replicas_find(rs, topic_t, 0);
    assert_int_equal(replica_delete_records(rs, r, 5, &start), ERR_NONE);
    replica_unref(r);
    replicas_close(rs);
    gate.fs.rename = rename_unless_log_starts;
    rs = replicas_start();
    r = lead(rs, 2);
    mutex_lock(&r->lock);
    truncate_replica(r, 3);
    mutex_unlock(&r->lock);
    for (int i = 0; i < 4; i++)
        produce(rs, r);
    replica_unref(r);
    replicas_close(rs);
    rs = replicas_start();
    r = replicas_find(rs, topic_t, 0);
    assert_int_equal(end_of(r), 7);
    mutex_lock(&r->lock);
    start = log_start_offset(partition_log(r->partition));
    mutex_unlock(&r->lock);
    replica_unref(r);
    replicas_close(rs);
    assert_int_equal(start, 3);
}

REPLICAS_TEST(a_log_without_its_first_segment_is_damaged)
{
    char path[600];
    replicas_close(ten_segments());
    snprintf(path, sizeof(path), "%s/t-0/00000000000000000000.log", test_folder);
    assert_int_equal(unlink(path), 0);
    for (int i = 0; i < 3; i++) {
        struct replicas *rs = replicas_start();
        struct replica *r = replicas_find(rs, topic_t, 0);
        assert_int_equal(end_of(r), -1);
        replica_unref(r);
        replicas_close(rs);
    }
}

/* An earlier version does not record the first segment's offset, and may have deleted segments. */
REPLICAS_TEST(what_an_earlier_version_wrote_misses_no_segment)
{
    char command[300];
    replicas_close(ten_segments());
    snprintf(command, sizeof(command),
             "cd %s && sed -i '/ log /d' .millrace-checkpoint-ids && "
             "rm t-0/00000000000000000000.*",
             test_folder);
    assert_int_equal(system(command), 0);
    struct replicas *rs = replicas_start();
    struct replica *r = replicas_find(rs, topic_t, 0);
    assert_int_equal(end_of(r), 10);
    replica_unref(r);
    replicas_close(rs);
}

/* The process crashes while the segment's files still exist and the checkpoints are older than the
 * deletion. It may crash again before they are written. */
REPLICAS_TEST(a_first_segment_that_was_deleted_is_not_missed)
{
    replicas_close(ten_segments());
    checkpoint_ms = 3600000;
    struct replicas *rs = replicas_start();
    struct replica *r = begin_alone(rs, 100);
    int64_t much_later_ms = log_config_default().retention_ms + 2000;
    mutex_lock(&r->lock);
    assert_int_equal(log_apply_retention(partition_log(r->partition), much_later_ms, 5), 5);
    mutex_unlock(&r->lock);
    replica_unref(r);
    crash(rs);
    for (int i = 0; i < 3; i++) {
        rs = replicas_start();
        r = replicas_find(rs, topic_t, 0);
        assert_int_equal(end_of(r), 10);
        replica_unref(r);
        crash(rs);
    }
}

/* A topic has ten deleted records. It is deleted and created again, and gets three records. Then
 * the process crashes before the checkpoints are written again. */
REPLICAS_TEST(a_new_topic_begins_where_it_began_not_where_its_predecessor_ended)
{
    static const struct uuid other = {{8}};
    struct partition_state alone = {.leader = ME, .replicas = {ME}, .isr = {ME}};
    alone.replicas_count = alone.isr_count = 1;
    struct partition_config config = {.log = log_config_default(), .min_insync_replicas = 1};
    struct replicas *rs = replicas_start();
    struct replica *r = lead(rs, 2);
    struct parked w;
    int64_t start;
    for (int i = 0; i < 10; i++)
        produce(rs, r);
    if (park(&w, r, WAIT_HIGH_WATERMARK, 10)) {
        follower_at(rs, r, 2, 10);
        assert_int_equal(unpark(&w), ERR_NONE);
    }
    assert_int_equal(replica_delete_records(rs, r, 10, &start), ERR_NONE);
    replica_unref(r);
    replicas_close(rs);

    checkpoint_ms = 3600000;
    rs = replicas_start();
    replicas_remove(rs, topic_t, 0);
    assert_int_equal(replicas_apply(rs, SLICE("t"), other, 0, &alone, &config), ERR_NONE);
    r = replicas_find(rs, other, 0);
    for (int i = 0; i < 3; i++)
        produce(rs, r);
    if (park(&w, r, WAIT_HIGH_WATERMARK, 3))
        assert_int_equal(unpark(&w), ERR_NONE);
    replica_unref(r);
    crash(rs);

    rs = replicas_start();
    r = replicas_find(rs, other, 0);
    assert_non_null(r);
    mutex_lock(&r->lock);
    const struct log *log = partition_log(r->partition);
    assert_int_equal(log_start_offset(log), 0);
    assert_int_equal(log_end_offset(log), 3);
    assert_int_equal(log_flushed_end_offset(log), 0); /* no checkpoint covers the new log */
    assert_int_equal(partition_high_watermark(r->partition), 0);
    mutex_unlock(&r->lock);
    replica_unref(r);
    replicas_close(rs);
}
