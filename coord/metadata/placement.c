/* Places replicas by the numbers that brokers have. */
#include "coord/metadata/placement.h"

#include "coord/image/cordon.h"
#include "coord/image/demotion.h"
#include "coord/image/image_internal.h"
#include "proto/base/vec.h"

struct candidate {
    int32_t node_id;
    struct slice rack;
    bool active;
    bool chosen;     /* has a replica of the current partition */
    int8_t demotion; /* of the whole broker; with one good folder, new replicas go there */
    int64_t leaders;
    int64_t replicas;
};

struct placement {
    struct candidate *candidates; /* sorted by node id */
    int count;
    int active_count;
    int64_t placed; /* partitions placed so far; decides ties */
};

bool placement_allows(const struct image *img, int32_t node_id)
{
    return !cordon_is_whole(img, node_id);
}

void placement_brokers(const struct image *img, struct spread_brokers *out)
{
    FOR_EACH (b, img->brokers, img->brokers_count)
        if (!drain_is_wanted(img, (*b)->node_id))
            spread_add(out, (*b)->node_id, (*b)->rack);
}

static bool has_rack(const struct image *img, const int32_t *replicas, int count, struct slice rack)
{
    FOR_EACH (id, replicas, count)
        if (slice_equal(image_find_broker(img, *id)->rack, rack))
            return true;
    return false;
}

void placement_missed_add(struct placement_missed *missed, const struct image *img,
                          const int32_t *replicas, int32_t partitions_count, int factor)
{
    struct spread_brokers brokers = {0};
    placement_brokers(img, &brokers);
    for (int32_t i = 0; i < partitions_count; i++, replicas += factor) {
        if (spread_of(&brokers, replicas, factor) != SPREAD_LACKS_RACKS)
            continue;
        FOR_EACH (b, brokers.list.items, brokers.list.count)
            if (!has_rack(img, replicas, factor, b->rack) &&
                !ids_contain(missed->node_ids.items, (int)missed->node_ids.count, b->node_id))
                vec_push(&missed->node_ids, b->node_id);
    }
    vec_deinit(&brokers.list);
}

static struct candidate *candidate_find(struct placement *pl, int32_t node_id)
{
    FOR_EACH (c, pl->candidates, pl->count) {
        if (c->node_id == node_id)
            return c;
    }
    return nullptr;
}

static struct placement_load *load_get(struct placement_counts *counts, int32_t node_id)
{
    FOR_EACH (load, counts->loads.items, counts->loads.count) {
        if (load->node_id == node_id)
            return load;
    }
    vec_push(&counts->loads, (struct placement_load){.node_id = node_id});
    return &counts->loads.items[counts->loads.count - 1];
}

void placement_count(struct placement_counts *counts, const struct image_partition *partitions,
                     int32_t partitions_count, int sign)
{
    FOR_EACH (p, partitions, partitions_count) {
        for (int i = 0; i < p->replicas_count; i++) {
            struct placement_load *load = load_get(counts, p->replicas[i]);
            load->replicas += sign;
            load->leaders += i == 0 ? sign : 0;
        }
        counts->partitions += sign;
    }
}

static void placement_init(struct placement *pl, const struct image *img,
                           const struct placement_counts *counts, struct arena *arena)
{
    *pl = (struct placement){.placed = counts->partitions};
    pl->candidates = arena_need(arena, ((size_t)img->brokers_count + 1) * sizeof(*pl->candidates));
    for (int i = 0; i < img->brokers_count; i++) {
        const struct image_broker *b = img->brokers[i];
        if (!placement_allows(img, b->node_id))
            continue;
        bool active = image_broker_active(img, b->node_id) && !drain_is_wanted(img, b->node_id);
        int8_t demotion = (int8_t)broker_whole_demotion(img, b->node_id);
        pl->candidates[pl->count++] = (struct candidate){
            .node_id = b->node_id, .rack = b->rack, .active = active, .demotion = demotion};
        pl->active_count += active;
    }
    FOR_EACH (load, counts->loads.items, counts->loads.count) {
        struct candidate *c = candidate_find(pl, load->node_id);
        if (c == nullptr)
            continue;
        c->leaders = load->leaders;
        c->replicas = load->replicas;
    }
}

/* The number of steps from `start` up to this candidate, going round at the end. */
static int distance(const struct placement *pl, const struct candidate *c, int64_t start)
{
    int64_t at = c - pl->candidates;
    return (int)((at - start % pl->count + pl->count) % pl->count);
}

static struct candidate *choose_leader(struct placement *pl)
{
    struct candidate *best = nullptr;
    FOR_EACH (c, pl->candidates, pl->count) {
        if (!c->active)
            continue;
        int64_t difference = best == nullptr ? -1 : c->demotion - best->demotion;
        if (difference == 0)
            difference = c->leaders - best->leaders;
        if (difference == 0)
            difference = c->replicas - best->replicas;
        if (difference == 0)
            difference = distance(pl, c, pl->placed) - distance(pl, best, pl->placed);
        if (difference < 0)
            best = c;
    }
    return best;
}

static bool rack_used(const struct placement *pl, const struct candidate *candidate)
{
    FOR_EACH (c, pl->candidates, pl->count) {
        if (c->chosen && slice_equal(c->rack, candidate->rack))
            return true;
    }
    return false;
}

static bool better_follower(const struct placement *pl, const struct candidate *a,
                            const struct candidate *b, int64_t start)
{
    if (a->active != b->active)
        return a->active;
    bool a_used = rack_used(pl, a);
    if (a_used != rack_used(pl, b))
        return !a_used;
    if (a->demotion != b->demotion)
        return a->demotion < b->demotion;
    if (a->replicas != b->replicas)
        return a->replicas < b->replicas;
    return distance(pl, a, start) < distance(pl, b, start);
}

static struct candidate *choose_follower(struct placement *pl, const struct candidate *leader)
{
    /* Each time a broker is leader again, its followers begin one position further. */
    int64_t start = (leader - pl->candidates) + 1 + pl->placed / pl->count;
    struct candidate *best = nullptr;
    FOR_EACH (c, pl->candidates, pl->count) {
        if (!c->chosen && (best == nullptr || better_follower(pl, c, best, start)))
            best = c;
    }
    return best;
}

static void place(struct placement *pl, int replication_factor, int32_t *replicas)
{
    FOR_EACH (c, pl->candidates, pl->count)
        c->chosen = false;
    struct candidate *leader = choose_leader(pl);
    leader->leaders++;
    struct candidate *next = leader;
    for (int i = 0; i < replication_factor; i++) {
        next->chosen = true;
        next->replicas++;
        replicas[i] = next->node_id;
        if (i + 1 < replication_factor)
            next = choose_follower(pl, leader);
    }
    pl->placed++;
}

enum error_code placement_choose(const struct image *img, const struct placement_counts *counts,
                                 int32_t partitions_count, int replication_factor,
                                 struct arena *arena, int32_t **replicas)
{
    *replicas = nullptr;
    struct placement pl;
    placement_init(&pl, img, counts, arena);
    if (replication_factor < 1 || replication_factor > pl.count || pl.active_count == 0)
        return ERR_INVALID_REPLICATION_FACTOR;
    int32_t *rows =
        arena_need(arena, (size_t)partitions_count * (size_t)replication_factor * sizeof(*rows));
    for (int32_t i = 0; i < partitions_count; i++)
        place(&pl, replication_factor, rows + (size_t)i * (size_t)replication_factor);
    *replicas = rows;
    return ERR_NONE;
}
