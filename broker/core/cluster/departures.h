/*
 * Brokers that were fenced a moment ago. Metadata answers still list them for some seconds. When a
 * broker is no longer listed, librdkafka closes its connection to it, and the partitions that it
 * was about to move to their new leaders are delayed by a second. Apache Kafka lists a killed
 * broker for its whole session timeout, so clients are used to this.
 */
#pragma once

#include "coord/image/image.h"

constexpr int DEPARTURE_LISTED_MS = 5000;

struct departures;

struct departures *departures_new(void);
void departures_free(struct departures *d);
/* Call it for each new image, in their order. */
void departures_note(struct departures *d, const struct image *img, int64_t now_ms);
/* Returns true if this broker was fenced within the last DEPARTURE_LISTED_MS. Any thread. */
bool departures_recent(struct departures *d, int32_t node_id, int64_t now_ms);
