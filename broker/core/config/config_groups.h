/* The settings of groups that a broker gives defaults and limits for: their checks, and the values
 * in force. */
#pragma once

#include "broker/core/config/config.h"
#include "coord/image/image.h"
#include "proto/reason.h"

/* A part of config_check(). */
[[nodiscard]] int config_check_groups(const struct config *c);
/* False if `key` is such a default, and the value is outside of its limits. */
bool config_group_default_fits(const struct config *c, enum config_key key, int64_t value);
struct alter_resource;
/* Checks a change of a group's settings against this broker's limits, and against each other. Their
 * format is checked elsewhere. */
enum error_code config_check_group(const struct config *c, const struct image *img,
                                   const struct alter_resource *change, struct reason *reason);

/* The group's own value or else the broker's, within this broker's limits. The setting must exist
 * and be a number or a boolean (0, 1). */
int64_t config_group_number(const struct config *c, const struct image *img, struct slice group,
                            const char *name);
