/*
 * Answers a request from a work queue, because filling the answer would delay all connections of a
 * network thread. The node's queue `scans` reads whole tables of the metadata, or all topics. The
 * node's own jobs in it are urgent, such as loading the groups of a slot.
 *
 * A connection is not read from during its scan, so that no client can fill a queue.
 */
#pragma once

#include "broker/core/requests/request.h"
#include "proto/base/work_queue.h"

/* Runs fill(req) in the queue and then sends the answer. `fill` may write the answer and use the
 * request's arena. Stop the queue before the network threads: its waiting scans are dropped. */
void scans_reply(struct work_queue *queue, struct request *req, void (*fill)(struct request *req))
    ON(NET);
