/*
 * A node's wall clock, compared with those of the other nodes. Pure.
 *
 * Nothing is deleted on the word of one clock. A node expires things only while its clock agrees
 * with the majority's. It does not before it has heard that time once since its start. From then on
 * it knows the time by its monotonic clock, also without a controller.
 *
 * If most clocks jump together, or the only one does, age_clock.h ignores that for an hour.
 *
 * In all functions, now_ms is the monotonic clock and wall_ms this node's wall clock.
 */
#pragma once

#include "proto/base/clock_vote.h"
#include "replication/log/cleanup/age_clock.h"

/* All zero: the node has just started. */
struct node_clock {
    enum { CLOCK_UNCHECKED, CLOCK_ALONE, CLOCK_COMPARED } best; /* the best vote so far */
    int64_t majority_ahead_ms; /* the majority's time minus the monotonic clock */
    int64_t other_ahead_ms;    /* likewise another node's, while there is no majority; or 0 */
    struct age_clock age, stamps;
};

/* Call it with each answer of the controller. */
void node_clock_hear(struct node_clock *c, struct clock_vote vote, int64_t now_ms, int64_t wall_ms);

/* How far the wall clock is ahead of the majority's; 0 if that is not known. */
int64_t node_clock_offset_ms(const struct node_clock *c, int64_t now_ms, int64_t wall_ms);
bool node_clock_agrees(const struct node_clock *c, int64_t now_ms, int64_t wall_ms);

/* The wall clock, or the majority's time if the wall clock is far from that. */
int64_t node_clock_wall_ms(const struct node_clock *c, int64_t now_ms, int64_t wall_ms);
/* The same without jumps, for times that are stored in the metadata. */
int64_t node_clock_stamp_ms(struct node_clock *c, int64_t now_ms, int64_t wall_ms);
/* A second opinion, before something is refused for its time: node_clock_wall_ms(), or another
 * node's time as long as the majority's is not known. */
int64_t node_clock_second_ms(const struct node_clock *c, int64_t now_ms, int64_t wall_ms);
/* The time that decides how old things are. */
struct age node_clock_age(struct node_clock *c, int64_t now_ms, int64_t wall_ms);
