/* Metrics of share groups, from a survey: one series for each group and topic. */
#pragma once

#include "broker/observe/metrics/exposition.h"
#include "broker/observe/metrics/survey.h"

struct metrics_queues;

/* With `led`, only the partitions that this broker leads are added up. */
struct metrics_queues *metrics_queues_read(const struct metrics_parts *from,
                                           const struct survey *survey, bool led);
void metrics_queues_free(struct metrics_queues *q); /* NULL is allowed */
/* The table points to `q` and the survey. */
struct metric_table metrics_queues_table(const struct metrics_queues *q);

/* What happened to records at this broker. */
void metrics_queues_print(const struct metrics_parts *from, struct exposition *e);
