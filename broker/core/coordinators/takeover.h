/*
 * When coordinator slots move to this node, it waits until every other live broker knows that. Only
 * then does it answer for these slots.
 *
 * A fenced broker has no lease, so it does not answer as a coordinator. A broker that leaves gives
 * up its slots before it asks to leave. But a broker that only lost a slot, to a broker that
 * joined, still takes itself for the coordinator until it has applied the change. It would return
 * older offsets than those that are committed here by then. So this node asks all brokers to wait
 * for the image in which the slot moved (AwaitImage). It repeats this for a broker that neither
 * answers nor is fenced. A demoted broker may be out of reach, but its lease ends unless it knows
 * that it has no slots. So it is awaited only for the time of a lease.
 */
#pragma once

#include "broker/subsystem.h"
#include "coord/image/image.h"

struct takeover;

/* heard(arg) is called when the result of takeover_heard() may have grown. */
struct takeover *takeover_new(const struct services *parts, void (*heard)(void *), void *arg)
    ON(NET);
void takeover_stop(struct takeover *t) ON(NET);
/* Call it after the network threads have ended. */
void takeover_free(struct takeover *t);

/* Makes sure that all other brokers get the image with this index. */
void takeover_ask(struct takeover *t, int64_t index) ON(NET);
/* Returns the index of the newest image that all other live brokers have. */
int64_t takeover_heard(const struct takeover *t, const struct image *img) ON(NET);
