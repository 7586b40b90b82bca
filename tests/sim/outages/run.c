/* What happens to the log in a seed of sim_outages. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "proto/records.h"
#include "replication/log/cleanup/compact.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_journal.h"
#include "replication/log/log_owner.h"
#include "replication/log/log_tail.h"
#include "replication/log/log_txn.h"
#include "replication/log/recovery/index_audit.h"
#include "replication/log/recovery/log_aside.h"
#include "tests/sim/outages/world.h"

constexpr int STEPS = 24;

static struct world w;

void tell(struct world *world, bool fails, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    if (fails)
        journal_fail(world->failure, world->step, fmt, args);
    else
        journal_line(world->step, fmt, args);
    va_end(args);
}

void text_of(int64_t serial, char text[TEXT_SIZE])
{
    snprintf(text, TEXT_SIZE, "batch %" PRId64 ".", serial);
}

static int64_t between(int64_t low, int64_t high)
{
    return low + (int64_t)rng_below(&w.rng, (uint64_t)(high - low + 1));
}

/* Returns whether the call has worked. Only a process that is being killed may fail. */
static bool works(int err, const char *what)
{
    if (err != 0 && !disk_stopped(w.disk))
        tell(&w, true, "%s fails with %d", what, err);
    return err == 0 && !disk_stopped(w.disk);
}

/* --- The disk, which is checked before each change of a name and each sync --- */

static int checked_sync(void *arg, struct fs_file file)
{
    check_power_cut(&w);
    return disk_fs(arg).sync(arg, file);
}

static int checked_sync_dir(void *arg, const char *path)
{
    check_power_cut(&w);
    return disk_fs(arg).sync_dir(arg, path);
}

static int checked_rename(void *arg, const char *from, const char *to)
{
    int err = disk_fs(arg).rename(arg, from, to);
    check_power_cut(&w);
    return err;
}

/* --- Writing --- */

static bool is_txn_open(void)
{
    for (int64_t at = w.end_offset - 1; at >= 0 && w.entries[at].kind != NOTHING; at--)
        if (w.entries[at].kind >= IN_TXN)
            return w.entries[at].kind == IN_TXN;
    return false;
}

static void build(const struct entry *e, struct buffer *out)
{
    struct batch_builder b;
    char key[TEXT_SIZE], value[2 * TEXT_SIZE] = "";
    if (e->kind == COMMIT || e->kind == ABORT) {
        struct control_record marker = {e->kind == COMMIT ? CONTROL_COMMIT : CONTROL_ABORT, 1};
        batch_build_control(out, TRANSACTIONAL, 0, &marker, timestamp_of(e->serial));
        return;
    }
    snprintf(key, sizeof(key), "%" PRId64, e->kind == PLAIN ? -(e->serial % KEYS) : e->serial);
    text_of(e->serial, value);
    batch_builder_init(&b);
    batch_builder_append(&b, timestamp_of(e->serial), slice_of(key, strlen(key)),
                         slice_of(value, TEXT_SIZE + (size_t)e->serial * 7 % TEXT_SIZE), SLICE_NULL,
                         0);
    b.header.producer_id = e->kind == PLAIN ? BUSY : e->kind == IN_TXN ? TRANSACTIONAL : IDLE;
    b.header.producer_epoch = 0;
    b.header.base_sequence = (int32_t)e->serial;
    b.header.attributes |= e->kind == IN_TXN ? BATCH_TRANSACTIONAL : 0;
    CHECK(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, out) == 0);
    batch_builder_deinit(&b);
}

static void append(void)
{
    w.is_half_done = true;
    w.may_rebuild |= w.has_truncated;
    w.epoch += between(0, 3) == 0;
    for (int64_t left = between(1, 7); left > 0 && w.end_offset < OFFSETS_MAX / 2; left--) {
        struct buffer bytes = {0};
        enum kind kind = is_txn_open() && between(0, 1) ? (enum kind)between(COMMIT, ABORT)
                         : between(0, 2) == 0           ? IN_TXN
                                                        : PLAIN;
        struct entry *e = &w.entries[w.end_offset];
        *e = (struct entry){w.end_offset == 0 ? OF_IDLE : kind, ++w.serials, w.epoch};
        build(e, &bytes);
        batch_set_offset_and_epoch(bytes.data, w.end_offset++, w.epoch);
        int err = log_append_as_follower(w.log, buffer_slice(&bytes), NOW_MS);
        buffer_deinit(&bytes);
        if (!works(err, "an append"))
            return;
    }
}

static bool journal_begin_if_wanted(void)
{
    struct journal_place place = place_on(&w.fs, &w.noted);
    if (w.journal_bytes == 0 || between(0, 3) == 0)
        return false;
    return w.journal != nullptr ||
           works(journal_open(&place, w.journal_bytes, &w.counts, &w.journal), "a new journal");
}

static int sync_flush(struct log_flush *flush)
{
    int names_error = 0;
    if (log_unflushed_bytes(w.log) == 0 || !journal_begin_if_wanted())
        return log_flush_sync(w.log, flush);
    log_join_journal(w.log, journal_new_mark(w.journal));
    log_offer_flush(w.log, flush);
    if (!journal_add(w.journal, flush) || journal_commit(w.journal, NOW_MS, &names_error) != 0)
        return names_error != 0 ? names_error : log_flush_sync(w.log, flush);
    w.counters[JOURNALED]++;
    return names_error;
}

static void flush(void)
{
    struct log_flush f;
    bool has_batches = log_flushed_end_offset(w.log) < log_end_offset(w.log);
    while (log_flush_begin(w.log, &f))
        if (!works(log_flush_end(w.log, &f, sync_flush(&f)), "a flush"))
            return;
    w.is_half_done &= !has_batches || disk_stopped(w.disk);
    w.safe_end_offset = log_flushed_end_offset(w.log);
    w.knows_idle |= w.config.tier.enabled && w.safe_end_offset > 0 && w.entries[0].kind == OF_IDLE;
}

static void write_some(void)
{
    append();
    flush();
}

static void drain(void)
{
    struct drain d = {0};
    if (w.journal == nullptr)
        return;
    journal_drain_begin(w.journal, &d);
    (void)works(journal_drain_end(w.journal, &d), "a drain");
}

static void checkpoint(void)
{
    if (disk_stopped(w.disk))
        return;
    w.noted.recovery_point = log_tell_recovery_point(w.log);
    w.noted.cleaned_offset = log_cleaned_offset(w.log);
    log_recovery_point_stored(w.log);
}

/* --- Taking away --- */

static void delete_records(void)
{
    int64_t offset = between(w.start_offset, MAX(w.start_offset, w.safe_end_offset));
    if (offset == w.start_offset)
        return;
    w.start_offset = offset;
    w.may_rebuild = true; /* a deleted segment may return, and nobody has synced its indexes */
    if (!works(log_raise_start(w.log, offset), "a new log start"))
        return;
    flush();
    if (!disk_stopped(w.disk))
        w.safe_start_offset = offset;
    (void)log_retain(w.log, NOW_MS, w.safe_end_offset, (struct log_expiry){0});
    log_remove_deleted(w.log, NOW_MS);
}

static void compact(void)
{
    struct compact_options options = {
        .map_bytes_max = 4096, .map_load_max = 0.9, .keeps_tombstones = true};
    if (!w.config.compact_enabled)
        return;
    w.may_rebuild = true; /* the summary follows the swap */
    w.compacted_offset = MAX(w.compacted_offset, w.safe_end_offset);
    struct compaction *c =
        compaction_begin(w.log, &options, timestamp_of(w.serials + 1), w.safe_end_offset);
    if (c == nullptr)
        return;
    if (works(compaction_map(c), "a compaction"))
        while (compaction_clean(c) > 0 && works(compaction_swap(c, w.log), "a swap"))
            w.counters[SWAPS]++;
    compaction_end(c, w.log, &(struct compact_stats){0});
}

static void promise_aside(int64_t offset)
{
    for (; offset < w.safe_end_offset; offset++)
        if (w.entries[offset].kind <= IN_TXN)
            w.aside[w.aside_count++] = w.entries[offset].serial;
    w.counters[SET_ASIDE] += w.aside_count;
}

static void truncate_end(void)
{
    char aside[FS_PATH_MAX];
    int64_t lowest = MAX(MAX(w.start_offset, w.compacted_offset), (int64_t)1);
    if (lowest >= w.end_offset)
        return;
    int64_t offset = between(lowest, w.end_offset - 1);
    bool keeps = between(0, 2) == 0;
    if (keeps)
        promise_aside(offset);
    w.safe_end_offset = MIN(w.safe_end_offset, offset);
    w.is_half_done = w.has_truncated = true;
    w.epoch++;
    if (keeps && !works(log_set_aside(w.log, offset, (struct log_aside){.lasts = true}, aside),
                        "setting aside"))
        return;
    if (!works(log_truncate(w.log, offset, NOW_MS), "a truncation"))
        return;
    w.safe_end_offset = w.end_offset = offset;
    w.is_half_done = false;
}

static void forget_entries(int64_t offset)
{
    memset(w.entries, 0, sizeof(w.entries));
    w.start_offset = w.end_offset = w.safe_start_offset = w.safe_end_offset = offset;
    w.compacted_offset = 0;
    w.starts_over = false;
    w.epoch++;
}

static void begin_to_start_over(void)
{
    w.starts_over = true;
    w.knows_idle = false;
    w.safe_end_offset = 0;
}

static void start_over(void)
{
    struct buffer producers = {0};
    bool is_tail = w.knows_idle;
    int64_t offset = is_tail ? w.end_offset + 2 : between(1, w.end_offset + 2);
    log_tail_producers(w.log, offset, &producers);
    begin_to_start_over();
    int err = is_tail ? log_tail_begin(w.log, offset, buffer_slice(&producers), NOW_MS)
                      : log_truncate_fully(w.log, offset);
    buffer_deinit(&producers);
    if (works(err, "starting over")) {
        forget_entries(offset);
        w.knows_idle = is_tail;
    }
}

/* The topic is deleted, and another one gets its name. */
static void replace_topic(void)
{
    char retired[FS_PATH_MAX];
    begin_to_start_over();
    w.noted = (struct checkpoints){.journal_id = w.noted.journal_id};
    w.is_damaged = true; /* the old folder may return in part, and a start removes it */
    CHECK(log_retire(w.log, retired) == 0 && partition_folder_remove(&w.fs, retired) == 0);
    w.topic_id.bytes[0]++;
    forget_entries(0);
    CHECK(log_open(FOLDER, &w.fs, &w.config, w.topic_id, false, 0, NOW_MS, &w.log) == ERR_NONE);
    write_some();
    w.is_damaged = false;
}

/* --- What the scrubber does to a closed segment --- */

static void mend(void)
{
    struct segment *made, *seg = log_segment_at(w.log, between(w.start_offset, w.end_offset));
    if (seg == nullptr || seg->end_offset > w.safe_end_offset || seg == log_active_segment(w.log))
        return;
    /* After a stop, a truncation or a compaction, new indexes differ from the segment's summary. */
    if (w.has_reopened || w.has_truncated || w.may_rebuild) {
        w.may_rebuild = true;
        (void)works(log_replay_from(w.log, seg, NOW_MS), "a replay");
        return;
    }
    CHECK(segment_acquire(seg) == 0);
    if (works(index_rebuild(seg, seg->size, w.config.index_interval_bytes, &made), "new indexes"))
        (void)works(index_rebuild_swap(w.log, seg, made), "their swap");
    segment_release(seg);
    segment_unref(made);
}

/* --- Stops and starts --- */

static void end_process(void)
{
    log_close(w.log);
    journal_free(w.journal);
    w.log = nullptr;
    w.journal = nullptr;
}

/* What the log has now is what it may have from now on. */
static void start(void)
{
    disk_resume(w.disk);
    if (!works(start_on(&w, &w.fs, &w.noted, &w.log), "a start"))
        return;
    check_log(&w, w.log);
    if (w.starts_over && works(log_truncate_fully(w.log, 1), "starting over again"))
        forget_entries(1);
    w.has_reopened = w.step > 0;
    w.has_truncated |= log_end_offset(w.log) < w.end_offset;
    w.start_offset = log_start_offset(w.log);
    w.end_offset = log_end_offset(w.log);
    w.is_damaged = false;
    w.epoch++;
}

static void stop(bool clean)
{
    flush();
    if (w.journal != nullptr && !works(journal_close(w.journal), "the journal's end"))
        return;
    log_forget_journal(w.log);
    if (clean && works(log_checkpoint(w.log), "a clean stop")) {
        checkpoint();
        w.noted.clean = true;
        w.may_rebuild = w.has_truncated = false;
    }
    check_power_cut(&w);
}

static void restart(void)
{
    stop(true);
    end_process();
    start();
}

static void cut_power(void)
{
    disk_stop_after(w.disk, 0);
    end_process();
    (void)disk_crash(w.disk, &w.rng);
    start();
}

/* Returns the file of a batch that is durable, and the position of its text; -1: there is none. */
static int64_t choose_victim(int64_t lowest, int64_t *offset, char path[FS_PATH_MAX])
{
    struct fs fs = disk_fs(w.disk);
    if (lowest >= w.safe_end_offset)
        return -1;
    *offset = between(lowest, w.safe_end_offset - 1);
    int64_t position = find_text(&fs, w.entries[*offset].serial, path);
    return strncmp(path, FOLDER "/", sizeof(FOLDER)) == 0 ? position : -1;
}

static void lose_index(void)
{
    char path[FS_PATH_MAX + 16];
    int64_t offset;
    /* Only a summary tells that transactions are missing, and those of a compaction are
     * unsynced. */
    const char *ending = w.compacted_offset == 0 && between(0, 1) ? ".txnindex" : ".index";
    stop(true);
    end_process();
    (void)disk_crash(w.disk, &w.rng);
    if (choose_victim(w.start_offset, &offset, path) >= 0) {
        snprintf(strrchr(path, '.'), 16, "%s", ending);
        (void)disk_fs(w.disk).remove(w.disk, path);
        disk_settle_names(w.disk);
        w.may_rebuild = true;
    }
    start();
}

/* The batches after the damaged one are set aside. */
static void flip_bits(void)
{
    struct fs fs = disk_fs(w.disk);
    struct fs_file file;
    char path[FS_PATH_MAX];
    int64_t offset, lowest = MAX(MAX(w.start_offset, w.compacted_offset), w.noted.recovery_point);
    stop(false);
    end_process();
    (void)disk_crash(w.disk, &w.rng);
    int64_t position = choose_victim(MAX(lowest, (int64_t)1), &offset, path);
    if (position >= 0) {
        CHECK(fs.open(fs.arg, path, FS_WRITE, &file) == 0);
        CHECK(fs_write_at(&fs, file, "?", 1, position) == 0 && fs.sync(fs.arg, file) == 0);
        fs.close(fs.arg, file);
        promise_aside(offset + 1);
        w.safe_end_offset = offset;
        w.is_damaged = true;
    }
    start();
}

static void lose_journal(void)
{
    if (w.journal == nullptr || w.safe_end_offset == 0)
        return;
    flush();
    drain();
    end_process();
    (void)disk_crash(w.disk, &w.rng);
    CHECK(disk_fs(w.disk).remove(w.disk, DATA "/" JOURNAL_FILE) == 0);
    disk_settle_names(w.disk);
    w.is_damaged = w.lost_journal = true;
    start();
}

/* --- A seed --- */

static const struct step {
    const char *name;
    void (*run)(void);
    int weight;
    bool may_be_killed;
} KINDS[] = {
    {"writes", write_some, 12, true},
    {"appends", append, 3, true},
    {"drains", drain, 3, true},
    {"writes a checkpoint", checkpoint, 5, false},
    {"deletes records", delete_records, 2, true},
    {"compacts", compact, 4, true},
    {"truncates", truncate_end, 3, true},
    {"starts over", start_over, 1, true},
    {"mends indexes", mend, 2, true},
    {"becomes another topic's", replace_topic, 1, false},
    {"loses its journal", lose_journal, 1, false},
    {"restarts", restart, 1, false},
    {"loses power", cut_power, 1, false},
    {"loses an index", lose_index, 1, false},
    {"gets a damaged batch", flip_bits, 1, false},
};

static void step(void)
{
    const struct step *kind = nullptr;
    int64_t weights = 0;
    FOR_EACH (it, KINDS, ARRAY_COUNT(KINDS))
        if (between(1, weights += it->weight) <= it->weight)
            kind = it;
    bool is_killed = kind->may_be_killed && between(0, 7) == 0;
    tell(&w, false, "[%" PRId64 ", %" PRId64 "), durable to %" PRId64 ": %s%s", w.start_offset,
         w.end_offset, w.safe_end_offset, kind->name, is_killed ? ", and is killed" : "");
    w.aside_count = 0;
    w.lost_journal = false;
    if (is_killed)
        disk_stop_after(w.disk, (int)between(0, between(0, 40)));
    kind->run();
    if (is_killed) {
        w.counters[KILLS]++;
        disk_stop_after(w.disk, 0);
        end_process();
        start();
    }
    for (int i = 0; i < 3; i++)
        check_power_cut(&w);
}

static bool run(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    w = (struct world){.disk = disk_new(), .counters = counters, .failure = failure};
    failure[0] = '\0';
    rng_init(&w.rng, seed);
    w.fs = disk_fs(w.disk);
    w.fs.sync = checked_sync;
    w.fs.sync_dir = checked_sync_dir;
    w.fs.rename = checked_rename;
    w.topic_id.bytes[0] = 1;
    w.config = log_config_default();
    w.config.segment_bytes = (int32_t)between(500, 1200);
    w.config.index_interval_bytes = 128;
    w.config.file_delete_delay_ms = 0;
    w.config.compact_enabled = seed % 3 == 0;
    w.config.tier.enabled = seed % 3 == 1;
    w.config.tier.local_ms = w.config.tier.local_bytes = -1;
    w.journal_bytes = seed % 2 * (2048 << between(0, 4));
    CHECK(w.fs.make_dir(w.fs.arg, DATA) == 0);
    start();
    for (w.step = 1; w.step <= STEPS && failure[0] == '\0'; w.step++)
        step();
    disk_stop_after(w.disk, 0);
    end_process();
    disk_free(w.disk);
    return failure[0] == '\0';
}

static void print_plan(uint64_t seed)
{
    (void)seed;
    printf("compacted=%d tiered=%d journal_bytes=%" PRId64 "\n", w.config.compact_enabled,
           w.config.tier.enabled, w.journal_bytes);
}

int main(int argc, char **argv)
{
    static const char *const NAMES[] = {"cuts", "kills", "journaled", "swaps", "set_aside"};
    return cli_main(&(struct simulation){NAMES, COUNTERS, run, print_plan}, argc, argv);
}
