#include "replicas_fixture.h"
#include "replication/replicas/node_clock.h"
#include "tests/unit/await.h"

constexpr int UPDATES = 300;
constexpr int64_t DAY_MS = INT64_C(24) * 3600 * 1000;

/* --- Replacements for the clocks of proto/base/clock.h; tests can set the wall clock --- */

static _Atomic int64_t wall_ahead_ms;

static int64_t read_us(clockid_t id)
{
    struct timespec ts;
    clock_gettime(id, &ts);
    return (int64_t)ts.tv_sec * 1000000 + ts.tv_nsec / 1000;
}

int64_t clock_monotonic_ms(void)
{
    return read_us(CLOCK_MONOTONIC) / 1000;
}

int64_t clock_monotonic_us(void)
{
    return read_us(CLOCK_MONOTONIC);
}

int64_t clock_wall_ms(void)
{
    return read_us(CLOCK_REALTIME) / 1000 + atomic_load(&wall_ahead_ms);
}

/* As on a single node, which is its own majority. */
static struct age on_age(void *arg)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct node_clock clock;
    (void)arg;
    pthread_mutex_lock(&lock);
    int64_t now_ms = clock_monotonic_ms(), wall_ms = clock_wall_ms();
    node_clock_hear(&clock, (struct clock_vote){1, wall_ms}, now_ms, wall_ms);
    struct age age = node_clock_age(&clock, now_ms, wall_ms);
    pthread_mutex_unlock(&lock);
    return age;
}

/* --- Replicas with a cleaner --- */

static const struct cleaner_options EAGER = {
    .enabled = true, .backoff_ms = 5, .map_bytes_max = 1 << 20};

static struct replicas *start_with(const struct cleaner_options *cleaner)
{
    const char *dirs[] = {test_folder};
    struct replicas *rs;
    struct replicas_options options = {
        .node_id = ME,
        .log_dirs = dirs,
        .log_dirs_count = 1,
        .flush_threads = 1,
        .checkpoint_interval_ms = 20,
        .retention_check_interval_ms = 3600000,
        .cleaner = *cleaner,
        .callbacks = {.replica_failed = on_failed, .age = on_age},
    };
    assert_int_equal(replicas_open(&options, &gate.fs, &rs), ERR_NONE);
    assert_true(replicas_load(rs));
    return rs;
}

static struct replicas *start_with_cleaner(void)
{
    return start_with(&EAGER);
}

static struct replica *lead_compacted(struct replicas *rs, int32_t index, bool compact)
{
    struct partition_config config = {
        .log = log_config_default(), .min_insync_replicas = 1, .replica_lag_time_max_ms = 600000};
    config.log.segment_bytes = 2000;
    config.log.retention_ms = -1;
    config.log.compact_enabled = compact;
    config.log.min_cleanable_dirty_ratio = 0;
    config.log.delete_enabled = !compact;
    struct partition_state state = led_by(ME, 1, 1, 1);
    state.replicas_count = 1;
    assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, index, &state, &config), ERR_NONE);
    return replicas_find(rs, topic_t, index);
}

static void put(struct replicas *rs, struct replica *r, int key, struct slice value)
{
    struct batch_builder b;
    struct buffer bytes = {0};
    struct batch_header h;
    struct partition_append_result out;
    uint8_t text = (uint8_t)key;
    batch_builder_init(&b);
    batch_builder_append(&b, 1000, slice_of(&text, 1), value, SLICE_NULL, 0);
    assert_int_equal(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, &bytes), 0);
    batch_builder_deinit(&b);
    assert_int_equal(batch_header_decode(buffer_slice(&bytes), &h), 0);
    assert_int_equal(replica_append(rs, r, bytes.data, bytes.size, &h, 1, &out), ERR_NONE);
    buffer_deinit(&bytes);
}

static void update(struct replicas *rs, struct replica *r, int key)
{
    put(rs, r, key, SLICE("some value"));
}

static int64_t size_of(struct replica *r)
{
    mutex_lock(&r->lock);
    int64_t size = log_size_bytes(partition_log(r->partition));
    mutex_unlock(&r->lock);
    return size;
}

/* Returns true if all segments except the active one are compacted. */
static bool is_clean(struct replica *r)
{
    mutex_lock(&r->lock);
    const struct log *log = partition_log(r->partition);
    bool clean = log_cleaned_offset(log) == log_active(log)->base_offset;
    mutex_unlock(&r->lock);
    return clean;
}

static bool is_clean_soon(struct replica *r)
{
    for (int waited_ms = 0; !is_clean(r) && waited_ms < WAIT_S * 1000; waited_ms += 5)
        usleep(5000);
    return is_clean(r);
}

REPLICAS_TEST(dirty_logs_are_compacted_while_they_grow)
{
    struct replicas *rs = start_with_cleaner();
    struct replica *r = lead_compacted(rs, 0, true), *other = lead_compacted(rs, 1, false);
    for (int i = 0; i < UPDATES; i++) {
        update(rs, r, i % 5);
        update(rs, other, i % 5);
    }
    int64_t full = size_of(other);
    assert_true(is_clean_soon(r));
    assert_true(size_of(r) <= full / 4);
    assert_int_equal(size_of(other), full);
    assert_int_equal(end_of(r), UPDATES);
    replica_unref(r);
    replica_unref(other);
    replicas_close(rs);

    rs = start_with_cleaner(); /* the cleaned offset survives the restart */
    r = replicas_find(rs, topic_t, 0);
    assert_true(is_clean(r));
    replica_unref(r);
    replicas_close(rs);
}

static bool is_compacting(struct replica *r)
{
    mutex_lock(&r->lock);
    bool begun = partition_log(r->partition)->compaction != nullptr;
    mutex_unlock(&r->lock);
    return begun;
}

/* At this rate a round would take days, and with this backoff it would begin in an hour. */
REPLICAS_TEST(other_settings_count_at_once)
{
    struct cleaner_options slow = EAGER;
    slow.bytes_per_second = 1;
    slow.backoff_ms = 3600000;
    struct replicas *rs = start_with(&slow);
    struct replica *r = lead_compacted(rs, 0, true);
    for (int i = 0; i < UPDATES; i++)
        update(rs, r, i % 5);
    slow.backoff_ms = 5;
    replicas_set_cleaner(rs, &slow);
    AWAIT(is_compacting(r));
    assert_false(is_clean(r));
    replicas_set_cleaner(rs, &EAGER);
    assert_true(is_clean_soon(r));

    replicas_set_cleaner(rs, &slow);
    for (int i = 0; i < UPDATES; i++)
        update(rs, r, i % 5);
    replica_unref(r);
    replicas_close(rs); /* does not wait for the slow round */
}

REPLICAS_TEST(as_many_logs_are_compacted_at_once_as_there_are_threads)
{
    struct cleaner_options slow = {.enabled = true,
                                   .backoff_ms = 3600000,
                                   .threads = 2,
                                   .map_bytes_max = 8 << 20,
                                   .bytes_per_second = 1};
    struct replicas *rs = start_with(&slow);
    struct replica *r[3];
    for (int32_t index = 0; index < 3; index++) {
        r[index] = lead_compacted(rs, index, true);
        for (int i = 0; i < UPDATES; i++)
            update(rs, r[index], i % 5);
    }
    for (slow.backoff_ms = 5; slow.threads <= 3; slow.threads++) {
        replicas_set_cleaner(rs, &slow);
        AWAIT(is_compacting(r[0]) + is_compacting(r[1]) + is_compacting(r[2]) == slow.threads);
    }
    slow.bytes_per_second = 0;
    replicas_set_cleaner(rs, &slow);
    FOR_EACH (each, r, 3) {
        assert_true(is_clean_soon(*each));
        replica_unref(*each);
    }
    replicas_close(rs);
}

REPLICAS_TEST(a_topic_can_be_deleted_meanwhile)
{
    struct replicas *rs = start_with_cleaner();
    for (int round = 0; round < 10; round++) {
        struct replica *r = lead_compacted(rs, round, true);
        for (int i = 0; i < UPDATES; i++)
            update(rs, r, i % 5);
        replica_unref(r);
        replicas_remove(rs, topic_t, round);
    }
    replicas_close(rs);
    assert_int_equal(gate_count(&gate.failed_calls), 0);
}

static int64_t first_offset(struct replica *r)
{
    struct log_read_limits limits = {.end_offset = INT64_MAX, .bytes_max = 1, .at_least_one = true};
    struct log_read read;
    mutex_lock(&r->lock);
    assert_int_equal(log_read(partition_log(r->partition), 0, &limits, &read), ERR_NONE);
    mutex_unlock(&r->lock);
    read.range.release(read.range.owner);
    return read.first_offset;
}

REPLICAS_TEST(a_clock_that_jumps_drops_no_tombstone)
{
    struct replicas *rs = start_with_cleaner();
    struct replica *r = lead_compacted(rs, 0, true);
    put(rs, r, 9, SLICE_NULL); /* offset 0; it is kept for a day */
    for (int rounds = 0; rounds < 2; rounds++) {
        for (int i = 0; i < UPDATES; i++)
            update(rs, r, i % 5);
        assert_true(is_clean_soon(r));
        assert_int_equal(first_offset(r), 0);
        atomic_store(&wall_ahead_ms, 2 * DAY_MS);
    }
    replica_unref(r);
    replicas_close(rs);
    atomic_store(&wall_ahead_ms, 0);
}
