/* The event queue: a heap ordered by time, then by order of posting. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/quorum/world.h"

static bool before(const struct event *a, const struct event *b)
{
    return a->at_ms < b->at_ms || (a->at_ms == b->at_ms && a->order < b->order);
}

static void heap_push(struct event *e)
{
    vec_push(&world->heap, e);
    struct event **items = world->heap.items;
    for (size_t i = world->heap.count - 1; i > 0 && before(items[i], items[(i - 1) / 2]);
         i = (i - 1) / 2) {
        struct event *swap = items[i];
        items[i] = items[(i - 1) / 2];
        items[(i - 1) / 2] = swap;
    }
}

static void sink(size_t i)
{
    struct event **items = world->heap.items;
    for (;;) {
        size_t least = i;
        for (size_t child = 2 * i + 1; child <= 2 * i + 2 && child < world->heap.count; child++)
            if (before(items[child], items[least]))
                least = child;
        if (least == i)
            return;
        struct event *swap = items[i];
        items[i] = items[least];
        items[least] = swap;
        i = least;
    }
}

static struct event *heap_pop(void)
{
    struct event *top = world->heap.items[0];
    world->heap.items[0] = world->heap.items[--world->heap.count];
    sink(0);
    return top;
}

void event_post(struct event *e, int node, int64_t ms)
{
    e->at_ms = world->now_ms + ms;
    e->node = node;
    e->order = world->order++;
    heap_push(e);
}

void event_post_life(struct event *e, struct member *m, int64_t ms)
{
    e->life = m->life;
    event_post(e, m->id, ms);
}

bool events_step(void)
{
    if (world->heap.count == 0)
        return false;
    struct event *e = heap_pop();
    struct member *m = e->node >= 0 ? &world->members[e->node] : nullptr;
    world->now_ms = MAX(world->now_ms, e->at_ms);
    if (m == nullptr) {
        e->run(e, false);
        return true;
    }
    m->paused = m->paused && m->resume_ms > world->now_ms;
    if (m->up && m->paused) {
        e->at_ms = m->resume_ms; /* the events keep their order */
        heap_push(e);
        return true;
    }
    if (!m->up || (e->life != 0 && e->life != m->life)) {
        e->run(e, true);
        return true;
    }
    running = m;
    e->run(e, false);
    loop_turn(m);
    running = nullptr;
    if (m->dying || figure_8_kills(m))
        member_crash(m, false);
    else if (m->q->closing)
        member_ended(m);
    else
        check_leads(m);
    return true;
}

int events_cancel(const struct member *m, enum owed what)
{
    VEC(struct event *) owed = {0}, rest = {0};
    while (world->heap.count > 0) {
        struct event *e = heap_pop();
        if (e->owed == what && e->node == m->id && e->life == m->life)
            vec_push(&owed, e);
        else
            vec_push(&rest, e);
    }
    FOR_EACH (e, rest.items, rest.count)
        heap_push(*e);
    FOR_EACH (e, owed.items, owed.count)
        (*e)->run(*e, true);
    int count = (int)owed.count;
    vec_deinit(&owed);
    vec_deinit(&rest);
    return count;
}

void events_free(void)
{
    while (world->heap.count > 0) {
        struct event *e = heap_pop();
        e->run(e, true);
    }
    vec_deinit(&world->heap);
}

static bool chance(int percent)
{
    return !world->healing && (int)rng_below(&world->net, 100) < percent;
}

int64_t travel(int from, int to)
{
    int64_t ms = (int64_t)rng_below(&world->net, 4);
    if (world->cut_until[from][to] > world->now_ms || chance(world->plan.loss_percent))
        return -1;
    if (chance(world->plan.late_percent))
        ms += (int64_t)rng_below(&world->net, (uint64_t)world->plan.late_ms);
    int64_t at_ms = world->now_ms + ms;
    if (!world->plan.reorder)
        at_ms = MAX(at_ms, world->arrival[from][to]);
    world->arrival[from][to] = MAX(at_ms, world->arrival[from][to]);
    return at_ms - world->now_ms;
}

int member_at(const char *address)
{
    int id;
    if (sscanf(address, "n%d:", &id) != 1 || id < 0 || id >= world->plan.members)
        return -1;
    return id;
}

bool takes_effect(struct member *m)
{
    if (m->fuse > 0 && --m->fuse == 0 && !m->dying) {
        m->dying = true;
        world->seen.inside++;
    }
    return !m->dying;
}
