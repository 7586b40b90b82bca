/* A sorted list of hits with a limit. */
#include "broker/observe/inspect/selection.h"

#include "proto/base/search.h"

size_t selection_hit_bytes(const struct search_records_hit *hit)
{
    const struct slice *fields[] = {HIT_SLICES(hit)};
    size_t bytes = 0;
    FOR_EACH (field, fields, ARRAY_COUNT(fields))
        bytes += (*field)->size;
    return bytes;
}

void selection_deinit(struct selection *s)
{
    FOR_EACH (one, s->hits.items, s->hits.count)
        free(*one);
    vec_deinit(&s->hits);
    s->bytes = 0;
}

static int64_t rank_of(const struct selection *s, const struct selection_part *part,
                       int64_t timestamp)
{
    return MAX(part->rank, s->backwards ? ~timestamp : timestamp);
}

static struct selected *last_of(const struct selection *s)
{
    return s->hits.items[s->hits.count - 1];
}

static bool is_wanted(const struct selection *s, int64_t rank)
{
    return rank <= s->bound && (s->hits.count < s->limit || rank < last_of(s)->rank);
}

static void give_back(const struct selection *s, struct selection_part *part, int64_t offset)
{
    part->at.position = offset + s->backwards;
    part->at.state = PART_ENOUGH;
}

void selection_narrow(struct selection *s, int64_t bound)
{
    s->bound = MIN(s->bound, bound);
    while (s->hits.count > 1 &&
           (s->hits.count > s->limit || s->bytes > s->bytes_max || last_of(s)->rank > s->bound)) {
        struct selected *last = s->hits.items[--s->hits.count];
        give_back(s, last->part, last->hit.offset);
        s->bound = MIN(s->bound, last->rank);
        s->bytes -= last->size;
        free(last);
    }
    if (s->hits.count == s->limit)
        s->bound = MIN(s->bound, last_of(s)->rank);
}

static struct selected *selected_new(struct selection_part *part,
                                     const struct search_records_hit *hit)
{
    size_t size = selection_hit_bytes(hit);
    struct selected *one = mem_alloc(sizeof(*one) + size);
    *one = (struct selected){part, part->rank, size, *hit};
    struct slice *fields[] = {HIT_SLICES(&one->hit)};
    uint8_t *at = (uint8_t *)(one + 1);
    FOR_EACH (field, fields, ARRAY_COUNT(fields)) {
        if (!slice_is_null(**field))
            (*field)->data = memcpy(at, (*field)->data, (*field)->size);
        at += (*field)->size;
    }
    return one;
}

void selection_offer(struct selection *s, struct selection_part *part,
                     const struct search_records_hit *hit)
{
    if (part->at.state != PART_OPEN)
        return;
    part->rank = rank_of(s, part, hit->timestamp);
    if (!is_wanted(s, part->rank)) {
        give_back(s, part, hit->offset);
        return;
    }
    size_t at = SEARCH(i, s->hits.count, s->hits.items[i]->rank <= part->rank);
    struct selected *one = selected_new(part, hit);
    vec_insert(&s->hits, at, one);
    s->bytes += one->size;
    selection_narrow(s, s->bound);
}

void selection_reached(const struct selection *s, struct selection_part *part, int64_t timestamp)
{
    if (part->at.state == PART_OPEN && !is_wanted(s, rank_of(s, part, timestamp)))
        part->at.state = PART_ENOUGH;
}
