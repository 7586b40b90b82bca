/* Which partition a key belongs to. */
#pragma once

#include "proto/base/slice.h"

/* Chooses as Java's producer does, or with `by_crc` as librdkafka does. */
int32_t partition_of(struct slice key, int32_t partitions, bool by_crc);
