/*
 * Figure 8 of the Raft paper, which random faults hardly ever produce: a majority has an entry of
 * an earlier term, and the entry is still overwritten. If it was treated as committed, a command is
 * lost.
 *
 *   voter 1   leads and is the only node with its last command; dies
 *   voter 2   leads and is the only node with its first entry; dies
 *   voter 1   leads again; voter 3 gets the old command, and nothing new; dies
 *   voter 2   leads again: its entry replaces the command
 */
#include "tests/sim/quorum/world.h"

constexpr int BEGIN_MS = 2500;
constexpr int STAGE_MS = 3000; /* a stage that takes longer was spoiled by another fault */

enum stage { NOT_YET, FIRST_ALONE, SECOND_ALONE, OLD_ENTRY_SPREADS, OLD_ENTRY_HAS_MAJORITY, OVER };

static void go_on(enum stage stage, int64_t limit_ms)
{
    world->figure.stage = stage;
    world->figure.until_ms = world->now_ms + limit_ms;
    trace("figure 8: stage %d", (int)stage);
}

/* Returns the last entry on the leader's disk, if it is of this term and no other voter has it. */
static const struct stored_entry *own_entry(struct member *leader)
{
    raft_index last = leader->disk.start_index + leader->disk.entries.count - 1;
    const struct stored_entry *e = disk_entry_at(&leader->disk, last);
    if (e == nullptr || e->term != leader->q->raft.current_term)
        return nullptr;
    FOR_EACH (m, world->members, VOTERS) {
        const struct stored_entry *other = disk_entry_at(&m->disk, last);
        if (m != leader && other != nullptr && other->term == e->term)
            return nullptr;
    }
    return e;
}

static bool has_old_entry(struct member *third, struct member *leader)
{
    raft_index last = third->disk.start_index + third->disk.entries.count - 1;
    const struct stored_entry *e = disk_entry_at(&third->disk, last);
    const struct stored_entry *same = disk_entry_at(&leader->disk, last);
    return last >= world->figure.index && e != nullptr && same != nullptr && e->term == same->term;
}

bool figure_8_kills(struct member *m)
{
    struct figure_8 *f = &world->figure;
    if (!world->plan.figure_8 || world->healing || m->id >= VOTERS ||
        m->q->raft.state != RAFT_LEADER)
        return false;
    const struct stored_entry *e = own_entry(m);
    switch ((enum stage)f->stage) {
    case NOT_YET:
        f->first = m->id;
        f->index = m->disk.next_index; /* earlier entries may have been sent */
        if (world->now_ms >= BEGIN_MS && m->q->ready)
            go_on(FIRST_ALONE, STAGE_MS);
        return false;
    case FIRST_ALONE:
        if (m->id != f->first || e == nullptr || e->type != RAFT_COMMAND ||
            m->disk.next_index <= f->index)
            return false;
        go_on(SECOND_ALONE, STAGE_MS);
        return true;
    case SECOND_ALONE:
        if (e == nullptr || m->id == f->first)
            return false;
        f->second = m->id;
        go_on(OLD_ENTRY_SPREADS, STAGE_MS);
        return true;
    case OLD_ENTRY_SPREADS:
        if (m->id == f->first && has_old_entry(&world->members[VOTERS - f->first - f->second], m))
            go_on(OLD_ENTRY_HAS_MAJORITY, 30);
        return false;
    case OLD_ENTRY_HAS_MAJORITY:
        if (m->id != f->first || world->now_ms < f->until_ms)
            return false;
        world->seen.figures_8++;
        go_on(OVER, 0);
        return true;
    case OVER:
        break;
    }
    return false;
}

bool figure_8_holds(const struct member *m)
{
    const struct figure_8 *f = &world->figure;
    if (world->healing || (f->stage != OLD_ENTRY_HAS_MAJORITY && world->now_ms >= f->until_ms))
        return false;
    return f->stage == SECOND_ALONE
               ? m->id == f->first
               : (f->stage == OLD_ENTRY_SPREADS || f->stage == OLD_ENTRY_HAS_MAJORITY) &&
                     m->id == f->second;
}

void figure_8_keeps(const struct member *m, struct raft_append_entries *a)
{
    const struct figure_8 *f = &world->figure;
    bool first = m->id == f->first;
    if (f->stage == NOT_YET || f->stage == OVER || world->healing)
        return;
    if (f->stage == FIRST_ALONE ? first : f->stage == SECOND_ALONE)
        a->n_entries = 0;
    while (first && a->n_entries > 0 && a->entries[a->n_entries - 1].term == a->term)
        a->n_entries--;
}
