/* The folders that a backup and a restore work on. Failures are printed to standard error. */
#pragma once

#include "broker/config/config.h"
#include "coord/database/backup_file.h"
#include "replication/log/fs.h"

#define BACKUP_METADATA "metadata.sqlite"

struct places {
    VEC(char *) log_dirs; /* owned */
    char quorum[FS_PATH_MAX];
};

/* Call places_deinit() afterwards, also after an error. */
int places_init(struct places *p, const struct config *c) MUST_CHECK;
void places_deinit(struct places *p);

/* Makes the path of a partition's folder. */
void place_of_log(const char *dir, const struct backup_log *log, char path[FS_PATH_MAX]);
/* Creates the folder for its owner only, or checks that it is empty. */
int place_take(const char *dir) MUST_CHECK;
/* Prints "cannot VERB PATH" with the reason, unless `err` is 0. Returns `err`. */
int place_report(int err, const char *verb, const char *path);
