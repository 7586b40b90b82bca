/* The requests of an import. It reads only by routes that all registries have. */
#include "broker/features/schema_client/import.h"

#include "proto/text/names.h"

constexpr size_t CONTENTS_BYTES_MAX = (size_t)2 << 30;
constexpr int DELETED_ALREADY = 40406;
constexpr int RESERVED_IDS = 100000;

/* These change what clients get, or what may be registered. */
static const char OTHER_SETTINGS[] =
    "alias,compatibilityGroup,defaultMetadata,overrideMetadata,defaultRuleSet,overrideRuleSet";

/* --- Reading --- */

static const char *config_path(struct sr_session *s, struct slice name)
{
    return name.size > 0 ? sr_path(s, "/config/", name, "%s", "") : "/config";
}

/* The subject has no such setting, or the registry has no such route. */
static bool is_unset(const struct sr_session *s)
{
    return s->status == SR_NOT_FOUND || s->status == 405 || s->status == 501;
}

static bool settings_get(struct sr_session *s, struct sr_subject *subject)
{
    const struct json *config = sr_get(s, JSON_MAP, config_path(s, subject->name));
    if (config == nullptr && !is_unset(s))
        return false;
    subject->level = sr_text(config, "compatibilityLevel");
    subject->policy = sr_text(config, "compatibilityPolicy");
    /* The target would refuse a policy that it lacks, and the level with it. */
    if (subject->policy.size > 0 && names_find_word("STRICT,LENIENT", subject->policy) < 0) {
        subject->other = SLICE("compatibilityPolicy");
        subject->policy = SLICE_NULL;
    }
    for (const struct json *it = config != nullptr ? config->first : nullptr; it != nullptr;
         it = it->next)
        if (slice_equals_text(it->key, "normalize") && it->kind <= JSON_TRUE)
            subject->normalize = it->kind;
        else if (slice_equals_text(it->key, "validateNewSchemas") && it->kind <= JSON_TRUE)
            subject->validate = it->kind;
        else if (names_have(SLICE(OTHER_SETTINGS), it->key) &&
                 (it->text.size > 0 || it->first != nullptr))
            subject->other = it->key;
    if (subject->name.size == 0)
        return true;
    const struct json *mode = sr_get(s, JSON_MAP, sr_path(s, "/mode/", subject->name, "%s", ""));
    subject->mode = sr_text(mode, "mode");
    return mode != nullptr || is_unset(s);
}

/* A proxy's 404 must not be taken for a deletion. */
static bool is_gone(const struct sr_session *s)
{
    return s->code / 100 == SR_NOT_FOUND;
}

/* The live versions are listed second. So one that is added meanwhile does not look deleted. */
static bool versions_get(struct sr_session *s, struct sr_subject *subject)
{
    size_t count, live_count, at = 0;
    const int32_t *all = sr_versions(s, subject->name, true, &count);
    if (all == nullptr)
        return is_gone(s);
    const int32_t *live = sr_versions(s, subject->name, false, &live_count);
    if (live == nullptr && !is_gone(s))
        return false;
    subject->versions = arena_need(s->arena, count * sizeof(*subject->versions));
    FOR_EACH (number, all, count) {
        struct sr_version *v = &subject->versions[subject->versions_count];
        if (s->arena->used_bytes > CONTENTS_BYTES_MAX)
            return sr_fail(s, SR_UNUSABLE, "The registry takes more than 2 GiB of memory.");
        if (!sr_version_get(s, subject->name, *number, true, v))
            return false;
        while (at < live_count && live[at] < *number)
            at++;
        v->deleted = at == live_count || live[at] != *number;
        subject->versions_count++;
    }
    return true;
}

static const struct json *id_get(struct sr_session *s, struct slice context, int32_t id)
{
    struct slice path = arena_printf(s->arena, "/schemas/ids/%d?fetchMaxId=true%s", id,
                                     context.size > 0 ? "&subject=" : "");
    return sr_get(s, JSON_MAP, sr_path(s, (const char *)path.data, context, "%s", ""));
}

static bool highest_ids_get(struct sr_session *s, struct sr_contents *all)
{
    struct sr_subject *named = all->subjects;
    FOR_EACH (it, all->subjects, all->count) {
        size_t size = sr_context_of(it->name).size;
        named = size == it->name.size ? it : named;
        struct sr_subject *context = size > 0 ? named : all->subjects;
        FOR_EACH (v, it->versions, it->versions_count)
            context->highest_id = MAX(context->highest_id, v->id);
    }
    FOR_EACH (it, all->subjects, all->count) {
        if (it->highest_id == 0)
            continue;
        int32_t told = sr_number(id_get(s, it->name, it->highest_id), "maxId");
        if (sr_is_passing(s->status))
            return false;
        /* A registry that does not tell may have deleted higher ids. */
        it->highest_id =
            told >= 0 ? MAX(it->highest_id, told) : MIN(it->highest_id, INT32_MAX - 1) + 1;
    }
    return true;
}

bool sr_contents_read(struct sr_session *s, struct sr_contents *out)
{
    size_t count;
    const struct slice *names = sr_subjects(s, true, &count);
    struct slice context = SLICE("");
    *out = (struct sr_contents){0};
    if (names == nullptr)
        return false;
    out->subjects = arena_need(s->arena, (2 * count + 1) * sizeof(*out->subjects));
    out->subjects[out->count++].name = context;
    FOR_EACH (name, names, count) {
        struct slice own = sr_context_of(*name);
        if (own.size > 0 && !slice_equal(own, context))
            out->subjects[out->count++].name = context = own;
        out->subjects[out->count++].name = *name;
    }
    FOR_EACH (it, out->subjects, out->count) {
        bool has_versions = it->name.size > sr_context_of(it->name).size;
        if (!settings_get(s, it) || (has_versions && !versions_get(s, it)))
            return it->name.size > 0 && sr_fail(s, s->status, SLICE_FMT ": " SLICE_FMT,
                                                SLICE_ARG(it->name), SLICE_ARG(s->why));
    }
    return highest_ids_get(s, out);
}

/* --- Writing --- */

static bool unset(struct sr_session *s, const char *path)
{
    return sr_ask(s, (struct sr_request){"DELETE", path, SLICE_NULL}) != nullptr || is_gone(s);
}

/* Closes the object, and frees it. */
static bool put(struct sr_session *s, const char *path, struct buffer *body)
{
    json_close(body, '}');
    bool done = sr_ask(s, (struct sr_request){"PUT", path, buffer_slice(body)}) != nullptr;
    buffer_deinit(body);
    return done;
}

static bool mode_set(struct sr_session *s, struct slice subject, struct slice mode)
{
    struct buffer body = {0};
    if (mode.size == 0)
        return unset(s, sr_path(s, "/mode/", subject, "%s", ""));
    json_open(&body, '{');
    json_key_text(&body, "mode", mode);
    return put(s, sr_path(s, "/mode/", subject, "?force=true"), &body);
}

static void switch_put(struct buffer *body, const char *key, enum json_kind value)
{
    if (value == JSON_NULL)
        return;
    json_key(body, key);
    json_bool(body, value == JSON_TRUE);
}

/* A PUT keeps what it does not name, so the old settings are removed first. */
static bool configure(struct sr_session *s, const struct sr_subject *subject)
{
    const char *path = config_path(s, subject->name);
    struct buffer body = {0};
    if (!unset(s, path) && !is_unset(s))
        return false;
    if (subject->level.size + subject->policy.size == 0 && subject->normalize == JSON_NULL &&
        subject->validate == JSON_NULL)
        return true;
    json_open(&body, '{');
    if (subject->level.size > 0)
        json_key_text(&body, "compatibility", subject->level);
    if (subject->policy.size > 0)
        json_key_text(&body, "compatibilityPolicy", subject->policy);
    switch_put(&body, "normalize", subject->normalize);
    switch_put(&body, "validateNewSchemas", subject->validate);
    return put(s, path, &body);
}

static bool version_register(struct sr_session *s, const struct sr_version *v)
{
    const struct json *answer =
        sr_version_post(s, sr_path(s, "/subjects/", v->subject, "/versions"), v);
    int32_t id = sr_number(answer, "id"), version = sr_number(answer, "version");
    if (answer != nullptr && (id != v->id || (version >= 0 && version != v->version)))
        return sr_fail(s, SR_UNUSABLE, "The registry did not keep the id %d and the version.",
                       v->id);
    return answer != nullptr;
}

static bool version_delete(struct sr_session *s, const struct sr_version *v)
{
    const char *path = sr_path(s, "/subjects/", v->subject, "/versions/%d", v->version);
    return sr_ask(s, (struct sr_request){"DELETE", path, SLICE_NULL}) != nullptr ||
           s->code == DELETED_ALREADY;
}

bool sr_step_take(struct sr_session *target, const struct sr_step *step)
{
    switch (step->action) {
    case SR_OPEN:
        return mode_set(target, step->subject->name, SLICE("IMPORT"));
    case SR_REGISTER:
        return version_register(target, step->version);
    case SR_DELETE:
        return version_delete(target, step->version);
    case SR_CONFIGURE:
        return configure(target, step->subject);
    default:
        return mode_set(target, step->subject->name, step->subject->mode);
    }
}

/* The API has no route for this. But a registry remembers the highest id that was imported. */
bool sr_ids_reserve(struct sr_session *s, const struct sr_contents *source)
{
    FOR_EACH (it, source->subjects, source->count) {
        struct sr_version v = {.version = -1, .type = SLICE("AVRO"), .text = SLICE("\"null\"")};
        v.id = MIN(it->highest_id, INT32_MAX - RESERVED_IDS) + RESERVED_IDS;
        if (it->highest_id == 0 || id_get(s, it->name, it->highest_id) != nullptr ||
            id_get(s, it->name, v.id) != nullptr)
            continue;
        v.subject = arena_printf(s->arena, SLICE_FMT "__reserved-ids", SLICE_ARG(it->name));
        if (!mode_set(s, v.subject, SLICE("IMPORT")) ||
            sr_version_post(s, sr_path(s, "/subjects/", v.subject, "/versions"), &v) == nullptr ||
            !unset(s, sr_path(s, "/subjects/", v.subject, "%s", "")) ||
            !unset(s, sr_path(s, "/subjects/", v.subject, "?permanent=true")))
            return false;
    }
    return true;
}
