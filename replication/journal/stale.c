/* See stale.h. */
#include "replication/journal/stale.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/vec.h"

constexpr int AGE_NEW = 1;
constexpr int AGE_RIPE = 3;

void stale_init(struct stale *s, int64_t unit)
{
    *s = (struct stale){.unit = unit, .round_ms = INT64_MAX};
}

void stale_deinit(struct stale *s)
{
    free(s->ages);
}

void stale_add(struct stale *s, struct ring_run run)
{
    int64_t first = run.begin / s->unit, end = run.end / s->unit;
    if (end <= first)
        return;
    if (end > s->count) {
        s->ages = mem_realloc(s->ages, (size_t)end);
        memset(s->ages + s->count, 0, (size_t)(end - s->count));
        s->count = end;
    }
    memset(s->ages + first, AGE_NEW, (size_t)(end - first));
    if (s->round_ms == INT64_MAX)
        s->round_ms = INT64_MIN; /* the first round begins at once */
}

void stale_remove(struct stale *s, struct ring_run run)
{
    int64_t first = run.begin / s->unit, end = MIN(run.end / s->unit, s->count);
    if (first < end)
        memset(s->ages + first, 0, (size_t)(end - first));
}

/* Returns whether anything is stale. */
static bool grow_older(struct stale *s, int rounds)
{
    bool any = false;
    FOR_EACH (age, s->ages, s->count) {
        any = any || *age != 0;
        *age = *age == 0 ? 0 : (uint8_t)MIN(*age + rounds, AGE_RIPE);
    }
    s->next = 0;
    return any;
}

void stale_hurry(struct stale *s)
{
    grow_older(s, AGE_RIPE);
}

struct ring_run stale_ripe(struct stale *s, int64_t size, int64_t now_ms)
{
    if (now_ms >= s->round_ms)
        s->round_ms = grow_older(s, 1) ? now_ms + STALE_ROUND_MS : INT64_MAX;
    while (s->next < s->count && s->ages[s->next] != AGE_RIPE)
        s->next++;
    int64_t end = s->next;
    while (end < s->count && s->ages[end] == AGE_RIPE && (end - s->next) * s->unit < size)
        end++;
    return (struct ring_run){s->next * s->unit, end * s->unit};
}
