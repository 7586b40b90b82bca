/* See losses.h. */
#include "broker/features/mirror/promotion/losses.h"

#include "coord/compare/compare.h"

bool loss_tell(struct mirror_task *task, struct slice accepted, struct loss loss)
{
    if (!compare_is_accepted(accepted, loss.name))
        return task_problem(task, SLICE_FMT " %s To go on anyway, add --accept " SLICE_FMT ".",
                            SLICE_ARG(loss.sentence), loss.keeping, SLICE_ARG(loss.name));
    task_note(task, SLICE_FMT " [accepted " SLICE_FMT "]", SLICE_ARG(loss.sentence),
              SLICE_ARG(loss.name));
    return true;
}
