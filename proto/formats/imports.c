/* Decides which of several references with one name counts. */
#include "proto/formats/imports.h"

struct wanted {
    struct slice subject;
    int32_t version;
};

bool imports_want(struct imports *all, struct slice name, struct slice subject, int32_t version)
{
    struct wanted *known = map_find(&all->names, name);
    if (known == nullptr)
        map_put(&all->names, name, known = arena_need(&all->arena, sizeof(*known)));
    else if (all->type != SCHEMA_PROTOBUF || !slice_equal(known->subject, subject) ||
             version <= known->version)
        return false;
    *known = (struct wanted){subject, version};
    all->wanted_count++;
    return true;
}

static void keep_first_ones(struct imports *all)
{
    struct map seen = {0};
    size_t count = 0;
    FOR_EACH (import, all->list.items, all->list.count)
        if (map_put(&seen, import->name, all) == nullptr)
            all->list.items[count++] = *import;
    all->list.count = count;
    map_deinit(&seen);
}

struct schema *imports_parse(struct imports *all, struct slice text, bool is_stored,
                             struct buffer *why)
{
    struct schema_source source = {all->type, text, all->list.items, all->list.count, is_stored};
    size_t why_size = why->size;
    struct schema *schema = schema_parse(&source, why);
    if (schema != nullptr || all->wanted_count == all->names.count)
        return schema;
    /* The newer version may lack a type that the older one has. */
    struct buffer ignored = {0};
    keep_first_ones(all);
    source.imports_count = all->list.count;
    if ((schema = schema_parse(&source, &ignored)) != nullptr)
        why->size = why_size;
    buffer_deinit(&ignored);
    return schema;
}

void imports_deinit(struct imports *all)
{
    vec_deinit(&all->list);
    map_deinit(&all->names);
    arena_deinit(&all->arena);
}
