/* The schema registry's commands. A row of the image may be freed by an edit of its table. */
#include "coord/image/image_schemas.h"
#include "coord/image/schema_mirror.h"
#include "coord/metadata/metadata_internal.h"

static bool is_unchanged(const struct image *img, const struct subject_seen *seen)
{
    struct subject_settings now = schemas_settings(img, seen->name);
    return schemas_subject(img, seen->name).revision == seen->revision &&
           subject_settings_equal(now, seen->settings);
}

static bool is_as_seen(const struct image *img, const struct subject_seen *seen)
{
    const struct image_resource *holder = schemas_holder(img);
    bool may = holder == nullptr ? seen->holder.size == 0
                                 : slice_equal(holder->name, seen->holder) &&
                                       schemas_are_copied(schemas_state_of(holder));
    return may && is_unchanged(img, seen);
}

static bool has_versions(const struct apply *a, struct slice subject)
{
    return schemas_versions(a->m->img, subject, nullptr) != nullptr;
}

/* The index keeps a subject that comes back from repeating a revision. */
static void subject_changed(struct apply *a, struct schema_subject row)
{
    row.revision = MAX(row.revision + 1, a->index);
    if (!subject_settings_equal(row.settings, (struct subject_settings){0}) || row.last_id != 0 ||
        has_versions(a, row.name))
        apply_put_rows(a, TABLE_schema_subjects, &row, 1);
    else
        apply_remove_rows(a, TABLE_schema_subjects, &row, 1);
}

static void version_put(struct apply *a, const struct schema_version *v)
{
    apply_put_rows(a, TABLE_schema_versions, v, 1);
    apply_put_rows(a, TABLE_schema_uses, v, 1);
}

static const struct schema_key *keys_of(const struct image_schema *s,
                                        struct schema_key keys[SCHEMA_KEYS])
{
    for (int kind = 0; kind < SCHEMA_KEYS; kind++)
        keys[kind] = (struct schema_key){s->keys[kind], (int8_t)kind, s->context, s->id};
    return keys;
}

/* --- Adding --- */

static bool references_hold(const struct image *img, const struct put_schema *c)
{
    FOR_EACH (r, c->references, c->references_count) {
        const struct schema_version *v = schemas_version(img, r->subject, r->version);
        if ((v != nullptr ? v->id : -1) != r->id ||
            (c->schema.id < 0 && (v == nullptr || v->deleted)))
            return false;
    }
    return true;
}

static int64_t id_choose(const struct image *img, const struct put_schema *c)
{
    struct slice context = subject_context(c->subject.name);
    struct uuid key = c->schema.keys[SCHEMA_KEY_PRINTED];
    const struct image_schema *s = nullptr;
    while ((s = schemas_with_key(img, SCHEMA_KEY_PRINTED, key, context, s)) != nullptr)
        if (schemas_are_same(s, &c->schema))
            return s->id;
    int64_t last = schemas_subject(img, subject_prefix(c->subject.name)).last_id;
    return MAX(last, schemas_id_floor(img)) + 1;
}

static void schema_add(struct apply *a, const struct put_schema *c, int32_t id)
{
    struct image_schema s = c->schema;
    struct schema_key keys[SCHEMA_KEYS];
    s.context = subject_context(c->subject.name);
    s.id = id;
    s.index = a->index;
    apply_put_rows(a, TABLE_schemas, &s, 1);
    apply_put_rows(a, TABLE_schema_keys, keys_of(&s, keys), SCHEMA_KEYS);
    FOR_EACH (r, c->references, c->references_count) {
        struct schema_reference row = {
            .context = s.context, .id = id, .subject = r->subject, .version = r->version};
        apply_put_rows(a, TABLE_schema_referrers, &row, 1);
        row.position = (int32_t)(r - c->references);
        row.name = r->name;
        row.given_subject = r->given_subject;
        apply_put_rows(a, TABLE_schema_references, &row, 1);
    }
    struct schema_subject context = schemas_subject(a->m->img, subject_prefix(c->subject.name));
    context.last_id = MAX(context.last_id, id);
    apply_put_rows(a, TABLE_schema_subjects, &context, 1);
}

enum error_code apply_put_schema(struct apply *a, const struct put_schema *c)
{
    const struct image *img = a->m->img;
    struct slice subject = c->subject.name;
    if (c->version < 1 || subject_plain(subject).size == 0 ||
        (uint8_t)c->schema.type >= SCHEMA_TYPES_STORED)
        return ERR_INVALID_REQUEST;
    if (!is_as_seen(img, &c->subject) || !references_hold(img, c))
        return SCHEMAS_CHANGED;
    int64_t id = c->schema.id >= 0 ? c->schema.id : id_choose(img, c);
    if (id > INT32_MAX)
        return reason_refuse(
            &a->reason, ERR_POLICY_VIOLATION,
            "There is no higher schema id. Choose an unused one in the mode IMPORT");
    const struct schema_version *before = schemas_version(img, subject, c->version);
    struct schema_version v = {
        subject,     c->version, subject_context(subject),
        (int32_t)id, c->deleted, before != nullptr ? before->time_ms : c->time_ms};
    const struct image_schema *holder = schemas_find(img, v.context, v.id);
    if ((holder != nullptr && !schemas_are_same(holder, &c->schema)) ||
        (before != nullptr && before->id != id))
        return SCHEMAS_CHANGED;
    if (holder == nullptr)
        schema_add(a, c, v.id);
    version_put(a, &v);
    subject_changed(a, schemas_subject(a->m->img, subject));
    apply_answer_int64(a, id);
    return ERR_NONE;
}

/* --- Deleting --- */

static void version_remove(struct apply *a, const struct schema_version *v)
{
    struct schema_key keys[SCHEMA_KEYS];
    apply_remove_rows(a, TABLE_schema_versions, v, 1);
    apply_remove_rows(a, TABLE_schema_uses, v, 1);
    const struct image_schema *s = schemas_find(a->m->img, v->context, v->id);
    if (schemas_uses(a->m->img, s, SLICE_NULL, nullptr) != nullptr)
        return;
    for (const struct schema_reference *r;
         (r = schemas_references(a->m->img, s, nullptr)) != nullptr;) {
        apply_remove_rows(a, TABLE_schema_referrers, r, 1);
        apply_remove_rows(a, TABLE_schema_references, r, 1);
    }
    apply_remove_rows(a, TABLE_schema_keys, keys_of(s, keys), SCHEMA_KEYS);
    apply_remove_rows(a, TABLE_schemas, &(struct image_schema){.context = v->context, .id = v->id},
                      1);
}

enum error_code apply_delete_schemas(struct apply *a, const struct delete_schemas *c)
{
    struct slice subject = c->subject.name;
    if (!(subject_is_stray(subject) ? is_unchanged : is_as_seen)(a->m->img, &c->subject) ||
        schemas_dependent(a->m->img, subject, c->version, c->permanent) != nullptr)
        return SCHEMAS_CHANGED;
    const struct schema_version *found =
        schemas_latest(a->m->img, subject, c->version ?: INT32_MAX, true);
    while (found != nullptr && found->version >= c->version) {
        struct schema_version v = {subject,   found->version, subject_context(subject),
                                   found->id, true,           found->time_ms};
        if (c->permanent)
            version_remove(a, &v);
        else if (!found->deleted)
            version_put(a, &v);
        found = schemas_latest(a->m->img, subject, v.version - 1, true);
    }
    struct schema_subject row = schemas_subject(a->m->img, subject);
    if (!has_versions(a, subject))
        row.settings = (struct subject_settings){0};
    subject_changed(a, row);
    return ERR_NONE;
}

static void referrer_move(struct apply *a, struct schema_reference by,
                          const struct schema_version *from, const struct schema_version *to)
{
    struct image_schema s = {.context = arena_copy(a->arena, by.context), .id = by.id};
    struct schema_reference row = {s.context, s.id, .subject = from->subject,
                                   .version = from->version};
    apply_remove_rows(a, TABLE_schema_referrers, &row, 1);
    row.subject = to->subject;
    row.version = to->version;
    apply_put_rows(a, TABLE_schema_referrers, &row, 1);
    /* Without a context, a name would mean that of the schema that refers. */
    bool is_clear = subject_prefix(to->subject).size > 0 || slice_equal(s.context, to->context);
    row.given_subject =
        arena_printf(a->arena, "%s" SLICE_FMT, is_clear ? "" : ":.:", SLICE_ARG(to->subject));
    for (const struct schema_reference *r = nullptr;
         (r = schemas_references(a->m->img, &s, r)) != nullptr;) {
        if (r->version != from->version || !slice_equal(r->subject, from->subject))
            continue;
        row.position = r->position;
        row.name = arena_copy(a->arena, r->name);
        apply_put_rows(a, TABLE_schema_references, &row, 1);
        r = &row;
    }
}

enum error_code apply_drop_schema(struct apply *a, const struct drop_schema *c)
{
    const struct image *img = a->m->img;
    struct slice subject = c->subject.name;
    const struct schema_version *found = schemas_version(img, subject, c->version);
    if (found == nullptr || !is_as_seen(img, &c->subject))
        return SCHEMAS_CHANGED;
    struct schema_version v = {subject,   c->version, subject_context(subject),
                               found->id, true,       found->time_ms};
    struct schema_version stray = v;
    stray.subject =
        arena_printf(a->arena, SLICE_FMT STRAY_PREFIX SLICE_FMT, SLICE_ARG(subject_prefix(subject)),
                     SLICE_ARG(subject_plain(subject)));
    stray.version = v.id ?: INT32_MAX;
    const struct image_schema *s = schemas_find(img, v.context, v.id);
    bool is_last =
        schemas_uses(img, s, SLICE_NULL, schemas_uses(img, s, SLICE_NULL, nullptr)) == nullptr;
    if ((c->keeps_id && is_last) || schemas_referrers(img, &v, nullptr) != nullptr) {
        found = schemas_version(img, stray.subject, stray.version);
        if (found != nullptr && found->id != v.id)
            return reason_refuse(&a->reason, ERR_INVALID_REQUEST,
                                 "Delete the subject " SLICE_FMT " first",
                                 SLICE_ARG(stray.subject));
        version_put(a, &stray);
        subject_changed(a, schemas_subject(a->m->img, stray.subject));
    }
    for (const struct schema_reference *r;
         (r = schemas_referrers(a->m->img, &v, nullptr)) != nullptr;)
        referrer_move(a, *r, &v, &stray);
    version_remove(a, &v);
    subject_changed(a, schemas_subject(a->m->img, subject));
    return ERR_NONE;
}

/* --- Settings --- */

enum error_code apply_set_subject(struct apply *a, const struct set_subject *c)
{
    if ((uint8_t)c->settings.compatibility > COMPATIBILITY_FULL_TRANSITIVE ||
        (uint8_t)c->settings.normalize > NORMALIZE_YES ||
        (uint8_t)c->settings.mode > SUBJECT_ALL_READONLY ||
        (uint64_t)c->settings.policy > POLICY_LENIENT ||
        (uint64_t)c->settings.validate > VALIDATE_YES)
        return ERR_INVALID_REQUEST;
    if (!is_as_seen(a->m->img, &c->subject))
        return SCHEMAS_CHANGED;
    struct schema_subject row = schemas_subject(a->m->img, c->subject.name);
    row.settings = c->settings;
    subject_changed(a, row);
    return ERR_NONE;
}
