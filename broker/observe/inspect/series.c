/* A value, and a ring of the values before it. */
#include "broker/observe/inspect/series.h"

#include <stdlib.h>

#include "proto/base/vec.h"

void series_deinit(struct series *s, int *rings_left)
{
    *rings_left += s->ring != nullptr;
    free(s->ring);
    s->ring = nullptr;
}

void series_set(struct series *s, int32_t step, float value, int *rings_left)
{
    if (s->since != 0 && value == s->value) {
        if (step - s->since >= SERIES_STEPS)
            series_deinit(s, rings_left);
        return;
    }
    if (s->since != 0 && s->ring == nullptr && *rings_left > 0) {
        --*rings_left;
        s->ring = mem_alloc(SERIES_STEPS * sizeof(*s->ring));
        FOR_EACH (old, s->ring, SERIES_STEPS)
            *old = SERIES_UNKNOWN;
    }
    for (int32_t i = MAX(s->since, step - SERIES_STEPS); s->ring != nullptr && i < step; i++)
        s->ring[i % SERIES_STEPS] = s->value;
    s->value = value;
    s->since = step;
}

float series_at(const struct series *s, int32_t step)
{
    if (s->since != 0 && step >= s->since)
        return s->value;
    return s->ring != nullptr && step > 0 ? s->ring[step % SERIES_STEPS] : SERIES_UNKNOWN;
}
