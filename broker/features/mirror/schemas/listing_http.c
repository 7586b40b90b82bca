/* Reads any registry, by the routes that all have. What cannot be read ends the listing, because a
 * gap would look like a deletion. */
#include <errno.h>
#include <unistd.h>

#include "broker/features/mirror/schemas/listing.h"
#include "broker/features/schema_client/pages.h"
#include "broker/features/schema_client/subjects.h"
#include "proto/text/names.h"

constexpr int TIMEOUT_MS = 10000;
constexpr int RETRIES = 2;
constexpr size_t PATHS_AT_ONCE = 256;
constexpr size_t BYTES_MAX = (size_t)2 << 30;

/* In the order of their enums. */
#define LEVELS   "NONE,BACKWARD,FORWARD,FULL,BACKWARD_TRANSITIVE,FORWARD_TRANSITIVE,FULL_TRANSITIVE"
#define MODES    "READWRITE,READONLY,IMPORT,READONLY_OVERRIDE"
#define POLICIES "STRICT,LENIENT"

/* --- The login --- */

static bool is_used(const char *key)
{
    return sr_setting_is_known(key) || setting_is_for_login(key);
}

/* Who may change a mirror must not be able to send the file's secrets elsewhere. */
static bool file_allows(const struct settings *file, struct slice urls, struct buffer *why)
{
    bool has_some = false;
    FOR_EACH (it, file->all.list.items, file->all.list.count)
        has_some = has_some || sr_setting_is_known(it->key);
    for (struct slice url; has_some && names_next(&urls, &url);) {
        if (names_have(slice_from_text(setting(file, SR_URL)), url))
            continue;
        buffer_printf(why, "its " SR_URL " does not have " SLICE_FMT, SLICE_ARG(url));
        return false;
    }
    return true;
}

static struct sr_remote *connect_by(struct mirror_task *task, struct settings *file,
                                    struct buffer *why)
{
    struct slice urls = mirror_setting(task->mirror, MIRROR_REGISTRY);
    struct sr_remote_options options = {TIMEOUT_MS, RETRIES, .stopped = &task->canceled};
    struct settings jaas = {0};
    struct sr_remote *remote = nullptr;
    if (settings_finish(file, is_used, why) < 0 || !file_allows(file, urls, why))
        return nullptr;
    settings_put(file, SR_URL,
                 (const char *)arena_printf(&task->arena, SLICE_FMT, SLICE_ARG(urls)).data);
    if (!sr_settings_inherit_login(file))
        return sr_remote_new(file, options, why);
    if (settings_jaas(file, nullptr, &jaas, why) == 0) {
        options.user = setting(file, "sasl.username") ?: setting(&jaas, "sasl.username");
        options.password = setting(file, "sasl.password") ?: setting(&jaas, "sasl.password");
        remote = sr_remote_new(file, options, why);
    }
    properties_deinit(&jaas.all);
    return remote;
}

struct sr_remote *listing_connect(struct mirror_task *task, struct buffer *why)
{
    const char *dir = config_text(task->parts->config, CONFIG_MIRROR_DIR) ?: "", *error = nullptr;
    struct slice text =
        arena_printf(&task->arena, "%s/" SLICE_FMT ".properties", dir, SLICE_ARG(task->name));
    const char *path = (const char *)text.data;
    struct settings file = {0};
    if (*dir != '\0' && (access(path, F_OK) == 0 || errno != ENOENT)) {
        error = settings_load(&file, path);
        buffer_printf(why, "cannot use %s: %s", path, error ?: "");
    }
    struct sr_remote *remote = error == nullptr ? connect_by(task, &file, why) : nullptr;
    properties_deinit(&file.all);
    return remote;
}

/* --- Requests --- */

struct reading {
    struct sr_session session;
    const struct image *img;
    struct listing *out;
    VEC(struct slice) paths; /* for the next pages_read() */
    struct map subjects;     /* with versions, on either side */
};

static void path_add(struct reading *r, const char *before, struct slice name, const char *rest)
{
    struct slice path = slice_from_text(sr_path(&r->session, before, name, "%s", rest));
    vec_push(&r->paths, slice_of(path.data, path.size - (name.size == 0)));
}

/* A proxy's 404 is no deletion. Only settings may lack their route. */
static bool is_absent(int status, const struct json *body, bool is_setting)
{
    return is_setting ? status == SR_NOT_FOUND || status == 405 || status == 501
                      : status == SR_NOT_FOUND && sr_number(body, "error_code") / 100 == status;
}

static bool page_fail(struct reading *r, struct slice path, const struct mirror_facts_page *page,
                      const struct json *body)
{
    if (page->status == 0)
        return sr_fail(&r->session, 0, SLICE_FMT, SLICE_ARG(page->body));
    return sr_fail(&r->session, page->status,
                   "The answer to " SLICE_FMT " has status %d%s. " SLICE_FMT, SLICE_ARG(path),
                   page->status, page->status == SR_OK ? ", but another form" : "",
                   SLICE_ARG(sr_text(body, "message")));
}

/* Gives the answer to each path; NULL if there is no such thing. */
static bool pages_read(struct reading *r, enum json_kind kind, bool are_settings,
                       const struct json ***out)
{
    struct arena *arena = r->session.arena;
    const struct mirror_facts_page *page = nullptr;
    *out = arena_need(arena, sizeof(**out) * (r->paths.count + 1));
    for (size_t i = 0; i < r->paths.count; i++, page++) {
        if (arena->used_bytes > BYTES_MAX)
            return sr_fail(&r->session, SR_UNUSABLE, "It takes more than 2 GiB of memory.");
        if (i % PATHS_AT_ONCE == 0)
            page = sr_pages_get(r->session.client, r->paths.items + i,
                                MIN(r->paths.count - i, PATHS_AT_ONCE), arena);
        const struct json *body = json_read(arena, page->body);
        if (page->status == SR_OK && body != nullptr && body->kind == kind)
            (*out)[i] = body;
        else if (!is_absent(page->status, body, are_settings))
            return page_fail(r, r->paths.items[i], page, body);
    }
    vec_clear(&r->paths);
    return true;
}

/* --- The listing --- */

/* A list leaves out what the user may not read. So this cluster's subjects are asked for, too. */
static bool subjects_read(struct reading *r)
{
    size_t count;
    const struct slice *names = sr_subjects(&r->session, true, &count);
    FOR_EACH (name, names, count)
        if (subject_plain(*name).size > 0)
            map_put(&r->subjects, *name, r);
    for (const struct schema_subject *s = nullptr;
         (s = schemas_subjects(r->img, SLICE(""), s)) != nullptr;)
        if (schemas_versions(r->img, s->name, nullptr) != nullptr && !subject_is_stray(s->name))
            map_put(&r->subjects, s->name, r);
    return names != nullptr;
}

/* It is called for all versions first. So one that is added meanwhile does not look deleted. */
static bool numbers_read(struct reading *r, bool deleted)
{
    struct arena *arena = r->session.arena;
    const struct json **list;
    MAP_FOR_EACH (subject, &r->subjects)
        path_add(r, "/subjects/", subject->key, deleted ? "/versions?deleted=true" : "/versions");
    if (!pages_read(r, JSON_LIST, false, &list))
        return false;
    MAP_FOR_EACH (subject, &r->subjects) {
        struct slice name = arena_copy(arena, subject->key);
        for (const struct json *it = *list != nullptr ? (*list)->first : nullptr; it != nullptr;
             it = it->next) {
            int64_t number;
            if (!slice_to_number(it->text, 1, INT32_MAX, &number))
                return sr_fail(&r->session, SR_UNUSABLE, "A version of " SLICE_FMT " is no number.",
                               SLICE_ARG(name));
            listing_add(r->out, arena, (struct listed){name, (int32_t)number, .deleted = deleted});
        }
        list++;
    }
    return true;
}

static bool bodies_read(struct reading *r)
{
    const struct json **body;
    MAP_FOR_EACH (entry, &r->out->versions)
        vec_push(&r->paths, listing_path_of(r->session.arena, entry->value));
    if (!pages_read(r, JSON_MAP, false, &body))
        return false;
    MAP_FOR_EACH (entry, &r->out->versions) {
        struct listed *v = entry->value;
        v->body = *body++;
        if ((v->id = sr_number(v->body, "id")) < 0)
            return sr_fail(&r->session, SR_UNUSABLE,
                           "It lists version %d of " SLICE_FMT ", but does not give it.",
                           v->version, SLICE_ARG(v->subject));
        r->out->highest_id = MAX(r->out->highest_id, v->id);
    }
    return true;
}

static int8_t word_of(const struct json *map, const char *key, const char *words)
{
    return (int8_t)(1 + names_find_word(words, sr_text(map, key)));
}

/* False and true are stored as 1 and 2. */
static int8_t switch_of(const struct json *map, const char *key)
{
    const struct json *value = map != nullptr ? json_get(map, key) : nullptr;
    return value != nullptr && value->kind != JSON_NULL ? 1 + (value->kind == JSON_TRUE) : 0;
}

/* The global mode is not copied, so that a source can be frozen for the move. Some registries then
 * name that mode for each subject. */
static bool settings_read(struct reading *r)
{
    struct listing *out = r->out;
    const struct json **page;
    listing_add_subject(out, r->session.arena, SLICE(""));
    MAP_FOR_EACH (entry, &out->versions) {
        const struct listed *v = entry->value;
        listing_add_subject(out, r->session.arena, subject_prefix(v->subject));
        listing_add_subject(out, r->session.arena, v->subject);
    }
    MAP_FOR_EACH (entry, &out->settings) {
        path_add(r, "/config/", entry->key, "");
        path_add(r, "/mode/", entry->key, "");
    }
    if (!pages_read(r, JSON_MAP, true, &page))
        return false;
    int8_t global = word_of(page[1], "mode", MODES);
    MAP_FOR_EACH (entry, &out->settings) {
        struct subject_settings *s = entry->value;
        s->compatibility = word_of(page[0], "compatibilityLevel", LEVELS);
        s->normalize = switch_of(page[0], "normalize");
        s->policy = word_of(page[0], "compatibilityPolicy", POLICIES);
        s->validate = switch_of(page[0], "validateNewSchemas");
        s->mode = word_of(page[1], "mode", MODES);
        if (entry->key.size == 0 || (s->mode == global && global > SUBJECT_READWRITE))
            s->mode = schemas_subject(r->img, entry->key).settings.mode;
        page += 2;
    }
    return true;
}

bool listing_read_http(struct mirror_task *task, const struct image *img, struct listing *out)
{
    struct buffer why = {0};
    struct sr_remote *remote = listing_connect(task, &why);
    struct reading r = {
        {sr_remote_client(remote), &task->arena, .why = buffer_slice(&why)}, img, .out = out};
    bool whole = remote != nullptr && subjects_read(&r) && numbers_read(&r, true) &&
                 numbers_read(&r, false) && bodies_read(&r) && settings_read(&r);
    if (!whole)
        task_problem(task, "Node %d cannot read the source's registry: " SLICE_FMT "%s",
                     task->parts->self->id, SLICE_ARG(r.session.why),
                     r.session.status == SR_NO_LOGIN
                         ? " Its login is basic.auth.user.info in the mirror's file."
                         : "");
    sr_remote_free(remote);
    buffer_deinit(&why);
    vec_deinit(&r.paths);
    map_deinit(&r.subjects);
    return whole;
}
