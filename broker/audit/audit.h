/* Logs administrative changes. All of it runs on the request's thread. */
#pragma once

#include "broker/requests/request.h"

struct events;

/* Call it once for a request: before its answer is sent, or when it ends without one. */
void audit_request(struct events *e, struct request *req);
/* A Metadata request has created this topic. */
void audit_topic_created(struct events *e, struct request *req, struct slice name);
