/*
 * When the invariant of a group is checked. Each protocol has one, in a file named *_invariant.c.
 *
 * Every event that changes more than a deadline ends with the check. In production it looks only at
 * the group's own fields. Under test it also walks the members.
 *
 * A stored group may be from any release. If it breaks the invariant when it is read, it is served
 * all the same, and gets `is_unchecked`. So a check fails only for a change by this process.
 */
#pragma once

#include <stddef.h>

#include "proto/base/under_test.h"

enum group_depth { GROUP_FIELDS, GROUP_WITH_MEMBERS };

/* Tests with larger groups measure how long an event takes. */
constexpr size_t GROUP_WALKED_MAX = 200;

static inline enum group_depth group_depth_for(size_t members)
{
    return members <= GROUP_WALKED_MAX && under_test() ? GROUP_WITH_MEMBERS : GROUP_FIELDS;
}
