/* Compares what claims get with what earlier claims have sent. */
#include "tests/sim/homes/world.h"

void picture_apply(struct picture *p, const struct share_update *update)
{
    p->start_offset = update->start_offset;
    memset(p->cells, 0, sizeof(*p->cells) * (size_t)update->start_offset);
    FOR_EACH (r, update->ranges, update->ranges_count)
        for (int64_t o = r->first_offset; o < MIN(r->end_offset, OFFSETS); o++)
            p->cells[o] = (struct cell){r->due_ms, r->deliveries, r->state, r->cause};
}

static bool pictures_equal(const struct picture *a, const struct picture *b)
{
    return memcmp(a, b, sizeof(*a)) == 0;
}

void check_loaded(struct world *w, struct leader *l, const struct state_value *snapshot,
                  const struct share_update *state)
{
    struct picture p = {.start_offset = -1};
    struct state_walk walk = {.rest = snapshot->updates};
    struct share_range range;
    l->found = p;
    if (state_walk_update(&walk))
        picture_apply(&l->found, &(struct share_update){.start_offset = walk.start_offset});
    while (state_walk_range(&walk, &range))
        picture_apply(&l->found, &(struct share_update){walk.start_offset, &range, 1});
    if (state != nullptr)
        picture_apply(&p, state);
    vec_push(&l->pictures, p);
    w->counters[STATES_CUT] += !pictures_equal(&p, &l->found);
    if (!l->queue->truncated && !pictures_equal(&p, &l->found))
        fail(w, "leader %d has forgotten state although its log is whole", l->id);
    for (int64_t o = 0; o < OFFSETS; o++) {
        struct span s;
        bool known = o < p.start_offset || memcmp(&p.cells[o], &(struct cell){0}, sizeof(*p.cells));
        bool letter = ranges_find(&l->claim.letters, o, SPAN_ANY, &s) && s.range.first_offset == o;
        if (known && !l->queue->told[o])
            fail(w, "leader %d has state for the new record at offset %ld", l->id, (long)o);
        if (letter != (p.cells[o].state == SHARE_ARCHIVING))
            fail(w, "leader %d is wrong about the letter of offset %ld", l->id, (long)o);
    }
}

/* Whether `l` has left this state with update `from` or a later one. */
static bool has_left(const struct leader *l, int64_t from, const struct picture *p)
{
    bool has = from == 0 && pictures_equal(&l->found, p);
    for (size_t i = (size_t)MAX(from, 1); i < l->pictures.count; i++)
        has = has || pictures_equal(&l->pictures.items[i], p);
    return has;
}

/* In this simulation, tickets grow with the state partition's log. */
static bool comes_before(const struct leader *a, const struct leader *b)
{
    return a->queue == b->queue && a->claim.state_epoch == b->claim.state_epoch &&
           a->claim.ticket >= 0 && a->claim.ticket < b->claim.ticket;
}

void check_history(struct world *w)
{
    FOR_EACH (each, w->leaders.items, w->leaders.count) {
        const struct leader *l = *each, *last = nullptr;
        bool empty = l->found.start_offset < 0, once = empty;
        if (l->claim.ticket < 0)
            continue;
        FOR_EACH (other, w->leaders.items, w->leaders.count) {
            if (!comes_before(*other, l))
                continue;
            last = last == nullptr || comes_before(last, *other) ? *other : last;
            once = once || has_left(*other, 0, &l->found);
        }
        if (!once)
            fail(w, "leader %d has got a state that no earlier one had", l->id);
        if (!w->unclean_home && last != nullptr && !has_left(last, last->claim.stored, &l->found))
            fail(w, "leader %d lacks what leader %d has stored", l->id, last->id);
    }
}
