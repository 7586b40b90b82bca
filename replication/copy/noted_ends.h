/* The high watermarks that a node had noted in its checkpoints at one moment. Records below them
 * were committed before that moment. */
#pragma once

#include "proto/wire.h"

struct noted_ends;

/* A folder that cannot be read tells nothing. `dirs` is borrowed. */
struct noted_ends *noted_ends_new(char *const *dirs, size_t count);
void noted_ends_free(struct noted_ends *ends);
/* Reads the logs of one small topic, and notes where they end now. That may be above their high
 * watermarks. A log that cannot be read keeps its checkpoint. */
void noted_ends_read(struct noted_ends *ends, struct slice topic);
/* Returns 0 if nothing was noted. */
int64_t noted_ends_get(const struct noted_ends *ends, struct slice topic, int32_t index,
                       struct uuid topic_id);
