/*
 * Moves replicas to another log folder of this node (AlterReplicaLogDirs, KIP-113).
 *
 *   a/t-0                    the log           the log           a/t-0.<id>-delete, then gone
 *   b/t-0.<id>-future        copied            has caught up     b/t-0, the log
 *
 * The copy follows the log as a follower follows its leader. It compares leader epochs, and so it
 * is truncated where the log was. When the copy is almost complete, flushes of the log are held
 * back until the two have changed places. So no new record can count before the old folder has lost
 * its name. After a crash at any step, one of the folders has everything that counted (loading.c
 * chooses between the two).
 *
 * One thread does this, and sleeps while nothing moves. It copies a little of each replica in turn.
 * If the replica is removed meanwhile, the folder of its copy is renamed and deleted as well. A
 * copy begins when it fits, and is deleted if the disk becomes full.
 *
 * Compaction could remove a tombstone that the copy does not have yet, which would then keep the
 * deleted record. So no round begins while there is a copy, and none runs while the log is read.
 * The leader compacts too, so the copy of a compacted log begins anew after a cut or a restart.
 */
#pragma once

#include "replication/replicas/replicas.h"

struct mover;
struct move;
struct replica_entry;

/* Returns NULL if there is only one log folder. */
struct mover *mover_start(struct replicas *rs, const struct mover_options *options);
/* Stops the thread. The next start continues with unfinished copies. */
void mover_stop(struct mover *m);

/* Returns and forgets the log folder that was requested for a replica before it existed. -1:
 * none. */
int moves_take_wanted_dir(struct replicas *rs, struct uuid topic_id, int32_t index);

/* Closes a copy, and leaves its folder. `move` may be NULL. */
void move_free(struct move *move);
/* Calls replica_retire_folder() for what a removed replica has in other log folders because of
 * moves. The replica's lock is held. 0 or -errno. */
[[nodiscard]] int moves_retire(struct replica_entry *e);
