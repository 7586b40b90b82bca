/* The process runs out of descriptors for a while. That must not count as a failed disk. */
#include "replicas_fixture.h"
#include "tests/unit/await.h"

#include "replication/replicas_internal.h"

#define PARTITIONS 3

static atomic_bool none_left;
static atomic_int refused;
static bool only_segments; /* other files can still be opened */

static int short_open(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    *file = FS_FILE_NONE;
    if (!atomic_load(&none_left) || (only_segments && strstr(path, "00.log") == NULL))
        return gate_open(arg, path, mode, file);
    atomic_fetch_add(&refused, 1);
    return -EMFILE;
}

static int short_sync_dir(void *arg, const char *path)
{
    return atomic_load(&none_left) && !only_segments ? -EMFILE : fs_real.sync_dir(arg, path);
}

static void without_descriptors_appends_are_refused_and_nothing_goes_offline(void **state)
{
    (void)state;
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
static void a_log_that_found_no_descriptor_at_the_start_is_opened_later(void **state)
{
    (void)state;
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        REPLICAS_TEST(a_log_that_found_no_descriptor_at_the_start_is_opened_later),
        REPLICAS_TEST(without_descriptors_appends_are_refused_and_nothing_goes_offline),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
