/* Streams groups (KIP-1071) on their coordinator. */
#pragma once

#include "broker/core/coordinators/groups.h"
#include "coord/groups/streams/streams_group.h"

struct group_kind;
extern const struct group_kind STREAMS_KIND;

/* Returns true if streams.version is at least 1. */
bool streams_enabled(const struct image *img);

/* Fills beat->out at once, and calls done() when it may be sent. If done()'s reply has an error,
 * the client must get that error and nothing of beat->out. */
void groups_streams_heartbeat(struct groups *gs, struct request *req,
                              struct streams_heartbeat *beat, group_replied *done) ON(NET);

/* Describes out->group_id, or sets the error. Everything is in the arena. */
void groups_streams_describe(struct groups *gs, struct arena *arena,
                             struct streams_group_describe_group *out);
