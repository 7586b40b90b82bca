/* What a head has lost is what it had, plus what was uploaded, less what it has. */
#include "replication/tier/garbage.h"

#include "replication/partition/partition_internal.h"

static void move(struct garbage_size *from, struct garbage_size *to)
{
    to->bytes += from->bytes;
    to->objects += from->objects;
    *from = (struct garbage_size){0};
}

static void head_see(struct garbage *g, const struct partition_tier *head)
{
    struct tier_index index = tier_index_decode(head->index, head->start_offset);
    struct garbage_size had = g->named;
    for (int i = 0; i < tier_entries_count(index.entries); i++) {
        struct tier_entry e = tier_entry_at(index.entries, i);
        if (e.base_offset >= g->end_offset)
            move(&(struct garbage_size){e.bytes, e.objects}, &had);
    }
    tier_index_size(&index, &g->named.bytes, &g->named.objects);
    g->fresh.bytes += MAX(had.bytes - g->named.bytes, (int64_t)0);
    g->fresh.objects += MAX(had.objects - g->named.objects, (int64_t)0);
    g->version = head->version;
    g->end_offset = head->end_offset;
}

static bool reaches(struct tier_floor floor, struct tier_floor other)
{
    return floor.start_offset >= other.start_offset && floor.life >= other.life;
}

void garbage_see(struct garbage *g, const struct tier_work *work, const struct partition *p)
{
    if (p->tier.version != g->version)
        head_see(g, &p->tier);
    if (reaches(work->noted,
                (struct tier_floor){.start_offset = p->tier.start_offset, .life = p->tier.life}))
        move(&g->fresh, &g->noted);
    if (reaches(work->ripe, work->noted))
        move(&g->noted, &g->due);
    if (p->role != PARTITION_LEADER || (reaches(work->swept, work->ripe) && !g->sweep_failed))
        g->due = (struct garbage_size){0};
}
