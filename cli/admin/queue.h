/* What the commands of `millrace queue` have in common. */
#pragma once

#include "cli/admin/group.h"

constexpr int RESOURCE_GROUP = 32;

/* Says so if there is no such share group. Any name can have settings, and a dead letter can name
 * any group. So a misspelled name would pass without this. */
int queue_check(struct cluster *c, struct slice group);

/* Like group_read() and group_commit(), with a queue's start offsets as the committed ones. */
[[nodiscard]] int queue_starts_read(struct cluster *c, struct slice group, struct group *out);
[[nodiscard]] int queue_starts_set(struct cluster *c, struct slice group,
                                   const struct place *places, size_t count);
