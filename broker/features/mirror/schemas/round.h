/* One look at the source's registry, and what follows from it. */
#pragma once

#include "broker/features/mirror/task/task.h"
#include "coord/image/schema_mirror.h"

enum round_aim {
    ROUND_CHECK,  /* says whether this registry could follow */
    ROUND_LOSSES, /* says what it would give up for that */
    ROUND_JOIN,   /* lets it follow, and copies nothing yet */
    ROUND_COPY,
    ROUND_POINT, /* copies, too, but fails only if another round may get further */
};

/* Returns false after a problem. Versions of another vendor's registry that are refused here are
 * problems, too, but do not count: the comparison before a promotion lets people accept them. */
bool schemas_round(struct mirror_task *task, enum round_aim aim);
/* Changes the state that the task's image has, waits, and refreshes the task. */
bool schemas_set_state(struct mirror_task *task, enum schemas_state state);
