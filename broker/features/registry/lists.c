/* The routes that answer with a list. They leave out what the caller may not read. */
#include "broker/features/registry/routes.h"
#include "proto/text/names.h"

struct listing {
    struct decision *d;
    bool deleted, deleted_only;
    int64_t skip, left;
    struct slice prefix; /* of subjects */
    bool all_contexts;   /* then `prefix` has no context */
};

static struct listing listing_begin(struct decision *d)
{
    struct listing l = {.d = d, .skip = decision_number(d, d->query, "offset")};
    int32_t limit = decision_number(d, d->query, "limit");
    l.left = limit > 0 ? limit : INT64_MAX;
    l.deleted_only = decision_flag(d, d->query, "deletedOnly") ||
                     decision_flag(d, d->query, "deleted_only"); /* Python's name */
    l.deleted = l.deleted_only || decision_flag(d, d->query, "deleted");
    json_open(&d->out, '[');
    return l;
}

/* Call it for each item. Returns whether it is on the page. */
static bool takes(struct listing *l)
{
    return l->skip-- <= 0 && decision_charge(l->d) && l->left-- > 0;
}

static bool shows(const struct listing *l, const struct schema_version *v)
{
    return v->deleted ? l->deleted : !l->deleted_only;
}

static bool begins_with(struct slice name, struct slice start)
{
    return start.size == 0 || slice_equal(slice_of(name.data, MIN(name.size, start.size)), start);
}

/* ":*:" stands for all contexts. */
static void prefix_read(struct listing *l, bool all_by_default)
{
    struct decision *d = l->d;
    struct slice given = decision_text(d, d->query, "subjectPrefix");
    bool any = given.size >= 3 && memcmp(given.data, ":*:", 3) == 0;
    l->all_contexts = !d->has_context && (any || (slice_is_null(given) && all_by_default));
    l->prefix =
        decision_qualify(d, any ? slice_of(given.data + 3, given.size - 3) : given, d->prefix);
}

static const struct schema_subject *subject_next(const struct listing *l,
                                                 const struct schema_subject *s)
{
    const struct decision *d = l->d;
    struct slice wanted = subject_plain(l->prefix), range = l->all_contexts ? SLICE("") : l->prefix;
    while (d->code == 0 && l->left > 0 && (s = schemas_subjects(d->img, range, s)) != nullptr) {
        struct slice plain = subject_plain(s->name);
        if ((l->all_contexts || slice_equal(subject_prefix(s->name), subject_prefix(l->prefix))) &&
            begins_with(plain, wanted) && decision_may(d, s->name, ACL_READ))
            return s;
    }
    return nullptr;
}

void registry_list_subjects(struct decision *d)
{
    struct listing l = listing_begin(d);
    prefix_read(&l, true);
    for (const struct schema_subject *s = nullptr; (s = subject_next(&l, s)) != nullptr;) {
        const struct schema_version *v = schemas_latest(d->img, s->name, INT32_MAX, false)
                                             ?: schemas_versions(d->img, s->name, nullptr);
        if (v != nullptr && shows(&l, v) && takes(&l))
            json_text(&d->out, s->name);
    }
    json_close(&d->out, ']');
}

/* No schema here has rules or associations. The lifecycle NONE asks for such schemas. */
static bool asks_for_none(struct decision *d)
{
    bool needs_association = false;
    for (const struct json *at = d->query->first; at != nullptr; at = at->next)
        needs_association |= names_have(SLICE("resourceType,associationType,lifecycle"), at->key);
    for (const struct json *at = d->query->first; at != nullptr; at = at->next)
        if (slice_equals_text(at->key, "lifecycle") &&
            slice_equal_any_case(at->text, SLICE("NONE")))
            needs_association = false;
    return needs_association || decision_text(d, d->query, "ruleType").size > 0;
}

void registry_list_schemas(struct decision *d)
{
    struct listing l = listing_begin(d);
    bool latest = decision_flag(d, d->query, "latestOnly");
    prefix_read(&l, false);
    l.left = asks_for_none(d) ? 0 : l.left;
    for (const struct schema_subject *s = nullptr; (s = subject_next(&l, s)) != nullptr;) {
        const struct schema_version *v = latest
                                             ? schemas_latest(d->img, s->name, INT32_MAX, l.deleted)
                                             : schemas_versions(d->img, s->name, nullptr);
        for (; v != nullptr; v = schemas_versions(d->img, s->name, v))
            if (shows(&l, v) && takes(&l))
                decision_put_version(d, v);
    }
    json_close(&d->out, ']');
}

void registry_list_versions(struct decision *d)
{
    struct listing l = listing_begin(d);
    bool negates = decision_flag(d, d->query, "deletedAsNegative");
    if (!decision_has_subject(d, l.deleted))
        return;
    for (const struct schema_version *v = nullptr;
         (v = schemas_versions(d->img, d->subject, v)) != nullptr;)
        if ((negates || shows(&l, v)) && takes(&l))
            json_number(&d->out, negates && v->deleted ? -v->version : v->version);
    json_close(&d->out, ']');
}

static const struct schema_version *use_next(const struct listing *l, const struct image_schema *s,
                                             const struct schema_version *v)
{
    while (s != nullptr && (v = schemas_uses(l->d->img, s, SLICE_NULL, v)) != nullptr)
        if (shows(l, v) && decision_may(l->d, v->subject, ACL_READ))
            return v;
    return nullptr;
}

void registry_list_schema_subjects(struct decision *d)
{
    struct listing l = listing_begin(d);
    const struct image_schema *s = decision_schema(d);
    struct slice last = SLICE("");
    for (const struct schema_version *v = nullptr; (v = use_next(&l, s, v)) != nullptr;
         last = v->subject)
        if (!slice_equal(v->subject, last) && takes(&l))
            json_text(&d->out, v->subject);
    json_close(&d->out, ']');
}

void registry_list_schema_versions(struct decision *d)
{
    struct listing l = listing_begin(d);
    const struct image_schema *s = decision_schema(d);
    for (const struct schema_version *v = nullptr; (v = use_next(&l, s, v)) != nullptr;) {
        if (!takes(&l))
            continue;
        json_open(&d->out, '{');
        json_key_text(&d->out, "subject", v->subject);
        json_key_number(&d->out, "version", v->version);
        json_close(&d->out, '}');
    }
    json_close(&d->out, ']');
}

void registry_list_ids(struct decision *d)
{
    struct listing l = listing_begin(d);
    const struct image_schema *s = decision_schema(d);
    struct slice context = decision_context(d);
    if (s != nullptr) /* from the first one, also if the query names a subject */
        s = schemas_with_key(d->img, SCHEMA_KEY_GUID, s->keys[SCHEMA_KEY_GUID], context, nullptr);
    for (; s != nullptr;
         s = schemas_with_key(d->img, SCHEMA_KEY_GUID, s->keys[SCHEMA_KEY_GUID], context, s)) {
        if (!registry_may_read(d->r, d->img, d->permits, s) || !takes(&l))
            continue;
        json_open(&d->out, '{');
        json_key_text(&d->out, "context", s->context);
        json_key_number(&d->out, "id", s->id);
        json_close(&d->out, '}');
    }
    json_close(&d->out, ']');
}

void registry_list_referrers(struct decision *d)
{
    struct listing l = listing_begin(d);
    decision_find_subject(d);
    const struct schema_version *v =
        decision_version(d, l.deleted || decision_version_number(d) > 0);
    const struct schema_reference *r = nullptr;
    while (v != nullptr && (r = schemas_referrers(d->img, v, r)) != nullptr)
        if (use_next(&l, schemas_find(d->img, r->context, r->id), nullptr) != nullptr && takes(&l))
            json_number(&d->out, r->id);
    json_close(&d->out, ']');
}

void registry_list_contexts(struct decision *d)
{
    struct listing l = listing_begin(d);
    const struct image_schema *s = &(struct image_schema){.context = DEFAULT_CONTEXT};
    struct slice wanted = decision_text(d, d->query, "contextPrefix");
    for (; s != nullptr; s = schemas_contexts(d->img, s))
        if (begins_with(s->context, wanted) && takes(&l))
            json_text(&d->out, s->context);
    json_close(&d->out, ']');
}

void registry_list_types(struct decision *d)
{
    buffer_printf(&d->out, "[\"JSON\",\"PROTOBUF\",\"AVRO\"]");
}

/* New serializers ask for these first. Without any, they name the subject after the topic. */
void registry_list_associations(struct decision *d)
{
    buffer_printf(&d->out, "[]");
}
