/* What the commands of `millrace queue` have in common. */
#pragma once

#include "cli/client/cluster.h"

#define RESOURCE_GROUP 32

/* Says so if there is no such share group. Any name can have settings, and a dead letter can name
 * any group. So a misspelled name would pass without this. */
int queue_check(struct cluster *c, struct slice group);
