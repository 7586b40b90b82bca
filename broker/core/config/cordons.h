/*
 * This node's cordoned log folders (coord/image/cordon.h). The setting in the metadata wins over
 * the one in the node's file.
 */
#pragma once

#include "broker/core/config/config.h"
#include "proto/errors.h"
#include "proto/reason.h"

struct replicas;

/* Checks the setting in the file. Returns 0, or -EINVAL after logging what is wrong. */
[[nodiscard]] int cordons_check(const struct config *c);
/* Checks a change at run time. `everywhere` means a setting for the whole cluster, which is not
 * allowed. */
enum error_code cordons_check_change(const struct replicas *replicas, bool everywhere,
                                     struct slice value, struct reason *reason);
