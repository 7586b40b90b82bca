/*
 * The value of max.connections.per.ip.overrides, for example "10.0.0.7:200,fd00::1:50". Pure.
 */
#pragma once

#include "proto/base/slice.h"

/* Checks the syntax of a list of overrides. */
bool address_overrides_valid(struct slice overrides);
/* Returns the limit that `overrides` has for the address, or `others` if it has none. */
int64_t address_overrides_find(struct slice overrides, struct slice address, int64_t others);
