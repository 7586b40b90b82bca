/* Schemas, as the REST API of both registries gives them. */
#include <ctype.h>

#include "coord/compare/look.h"
#include "coord/image/image_schemas.h"
#include "coord/image/schema_mirror.h"
#include "proto/base/json.h"
#include "proto/formats/schema.h"
#include "proto/text/names.h"

constexpr int SUBJECTS_AT_ONCE = 200;
constexpr int SUBJECTS_MAX = 1000000;
#define WHAT "the schemas"

/* They change what clients get, or what they may register. */
#define OTHER_SETTINGS                                                                             \
    "alias,compatibilityGroup,defaultMetadata,overrideMetadata,defaultRuleSet,overrideRuleSet"

enum setting { LEVEL, NORMALIZE, POLICY, VALIDATE, MODE, SETTINGS };

static const struct {
    const char *key, *name, *absent;
} SETTING[] = {{"compatibilityLevel", "compatibility", "BACKWARD"},
               {"normalize", "normalize", "false"},
               {"compatibilityPolicy", "compatibilityPolicy", "STRICT"},
               {"validateNewSchemas", "validateNewSchemas", "true"},
               {"mode", "mode", "READWRITE"}};

/* A subject, a context, or "". */
struct name {
    struct slice values[2][SETTINGS]; /* in effect, by side */
};

struct version {
    struct slice subject, number;
    enum { ABSENT, DELETED, LIVE } states[2];
};

struct survey {
    struct look *l;
    bool by_url;
    struct slice frozen; /* the global mode of such a source, which is not copied */
    struct map names;    /* each behind those from which it inherits */
    VEC(struct slice) paths;
};

static const struct json NOTHING;

static const struct json *member(const struct json *map, const char *key)
{
    return json_get(map, key) ?: &NOTHING;
}

/* --- Questions --- */

static void path_add(struct survey *s, const char *before, struct slice name, struct slice rest)
{
    struct buffer path = {0};
    buffer_printf(&path, "%s", before);
    FOR_EACH (c, name.data, name.size) {
        bool is_plain = isalnum(*c) || *c == '-' || *c == '_' || (*c == '.' && name.size > 2);
        buffer_printf(&path, is_plain ? "%c" : "%%%02X", *c);
    }
    buffer_append_slice(&path, rest);
    vec_push(&s->paths, arena_copy(&s->l->answers, buffer_slice(&path)));
    buffer_deinit(&path);
}

/* Answers the paths from `at` on, or the first of them. */
static const struct mirror_facts_page *pages_ask(struct survey *s, enum compare_side side,
                                                 size_t at, size_t *count)
{
    struct look *l = s->l;
    *count = s->paths.count - at;
    if (side == AT_SOURCE && s->by_url)
        return l->order->get(l->order->arg, s->paths.items + at, count, &l->answers);
    struct mirror_facts_request in = {.paths = s->paths.items + at, .paths_count = (int32_t)*count};
    const struct mirror_facts_response *out = look_ask(
        l, (struct compare_question){side, COMPARE_ANY_BROKER, API_MIRROR_FACTS, 0, &in}, WHAT);
    if (out == nullptr || !look_sees(l, side, out->error_code, WHAT) ||
        !look_sees(l, side, out->pages_count > 0 ? ERR_NONE : ERR_UNSUPPORTED_VERSION, WHAT))
        return nullptr;
    *count = MIN(*count, (size_t)out->pages_count);
    return out->pages;
}

enum need { NEEDED, MAY_BE_GONE, MAY_LACK_ROUTE };

static const struct json *page_read(struct look *l, const struct mirror_facts_page *page,
                                    enum json_kind kind, enum need need)
{
    const struct json *body = json_read(&l->answers, page->body) ?: &NOTHING;
    int status = page->status;
    if (status == 200)
        return body->kind == kind ? body : nullptr;
    if (need == MAY_BE_GONE && status == 404 && member(body, "error_code")->text.size == 5)
        return &NOTHING;
    if (need == MAY_LACK_ROUTE && (status == 404 || status == 405 || status == 501))
        return &NOTHING;
    l->failed = l->failed || status == 429 || status >= 500;
    return nullptr;
}

/* Returns the answer to each path, or NULL after a remark. */
static const struct json **answers_get(struct survey *s, enum compare_side side,
                                       enum json_kind kind, enum need need)
{
    const struct json **all = LOOK_ARRAY(s->l, const struct json *, s->paths.count);
    const struct mirror_facts_page *page = nullptr;
    for (size_t at = 0, left = 0; at < s->paths.count; at++, left--, page++) {
        if (left == 0 && (page = pages_ask(s, side, at, &left)) == nullptr)
            return nullptr;
        if ((all[at] = page_read(s->l, page, kind, need)) != nullptr)
            continue;
        struct slice why =
            page->status == 0
                ? page->body
                : LOOK_TEXT(s->l, "%s registry answers " SLICE_FMT " with status %d%s",
                            side == AT_SOURCE ? "the source's" : "this",
                            SLICE_ARG(s->paths.items[at]), page->status,
                            page->status == 200 ? ", but in another form" : "");
        look_differs(s->l, IS_LASTING, SLICE("unseen"),
                     "Could not compare " WHAT ": " SLICE_FMT ".", SLICE_ARG(why));
        return nullptr;
    }
    return all;
}

static bool both_get(struct survey *s, enum json_kind kind, enum need need,
                     const struct json **out[2])
{
    out[AT_SOURCE] = answers_get(s, AT_SOURCE, kind, need);
    out[AT_COPY] = out[AT_SOURCE] != nullptr ? answers_get(s, AT_COPY, kind, need) : nullptr;
    vec_clear(&s->paths);
    return out[AT_COPY] != nullptr;
}

static const struct json *list_get(struct survey *s, enum compare_side side, enum need need)
{
    const struct json **all = answers_get(s, side, JSON_LIST, need);
    vec_clear(&s->paths);
    return all != nullptr ? *all : nullptr;
}

/* --- Names --- */

static void name_add(struct survey *s, struct slice name)
{
    if (map_find(&s->names, name) == nullptr)
        map_put(&s->names, name, arena_need(&s->l->texts, sizeof(struct name)));
}

/* A registry may cut the list, or ignore the offset. */
static bool subjects_list(struct survey *s, enum compare_side side, struct slice prefix)
{
    struct map found = {0};
    const struct json *list = &NOTHING;
    for (size_t known = SIZE_MAX; list != nullptr && known != found.count;) {
        known = found.count;
        path_add(
            s, prefix.size > 0 ? "/subjects?deleted=true&subjectPrefix=" : "/subjects?deleted=true",
            prefix, LOOK_TEXT(s->l, "&offset=%zu", known));
        bool fits = known <= SUBJECTS_MAX || look_sees(s->l, side, ERR_MESSAGE_TOO_LARGE, WHAT);
        list = fits ? list_get(s, side, NEEDED) : nullptr;
        for (const struct json *it = list != nullptr ? list->first : nullptr; it != nullptr;
             it = it->next)
            map_put(&found, it->text, s);
    }
    MAP_FOR_EACH (entry, &found) {
        if (subject_is_stray(entry->key))
            continue;
        name_add(s, subject_prefix(entry->key));
        name_add(s, entry->key);
    }
    map_deinit(&found);
    return list != nullptr;
}

static bool names_list(struct survey *s, enum compare_side side)
{
    if (!subjects_list(s, side, SLICE("")))
        return false;
    vec_push(&s->paths, SLICE("/contexts"));
    const struct json *contexts = list_get(s, side, MAY_LACK_ROUTE);
    for (const struct json *it = contexts != nullptr ? contexts->first : nullptr; it != nullptr;
         it = it->next)
        if (it->text.size > 1 &&
            !subjects_list(s, side, LOOK_TEXT(s->l, ":" SLICE_FMT ":", SLICE_ARG(it->text))))
            return false;
    return contexts != nullptr;
}

/* --- Settings --- */

static bool has_content(const struct json *value)
{
    for (const struct json *it = value->first; it != nullptr; it = it->next)
        if (has_content(it))
            return true;
    return value->text.size > 0;
}

static void setting_compare(struct survey *s, struct slice name, enum setting which,
                            const struct json *pages[2])
{
    struct name *own = map_find(&s->names, name);
    const struct name *above =
        map_find(&s->names, subject_plain(name).size > 0 ? subject_prefix(name) : SLICE(""));
    struct slice given[2];
    for (int side = 0; side < 2; side++) {
        const struct json *value = member(pages[side], SETTING[which].key);
        given[side] = value->kind == JSON_TRUE    ? SLICE("true")
                      : value->kind == JSON_FALSE ? SLICE("false")
                                                  : arena_copy(&s->l->texts, value->text);
        own->values[side][which] = given[side].size > 0 ? given[side]
                                   : name.size > 0      ? above->values[side][which]
                                                        : slice_from_text(SETTING[which].absent);
    }
    struct slice there = own->values[AT_SOURCE][which], here = own->values[AT_COPY][which];
    if (which == MODE && s->by_url && name.size == 0 && !slice_equals_text(there, "READWRITE"))
        s->frozen = there;
    if (given[0].size + given[1].size > 0 && !slice_equal_any_case(there, here) &&
        !slice_equal(there, s->frozen))
        look_differs(s->l, MAY_PASS,
                     LOOK_TEXT(s->l, SLICE_FMT ":%s", SLICE_ARG(name), SETTING[which].name),
                     "%s" SLICE_FMT " has %s=" SLICE_FMT " at the source, and " SLICE_FMT " here.",
                     name.size > 0 ? "Subject " : "The registry", SLICE_ARG(name),
                     SETTING[which].name, SLICE_ARG(there), SLICE_ARG(here));
}

static bool settings_compare(struct survey *s, const struct slice *names, size_t count)
{
    const struct json **all[2];
    FOR_EACH (name, names, count) {
        path_add(s, name->size > 0 ? "/config/" : "/config", *name, SLICE(""));
        path_add(s, name->size > 0 ? "/mode/" : "/mode", *name, SLICE(""));
    }
    if (!both_get(s, JSON_MAP, MAY_LACK_ROUTE, all))
        return false;
    for (size_t i = 0; i < count; i++) {
        for (enum setting which = 0; which < SETTINGS; which++) {
            size_t at = 2 * i + (which == MODE);
            setting_compare(s, names[i], which, (const struct json *[]){all[0][at], all[1][at]});
        }
        for (const struct json *it = all[AT_SOURCE][2 * i]->first; it != nullptr; it = it->next)
            if (names_have(SLICE(OTHER_SETTINGS), it->key) && has_content(it))
                look_differs(s->l, IS_LASTING,
                             LOOK_TEXT(s->l, SLICE_FMT ":" SLICE_FMT, SLICE_ARG(names[i]),
                                       SLICE_ARG(it->key)),
                             "The source's registry uses the setting " SLICE_FMT
                             ", which does not exist here.",
                             SLICE_ARG(it->key));
    }
    return true;
}

/* --- Versions --- */

/* Whether `b` has all that `a` has. Order and empty members do not count. */
static bool is_within(const struct json *a, const struct json *b)
{
    for (const struct json *x = a->first; x != nullptr; x = x->next) {
        bool found = !has_content(x);
        for (const struct json *y = b->first; y != nullptr && !found; y = y->next)
            found = slice_equal(x->key, y->key) && is_within(x, y);
        if (!found)
            return false;
    }
    return slice_equal(a->text, b->text);
}

static struct slice type_of(const struct json *version)
{
    struct slice type = member(version, "schemaType")->text;
    return type.size > 0 ? type : SLICE("AVRO");
}

/* Two registries may spell one schema differently. */
static struct slice printed(struct look *l, const struct json *version)
{
    struct schema_source source = {.text = member(version, "schema")->text, .is_stored = true};
    struct buffer b = {0};
    struct schema *parsed =
        schema_type_read(type_of(version), &source.type) ? schema_parse(&source, &b) : nullptr;
    if (parsed != nullptr) {
        schema_print(parsed, SCHEMA_PRINTED, &b);
        source.text = arena_copy(&l->answers, buffer_slice(&b));
    }
    schema_free(parsed);
    buffer_deinit(&b);
    return source.text;
}

/* Returns the first field that differs, or NULL. Older registries have no GUIDs. */
static const char *field_differing(struct look *l, const struct json *there,
                                   const struct json *here)
{
    static const char *const KEYS[] = {"id", "references", "metadata", "ruleSet"};
    FOR_EACH (key, KEYS, ARRAY_COUNT(KEYS))
        if (!is_within(member(there, *key), member(here, *key)) ||
            !is_within(member(here, *key), member(there, *key)))
            return *key;
    if (!slice_equal(type_of(there), type_of(here)))
        return "schemaType";
    if (!is_within(member(there, "schema"), member(here, "schema")) &&
        !slice_equal(printed(l, there), printed(l, here)))
        return "schema";
    struct slice guid = member(there, "guid")->text;
    return guid.size > 0 && !slice_equal_any_case(guid, member(here, "guid")->text) ? "guid"
                                                                                    : nullptr;
}

static bool numbers_get(struct survey *s, const struct slice *names, size_t count, bool live,
                        struct map *versions)
{
    const struct json **lists[2];
    FOR_EACH (name, names, count)
        path_add(s, "/subjects/", *name,
                 live ? SLICE("/versions") : SLICE("/versions?deleted=true"));
    if (!both_get(s, JSON_LIST, MAY_BE_GONE, lists))
        return false;
    for (size_t i = 0; i < 2 * count; i++)
        for (const struct json *it = lists[i % 2][i / 2]->first; it != nullptr; it = it->next) {
            struct slice key = LOOK_TEXT(s->l, SLICE_FMT ":" SLICE_FMT, SLICE_ARG(names[i / 2]),
                                         SLICE_ARG(it->text));
            struct version *v = map_find(versions, key) ?: LOOK_ARRAY(s->l, struct version, 1);
            v->subject = names[i / 2];
            v->number = it->text;
            v->states[i % 2] = live ? LIVE : DELETED;
            map_put(versions, key, v);
        }
    return true;
}

static bool versions_compare(struct survey *s, const struct map *versions)
{
    static const char *const STATES[] = {"missing", "soft-deleted", "present"};
    const struct json **bodies[2];
    MAP_FOR_EACH (entry, versions) {
        const struct version *v = entry->value;
        path_add(s, "/subjects/", v->subject,
                 LOOK_TEXT(s->l, "/versions/" SLICE_FMT "?deleted=true", SLICE_ARG(v->number)));
    }
    if (!both_get(s, JSON_MAP, MAY_BE_GONE, bodies))
        return false;
    MAP_FOR_EACH (entry, versions) {
        const struct version *v = entry->value;
        const char *field = field_differing(s->l, *bodies[AT_SOURCE]++, *bodies[AT_COPY]++);
        if (v->states[AT_SOURCE] != v->states[AT_COPY])
            look_differs(s->l, MAY_PASS, entry->key,
                         "Version " SLICE_FMT " of subject " SLICE_FMT
                         " is %s at the source, and %s here.",
                         SLICE_ARG(v->number), SLICE_ARG(v->subject), STATES[v->states[AT_SOURCE]],
                         STATES[v->states[AT_COPY]]);
        else if (field != nullptr)
            look_differs(s->l, MAY_PASS, entry->key,
                         "Version " SLICE_FMT " of subject " SLICE_FMT " differs in \"%s\".",
                         SLICE_ARG(v->number), SLICE_ARG(v->subject), field);
        s->l->compared++;
    }
    return true;
}

/* --- The whole --- */

static bool some_compare(struct survey *s, struct map_entry **next)
{
    struct slice names[SUBJECTS_AT_ONCE], subjects[SUBJECTS_AT_ONCE];
    size_t count = 0, subjects_count = 0;
    struct map versions = {0};
    for (; *next != nullptr && count < SUBJECTS_AT_ONCE; *next = map_next(&s->names, *next)) {
        names[count++] = (*next)->key;
        if (subject_plain((*next)->key).size > 0)
            subjects[subjects_count++] = (*next)->key;
    }
    bool seen = numbers_get(s, subjects, subjects_count, false, &versions) &&
                numbers_get(s, subjects, subjects_count, true, &versions) &&
                versions_compare(s, &versions) && settings_compare(s, names, count);
    map_deinit(&versions);
    arena_deinit(&s->l->answers);
    return seen;
}

static bool source_has_registry(struct look *l)
{
    struct metadata_request in = {.wants_generation = true};
    if (slice_is_null(scope_setting(l->scope, MIRROR_GENERATION)))
        return false;
    const struct metadata_response *m = look_ask(
        l, (struct compare_question){AT_SOURCE, COMPARE_ANY_BROKER, API_METADATA, 12, &in}, WHAT);
    return m != nullptr && m->schemas_stamp > 0;
}

void schemas_look(struct look *l)
{
    struct survey s = {l, .by_url = !slice_is_null(scope_setting(l->scope, MIRROR_REGISTRY))};
    if (!s.by_url && !source_has_registry(l))
        return;
    name_add(&s, SLICE(""));
    bool seen = names_list(&s, AT_SOURCE) && names_list(&s, AT_COPY);
    for (struct map_entry *next = map_next(&s.names, nullptr); seen && next != nullptr;)
        seen = some_compare(&s, &next);
    map_deinit(&s.names);
    vec_deinit(&s.paths);
}
