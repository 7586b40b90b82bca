/* A start with many logs: its threads, its progress, and its cancellation. */
#include <fcntl.h>

#include "loading_fixture.h"
#include "replication/replicas/recovering.h"

static void count_one(void *arg, struct replica *r)
{
    mutex_lock(&r->lock);
    if (r->partition != nullptr)
        *(int *)arg += (int)log_end_offset(partition_log(r->partition));
    mutex_unlock(&r->lock);
}

static void make_partitions(int count)
{
    struct replicas *rs = replicas_start();
    struct partition_config config = {
        .log = log_config_default(), .min_insync_replicas = 1, .replica_lag_time_max_ms = 600000};
    struct partition_state leader = led_by(ME, 1, 1, 1);
    for (int i = 0; i < count; i++) {
        struct partition_append_result out;
        assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, i, &leader, &config), ERR_NONE);
        struct replica *r = replicas_find(rs, topic_t, i);
        assert_int_equal(produce_as(rs, r, 1, &out), ERR_NONE);
        replica_unref(r);
    }
    replicas_close(rs);
}

/* Blocks the opening of a log until three logs are being opened. */
static int open_together(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    if (strstr(path, ".log") != nullptr) {
        gate_note(&gate.flushed_calls);
        gate_await(&gate.flushed_calls, 3);
    }
    return gate_open(arg, path, mode, file);
}

/* Raises the number of threads during loading, as the arrival of the metadata may do. */
static int one_thread_then_three(void *arg)
{
    int *asked = arg;
    return ++*asked < 3 ? 1 : 3;
}

REPLICAS_TEST(more_threads_load_once_it_is_known_that_they_may)
{
    make_partitions(5);
    gate.fs.open = open_together;
    const char *dirs[] = {test_folder};
    int asked = 0;
    struct replicas_options options = {
        .node_id = ME,
        .log_dirs = dirs,
        .log_dirs_count = 1,
        .flush_threads = 1,
        .callbacks = {.arg = &asked, .recovery_threads = one_thread_then_three}};
    struct replicas *rs;
    assert_int_equal(replicas_open(&options, &gate.fs, &rs), ERR_NONE);
    assert_true(replicas_load(rs));
    replicas_close(rs);
}

REPLICAS_TEST(many_partitions_are_loaded_side_by_side)
{
    make_partitions(40);
    for (int clean = 1; clean >= 0; clean--) {
        if (!clean)
            assert_int_equal(unlink(in_folder(".kafka_cleanshutdown")), 0);
        struct replicas *rs = replicas_start();
        int records = 0;
        replicas_each(rs, count_one, &records);
        assert_int_equal(records, 40);
        replicas_close(rs);
    }
}

/* The thread that opens the first file of partition 2 blocks. */
static struct {
    sem_t reached, go_on;
    struct replicas *rs;
    pthread_t thread;
    bool all;
    char log[600]; /* the file that receives the log lines */
    int stderr_fd;
} slow;

static int slow_open(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    if (strstr(path, "/t-2/partition.metadata") != nullptr) {
        sem_post(&slow.reached);
        sem_wait(&slow.go_on);
        sem_post(&slow.go_on); /* later opens do not block */
    }
    return gate_open(arg, path, mode, file);
}

static void *slow_run(void *arg)
{
    (void)arg;
    thread_set_role(&BACKGROUND);
    slow.all = replicas_load(slow.rs);
    return nullptr;
}

/* Begins a start and returns when it has loaded two of the four partitions. */
static void slow_again(void)
{
    const char *dirs[] = {test_folder};
    struct replicas_options options = {.node_id = ME,
                                       .log_dirs = dirs,
                                       .log_dirs_count = 1,
                                       .flush_threads = 1,
                                       .recovery_threads = 1,
                                       .progress_ms = 1,
                                       .checkpoint_interval_ms = 1,
                                       .retention_check_interval_ms = 3600000};
    sem_init(&slow.reached, 0, 0);
    sem_init(&slow.go_on, 0, 0);
    gate.fs.open = slow_open;
    assert_int_equal(replicas_open(&options, &gate.fs, &slow.rs), ERR_NONE);
    assert_int_equal(pthread_create(&slow.thread, nullptr, slow_run, nullptr), 0);
    sem_wait(&slow.reached);
}

/* Like slow_again(), but first creates the partitions, with one batch each and a clean stop. */
static void slow_start(void)
{
    make_partitions(4);
    slow_again();
}

static void slow_end(void)
{
    sem_post(&slow.go_on);
    pthread_join(slow.thread, nullptr);
}

/* Redirects the log lines to a file. */
static void lines_catch(void)
{
    snprintf(slow.log, sizeof(slow.log), "%s", in_folder("lines"));
    int fd = open(slow.log, O_CREAT | O_WRONLY | O_APPEND | O_CLOEXEC, 0644);
    slow.stderr_fd = dup(STDERR_FILENO);
    assert_true(fd >= 0 && slow.stderr_fd >= 0 && dup2(fd, STDERR_FILENO) >= 0);
    close(fd);
    log_set_level(LOG_LEVEL_INFO);
}

static void lines_release(void)
{
    log_set_level(LOG_LEVEL_OFF);
    dup2(slow.stderr_fd, STDERR_FILENO);
    close(slow.stderr_fd);
}

static int records_of(struct replicas *rs)
{
    int records = 0;
    replicas_each(rs, count_one, &records);
    return records;
}

REPLICAS_TEST(no_replica_is_found_before_all_are_loaded)
{
    slow_start();
    assert_false(replicas_loaded(slow.rs));
    assert_int_equal(records_of(slow.rs), 0);
    assert_null(replicas_find(slow.rs, topic_t, 0));
    assert_int_equal(replicas_move(slow.rs, topic_t, 0, 0), ERR_REPLICA_NOT_AVAILABLE);
    slow_end();
    assert_true(slow.all && replicas_loaded(slow.rs));
    assert_int_equal(records_of(slow.rs), 4);
    replicas_close(slow.rs);
}

REPLICAS_TEST(a_canceled_start_leaves_all_as_it_was)
{
    slow_start();
    assert_false(exists(".kafka_cleanshutdown")); /* a crash now must not look clean */
    replicas_set_broker_epoch(slow.rs, 77);       /* the broker registered with this data */
    replicas_cancel_load(slow.rs);
    slow_end();
    assert_false(slow.all);
    assert_int_equal(replicas_logs_left(slow.rs), 2); /* including the one being opened */
    replicas_close(slow.rs);
    gate.fs.open = gate_open;
    struct replicas *rs = replicas_start();
    assert_int_equal(replicas_clean_epoch(rs), 77);
    assert_int_equal(records_of(rs), 4);
    replicas_close(rs);

    /* A canceled start after a crash leaves no marker. Records that may be unflushed are checked
     * again. */
    assert_int_equal(unlink(in_folder(".kafka_cleanshutdown")), 0);
    gate.fs.open = slow_open;
    slow_again();
    replicas_cancel_load(slow.rs);
    slow_end();
    replicas_close(slow.rs);
    assert_false(exists(".kafka_cleanshutdown"));
}

REPLICAS_TEST(a_long_start_tells_how_far_it_is)
{
    assert_int_equal(loading_seconds_left(10000, 1, 4), 30);
    assert_int_equal(loading_seconds_left(10000, 3, 4), 3);
    assert_int_equal(loading_seconds_left(10000, 4, 4), 0);
    assert_int_equal(loading_seconds_left(86400000, 19999, 20000), 4);
    char *text = nullptr;
    lines_catch();
    slow_start();
    do {
        free(text);
        assert_int_equal(fs_read_text(&fs_real, slow.log, &text, 1 << 20), 0);
    } while (strstr(text, "loading logs done=2 ") == nullptr); /* a line with done=1 may be first */
    slow_end();
    lines_release();
    assert_non_null(strstr(text, " INFO loading: loading logs done=2 of=4 seconds_left="));
    free(text);
    replicas_close(slow.rs);
}
