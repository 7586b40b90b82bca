/*
 * How long the journal waits between two commits, and a drain between two syncs. Pure.
 *
 * Each sync costs the disk and the CPU about the same, and so does the round of fetches that
 * follows it. So dense flushes are gathered. A follower asks its leaders again after a commit, and
 * an answer that just misses the next one would wait for a whole round. So the pause ends when the
 * leaders have answered that were in both of the last two commits. That pays only if they are few,
 * and if the commits are much for them.
 *
 * A set of leaders has the pause_leader() of each.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* What the last commits were like. It begins zeroed. */
struct pauses {
    int64_t usual_us;
    uint64_t last; /* the leaders of the last one */
};

/* The flushes of one commit. It begins zeroed. */
struct pause_round {
    uint64_t leaders;
    int64_t flushes, followed; /* all, and those of records from these leaders */
};

struct pause {
    int64_t us;       /* at most */
    uint64_t awaited; /* 0: it takes the whole time */
};

/* Whether the flushes came so densely that the journal should pause between its commits. */
bool pause_pays(int64_t entries_a_second, int64_t syncs_a_second);
/* Two nodes may share a bit. The first of them then answers for both. */
uint64_t pause_leader(int32_t node_id);
/* Counts a flush. `leader` is 0 if nobody can be awaited for such records. */
void pause_note(struct pause_round *round, uint64_t leader);
/* Returns the pause after a commit that took `commit_us`. */
struct pause pause_after(struct pauses *p, int64_t commit_us, const struct pause_round *round);
bool pause_is_over(uint64_t awaited, uint64_t answered);

/* How long a drain that is in no hurry leaves the disk to the commits after the sync of one of
 * its segments. */
int64_t pause_of_drain_us(int64_t sync_us, size_t segments);
