/* One log and its journal, and what they have promised. See README.md. */
#pragma once

#include "replication/journal/replay.h"
#include "replication/log/log.h"
#include "tests/sim/cli.h"
#include "tests/sim/disk.h"

#define DATA   "/data"
#define FOLDER DATA "/t-0"
constexpr int OFFSETS_MAX = 512;
constexpr int KEYS = 4;
constexpr int NOW_MS = 1000;
constexpr int TEXT_SIZE = 32;

enum producer_id { BUSY = 7, TRANSACTIONAL, IDLE };
enum kind { NOTHING, PLAIN, OF_IDLE, IN_TXN, COMMIT, ABORT };

/* A batch with one record. */
struct entry {
    enum kind kind;
    int64_t serial; /* no other batch has it, whatever was truncated */
    int32_t epoch;
};

/* What a start finds outside the log's folder. These are durable at once. */
struct checkpoints {
    int64_t recovery_point, cleaned_offset, journal_id;
    bool clean;
};

struct world {
    struct rng rng;
    struct disk *disk;
    struct fs fs; /* checks before each change */
    struct uuid topic_id;
    struct log_config config;
    struct log *log;
    struct journal *journal;
    struct journal_counts counts;
    int64_t journal_bytes; /* 0: this seed has none */
    struct checkpoints noted;

    struct entry entries[OFFSETS_MAX];
    int64_t start_offset, end_offset;           /* at most */
    int64_t safe_start_offset, safe_end_offset; /* at least */
    int64_t compacted_offset, serials;
    int32_t epoch;
    bool starts_over;   /* any beginning of the log may be left, or an empty one */
    bool is_damaged;    /* a start may report that */
    bool is_half_done;  /* an append or a truncation is not durable yet */
    bool may_rebuild;   /* some indexes or epochs may be unsynced, until the next clean stop */
    bool has_truncated; /* since then; an old summary may seem to fit the next batches */
    bool lost_journal;  /* the log must say that it may lack records */
    bool has_reopened;
    bool knows_idle; /* the log has promised to remember the producer IDLE */
    int64_t aside[OFFSETS_MAX],
        aside_count; /* some file must have the batches with these serials */

    int64_t step, *counters;
    char *failure;
};

enum counter { CUTS, KILLS, JOURNALED, SWAPS, SET_ASIDE, COUNTERS };

void tell(struct world *w, bool fails, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
static inline int64_t timestamp_of(int64_t serial)
{
    return NOW_MS + 10 * serial;
}
void text_of(int64_t serial, char text[TEXT_SIZE]);

/* --- check.c --- */

/* Replays the journal and opens the log, as a start does. */
enum error_code start_on(const struct world *w, const struct fs *fs, struct checkpoints *noted,
                         struct log **log);
struct journal_place place_on(const struct fs *fs, struct checkpoints *noted);
void check_log(struct world *w, struct log *log);
/* A copy of the disk loses its power, and a node starts on it. */
void check_power_cut(struct world *w);
/* Finds a batch's text in any file. Returns its position, or -1. */
int64_t find_text(const struct fs *fs, int64_t serial, char path[FS_PATH_MAX]);
