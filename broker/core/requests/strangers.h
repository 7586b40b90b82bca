/*
 * Strangers are connections that have not finished their TLS handshake or their login. When a
 * listener has too many and another client comes, those that make no progress are closed. So silent
 * connections cannot keep other clients out, and many clients that come at once take turns.
 */
#pragma once

#include "broker/core/requests/conn.h"

constexpr int STRANGERS_LOOK_MS = 20; /* between two attempts to make room */

/* Why a stranger was closed. */
enum stranger_end { STRANGER_NO_ROOM, STRANGER_LATE, STRANGER_FRAME_SIZE, STRANGER_ENDS };

/* The strangers of one listener. */
struct strangers {
    _Atomic int count;
    _Atomic int count_max;
    _Atomic int64_t closed[STRANGER_ENDS];
};

/* Stops counting the connection as a stranger. Does nothing if it is not one. */
void strangers_leave(struct conn *c);
/* Call it before a limit closes the connection. Does nothing if it is no stranger. */
void strangers_count_end(const struct conn *c, enum stranger_end end);
/* Makes each network thread close some strangers. May be called on any thread. */
void strangers_make_room(struct net *net);
