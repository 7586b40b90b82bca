/*
 * How long a batch can wait for the disk before its own sync: for the running sync of its
 * partition, and for one sync of each partition that is already queued. If no request waits for the
 * batch, flush.ms applies.
 */
#include "replicas_fixture.h"

#include "replication/replicas/replicas_internal.h"

constexpr int64_t CENTURY_MS = INT64_C(100) * 365 * 24 * 3600 * 1000;

/* The partitions in the order in which their segments were synced. */
static struct {
    char of[FDS_MAX]; /* by descriptor */
    char order[16];
    int count;
} synced;

static int noting_open(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    int rc = gate_open(arg, path, mode, file);
    const char *folder = strstr(path, "/t-");
    if (rc == 0 && folder != nullptr)
        synced.of[file->fd] = folder[3];
    return rc;
}

/* Needs no lock, because there is only one flush thread. */
static int noting_sync(void *arg, struct fs_file file)
{
    if (gate.held[file.fd] && synced.count < (int)sizeof(synced.order) - 1)
        synced.order[synced.count++] = synced.of[file.fd];
    return gate_sync(arg, file);
}

static struct replicas *start_with_one_thread(void)
{
    const char *dirs[] = {test_folder};
    struct replicas_options options = {.node_id = ME,
                                       .log_dirs = dirs,
                                       .log_dirs_count = 1,
                                       .flush_threads = 1,
                                       .checkpoint_interval_ms = 3600000,
                                       .retention_check_interval_ms = 3600000};
    struct replicas *rs;
    memset(&synced, 0, sizeof(synced));
    gate.fs.open = noting_open;
    gate.fs.sync = noting_sync;
    assert_int_equal(replicas_open(&options, &gate.fs, &rs), ERR_NONE);
    assert_true(replicas_load(rs));
    return rs;
}

REPLICAS_TEST(a_busy_partition_holds_up_each_other_one_for_one_sync_at_most)
{
    struct replicas *rs = start_with_one_thread();
    struct partition_config config = config_alone();
    struct replica *busy = lead_alone(rs, 0, &config), *a = lead_alone(rs, 1, &config),
                   *b = lead_alone(rs, 2, &config);
    gate_set(true);
    produce(rs, busy);
    gate_await(&gate.waiting, 1);
    for (int i = 0; i < 100; i++)
        produce(rs, busy); /* `busy` asks for another flush before `a` and `b` do */
    produce(rs, a);
    produce(rs, b);
    produce(rs, busy);
    gate_set(false);
    gate_await(&gate.syncs, 4);
    replica_unref(busy);
    replica_unref(a);
    replica_unref(b);
    replicas_close(rs);
    assert_string_equal(synced.order, "0120");
}

REPLICAS_TEST(what_nobody_waits_for_is_on_disk_after_flush_ms_without_another_append)
{
    struct replicas *rs = start_with_one_thread();
    struct partition_config config = config_alone();
    config.write_caching = true;
    config.log.flush_ms = CENTURY_MS;
    struct replica *r = lead_alone(rs, 0, &config);
    int64_t end = produce(rs, r);
    assert_int_equal(watermark_of(r), end); /* the record is committed before its flush */
    mutex_lock(&r->lock);
    assert_false(flush_is_due(ENTRY(r)));
    ENTRY(r)->flushed_ms -= CENTURY_MS; /* makes the last flush look that old */
    mutex_unlock(&r->lock);
    assert_int_equal(gate_count(&gate.syncs), 0);
    gate_await(&gate.syncs, 1);
    replica_unref(r);
    replicas_close(rs);
}

static int flusher_count(void *count, const char *thread)
{
    char path[64], name[16] = "";
    snprintf(path, sizeof(path), "/proc/self/task/%s/comm", thread);
    FILE *f = fopen(path, "re");
    if (f == nullptr)
        return 0;
    *(int *)count += fgets(name, sizeof(name), f) != nullptr && strcmp(name, "flush\n") == 0;
    return fclose(f);
}

static int flushers(void)
{
    int count = 0;
    assert_int_equal(fs_real.list(nullptr, "/proc/self/task", flusher_count, &count), 0);
    return count;
}

REPLICAS_TEST(threads_start_as_they_are_needed_up_to_their_limit)
{
    struct replicas *rs = replicas_start();
    struct partition_config config = config_alone();
    struct replica *all[3];
    for (int i = 0; i < 3; i++)
        all[i] = lead_alone(rs, i, &config);
    assert_int_equal(flushers(), 1);
    gate_set(true);
    for (int i = 0; i < 3; i++) {
        produce(rs, all[i]);
        replica_unref(all[i]);
        gate_await(&gate.waiting, MIN(i + 1, 2));
    }
    gate_set(false);
    gate_await(&gate.syncs, 3);
    assert_int_equal(flushers(), 2);
    replicas_close(rs);
}
