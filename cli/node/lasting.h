/* Whether a folder outlives the container that a command runs in. */
#pragma once

#include "proto/base/check.h"

/* MILLRACE_TEMPORARY_MOUNTS lists the mount points that are deleted with the container, between
 * commas. Refuses a store's folder or URL that is on one of them. Returns an exit status. */
[[nodiscard]] int lasting_check(const char *url);
