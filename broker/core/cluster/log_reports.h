/*
 * Tells the metadata how far this node's logs go, for partitions that have no leader
 * (coord/image/best_log.h). Many reports go into one command. All of this runs on the wiring's
 * thread.
 */
#pragma once

#include "broker/core/cluster/failures.h"

struct log_reports;

struct log_reports *log_reports_new(const struct failures_parts *parts);
void log_reports_free(struct log_reports *r);

/* Notes a partition that has no leader. Its replica has taken over that state. */
void log_reports_note(struct log_reports *r, struct uuid topic_id, int32_t index);
/* Sends the reports that the image lacks. It is the image whose roles the replicas have. */
void log_reports_turn(struct log_reports *r, const struct image *img);
/* Returns the milliseconds until log_reports_turn() has something to do, -1: nothing. */
int log_reports_wait_ms(const struct log_reports *r);
/* Whether a report waits for its answer. */
bool log_reports_under_way(const struct log_reports *r);
