/* The login of the metrics: metrics.user and metrics.password, as HTTP's Basic scheme sends them.
 * They are no user of the cluster, so that a node can be watched while it has no metadata. */
#pragma once

#include "broker/core/config/config.h"
#include "broker/core/http/answer.h"

struct gate;

/* Returns NULL for an open node without that password. The other functions allow NULL. */
struct gate *gate_new(const struct config *config);
void gate_free(struct gate *g);
/* Ends the answer with 401 and returns true, unless the request has the right password. */
[[nodiscard]] bool gate_refuses(struct gate *g, struct answer *a) ON(NET);
