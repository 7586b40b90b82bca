/*
 * Reads OpenTelemetry metrics that clients push (KIP-714). The format is protobuf. Only names,
 * labels and the newest number of each metric are read.
 *
 * Pure. The data comes from clients and may be invalid.
 */
#pragma once

#include "proto/base/buffer.h"
#include "proto/base/check.h"
#include "proto/base/slice.h"

/* Appends a line kafka_client_NAME{LABELS,…} NUMBER for each number, in the text format of
 * Prometheus, until limit_bytes is reached. *count is the number of all metrics, including those
 * that did not fit. `labels` is the start of each line's labels, already formatted. Returns 0, or
 * -EBADMSG if the data is not valid. */
[[nodiscard]] int otlp_to_text(struct slice data, struct slice labels, size_t limit_bytes,
                               struct buffer *out, int *count);
