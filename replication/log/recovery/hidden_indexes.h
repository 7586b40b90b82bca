/*
 * A start trusts the transaction index of a closed segment below the recovery point. If entries are
 * missing there, consumers see aborted records. So while that file may be incomplete, the segment's
 * offset index is hidden (index_set_hidden()). A start that finds no offset index builds the
 * transaction indexes again, from that segment on.
 *
 * The functions work on log->segments from `first` to before `end`. Lock: the log's.
 */
#pragma once

#include "replication/log/log_parts.h"

/* Hides the offset indexes of the closed segments, durably. */
[[nodiscard]] int hidden_indexes_hide(struct log *log, size_t first, size_t end);
/* Stores the indexes and summaries of the segments that are closed or hidden. If the disk is full,
 * some entries stay in memory. That is no error, but their segment's offset index is hidden. */
[[nodiscard]] int hidden_indexes_store(struct log *log, size_t first, size_t end);
/* Syncs the indexes, because no flush may do that. Then it gives the offset indexes their names
 * back, where no entries are left in memory. */
[[nodiscard]] int hidden_indexes_show(struct log *log, size_t first, size_t end);
