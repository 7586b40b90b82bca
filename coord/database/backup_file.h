/*
 * The file metadata.sqlite of a backup: a snapshot of the cluster's metadata, and four more
 * tables. `backup` says which node made it and when, `backup_logs` what was copied, `backup_ends`
 * what the logs had before the snapshot, and `backup_pauses` which nodes had paused compaction by
 * then. Backups of older versions lack the last two.
 *
 * Functions that fail print the reason to standard error and return -errno.
 */
#pragma once

#include "coord/metadata/txn.h"
#include "proto/base/map.h"

struct backup_log {
    char *topic; /* owned */
    struct uuid topic_id;
    int32_t partition;
    bool in_sync; /* the node had all committed records */
    bool copied;
    int disk; /* its place in log.dirs */
    int64_t bytes;
    int64_t cleaned_offset;
    int64_t end_before; /* records below it are older than the snapshot */
    int32_t own_epoch;  /* not 0: batches of lower leader epochs came through a mirror */
};

/* See replication/replicas/cleaner_pause.h. That of the backup's own node lasted until its end. */
struct backup_pause {
    int32_t node_id;
    int64_t id;
};

struct backup_file {
    int32_t node_id;
    int64_t taken_ms;
    int64_t applied_index;
    int64_t next_producer_id;
    char cluster_id[64];
    int64_t brokers_count, partitions_count; /* of the whole cluster */
    VEC(struct backup_log) logs;             /* the replicas of the node */
    VEC(struct backup_pause) pauses;
    struct map own_epochs; /* for backup_file_own_epoch() */
    struct map txns;       /* producer id -> struct txn */
};

/* Turns a snapshot into the file of a backup that has no logs yet. */
[[nodiscard]] int backup_file_begin(const char *path, int32_t node_id, int64_t taken_ms);
/* Call backup_file_deinit() afterwards, also after an error. */
[[nodiscard]] int backup_file_read(const char *path, struct backup_file *out);
/* Notes the logs that were copied. Where a copy is in sync, it becomes the only replica in sync. So
 * it leads after a restore from this file, whatever records the other nodes have. */
[[nodiscard]] int backup_file_finish(const char *path, const struct backup_file *file);
/* Returns NULL if the node had no such replica. */
const struct backup_log *backup_file_find(const struct backup_file *file, const char *topic,
                                          int32_t partition);
/* As in struct backup_log, but for any partition of the cluster. */
int32_t backup_file_own_epoch(const struct backup_file *file, struct uuid topic_id,
                              int32_t partition);
/* Returns the id of this node's pause, or 0. */
int64_t backup_file_pause(const struct backup_file *file, int32_t node_id);
[[nodiscard]] int backup_file_copy(const char *from, const char *to);
/* Lets the copies of another node's backup lead as well, where `path` has that node in sync. */
[[nodiscard]] int backup_file_join(const char *path, const char *other);
/* Fills out->logs with the replicas that `path` has in sync on the node of `other`, and that are
 * not in that node's backup. Call backup_file_deinit() afterwards. */
[[nodiscard]] int backup_file_lacking(const char *path, const char *other, struct backup_file *out);
void backup_file_deinit(struct backup_file *file);
