/* The controller that Metadata and DescribeCluster name. Clients send their changes there, and some
 * give up if it is not among the listed brokers. Every broker passes such requests on. */
#pragma once

#include "broker/core/requests/request.h"

constexpr int NO_CONTROLLER = -1;

/* Returns a broker that serves: the quorum's leader, or else this node, or else any other one. */
int32_t controller_told(const struct request *req);
