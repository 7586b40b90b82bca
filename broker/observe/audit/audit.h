/* Logs administrative changes. All of it runs on the request's thread. */
#pragma once

#include "broker/core/requests/request.h"

struct events;
struct events_row;

/* Call it once for a request: before its answer is sent, or when it ends without one. */
void audit_request(struct events *e, struct request *req);
/* A Metadata request, or the heartbeat of a streams group, has created this topic. */
void audit_topic_created(struct events *e, struct request *req, struct slice name);
/* For a change that is no Kafka request. Any thread. */
void audit_change(struct events *e, const char *operation, enum error_code err,
                  const struct events_row *row);

/* A user of the console begins to read a topic's records. */
struct audit_reading {
    const char *operation;
    struct slice user, address, topic;
    struct slice asked; /* which records, as pairs of keys and values */
};
/* Any thread. */
void audit_reading(const struct audit_reading *r);
