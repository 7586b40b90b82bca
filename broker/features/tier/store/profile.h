/* The profile in AWS's files, ~/.aws/credentials and ~/.aws/config. */
#pragma once

#include "proto/base/buffer.h"

/* The value of a variable. NULL if it is empty, too. */
const char *profile_variable(const char *name);
/* Reads the files, and writes the value that the profile AWS_PROFILE has for this key. Returns
 * false and writes "" if there is none. */
bool profile_get(const char *key, char *out, size_t size);
/* The endpoint that AWS's SDKs would use for a service, whose own variable is named. It may be in
 * `out`. NULL: AWS itself. */
const char *profile_endpoint(const char *service, const char *variable, char *out, size_t size);
