/* See clocks.h. The clocks are kept sorted, so those that agree are neighbours. */
#include "coord/controller/clocks.h"

#include <stdlib.h>

constexpr int64_t WALL_MS_MAX =
    INT64_MAX / 4; /* sums and differences of smaller times cannot overflow */

void clocks_deinit(struct clocks *c)
{
    vec_deinit(&c->heard);
}

void clocks_activate(struct clocks *c, int64_t now_ms)
{
    c->since_ms = now_ms;
    vec_clear(&c->heard);
}

void clocks_hear(struct clocks *c, int32_t node_id, int64_t wall_ms, int64_t now_ms)
{
    for (size_t i = c->heard.count; i-- > 0;) {
        const struct heard_clock *old = &c->heard.items[i];
        if (old->node_id == node_id || now_ms - old->heard_ms >= CLOCKS_SILENCE_MS)
            vec_remove(&c->heard, i);
    }
    bool told = wall_ms >= 0 && wall_ms <= WALL_MS_MAX;
    struct heard_clock clock = {node_id, told, told ? wall_ms - now_ms : INT64_MAX, now_ms};
    size_t at = 0;
    while (at < c->heard.count && c->heard.items[at].ahead_ms < clock.ahead_ms)
        at++;
    vec_insert(&c->heard, at, clock);
}

int64_t clocks_farthest_ms(const struct clocks *c, int64_t wall_ms, int64_t now_ms)
{
    int64_t own_ms = MAX(MIN(wall_ms, WALL_MS_MAX), (int64_t)0), farthest_ms = own_ms;
    FOR_EACH (clock, c->heard.items, c->heard.count)
        if (clock->told && llabs(now_ms + clock->ahead_ms - own_ms) > llabs(farthest_ms - own_ms))
            farthest_ms = now_ms + clock->ahead_ms;
    return farthest_ms;
}

struct clock_vote clocks_vote(const struct clocks *c, const struct image *img, int64_t now_ms)
{
    const struct heard_clock *sorted = c->heard.items;
    int told = 0, unheard = img->brokers_count;
    FOR_EACH (clock, sorted, c->heard.count) {
        told += clock->told;
        unheard -= image_find_broker(img, clock->node_id) != nullptr;
    }
    int counted = told + (now_ms - c->since_ms < CLOCKS_SILENCE_MS ? unheard : 0);
    int majority = counted / 2 + 1;
    for (int first = 0, end = 0; first + majority <= told; first++) {
        while (end < told && sorted[end].ahead_ms - sorted[first].ahead_ms <= CLOCK_FAR_MS)
            end++;
        int agree = end - first;
        if (agree >= majority)
            return (struct clock_vote){agree, now_ms + sorted[first + (agree - 1) / 2].ahead_ms};
    }
    return (struct clock_vote){0};
}
