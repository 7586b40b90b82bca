/* The order of the registry's rows, and the look-ups that it allows. */
#include "coord/image/image_schemas.h"

#include "coord/image/image_list.h"
#include "coord/image/image_resources.h"
#include "proto/base/order.h"

ORDER_BY_TWO(schemas_order, struct image_schema, context, id)
LARGE_ROWS(schemas, image_schema, schemas_order, ROW_FIELD(image_schema, context),
           ROW_FIELD(image_schema, id), ROW_FIELD(image_schema, type),
           ROW_FIELD(image_schema, index), ROW_FIELD(image_schema, keys[SCHEMA_KEY_GUID]),
           ROW_FIELD(image_schema, keys[SCHEMA_KEY_PRINTED]),
           ROW_FIELD(image_schema, keys[SCHEMA_KEY_NORMALIZED]), ROW_FIELD(image_schema, metadata),
           ROW_FIELD(image_schema, text));

#define BY(first, second) (ORDER(x->first, y->first) ?: ORDER(x->second, y->second))

ORDER_FUNCTION(keys_order, struct schema_key, BY(key, kind), BY(context, id))
LARGE_ROWS(schema_keys, schema_key, keys_order, ROW_FIELD(schema_key, key),
           ROW_FIELD(schema_key, kind), ROW_FIELD(schema_key, context), ROW_FIELD(schema_key, id));

#define ID_FIELDS(row)      ROW_FIELD(row, context), ROW_FIELD(row, id)
#define VERSION_FIELDS(row) ROW_FIELD(row, subject), ROW_FIELD(row, version)

ORDER_BY_TWO(versions_order, struct schema_version, subject, version)
LARGE_ROWS(schema_versions, schema_version, versions_order, VERSION_FIELDS(schema_version),
           ID_FIELDS(schema_version), ROW_FIELD(schema_version, deleted),
           ROW_FIELD(schema_version, time_ms));

ORDER_FUNCTION(uses_order, struct schema_version, BY(context, id), BY(subject, version))
LARGE_ROWS(schema_uses, schema_version, uses_order, ID_FIELDS(schema_version),
           VERSION_FIELDS(schema_version), ROW_FIELD(schema_version, deleted),
           ROW_FIELD(schema_version, time_ms));

ORDER_BY_THREE(references_order, struct schema_reference, context, id, position)
LARGE_ROWS(schema_references, schema_reference, references_order, ID_FIELDS(schema_reference),
           ROW_FIELD(schema_reference, position), VERSION_FIELDS(schema_reference),
           ROW_FIELD(schema_reference, name), ROW_FIELD(schema_reference, given_subject));

ORDER_FUNCTION(referrers_order, struct schema_reference, BY(subject, version), BY(context, id))
LARGE_ROWS(schema_referrers, schema_reference, referrers_order, VERSION_FIELDS(schema_reference),
           ID_FIELDS(schema_reference));

ORDER_BY(subjects_order, struct schema_subject, name)
LARGE_ROWS(schema_subjects, schema_subject, subjects_order, ROW_FIELD(schema_subject, name),
           ROW_FIELD(schema_subject, revision), ROW_FIELD(schema_subject, settings.compatibility),
           ROW_FIELD(schema_subject, settings.normalize), ROW_FIELD(schema_subject, settings.mode),
           ROW_FIELD(schema_subject, last_id), ROW_FIELD(schema_subject, settings.policy),
           ROW_FIELD(schema_subject, settings.validate));

/* --- Names --- */

struct slice subject_prefix(struct slice subject)
{
    const uint8_t *end = subject.size > 2 && memcmp(subject.data, ":.", 2) == 0
                             ? memchr(subject.data + 2, ':', subject.size - 2)
                             : nullptr;
    return end != nullptr ? slice_of(subject.data, (size_t)(end - subject.data) + 1) : SLICE("");
}

struct slice subject_context(struct slice subject)
{
    struct slice prefix = subject_prefix(subject);
    return prefix.size > 0 ? slice_of(prefix.data + 1, prefix.size - 2) : DEFAULT_CONTEXT;
}

struct slice subject_plain(struct slice subject)
{
    size_t skipped = subject_prefix(subject).size;
    return skipped > 0 ? slice_of(subject.data + skipped, subject.size - skipped) : subject;
}

/* --- Single rows --- */

const struct image_schema *schemas_find(const struct image *img, struct slice context, int32_t id)
{
    return image_find_row(img, TABLE_schemas, &(struct image_schema){.context = context, .id = id});
}

const struct schema_version *schemas_version(const struct image *img, struct slice subject,
                                             int32_t version)
{
    struct schema_version key = {.subject = subject, .version = version};
    return image_find_row(img, TABLE_schema_versions, &key);
}

const struct schema_version *schemas_latest(const struct image *img, struct slice subject,
                                            int32_t most, bool deleted)
{
    for (struct schema_version key = {.subject = subject, .version = most};;) {
        const struct schema_version *v =
            image_seek_row(img, TABLE_schema_versions, &key, ROW_UP_TO);
        if (v == nullptr || !slice_equal(v->subject, subject))
            return nullptr;
        if (deleted || !v->deleted)
            return v;
        key.version = v->version - 1;
    }
}

struct schema_subject schemas_subject(const struct image *img, struct slice name)
{
    struct schema_subject row = {.name = name};
    const struct schema_subject *found = image_find_row(img, TABLE_schema_subjects, &row);
    row = found != nullptr ? *found : row;
    row.name = name;
    return row;
}

/* --- Walks --- */

static const void *next(const struct image *img, enum table_id table, const void *first,
                        const void *after)
{
    return after != nullptr ? image_seek_row(img, table, after, ROW_AFTER)
                            : image_seek_row(img, table, first, ROW_FROM);
}

const struct schema_version *schemas_versions(const struct image *img, struct slice subject,
                                              const struct schema_version *after)
{
    struct schema_version first = {.subject = subject};
    const struct schema_version *v = next(img, TABLE_schema_versions, &first, after);
    return v != nullptr && slice_equal(v->subject, subject) ? v : nullptr;
}

const struct schema_version *schemas_uses(const struct image *img, const struct image_schema *s,
                                          struct slice subject, const struct schema_version *after)
{
    struct schema_version first = {.context = s->context, .id = s->id, .subject = subject};
    const struct schema_version *v = next(img, TABLE_schema_uses, &first, after);
    if (v == nullptr || v->id != s->id || !slice_equal(v->context, s->context))
        return nullptr;
    return slice_is_null(subject) || slice_equal(v->subject, subject) ? v : nullptr;
}

const struct image_schema *schemas_with_key(const struct image *img, enum schema_key_kind kind,
                                            struct uuid key, struct slice context,
                                            const struct image_schema *after)
{
    struct schema_key at = {key, (int8_t)kind, after != nullptr ? after->context : context,
                            after != nullptr ? after->id : -1};
    const struct schema_key *k = image_seek_row(img, TABLE_schema_keys, &at, ROW_AFTER);
    if (k == nullptr || !uuid_equal(k->key, key) || k->kind != at.kind ||
        !(slice_is_null(context) || slice_equal(k->context, context)))
        return nullptr;
    return schemas_find(img, k->context, k->id);
}

const struct schema_reference *schemas_references(const struct image *img,
                                                  const struct image_schema *s,
                                                  const struct schema_reference *after)
{
    struct schema_reference first = {.context = s->context, .id = s->id};
    const struct schema_reference *r = next(img, TABLE_schema_references, &first, after);
    return r != nullptr && r->id == s->id && slice_equal(r->context, s->context) ? r : nullptr;
}

const struct schema_reference *schemas_referrers(const struct image *img,
                                                 const struct schema_version *v,
                                                 const struct schema_reference *after)
{
    struct schema_reference first = {.subject = v->subject, .version = v->version};
    const struct schema_reference *r = next(img, TABLE_schema_referrers, &first, after);
    return r != nullptr && r->version == v->version && slice_equal(r->subject, v->subject)
               ? r
               : nullptr;
}

const struct schema_subject *schemas_subjects(const struct image *img, struct slice prefix,
                                              const struct schema_subject *after)
{
    struct schema_subject first = {.name = prefix};
    const struct schema_subject *s = next(img, TABLE_schema_subjects, &first, after);
    if (s == nullptr ||
        !slice_equal(slice_of(s->name.data, MIN(s->name.size, prefix.size)), prefix))
        return nullptr;
    return s;
}

const struct image_schema *schemas_contexts(const struct image *img,
                                            const struct image_schema *after)
{
    struct image_schema last = {.context = after != nullptr ? after->context : SLICE(""),
                                .id = INT32_MAX};
    return image_seek_row(img, TABLE_schemas, &last, ROW_AFTER);
}

/* --- Rules. The state machine decides by them, too: see level.h --- */

struct subject_settings schemas_settings(const struct image *img, struct slice name)
{
    struct subject_settings all = {COMPATIBILITY_BACKWARD, NORMALIZE_NO, SUBJECT_READWRITE, 0, 0};
    struct slice names[] = {SLICE(""), subject_prefix(name), name};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        struct subject_settings own = schemas_subject(img, names[i]).settings;
        all.compatibility = own.compatibility ?: all.compatibility;
        all.normalize = own.normalize ?: all.normalize;
        all.policy = own.policy ?: all.policy;
        all.validate = own.validate ?: all.validate;
        if (all.mode != SUBJECT_ALL_READONLY)
            all.mode = own.mode ?: all.mode;
    }
    return all;
}

static const struct schema_version *dependent_on(const struct image *img,
                                                 const struct schema_version *v, bool whole,
                                                 bool permanent)
{
    for (const struct schema_reference *r = nullptr;
         (r = schemas_referrers(img, v, r)) != nullptr;) {
        struct image_schema by = {.context = r->context, .id = r->id};
        const struct schema_version *use = nullptr;
        while ((use = schemas_uses(img, &by, SLICE_NULL, use)) != nullptr) {
            bool goes_too =
                slice_equal(use->subject, v->subject) && (whole || use->version == v->version);
            if (!goes_too && (permanent || !use->deleted))
                return use;
        }
    }
    return nullptr;
}

const struct schema_version *schemas_dependent(const struct image *img, struct slice subject,
                                               int32_t version, bool permanent)
{
    const struct schema_version *v = schemas_version(img, subject, version), *found = nullptr;
    if (version != 0)
        return v != nullptr ? dependent_on(img, v, false, permanent) : nullptr;
    while (found == nullptr && (v = schemas_versions(img, subject, v)) != nullptr)
        found = dependent_on(img, v, true, permanent);
    return found;
}

bool schemas_are_same(const struct image_schema *a, const struct image_schema *b)
{
    /* The printed form of an imported text may change with the software. */
    bool same_import = a->type == b->type && slice_equal(a->text, b->text) &&
                       uuid_equal(a->keys[SCHEMA_KEY_GUID], b->keys[SCHEMA_KEY_GUID]);
    return slice_equal(a->metadata, b->metadata) &&
           (same_import || uuid_equal(a->keys[SCHEMA_KEY_PRINTED], b->keys[SCHEMA_KEY_PRINTED]));
}

int64_t schemas_id_floor(const struct image *img)
{
    struct slice text =
        image_resource_config(img, RESOURCE_SCHEMAS, SLICE(SCHEMA_IDS), SLICE(SCHEMA_IDS_FLOOR));
    int64_t floor;
    return slice_to_number(text, 0, INT64_MAX, &floor) ? MIN(floor, INT32_MAX) : 0;
}

size_t schemas_bytes(const struct image *img)
{
    size_t bytes = 0;
    for (enum table_id table = TABLE_schemas; table <= TABLE_schema_subjects; table++)
        bytes += image_rows_bytes(img, table);
    return bytes;
}
