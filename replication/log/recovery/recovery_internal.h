/* The steps of opening a log that are about its leader epochs, in their order. */
#pragma once

#include "replication/log/log_internal.h"

[[nodiscard]] int recovery_load_epochs(struct log *log);
/* For each batch of a segment that is read whole. */
void recovery_compare_epoch(struct log *log, struct segment *seg, const struct batch_header *h);
/* For any other segment. It reads the batches around each change of the epoch, unless the segment's
 * summary agrees with the epochs. */
[[nodiscard]] int recovery_compare_epochs(struct log *log, struct segment *seg);
/* Decides about a difference. From `cut_from` on, the log's files are cut. It returns 1 then, and
 * the log has to be opened again. Below, a damaged batch is left to the scrubber, and the result is
 * -EBADMSG if the file may be wrong instead. Otherwise 0 or -errno. */
[[nodiscard]] int recovery_judge_epochs(struct log *log, int64_t cut_from);
/* Builds what is wrong again, removes the epochs of lost records, and stores the result. */
[[nodiscard]] int recovery_settle_epochs(struct log *log);
