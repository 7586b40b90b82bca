/*
 * The partition log without a network: what `log` measures in one process. Prints "NAME VALUE".
 *
 *   bench_log append FOLDER MIB      1 MiB batches as the broker takes them, and plain pwrite
 *   bench_log lookup FOLDER          by offset and by time, in 10 segments and in 100
 *   bench_log compact FOLDER MIB     keyed records, uncompressed
 */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"
#include "proto/validate.h"
#include "replication/log/cleanup/compact.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_internal.h"
#include "replication/replicas/replicas.h"

constexpr int MIB = 1024 * 1024;
constexpr int ROUNDS = 5;
constexpr int LOOKUPS = 20000;
constexpr int KEYS = 100000;
constexpr int SEGMENT_BYTES = 4 * MIB;

static void log_remove(struct log *log)
{
    char retired[FS_PATH_MAX];
    CHECK(log_retire(log, retired) == 0 && partition_folder_remove(&fs_real, retired) == 0);
}

static const struct uuid topic_id = {{1}};

static void build(struct buffer *out, size_t size, int value_size, struct rng *keys,
                  int64_t time_ms)
{
    struct batch_builder b;
    char value[1024], key[32];
    memset(value, 'v', sizeof(value));
    batch_builder_init(&b);
    while (b.body.size + (size_t)value_size + 100 < size) {
        int n =
            keys != nullptr ? snprintf(key, sizeof(key), "key-%" PRIu64, rng_below(keys, KEYS)) : 0;
        batch_builder_append(&b, time_ms, keys != nullptr ? slice_of(key, (size_t)n) : SLICE_NULL,
                             slice_of(value, (size_t)value_size), SLICE_NULL, 0);
    }
    CHECK(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, out) == 0);
    batch_builder_deinit(&b);
}

/* Returns this thread's CPU time, which other work on the machine hardly affects. */
static double cpu_seconds(void)
{
    struct timespec at;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &at);
    return (double)at.tv_sec + (double)at.tv_nsec / 1e9;
}

static double seconds_since(int64_t started_us)
{
    return (double)(clock_monotonic_us() - started_us) / 1e6;
}

/* --- Append --- */

static double append_plainly(const char *folder, const struct buffer *batch, int count)
{
    char path[4096];
    snprintf(path, sizeof(path), "%s/plain", folder);
    int fd = open(path, O_CREAT | O_TRUNC | O_WRONLY, 0644);
    CHECK(fd >= 0);
    double began = cpu_seconds();
    for (int i = 0; i < count; i++)
        CHECK(pwrite(fd, batch->data, batch->size, (off_t)i * (off_t)batch->size) ==
              (ssize_t)batch->size);
    double seconds = cpu_seconds() - began;
    close(fd);
    unlink(path);
    return seconds;
}

/* Validates and appends as the broker does. A batch is done when it is in the page cache. */
static double append_batches(const char *folder, const struct buffer *batch, int count)
{
    struct replicas *rs;
    struct replicas_options options = {.node_id = 1,
                                       .log_dirs = &folder,
                                       .log_dirs_count = 1,
                                       .flush_threads = 1,
                                       .checkpoint_interval_ms = 1000000,
                                       .retention_check_interval_ms = 1000000};
    struct partition_state leading = {
        .leader = 1, .replicas = {1}, .replicas_count = 1, .isr = {1}, .isr_count = 1};
    struct partition_config config = {
        .log = log_config_default(), .min_insync_replicas = 1, .write_caching = true};
    struct validate_rules rules;
    struct buffer scratch = {0}, rebuilt = {0};
    CHECK(replicas_open(&options, &fs_real, &rs) == ERR_NONE && replicas_load(rs));
    CHECK(replicas_apply(rs, SLICE("t"), topic_id, 0, &leading, &config) == ERR_NONE);
    struct replica *r = replicas_find(rs, topic_id, 0);
    validate_rules_init(&rules);
    rules.message_bytes_max = 2 * MIB;
    double began = cpu_seconds();
    for (int i = 0; i < count; i++) {
        struct arena arena;
        struct validated v;
        struct partition_append_result result;
        struct slice bytes;
        arena_init(&arena, 0);
        batch_set_offset_and_epoch(batch->data, 0, 0);
        CHECK(validate_produce(buffer_slice(batch), &rules, clock_wall_ms(), &arena, &scratch,
                               &v) == ERR_NONE);
        CHECK(validated_finish(&v, &rules, clock_wall_ms(), &scratch, &rebuilt, &bytes) ==
              ERR_NONE);
        CHECK(replica_append_checked(r, batch->data, batch->size, &v.header, -1, nullptr, nullptr,
                                     &result) == ERR_NONE);
        arena_deinit(&arena);
    }
    double seconds = cpu_seconds() - began;
    replica_unref(r);
    replicas_remove(rs, topic_id, 0);
    replicas_close(rs);
    return seconds;
}

static void measure_append(const char *folder, int mib)
{
    struct buffer batch = {0};
    double plain = 1e9, ours = 1e9;
    build(&batch, MIB, 1000, nullptr, clock_wall_ms());
    for (int i = 0; i < ROUNDS; i++) { /* alternate, and keep the best time of each */
        plain = MIN(plain, append_plainly(folder, &batch, mib));
        ours = MIN(ours, append_batches(folder, &batch, mib));
    }
    printf("pwrite_mb_s %.0f\nappend_mb_s %.0f\n", mib * 1.048576 / plain, mib * 1.048576 / ours);
    buffer_deinit(&batch);
}

/* --- Look-up --- */

static struct log *log_make(const char *folder, struct log_config *config, int64_t bytes,
                            struct rng *keys)
{
    struct log *log;
    struct buffer batch = {0};
    config->segment_bytes = SEGMENT_BYTES;
    config->segment_ms = INT64_MAX;
    config->retention_ms = -1;
    CHECK(log_open(folder, &fs_real, config, topic_id, true, 0, 0, &log) == ERR_NONE);
    for (int64_t time_ms = 1; bytes > 0; time_ms++) {
        int64_t offset;
        buffer_clear(&batch);
        build(&batch, 16384, keys != nullptr ? 1000 : 100, keys, time_ms);
        CHECK(log_append(log, batch.data, batch.size, 0, time_ms, &offset) == ERR_NONE);
        bytes -= (int64_t)batch.size;
    }
    buffer_deinit(&batch);
    return log;
}

static void look_up(const char *folder, int segments)
{
    struct log_config config = log_config_default();
    struct log *log = log_make(folder, &config, (int64_t)segments * SEGMENT_BYTES, nullptr);
    int64_t end = log_end_offset(log), last_ms = log_max_timestamp(log, &(int64_t){0});
    struct log_read_limits limits = {.end_offset = end, .bytes_max = 65536, .at_least_one = true};
    struct rng rng;
    rng_init(&rng, 1);
    double began = cpu_seconds();
    for (int i = 0; i < LOOKUPS; i++) {
        struct log_read read;
        CHECK(log_read(log, (int64_t)rng_below(&rng, (uint64_t)end), &limits, &read) == ERR_NONE);
        read.range.release(read.range.owner);
    }
    printf("offset_us_%d %.2f\n", segments, (cpu_seconds() - began) * 1e6 / LOOKUPS);
    began = cpu_seconds();
    for (int i = 0; i < LOOKUPS; i++) {
        int64_t offset, time_ms;
        int32_t epoch;
        CHECK(log_find_timestamp(log, 1 + (int64_t)rng_below(&rng, (uint64_t)last_ms), end, &offset,
                                 &time_ms, &epoch) == ERR_NONE);
    }
    printf("time_us_%d %.2f\n", segments, (cpu_seconds() - began) * 1e6 / LOOKUPS);
    log_remove(log);
}

/* --- Compaction --- */

static void measure_compaction(const char *folder, int mib)
{
    struct log_config config = log_config_default();
    struct compact_options options = {.map_bytes_max = 128 * MIB, .map_load_max = 0.9};
    struct compact_stats stats;
    struct log_flush flush;
    struct rng keys;
    int more;
    rng_init(&keys, 1);
    struct log *log = log_make(folder, &config, (int64_t)mib * MIB, &keys);
    while (log_flush_begin(log, &flush))
        CHECK(log_flush_end(log, &flush, log_flush_sync(log, &flush)) == ERR_NONE);
    double cpu = cpu_seconds();
    int64_t started_us = clock_monotonic_us();
    struct compaction *c = compaction_begin(log, &options, clock_wall_ms(), log_end_offset(log));
    CHECK(c != nullptr && compaction_map(c) == 0);
    while ((more = compaction_clean(c)) > 0)
        CHECK(compaction_swap(c, log) == ERR_NONE);
    CHECK(more == 0);
    compaction_end(c, log, &stats);
    printf("compact_mb_s %.0f\ncompact_cpu_mb_s %.0f\n", mib * 1.048576 / seconds_since(started_us),
           mib * 1.048576 / (cpu_seconds() - cpu));
    log_remove(log);
}

int main(int argc, char **argv)
{
    char folder[4096];
    log_set_level(LOG_LEVEL_ERROR);
    if (argc < 3)
        return 2;
    snprintf(folder, sizeof(folder), "%s/t-0", argv[2]);
    int mib = argc > 3 ? atoi(argv[3]) : 256;
    if (strcmp(argv[1], "append") == 0)
        measure_append(argv[2], mib);
    else if (strcmp(argv[1], "compact") == 0)
        measure_compaction(folder, mib);
    else
        for (int segments = 10; segments <= 100; segments += 90)
            look_up(folder, segments);
    return 0;
}
