/* The process runs out of descriptors or disk space for a while. That must not count as a failed
 * disk. */
#include "fail_once.h"
#include "replicas_fixture.h"
#include "tests/unit/await.h"

#include "replication/log/log_internal.h"
#include "replication/log/log_start.h"
#include "replication/replicas/replicas_internal.h"

constexpr int PARTITIONS = 3;

static atomic_bool none_left;
static atomic_int refused;
static atomic_bool only_segments; /* other files can still be opened */

static int short_open(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    *file = FS_FILE_NONE;
    if (!atomic_load(&none_left) || (only_segments && strstr(path, "00.log") == nullptr))
        return gate_open(arg, path, mode, file);
    atomic_fetch_add(&refused, 1);
    return -EMFILE;
}

static int short_sync_dir(void *arg, const char *path)
{
    return atomic_load(&none_left) && !only_segments ? -EMFILE : fs_real.sync_dir(arg, path);
}

REPLICAS_TEST(without_descriptors_appends_are_refused_and_nothing_goes_offline)
{
    gate.fs.open = short_open;
    gate.fs.sync_dir = short_sync_dir;
    atomic_store(&none_left, false);
    struct replicas *rs = replicas_start();
    struct replica *all[PARTITIONS];
    struct partition_append_result out;
    struct partition_config config = config_alone();
    config.log.segment_bytes = 300; /* a new file every few records */
    for (int i = 0; i < PARTITIONS; i++) {
        all[i] = lead_alone(rs, i, &config);
        (void)produce(rs, all[i]);
    }
    atomic_store(&none_left, true);
    int appended = 0, could_not = 0;
    for (int i = 0; i < 20; i++) {
        enum error_code err = produce_as(rs, all[0], -1, &out);
        assert_true(err == ERR_NONE || err == ERR_KAFKA_STORAGE_ERROR);
        appended += err == ERR_NONE;
        could_not += err != ERR_NONE;
    }
    assert_true(could_not > 0);
    dirs_suspect(rs, 0, -EIO); /* as after an error with an unknown cause */
    AWAIT(!atomic_load(&rs->dirs[0].suspect));
    assert_false(replicas_dir_failed(rs, 0));
    int before = atomic_load(&refused);
    AWAIT(atomic_load(&refused) >= before + 3); /* flushes and checkpoints are refused too */

    atomic_store(&none_left, false);
    for (int i = 0; i < PARTITIONS; i++) {
        struct parked w;
        int64_t end = produce(rs, all[i]);
        assert_int_equal(end, i == 0 ? appended + 2 : 2);
        if (park(&w, all[i], WAIT_HIGH_WATERMARK, end))
            assert_int_equal(unpark(&w), ERR_NONE);
        replica_unref(all[i]);
    }
    assert_int_equal(gate_count(&gate.failed_calls), 0);
    replicas_close(rs);
}

/* The log's folder is found, but its segment cannot be opened. */
REPLICAS_TEST(a_log_that_found_no_descriptor_at_the_start_is_opened_later)
{
    gate.fs.open = short_open;
    gate.fs.sync_dir = short_sync_dir;
    atomic_store(&none_left, false);
    struct partition_config config = config_alone();
    struct replicas *rs = replicas_start();
    struct replica *r = lead_alone(rs, 0, &config);
    (void)produce(rs, r);
    replica_unref(r);
    replicas_close(rs);

    only_segments = true;
    atomic_store(&none_left, true);
    rs = replicas_start();
    struct partition_state s = led_by(ME, 1, 1, 1);
    assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, 0, &s, &config),
                     ERR_REPLICA_NOT_AVAILABLE);
    atomic_store(&none_left, false);
    only_segments = false;
    r = lead_alone(rs, 0, &config);
    assert_int_equal(end_of(r), 1);
    replica_unref(r);
    replicas_close(rs);
}

/* --- A shortage in the middle of a change of the log's files --- */

constexpr int RECORDS = 6;
constexpr int COMMITTED = 2;

static enum error_code take_role(struct replicas *rs, int32_t leader, int32_t epoch)
{
    struct partition_config config = config_alone();
    config.log.segment_bytes = 200; /* two records */
    struct partition_state state = led_by(leader, epoch, epoch, 2);
    return replicas_apply(rs, SLICE("t"), topic_t, 0, &state, &config);
}

/* The node was the leader, and has records that no follower has. Now it follows. */
static struct replica *former_leader(struct replicas *rs)
{
    struct partition_append_result out;
    assert_int_equal(take_role(rs, ME, 1), ERR_NONE);
    struct replica *r = replicas_find(rs, topic_t, 0);
    for (int i = 0; i < RECORDS; i++)
        assert_int_equal(produce_as(rs, r, 1, &out), ERR_NONE);
    follower_at(rs, r, 2, COMMITTED);
    AWAIT(watermark_of(r) == COMMITTED);
    assert_int_equal(take_role(rs, 2, 2), ERR_NONE);
    return r;
}

static const struct {
    struct fetched answer;
    int64_t end; /* afterwards */
} CUTS[] = {
    {{.leader_epoch = 2, .diverging_epoch = 1, .diverging_end_offset = 3}, 3},
    {{.error_code = ERR_OFFSET_OUT_OF_RANGE,
      .leader_epoch = 2,
      .high_watermark = 50,
      .log_start_offset = 40,
      .diverging_epoch = -1,
      .diverging_end_offset = -1},
     40},
};

/* Gives the replica the leader's answer. Returns true if its log has the right end then. */
static bool is_cut(struct replicas *rs, struct replica *r, size_t cut)
{
    bool pending;
    enum error_code err = replica_fetched(rs, r, &CUTS[cut].answer, &pending);
    return err != ERR_KAFKA_STORAGE_ERROR && end_of(r) == CUTS[cut].end;
}

/* Returns true if an operation failed. */
static bool cut_with_a_shortage(size_t cut, int at, int error)
{
    struct replicas *rs = start_on_two();
    struct replica *r = former_leader(rs);
    fail_once_at(at, error);
    bool done = is_cut(rs, r, cut);
    bool failed = fail_once_end();
    AWAIT(done || (take_role(rs, 2, 2) == ERR_NONE && is_cut(rs, r, cut)));
    replica_unref(r);
    replicas_close(rs);
    rs = start_on_two();
    r = replicas_find(rs, topic_t, 0);
    assert_int_equal(end_of(r), CUTS[cut].end);
    replica_unref(r);
    replicas_close(rs);
    empty_folders();
    return failed;
}

/* A sync that fails is final, whatever its error. Only opening the folder for it may fail here. */
static int sync_dir_needs_a_descriptor(void *arg, const char *path)
{
    (void)arg, (void)path;
    return fail_step(FAIL_OPENS);
}

REPLICAS_TEST(a_truncation_that_a_shortage_interrupted_is_finished_without_a_restart)
{
    folder_in_memory();
    fail_once_over(&gate.fs);
    gate.fs.sync = fail_once.below.sync;
    gate.fs.sync_dir = sync_dir_needs_a_descriptor;
    fail_once.alone = true;
    fail_once.thread = pthread_self();
    for (size_t cut = 0; cut < ARRAY_COUNT(CUTS); cut++) {
        for (int i = 0; i < 2; i++) {
            int at = 0;
            while (cut_with_a_shortage(cut, at, i == 0 ? -EMFILE : -ENOSPC))
                at++;
            assert_true(at > 1);
        }
    }
    assert_true(gate_count(&gate.failed_calls) > 0);
}

static void fail_half_way(struct replica *r, int err)
{
    mutex_lock(&r->lock);
    (void)log_half_done(partition_log(r->partition), "test", err);
    replica_offline(ENTRY(r), "test");
    mutex_unlock(&r->lock);
    AWAIT(end_of(r) < 0);
}

/* The checkpoint on disk still has the old cleaned offset, so the log needs its note. */
REPLICAS_TEST(a_log_that_is_opened_again_after_a_cut_still_notes_its_cleaned_offset)
{
    char path[FS_PATH_MAX];
    int64_t noted;
    checkpoint_ms = 3600000;
    struct replicas *rs = start_on_two();
    struct replica *r = former_leader(rs);
    mutex_lock(&r->lock);
    struct log *log = partition_log(r->partition);
    assert_int_equal(log_restore(log, 0, log_end_offset(log)), ERR_NONE);
    truncate_replica(r, 3);
    snprintf(path, sizeof(path), "%s", log->dir);
    mutex_unlock(&r->lock);
    fail_half_way(r, -EMFILE);
    AWAIT(take_role(rs, 2, 2) == ERR_NONE && end_of(r) == 3);
    assert_int_equal(log_read_number(&fs_real, path, LOG_CLEANED_FILE, -1, &noted), 0);
    replica_unref(r);
    replicas_close(rs);
    empty_folders();
    assert_int_equal(noted, 3);
}

/* It has forgotten its ISR proposals, which the controller may still accept. */
REPLICAS_TEST(a_leader_whose_log_was_opened_again_needs_a_new_epoch)
{
    struct replicas *rs = replicas_start();
    assert_int_equal(take_role(rs, ME, 1), ERR_NONE);
    struct replica *r = replicas_find(rs, topic_t, 0);
    (void)produce(rs, r);
    fail_half_way(r, -EMFILE);
    assert_int_equal(take_role(rs, ME, 1), ERR_KAFKA_STORAGE_ERROR);
    assert_int_equal(take_role(rs, ME, 2), ERR_NONE);
    assert_int_equal(end_of(r), 1);
    fail_half_way(r, -EIO); /* this is no shortage */
    assert_int_equal(take_role(rs, ME, 3), ERR_KAFKA_STORAGE_ERROR);
    replica_unref(r);
    replicas_close(rs);
}
