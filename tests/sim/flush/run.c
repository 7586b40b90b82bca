/* One node with all threads of replication/, on a simulated disk. See README.md. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/clock.h"
#include "proto/base/wakeup.h"
#include "replication/journal/replay.h"
#include "replication/replicas/reads/reads.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/writer.h"
#include "tests/sim/cli.h"
#include "tests/sim/disk.h"
#include "tests/sim/flush/threads.h"

constexpr int PARTITIONS = 6;
constexpr int ROUNDS = 30;
constexpr int SELF = 1;
constexpr int OTHER = 2;
constexpr int UNIT = 64;
constexpr int IDLE_US = 50000; /* far less than a tick, which would make up for a forgotten flush */
constexpr int HEALING_US = 2000000; /* after a full disk, flushes wait for ticks */
constexpr int LARGE = 50000;

enum counter { ACKS, POWER_CUTS, ENTRIES, REFUSALS, DRAINED, HOLDING, CUTS, OFFLINE, COUNTERS };
static const char *const names[] = {"acks",    "power_cuts", "entries",     "refusals",
                                    "drained", "holding",    "truncations", "offline"};
enum fault { FAULT_NONE, FAULT_STALL, FAULT_FULL, FAULT_SYNC, FAULTS };

/* A producer of a partition that the node leads, or the leader of one that it follows. */
struct source {
    struct replica *replica;
    bool leads;
    int64_t end_offset, acked_offset;
    struct waiter waiter;
    pthread_t thread;
};

static struct world {
    struct rng rng;
    struct disk *disk;
    struct fs fs;
    struct replicas *replicas;
    struct source sources[PARTITIONS];
    enum fault fault;
    int64_t sync_us, stalled_until_us;
    int64_t excused_until_us; /* the disk was at work, or had a fault */
    int64_t *counters;
    char *failure;
} w;

static const struct uuid topic_id = {{9}};

static int64_t below(int64_t bound)
{
    return (int64_t)rng_below(&w.rng, (uint64_t)bound);
}

__attribute__((format(printf, 2, 3))) static void tell(bool fails, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    if (fails)
        journal_fail(w.failure, clock_monotonic_ms(), format, args);
    else
        journal_line(clock_monotonic_ms(), format, args);
    va_end(args);
}

/* --- The disk --- */

static void disk_work(void)
{
    int64_t now_us = clock_monotonic_us();
    int64_t us = MAX(w.stalled_until_us - now_us, (int64_t)0) + below(w.sync_us);
    w.excused_until_us = MAX(w.excused_until_us, now_us + us);
    threads_await(nullptr, us);
}

/* What is written during the second half is not durable. */
static int slow_sync(void *disk, struct fs_file file)
{
    disk_work();
    int err = disk_fs(disk).sync(disk, file);
    disk_work();
    return err;
}

static void harm(void)
{
    int64_t us = below(200000);
    tell(false, "fault %d for %lld us", w.fault, (long long)us);
    if (w.fault == FAULT_STALL)
        w.stalled_until_us = clock_monotonic_us() + us;
    if (w.fault == FAULT_SYNC)
        disk_fail_sync(w.disk);
    if (w.fault == FAULT_FULL)
        w.excused_until_us = clock_monotonic_us() + us + HEALING_US;
    disk_set_full(w.disk, w.fault == FAULT_FULL);
    threads_await(nullptr, us);
    disk_set_full(w.disk, false);
}

/* With this id, a start finds the blocks of a journal whose header is torn. 0: none. */
static int64_t noted_journal(const struct fs *fs)
{
    static const char key[] = " journal=";
    char *text;
    CHECK(fs_read_text(fs, "data/meta.properties", &text, 4096) == 0);
    const char *at = strstr(text, key);
    int64_t id = at != nullptr ? strtoll(at + strlen(key), nullptr, 10) : 0;
    free(text);
    return id;
}

static int note_nothing(void *arg, int64_t journal_id)
{
    (void)arg, (void)journal_id;
    return 0;
}

/* A copy of the disk loses its power. */
static void check_durable(const struct source *sources, int count)
{
    struct log_config config = log_config_default();
    struct disk *copy = disk_copy(w.disk);
    struct fs fs = disk_fs(copy);
    struct journal_place place = {.fs = &fs, .dir = "data", .unit = UNIT, .note = note_nothing};
    threads_run_alone(true);
    waiting_allow_begin();
    (void)disk_crash(copy, &w.rng);
    CHECK(journal_replay(&place, noted_journal(&fs)) == 0);
    FOR_EACH (s, sources, count) {
        char path[32];
        struct log_peek left = {0};
        snprintf(path, sizeof(path), "data/t-%d", (int)(s - w.sources));
        if (log_peek(path, &fs, &config, &left) != 0 || left.end_offset < s->acked_offset)
            tell(true, "%s ends at %lld after a power cut, but %lld was acknowledged", path,
                 (long long)left.end_offset, (long long)s->acked_offset);
    }
    waiting_allow_end();
    threads_run_alone(false);
    disk_free(copy);
    w.counters[POWER_CUTS]++;
}

/* --- Records --- */

static void append(struct source *s)
{
    static const uint8_t value[LARGE];
    struct batch_builder b;
    struct batch_header h;
    struct buffer bytes = {0};
    struct partition_append_result out;
    bool flushing;
    batch_builder_init(&b);
    size_t size = below(400) == 0 ? LARGE : (size_t)below(300);
    batch_builder_append(&b, clock_wall_ms(), SLICE_NULL, slice_of(value, size), SLICE_NULL, 0);
    CHECK(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, &bytes) == 0);
    batch_set_offset_and_epoch(bytes.data, s->end_offset, 1);
    CHECK(batch_header_decode(buffer_slice(&bytes), &h) == 0);
    struct fetched answer = {
        .leader_epoch = 1, .records = buffer_slice(&bytes), .diverging_epoch = -1};
    wakeups_hold();
    enum error_code err = s->leads ? replica_append_checked(s->replica, bytes.data, bytes.size, &h,
                                                            -1, nullptr, nullptr, &out)
                                   : replica_fetched(w.replicas, s->replica, &answer, &flushing);
    wakeups_release();
    s->end_offset += err == ERR_NONE;
    if (err != ERR_NONE && err != ERR_RECORD_LIST_TOO_LARGE && w.fault < FAULT_FULL)
        tell(true, "an append got %s without a fault", error_name(err));
    batch_builder_deinit(&b);
    buffer_deinit(&bytes);
}

/* A flush may be under way. */
static void cut(struct source *s)
{
    bool flushing;
    struct fetched answer = {.leader_epoch = 1,
                             .diverging_epoch = 1,
                             .diverging_end_offset = s->end_offset - 1 - below(4)};
    tell(false, "partition %d is cut at %lld", s->replica->index,
         (long long)answer.diverging_end_offset);
    s->acked_offset = MIN(s->acked_offset, answer.diverging_end_offset);
    thread_set_role(&BACKGROUND);
    w.counters[CUTS] += replica_fetched(w.replicas, s->replica, &answer, &flushing) == ERR_NONE;
    thread_set_role(&NET);
    s->end_offset = replica_view(s->replica).log_end_offset;
}

static void on_flushed(void *arg, int32_t leader, struct uuid topic, int32_t partition)
{
    (void)arg, (void)leader, (void)topic;
    threads_wake(&w.sources[partition].waiter);
}

static void on_watermark(struct waiter *waiter, enum error_code err)
{
    (void)err;
    threads_wake(waiter);
}

/* What the node would acknowledge now; -1: the replica is offline. */
static int64_t acknowledged(const struct source *s)
{
    struct fetcher_position at = {0};
    if (!s->leads)
        return replica_fetch_position(s->replica, OTHER, &at) ? at.fetch_offset : -1;
    struct replica_view view = replica_view(s->replica);
    return view.online ? view.high_watermark : -1;
}

/* Returns false if the replica is offline. */
static bool await_ack(struct source *s)
{
    enum error_code err;
    int64_t offset;
    s->waiter =
        (struct waiter){.kind = WAIT_HIGH_WATERMARK, .offset = s->end_offset, .wake = on_watermark};
    if (s->leads)
        (void)waiter_park(s->replica, &s->waiter, &err);
    while ((offset = acknowledged(s)) >= 0 && offset < s->end_offset && w.failure[0] == '\0')
        if (!threads_await(&s->waiter, IDLE_US) &&
            clock_monotonic_us() >= w.excused_until_us + IDLE_US)
            tell(true, "partition %d waits, and the disk is idle", s->replica->index);
    waiter_remove(&s->waiter);
    s->acked_offset = MAX(s->acked_offset, offset);
    tell(false, "partition %d acknowledges %lld", s->replica->index, (long long)offset);
    return offset >= 0;
}

static void source_run(void *arg)
{
    struct source *s = arg;
    for (int round = 0; round < ROUNDS && w.failure[0] == '\0'; round++) {
        threads_await(nullptr, below(4) == 0 ? below(250000) : 0);
        for (int64_t n = 1 + below(3); n > 0; n--) {
            threads_await(nullptr, below(w.sync_us));
            append(s);
        }
        if (!s->leads && s->end_offset > 4 && below(16) == 0)
            cut(s);
        if (!await_ack(s)) {
            w.counters[OFFLINE]++;
            tell(w.fault < FAULT_FULL, "partition %d is offline", s->replica->index);
            return;
        }
        w.counters[ACKS]++;
        w.counters[HOLDING] += writer_counts(w.replicas, 0)->of[JOURNAL_HOLDING];
        if (below(8) == 0)
            check_durable(s, 1);
    }
}

/* --- A seed --- */

static void source_open(struct source *s, int32_t index)
{
    s->leads = index % 2 == 0;
    int32_t leader = s->leads ? SELF : OTHER;
    struct partition_state state = {.leader = leader,
                                    .leader_epoch = 1,
                                    .replicas = {SELF, OTHER},
                                    .replicas_count = s->leads ? 1 : 2,
                                    .isr = {leader},
                                    .isr_count = 1};
    struct partition_config config = {
        .log = log_config_default(), .min_insync_replicas = 1, .replica_lag_time_max_ms = 30000};
    config.log.segment_bytes = 2048 << below(7);
    CHECK(replicas_apply(w.replicas, SLICE("t"), topic_id, index, &state, &config) == ERR_NONE);
    s->replica = replicas_find(w.replicas, topic_id, index);
}

static void node_open(uint64_t seed)
{
    static const char *const path = "data";
    struct replicas_options options = {.node_id = SELF,
                                       .log_dirs = &path,
                                       .log_dirs_count = 1,
                                       .checkpoint_interval_ms = 500,
                                       .retention_check_interval_ms = INT32_MAX,
                                       .journal.unit = UNIT,
                                       .callbacks.follower_flushed = on_flushed};
    options.flush_threads = 1 << below(7);
    options.open_files_max = 4 << below(5);
    options.journal.bytes = below(6) * 256 * UNIT;
    if (seed % (2 * FAULTS) == FAULTS + FAULT_SYNC) /* the syncs of new files must fail, too */
        options.journal.bytes = 0;
    options.journal.after_flushes = (int32_t)below(20);
    options.journal.holding_rate = below(3) * 50;
    w.sync_us = 100 << below(7);
    w.fs = disk_fs(w.disk);
    w.fs.sync = slow_sync;
    CHECK(w.fs.make_dir(w.disk, path) == 0);
    CHECK(replicas_open(&options, &w.fs, &w.replicas) == ERR_NONE && replicas_load(w.replicas));
    for (int32_t i = 0; i < PARTITIONS; i++)
        source_open(&w.sources[i], i);
}

static bool run(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    w = (struct world){
        .disk = disk_new(), .fault = seed % FAULTS, .counters = counters, .failure = failure};
    failure[0] = '\0';
    rng_init(&w.rng, seed);
    threads_begin(seed);
    node_open(seed);
    FOR_EACH (s, w.sources, PARTITIONS)
        CHECK(thread_start(&s->thread, &NET, "source", source_run, s) == 0);
    for (int i = 0; i < 3; i++) {
        threads_await(nullptr, below(500000));
        harm();
        check_durable(w.sources, PARTITIONS);
    }
    FOR_EACH (s, w.sources, PARTITIONS)
        pthread_join(s->thread, nullptr);
    FOR_EACH (s, w.sources, PARTITIONS) {
        append(s); /* the stop meets flushes */
        replica_unref(s->replica);
    }
    const struct journal_counts *counts = writer_counts(w.replicas, 0);
    counters[ENTRIES] += counts->of[JOURNAL_ENTRIES];
    counters[REFUSALS] += counts->of[JOURNAL_REFUSALS];
    counters[DRAINED] += counts->of[JOURNAL_SEGMENT_SYNCS];
    replicas_close(w.replicas);
    check_durable(w.sources, PARTITIONS);
    disk_free(w.disk);
    return failure[0] == '\0';
}

static void print_plan(uint64_t seed)
{
    printf("fault=%d sync_us=%lld\n", (int)(seed % FAULTS), (long long)w.sync_us);
}

int main(int argc, char **argv)
{
    return cli_main(&(struct simulation){names, COUNTERS, run, print_plan}, argc, argv);
}
