/*
 * A node's log folder. It uses the real startup code with its checkpoints (loading.c,
 * checkpoints.c) and the real table of replicas, without their threads. This state is lost when the
 * process dies, and the next process reads the folder from the disk.
 */
#pragma once

#include "proto/base/ids.h"
#include "proto/log_report.h"
#include "replication/journal/journal.h"
#include "replication/partition/partition.h"

struct folder;

#define FOLDER_PATH "data"
constexpr int FOLDER_JOURNAL_UNIT = 64;

/* Call this before each run. */
void folder_init(void);
/* Opens all logs. trust: treat the last stop as clean, whatever the folder says. Returns NULL on a
 * disk error. Here and below, wall_ms is the node's wall clock. */
struct folder *folder_open(const struct fs *fs, int32_t node_id, bool trust, int64_t wall_ms);
/* Frees the state in memory, and writes nothing. */
void folder_free(struct folder *f);
/* Whether the last stop was clean, and under which broker epoch (-1: none). */
bool folder_is_clean(const struct folder *f);
int64_t folder_clean_epoch(const struct folder *f);
struct journal_place folder_journal_place(const struct folder *f);

struct folder_replica {
    struct slice topic;
    struct uuid topic_id;
    int32_t index;
    const struct partition_config *config;
};

bool folder_has(const struct folder *f, const struct folder_replica *which);
/* Sets the folders of all other topics aside. */
void folder_sort_out(struct folder *f, struct uuid topic_id);
/* These call their namesakes in replication/replicas/recovering.h. */
void folder_expect(struct folder *f, const struct folder_replica *which, bool lost);
bool folder_misses_any(struct folder *f);
void folder_report(struct folder *f, struct uuid topic_id, int32_t index, struct log_report *out);
/* Creates the replica if it does not exist. *out is its partition, or NULL if it is offline. */
enum error_code folder_get(struct folder *f, const struct folder_replica *which, int64_t wall_ms,
                           struct partition **out);
/* Like folder_get(), before the replica takes a role. An offline replica starts over with an empty
 * log if that is allowed. */
enum error_code folder_retry(struct folder *f, const struct folder_replica *which,
                             const struct partition_state *state, int64_t wall_ms,
                             struct partition **out);
/* Whether an offline replica has lost data that was on disk. Then a restart does not help. */
bool folder_is_damaged(const struct folder *f, const struct folder_replica *which);
/* Whether its log is created as soon as the metadata knows that it was not found. */
bool folder_awaits_doubt(const struct folder *f, const struct folder_replica *which);
/* A replica with a bad batch goes offline, and is copied anew; a broker would first try to replace
 * that batch alone. Without `all`, only a batch counts that recovery has found. */
void folder_scrub(struct folder *f, const struct folder_replica *which, bool all);
/* Frees the partition after its log failed. */
void folder_take_offline(struct folder *f, const struct folder_replica *which);
/* Deletes a replica that this node no longer hosts. Returns false on a disk error. */
bool folder_remove(struct folder *f, const struct folder_replica *which);

void folder_checkpoint(struct folder *f);
/* Records a clean stop. All logs must be flushed. */
void folder_note_clean(struct folder *f, int64_t broker_epoch);
