/*
 * A simulated disk: struct fs in memory. A crash loses data that was not synced, except for a
 * random part of it (a torn write). It also loses names (names.h). The disk can be full, fail a
 * sync or any single operation, or stop in the middle of an event.
 */
#pragma once

#include "proto/base/rng.h"
#include "replication/log/files/fs.h"

struct disk;

/* With SIM_KEEP_NAMES in the environment, its names are durable at once. */
struct disk *disk_new(void);
void disk_free(struct disk *d);
/* Returns a new disk with the same content. */
struct disk *disk_copy(const struct disk *d);
/* Restores one folder from `copy`. */
void disk_put_back(struct disk *d, const struct disk *copy, const char *folder);
/* Makes all names durable, after the simulation itself has changed some. */
void disk_settle_names(struct disk *d);
struct fs disk_fs(struct disk *d);
/* On a full disk, a write stores a part of its data and then fails. */
void disk_set_full(struct disk *d, bool full);
/* The next sync fails. As with the kernel, later syncs succeed, but the dirty data is lost. */
void disk_fail_sync(struct disk *d);
/* After this many more operations, reads included, one fails with `err`: -EIO or -EMFILE. -EMFILE
 * waits for an operation that needs a descriptor. */
void disk_fail_after(struct disk *d, int operations, int err);
/* Suspends that failure while the simulation's own checks read the disk. */
void disk_set_watched(struct disk *d, bool watched);
/* Whether an operation failed since the last disk_forget_failure(). */
bool disk_has_failed(const struct disk *d);
void disk_forget_failure(struct disk *d);
/* After this many more changing operations, the disk stops: every further change returns -EIO. The
 * caller then crashes the node. */
void disk_stop_after(struct disk *d, int operations);
/* Another process goes on with the disk, which has lost nothing. */
void disk_resume(struct disk *d);
bool disk_stopped(const struct disk *d);
/* Whether the disk is full or stopped, or a failure or a stop is pending. */
bool disk_is_faulty(const struct disk *d);
/* Simulates a power loss, after which the disk works again. Returns the number of lost bytes. */
int64_t disk_crash(struct disk *d, struct rng *rng);
