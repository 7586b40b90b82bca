/*
 * What Kubernetes and load balancers ask. Both answer 200 or 503, with one line that says why.
 *
 *   /livez    the network threads turn. This is true while the logs load
 *   /readyz   the node serves clients, and after its start its replicas came back in sync
 */
#pragma once

#include "broker/core/http/answer.h"
#include "broker/observe/metrics/metrics.h"

struct probes;

struct probes *probes_new(const struct services *from, bool is_broker);
/* The node accepts clients now. Any thread. */
void probes_started(struct probes *p);
/* Returns false if the path is none of the two. */
[[nodiscard]] bool probes_serve(struct probes *p, struct answer *a) ON(NET);
/* Call it after the network threads have ended. */
void probes_free(struct probes *p);
