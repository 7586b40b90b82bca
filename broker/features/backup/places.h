/* The folders that a backup and a restore work on. Failures are printed to standard error. */
#pragma once

#include "broker/core/config/config.h"
#include "coord/database/backup_file.h"
#include "replication/log/files/fs.h"

#define BACKUP_METADATA "metadata.sqlite"

struct places {
    VEC(char *) log_dirs; /* owned */
    char quorum[FS_PATH_MAX];
};

/* Call places_deinit() afterwards, also after an error. */
[[nodiscard]] int places_init(struct places *p, const struct config *c);
void places_deinit(struct places *p);

/* The steps of a restore. The first checks that the node has no data. Between the other two, the
 * node does not start. */
[[nodiscard]] int places_take(const struct places *p);
[[nodiscard]] int places_restore_begin(const struct places *p, const char *cluster_id,
                                       int32_t node_id);
[[nodiscard]] int places_restore_end(const struct places *p);
/* Empties the log folders again after a restore that has failed before it wrote the metadata. */
void places_restore_undo(const struct places *p);
/* Makes all that was written to them durable. */
[[nodiscard]] int places_sync(const struct places *p);
/* Writes a small file into a log folder, durably. */
[[nodiscard]] int places_write(const struct places *p, size_t disk, const char *name,
                               const char *text);

/* Makes the path of a partition's folder. */
void place_of_log(const char *dir, const struct backup_log *log, char path[FS_PATH_MAX]);
/* Creates the folder for its owner only, or checks that it is empty. */
[[nodiscard]] int place_take(const char *dir);
/* Prints "cannot VERB PATH" with the reason, unless `err` is 0. Returns `err`. */
int place_report(int err, const char *verb, const char *path);

/* Creates a folder for temporary files, for its owner only. `parent` NULL: in TMPDIR. */
constexpr int SCRATCH_SIZE = FS_PATH_MAX - 64;
[[nodiscard]] int scratch_make(const char *parent, char dir[SCRATCH_SIZE]);
/* Removes it with its files, unless `dir` is "". */
void scratch_remove(char dir[SCRATCH_SIZE]);
