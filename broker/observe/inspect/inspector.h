/* The threads that answer consoles. They start when they are first needed. */
#pragma once

#include "broker/core/requests/request.h"
#include "broker/subsystem.h"

struct inspector;

struct inspector *inspector_new(const struct services *from);
/* Starts the history, unless it runs. Any thread. */
void inspector_start(struct inspector *in);
/* Call it after server_stop(), before the network threads stop. */
void inspector_free(struct inspector *in);

/* Each answers the request later. */
void inspector_figures(struct inspector *in, struct request *req) ON(NET);
void inspector_search(struct inspector *in, struct request *req) ON(NET);
/* Like scans_reply(), for a person's SQL query. That can take seconds, and coordinators need the
 * node's thread for scans at a failover. */
void inspector_query(struct inspector *in, struct request *req, void (*fill)(struct request *req))
    ON(NET);
