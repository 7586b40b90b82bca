/*
 * What this broker counts of its requests, and where all other metrics are read from.
 *
 * The names are those that dashboards use. Kafka's own metrics have the names that the JMX exporter
 * gives them (kafka_server_...). Topics and groups have those of kafka_exporter
 * (kafka_consumergroup_lag ...).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct config;
struct budget;
struct handler;
struct metrics;
struct mirror_control;
struct self;
struct quorum;
struct replicas;
struct server;
struct groups;
struct patrol;
struct peers;
struct telemetry;
struct tiers;
struct wiring;
struct work_queue;
struct net;

/* What the metrics are read from. */
struct metrics_parts {
    struct metrics *counters;
    const struct config *config;
    const struct server *server;
    struct self *self;
    struct quorum *quorum;
    struct replicas *replicas;
    struct groups *groups;
    struct queues *queues;
    struct telemetry *telemetry;
    struct budget *memory;
    struct peers *peers; /* connections to other brokers */
    struct wiring *wiring;
    struct tiers *tiers; /* NULL: there is no store */
    const struct patrol *patrol;
    struct mirror_control *mirror_control;
    const struct net *net;    /* the threads that serve clients */
    struct work_queue *scans; /* reads the metadata's tables */
    bool partitions;          /* metrics.partitions: there are series for single partitions */
};

struct metrics *metrics_new(void);
void metrics_free(struct metrics *m);

/* Counts an answered request and its duration. The duration includes the time when it was parked.
 * Any thread, without a lock. */
void metrics_answered(struct metrics *m, const struct handler *handler, int64_t duration_us);
