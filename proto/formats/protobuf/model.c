/* The lists of a schema, and searching in them. */
#include "proto/base/search.h"
#include "proto/formats/protobuf/model_internal.h"

void *pb_grown(struct arena *arena, void *items, size_t count)
{
    if (count == 1 || (count & (count - 1)) != 0)
        return items;
    void *larger = arena_need(arena, MAX(count, 1u) * 2 * sizeof(void *));
    return count > 0 ? memcpy(larger, items, count * sizeof(void *)) : larger;
}

struct ranked {
    void *item;
    size_t rank;
    int (*order)(const void *, const void *);
};

ORDER_FUNCTION(by_rank, struct ranked, x->order(&x->item, &y->item), ORDER(x->rank, y->rank))

void *pb_sorted(struct arena *arena, const void *items, size_t count,
                int (*order)(const void *, const void *))
{
    if (count == 0)
        return nullptr;
    struct ranked *ranked = mem_alloc(count * sizeof(*ranked));
    for (size_t i = 0; i < count; i++)
        ranked[i] = (struct ranked){((void *const *)items)[i], i, order};
    qsort(ranked, count, sizeof(*ranked), by_rank);
    void **sorted = arena_need(arena, count * sizeof(*sorted));
    for (size_t i = 0; i < count; i++)
        sorted[i] = ranked[i].item;
    free(ranked);
    return sorted;
}

/* The first item of a sorted list whose member is at least `key`, or NULL. */
#define AT_LEAST(list, member, key)                                                                \
    ({                                                                                             \
        size_t at = SEARCH(i, (list).count, ORDER((list).items[i]->member, key) < 0);              \
        at < (list).count ? (list).items[at] : nullptr;                                            \
    })

#define FIND(list, member, key)                                                                    \
    ({                                                                                             \
        typeof(*(list).items) found = AT_LEAST(list, member, key);                                 \
        (found != nullptr && ORDER(found->member, key) == 0) ? found : nullptr;                    \
    })

const struct pb_message *pb_message_find(const struct pb_schema *schema, struct slice full_name)
{
    return FIND(schema->messages, decl.full_name, full_name);
}

const struct pb_field *pb_field_search(const struct pb_message *m, int32_t number)
{
    return FIND(m->by_number, number, number);
}

const struct pb_field *pb_field_named(const struct pb_message *m, struct slice name)
{
    return FIND(m->by_name, decl.name, name) ?: FIND(m->by_json_name, json_name, name);
}

const struct pb_constant *pb_constant_find(const struct pb_enum *e, int32_t number)
{
    return FIND(e->by_number, number, number);
}

const struct pb_constant *pb_constant_named(const struct pb_enum *e, struct slice name)
{
    return FIND(e->by_name, decl.name, name);
}

const struct pb_range *pb_range_find(struct pb_ranges sorted, int32_t number)
{
    const struct pb_range *range = AT_LEAST(sorted, last, number);
    return range != nullptr && range->first <= number ? range : nullptr;
}

struct slice pb_field_type_name(const struct pb_field *f)
{
    if (f->target.message != nullptr)
        return f->target.message->decl.full_name;
    if (f->target.enumeration != nullptr)
        return f->target.enumeration->decl.full_name;
    return slice_from_text(PB_TYPES[f->type].name);
}
