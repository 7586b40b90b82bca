/*
 * A node's log folders after one failed operation. Each row of the table below is a scenario. Each
 * of its operations fails once, and the next one works again. Then the process crashes and
 * restarts. All records that were acknowledged before must be there and be served.
 */
#include "fail_once.h"
#include "replicas_fixture.h"

#include "replication/replicas/replicas_internal.h"

constexpr int RECORDS = 4;
constexpr int PATIENCE_MS = 20;

struct node {
    struct replicas *rs; /* NULL: stopped */
    struct replica *r;
    int64_t counted; /* records that were acknowledged */
    int32_t epoch;
};

static struct partition_config small(void)
{
    struct partition_config config = config_alone();
    config.log.segment_bytes = 200; /* two records */
    config.log.retention_ms = -1;
    return config;
}

/* Makes this node the leader in a new epoch, alone in the ISR. */
static enum error_code lead_anew(struct node *n)
{
    struct partition_config config = small();
    n->epoch++;
    struct partition_state alone = led_by(ME, n->epoch, n->epoch, 1);
    return replicas_apply(n->rs, SLICE("t"), topic_t, 0, &alone, &config);
}

/* Returns false if the folders could not be opened or the partition could not be led. Checkpoints
 * are written only when the test asks for it. */
static bool node_start(struct node *n)
{
    const char *dirs[] = {folders[0], folders[1]};
    struct replicas_options options = {.node_id = ME,
                                       .log_dirs = dirs,
                                       .log_dirs_count = 2,
                                       .flush_threads = 1,
                                       .checkpoint_interval_ms = 3600000,
                                       .retention_check_interval_ms = 3600000,
                                       .callbacks = {.replica_failed = on_failed}};
    for (int i = 0; i < 2; i++) {
        snprintf(folders[i], sizeof(folders[i]), "%s/%c", test_folder, 'a' + i);
        assert_int_equal(fs_real.make_dir(nullptr, folders[i]), 0);
    }
    if (replicas_open(&options, &gate.fs, &n->rs) != ERR_NONE) {
        n->rs = nullptr;
        return false;
    }
    assert_true(replicas_load(n->rs));
    enum error_code err = lead_anew(n);
    n->r = replicas_find(n->rs, topic_t, 0);
    return err == ERR_NONE;
}

/* Appends one record. Returns true if it was acknowledged; otherwise it may be lost. After the
 * failure a flush may be retried much later, and this function does not wait for that. */
static bool produce_one(struct node *n)
{
    struct parked parked;
    struct partition_append_result out;
    if (produce_as(n->rs, n->r, -1, &out) != ERR_NONE)
        return false;
    bool known = !park(&parked, n->r, WAIT_HIGH_WATERMARK, out.end_offset);
    for (int ms = 0; !known && (ms < PATIENCE_MS || !atomic_load(&fail_once.failed)); ms++) {
        assert_true(ms < WAIT_S * 1000);
        usleep(1000);
        known = is_woken(&parked);
    }
    waiter_remove(&parked.w);
    if (known && parked.err == ERR_NONE)
        n->counted = out.end_offset;
    return known && parked.err == ERR_NONE;
}

/* --- Scenarios --- */

static void records_come(struct node *n)
{
    for (int i = 0; i < RECORDS && produce_one(n); i++)
        ;
}

static void checkpoints_are_written(struct node *n)
{
    (void)produce_one(n);
    checkpoints_write(n->rs);
    (void)produce_one(n);
    checkpoints_write(n->rs);
}

static void node_stop(struct node *n)
{
    replica_unref(n->r);
    replicas_close(n->rs);
    *n = (struct node){.counted = n->counted, .epoch = n->epoch};
}

static void it_stops_and_starts(struct node *n)
{
    node_stop(n);
    (void)node_start(n);
}

static void it_moves(struct node *n)
{
    struct replica_copy copy;
    bool moves = true;
    int to = 1 - replica_dir(n->r);
    if (replicas_move(n->rs, topic_t, 0, to) != ERR_NONE)
        return;
    for (int ms = 0; moves && !atomic_load(&fail_once.failed); ms++) {
        assert_true(ms < WAIT_S * 1000);
        usleep(1000);
        mutex_lock(&n->r->lock);
        moves = replica_find_copy(n->r, &copy);
        mutex_unlock(&n->r->lock);
    }
    (void)produce_one(n);
}

static void old_records_are_deleted(struct node *n)
{
    int64_t start;
    if (replica_delete_records(n->rs, n->r, 3, &start) == ERR_NONE)
        (void)produce_one(n);
}

static const struct {
    const char *name;
    void (*run)(struct node *n);
} PROTOCOLS[] = {
    {"records come", records_come},
    {"checkpoints are written", checkpoints_are_written},
    {"a stop and a start", it_stops_and_starts},
    {"a move to the other folder", it_moves},
    {"old records are deleted", old_records_are_deleted},
};

/* --- Rounds --- */

/* Simulates a crash: all writes fail while the node stops. */
static void die(struct node *n)
{
    fail_once.error = -EIO;
    fail_once.lasting = true;
    atomic_store(&fail_once.failed, true);
    if (n->rs != nullptr)
        node_stop(n);
    fail_once.lasting = false;
    (void)fail_once_end();
}

/* Reads all records. Returns the log end offset, or -1 if the replica is offline. */
static int64_t records_there(struct node *n)
{
    int64_t end = -1;
    mutex_lock(&n->r->lock);
    struct log *log = n->r->partition != nullptr ? partition_log(n->r->partition) : nullptr;
    if (log != nullptr) {
        end = log_end_offset(log);
        read_all(log, log_start_offset(log), 700);
    }
    mutex_unlock(&n->r->lock);
    return end;
}

static bool try(size_t protocol, int at, int error)
{
    struct node n = {0};
    assert_true(node_start(&n));
    for (int i = 0; i < RECORDS; i++)
        assert_true(produce_one(&n));
    checkpoints_write(n.rs);
    fail_once_at(at, error);
    PROTOCOLS[protocol].run(&n);
    bool failed = atomic_load(&fail_once.failed);
    die(&n);
    int64_t there = node_start(&n) ? records_there(&n) : -1;
    if (there < n.counted)
        fail_msg("%s, error %d at operation %d: %lld of %lld records", PROTOCOLS[protocol].name,
                 -error, at, (long long)there, (long long)n.counted);
    assert_true(produce_one(&n));
    node_stop(&n);
    empty_folders();
    return failed;
}

REPLICAS_TEST(one_failed_operation_loses_nothing_that_counted)
{
    folder_in_memory();
    fail_once_over(&gate.fs);
    for (size_t i = 0; i < ARRAY_COUNT(PROTOCOLS); i++)
        for (size_t k = 0; k < ARRAY_COUNT(FAIL_ERRORS); k++) {
            int at = 0;
            while (try(i, at, FAIL_ERRORS[k]))
                at++;
            assert_true(at > 1);
        }
}
