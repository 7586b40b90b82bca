/*
 * The shelf has this node's replicas of deleted topics that may come back. Such a log is synced and
 * closed. Its folder is <topic>-<index>.<topic id>-deleted, and has a note (shelf_note.h). So it
 * needs neither the journal nor the checkpoints, and a start does not open it.
 *
 * The sync comes before the new name, because the journal finds a log by its name. After a crash in
 * between, the log is loaded as any other, and goes to the shelf again.
 *
 * replicas_apply() takes a replica off the shelf. The shelf's lock is taken last.
 */
#pragma once

#include "proto/log_report.h"
#include "replication/replicas/strays.h"

#define SHELF_FOLDER "-deleted"

/* These two are for the thread that calls replicas_apply(). */
/* Like replicas_remove(). Threads of the log folder do the work. */
void shelf_put(struct replicas *rs, struct uuid topic_id, int32_t index);
/* Deletes what is FOLDER_DELETED or FOLDER_MOVED, and sets aside what is FOLDER_UNKNOWN. */
void shelf_sort_out(struct replicas *rs,
                    enum folder_fate (*fate)(void *arg, struct uuid topic_id, int32_t index),
                    void *arg);

/* Describes a replica on the shelf. Returns the bytes of its records, or -errno if it is not there
 * as it was left. This reads the disk, and waits a while for a shelf_put(): -EAGAIN. */
[[nodiscard]] int64_t shelf_report(struct replicas *rs, struct uuid topic_id, int32_t index,
                                   struct log_report *out);
/* Deletes a topic's replicas in one log folder now. Returns their bytes. -1: their records have
 * fewer than `bytes_min`, which is at least 1, and they stay. */
int64_t shelf_give_up(struct replicas *rs, int dir, struct uuid topic_id, int64_t bytes_min);

/* --- For replication/ only --- */

struct replica_entry;

struct shelf *shelf_new(void);
void shelf_stop(struct shelf *s);
void shelf_free(struct shelf *s);
/* The start has found a folder with this name. */
void shelf_found(struct replicas *rs, int dir, const char *name);
bool shelf_has(struct replicas *rs, struct uuid topic_id, int32_t index);
/* Waits until neither this replica nor one of its name is on its way to the shelf, but not for a
 * slow disk. After false, callbacks.roles_due() follows. */
bool shelf_await(struct replicas *rs, struct slice topic, struct uuid topic_id, int32_t index);
/* Adds a closed replica for a folder on the shelf, if there is one. The table has none yet. */
void shelf_offer(struct replicas *rs, struct slice topic, struct uuid topic_id, int32_t index);
/* Gives that replica its folder, and what the checkpoints would say. 0 or -errno. Unless it is
 * *whole, it may lack records. Unless it is *clean, it needs a recovery. */
[[nodiscard]] int shelf_take(struct replica_entry *e, bool *whole, bool *clean);
