/*
 * The sizes of all partitions, for the controller, which balances them. They come from Kafka's
 * DescribeLogDirs, which is sent to every unfenced broker, this one included.
 */
#pragma once

#include "broker/core/cluster/peers.h"
#include "coord/controller/balance.h"

/* Calls `done` once, on this thread, with the answers that came in time. It may take over the
 * list. */
void sizes_ask(struct peers *peers, struct net_thread *thread, struct image *img,
               void (*done)(void *arg, struct balance_sizes *sizes), void *arg) ON(NET);
