/*
 * Explains why a partition has no leader and what would bring it back, and finds out which failed
 * replicas a broker still has to report to the controller. Pure.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/buffer.h"

/* Appends one sentence about a partition whose leader is -1. */
void offline_explain(const struct image *img, const struct image_topic *topic, int32_t index,
                     struct buffer *out);

enum offline_news { OFFLINE_KNOWN, OFFLINE_FAILED, OFFLINE_RETURNED };

/* What this broker has to report about its replica. `works` is false when the replica has failed.
 * Once the controller has accepted a report, the result is OFFLINE_KNOWN, so a report never causes
 * another one. */
enum offline_news offline_news(const struct image_partition *p, int32_t node_id, bool works);
/* Whether this broker has to report its log (best_log.h). A replica that has failed, or works
 * again, reports that first. A replica that is sure to be complete is elected without a report. */
bool offline_wants_report(const struct image_partition *p, int32_t node_id, bool works);
