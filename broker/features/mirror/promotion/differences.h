/* Runs the comparison of coord/compare on this node, with the mirror's login at the source. */
#pragma once

#include "broker/features/mirror/task/task.h"

/* A setting of a request: like MIRROR_ACCEPT, but it is not stored. */
#define ACCEPT_ONCE "accept.once"

/* Reports all but the records, for the request's topics. */
void differences_tell(struct mirror_task *task, const struct alter_mirror_request *in);
/* Returns false, after a problem, if there is a difference that nobody has accepted. */
bool differences_are_accepted(struct mirror_task *task, const struct alter_mirror_request *in);
/* The same for the mirror by which the source copies this cluster. */
bool differences_ask_source(struct mirror_task *task, struct slice mirror, struct slice accepted);
struct slice differences_accepted_by(const struct alter_mirror_request *in); /* null: none */
/* Notes the settings of brokers that clients would find changed. */
void differences_of_brokers(struct mirror_task *task);
