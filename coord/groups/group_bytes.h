/* Estimates of the memory that groups take. Each call looks at all members. */
#pragma once

#include "coord/groups/consumer/group_consumer.h"

size_t group_classic_bytes(const struct group_classic *g);
size_t group_consumer_bytes(const struct group_consumer *g);
