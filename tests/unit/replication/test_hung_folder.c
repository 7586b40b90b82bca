/* The disk of one log folder hangs, or denies access. Whatever does not need it goes on. A test
 * that waits for the disk by mistake is ended by an alarm. */
#include <sys/stat.h>

#include "replicas_fixture.h"
#include "tests/unit/await.h"

#include "proto/base/clock.h"
#include "proto/base/troubles.h"
#include "replication/log/log_internal.h"
#include "replication/replicas/purges.h"
#include "replication/replicas/reads/reads.h"
#include "replication/replicas/recovering.h"
#include "replication/replicas/replicas_internal.h"

constexpr int HARMED = 0; /* even partitions are in this folder, odd ones in the other */
constexpr int LARGE = 100000;

static struct replicas_options options;
static const char *dirs[] = {folders[0], folders[1]};
static atomic_int denial, roles_due;
static atomic_bool frees_hang, a_free_hangs;

static bool is_harmed(const char *path)
{
    return strncmp(path, folders[HARMED], strlen(folders[HARMED])) == 0;
}

static int harmed_open(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    int rc = is_harmed(path) && mode != FS_READ ? denial : 0;
    *file = FS_FILE_NONE;
    if (rc != 0 || (rc = gate_open(arg, path, mode, file)) != 0)
        return rc;
    pthread_mutex_lock(&gate.lock);
    gate.held[file->fd] &= is_harmed(path);
    pthread_mutex_unlock(&gate.lock);
    return 0;
}

static int harmed_rename(void *arg, const char *from, const char *to)
{
    int rc = is_harmed(from) ? denial : 0;
    return rc != 0 ? rc : fs_real.rename(arg, from, to);
}

static void harmed_close(void *arg, struct fs_file file)
{
    struct stat st;
    if (frees_hang && fstat(file.fd, &st) == 0 && st.st_nlink == 0 && st.st_size >= LARGE) {
        a_free_hangs = true;
        AWAIT(!frees_hang);
    }
    fs_real.close(arg, file);
}

static void on_roles_due(void *arg)
{
    (void)arg;
    roles_due++;
}

static int setup(void **state)
{
    int rc = replicas_setup(state);
    for (int i = 0; i < 2; i++) {
        snprintf(folders[i], sizeof(folders[i]), "%s/%c", test_folder, 'a' + i);
        assert_int_equal(fs_real.make_dir(nullptr, folders[i]), 0);
    }
    gate.fs.open = harmed_open;
    gate.fs.rename = harmed_rename;
    gate.fs.close = harmed_close;
    denial = roles_due = 0;
    a_free_hangs = false;
    options = (struct replicas_options){
        .node_id = ME,
        .log_dirs = dirs,
        .log_dirs_count = 2,
        .flush_threads = 1,
        .checkpoint_interval_ms = 20,
        .retention_check_interval_ms = 20,
        .cleaner = {.enabled = true, .backoff_ms = 5, .map_bytes_max = 1 << 20},
        .callbacks = {.propose_isr = on_propose,
                      .follower_flushed = on_flushed,
                      .replica_failed = on_failed}};
    options.callbacks.roles_due = on_roles_due;
    options.troubles = troubles_new(ME, clock_monotonic_ms);
    alarm(3 * WAIT_S);
    return rc;
}

static int teardown(void **state)
{
    troubles_free(options.troubles);
    empty_folders();
    return replicas_teardown(state);
}

static struct replicas *start(void)
{
    struct replicas *rs;
    assert_int_equal(replicas_open(&options, &gate.fs, &rs), ERR_NONE);
    assert_true(replicas_load(rs));
    return rs;
}

static struct partition_config keeping(void)
{
    struct partition_config config = config_alone();
    config.log.retention_ms = -1;
    config.log.segment_ms = INT64_MAX;
    config.log.file_delete_delay_ms = 0;
    return config;
}

/* The table's reference keeps the replica. */
static struct replica *leader(struct replicas *rs, int32_t index, struct partition_config config)
{
    struct replica *r = lead_alone(rs, index, &config);
    replica_unref(r);
    return r;
}

static enum error_code role(struct replicas *rs, int32_t leader_id, int32_t epoch)
{
    struct partition_config config = keeping();
    struct partition_state state = led_by(leader_id, epoch, epoch, leader_id);
    return replicas_apply(rs, SLICE("t"), topic_t, 0, &state, &config);
}

/* All records have the same key. Returns when this one is committed. */
static void commit(struct replicas *rs, struct replica *r, size_t size)
{
    static const char value[LARGE];
    struct batch_builder b;
    struct buffer bytes = {0};
    struct batch_header h;
    struct partition_append_result out;
    batch_builder_init(&b);
    batch_builder_append(&b, 1000, SLICE("k"), slice_of(value, size), SLICE_NULL, 0);
    assert_int_equal(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, &bytes), 0);
    batch_builder_deinit(&b);
    assert_int_equal(batch_header_decode(buffer_slice(&bytes), &h), 0);
    assert_int_equal(replica_append(rs, r, bytes.data, bytes.size, &h, -1, &out), ERR_NONE);
    buffer_deinit(&bytes);
    AWAIT(watermark_of(r) >= out.end_offset);
}

static bool exists(int dir, const char *name)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", folders[dir], name);
    return access(path, F_OK) == 0;
}

/* --- A disk that hangs --- */

#define KIT_TEST(name) TEST_WITH(name, setup, teardown)

KIT_TEST(the_other_folder_flushes_and_deletes_and_all_replicas_get_ticks)
{
    gate.of = "";
    struct replicas *rs = start();
    struct partition_config config = keeping();
    struct replica *hung = leader(rs, 0, config), *other = leader(rs, 1, config);
    int64_t log_start;
    gate_set(true);
    (void)produce(rs, hung);
    (void)leader(rs, 2, config);
    gate_await(&gate.waiting, 2); /* the flush, and a checkpoint */
    commit(rs, other, 10);
    assert_int_equal(replica_delete_records(rs, other, 1, &log_start), ERR_NONE);
    AWAIT(!exists(1, "t-1/00000000000000000000.log") &&
          !exists(1, "t-1/00000000000000000000.log.deleted"));
    struct partition_state with_follower = led_by(ME, 2, 2, 2);
    config.replica_lag_time_max_ms = 1000;
    assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, 0, &with_follower, &config), ERR_NONE);
    gate_await(&gate.proposals, 1);
    gate_set(false);
    replicas_close(rs);
}

KIT_TEST(appends_go_on_while_a_deleted_segment_is_freed)
{
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0, keeping()), *other = leader(rs, 1, keeping());
    int64_t log_start;
    commit(rs, r, LARGE);
    frees_hang = true;
    assert_int_equal(replica_delete_records(rs, r, 1, &log_start), ERR_NONE);
    AWAIT(a_free_hangs);
    commit(rs, other, 10);
    commit(rs, r, 10);
    frees_hang = false;
    replicas_close(rs);
}

KIT_TEST(a_network_thread_that_sent_a_deleted_segment_does_not_free_it)
{
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0, keeping());
    struct replica_read in = {.current_leader_epoch = -1,
                              .last_fetched_epoch = -1,
                              .at_least_one = true,
                              .bytes_max = 2 * LARGE,
                              .upto = READ_TO_LOG_END};
    struct partition_read out;
    int32_t better;
    int64_t log_start;
    commit(rs, r, LARGE);
    assert_int_equal(replica_read(r, &in, &out, &better), ERR_NONE);
    assert_int_equal(replica_delete_records(rs, r, 1, &log_start), ERR_NONE);
    AWAIT(((struct segment *)out.log.range.owner)->refs == 1);
    frees_hang = true;
    thread_set_role(&NET);
    out.log.range.release(out.log.range.owner);
    thread_set_role(nullptr);
    AWAIT(a_free_hangs);
    frees_hang = false;
    replicas_close(rs);
}

static struct replica *lead_with_a_swap_that_hangs(struct replicas *rs)
{
    struct partition_config config = keeping();
    config.log.compact_enabled = true;
    config.log.segment_bytes = 5 * LARGE / 2;
    struct replica *r = leader(rs, 0, config);
    gate_set(true);
    for (int i = 0; i < 3; i++)
        commit(rs, r, LARGE);
    gate_await(&gate.waiting, 1);
    return r;
}

KIT_TEST(a_log_commits_during_the_swap_of_its_compaction)
{
    gate.of = COMPACT_SWAP_FILE ".tmp";
    struct replicas *rs = start();
    struct replica *r = lead_with_a_swap_that_hangs(rs);
    commit(rs, r, 10);
    frees_hang = true;
    gate_set(false);
    AWAIT(a_free_hangs);
    commit(rs, r, 10);
    assert_true(replica_view(r).size_bytes < 3 * LARGE);
    frees_hang = false;
    replicas_close(rs);
}

KIT_TEST(a_replica_that_is_removed_during_a_swap_keeps_its_name_until_the_end)
{
    gate.of = COMPACT_SWAP_FILE ".tmp";
    options.role_wait_ms = 1;
    struct replicas *rs = start();
    (void)lead_with_a_swap_that_hangs(rs);
    replicas_remove(rs, topic_t, 0);
    assert_int_equal(role(rs, ME, 2), ERR_REPLICA_NOT_AVAILABLE);
    gate_set(false);
    AWAIT(!exists(HARMED, "t-0"));
    replicas_close(rs);
}

static void *cut_after_one_record(void *r)
{
    struct fetched answer = {.leader_epoch = 2, .diverging_epoch = 1, .diverging_end_offset = 1};
    bool flush_pending;
    CHECK(replica_fetched(nullptr, r, &answer, &flush_pending) == ERR_NONE);
    return nullptr;
}

static bool is_being_cut(struct replica *r)
{
    mutex_lock(&r->lock);
    bool hidden = loan_hides(CONTAINER_OF(r, struct replica_entry, base));
    mutex_unlock(&r->lock);
    return hidden;
}

KIT_TEST(a_role_comes_after_a_truncation_and_nobody_waits_for_it)
{
    options.role_wait_ms = 1;
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0, keeping());
    struct log_report report;
    pthread_t thread;
    commit(rs, r, 10);
    gate_set(true);
    (void)produce(rs, r);
    gate_await(&gate.waiting, 1);
    assert_int_equal(role(rs, 2, 2), ERR_NONE);
    assert_int_equal(pthread_create(&thread, nullptr, cut_after_one_record, r), 0);
    AWAIT(is_being_cut(r));
    assert_true(replicas_works(rs, topic_t, 0));
    assert_int_equal(role(rs, ME, 3), ERR_REPLICA_NOT_AVAILABLE);
    assert_false(replicas_report(rs, topic_t, 0, &report));
    gate_set(false);
    pthread_join(thread, nullptr);
    assert_int_equal(roles_due, 1);
    assert_int_equal(role(rs, ME, 3), ERR_NONE);
    assert_int_equal(end_of(r), 1);
    commit(rs, r, 10);
    replicas_close(rs);
}

KIT_TEST(a_replica_that_is_being_truncated_accepts_a_disk_move)
{
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0, keeping());
    pthread_t thread;
    commit(rs, r, 10);
    commit(rs, r, 10);
    assert_int_equal(role(rs, 2, 2), ERR_NONE);
    gate_set(true);
    assert_int_equal(pthread_create(&thread, nullptr, cut_after_one_record, r), 0);
    gate_await(&gate.waiting, 1);
    enum error_code err = replicas_move(rs, topic_t, 0, 1);
    struct replica_view view = replica_view(r);
    struct fetched answer = {.records = SLICE("a batch")};
    bool may_be_cut = replica_may_be_cut(r, &answer, (struct log_purges){0});
    gate_set(false);
    pthread_join(thread, nullptr);
    assert_int_equal(err, ERR_NONE);
    assert_true(view.moves && view.copy.dir == 1 && view.copy.lag == 2);
    assert_true(may_be_cut);
    AWAIT(replica_dir(r) == 1);
    assert_int_equal(end_of(r), 1);
    replicas_close(rs);
}

static void follow_with(struct replica *r, int64_t offset, int32_t epoch)
{
    struct buffer bytes = {0};
    bool flush_pending;
    build_batch(&bytes, (struct batch_spec){.records = 1, .value_size = 10, .timestamp = 1000});
    batch_set_offset_and_epoch(bytes.data, offset, epoch);
    struct fetched answer = {
        .leader_epoch = 2, .diverging_epoch = -1, .records = buffer_slice(&bytes)};
    assert_int_equal(replica_fetched(nullptr, r, &answer, &flush_pending), ERR_NONE);
    buffer_deinit(&bytes);
}

static _Atomic int64_t batch_bytes;
static atomic_int reads_begun, reads_allowed;

/* Holds up the mover's reads of two batches. It makes them without the replica's lock. */
static int64_t slow_read(void *arg, struct fs_file file, void *out, size_t size, int64_t position)
{
    if ((int64_t)size == 2 * batch_bytes && thread_has_role(&BACKGROUND) &&
        thread_brief_locks() == 0) {
        int number = ++reads_begun;
        AWAIT(reads_allowed >= number);
    }
    return fs_real.read(arg, file, out, size, position);
}

KIT_TEST(a_disk_move_keeps_no_record_that_was_replaced_during_its_read)
{
    gate.fs.read = slow_read;
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0, keeping());
    struct batch_header second;
    assert_int_equal(role(rs, 2, 2), ERR_NONE);
    follow_with(r, 0, 1);
    batch_bytes = replica_view(r).size_bytes;
    follow_with(r, 1, 1);
    assert_int_equal(replicas_move(rs, topic_t, 0, 1), ERR_NONE);
    AWAIT(reads_begun == 1);
    follow_with(r, 2, 1);
    follow_with(r, 3, 1);
    reads_allowed = 1;
    AWAIT(reads_begun == 2);
    (void)cut_after_one_record(r);
    for (int offset = 1; offset < 4; offset++)
        follow_with(r, offset, 2);
    reads_allowed = INT32_MAX;
    AWAIT(replica_dir(r) == 1);
    mutex_lock(&r->lock);
    int found = segment_header_at(log_active(partition_log(r->partition)), batch_bytes, &second);
    mutex_unlock(&r->lock);
    replicas_close(rs);
    assert_int_equal(found, 1);
    assert_int_equal(second.leader_epoch, 2);
}

KIT_TEST(an_append_does_not_sync_the_file_that_has_to_be_closed_for_it)
{
    options.open_files_max = 8;
    struct replicas *rs = start();
    struct partition_config config = keeping();
    config.write_caching = true;
    gate_set(true);
    for (int i = 0; i < 9; i++)
        commit(rs, leader(rs, i, config), 10);
    gate_await(&gate.waiting, 1); /* with the tenth log, the other folder could make the room */
    commit(rs, leader(rs, 9, config), 10);
    gate_set(false);
    replicas_close(rs);
}

/* --- A folder that denies access --- */

static bool trouble_is(int error)
{
    struct trouble_list list = {0};
    troubles_list(options.troubles, &list);
    bool is = list.all.count == 0 ? error == 0
                                  : strcmp(list.all.items[0].error, strerror(error)) == 0 &&
                                        is_harmed(list.all.items[0].where);
    vec_deinit(&list.all);
    return is;
}

KIT_TEST(a_folder_returns_with_its_records_when_it_can_be_written_again)
{
    static const int errors[] = {EACCES, EROFS};
    struct replicas *rs = start();
    struct replica *r = leader(rs, 0, keeping());
    (void)leader(rs, 1, keeping());
    (void)leader(rs, 2, keeping());
    for (int i = 0; i < 2; i++) {
        commit(rs, r, 10);
        denial = -errors[i];
        AWAIT(replicas_dir_failed(rs, HARMED) && !replicas_works(rs, topic_t, 0));
        AWAIT(trouble_is(errors[i]));
        assert_int_equal(role(rs, ME, 2 + i), ERR_KAFKA_STORAGE_ERROR);
        replicas_remove(rs, topic_t, 2);
        denial = 0;
        AWAIT(roles_due > i);
        assert_false(exists(HARMED, "t-2"));
        assert_int_equal(role(rs, ME, 2 + i), ERR_NONE);
        assert_int_equal(end_of(r), 1 + i);
        AWAIT(trouble_is(0));
    }
    replicas_close(rs);
}

KIT_TEST(a_log_whose_writes_were_lost_meanwhile_does_not_return)
{
    struct replicas *rs = start();
    struct partition_config config = keeping();
    config.write_caching = true;
    commit(rs, leader(rs, 0, config), 10);
    denial = -EROFS;
    gate_await(&gate.failed_calls, 1);
    denial = 0;
    AWAIT(roles_due > 0);
    gate_fail(-EIO);
    assert_int_equal(role(rs, ME, 2), ERR_KAFKA_STORAGE_ERROR);
    gate_fail(0);
    assert_int_equal(role(rs, ME, 3), ERR_KAFKA_STORAGE_ERROR);
    AWAIT(trouble_is(EIO));
    replicas_close(rs);
}

int main(void)
{
    setenv("MILLRACE_TEST_WAITS", "1", 1);
    return unit_run(nullptr, nullptr);
}
