/* Runs a person's SELECT inside a node: bounded in time, memory and rows, and without secrets. */
#pragma once

#include "proto/base/buffer.h"
#include "proto/errors.h"

/* Appends {"columns":[…],"rows":[[…]],"cut":…,"ms":…} to `out`. After an error `why` has the
 * reason. `is_secret` says which of the brokers' settings read as NULL. It may take seconds. Any
 * thread. */
enum error_code query_run(const char *path, const char *sql, bool (*is_secret)(struct slice name),
                          struct buffer *out, struct buffer *why) MUST_CHECK;
