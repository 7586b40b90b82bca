/*
 * A log's files after one failed operation. Each row of the table below is a protocol: a list of
 * steps that change the files. Each operation of the `tried` steps fails once, and the next one
 * works again. A step that reports the error is retried, as clients and leaders do. A log that has
 * failed is reopened before the retry. In the end the log must be the same as without a failure,
 * also after it is reopened.
 */
#include "tests/unit/replication/fail_once.h"

#include <inttypes.h>

#include "replication/log/log_txn.h"

constexpr int STEPS_MAX = 12;

struct world {
    struct log *log;
    struct log_config config;
    int64_t recovery_point; /* the value in the checkpoint */
    int history;            /* which of two histories the leader has */
    struct buffer batches;
};

/* Returns 0, or nonzero if the step must be retried. */
typedef int step_run(struct world *w, int64_t arg);

struct step {
    step_run *run;
    int64_t arg;
};

struct protocol {
    const char *name;
    struct step before[STEPS_MAX]; /* nothing fails */
    struct step tried[STEPS_MAX];
    struct step after[STEPS_MAX]; /* nothing fails */
};

/* --- Batches: one record each, determined by the offset and the history --- */

constexpr int PRODUCER = 7;
constexpr int TXN_PRODUCER = 8;

static int32_t epoch_at(const struct world *w, int64_t offset)
{
    return (int32_t)(100 * w->history + offset / 12);
}

/* Every eight offsets hold five batches of PRODUCER, a transactional batch, another of PRODUCER,
 * and the marker. History 1 has its transactions one offset earlier, and shorter records. */
static void build(struct world *w, int64_t offset)
{
    int64_t turn = (offset + w->history) / 8, place = (offset + w->history) % 8;
    struct buffer *out = &w->batches;
    size_t at = out->size;
    if (place == 7) {
        struct control_record marker = {.type = turn % 3 == 0 ? CONTROL_COMMIT : CONTROL_ABORT,
                                        .coordinator_epoch = 1};
        batch_build_control(out, TXN_PRODUCER, 0, &marker, 1000 + 10 * offset);
    } else {
        struct batch_builder b;
        char value[100] = {(char)offset};
        batch_builder_init(&b);
        batch_builder_append(&b, 1000 + 10 * offset, SLICE_NULL,
                             slice_of(value, w->history ? 30 : sizeof(value)), SLICE_NULL, 0);
        b.header.producer_id = place == 5 ? TXN_PRODUCER : PRODUCER;
        b.header.producer_epoch = 0;
        b.header.base_sequence = (int32_t)(1000 * w->history + offset);
        b.header.attributes |= place == 5 ? BATCH_TRANSACTIONAL : 0;
        assert_int_equal(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, out), 0);
        batch_builder_deinit(&b);
    }
    batch_set_offset_and_epoch(out->data + at, offset, epoch_at(w, offset));
}

/* --- Steps --- */

/* Appends as the leader, one batch at a time, until the log ends at `end`. */
static int lead(struct world *w, int64_t end)
{
    enum error_code err = ERR_NONE;
    while (err == ERR_NONE && log_end_offset(w->log) < end) {
        int64_t at = log_end_offset(w->log), offset;
        buffer_clear(&w->batches);
        build(w, at);
        err = log_append(w->log, w->batches.data, w->batches.size, epoch_at(w, at), 1000, &offset);
    }
    return err;
}

/* Appends as a follower, several batches at a time. */
static int follow(struct world *w, int64_t end)
{
    enum error_code err = ERR_NONE;
    while (err == ERR_NONE && log_end_offset(w->log) < end) {
        int64_t at = log_end_offset(w->log);
        buffer_clear(&w->batches);
        for (int i = 0; i < 9 && at + i < end; i++)
            build(w, at + i);
        err = log_append_as_follower(w->log, buffer_slice(&w->batches), 1000);
    }
    return err;
}

static int flush_all(struct world *w, int64_t unused)
{
    enum error_code err = ERR_NONE;
    (void)unused;
    while (err == ERR_NONE && (log_flushed_end_offset(w->log) < log_end_offset(w->log) ||
                               log_start_is_behind(w->log))) {
        struct log_flush f;
        if (!log_flush_begin(w->log, &f))
            return ERR_KAFKA_STORAGE_ERROR;
        err = log_flush_end(w->log, &f, log_flush_sync(w->log, &f));
    }
    return err;
}

static int truncate_to(struct world *w, int64_t offset)
{
    return log_truncate(w->log, offset, 1000);
}

static int another_leader(struct world *w, int64_t history)
{
    w->history = (int)history;
    return 0;
}

static int start_over(struct world *w, int64_t offset)
{
    return log_truncate_fully(w->log, offset);
}

static int raise_start(struct world *w, int64_t offset)
{
    enum error_code err = log_raise_start(w->log, offset);
    return err == ERR_NONE ? flush_all(w, 0) : (int)err;
}

/* Applies retention. Asks for a retry while a segment below the log start is left. */
static int delete_old(struct world *w, int64_t now_ms)
{
    int64_t end = log_end_offset(w->log);
    (void)log_apply_retention(w->log, now_ms, end);
    log_remove_deleted(w->log, now_ms + w->config.file_delete_delay_ms);
    return w->log->segments.count > 1 &&
           w->log->segments.items[0]->end_offset <= log_start_offset(w->log);
}

static int clean_stop(struct world *w, int64_t unused)
{
    (void)unused;
    return log_checkpoint(w->log);
}

static int open_log(struct world *w, int64_t clean)
{
    log_close(w->log);
    w->log = nullptr;
    return log_open(test_folder, &faults.fs, &w->config, UUID_ZERO, clean != 0, w->recovery_point,
                    1000, &w->log);
}

static int lose_index(void *arg, const char *name)
{
    char path[200];
    (void)arg;
    snprintf(path, sizeof(path), "%s/%s", test_folder, name);
    return strstr(name, ".index") != nullptr ? unlink(path) : 0;
}

static int lose_indexes(struct world *w, int64_t unused)
{
    (void)w;
    (void)unused;
    return fs_real.list(nullptr, test_folder, lose_index, nullptr);
}

/* Simulates a crash in the middle of writing a batch. */
static int tear(struct world *w, int64_t unused)
{
    struct segment *seg = log_active(w->log);
    (void)unused;
    buffer_clear(&w->batches);
    build(w, log_end_offset(w->log));
    assert_int_equal(segment_acquire(seg), 0);
    int err = fs_write_at(&fs_real, seg->log.file, w->batches.data, w->batches.size / 2, seg->size);
    segment_release(seg);
    return err;
}

/* --- Describing a log --- */

struct printing {
    struct buffer *out;
    int64_t id;
};

static void print_producer(void *arg, const struct log_producer *p)
{
    struct printing *printing = arg;
    if (p->id == printing->id)
        buffer_printf(printing->out, "producer %" PRId64 " epoch %d sequence %d open %" PRId64 "\n",
                      p->id, p->epoch, p->last_sequence, p->txn_first_offset);
}

static void print_aborted(void *arg, int64_t producer_id, int64_t first_offset)
{
    buffer_printf(arg, "aborted %" PRId64 " from %" PRId64 "\n", producer_id, first_offset);
}

/* Describes all that clients and replicas can learn from the log. Each batch is looked up by offset
 * and by timestamp. */
static char *describe(struct log *log)
{
    struct buffer out = {0};
    int64_t start = log_start_offset(log), end = log_end_offset(log);
    read_all(log, start, 700);
    buffer_printf(&out, "[%" PRId64 ", %" PRId64 ") stable %" PRId64 "\n", start, end,
                  log_last_stable_offset(log, end));
    FOR_EACH (entry, log->epochs.entries.items, (ptrdiff_t)log->epochs.entries.count)
        buffer_printf(&out, "epoch %d from %" PRId64 "\n", entry->epoch, entry->start_offset);
    for (int64_t at = start; at < end; at++) {
        int64_t offset, timestamp;
        int32_t epoch;
        assert_int_equal(log_find_timestamp(log, 1000 + 10 * at, end, &offset, &timestamp, &epoch),
                         ERR_NONE);
        if (offset != at || epoch != log_epoch_at(log, at))
            buffer_printf(&out, "at %" PRId64 ": %" PRId64 " epoch %d\n", at, offset, epoch);
    }
    for (int id = PRODUCER; id <= TXN_PRODUCER; id++) {
        struct printing printing = {&out, id};
        log_each_producer(log, print_producer, &printing);
    }
    log_each_aborted(log, start, end, print_aborted, &out);
    buffer_append(&out, "", 1);
    return (char *)out.data;
}

/* --- The protocols --- */

static const struct protocol PROTOCOLS[] = {
    {"a leader appends, rolls and flushes",
     {{lead, 3}, {flush_all, 0}},
     {{lead, 20}, {flush_all, 0}, {lead, 40}, {flush_all, 0}},
     {{lead, 50}}},
    {"a follower appends, rolls and flushes",
     {{follow, 3}, {flush_all, 0}},
     {{follow, 20}, {flush_all, 0}, {follow, 40}, {flush_all, 0}},
     {{follow, 50}}},
    {"a new log", {{0}}, {{open_log, 0}, {follow, 3}, {flush_all, 0}}, {{follow, 30}}},
    {"a truncation",
     {{follow, 40}, {flush_all, 0}, {another_leader, 1}},
     {{truncate_to, 21}},
     {{follow, 36}}},
    {"a truncation of what was not flushed",
     {{follow, 20}, {flush_all, 0}, {follow, 45}, {another_leader, 1}},
     {{truncate_to, 29}, {follow, 33}, {flush_all, 0}},
     {{follow, 42}}},
    {"starting over",
     {{follow, 40}, {flush_all, 0}, {another_leader, 1}},
     {{start_over, 30}},
     {{follow, 60}}},
    {"a new log starts over", {{0}}, {{start_over, 2}}, {{follow, 30}}},
    {"starting over twice", {{start_over, 30}}, {{start_over, 20}}, {{follow, 40}}},
    {"two truncations",
     {{follow, 20}, {flush_all, 0}, {follow, 45}, {another_leader, 1}},
     {{truncate_to, 37}, {truncate_to, 29}},
     {{follow, 42}}},
    {"records are deleted",
     {{follow, 40}, {flush_all, 0}},
     {{raise_start, 25}, {delete_old, 1000}},
     {{follow, 50}}},
    {"a clean stop",
     {{follow, 30}, {flush_all, 0}},
     {{clean_stop, 0}, {open_log, 1}},
     {{follow, 50}}},
    {"opening after a crash",
     {{follow, 20}, {flush_all, 0}, {follow, 45}},
     {{open_log, 0}, {flush_all, 0}},
     {{follow, 50}}},
    {"opening after a crash in the middle of a batch",
     {{follow, 20}, {flush_all, 0}, {follow, 33}, {tear, 0}},
     {{open_log, 0}, {flush_all, 0}},
     {{follow, 50}}},
    {"opening without offset indexes",
     {{follow, 33}, {flush_all, 0}, {clean_stop, 0}, {lose_indexes, 0}},
     {{open_log, 1}},
     {{follow, 50}}},
};

static void run(struct world *w, const struct step *step)
{
    int err;
    for (int tries = 0; (err = step->run(w, step->arg)) != 0; tries++) {
        assert_true(tries < 3);
        assert_int_not_equal(err, ERR_CORRUPT_MESSAGE); /* the replica would be fetched again */
        if (w->log == nullptr || !log_is_failed(w->log))
            continue;
        w->recovery_point = log_tell_recovery_point(w->log); /* a checkpoint is written first */
        assert_int_equal(open_log(w, 0), ERR_NONE);
    }
    if (w->log != nullptr)
        w->recovery_point = log_tell_recovery_point(w->log);
}

static void run_all(struct world *w, const struct step *steps)
{
    for (int i = 0; i < STEPS_MAX && steps[i].run != nullptr; i++)
        run(w, &steps[i]);
}

static void check(struct log *log, const char *expected, const char *when)
{
    char *found = describe(log);
    if (strcmp(found, expected) != 0)
        fail_msg("%s:\n%s\nexpected:\n%s", when, found, expected);
    free(found);
}

/* Returns true if an operation failed. The first run has no failure and sets *expected. */
static bool try(const struct protocol *p, int at, int error, char **expected)
{
    struct world w = {.config = small_segments()};
    char when[160];
    w.config.segment_bytes = 1100; /* six records */
    w.config.file_delete_delay_ms = 0;
    fail_once_begin();
    w.log = open_new(&w.config);
    run_all(&w, p->before);
    fail_once_at(at, error);
    run_all(&w, p->tried);
    bool failed = fail_once_end();
    run_all(&w, p->after);
    if (*expected == nullptr)
        *expected = describe(w.log);
    snprintf(when, sizeof(when), "%s, error %d at operation %d", p->name, -error, at);
    check(w.log, *expected, when);
    run(&w, &(struct step){flush_all, 0});
    run(&w, &(struct step){clean_stop, 0});
    run(&w, &(struct step){open_log, at % 2});
    check(w.log, *expected, when);
    log_close(w.log);
    buffer_deinit(&w.batches);
    return failed;
}

FAIL_ONCE_TEST(one_failed_operation_changes_nothing_in_the_end)
{
    FOR_EACH (p, PROTOCOLS, (ptrdiff_t)ARRAY_COUNT(PROTOCOLS)) {
        char *expected = nullptr;
        assert_false(try(p, -1, 0, &expected));
        for (size_t i = 0; i < ARRAY_COUNT(FAIL_ERRORS); i++) {
            int at = 0;
            while (try(p, at, FAIL_ERRORS[i], &expected))
                at++;
            assert_true(at > 1);
        }
        free(expected);
    }
}
