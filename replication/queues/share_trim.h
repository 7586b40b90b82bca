/*
 * Cuts batches down to the records of one delivery.
 *
 * Members that take a few records each would otherwise all get the same large batch, and decode it.
 * A trimmed batch looks like a compacted one: it keeps its header, and its records their offsets.
 */
#pragma once

#include "proto/base/buffer.h"
#include "replication/queues/share_take.h"

/* Whether it saves enough. Compressed batches are left alone. */
bool share_trim_pays(const struct share_take *t);

/* `batches` are the take's bytes. Appends what is left of them to `out`. Returns false, and appends
 * nothing, if they should go out as they are: a damaged batch must not get a new checksum. */
[[nodiscard]] bool share_trim(const struct share_take *t, struct slice batches, struct buffer *out);
