/* Walks the table of subsystems. */
#include "broker/subsystem.h"

const struct subsystem *const SUBSYSTEMS[SUBSYSTEMS_COUNT] = {
#define SUBSYSTEM(name, hooks, ...) &hooks,
#include "broker/subsystems.def"
};

int subsystems_start(const struct services *services)
{
    int rc = 0;
    mutex_init(&services->subsystems->lock);
    FOR_EACH_HOOK (i, start)
        if (rc == 0)
            rc = SUBSYSTEMS[i]->start(services, &services->subsystems->states[i]);
    return rc;
}

void subsystems_applied(struct subsystems *all, const struct image *img)
{
    mutex_lock(&all->lock);
    if (!all->stopped)
        SUBSYSTEMS_CALL(all, applied, img);
    mutex_unlock(&all->lock);
}

void subsystems_stop(struct subsystems *all, enum stop_step step)
{
    mutex_lock(&all->lock);
    all->stopped = step >= STOP_WORK;
    mutex_unlock(&all->lock);
    for (int i = SUBSYSTEMS_COUNT; i-- > 0;)
        if (all->states[i] != NULL && SUBSYSTEMS[i]->stop[step] != NULL)
            SUBSYSTEMS[i]->stop[step](all->states[i]);
    if (step == STOP_FREE)
        mutex_deinit(&all->lock);
}
