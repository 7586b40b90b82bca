/*
 * Scrapes of Prometheus, from the request to the last piece of the answer.
 *
 *   /metrics           this broker, the partitions that it leads, all groups
 *   /metrics/cluster   what kafka_exporter reports: all partitions and groups of the cluster
 *   /clients           the clients' own metrics (telemetry.h)
 *   ?groups=led        only the lag in partitions that this broker leads
 *   ?collect=NAME,…    only families whose names begin so
 */
#pragma once

#include "broker/core/http/answer.h"
#include "broker/core/net/net.h"
#include "broker/observe/metrics/metrics.h"

struct scrapes;

/* `thread` is the one of the HTTP port. */
struct scrapes *scrapes_new(const struct services *from, struct net_thread *thread);
/* Returns false if the path is none of those above. */
[[nodiscard]] bool scrapes_serve(struct scrapes *all, struct answer *a) ON(NET);
/* Ends the scrapes that are under way. It must not be called on a network thread. */
void scrapes_free(struct scrapes *all);
