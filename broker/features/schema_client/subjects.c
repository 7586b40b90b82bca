/* See subjects.h. */
#include "broker/features/schema_client/subjects.h"

#include "proto/base/map.h"
#include "proto/formats/imports.h"

constexpr int IMPORTS_DEPTH_MAX = 100;
constexpr int IMPORTS_BYTES_MAX = 16 << 20;
constexpr int SUBJECTS_MAX = 1000000;
constexpr int WHOLE_LIST_MAX = 99; /* no registry cuts a list that is so short */

struct slice sr_context_of(struct slice subject)
{
    const uint8_t *end = subject.size > 2 && memcmp(subject.data, ":.", 2) == 0
                             ? memchr(subject.data + 2, ':', subject.size - 2)
                             : nullptr;
    return end != nullptr ? slice_of(subject.data, (size_t)(end + 1 - subject.data)) : SLICE("");
}

struct slice sr_referred(struct arena *arena, struct slice from, const struct sr_reference *r)
{
    struct slice own = sr_context_of(r->subject), context = sr_context_of(from);
    if (slice_equals_text(own, ":.:"))
        return slice_of(r->subject.data + own.size, r->subject.size - own.size);
    return own.size > 0 || context.size == 0
               ? r->subject
               : arena_printf(arena, SLICE_FMT SLICE_FMT, SLICE_ARG(context),
                              SLICE_ARG(r->subject));
}

/* --- One version --- */

static const struct json *filled(const struct json *map, const char *key)
{
    const struct json *value = json_get(map, key);
    return value != nullptr && value->first != nullptr ? value : nullptr;
}

bool sr_version_read(struct arena *arena, const struct json *map, struct sr_version *out)
{
    struct slice type = sr_text(map, "schemaType");
    *out = (struct sr_version){.subject = sr_text(map, "subject"),
                               .version = sr_number(map, "version"),
                               .id = sr_number(map, "id"),
                               .guid = sr_text(map, "guid"),
                               .type = type.size > 0 ? type : SLICE("AVRO"),
                               .text = sr_text(map, "schema")};
    if (slice_is_null(out->text))
        return false;
    const struct json *time = json_get(map, "ts");
    if (time == nullptr || !slice_to_number(time->text, 1, INT64_MAX, &out->time_ms))
        out->time_ms = 0;
    out->metadata = filled(map, "metadata");
    out->rules = filled(map, "ruleSet");
    const struct json *list = filled(map, "references");
    if (list == nullptr)
        return true;
    out->references = arena_need(arena, json_count(list) * sizeof(*out->references));
    for (const struct json *item = list->first; item != nullptr; item = item->next) {
        struct sr_reference r = {sr_text(item, "name"), sr_text(item, "subject"),
                                 sr_number(item, "version")};
        if (slice_is_null(r.name) || r.subject.size == 0)
            return false;
        out->references[out->references_count++] = r;
    }
    return true;
}

void sr_references_write(const struct sr_version *v, struct buffer *out)
{
    json_key(out, "references");
    json_open(out, '[');
    FOR_EACH (r, v->references, v->references_count) {
        json_open(out, '{');
        json_key_text(out, "name", r->name);
        json_key_text(out, "subject", r->subject);
        json_key_number(out, "version", r->version);
        json_close(out, '}');
    }
    json_close(out, ']');
}

void sr_version_write(const struct sr_version *v, struct buffer *out)
{
    json_open(out, '{');
    if (v->subject.size > 0)
        json_key_text(out, "subject", v->subject);
    if (v->version >= 0)
        json_key_number(out, "version", v->version);
    if (v->id >= 0)
        json_key_number(out, "id", v->id);
    if (v->guid.size > 0)
        json_key_text(out, "guid", v->guid);
    if (v->time_ms > 0)
        json_key_number(out, "ts", v->time_ms);
    json_key_text(out, "schemaType", v->type);
    sr_references_write(v, out);
    if (v->metadata != nullptr) {
        json_key(out, "metadata");
        json_write(out, v->metadata, false);
    }
    if (v->rules != nullptr) {
        json_key(out, "ruleSet");
        json_write(out, v->rules, false);
    }
    json_key_text(out, "schema", v->text);
    json_close(out, '}');
}

const struct json *sr_version_post(struct sr_session *s, const char *path,
                                   const struct sr_version *v)
{
    struct buffer body = {0};
    struct sr_version sent = *v;
    sent.subject = SLICE_NULL;
    sr_version_write(&sent, &body);
    const struct json *answer = sr_ask(s, (struct sr_request){"POST", path, buffer_slice(&body)});
    buffer_deinit(&body);
    return answer;
}

static bool version_at(struct sr_session *s, const char *path, struct sr_version *out)
{
    const struct json *answer = sr_get(s, JSON_MAP, path);
    return sr_version_read(s->arena, answer, out) ||
           (answer != nullptr &&
            sr_fail(s, SR_UNUSABLE, "The answer to %s is not a schema.", path));
}

bool sr_version_get(struct sr_session *s, struct slice subject, int32_t version, bool deleted,
                    struct sr_version *out)
{
    const char *path = version == SR_LATEST ? sr_path(s, "/subjects/", subject, "/versions/latest")
                                            : sr_path(s, "/subjects/", subject, "/versions/%d%s",
                                                      version, deleted ? "?deleted=true" : "");
    if (!version_at(s, path, out))
        return false;
    /* The registry may have found the subject in a context, in which its references are, too. */
    if (sr_context_of(subject).size > 0 || sr_context_of(out->subject).size == 0)
        out->subject = subject;
    return (out->id >= 0 && out->version >= 0) ||
           sr_fail(s, SR_UNUSABLE, "The answer to %s lacks the id or the version.", path);
}

bool sr_schema_get(struct sr_session *s, struct slice id, struct slice subject,
                   struct sr_version *out)
{
    int64_t number;
    bool is_number = slice_to_number(id, 0, INT32_MAX, &number);
    const char *path = sr_path(s, is_number ? "/schemas/ids/" : "/schemas/guids/", id, "%s", "");
    if (subject.size > 0)
        path = sr_path(s, (const char *)arena_printf(s->arena, "%s?subject=", path).data, subject,
                       "%s", "");
    if (!version_at(s, path, out))
        return false;
    out->id = is_number ? (int32_t)number : out->id;
    return true;
}

/* --- Lists --- */

/* Some registries cut a long list, and others ignore `offset`. So it ends when nothing is new. */
static bool names_add(struct sr_session *s, struct slice prefix, bool deleted, struct map *names)
{
    const char *before = prefix.size > 0 ? "/subjects?subjectPrefix=" : "/subjects";
    for (size_t offset = 0; names->count <= SUBJECTS_MAX;) {
        size_t known = names->count;
        const struct json *list =
            sr_get(s, JSON_LIST,
                   sr_path(s, before, prefix, "%cdeleted=%s&offset=%zu",
                           prefix.size > 0 ? '&' : '?', deleted ? "true" : "false", offset));
        if (list == nullptr)
            return false;
        for (struct json *item = list->first; item != nullptr; item = item->next, offset++) {
            if (item->kind != JSON_STRING)
                return sr_fail(s, SR_UNUSABLE, "The list of subjects has another form.");
            map_put(names, item->text, &item->text);
        }
        if (names->count == known || offset <= WHOLE_LIST_MAX)
            return true;
    }
    return sr_fail(s, SR_UNUSABLE, "The registry has more than %d subjects.", SUBJECTS_MAX);
}

static bool contexts_add(struct sr_session *s, bool deleted, struct map *names)
{
    const struct json *list = sr_get(s, JSON_LIST, "/contexts");
    if (list == nullptr)
        return !sr_is_passing(s->status); /* not every registry has them */
    for (const struct json *item = list->first; item != nullptr; item = item->next)
        if (item->text.size > 1 &&
            !names_add(s, arena_printf(s->arena, ":" SLICE_FMT ":", SLICE_ARG(item->text)), deleted,
                       names))
            return false;
    return true;
}

static int by_name(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

struct slice *sr_subjects(struct sr_session *s, bool deleted, size_t *count)
{
    struct map names = {0};
    struct slice *all = nullptr;
    *count = 0;
    if (names_add(s, SLICE(""), deleted, &names) && contexts_add(s, deleted, &names)) {
        all = arena_need(s->arena, (names.count + 1) * sizeof(*all));
        MAP_FOR_EACH (entry, &names)
            all[(*count)++] = *(struct slice *)entry->value;
        qsort(all, *count, sizeof(*all), by_name);
    }
    map_deinit(&names);
    return all;
}

static int by_number(const void *a, const void *b)
{
    return *(const int32_t *)a - *(const int32_t *)b;
}

int32_t *sr_versions(struct sr_session *s, struct slice subject, bool deleted, size_t *count)
{
    const struct json *list =
        sr_get(s, JSON_LIST,
               sr_path(s, "/subjects/", subject, "/versions%s", deleted ? "?deleted=true" : ""));
    *count = 0;
    if (list == nullptr)
        return nullptr;
    int32_t *all = arena_need(s->arena, (json_count(list) + 1) * sizeof(*all)), *to = all;
    for (const struct json *item = list->first; item != nullptr; item = item->next) {
        int64_t number;
        if (!slice_to_number(item->text, 0, INT32_MAX, &number)) {
            sr_fail(s, SR_UNUSABLE, "The list of versions has another form.");
            return nullptr;
        }
        *to++ = (int32_t)number;
    }
    *count = (size_t)(to - all);
    qsort(all, *count, sizeof(*all), by_number);
    return all;
}

/* --- Parsing --- */

struct fetched_schema {
    struct imports imports;
    size_t bytes;
};

static bool imports_add(struct sr_session *s, const struct sr_version *v, int depth,
                        struct fetched_schema *all)
{
    FOR_EACH (r, v->references, v->references_count) {
        struct sr_version other;
        /* ":.:" stays, because the registry's URL may name another context. */
        struct slice subject =
            sr_context_of(r->subject).size > 0 ? r->subject : sr_referred(s->arena, v->subject, r);
        if (!imports_want(&all->imports, r->name, sr_referred(s->arena, v->subject, r), r->version))
            continue;
        if (depth == IMPORTS_DEPTH_MAX || all->imports.wanted_count > SCHEMA_IMPORTS_MAX ||
            all->bytes > IMPORTS_BYTES_MAX)
            return sr_fail(s, SR_UNUSABLE, "Its references exceed %d schemas, %d levels or %d MiB.",
                           SCHEMA_IMPORTS_MAX, IMPORTS_DEPTH_MAX, IMPORTS_BYTES_MAX >> 20);
        if (!sr_version_get(s, subject, r->version, true, &other))
            return sr_fail(s, s->status, "It refers to the subject " SLICE_FMT ". " SLICE_FMT,
                           SLICE_ARG(r->subject), SLICE_ARG(s->why));
        /* A registry looks in other contexts for a subject that the default one lacks. */
        if (v->subject.size > 0 && !slice_equal(other.subject, subject))
            return sr_fail(s, SR_NOT_FOUND,
                           "It refers to the subject " SLICE_FMT
                           ", which only another context has.",
                           SLICE_ARG(r->subject));
        all->bytes += other.text.size;
        if (!imports_add(s, &other, depth + 1, all))
            return false;
        vec_push(&all->imports.list, ((struct schema_import){r->name, other.text}));
    }
    return true;
}

struct schema *sr_parse(struct sr_session *s, const struct sr_version *v)
{
    struct schema *parsed = nullptr;
    struct fetched_schema all = {0};
    struct buffer why = {0};
    if (!schema_type_read(v->type, &all.imports.type))
        sr_fail(s, SR_UNUSABLE, "The type " SLICE_FMT " is not known.", SLICE_ARG(v->type));
    else if (imports_add(s, v, 0, &all) &&
             (parsed = imports_parse(&all.imports, v->text, true, &why)) == nullptr)
        sr_fail(s, SR_UNUSABLE, SLICE_FMT, SLICE_ARG(buffer_slice(&why)));
    buffer_deinit(&why);
    imports_deinit(&all.imports);
    return parsed;
}
