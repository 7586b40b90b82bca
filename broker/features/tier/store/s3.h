/* A store in a bucket of S3, or of a server that speaks its protocol. */
#pragma once

#include "broker/features/tier/store/store_open.h"

/* Loads libcurl, and checks all that needs no network. 0, or -errno after logging it. */
[[nodiscard]] int s3_store_open(const struct config *c, struct store_host *out);
/* For commands, which nobody runs again by itself. A store that is busy, or that has answered
 * before, is asked for ten times remote.storage.timeout.ms; then a call ends with -ETIMEDOUT.
 * waits() is called now and then meanwhile, on any thread. Call this before the first call of the
 * store. */
void s3_store_be_patient(struct store_host *host,
                         void (*waits)(const char *reason, int64_t left_ms));
