/* See stripes.h. */
#include "proto/base/stripes.h"

void stripes_init(struct stripes *s)
{
    for (int i = 0; i < STRIPES; i++)
        mutex_init(&s->of[i].lock);
}

void stripes_deinit(struct stripes *s)
{
    for (int i = 0; i < STRIPES; i++)
        mutex_deinit(&s->of[i].lock);
}

TS_(no_thread_safety_analysis) void stripes_lock_all(struct stripes *s)
{
    for (int i = 0; i < STRIPES; i++)
        mutex_lock(&s->of[i].lock);
}

TS_(no_thread_safety_analysis) void stripes_unlock_all(struct stripes *s)
{
    for (int i = 0; i < STRIPES; i++)
        mutex_unlock(&s->of[i].lock);
}
