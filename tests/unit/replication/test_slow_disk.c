/* A disk stalls for a while. Work that does not need the disk goes on. */
#include "replicas_fixture.h"
#include "replication/replicas/shelf.h"
#include "tests/unit/await.h"

static void produce_and_wait(struct replicas *rs, struct replica *r)
{
    struct parked w;
    int64_t end = produce(rs, r);
    if (park(&w, r, WAIT_HIGH_WATERMARK, end))
        assert_int_equal(unpark(&w), ERR_NONE);
}

static int64_t start_of(struct replica *r)
{
    mutex_lock(&r->lock);
    int64_t start = log_start_offset(partition_log(r->partition));
    mutex_unlock(&r->lock);
    return start;
}

REPLICAS_TEST(deleting_records_waits_for_the_disk_and_holds_nothing_up)
{
    checkpoint_ms = 3600000;
    gate.of = ".tmp";
    struct replicas *rs = replicas_start();
    struct partition_config config = config_alone();
    struct replica *a = lead_alone(rs, 0, &config), *b = lead_alone(rs, 1, &config);
    for (int i = 0; i < 3; i++)
        produce_and_wait(rs, a);
    gate_set(true);
    int64_t start;
    struct parked deleted;
    assert_int_equal(replica_delete_records(rs, a, 2, &start), ERR_NONE);
    assert_int_equal(start, 2);
    assert_true(park(&deleted, a, WAIT_LOW_WATERMARK, 2));
    gate_await(&gate.waiting, 1);
    produce_and_wait(rs, b);
    (void)produce(rs, a); /* the replica's lock is free */
    assert_false(is_woken(&deleted));
    gate_set(false);
    assert_int_equal(unpark(&deleted), ERR_NONE);
    replica_unref(a);
    replica_unref(b);
    replicas_close(rs);

    rs = replicas_start();
    a = replicas_find(rs, topic_t, 0);
    assert_int_equal(start_of(a), 2);
    replica_unref(a);
    replicas_close(rs);
}

/* Returns a leader whose flush is blocked until the gate opens. */
static struct replica *lead_with_a_flush_that_hangs(struct replicas *rs)
{
    struct partition_config config = config_alone();
    struct replica *r = lead_alone(rs, 0, &config);
    produce_and_wait(rs, r);
    gate_set(true);
    (void)produce(rs, r);
    gate_await(&gate.waiting, 1);
    return r;
}

static void assert_it_has_what_was_produced(int64_t end)
{
    struct replicas *rs = replicas_start();
    struct replica *r = replicas_find(rs, topic_t, 0);
    assert_non_null(r);
    assert_int_equal(end_of(r), end);
    replica_unref(r);
    replicas_close(rs);
}

REPLICAS_TEST(a_replica_that_comes_back_keeps_its_folder_from_the_former_one)
{
    struct replicas *rs = replicas_start();
    struct replica *former = lead_with_a_flush_that_hangs(rs);
    replicas_remove(rs, topic_t, 0);
    struct partition_config config = config_alone();
    struct replica *r = lead_alone(rs, 0, &config);
    assert_int_equal(end_of(r), 0);
    (void)produce(rs, r);
    gate_set(false);
    replica_unref(former);
    produce_and_wait(rs, r);
    produce_and_wait(rs, r);
    replica_unref(r);
    replicas_close(rs);
    assert_it_has_what_was_produced(3);
}

REPLICAS_TEST(a_new_topic_of_the_same_name_waits_for_nothing)
{
    struct replicas *rs = replicas_start();
    struct replica *former = lead_with_a_flush_that_hangs(rs);
    struct partition_config config = config_alone();
    struct partition_state s = led_by(ME, 1, 1, 1);
    const struct uuid next = {{8}};
    replicas_remove(rs, topic_t, 0);
    assert_int_equal(replicas_apply(rs, SLICE("t"), next, 0, &s, &config), ERR_NONE);
    gate_set(false);
    replica_unref(former);
    struct replica *r = replicas_find(rs, next, 0);
    produce_and_wait(rs, r);
    assert_int_equal(end_of(r), 1);
    replica_unref(r);
    replicas_close(rs);
}

static atomic_int refusals; /* how many more renames of folders fail */

static int refusing_rename(void *arg, const char *from, const char *to)
{
    if (strstr(to, "-delete") != nullptr && atomic_fetch_sub(&refusals, 1) > 0)
        return -ENOSPC;
    return fs_real.rename(arg, from, to);
}

static bool is_gone(struct replicas *rs)
{
    struct replica *r = replicas_find(rs, topic_t, 0);
    if (r != nullptr)
        replica_unref(r);
    return r == nullptr;
}

REPLICAS_TEST(a_folder_that_cannot_be_renamed_is_tried_again)
{
    gate.fs.rename = refusing_rename;
    struct replicas *rs = replicas_start();
    struct partition_config config = config_alone();
    struct replica *r = lead_alone(rs, 0, &config);
    produce_and_wait(rs, r);
    replica_unref(r);
    atomic_store(&refusals, INT32_MAX); /* a tick may try it, too */
    replicas_remove(rs, topic_t, 0);
    struct partition_state s = led_by(ME, 1, 1, 1);
    assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, 0, &s, &config),
                     ERR_REPLICA_NOT_AVAILABLE);
    atomic_store(&refusals, 0);
    AWAIT(is_gone(rs)); /* the background thread removes it */
    r = lead_alone(rs, 0, &config);
    assert_int_equal(end_of(r), 0);
    replica_unref(r);
    replicas_close(rs);
}

static bool has_recovery_point(const char *line)
{
    char path[FS_PATH_MAX], *text = nullptr;
    snprintf(path, sizeof(path), "%s/recovery-point-offset-checkpoint", test_folder);
    bool has = fs_read_text(&fs_real, path, &text, 1000) == 0 && strstr(text, line) != nullptr;
    free(text);
    return has;
}

REPLICAS_TEST(a_log_keeps_its_checkpoints_until_it_is_on_the_shelf)
{
    struct replicas *rs = replicas_start();
    struct partition_config config = config_alone();
    replica_unref(lead_with_a_flush_that_hangs(rs));
    shelf_put(rs, topic_t, 0);
    replica_unref(lead_alone(rs, 1, &config));
    AWAIT(has_recovery_point("t 1 "));
    bool kept = has_recovery_point("t 0 ");
    gate_set(false);
    AWAIT(!has_recovery_point("t 0 "));
    replicas_close(rs);
    assert_true(kept);
}

/* The kernel reports lost pages to one sync only. */
static int sync_failing_once(void *arg, struct fs_file file)
{
    int rc = gate_sync(arg, file);
    if (rc != 0)
        gate_fail(0);
    return rc;
}

REPLICAS_TEST(a_log_whose_last_flush_failed_is_not_whole_on_the_shelf)
{
    struct log_report report;
    gate.fs.sync = sync_failing_once;
    struct replicas *rs = replicas_start();
    replica_unref(lead_with_a_flush_that_hangs(rs));
    shelf_put(rs, topic_t, 0);
    gate_fail(-EIO);
    gate_set(false);
    AWAIT(is_gone(rs));
    int64_t bytes = shelf_report(rs, topic_t, 0, &report);
    replicas_close(rs);
    assert_true(bytes < 0);
}
