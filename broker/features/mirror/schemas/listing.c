/* Reads the registry of a source that is Millrace, over the mirror's own connections. They refuse
 * another cluster, and one that was restored. */
#include "broker/features/mirror/schemas/listing.h"

constexpr int PATHS_AT_ONCE = 1000;

static const struct mirror_facts_response *ask(struct mirror_task *task,
                                               struct mirror_facts_request in)
{
    const struct mirror_facts_response *out = task_ask(task, SOURCE_ANY, API_MIRROR_FACTS, &in);
    if (out == nullptr ||
        (out->error_code == ERR_NONE && (out->has_schemas || out->pages_count > 0)))
        return out;
    task_denied(task, out->error_code ?: ERR_UNSUPPORTED_VERSION, "its schemas",
                "ALTER on the cluster. Or add --registry URL, or --without schemas");
    return nullptr;
}

bool listing_read(struct mirror_task *task, const struct image *img, struct listing *out)
{
    *out = (struct listing){0};
    if (!slice_is_null(mirror_setting(task->mirror, MIRROR_REGISTRY)))
        return listing_read_http(task, img, out);
    const struct mirror_facts_response *facts =
        ask(task, (struct mirror_facts_request){.wants_schemas = true});
    if (facts == nullptr)
        return false;
    out->is_exact = true;
    out->highest_id = facts->highest_id;
    out->follows_us = slice_equal(facts->schemas_source, img->cluster_id);
    FOR_EACH (s, facts->subjects, facts->subjects_count) {
        *listing_add_subject(out, &task->arena, s->name) = (struct subject_settings){
            s->compatibility, s->normalize, s->mode, s->policy, s->validate};
        FOR_EACH (v, s->versions, s->versions_count)
            listing_add(out, &task->arena,
                        (struct listed){s->name, v->number, v->id, v->deleted, .guid = v->guid});
    }
    return true;
}

void listing_deinit(struct listing *l)
{
    map_deinit(&l->versions);
    map_deinit(&l->settings);
}

struct slice listing_path_of(struct arena *arena, const struct listed *v)
{
    return slice_from_text(sr_path(&(struct sr_session){.arena = arena}, "/subjects/", v->subject,
                                   "/versions/%d?deleted=true", v->version));
}

bool listing_complete(struct mirror_task *task, struct listed **versions, size_t count)
{
    struct listed **lacking = TASK_ARRAY(task, struct listed *, count);
    struct slice *paths = TASK_ARRAY(task, struct slice, count);
    int32_t wanted = 0;
    FOR_EACH (v, versions, count) {
        if ((*v)->body != nullptr)
            continue;
        lacking[wanted] = *v;
        paths[wanted++] = listing_path_of(&task->arena, *v);
    }
    for (int32_t at = 0; at < wanted;) {
        struct mirror_facts_request in = {.paths = paths + at,
                                          .paths_count = MIN(wanted - at, PATHS_AT_ONCE)};
        const struct mirror_facts_response *facts = ask(task, in);
        if (facts == nullptr || facts->pages_count <= 0)
            return false;
        for (int32_t i = 0; i < facts->pages_count && at < wanted; i++, at++) {
            const struct json *body = json_read(&task->arena, facts->pages[i].body);
            lacking[at]->body = sr_number(body, "id") == lacking[at]->id ? body : nullptr;
        }
    }
    return true;
}
