/*
 * Leader hints (KIP-951). An answer that refuses a request because the leader changed also names
 * the new leader and its address. So the client needs no Metadata request after a failover.
 */
#pragma once

#include "broker/core/requests/request.h"

constexpr int LEADER_HINT_PRODUCE_VERSION = 10;
constexpr int LEADER_HINT_FETCH_VERSION = 16;
constexpr int LEADER_HINTS_MAX = 32; /* endpoints in one answer; further leaders get none */

/* The leaders that one answer names, each of them once. */
struct leader_hints {
    int32_t leaders[LEADER_HINTS_MAX];
    int count;
};

/* Finds the partition's leader and leader epoch in the newest image, and adds the leader to
 * `hints`. Both are -1 if there is no leader. The request may have waited during the failover, so
 * its own image is replaced by the newest one. */
void leader_hints_find(struct leader_hints *hints, struct request *req, struct slice topic,
                       struct uuid topic_id, int32_t index, struct current_leader *out);
/* Returns the answer's node_endpoints: the addresses of the leaders that were found. Call it after
 * the last leader_hints_find(). The texts are borrowed from the request's image. */
struct node_endpoint *leader_hints_endpoints(const struct leader_hints *hints, struct request *req,
                                             int32_t *count);
