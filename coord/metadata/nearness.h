/*
 * Decides when the quorum's leader hands over to a voter that is nearer to a majority. Pure.
 *
 * Every command waits for the leader's round trip to a majority, and a node that does not lead adds
 * its own round trip to the leader. So one far voter costs nothing, unless it leads.
 *
 * Each node measures its round trips to the voters, and tells the others how soon it reaches a
 * majority. The leader hands over to a voter that was fit and much sooner at every look for
 * NEARNESS_WATCH_MS. So only the leader's best and the other's worst measurement count.
 *
 * This is the weakest reason to hand over: ask only if voters_next() has no step.
 */
#pragma once

#include "coord/metadata/voters.h"

/* Much sooner means in half the time, and by at least this much. The zones of one region are nearer
 * than that, and a handover delays commands, too. */
constexpr int NEARNESS_GAIN_US = 10000;
/* It covers several measurements, so that a short congestion moves nothing. */
constexpr int NEARNESS_WATCH_MS = 30000;
/* A node tries at most once in this time, in case the handover fails or the links keep changing. */
constexpr int NEARNESS_REST_MS = 300000;

/* What a node remembers between two looks. It begins zeroed. */
struct nearness {
    uint64_t watched; /* the Raft id of a voter that is much sooner; 0: none */
    int64_t since_ms, looked_ms;
    int64_t rests_until_ms;
};

/* The round trip in which a voter reaches a majority. trips_us has those to all other voters. In
 * both, 0 means that it is not known. */
int32_t nearness_majority_us(const int32_t *trips_us, int count);

/* The leader calls it at least once a second. Returns the voter to hand over to now, or NULL. */
const struct voters_member *nearness_look(struct nearness *n, const struct voters_member *members,
                                          int count, int64_t now_ms);
