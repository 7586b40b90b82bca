/* What the files of millrace mirror back share. The functions return an exit status. */
#pragma once

#include "cli/mirror/sender.h"

/* back_check.c. Reads what the partitions of one topic have to send, and refuses what the source
 * would refuse midway. */
[[nodiscard]] int back_check(struct sides *s, const struct way *ways, size_t count);

/* The source's end of each partition of a topic. */
struct back_ends {
    int64_t *offsets;
    int32_t count;
};

/* back_groups.c. Gives the source the offsets of groups and queues that are further on here.
 * `topics` maps names to struct back_ends. *groups counts those that the source has then. */
[[nodiscard]] int back_groups_send(struct sides *s, const struct map *topics, int64_t *groups);
