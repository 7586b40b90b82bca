/* Two log folders, one of which fails. */
#include "replicas_fixture.h"
#include "tests/unit/await.h"

#include "replication/replicas/replicas_internal.h"

constexpr int PARTITIONS = 4;

static atomic_bool dead; /* the second folder has failed */

static bool in_dead_folder(const char *path)
{
    return atomic_load(&dead) && strncmp(path, folders[1], strlen(folders[1])) == 0;
}

static int dying_open(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    *file = FS_FILE_NONE;
    return in_dead_folder(path) ? -EIO : gate_open(arg, path, mode, file);
}

static int dying_list(void *arg, const char *path, int (*each)(void *each_arg, const char *name),
                      void *each_arg)
{
    return in_dead_folder(path) ? -EIO : fs_real.list(arg, path, each, each_arg);
}

static struct replicas *start_mortal(void)
{
    gate.fs.open = dying_open;
    gate.fs.list = dying_list;
    return start_on_two();
}

static enum error_code apply_to(struct replicas *rs, int32_t index, struct partition_state state)
{
    struct partition_config config = {
        .log = log_config_default(), .min_insync_replicas = 1, .replica_lag_time_max_ms = 600000};
    return replicas_apply(rs, SLICE("t"), topic_t, index, &state, &config);
}

static bool is_online(struct replicas *rs, int32_t index)
{
    struct replica *r = replicas_find(rs, topic_t, index);
    if (r == nullptr)
        return false;
    mutex_lock(&r->lock);
    bool online = r->partition != nullptr;
    mutex_unlock(&r->lock);
    replica_unref(r);
    return online;
}

REPLICAS_TEST(idle_replicas_of_a_dead_folder_go_offline_and_no_others)
{
    atomic_store(&dead, false);
    struct replicas *rs = start_mortal();
    bool lost[PARTITIONS];
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_int_equal(apply_to(rs, i, led_by(ME, 1, 1, 2)), ERR_NONE);
        lost[i] = dir_of(rs, i) == 1;
    }
    atomic_store(&dead, true);
    gate_await(&gate.failed_calls, PARTITIONS / 2);
    assert_true(replicas_dir_failed(rs, 1));
    assert_false(replicas_dir_failed(rs, 0));
    for (int32_t i = 0; i < PARTITIONS; i++)
        assert_int_equal(is_online(rs, i), !lost[i]);
    for (int32_t i = PARTITIONS; i < 2 * PARTITIONS; i++) {
        assert_int_equal(apply_to(rs, i, led_by(ME, 0, 0, 2)), ERR_NONE);
        assert_int_equal(dir_of(rs, i), 0);
    }
    replicas_close(rs);

    /* After a restart without that folder, its replicas are not recreated in the other one. */
    rs = start_mortal();
    assert_int_equal(replicas_clean_epoch(rs), -1);
    for (int32_t i = 0; i < PARTITIONS; i++)
        if (lost[i]) {
            assert_int_equal(apply_to(rs, i, led_by(ME, 2, 2, 2)), ERR_KAFKA_STORAGE_ERROR);
            assert_false(is_online(rs, i));
            struct partition_state out = led_by(2, 3, 3, 1);
            out.isr[0] = 2; /* this replica has left the ISR */
            assert_int_equal(apply_to(rs, i, out), ERR_NONE);
            assert_int_equal(dir_of(rs, i), 0);
        }
    replicas_close(rs);
    empty_folders();
}

REPLICAS_TEST(a_single_failure_leaves_the_folder)
{
    atomic_store(&dead, false);
    struct replicas *rs = start_mortal();
    assert_int_equal(apply_to(rs, 0, led_by(ME, 1, 1, 2)), ERR_NONE);
    assert_int_equal(apply_to(rs, 1, led_by(ME, 1, 1, 2)), ERR_NONE);
    struct replica *r = replicas_find(rs, topic_t, 0);
    pthread_mutex_lock(&gate.lock);
    gate.error = -EIO;
    pthread_mutex_unlock(&gate.lock);
    struct partition_append_result out;
    assert_int_equal(produce_as(rs, r, 1, &out), ERR_NONE);
    gate_await(&gate.failed_calls, 1);
    replica_unref(r);
    AWAIT(!atomic_load(&rs->dirs[0].suspect) && !atomic_load(&rs->dirs[1].suspect));
    assert_true(is_online(rs, 1));
    assert_false(replicas_dir_failed(rs, 0));
    assert_false(replicas_dir_failed(rs, 1));
    replicas_close(rs);
    empty_folders();
}
