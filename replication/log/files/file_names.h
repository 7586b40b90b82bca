/* The names of the files in a log's folder. */
#pragma once

#include <stdint.h>

#define LOG_START_FILE      "log-start-offset-checkpoint"
#define LOG_TRUNCATION_FILE "truncation-checkpoint"
#define LOG_EPOCHS_FILE     "leader-epoch-checkpoint"
#define LOG_METADATA_FILE   "partition.metadata"
#define SUMMARY_SUFFIX      ".summary" /* ../summary.h */
/* The log was copied from a compacted one. Without this file, a gap before the last batch is taken
 * for damage to its offset. */
#define LOG_GAPS_FILE "compacted-copy"
/* Nothing from this offset on is compacted, whatever the log folder's checkpoint says. */
#define LOG_CLEANED_FILE "compacted-to"
/* The batches' epochs do not ascend, for example because the folder is from another cluster. So
 * they are not compared with LOG_EPOCHS_FILE. */
#define LOG_MIXED_EPOCHS_FILE "mixed-epochs"
/* Something is being taken from the folder, and that is not synced yet. */
#define LOG_CUTTING_FILE "cutting.tmp"
/* The log may have lost acknowledged records (log_doubt.h). */
#define LOG_LOSS_FILE "may-lack-records"

/* Parses a file name of 20 digits and `suffix`; *offset is the number. */
bool log_parse_name(const char *name, const char *suffix, int64_t *offset);
bool file_name_ends_with(const char *name, const char *suffix);
