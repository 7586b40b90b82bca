/*
 * A new leader loads a queue only when no other live broker has it any more.
 *
 * A fenced broker has no lease, so it hands out nothing. But a leader that is replaced on purpose
 * does so until it has the image, and would deliver what its successor has seen accepted. It then
 * also lets its members answer for a moment, so that their records do not come again. So the
 * successor asks all live brokers which image they have and what they still hold
 * (ListLeavingShares), until they have let go. A broker may be out of reach for this node alone.
 * Then it is enough that it has told the controller of that image, although its locks may be lost.
 *
 * All of it runs on the thread of the queues' timers.
 */
#pragma once

#include "broker/features/queues/queues.h"
#include "proto/messages.h"

struct succession;

struct succession *succession_new(struct queues *s) ON(NET);
void succession_stop(struct succession *su) ON(NET);
/* Call it after the network threads have ended. */
void succession_free(struct succession *su);
/* There is a new image, and queues wait. */
void succession_ask(struct succession *su) ON(NET);

/* Answers another broker. Any thread. */
void succession_answer(struct queues *s, struct arena *arena,
                       struct list_leaving_shares_response *out);
