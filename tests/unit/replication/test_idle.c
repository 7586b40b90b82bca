/* Idle replicas: watches, ticks, and shutdown. */
#include "replicas_fixture.h"

#include "proto/base/clock.h"
#include "replication/log/log_internal.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/watch.h"

constexpr int CONSUMER = -1;
constexpr int LAG_MS = 600000; /* as in apply() */

/* A leader with one committed record, and a session. */
struct scene {
    struct replicas *rs;
    struct replica *r;
    struct watcher *watcher;
};

static void commit(struct scene *s, int64_t end)
{
    struct parked w;
    assert_true(park(&w, s->r, WAIT_HIGH_WATERMARK, end));
    follower_at(s->rs, s->r, 2, end);
    assert_int_equal(unpark(&w), ERR_NONE);
}

static struct scene scene_begin(void)
{
    struct scene s = {.rs = replicas_start(), .watcher = watcher_new()};
    s.r = lead(s.rs, 2);
    commit(&s, produce(s.rs, s.r));
    return s;
}

static void scene_end(struct scene *s)
{
    replica_unref(s->r);
    replicas_close(s->rs);
    watcher_close(s->watcher);
}

/* Sets a watch and makes it its own owner. */
static struct watch *watch_at(struct scene *s, int32_t replica, int64_t offset, int64_t watermark)
{
    struct partition_reader reader = {.fetch = {.replica = replica,
                                                .broker_epoch = 5,
                                                .leader_epoch = -1,
                                                .fetch_offset = offset,
                                                .last_fetched_epoch = -1},
                                      .high_watermark = watermark};
    struct watch *watch = replica_watch(s->r, s->watcher, &reader);
    if (watch != nullptr)
        watch_set_owner(watch, watch);
    return watch;
}

static void assert_fired_alone(struct scene *s, struct watch *watch)
{
    assert_non_null(watch);
    assert_ptr_equal(watcher_take(s->watcher), watch);
    assert_null(watcher_take(s->watcher));
    watch_end(watch);
}

static bool park_on(struct parked *parked, struct watcher *watcher)
{
    *parked = (struct parked){.w = {.watcher = watcher, .wake = on_wake}};
    sem_init(&parked->woken, 0, 0);
    return watcher_park(&parked->w);
}

REPLICAS_TEST(a_reader_that_lacks_something_gets_no_watch)
{
    struct scene s = scene_begin();
    assert_null(watch_at(&s, CONSUMER, 0, 1)); /* lacks a record */
    assert_null(watch_at(&s, CONSUMER, 1, 0)); /* lacks the high watermark */
    assert_null(watch_at(&s, CONSUMER, 2, 1)); /* must get an error */
    follower_at(s.rs, s.r, 3, 1);
    assert_null(watch_at(&s, 3, 1, 1)); /* is not in the ISR yet */
    produce(s.rs, s.r);
    assert_null(watch_at(&s, 2, 1, 1)); /* lacks a record that came after its read */
    assert_null(watch_at(&s, 2, 2, 1)); /* the leader has not noted this position */
    scene_end(&s);
}

REPLICAS_TEST(an_append_fires_for_followers_and_a_commit_for_consumers)
{
    struct scene s = scene_begin();
    struct watch *follower = watch_at(&s, 2, 1, 1), *consumer = watch_at(&s, CONSUMER, 1, 1);
    struct parked request, late;
    assert_true(park_on(&request, s.watcher));
    int64_t end = produce(s.rs, s.r);
    assert_int_equal(unpark(&request), ERR_NONE);
    assert_false(park_on(&late, s.watcher));
    assert_fired_alone(&s, follower);
    commit(&s, end);
    assert_fired_alone(&s, consumer);
    scene_end(&s);
}

REPLICAS_TEST(whatever_changes_a_read_fires_the_watch)
{
    struct scene s = scene_begin();
    struct watch *watch = watch_at(&s, 2, 1, 1);
    assert_int_equal(apply(s.rs, led_by(ME, 1, 1, 2)), ERR_NONE); /* nothing changes */
    assert_null(watcher_take(s.watcher));
    assert_int_equal(apply(s.rs, led_by(ME, 1, 2, 3)), ERR_NONE);
    assert_fired_alone(&s, watch);
    watch = watch_at(&s, 2, 1, 1);
    follower_at(s.rs, s.r, 2, 0); /* a late request of an earlier session */
    assert_fired_alone(&s, watch);
    watch = watch_at(&s, CONSUMER, 1, 1);
    assert_int_equal(apply(s.rs, led_by(ME, 2, 3, 3)), ERR_NONE);
    assert_fired_alone(&s, watch);
    watch = watch_at(&s, CONSUMER, 1, 1);
    assert_int_equal(replica_delete_records(s.rs, s.r, 1, &(int64_t){0}), ERR_NONE);
    assert_fired_alone(&s, watch);
    scene_end(&s);
}

REPLICAS_TEST(a_removal_fires_the_watch_and_frees_those_that_ended)
{
    struct scene s = scene_begin();
    struct watch *watch = watch_at(&s, CONSUMER, 1, 1);
    for (int i = 0; i < 10; i++)
        watch_end(watch_at(&s, CONSUMER, 1, 1));
    replicas_remove(s.rs, topic_t, 0);
    assert_fired_alone(&s, watch);
    scene_end(&s);
}

static bool shrinks_at(struct replica *r, int64_t now_ms)
{
    struct partition_effects fx = {0};
    mutex_lock(&r->lock);
    partition_tick(r->partition, now_ms, &fx);
    mutex_unlock(&r->lock);
    return fx.propose;
}

static void check_lag_counts_from_last_request(bool forgotten)
{
    struct scene s = scene_begin();
    struct watch *watch = watch_at(&s, 2, 1, 1);
    int64_t heard_ms = clock_monotonic_ms() + 10 * LAG_MS;
    watcher_heard(s.watcher, heard_ms);
    if (forgotten) {
        watch_end(watch);
        watcher_heard(s.watcher, heard_ms + LAG_MS); /* this request is for other partitions */
    }
    produce(s.rs, s.r);
    assert_false(shrinks_at(s.r, heard_ms + LAG_MS));
    assert_true(shrinks_at(s.r, heard_ms + LAG_MS + 1));
    watch_end(forgotten ? nullptr : watch);
    scene_end(&s);
}

REPLICAS_TEST(an_idle_follower_lags_from_the_last_request_of_its_session)
{
    check_lag_counts_from_last_request(false);
}

REPLICAS_TEST(requests_count_only_while_the_partition_is_in_the_session)
{
    check_lag_counts_from_last_request(true);
}

static bool is_busy(struct replica *r)
{
    mutex_lock(&r->lock);
    bool busy = ENTRY(r)->busy;
    mutex_unlock(&r->lock);
    return busy;
}

REPLICAS_TEST(ticks_end_with_the_work_and_return_with_a_record)
{
    struct scene s = scene_begin();
    struct partition_state same = led_by(ME, 1, 1, 2);
    struct partition_config config = {.log = log_config_default(), .replica_lag_time_max_ms = 1};
    assert_int_equal(replicas_apply(s.rs, SLICE("t"), topic_t, 0, &same, &config), ERR_NONE);
    for (int i = 0; is_busy(s.r); i++) {
        assert_true(i < WAIT_S * 100);
        usleep(10000);
    }
    assert_int_equal(gate_count(&gate.proposals), 0);
    produce(s.rs, s.r);
    gate_await(&gate.proposals, 1); /* the follower does not fetch the record */
    scene_end(&s);
}

/* Otherwise the start after a crash would take the missing segment for damage. */
REPLICAS_TEST(an_expired_segment_keeps_its_file_until_the_checkpoints_know)
{
    checkpoint_ms = 1000;
    struct partition_config config = config_alone();
    config.log.file_delete_delay_ms = 0;
    struct replicas *rs = replicas_start();
    struct replica *r = lead_alone(rs, 0, &config);
    struct parked w;
    if (park(&w, r, WAIT_HIGH_WATERMARK, produce(rs, r)))
        assert_int_equal(unpark(&w), ERR_NONE);
    mutex_lock(&r->lock);
    struct log *log = partition_log(r->partition);
    assert_int_equal(log_apply_retention(log, clock_wall_ms(), 1), 1);
    ENTRY(r)->start_unnoted = true; /* as the keeper does; an older checkpoint may be under way */
    replica_changed(ENTRY(r));
    for (int i = 0; log->deleted.count > 0; i++) {
        mutex_unlock(&r->lock);
        assert_true(i < WAIT_S * 100);
        usleep(10000);
        mutex_lock(&r->lock);
    }
    int64_t noted = ENTRY(r)->checkpointed.recovery_point;
    mutex_unlock(&r->lock);
    replica_unref(r);
    replicas_close(rs);
    assert_int_equal(noted, 1);
}

/* Starts, appends to `written` of 130 partitions, and stops. Returns how many syncs the stop
 * made. */
static int syncs_of_a_stop(int32_t written)
{
    struct partition_config config = config_alone();
    struct replicas *rs = replicas_start();
    for (int32_t i = 0; i < 130; i++) {
        struct replica *r = lead_alone(rs, i, &config);
        if (i < written)
            produce(rs, r);
        replica_unref(r);
    }
    int before = gate_count(&gate.syncs);
    replicas_close(rs);
    return gate_count(&gate.syncs) - before;
}

REPLICAS_TEST(a_stop_syncs_only_the_logs_that_have_changed)
{
    gate.of = ".timeindex";
    assert_int_equal(syncs_of_a_stop(20), 20);
    assert_int_equal(syncs_of_a_stop(0), 0);
    assert_int_equal(syncs_of_a_stop(3), 3);
}

REPLICAS_TEST(a_stop_without_time_keeps_the_records_and_is_not_clean)
{
    struct scene s = scene_begin();
    replicas_set_broker_epoch(s.rs, 7);
    s.rs->options.close_ms = -1;
    scene_end(&s);
    struct replicas *rs = replicas_start();
    struct replica *r = lead(rs, 2);
    assert_int_equal(replicas_clean_epoch(rs), -1);
    assert_int_equal(end_of(r), 1);
    replica_unref(r);
    replicas_close(rs);
}

/* Waits for several attempts to write the checkpoints. Returns how many expired segments still have
 * files. */
static size_t expired_after_failures(struct replica *r, int error)
{
    gate_fail(error);
    gate_await(&gate.syncs, gate_count(&gate.syncs) + 3);
    mutex_lock(&r->lock);
    size_t count = partition_log(r->partition)->deleted.count;
    mutex_unlock(&r->lock);
    return count;
}

REPLICAS_TEST(failed_checkpoints_keep_an_expired_segment_unless_the_disk_is_full)
{
    gate.of = "checkpoint-ids.tmp";
    gate_fail(-EMFILE);
    struct partition_config config = config_alone();
    config.log.file_delete_delay_ms = 0;
    struct replicas *rs = replicas_start();
    struct replica *r = lead_alone(rs, 0, &config);
    struct parked w;
    if (park(&w, r, WAIT_HIGH_WATERMARK, produce(rs, r)))
        assert_int_equal(unpark(&w), ERR_NONE);
    mutex_lock(&r->lock);
    assert_int_equal(log_apply_retention(partition_log(r->partition), clock_wall_ms(), 1), 1);
    replica_changed(ENTRY(r));
    mutex_unlock(&r->lock);
    size_t with_room = expired_after_failures(r, -EMFILE);
    size_t without = expired_after_failures(r, -ENOSPC);
    replica_unref(r);
    replicas_close(rs);
    assert_int_equal(with_room, 1);
    assert_int_equal(without, 0);
}
