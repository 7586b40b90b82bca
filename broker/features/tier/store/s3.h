/* A store in a bucket of S3, or of a server that speaks its protocol. */
#pragma once

#include "broker/features/tier/store/store_open.h"

/* Loads libcurl, and checks all that needs no network. 0, or -errno after logging it. */
int s3_store_open(const struct config *c, struct store_host *out) MUST_CHECK;
