/* Which mirror holds the schema registry, and the ids that two clusters must not share. */
#include "coord/image/image_schemas.h"
#include "coord/image/schema_mirror.h"
#include "coord/metadata/metadata_internal.h"

static void floor_set(struct apply *a, int64_t id)
{
    struct image_config floor = {SLICE(SCHEMA_IDS_FLOOR),
                                 arena_printf(a->arena, "%lld", (long long)id)};
    image_put_resource(apply_image(a), RESOURCE_SCHEMAS, SLICE(SCHEMA_IDS), configs_copy(&floor, 1),
                       1);
    apply_changed(a, (struct change){.kind = CHANGE_RESOURCE,
                                     .number = RESOURCE_SCHEMAS,
                                     .key = SLICE(SCHEMA_IDS)});
}

enum error_code apply_skip_schema_ids(struct apply *a, const struct skip_schema_ids *c)
{
    floor_set(a, schemas_highest_id(a->m->img) + MAX(c->count, 0));
    return ERR_NONE;
}

/* A registry that was only sealed must not leap. Its copy may leap to the same ids later. */
static void state_set(struct apply *a, struct slice name, enum schemas_state state)
{
    const struct image_resource *mirror = image_find_mirror(a->m->img, name);
    bool leaps = schemas_are_copied(schemas_state_of(mirror)) && !schemas_are_copied(state);
    struct image_config *configs = nullptr;
    int count = 0;
    FOR_EACH (it, mirror->configs, mirror->configs_count)
        if (!slice_equals_text(it->name, MIRROR_SCHEMAS))
            configs_put(&configs, &count, it->name, it->value);
    if (state != SCHEMAS_NONE)
        configs_put(&configs, &count, SLICE(MIRROR_SCHEMAS), schemas_state_name(state));
    image_put_resource(apply_image(a), RESOURCE_MIRROR, name, configs, count);
    apply_changed(a,
                  (struct change){.kind = CHANGE_RESOURCE, .number = RESOURCE_MIRROR, .key = name});
    if (leaps)
        floor_set(a, schemas_highest_id(a->m->img) + schemas_leap(a->m->img));
}

enum error_code apply_follow_schemas(struct apply *a, const struct follow_schemas *c)
{
    const struct image_resource *mirror = image_find_mirror(a->m->img, c->mirror);
    const struct image_resource *holder = schemas_holder(a->m->img);
    enum schemas_state state = schemas_state_of(mirror), next = (enum schemas_state)c->to;
    if ((uint8_t)c->to >= SCHEMAS_STATES)
        return ERR_INVALID_REQUEST;
    if (mirror == nullptr || ((int8_t)state != c->from && state != next) ||
        (schemas_are_held(next) && holder != nullptr && holder != mirror))
        return reason_refuse(&a->reason, SCHEMAS_CHANGED, "The mirrors have changed meanwhile");
    if (c->highest_id > schemas_highest_id(a->m->img))
        floor_set(a, c->highest_id);
    state_set(a, c->mirror, next);
    return ERR_NONE;
}

void apply_release_schemas(struct apply *a, struct slice mirror)
{
    if (!schemas_are_held(schemas_state_of(image_find_mirror(a->m->img, mirror))))
        return;
    FOR_EACH (topic, a->m->img->topics, a->m->img->topics_count) {
        const struct topic_mirror *m = (*topic)->mirror;
        if (m != nullptr && slice_equal(m->name, mirror) && m->state != MIRROR_PROMOTED &&
            m->state != MIRROR_STOPPED)
            return;
    }
    state_set(a, mirror, SCHEMAS_RELEASED);
}
