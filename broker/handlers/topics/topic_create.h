/*
 * The automatic creation of topics (auto.create.topics.enable).
 */
#pragma once

#include "broker/core/requests/submissions.h"

/* Returns true if a missing topic only waits for brokers: `create.topics` names it, or it is
 * `created` automatically while the cluster starts. */
bool topic_create_is_coming(const struct request *req, struct slice name, bool created);

/* Submits a topic as `create.topics` has it, or else with num.partitions and
 * default.replication.factor. done() gets `name`. */
void topic_create_default(struct request *req, struct submissions *all, const struct slice *name,
                          request_submitted *done) ON(NET);
