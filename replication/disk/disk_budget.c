/* See disk_budget.h. */
#include "replication/disk/disk_budget.h"

#include "proto/base/check.h"

constexpr int PIECE_US = 4000;
constexpr int PIECE_SYNCS =
    2; /* on a slow disk, shorter pieces would spend most of their time seeking */
constexpr int CACHED_US = 100; /* a write that ends sooner had nothing to do */
/* A cloud disk is quick until it has used up a burst. Pieces must still be small at that moment. */
constexpr int GROWTH_PART = 16;
constexpr int PAUSE_US = 100000;    /* after so long without a piece, the work counts as new */
constexpr int COMMITS_US = 1000000; /* after so long without a commit, the disk counts as idle */
constexpr int REST_PART = 4;
constexpr int REST_US_MAX = 50000; /* a piece that met a hang tells nothing about the next one */
constexpr int FREE_SYNC_US =
    2000; /* each piece of freeing needs a sync, so slower disks free more */
constexpr int FREE_PIECES_MAX = 16;
constexpr int CATCH_UP_US = 1000000;
/* A follower whose flushes take twice as long cannot join an ISR (partition/isr.c). */
constexpr int ROLL_SLOW_MS = 500;
constexpr int ROLL_PART = 10;
constexpr int ROLL_PAUSE_MS_MAX =
    60000; /* a flush that met a hang tells nothing about the next ones */

int64_t disk_budget_write_bytes(const struct disk_budget *b, int64_t now_us)
{
    return MAX(now_us - b->ended_us < PAUSE_US ? b->write_bytes : 0,
               (int64_t)DISK_BUDGET_WRITE_BYTES_MIN);
}

int64_t disk_budget_free_bytes(struct disk_budget_commits commits)
{
    int64_t pieces = MAX(commits.quickest_us / FREE_SYNC_US, (int64_t)1);
    return MIN(pieces, (int64_t)FREE_PIECES_MAX) * DISK_BUDGET_FREE_BYTES;
}

static int64_t next_write_bytes(int64_t bytes, struct disk_budget_piece piece, int64_t sync_us)
{
    int64_t took_us = piece.ended_us - piece.began_us;
    int64_t wanted_us = MAX(PIECE_SYNCS * sync_us, (int64_t)PIECE_US);
    if (piece.written_bytes > 0 && took_us > wanted_us)
        return bytes * wanted_us / took_us;
    if (piece.written_bytes >= bytes && took_us > CACHED_US)
        return MIN(bytes + bytes / GROWTH_PART, (int64_t)DISK_BUDGET_WRITE_BYTES_MAX);
    return bytes;
}

void disk_budget_piece_ended(struct disk_budget *b, struct disk_budget_piece piece,
                             struct disk_budget_commits commits)
{
    int64_t sync_us = MAX(commits.quickest_us, (int64_t)0);
    /* Any operation takes the time of a sync, without keeping others from the disk. */
    int64_t busy_us = MAX(piece.ended_us - piece.began_us - sync_us, (int64_t)0);
    bool idle = commits.began_us == 0 || piece.began_us - commits.began_us > COMMITS_US;
    b->write_bytes = next_write_bytes(disk_budget_write_bytes(b, piece.began_us), piece, sync_us);
    b->ended_us = piece.ended_us;
    b->next_us = piece.ended_us + (idle ? 0 : MIN(busy_us / REST_PART, (int64_t)REST_US_MAX));
}

enum disk_budget_freeing disk_budget_free(struct disk_budget *b, int64_t bytes,
                                          struct disk_budget_space space, int64_t now_us)
{
    bool goes_on = b->freed_us != 0 && now_us - b->freed_us < PAUSE_US;
    b->owed_bytes = goes_on ? b->owed_bytes + space.written_bytes - b->written_bytes : 0;
    b->written_bytes = space.written_bytes;
    if (space.full || (space.free_bytes >= 0 && space.free_bytes < DISK_BUDGET_SHORT_BYTES))
        return DISK_BUDGET_FREE_ALL;
    if (b->owed_bytes < bytes)
        return DISK_BUDGET_FREE_IN_TURN;
    b->owed_bytes -= bytes;
    return DISK_BUDGET_FREE_NOW;
}

int64_t disk_budget_roll_pause_ms(int64_t took_ms)
{
    return took_ms < ROLL_SLOW_MS ? 0 : MIN(ROLL_PART * took_ms, (int64_t)ROLL_PAUSE_MS_MAX);
}

void disk_budget_catch_up_note(struct disk_budget_catch_up *c, struct disk_budget_follower now,
                               int64_t now_us)
{
    if (c->since_us == 0)
        *c = (struct disk_budget_catch_up){now_us, now, now, false};
    bool joins = now.flushed_offset >= c->goal.leader_offset;
    if (now.flushed_offset != c->goal.flushed_offset)
        c->goal = now;
    if (!joins && now_us - c->since_us < CATCH_UP_US)
        return;
    int64_t copied = now.end_offset - c->then.end_offset;
    c->hurries = joins || copied / 2 < now.leader_offset - c->then.leader_offset;
    c->since_us = now_us;
    c->then = now;
}
