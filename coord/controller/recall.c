/* See recall.h. */
#include "coord/controller/recall.h"

void recall_begin(struct recall *r, enum recall_cause cause, int64_t now_ms)
{
    if (r->causes == 0)
        r->number = now_ms + 1;
    r->causes |= cause;
}

void recall_end(struct recall *r, enum recall_cause cause, int64_t image_index)
{
    if (r->causes == cause)
        *r = (struct recall){.roles_index = image_index};
    r->causes &= ~(unsigned)cause;
}

void recall_hear(struct recall *r, int64_t number)
{
    if (r->number != 0 && number == r->number)
        r->is_confirmed = true;
}

bool recall_withholds_lease(const struct recall *r, int64_t roles_index)
{
    return r->causes != 0 || roles_index < r->roles_index;
}
