/* Scrubbing: what it finds, and what a damaged replica does about it. */
#include "fail_once.h"
#include "replicas_fixture.h"

#include <inttypes.h>

#include "replication/replicas/read_check.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/scrubber.h"
#include "replication/scrub/scrub.h"

/* --- Decisions --- */

static const int32_t members[] = {1, 2, 3};

static struct scrub_view view(int isr_count)
{
    return (struct scrub_view){.node_id = 2,
                               .leader = 1,
                               .isr = members,
                               .isr_count = isr_count,
                               .replicas_count = 3,
                               .min_insync_replicas = 2,
                               .since_report_ms = INT64_MAX};
}

TEST(it_leaves_only_while_others_have_the_records)
{
    struct scrub_view v = view(3);
    assert_true(scrub_may_leave(&v));
    v.leader = 2; /* a leader hands over the same way */
    assert_true(scrub_may_leave(&v));
    v.leader = -1;
    assert_false(scrub_may_leave(&v));
    v = view(2); /* leaving would take the ISR below the minimum */
    assert_false(scrub_may_leave(&v));
    v.min_insync_replicas = 1;
    assert_true(scrub_may_leave(&v));
    v = view(2); /* the ISR is complete with two of two replicas */
    v.replicas_count = 2;
    assert_true(scrub_may_leave(&v));
    v = view(1);
    v.node_id = 1;
    v.min_insync_replicas = 1;
    v.replicas_count = 1;
    assert_false(scrub_may_leave(&v));
    v = view(1); /* the replica is not in the ISR */
    assert_false(scrub_may_leave(&v));
    v = view(3);
    v.since_report_ms = 9999;
    assert_false(scrub_may_leave(&v));
    v.since_report_ms = 10000;
    assert_true(scrub_may_leave(&v));
}

TEST(the_rate_is_kept)
{
    assert_int_equal(scrub_pause_us(1000, 0, 1000), 1000000);
    assert_int_equal(scrub_pause_us(1000, 400000, 1000), 600000);
    assert_int_equal(scrub_pause_us(1000, 2000000, 1000), 0);
    assert_int_equal(scrub_pause_us(INT64_C(1) << 40, 0, INT64_MAX), 0);
}

TEST(a_follower_asks_its_leader_and_a_leader_hands_over_first)
{
    struct scrub_view v = view(3);
    v.since_asked_ms = INT64_MAX;
    assert_int_equal(scrub_decide(&v), SCRUB_ASK);
    v.since_asked_ms = 9999; /* the response may still come */
    assert_int_equal(scrub_decide(&v), SCRUB_WAIT);
    v.hopeless = true;
    assert_int_equal(scrub_decide(&v), SCRUB_LEAVE);
    v.hopeless = false;
    v.leader = 2;
    assert_int_equal(scrub_decide(&v), SCRUB_LEAVE);
    v.isr_count = 2; /* the third one may be unable to catch up */
    assert_int_equal(scrub_decide(&v), SCRUB_LEAVE);
    v.isr_count = 1; /* no other replica can take over */
    assert_int_equal(scrub_decide(&v), SCRUB_WAIT);
    v.leader = -1;
    v.since_asked_ms = INT64_MAX;
    assert_int_equal(scrub_decide(&v), SCRUB_WAIT);
}

/* --- Reading --- */

static int scrub(struct segment *seg, struct scrub_reading *reading)
{
    int rc;
    reading->position = 0;
    reading->expected_offset = seg->base_offset;
    scrub_begin(reading, nullptr, seg);
    assert_int_equal(segment_acquire(seg), 0);
    do
        rc = scrub_step(seg, reading, seg->size);
    while (rc > 0);
    segment_release(seg);
    return rc;
}

static void flip(struct segment *seg, int64_t position)
{
    uint8_t byte;
    assert_int_equal(segment_acquire(seg), 0);
    assert_int_equal(fs_real.read(nullptr, seg->log.file, &byte, 1, position), 1);
    byte ^= 0x10;
    assert_int_equal(fs_write_at(&fs_real, seg->log.file, &byte, 1, position), 0);
    segment_release(seg);
}

/* The log has small batches, and one that is longer than a chunk. */
LOG_TEST(every_flipped_byte_is_found)
{
    struct log_config config = log_config_default();
    struct log *log = open_new(&config);
    struct scrub_reading reading = {0};
    struct segment *seg = log_active(log);
    int64_t starts[5], offset;
    for (int i = 0; i < 4; i++) {
        starts[i] = seg->size;
        struct batch_spec spec = {
            .records = i == 2 ? 60 : 2, .value_size = i == 2 ? 8000 : 50, .timestamp = 1000};
        assert_int_equal(append_spec(log, spec, 0, &offset), ERR_NONE);
    }
    starts[4] = seg->size;
    assert_true(starts[3] - starts[2] > 256 * 1024);
    assert_int_equal(scrub(seg, &reading), 0);
    assert_int_equal(reading.position, seg->size);
    for (int i = 0; i < 4; i++) {
        /* Flip the bytes that the CRC covers, then the length and the magic. */
        for (int64_t at = starts[i] + 21; at < starts[i + 1]; at += i == 2 ? 3001 : 1) {
            flip(seg, at);
            assert_int_equal(scrub(seg, &reading), -EBADMSG);
            assert_int_equal(reading.position, starts[i]);
            flip(seg, at);
        }
        flip(seg, starts[i] + 8);
        assert_int_equal(scrub(seg, &reading), -EBADMSG);
        flip(seg, starts[i] + 8);
        flip(seg, starts[i] + 16);
        assert_int_equal(scrub(seg, &reading), -EBADMSG);
        flip(seg, starts[i] + 16);
    }
    assert_int_equal(scrub(seg, &reading), 0);
    buffer_deinit(&reading.chunk);
    log_close(log);
}

/* --- Repairing --- */

/* Writes five batches of three records and returns their segment, acquired. starts[i] is the
 * position of batch i. */
static struct segment *five_batches(struct log **log, int64_t starts[6])
{
    struct log_config config = log_config_default();
    *log = open_new(&config);
    struct segment *seg = log_active(*log);
    for (int i = 0; i < 5; i++) {
        starts[i] = seg->size;
        append(*log, 3, 0);
    }
    starts[5] = seg->size;
    assert_int_equal(segment_acquire(seg), 0);
    return seg;
}

static void read_from(struct segment *seg, int64_t position, int64_t end, struct buffer *out)
{
    size_t size = (size_t)(end - position);
    buffer_clear(out);
    assert_int_equal(
        fs_real.read(nullptr, seg->log.file, buffer_reserve(out, size), size, position), size);
    out->size = size;
}

LOG_TEST(damaged_batches_take_no_more_of_the_leaders_than_they_need)
{
    struct log *log;
    int64_t starts[6];
    struct segment *seg = five_batches(&log, starts);
    for (int first = 0; first < 5; first++)
        for (int count = 1; first + count <= 5; count++) {
            struct repair repair = {.position = starts[first], .offset = 3 * first};
            read_from(seg, starts[first], starts[5], &repair.records);
            for (int i = 0; i < count; i++)
                flip(seg, starts[first + i] + 70);
            assert_int_equal(repair_fit(seg, &repair), starts[first + count] - starts[first]);
            for (int i = 0; i < count; i++)
                flip(seg, starts[first + i] + 70);
            buffer_deinit(&repair.records);
        }
    segment_release(seg);
    log_close(log);
}

LOG_TEST(records_that_do_not_fit_are_not_taken)
{
    struct log *log;
    int64_t starts[6];
    struct segment *seg = five_batches(&log, starts);
    struct repair repair = {.position = starts[1], .offset = 3};
    flip(seg, starts[1] + 70);
    flip(seg, starts[2] + 70);
    assert_int_equal(repair_fit(seg, &repair), 0); /* no records came */
    read_from(seg, starts[3], starts[5], &repair.records);
    assert_int_equal(repair_fit(seg, &repair), 0); /* records of another offset */
    buffer_clear(&repair.records);
    /* The leader's batch was compacted and has one record less, so the local log does not continue
     * after it. */
    build_batch(&repair.records, (struct batch_spec){.records = 2, .base_offset = 3});
    assert_int_equal(repair_fit(seg, &repair), 0);
    read_from(seg, starts[1], starts[2], &repair.records);
    assert_int_equal(repair_fit(seg, &repair), -EBADMSG); /* the leader's batch is damaged too */
    buffer_deinit(&repair.records);
    segment_release(seg);
    log_close(log);
}

/* --- The thread --- */

static _Atomic int64_t wanted_offset;

static void on_wanted(void *arg, struct uuid topic_id, int32_t partition, int32_t leader,
                      int64_t offset)
{
    (void)arg;
    assert_true(uuid_equal(topic_id, topic_t));
    assert_int_equal(partition, 0);
    assert_int_equal(leader, 2);
    atomic_store(&wanted_offset, offset);
}

static void await(const _Atomic int64_t *number, int64_t wanted)
{
    for (int waited_ms = 0; atomic_load(number) != wanted; waited_ms++) {
        assert_true(waited_ms < WAIT_S * 1000);
        usleep(1000);
    }
}

static struct replicas *start_with_scrubber(void)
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
        .scrubber = {.bytes_per_second = 1 << 30, .interval_ms = 1},
        .callbacks = {.replica_failed = on_failed, .fetch_for_repair = on_wanted},
    };
    atomic_store(&wanted_offset, -1);
    assert_int_equal(replicas_open(&options, &gate.fs, &rs), ERR_NONE);
    assert_true(replicas_load(rs));
    return rs;
}

static struct partition_config small(void)
{
    struct partition_config config = {
        .log = log_config_default(), .min_insync_replicas = 2, .replica_lag_time_max_ms = 600000};
    config.log.segment_bytes = 1000;
    config.log.retention_ms = -1;
    return config;
}

/* Damages a batch and returns its offset. *good receives the first segment's bytes from before. */
static int64_t flip_in_first_segment(struct replica *r, struct buffer *good)
{
    struct batch_header h;
    mutex_lock(&r->lock);
    struct log *log = partition_log(r->partition);
    assert_true(log->segments.count > 2);
    struct segment *seg = log->segments.items[0];
    assert_int_equal(segment_acquire(seg), 0);
    read_from(seg, 0, seg->size, good);
    segment_release(seg);
    assert_int_equal(segment_header_at(seg, 0, &h), 1);
    flip(seg, batch_size(&h) + 70); /* in the second batch */
    mutex_unlock(&r->lock);
    return batch_next_offset(&h);
}

static bool is_damaged(struct replica *r)
{
    mutex_lock(&r->lock);
    bool damaged = replica_is_damaged(ENTRY(r));
    mutex_unlock(&r->lock);
    return damaged;
}

static void await_damaged(struct replica *r, bool wanted)
{
    for (int waited_ms = 0; is_damaged(r) != wanted; waited_ms++) {
        assert_true(waited_ms < WAIT_S * 1000);
        usleep(1000);
    }
}

static bool is_good(struct replica *r, const struct buffer *good)
{
    struct buffer now = {0};
    mutex_lock(&r->lock);
    struct segment *seg = partition_log(r->partition)->segments.items[0];
    assert_int_equal(segment_acquire(seg), 0);
    read_from(seg, 0, seg->size, &now);
    segment_release(seg);
    mutex_unlock(&r->lock);
    bool same = now.size == good->size && memcmp(now.data, good->data, now.size) == 0;
    buffer_deinit(&now);
    return same;
}

static bool has_stray(void)
{
    char path[600], id[UUID_TEXT_SIZE];
    uuid_to_text(topic_t, id);
    snprintf(path, sizeof(path), "%s/t-0.%s-stray", test_folder, id);
    return access(path, F_OK) == 0;
}

static struct partition_state led_by_two(int32_t epoch, int isr_count)
{
    struct partition_state state = led_by(2, epoch, epoch, isr_count);
    state.isr[0] = 2;
    state.isr[1] = 3;
    state.isr[2] = ME;
    return state;
}

/* Returns a replica that led with 60 records and found a bad batch. Another replica leads now. */
static struct replica *damaged_former_leader(struct replicas *rs, struct buffer *good,
                                             int64_t *offset)
{
    struct partition_config config = small();
    struct partition_state leading = led_by(ME, 1, 1, 3), following = led_by_two(2, 2);
    assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, 0, &leading, &config), ERR_NONE);
    struct replica *r = replicas_find(rs, topic_t, 0);
    for (int i = 0; i < 60; i++)
        produce(rs, r);
    *offset = flip_in_first_segment(r, good);
    gate_await(&gate.failed_calls, 1);
    assert_int_equal(produce(rs, r), 61); /* it is still the leader */
    assert_int_equal(atomic_load(&wanted_offset), -1);
    assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, 0, &following, &config), ERR_NONE);
    assert_int_equal(end_of(r), 61);
    await(&wanted_offset, *offset);
    return r;
}

REPLICAS_TEST(a_damaged_leader_serves_until_another_leads_and_is_mended)
{
    struct replicas *rs = start_with_scrubber();
    struct buffer good = {0};
    int64_t offset;
    struct replica *r = damaged_former_leader(rs, &good, &offset);
    struct slice batch, rest = buffer_slice(&good);
    struct batch_header h;
    assert_int_equal(batch_next(&rest, &batch, &h), 1);
    replicas_mend(rs, topic_t, 0, offset + 1, rest); /* a response for another offset */
    replicas_mend(rs, topic_t, 0, offset, rest);
    await_damaged(r, false);
    assert_true(is_good(r, &good));
    assert_int_equal(end_of(r), 61);
    assert_false(has_stray());
    buffer_deinit(&good);
    replica_unref(r);
    replicas_close(rs);
}

REPLICAS_TEST(one_that_cannot_be_mended_leaves_and_begins_anew)
{
    struct replicas *rs = start_with_scrubber();
    struct buffer good = {0}, other = {0};
    struct partition_config config = small();
    struct partition_state back = led_by_two(2, 3), out = led_by_two(2, 2);
    int64_t offset;
    struct replica *r = damaged_former_leader(rs, &good, &offset);
    build_batch(&other, (struct batch_spec){.records = 2, .base_offset = offset});
    replicas_mend(rs, topic_t, 0, offset, buffer_slice(&other));
    back.partition_epoch = 3;
    assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, 0, &back, &config), ERR_NONE);
    mutex_lock(&r->lock);
    ENTRY(r)->reported_ms = 0; /* skips the wait before it asks again to leave the ISR */
    mutex_unlock(&r->lock);
    gate_await(&gate.failed_calls, 2);
    assert_false(has_stray());
    out.partition_epoch = 4;
    assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, 0, &out, &config), ERR_NONE);
    assert_int_equal(end_of(r), 0);
    assert_true(has_stray());
    /* The response to a fetch from before the change is of no use to the replica. */
    bool pending;
    buffer_clear(&other);
    build_batch(&other, (struct batch_spec){.records = 1, .base_offset = 61, .epoch = 1});
    struct fetched late = {.leader_epoch = 1,
                           .records = buffer_slice(&other),
                           .high_watermark = 61,
                           .diverging_epoch = -1};
    assert_int_equal(replica_fetched(rs, r, &late, &pending), ERR_NONE);
    assert_int_equal(end_of(r), 0);
    buffer_deinit(&good);
    buffer_deinit(&other);
    replica_unref(r);
    replicas_close(rs);
}

REPLICAS_TEST(a_damaged_log_without_another_copy_is_kept_and_served)
{
    struct replicas *rs = start_with_scrubber();
    struct partition_config config = small();
    config.min_insync_replicas = 1;
    struct partition_state alone = led_by(ME, 1, 1, 1);
    assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, 0, &alone, &config), ERR_NONE);
    struct replica *r = replicas_find(rs, topic_t, 0);
    for (int i = 0; i < 60; i++)
        produce(rs, r);
    struct buffer good = {0};
    (void)flip_in_first_segment(r, &good);
    buffer_deinit(&good);
    await_damaged(r, true);
    assert_int_equal(produce(rs, r), 61);
    assert_int_equal(gate_count(&gate.failed_calls), 0);
    /* Other replicas have joined the ISR, so this one may leave. */
    struct partition_state together = led_by(ME, 1, 2, 3);
    assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, 0, &together, &config), ERR_NONE);
    gate_await(&gate.failed_calls, 1);
    replica_unref(r);
    replicas_close(rs);
}

REPLICAS_TEST(a_topic_can_be_deleted_while_it_is_scrubbed)
{
    struct replicas *rs = start_with_scrubber();
    struct partition_config config = small();
    struct partition_state leading = led_by(ME, 1, 1, 2);
    for (int32_t round = 0; round < 20; round++) {
        assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, round, &leading, &config),
                         ERR_NONE);
        struct replica *r = replicas_find(rs, topic_t, round);
        for (int i = 0; i < 30; i++)
            produce(rs, r);
        replica_unref(r);
        replicas_remove(rs, topic_t, round);
    }
    replicas_close(rs);
    assert_int_equal(gate_count(&gate.failed_calls), 0);
}

/* --- The check of a read --- */

/* Restarts the node. *r becomes a leader with 30 records from before the restart. */
static struct replicas *start_again(struct replica **r)
{
    struct replicas *rs = replicas_start();
    *r = lead(rs, 3);
    for (int i = 0; i < 30; i++)
        produce(rs, *r);
    replica_unref(*r);
    replicas_close(rs);
    rs = replicas_start();
    *r = lead(rs, 3);
    return rs;
}

static void read_first(struct replica *r, int64_t offset, struct partition_read *read)
{
    mutex_lock(&r->lock);
    assert_int_equal(partition_read(r->partition, offset, -1, READ_TO_LOG_END, 1 << 20, true, read),
                     ERR_NONE);
    mutex_unlock(&r->lock);
    assert_true(read->log.unchecked_size > 0);
}

REPLICAS_TEST(a_log_that_was_cut_before_its_first_check_is_not_damaged)
{
    struct partition_read read;
    struct replica *r;
    for (int again = 0; again <= 1; again++) { /* again: the log grows back to its old size */
        struct replicas *rs = start_again(&r);
        int64_t end = end_of(r);
        read_first(r, 0, &read);
        mutex_lock(&r->lock);
        struct log *log = partition_log(r->partition);
        truncate_replica(r, end - 10);
        size_t segments = log->segments.count;
        for (int i = 0; again && i < 10; i++)
            append(log, 1, 1);
        mutex_unlock(&r->lock);
        assert_int_equal(read_check(r, &read.log), ERR_NONE);
        if (read.log.range.size > 0)
            read.log.range.release(read.log.range.owner);
        assert_false(is_damaged(r));
        assert_int_equal(log->segments.count, segments);
        replica_unref(r);
        replicas_close(rs);
    }
}

REPLICAS_TEST(damage_is_found_by_the_first_read_while_the_log_grows)
{
    struct partition_read read;
    struct replica *r;
    struct replicas *rs = start_again(&r);
    read_first(r, 0, &read);
    mutex_lock(&r->lock);
    struct segment *seg = log_active(partition_log(r->partition));
    flip(seg, 70);
    append(partition_log(r->partition), 1, 1);
    mutex_unlock(&r->lock);
    assert_int_equal(read_check(r, &read.log), ERR_KAFKA_STORAGE_ERROR);
    assert_true(is_damaged(r));
    replica_unref(r);
    replicas_close(rs);
}

/* --- One failed operation --- */

static void put_back(struct replica *r, const struct buffer *good)
{
    mutex_lock(&r->lock);
    struct segment *seg = partition_log(r->partition)->segments.items[0];
    assert_int_equal(segment_acquire(seg), 0);
    assert_int_equal(fs_write_at(&fs_real, seg->log.file, good->data, good->size, 0), 0);
    segment_release(seg);
    mutex_unlock(&r->lock);
}

/* A file keeps the error of a failed sync. A flush that still had the file before it would get the
 * error that the test makes for the repair, and would rightly take the replica offline. */
static void await_all_flushed(struct replica *r)
{
    for (int waited_ms = 0;; waited_ms++) {
        mutex_lock(&r->lock);
        bool idle = ENTRY(r)->flush == FLUSH_IDLE && !ENTRY(r)->dirty && !flush_is_due(ENTRY(r));
        mutex_unlock(&r->lock);
        if (idle)
            return;
        assert_true(waited_ms < WAIT_S * 1000);
        usleep(1000);
    }
}

/* A flush or the scrubber may still use the file. */
static void close_when_idle(struct segment *seg)
{
    while (file_cache_acquire_open(seg->files, &seg->log)) {
        segment_release(seg);
        int ignored = segment_settle(seg); /* it reports the failures that the test has made */
        (void)ignored;
        (void)file_cache_spare(seg->files);
    }
}

/* Damages the second batch, marks the replica as damaged, and hands it the leader's records. The
 * segment's file is closed. */
static void damage(struct replicas *rs, struct replica *r, struct buffer *good)
{
    struct batch_header h;
    struct slice batch, rest;
    int64_t offset = flip_in_first_segment(r, good);
    rest = buffer_slice(good);
    assert_int_equal(batch_next(&rest, &batch, &h), 1);
    mutex_lock(&r->lock);
    struct segment *seg = partition_log(r->partition)->segments.items[0];
    ENTRY(r)->repair =
        (struct repair){.position = batch_size(&h), .offset = offset, .stage = REPAIR_PENDING};
    mutex_unlock(&r->lock);
    close_when_idle(seg);
    replicas_mend(rs, topic_t, 0, offset, rest);
}

REPLICAS_TEST(damage_is_known_until_it_is_mended_on_disk)
{
    fail_once_over(&gate.fs);
    fail_once.alone = true;
    fail_once.thread = pthread_self();
    struct replicas *rs = replicas_start();
    struct partition_config config = small();
    struct partition_state leading = led_by(ME, 1, 1, 3);
    assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, 0, &leading, &config), ERR_NONE);
    struct replica *r = replicas_find(rs, topic_t, 0);
    for (int i = 0; i < 60; i++)
        produce(rs, r);
    await_all_flushed(r);
    for (size_t i = 0; i < ARRAY_COUNT(FAIL_ERRORS); i++) {
        bool failed = true;
        for (int at = 0; failed; at++) {
            struct buffer good = {0};
            damage(rs, r, &good);
            fail_once_at(at, FAIL_ERRORS[i]);
            replica_mend(r);
            failed = fail_once_end();
            assert_true(is_damaged(r) || is_good(r, &good));
            put_back(r, &good);
            buffer_deinit(&good);
        }
    }
    struct buffer good = {0};
    damage(rs, r, &good);
    gate_fail(-EIO); /* the sync fails */
    replica_mend(r);
    gate_fail(0);
    assert_true(is_damaged(r));
    mutex_lock(&r->lock);
    enum repair_stage stage = ENTRY(r)->repair.stage;
    mutex_unlock(&r->lock);
    assert_int_equal(stage, REPAIR_HOPELESS);
    buffer_deinit(&good);
    replica_unref(r);
    replicas_close(rs);
}
