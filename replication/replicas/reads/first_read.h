/*
 * Checks old batches before they are served for the first time, because they may have changed on
 * the disk while the node was down. Opening a log reads no more of it than necessary. So a batch is
 * checked when it is first requested: once, and without the partition's lock. The scrubber finds
 * what changes while the node runs.
 */
#pragma once

#include "replication/replicas/replicas.h"

/* Checks what partition_read() returned with read->unread set. Call it without the partition's
 * lock. If a batch is damaged, the answer is shortened to what comes before it, and the scrubber
 * has the damage repaired. If nothing is left, the range is released and the result is
 * ERR_KAFKA_STORAGE_ERROR. If the log was truncated meanwhile, a bad batch is no damage: the answer
 * ends before it, and may be empty. Any thread. */
enum error_code first_read_check(struct replica *r, struct log_read *read) MUST_CHECK;
