/*
 * A site that follows takes over the other site's log starts, and its queues. So it deletes the
 * oldest records if the other site no longer has them, and a queue that the other site lacks. Then
 * neither site has them. Nothing here changes anything.
 */
#pragma once

#include "broker/features/mirror/task/task.h"

/* A topic that is to follow the other site. */
struct following {
    const struct image_topic *topic;
    const struct command_mirror_end *cuts; /* where its logs will end; NULL: they are not cut */
    bool shortens;                         /* the cuts may remove something */
};

/* Both say what these topics lose. A loss, also one that cannot be counted, is a problem unless it
 * is `accepted`. They return false after a problem. */

/* Offsets that are past their retention.ms here do not count. */
bool starts_compare(struct mirror_task *task, const struct following *all, int32_t count,
                    struct slice accepted);
/* It looks only at topics that are cut. The others were compared by mirror verify. */
bool starts_compare_queues(struct mirror_task *task, const struct following *all, int32_t count,
                           struct slice accepted);
