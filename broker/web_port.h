/* What a node serves on its HTTP ports: metrics, probes and the console. */
#pragma once

#include "proto/base/check.h"
#include "proto/base/slice.h"

struct node;
struct web_port;

/* Returns 0, or -errno after logging the reason. *out stays NULL without `http.listener` and
 * `metrics.listener`, and the other functions allow NULL. */
[[nodiscard]] int web_port_start(struct node *n, struct web_port **out);
/* The node's start is over: it serves clients. */
void web_port_started(struct web_port *w);
/* Logs the user out of the console. Any thread. */
void web_port_disconnect(struct web_port *w, struct slice user);
/* Call it after server_stop(). */
void web_port_stop(struct web_port *w);
/* Call it after the network threads have ended. */
void web_port_free(struct web_port *w);
