/* Writes a backup (manifest.h): the tails, and at last the point. Failures are printed. */
#pragma once

#include "broker/features/backup/manifest.h"
#include "broker/features/backup/places.h"
#include "broker/features/backup/stored.h"
#include "proto/records.h"

#define SAVING_UPLOADS 4

struct saved_log {
    struct piece_key key;
    struct manifest manifest;
    int64_t end_offset; /* of its pieces; the next batch is added there */
    bool is_inherited;  /* the pieces are of the last backup, and were not checked yet */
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
    int64_t number;
    struct point_file last; /* the metadata of the last backup */
    struct map logs;        /* struct piece_key -> struct saved_log */
    struct saving_tail tails[SAVING_UPLOADS];
    size_t tails_sent;
    int64_t new_bytes, all_bytes;
};

/* With `inherits`, the logs begin with what the last backup has. */
int saving_begin(struct saving *s, struct slice cluster_id, bool inherits) MUST_CHECK;
struct saved_log *saving_log(struct saving *s, const struct point_log *of);
/* Drops the pieces below an offset. If the rest does not have that offset, all are dropped. */
void saved_log_start_at(struct saved_log *log, int64_t offset);
void saved_log_clear(struct saved_log *log, int64_t offset);
int saving_add(struct saving *s, struct saved_log *log, struct slice batch,
               const struct batch_header *h) MUST_CHECK;
/* Adds the manifests to the snapshot in `path`, and uploads it. Now the backup exists. */
int saving_finish(struct saving *s, const char *path, struct point_file *file,
                  int64_t taken_ms) MUST_CHECK;
/* Deletes all but the newest backups, and the tails that only they needed. */
int saving_prune(struct saving *s, int64_t keep) MUST_CHECK;
void saving_deinit(struct saving *s);
