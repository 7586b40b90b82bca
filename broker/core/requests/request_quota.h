/*
 * The quotas of the client that sent a request. Counting them is the work of quotas.h.
 */
#pragma once

#include "broker/core/quotas/quotas.h"
#include "broker/core/requests/request.h"

/* Finds the quota that applies to the client. Its `who` is in the request's arena. */
struct quota_limit request_quota(struct request *req, enum quota_kind kind) ON(NET);

#define QUOTA_EXCEEDED SLICE("The throttling quota has been exceeded.")
/* Counts partitions that the request created or deletes, or is about to. From version `strict` of
 * the API on, it returns ERR_THROTTLING_QUOTA_EXCEEDED if the quota is used up, and the request
 * must not do anything. Older clients do not know this error, so they are throttled afterwards. */
enum error_code request_count_partitions(struct request *req, int16_t strict, int32_t partitions)
    ON(NET);
