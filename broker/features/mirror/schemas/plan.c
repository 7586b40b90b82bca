/* See plan.h. */
#include "broker/features/mirror/schemas/plan.h"

#include "proto/base/order.h"

ORDER_FUNCTION(by_id_down, struct schema_version, ORDER(y->id, x->id), 0)

static int by_id(const void *a, const void *b)
{
    const struct listed *const *x = a, *const *y = b;
    return ORDER((*x)->id, (*y)->id);
}

struct slice listing_key(struct arena *arena, struct slice subject, int32_t version)
{
    return arena_printf(arena, SLICE_FMT ":%d", SLICE_ARG(subject), version);
}

struct listed *listing_add(struct listing *l, struct arena *arena, struct listed v)
{
    struct listed *kept = memcpy(arena_need(arena, sizeof(v)), &v, sizeof(v));
    map_put(&l->versions, listing_key(arena, v.subject, v.version), kept);
    return kept;
}

struct subject_settings *listing_add_subject(struct listing *l, struct arena *arena,
                                             struct slice name)
{
    struct subject_settings *settings = arena_need(arena, sizeof(*settings));
    map_put(&l->settings, name, settings);
    return settings;
}

bool listed_may_clash(const struct listed *v, const struct image *img)
{
    const struct image_schema *s = schemas_find(img, subject_context(v->subject), v->id);
    const struct json *text = v->body != nullptr ? json_get(v->body, "schema") : nullptr;
    return s != nullptr && !uuid_equal(s->keys[SCHEMA_KEY_GUID], v->guid) &&
           (text == nullptr || !slice_equal(text->text, s->text));
}

static void settings_add(struct schema_plan *p, const struct image *img, struct slice name,
                         struct subject_settings wanted)
{
    struct subject_settings own = schemas_subject(img, name).settings;
    if (!subject_settings_equal(own, wanted))
        vec_push(&p->settings, ((struct schema_subject){name, .settings = wanted}));
}

static void extras_add(struct schema_plan *p, const struct listing *l, const struct image *img,
                       struct slice subject, struct arena *arena)
{
    if (map_find(&l->settings, subject) == nullptr)
        settings_add(p, img, subject, (struct subject_settings){0});
    for (const struct schema_version *v = nullptr;
         (v = schemas_versions(img, subject, v)) != nullptr;) {
        const struct listed *there =
            map_find(&l->versions, listing_key(arena, subject, v->version));
        if (there == nullptr || there->id != v->id || there->clashes)
            vec_push(&p->drops, *v);
    }
}

struct schema_plan schema_plan_make(const struct listing *l, const struct image *img,
                                    struct arena *arena)
{
    struct schema_plan p = {0};
    for (const struct schema_subject *s = nullptr;
         (s = schemas_subjects(img, SLICE(""), s)) != nullptr;)
        if (!subject_is_stray(s->name))
            extras_add(&p, l, img, s->name, arena);
    MAP_FOR_EACH (entry, &l->versions) {
        struct listed *there = entry->value;
        const struct schema_version *v = schemas_version(img, there->subject, there->version);
        if (v == nullptr || v->id != there->id || v->deleted != there->deleted || there->clashes)
            vec_push(&p.puts, there);
    }
    MAP_FOR_EACH (entry, &l->settings)
        settings_add(&p, img, entry->key, *(const struct subject_settings *)entry->value);
    vec_sort(&p.drops, by_id_down);
    vec_sort(&p.puts, by_id);
    return p;
}

void schema_plan_deinit(struct schema_plan *p)
{
    vec_deinit(&p->drops);
    vec_deinit(&p->puts);
    vec_deinit(&p->settings);
}

bool schema_plan_keeps(const struct listing *l, enum schemas_state state,
                       const struct schema_version *v)
{
    return state != SCHEMAS_FOLLOWING || !(l->is_exact || v->deleted);
}
