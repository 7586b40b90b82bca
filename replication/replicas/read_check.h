/*
 * Checks batches before anybody gets them.
 *
 * A disk may return other bytes than it was given, and nothing tells which pages of the cache have
 * come from it: read-ahead, the scrubber and other programs load them too. So every read of a file
 * is checked, and no result is remembered.
 *
 * Only a reader at the end of a log is spared. It gets batches that were appended while it was
 * reading, less than PAGES_TRUSTED_MS ago, so their pages are still those that were written. An
 * answer that is not sent within that time is checked again (broker/core/net/output.h).
 */
#pragma once

#include "replication/replicas/replicas.h"

/* Checks what a read has left unchecked, if anything. Call it without the partition's lock. If a
 * batch is damaged, the range is shortened to what comes before it, and the scrubber has the damage
 * repaired. If nothing is left, the range is released and the result is ERR_KAFKA_STORAGE_ERROR. If
 * the log was truncated meanwhile, a bad batch is no damage: the range ends before it, and may be
 * empty. Any thread. */
enum error_code read_check(struct replica *r, struct log_read *read);
/* The same, but it may stop after `bytes`. read->unchecked_size tells what is left. */
enum error_code read_check_part(struct replica *r, struct log_read *read, int64_t bytes);
