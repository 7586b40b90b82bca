/*
 * Takes ChecksumReplica off the network threads. Commands and the comparisons in the background
 * have a thread and a rate each. A thread starts with its first request.
 */
#pragma once

#include "broker/core/requests/request.h"

struct checksummer;

struct checksummer *checksummer_new(const struct config *config, struct replicas *replicas);
/* Call it after the server has stopped, and before the network threads stop. */
void checksummer_free(struct checksummer *c);
void checksummer_reply(struct checksummer *c, struct request *req) ON(NET);
