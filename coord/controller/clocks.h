/*
 * Finds the time on which most wall clocks of the cluster agree. Pure.
 *
 * Each hello tells a broker's wall clock. The controller keeps its distance to the own monotonic
 * clock, so the reading stays useful when the broker has stopped.
 *
 * The majority is one of all registered brokers and the controller. Otherwise the first node that
 * starts would be a majority by itself. Two kinds of brokers are not counted, so that the others
 * can still expire things: those with older software, and those that are silent for
 * CLOCKS_SILENCE_MS.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/clock_vote.h"
#include "proto/base/vec.h"

constexpr int CLOCKS_SILENCE_MS = 10 * 60 * 1000;
constexpr int CLOCK_NOT_TOLD = -1;

struct heard_clock {
    int32_t node_id;
    bool told;
    int64_t ahead_ms; /* its wall clock minus the monotonic clock here */
    int64_t heard_ms;
};

/* A zeroed struct is valid. */
struct clocks {
    int64_t since_ms; /* when this controller became active */
    VEC(struct heard_clock) heard;
};

void clocks_deinit(struct clocks *c);
/* This node became the active controller. */
void clocks_activate(struct clocks *c, int64_t now_ms);
/* Notes a node's wall clock, or CLOCK_NOT_TOLD. */
void clocks_hear(struct clocks *c, int32_t node_id, int64_t wall_ms, int64_t now_ms);
/* The time of the clock that differs most from `wall_ms`. */
int64_t clocks_farthest_ms(const struct clocks *c, int64_t wall_ms, int64_t now_ms);
struct clock_vote clocks_vote(const struct clocks *c, const struct image *img, int64_t now_ms);
