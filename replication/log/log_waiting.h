/* How long records have waited for a consumer. The caller holds the partition's lock. */
#pragma once

#include "replication/log/log.h"

/* In place of a timestamp. It travels between nodes; older ones take it for "not known". */
constexpr int LOG_NOTHING_WAITS = -2;

/* Returns the timestamp of the first batch in [offset, end_offset) that has a record for a
 * consumer. Transaction markers do not count, nor records that were aborted, deleted or compacted
 * away. LOG_NOTHING_WAITS: there is none. -1: it is not known. It may read from the disk. */
int64_t log_waiting_since(struct log *log, int64_t offset, int64_t end_offset);
