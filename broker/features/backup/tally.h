/* How far a backup, its check or a restore has come, for the line of progress. */
#pragma once

#include "coord/database/backup_file.h"
#include "proto/records.h"

struct tally {
    const struct backup_file *file;
    const struct backup_log *log; /* the one that is being read */
    int64_t bytes;
    int64_t bytes_total; /* 0: it is not known, so the bar counts partitions */
};

struct tally tally_of(const struct backup_file *file);
/* `log` is one of the file's logs. */
void tally_begin(struct tally *t, const struct backup_log *log);
/* Counts a batch. It fits log_copy.each, with a struct tally as its argument. */
void tally_batch(void *tally, const struct batch_header *h);
