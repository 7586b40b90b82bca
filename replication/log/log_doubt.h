/*
 * What a log does about signs of damage while it is open. It repairs nothing itself: it marks
 * segments as suspects, and the scrubber reads those at once.
 *
 * Lock: the log's.
 */
#pragma once

#include "replication/log/log.h"

/* Whether a read has found a suspect since the last call. */
bool log_take_suspicion(struct log *log);

/* Whether recovery had to use the header of a damaged batch. The producer state, the aborted
 * transactions and the timestamps may be wrong then, and nothing may be answered from them. */
bool log_is_doubted(const struct log *log);
/* That batch is repaired, or there is no better copy to wait for. */
void log_end_doubt(struct log *log);

/* Notes in the log's folder that acknowledged records may be missing. After the next crash, the log
 * would look whole without that. The note is not synced. 0 or -errno. */
[[nodiscard]] int log_note_loss(struct log *log);
bool log_has_loss(const struct log *log);
/* Removes the note, if there is one. The log is known to be complete again. */
void log_forget_loss(struct log *log);

/* log_read() checks the offset of the batch at which it begins. But it finds the newest batches
 * without a look at the file. After this call, a read from `offset` checks such a batch as well. */
void log_check_recent(struct log *log, int64_t offset);

/* Whether the log has ever taken batches from which a compaction elsewhere had removed records. */
bool log_has_copied_compacted(const struct log *log);

/* Shortens a leader's answer to what comes before a gap, if this log was never compacted. The topic
 * may have been compacted before this replica was made, or a batch's offset may be damaged, which
 * no checksum covers. A damaged batch would reach into the next one, or beyond the leader's end. So
 * a gap is accepted if the next batch is in the answer and fits. Otherwise the answer must begin
 * with the gap, and the batch must end at or below end_offset_max. The leader has then checked it
 * against its own log (log_check_recent()).
 *   ERR_CORRUPT_MESSAGE  the answer begins with a gap that is not accepted */
enum error_code log_refuse_gap(struct log *log, struct slice *records, int64_t end_offset_max);
