/*
 * A cluster that was restored writes other records at offsets that a backup may have too. This
 * finds them in the tier's store, and tells them from records that it has only uploaded again.
 */
#pragma once

#include "broker/features/backup/downloads.h"

/* Batches of one partition that a later generation than the backup's has uploaded. */
struct fork {
    int64_t generation, end_offset;
    int32_t leader_epoch;        /* of the upload */
    struct download_range range; /* without its log */
};

/* All zero at first. */
struct forks {
    struct map by_partition; /* struct piece_key -> the last struct fork of each generation */
};

void forks_note(struct forks *f, struct slice partition, struct fork seen);
/* Where the other records of this log end, or 0. Batches that cannot be read count as such. The
 * names of downloaded files begin with `path`. */
int64_t forks_end(const struct forks *f, const struct point_log *log, const char *path);
void forks_deinit(struct forks *f);
