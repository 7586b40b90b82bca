/* What only this site has is given up only if somebody has accepted that, by its name. */
#pragma once

#include "broker/features/mirror/task/task.h"

struct loss {
    struct slice name;     /* as in coord/compare/compare.h */
    struct slice sentence; /* what is lost, and how much */
    const char *keeping;   /* a sentence on how to avoid the loss */
};

/* Notes a loss that `accepted` names. Any other loss is a problem, and it returns false. */
bool loss_tell(struct mirror_task *task, struct slice accepted, struct loss loss);
