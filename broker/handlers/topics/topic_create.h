/*
 * The automatic creation of topics (auto.create.topics.enable).
 */
#pragma once

#include "broker/core/requests/submissions.h"

/* Submits a topic with num.partitions and default.replication.factor. done() gets `name`. */
void topic_create_default(struct request *req, struct submissions *all, const struct slice *name,
                          request_submitted *done) ON(NET);
