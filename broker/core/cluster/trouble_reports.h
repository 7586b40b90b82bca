/*
 * Troubles travel with the hellos. A hello has those of its node, and the controller's answer has
 * those of all nodes. So each node can show the whole cluster's. Without troubles nothing is sent.
 */
#pragma once

#include "broker/core/config/config.h"
#include "broker/self.h"
#include "coord/quorum/quorum.h"

struct broker_hello_request;
struct broker_hello_response;

/* Before each hello: drops what is over, and looks for a broker with an address of this one. */
void trouble_reports_review(const struct self *self, const struct config *c, struct quorum *q);

/* Fills in a hello that has nothing but troubles, and registers no broker. The image must have the
 * cluster's id. */
void trouble_reports_hello(const struct self *self, const struct image *img, struct arena *arena,
                           struct broker_hello_request *in);
/* A node sends, the controller answers, and the node takes the answer. */
void trouble_reports_send(struct troubles *t, struct arena *arena, struct broker_hello_request *in);
void trouble_reports_answer(struct troubles *t, const struct config *c,
                            const struct broker_hello_request *in, struct arena *arena,
                            struct broker_hello_response *out);
void trouble_reports_take(struct troubles *t, const struct config *c,
                          const struct broker_hello_response *out);
