/*
 * What a hello says about this broker's folders, links and metadata, for the controller to judge
 * (coord/controller/health.h). It runs on the control thread, and waits for no disk.
 */
#pragma once

#include "broker/core/cluster/link.h"
#include "coord/controller/demotions.h"
#include "proto/messages.h"

struct health_reports;

/* `parts` must outlive it. */
struct health_reports *health_reports_start(const struct link_parts *parts) ON(NET);
void health_reports_stop(struct health_reports *h) ON(NET);
/* Call it whenever a hello is due, also if none can be sent. While the broker `searches` for a
 * controller, it pings often, to learn whether other brokers could serve its clients. */
void health_reports_turn(struct health_reports *h, bool searches) ON(NET);
void health_reports_send(struct health_reports *h, struct arena *arena,
                         struct broker_hello_request *in) ON(NET);
/* Returns whether the controller waits for the next hello. */
bool health_reports_take(struct health_reports *h, const struct broker_hello_response *r) ON(NET);

/* On the controller. */
struct health_report health_reports_read(const struct broker_hello_request *in,
                                         int64_t committed_index, struct arena *arena);
