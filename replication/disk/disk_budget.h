/*
 * Decides how background work shares a disk with commits. It is pure; pieces.h carries it out.
 *
 * All background work of a disk is cut into pieces, and one piece at a time is in the disk's queue.
 * So a commit waits for one piece at most. A piece takes a few ms, or about as long as a commit on
 * a slower disk. While there are commits, a short rest follows each piece.
 *
 *   idle disk   |piece|piece|piece|piece|
 *   commits     |piece|c |piece|c |piece|
 *
 * Times are monotonic. The structs begin zeroed.
 */
#pragma once

#include <stdint.h>

constexpr int DISK_BUDGET_WRITE_BYTES_MIN = 512 << 10; /* 4 ms of a small cloud disk */
constexpr int DISK_BUDGET_WRITE_BYTES_MAX = 4
                                            << 20; /* a disk's cache may hide what a write costs */
constexpr int DISK_BUDGET_FREE_BYTES = 4 << 20;    /* with `discard`, a MiB takes about 1 ms */
constexpr int DISK_BUDGET_SHORT_BYTES = 1 << 30;   /* one more segment may fill such a disk */

struct disk_budget {
    int64_t write_bytes;       /* of a piece, as it was learned */
    int64_t ended_us, next_us; /* when the last piece ended, and when the next one may begin */
    int64_t freed_us;          /* when something was last freed */
    int64_t written_bytes;     /* that of struct disk_budget_space, at the last decision to free */
    int64_t owed_bytes;        /* written since the freeing began, and not made up for */
};

struct disk_budget_piece {
    int64_t began_us, ended_us;
    int64_t written_bytes; /* 0: it has read or freed */
};

struct disk_budget_commits {
    int64_t quickest_us; /* of the disk's recent syncs; -1: none */
    int64_t began_us;    /* of the last commit; 0: none */
};

/* How much the next piece may read or write. It is learned from writes, because a read may come
 * from the page cache. */
int64_t disk_budget_write_bytes(const struct disk_budget *b, int64_t now_us);
/* How much a piece may free: a multiple of DISK_BUDGET_FREE_BYTES. */
int64_t disk_budget_free_bytes(struct disk_budget_commits commits);
/* Sets b->next_us. */
void disk_budget_piece_ended(struct disk_budget *b, struct disk_budget_piece piece,
                             struct disk_budget_commits commits);

struct disk_budget_space {
    int64_t free_bytes;    /* below 0: not known */
    int64_t written_bytes; /* by all work, since the start */
    bool full;             /* a write has just been refused */
};

enum disk_budget_freeing {
    DISK_BUDGET_FREE_IN_TURN,
    DISK_BUDGET_FREE_NOW, /* this piece, because deleting has to keep up with writing */
    DISK_BUDGET_FREE_ALL  /* the whole file: the disk is short of space */
};

/* How `bytes` are freed. The caller sets b->freed_us when that is done. */
enum disk_budget_freeing disk_budget_free(struct disk_budget *b, int64_t bytes,
                                          struct disk_budget_space space, int64_t now_us);

/* A new segment needs about five syncs. If those of many logs overload a disk, its followers fall
 * behind for good, because they copy one segment with each flush. Returns for how long its logs put
 * off rolls by age, after a flush with new files that has waited and run for `took_ms`. */
int64_t disk_budget_roll_pause_ms(int64_t took_ms);

struct disk_budget_follower {
    int64_t flushed_offset, end_offset;
    int64_t leader_offset; /* the high watermark, as the leader has just told it */
};

/* A follower that is not in sync. */
struct disk_budget_catch_up {
    int64_t since_us;                 /* 0: it has just begun */
    struct disk_budget_follower then; /* at that time */
    struct disk_budget_follower goal; /* when its last flush had ended */
    bool hurries;                     /* its appends count as commits */
};

/* The follower has got records. They are background work, except in two cases:
 *
 * - Its last flush has reached what the leader had before. The leader then waits for it, so that it
 *   can join the ISR (partition/isr.c).
 * - It copies less than twice as fast as the leader's log grows. Rests could then keep it from ever
 *   catching up. */
void disk_budget_catch_up_note(struct disk_budget_catch_up *c, struct disk_budget_follower now,
                               int64_t now_us);
