/*
 * All topics and partitions of the cluster, from a survey, as kafka_exporter reports them.
 */
#pragma once

#include "broker/observe/metrics/exposition.h"
#include "broker/observe/metrics/survey.h"

constexpr int METRICS_CLUSTER_TABLES = 3;
/* The tables point to the survey, whose image must not be NULL. */
void metrics_cluster_tables(const struct survey *survey,
                            struct metric_table out[METRICS_CLUSTER_TABLES]);
