/*
 * While nodes are backed up, no round of compaction begins on their disks. A restore cuts off the
 * transactions that are newer than the backup's metadata, so those must not have replaced older
 * values (broker/features/backup/cut.c).
 *
 * A pause ends by itself, because a backup may be killed. Any thread, also under a replica's lock.
 */
#pragma once

#include <stdint.h>

struct replicas;

/* The pause ends wait_ms from now; with 0 at once. Returns its id, which is never 0. The id stays
 * the same until the pause has ended. */
int64_t cleaner_pause(struct replicas *rs, int64_t wait_ms);
bool cleaner_is_paused(struct replicas *rs);
