/*
 * Knows whether this node certainly leads the quorum. A leader whose process was paused cannot be
 * certain: the other nodes may have elected another leader meanwhile, and it learns that only when
 * it reads its sockets.
 *
 * libraft goes on leading for an election timeout after the last time it saw that a majority had
 * answered. A leader that checks again within that time is certain to lead. An idle leader checks
 * with every heartbeat. If a check comes too late, the leader is uncertain until an entry that it
 * proposed afterwards is committed.
 *
 * Pure. Only the owner's thread calls these functions, except pulse_is_sure(), which any thread may
 * call.
 */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

struct pulse {
    uint64_t stalls; /* how often the leader became uncertain */
    _Atomic bool sure;
    _Atomic int64_t until_ms; /* the next check must come before this time */
};

void pulse_init(struct pulse *p);
/* This node no longer leads. */
void pulse_lost(struct pulse *p);
/* Called on every turn of the leader's loop. If no majority answers from now on, this node still
 * leads until until_ms. */
void pulse_turn(struct pulse *p, int64_t until_ms, int64_t now_ms);
/* An entry is committed that was proposed when `stalls` had this value. */
void pulse_confirmed(struct pulse *p, uint64_t stalls);
/* True when the last check was in time and the leadership is certain. */
bool pulse_is_sure(const struct pulse *p, int64_t now_ms);
