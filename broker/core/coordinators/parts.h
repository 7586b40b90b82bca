/*
 * What the coordinators of this node use. Each module of this folder keeps a copy.
 */
#pragma once

#include "broker/core/config/config.h"
#include "broker/core/net/net.h"
#include "broker/self.h"
#include "coord/quorum/quorum.h"

struct budget;
struct peers;
struct work_queue;

struct coordinator_parts {
    const struct config *config;
    struct self *self;
    struct quorum *quorum;
    struct events *events;
    struct peers *peers;       /* connections to other brokers */
    struct work_queue *scans;  /* reads of whole tables */
    struct budget *memory;     /* client.memory.max.bytes */
    struct net_thread *thread; /* runs the timers, and receives the results of commands */
};
