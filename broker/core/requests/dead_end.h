/*
 * Keeps clients from staying with a broker that is left behind (self_is_left_behind).
 *
 * Its metadata may still name it as a leader or coordinator. A client that it refuses asks for new
 * metadata on a connection that it has, so it asks the same broker again, for ever. Only a client
 * that has lost its connection tries another broker. So this broker serves a connection for one
 * session, and then closes it at the next request that depends on its metadata.
 *
 * It may also be the last broker that runs, and then consumers need it. Java's just connect again.
 * A connection of any other client stays once it has got records. kcat ends when it has lost every
 * broker, so this rule spares it.
 *
 * Millrace's commands may be meant for just this node. They stay, and Metadata tells them.
 */
#pragma once

#include "broker/core/requests/request.h"

/* Whether the request's client should try another broker. */
bool dead_end_sends_away(const struct request *req) ON(NET);
/* Whether it is also a client that may lose its connection for that. */
bool dead_end_may_close(const struct request *req) ON(NET);
/* If so, and if its time is up, this ends the request and its connection, and returns true. */
[[nodiscard]] bool dead_end_closes(struct request *req) ON(NET);
