/*
 * What a replica does when the metadata cannot be sure of it: it is noticed if its log is missing,
 * it reports how far its log goes, and it continues with what is left if it is elected although it
 * is damaged. All calls come from the thread that calls replicas_apply().
 */
#pragma once

#include "proto/log_report.h"
#include "replication/replicas/replicas.h"

/* The metadata counts on this replica. If no log of it was found at the start, an empty one does
 * not simply take its place. `lost`: a log folder is gone, so the replica is damaged. Otherwise the
 * log may never have been written. It is then created once the metadata is no longer sure of it. */
void replicas_expect(struct replicas *rs, struct slice topic, struct uuid topic_id, int32_t index,
                     bool lost);
/* Whether a replica that was lost still has no log. */
bool replicas_miss_any(struct replicas *rs);

/* Describes the replica's log. The partition has no leader, and the replica knows that. The first
 * report of a damaged log reads all of it. Returns false if replicas_apply() has to be repeated
 * first, because the replica waited for its disk. */
bool replicas_report(struct replicas *rs, struct uuid topic_id, int32_t index,
                     struct log_report *out);
