/*
 * Cuts a log's files at a damaged place, while the log is opened.
 *
 * A write that a crash tore never counted, and is dropped, as are zeros. Anything else may have
 * been acknowledged, and this may be its last copy. It is set aside as
 * <dir>.<id>-at-<offset>-stray, which nothing removes.
 */
#pragma once

#include "replication/log/recovery/survey.h"

/* Removes everything after `at` from the log's folder, durably. Only the files and log->has_loss
 * change: the caller brings log->segments up to date. 0 or -errno. */
[[nodiscard]] int log_cut_files(struct log *log, const struct log_place *at);
