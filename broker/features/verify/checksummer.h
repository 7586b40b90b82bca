/*
 * Takes ChecksumReplica off the network threads. Commands and the comparisons in the background
 * have a thread and a rate each. A thread starts with its first request.
 */
#pragma once

#include "broker/core/requests/request.h"

struct checksummer;

void checksummer_reply(struct checksummer *c, struct request *req) ON(NET);
