/* Has a damaged batch of an open log replaced by the leader's (scrub.h, repair.h). */
#pragma once

#include "replication/replicas/replicas.h"
#include "replication/scrub/scrub.h"

/* Returns the replica's log; NULL if it is offline or removed. */
struct log *replica_log(struct replica *r) HOLDS(r->lock);
/* Closes the segment if it is the active one, because only closed ones are repaired. Returns false
 * if that failed, or if the reading is outdated. */
bool replica_close_segment(struct replica *r, const struct segment *seg,
                           const struct scrub_reading *reading) HOLDS(r->lock);
/* Calls log_replay_from(). The replica may be offline afterwards. */
void replica_replay_from(struct replica *r, const struct segment *seg) HOLDS(r->lock);
/* Notes the damage at which a reading has stopped, unless other damage is being repaired, or the
 * log was truncated meanwhile. Returns whether it did. Any thread. */
bool replica_found_damage(struct replica *r, const struct segment *seg,
                          const struct scrub_reading *reading, int err);
/* Does the next step if the replica is known to be damaged. It is called again and again. */
void replica_heal(struct replica *r);
