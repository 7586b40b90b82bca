/*
 * Checks that a log still begins where it began when its checkpoints were written.
 *
 * A lost first segment leaves no gap: the log only seems to begin later. If this replica became the
 * leader, the followers would delete records that they still have.
 */
#pragma once

#include "replication/log/files/fs.h"

/* A file with one number has three lines: the version 0, the number, and a checksum of both. */
constexpr int LOG_NUMBER_SIZE = 64;
void log_print_number(int64_t number, char text[LOG_NUMBER_SIZE]);

/* Reads such a file from a log's folder. *number is `missing` if there is none, or if it is
 * damaged. 0 or -errno. */
[[nodiscard]] int log_read_number(const struct fs *fs, const char *dir, const char *name,
                                  int64_t missing, int64_t *number);

/* Writes such a file, durably. 0 or -errno. */
[[nodiscard]] int log_write_number(const struct fs *fs, const char *dir, const char *name,
                                   int64_t number);

/* Call this before the log is opened. `noted` is the first segment's offset as last noted in the
 * checkpoints. Retention or truncation may have raised it since; the folder shows that. Returns 1,
 * 0 if records are missing, or -errno. */
[[nodiscard]] int log_start_is_whole(const struct fs *fs, const char *dir, int64_t noted);
