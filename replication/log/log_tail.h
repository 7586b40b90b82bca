/* A log that begins in the middle of its partition, and still knows the producers. */
#pragma once

#include "replication/log/log.h"

/* Appends a snapshot of the producers, without their batches from `offset` on. That is all that a
 * log needs which begins at `offset` and copies the rest. A transaction is open in it if it began
 * below `offset` and is still open. Only DeleteRecords lets a log begin inside such a one. */
void log_tail_producers(const struct log *log, int64_t offset, struct buffer *out);
/* Like log_truncate_fully(), with that snapshot. `offset` is above the log's end. */
enum error_code log_tail_begin(struct log *log, int64_t offset, struct slice producers,
                               int64_t now_ms);
/* Gives that snapshot to a log that is at `offset` already, and has no batch. 0 or -errno. */
[[nodiscard]] int log_tail_take_producers(struct log *log, struct slice producers, int64_t now_ms);
/* Call this before the segments below `offset` are deleted. The snapshot there is then all that
 * knows the idle producers, so it is made durable. If the disk refuses that, they count as new ones
 * after a crash. */
void log_tail_keep_producers(struct log *log, int64_t offset);
