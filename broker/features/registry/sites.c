/* See sites.h. */
#include "broker/features/registry/sites.h"

#include "broker/features/registry/routes.h"
#include "coord/image/image_list.h"
#include "coord/image/schema_mirror.h"

constexpr int ANSWERS_BYTES = 4 << 20; /* no further path is answered after so many */

int64_t registry_stamp(const struct registry *r, const struct image *img)
{
    bool has_rows = image_rows_count(img, TABLE_schema_subjects) > 0;
    if (!has_rows && !registry_is_on(r))
        return 0;
    return 1 + schemas_id_floor(img) + (has_rows ? img->lists[TABLE_schema_subjects]->version : 0);
}

static void subjects_fill(const struct image *img, struct arena *arena,
                          struct mirror_facts_response *out)
{
    const struct image_resource *holder = schemas_holder(img);
    struct mirror_facts_version *next = arena_need(
        arena, sizeof(*next) * ((size_t)image_rows_count(img, TABLE_schema_versions) + 1));
    out->subjects = arena_need(
        arena, sizeof(*out->subjects) * ((size_t)image_rows_count(img, TABLE_schema_subjects) + 1));
    out->has_schemas = true;
    out->highest_id = (int32_t)schemas_highest_id(img);
    if (schemas_are_copied(schemas_state_of(holder)))
        out->schemas_source = arena_copy(arena, mirror_setting(holder, MIRROR_CLUSTER_ID));
    for (const struct schema_subject *s = nullptr;
         (s = schemas_subjects(img, SLICE(""), s)) != nullptr;) {
        struct mirror_facts_version *first = next;
        for (const struct schema_version *v = nullptr;
             (v = schemas_versions(img, s->name, v)) != nullptr;)
            *next++ = (struct mirror_facts_version){
                v->version, v->id, v->deleted,
                schemas_find(img, v->context, v->id)->keys[SCHEMA_KEY_GUID]};
        out->subjects[out->subjects_count++] =
            (struct mirror_facts_subject){arena_copy(arena, s->name),
                                          s->settings.compatibility,
                                          s->settings.normalize,
                                          s->settings.mode,
                                          first,
                                          (int32_t)(next - first),
                                          .policy = (int8_t)s->settings.policy,
                                          .validate = (int8_t)s->settings.validate};
    }
}

void registry_facts(struct registry *r, struct image *img, const struct mirror_facts_request *in,
                    struct arena *arena, struct mirror_facts_response *out)
{
    size_t bytes = 0;
    if (in->wants_schemas)
        subjects_fill(img, arena, out);
    out->pages = arena_need(arena, sizeof(*out->pages) * ((size_t)MAX(in->paths_count, 0) + 1));
    for (int32_t i = 0; i < in->paths_count && bytes < ANSWERS_BYTES; i++) {
        struct registry_request get = {"GET", in->paths[i], .address = SLICE("mirrors"),
                                       .mirrors = true};
        struct decision d = {.r = r, .request = &get, .img = image_ref(img)};
        decision_make(&d);
        int16_t status = (int16_t)decision_seal(&d);
        out->pages[out->pages_count++] =
            (struct mirror_facts_page){status, arena_copy(arena, buffer_slice(&d.out))};
        bytes += d.out.size;
        decision_deinit(&d);
    }
}

struct registry_import registry_import(struct registry *r, struct image *img,
                                       const struct registry_request *request, struct arena *arena)
{
    struct decision d = {.r = r, .request = request, .img = image_ref(img)};
    decision_make(&d);
    struct registry_import made = {.id_is_taken = d.id_is_taken};
    if (d.code != 0) {
        made.refusal = arena_copy(arena, d.message);
    } else {
        made.command = d.command;
        d.command = (struct buffer){0};
    }
    decision_deinit(&d);
    return made;
}
