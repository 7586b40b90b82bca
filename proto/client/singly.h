/*
 * Before Kafka 3.0, OffsetFetch and FindCoordinator take one group at a time. Callers write only
 * the newer form. For such a broker, it becomes one request for each group, and one answer again.
 */
#pragma once

#include "proto/messages.h"

/* The last version of the older form; -1: this API has only one form. */
int16_t singly_version(int16_t api_key);
/* Returns *count requests of the older form. They point into `in`. */
const void **singly_split(int16_t api_key, const void *in, struct arena *arena, int32_t *count);
/* Fills `out` from the answers to all of them, in their order. It points into the answers. */
void singly_join(int16_t api_key, const void *in, const void *const *answers, struct arena *arena,
                 void *out);
