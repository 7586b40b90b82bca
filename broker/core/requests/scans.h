/*
 * One thread for reads that go through a whole table of the metadata or through all topics.
 * Examples are lists of groups and transactions, and the groups of a slot that moved to this node.
 * On a network thread such a read would delay all connections of that thread.
 *
 * One scan runs at a time. The node's own scans run before those of clients. A connection is not
 * read from while one of its scans is under way, so that no client can fill the queue.
 */
#pragma once

#include "broker/core/requests/request.h"

struct scans;

struct scans *scans_start(void);
/* Stops the thread. It first runs the node's own waiting scans. It drops the clients' scans, whose
 * connections are closed already. Call it before the network threads stop. */
void scans_stop(struct scans *s);
void scans_free(struct scans *s);
/* Runs fn(arg) on the scans thread. May be called on any thread. After scans_stop() it runs at once
 * on the caller's thread. */
void scans_run(struct scans *s, void (*fn)(void *arg), void *arg);
/* Runs fill(req) on the scans thread and then sends the answer. `fill` may write the answer and use
 * the request's arena. */
void scans_reply(struct scans *s, struct request *req, void (*fill)(struct request *req)) ON(NET);
