/*
 * What a node has promised to the others: its term, its vote, and the entries that it has stored.
 * Pure.
 *
 * libraft's files do not show that one of these is lost. The vote has no checksum, and damage in
 * the newest entries looks like a write that a crash interrupted. So the promises are noted in a
 * file of their own, log.promises, before another node hears of them. The note is synced only when
 * it promises less than before. After a power cut it may be old, but it never promises too much.
 */
#pragma once

#include <raft.h>

struct promises {
    raft_id id; /* the Raft id that made them; 0: there is no note */
    raft_term term;
    raft_id vote;
    raft_index index;
};

/* Says which promise of the note the log does not keep. NULL: it keeps all. */
const char *promises_broken(const struct promises *noted, const struct promises *log);
