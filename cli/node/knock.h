/* Finds out without a login whether a broker runs at an address. */
#pragma once

#include "coord/database/point_file.h"

/* A broker that wants a login or a certificate does not name its cluster, and counts. An open port
 * alone does not, because a load balancer keeps it open for brokers that are gone. */
bool knock_is_answered(const struct point_listener *at, const char *cluster_id);
