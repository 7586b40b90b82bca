/*
 * One request, until it has its answer. It holds no thread while it waits for the quorum.
 *
 *   decide -> the answer
 *          -> catch up, once -> decide
 *          -> it has to compare schemas -> decide, on a thread for that
 *          -> submit -> SCHEMAS_CHANGED, or the route goes on -> decide
 *                    -> wait until all brokers have it -> the answer
 */
#pragma once

#include "broker/features/registry/routes.h"

struct registry_call {
    struct registry *r;
    struct registry_request request;
    /* Runs on any thread, when `status` and decision.out are the answer. */
    void (*done)(struct registry_call *c);

    struct decision decision;
    int status;
    int64_t deadline_ms;
    bool caught_up;
    enum error_code result; /* of the command */
    struct slice value;
};

/* Set the first three fields, and zero the rest. The registry does not stop between these two. */
void registry_call_init(struct registry_call *c);
void registry_call_deinit(struct registry_call *c);

/* Waits for a while if this node has not reached its cluster yet, because serializers give up after
 * a few errors. It holds its thread, for which no other call has work then. Not on a NET thread. */
void registry_call_await_start(struct registry_call *c);
/* Begins a new decision, on the newest image. It fails if this node cannot serve now. */
[[nodiscard]] bool registry_call_look(struct registry_call *c);
/* Takes it from there. Not on a NET thread. */
void registry_call_run(struct registry_call *c);
/* Answers with the decision as it is. */
void registry_call_end(struct registry_call *c);
