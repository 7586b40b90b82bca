/*
 * Metrics of consumer groups, from a survey. Any broker can report all groups: their committed
 * offsets are in the metadata, and the leaders were asked for the ends of their partitions.
 */
#pragma once

#include "broker/observe/metrics/exposition.h"
#include "broker/observe/metrics/survey.h"

struct metrics_groups;

struct metrics_groups *metrics_groups_read(const struct survey *survey);
void metrics_groups_free(struct metrics_groups *g); /* NULL is allowed */

constexpr int METRICS_GROUPS_TABLES = 3;
/* The tables point to `g` and the survey. */
void metrics_groups_tables(const struct metrics_groups *g,
                           struct metric_table out[METRICS_GROUPS_TABLES]);
