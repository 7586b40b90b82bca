/*
 * Metrics of the topics and partitions that have a replica on this broker. What is true of a
 * partition is reported by its leader, so sums over all brokers are right.
 */
#pragma once

#include "broker/observe/metrics/exposition.h"
#include "broker/observe/metrics/metrics.h"

struct metrics_topics;

/* Reads the numbers. The result does not change any more. */
struct metrics_topics *metrics_topics_read(const struct services *from);
void metrics_topics_free(struct metrics_topics *t);

constexpr int METRICS_TOPICS_TABLES = 3;
/* The tables point to `t`. */
void metrics_topics_tables(const struct metrics_topics *t,
                           struct metric_table out[METRICS_TOPICS_TABLES]);
