/*
 * For answers that say that something exists, or that it does not. A node that was cut off may have
 * old metadata, and the client would take the answer for the state of the cluster.
 */
#pragma once

#include "broker/core/requests/request.h"

/* Call this before giving such an answer to a request that changes something. If it returns true,
 * the handler must return now, and runs again with the newest metadata. In the second run it
 * returns false. If the node cannot get the newest metadata, the connection is closed, so that the
 * client asks another node. */
[[nodiscard]] bool request_catch_up(struct request *req) ON(NET);
