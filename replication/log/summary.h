/*
 * A segment's summary, <base>.summary: what its other files must say. Apache Kafka's formats have
 * no checksum for indexes and epochs, and a lost transaction index looks like one without entries.
 * Kafka ignores this file.
 *
 *   0                          version
 *   1048210                    size of the log file
 *   6400 1766404183297 6399    end offset, largest timestamp and its offset
 *   251 97 3 2751108290        entries of the three indexes, checksum of the transaction index
 *   880214 3170035             checksums of the segment's epochs and of the snapshot at its end
 *
 * It is written when the segment is closed and at a clean stop. It is synced only with a
 * transaction index. It never overrules
 * the log: a difference only means that something is built again from the batches. A summary that
 * is missing, torn, or about a file of another size tells nothing. The scrubber then writes it.
 *
 * Lock: the log's.
 */
#pragma once

#include "replication/log/log_parts.h"

/* The segment's index entries are in their files. After an error there may be no summary. */
void summary_store(const struct log *log, struct segment *seg);
/* Compares a loaded segment with its summary, and notes the last two checksums in it. 0, -EBADMSG
 * if they differ, or the -errno of a shortage. */
[[nodiscard]] int summary_load(struct segment *seg);
/* Returns the checksum of what the log's epochs say about the segment. It is never 0. */
uint32_t summary_epochs_crc(const struct log *log, const struct segment *seg);
