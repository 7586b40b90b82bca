/* Parses schemas with their references, and keeps those that were used last. */
#include "broker/features/registry/registry_internal.h"
#include "coord/image/image_list.h"

/* --- References --- */

static void references_add(struct schema_imports *all, const struct image_schema *s)
{
    const struct schema_reference *r = nullptr;
    while (!all->failed && (r = schemas_references(all->img, s, r)) != nullptr)
        schema_imports_add(all, r->name, r->subject, r->version);
}

void schema_imports_add(struct schema_imports *all, struct slice name, struct slice subject,
                        int32_t version)
{
    if (all->failed || !imports_want(&all->found, name, subject, version))
        return;
    const struct schema_version *v = schemas_version(all->img, subject, version);
    const struct image_schema *s =
        v != nullptr ? schemas_find(all->img, v->context, v->id) : nullptr;
    if (all->found.wanted_count > SCHEMA_IMPORTS_MAX) {
        buffer_printf(all->why, "It has more than %d references, with the indirect ones.",
                      SCHEMA_IMPORTS_MAX);
    } else if (s == nullptr || s->type != (int8_t)all->found.type) {
        buffer_printf(all->why, "It refers to version %d of the subject '" SLICE_FMT "', which %s.",
                      version, SLICE_ARG(subject),
                      s == nullptr ? "does not exist" : "has another schemaType");
    } else {
        references_add(all, s);
        vec_push(&all->found.list, ((struct schema_import){name, s->text}));
        return;
    }
    all->failed = true;
}

struct schema *schema_imports_parse(struct schema_imports *all, struct slice text, bool is_stored)
{
    struct schema *schema =
        all->failed ? nullptr : imports_parse(&all->found, text, is_stored, all->why);
    imports_deinit(&all->found);
    return schema;
}

/* --- The cache --- */

/* An id alone would not do: after a hard delete, an import may give it to another schema. */
struct cache_key {
    struct uuid printed;
    int64_t index;
};

struct cache_entry {
    struct parsed_schema parsed;
    atomic_int refs;
    struct cache_key key;
    struct list link;
    size_t bytes;
    int64_t valid_until; /* a version of the list of versions: a missing reference may come */
    struct schema *schema;
    struct buffer why;
};

static struct cache_key key_of(const struct image_schema *s)
{
    return (struct cache_key){s->keys[SCHEMA_KEY_PRINTED], s->index};
}

void registry_release(const struct parsed_schema *p)
{
    struct cache_entry *e = p != nullptr ? CONTAINER_OF(p, struct cache_entry, parsed) : nullptr;
    if (e == nullptr || atomic_fetch_sub(&e->refs, 1) > 1)
        return;
    schema_free(e->schema);
    buffer_deinit(&e->why);
    free(e);
}

static void evict(struct schema_cache *cache, struct cache_entry *e) HOLDS(cache->lock)
{
    map_remove(&cache->entries, MAP_KEY(e->key));
    list_remove(&e->link);
    cache->bytes -= e->bytes;
    registry_release(&e->parsed);
}

void schema_cache_trim(struct schema_cache *cache, size_t bytes_max, size_t count_min)
{
    while (cache->bytes > bytes_max && cache->entries.count > count_min)
        evict(cache, CONTAINER_OF(list_pop_front(&cache->by_use), struct cache_entry, link));
}

const struct parsed_schema *registry_cached(struct registry *r, const struct image *img,
                                            const struct image_schema *s)
{
    struct cache_key key = key_of(s);
    mutex_lock(&r->cache.lock);
    struct cache_entry *e = map_find(&r->cache.entries, MAP_KEY(key));
    bool valid = e != nullptr && img->lists[TABLE_schema_versions]->version <= e->valid_until;
    if (valid) {
        e->refs++;
        list_remove(&e->link);
        list_push_back(&r->cache.by_use, &e->link);
    }
    mutex_unlock(&r->cache.lock);
    return valid ? &e->parsed : nullptr;
}

static struct cache_entry *entry_new(const struct image *img, const struct image_schema *s)
{
    struct cache_entry *e = mem_zalloc(sizeof(*e));
    struct schema_imports imports = {
        .img = img, .found.type = (enum schema_type)s->type, .why = &e->why};
    references_add(&imports, s);
    e->schema = schema_imports_parse(&imports, s->text, true);
    e->parsed = (struct parsed_schema){e->schema, buffer_slice(&e->why)};
    e->key = key_of(s);
    e->bytes =
        sizeof(*e) + e->why.capacity + (e->schema != nullptr ? schema_memory_bytes(e->schema) : 0);
    e->valid_until = imports.failed ? img->lists[TABLE_schema_versions]->version : INT64_MAX;
    atomic_init(&e->refs, 2); /* the cache's and the caller's */
    return e;
}

const struct parsed_schema *registry_parse(struct registry *r, const struct image *img,
                                           const struct image_schema *s)
{
    const struct parsed_schema *cached = registry_cached(r, img, s);
    if (cached != nullptr)
        return cached;
    struct schema_cache *cache = &r->cache;
    struct cache_entry *e = entry_new(img, s);
    mutex_lock(&cache->lock);
    struct cache_entry *other = map_find(&cache->entries, MAP_KEY(e->key));
    if (other != nullptr)
        evict(cache, other);
    map_put(&cache->entries, MAP_KEY(e->key), e);
    list_push_back(&cache->by_use, &e->link);
    cache->bytes += e->bytes;
    schema_cache_trim(cache, (size_t)config_number(r->services.config, CONFIG_REGISTRY_CACHE_BYTES),
                      1);
    mutex_unlock(&cache->lock);
    return &e->parsed;
}
