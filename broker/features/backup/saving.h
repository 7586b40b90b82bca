/* Writes a backup (manifest.h): the tails, and at last the point. Failures are printed. */
#pragma once

#include "broker/features/backup/manifest.h"
#include "broker/features/backup/places.h"
#include "broker/features/backup/stored.h"
#include "proto/records.h"

constexpr int SAVING_UPLOADS = 4;

struct saved_log {
    struct piece_key key;
    struct manifest manifest;
    int64_t end_offset; /* of its pieces; the next batch is added there */
    bool is_inherited;  /* the pieces are of an earlier run, and were not checked yet */
    /* For the rounds of backup_create.c; saved_log_clear() keeps them: */
    int64_t start_offset, end_before;
    int32_t checked_epoch; /* the pieces fit the log of this leader epoch; -1: not checked */
    bool is_hasty;         /* it has deleted records before they were read */
    bool is_given_up;
};

struct saving_tail {
    int64_t id;
    struct buffer bytes;
    VEC(struct piece) pieces;
    struct store_part part;
    struct store_call call;
    sem_t ended;
    bool runs;
};

/* All zero at first. */
struct saving {
    struct stored stored; /* the caller opens it */
    char scratch[SCRATCH_SIZE];
    struct restore_objects all;
    int64_t number, history;
    struct restore_object last_point; /* of the last backup that can be read; index 0: none */
    struct point_file last;           /* its metadata */
    struct map logs;                  /* struct piece_key -> struct saved_log */
    struct saving_tail tails[SAVING_UPLOADS];
    size_t tails_sent;
    int64_t new_bytes, all_bytes;
};

/* Finds the last backup. */
[[nodiscard]] int saving_open(struct saving *s, struct slice cluster_id);
/* `file` is the cluster's metadata. Unless it is `full`, the logs begin with what the last backup
 * has, and a cluster that is behind that backup is refused. It first prunes to `keep` backups,
 * because the store may be full. */
[[nodiscard]] int saving_begin(struct saving *s, const struct point_file *file, bool full,
                               int64_t keep);
struct saved_log *saving_log(struct saving *s, const struct point_log *of);
/* Drops the pieces below an offset. If the rest does not have that offset, all are dropped. */
void saved_log_start_at(struct saved_log *log, int64_t offset);
void saved_log_clear(struct saved_log *log, int64_t offset);
[[nodiscard]] int saving_add(struct saving *s, struct saved_log *log, struct slice batch,
                             const struct batch_header *h);
/* Adds the manifests to the snapshot in `path`, and uploads it. Now the backup exists. */
[[nodiscard]] int saving_finish(struct saving *s, const char *path, struct point_file *file,
                                int64_t taken_ms);
void saving_deinit(struct saving *s);
