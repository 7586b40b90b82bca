/* The routes that show one schema or version. */
#include "broker/features/registry/routes.h"
#include "proto/formats/guid.h"

#define UNCHARGED_BYTES 16384

bool decision_charge(struct decision *d)
{
    struct payer payer =
        principal_payer(d->r->services.memory, d->request->user, d->request->address);
    if (d->out.capacity > MAX(d->memory.amount, UNCHARGED_BYTES) &&
        !charge_set(&d->memory, payer, d->out.capacity))
        decision_fail(d, REGISTRY_BUSY,
                      "The answer needs more than is left of your share of "
                      "client.memory.max.bytes. Try again, or ask for less with offset and limit.");
    return d->code == 0;
}

/* Appends the text in the format that the query asks for. */
static void text_put(struct decision *d, const struct image_schema *s,
                     void (*put)(struct buffer *out, struct slice text))
{
    struct slice format = decision_text(d, d->query, "format");
    if (s->type == SCHEMA_AVRO && slice_equal_any_case(format, SLICE("resolved")) &&
        schemas_references(d->img, s, NULL) != NULL)
        decision_fail(d, 400,
                      "This registry does not support format=resolved. Fetch the references.");
    if (s->type != SCHEMA_PROTOBUF || !slice_equal_any_case(format, SLICE("serialized"))) {
        put(&d->out, s->text);
        return;
    }
    struct buffer text = {0};
    const struct parsed_schema *p = registry_parse(d->r, d->img, s);
    if (p->schema != NULL)
        schema_print(p->schema, SCHEMA_SERIALIZED, &text);
    else
        decision_fail(d, REGISTRY_BAD_SCHEMA, "Schema %d cannot be serialized: " SLICE_FMT, s->id,
                      SLICE_ARG(p->why));
    put(&d->out, buffer_slice(&text));
    buffer_deinit(&text);
    registry_release(p);
}

static void guid_put(struct buffer *b, struct uuid guid)
{
    json_key(b, "guid");
    json_open(b, '"');
    guid_append(b, guid.bytes);
    json_close(b, '"');
}

/* Empty fields are left out, because old clients refuse what they do not know. */
static void fields_put(struct decision *d, const struct image_schema *s)
{
    struct buffer *b = &d->out;
    const struct schema_reference *r = schemas_references(d->img, s, NULL);
    guid_put(b, s->keys[SCHEMA_KEY_GUID]);
    json_key_text(b, "schemaType", slice_from_text(schema_type_name((enum schema_type)s->type)));
    if (r != NULL) {
        json_key(b, "references");
        json_open(b, '[');
        for (; r != NULL; r = schemas_references(d->img, s, r)) {
            json_open(b, '{');
            json_key_text(b, "name", r->name);
            json_key_text(b, "subject", r->given_subject);
            json_key_number(b, "version", r->version);
            json_close(b, '}');
        }
        json_close(b, ']');
    }
    if (s->metadata.size > 0) {
        json_key(b, "metadata");
        json_raw(b, s->metadata);
    }
    json_key(b, "schema");
    text_put(d, s, json_text);
}

void decision_put_version(struct decision *d, const struct schema_version *v)
{
    json_open(&d->out, '{');
    json_key_text(&d->out, "subject", v->subject);
    json_key_number(&d->out, "version", v->version);
    json_key_number(&d->out, "id", v->id);
    fields_put(d, schemas_find(d->img, v->context, v->id));
    if (v->deleted) {
        json_key(&d->out, "deleted");
        json_bool(&d->out, true);
    }
    json_close(&d->out, '}');
}

void decision_put_registered(struct decision *d, int64_t id)
{
    const struct schema_version *v = schemas_version(d->img, d->subject, d->new_version);
    d->query = NULL; /* no format may fail a change that is made */
    if (v != NULL && v->id == id)
        decision_put_version(d, v);
    else /* it is gone already */
        buffer_printf(&d->out, "{\"id\":%lld,\"version\":%d}", (long long)id, d->new_version);
}

/* Several schemas may have the GUID. One that the caller may read comes first. */
static const struct image_schema *by_guid(struct decision *d, struct uuid guid,
                                          struct slice context)
{
    const struct image_schema *s = NULL, *found = NULL;
    while ((s = schemas_with_key(d->img, SCHEMA_KEY_GUID, guid, context, s)) != NULL) {
        found = s;
        if (registry_may_read(d->r, d->img, d->permits, s))
            break;
    }
    return found;
}

/* A consumer need not know its producers' context: it names subjects without one. So this returns
 * the first subject of that name that has the id, or if that is -1, any version. The default
 * context comes first. If none fits, it returns `subject`. */
static struct slice subject_meant(struct decision *d, struct slice subject, int32_t id)
{
    struct buffer name = {0};
    if (subject.size == 0 || subject_prefix(subject).size > 0)
        return subject;
    for (const struct image_schema *in = NULL; (in = schemas_contexts(d->img, in)) != NULL;) {
        bool other = !slice_equal(in->context, DEFAULT_CONTEXT);
        struct image_schema wanted = {.context = in->context, .id = id};
        name.size = 0;
        if (other)
            buffer_printf(&name, ":" SLICE_FMT ":", SLICE_ARG(in->context));
        buffer_append_slice(&name, subject);
        const struct schema_version *v =
            id < 0 ? schemas_versions(d->img, buffer_slice(&name), NULL)
                   : schemas_uses(d->img, &wanted, buffer_slice(&name), NULL);
        if (v != NULL) {
            d->needs_newest |= other; /* the default context may have got it a moment ago */
            subject = v->subject;
            break;
        }
    }
    buffer_deinit(&name);
    return subject;
}

const struct image_schema *decision_schema(struct decision *d)
{
    struct slice subject = decision_qualify(d, decision_text(d, d->query, "subject"), d->prefix);
    struct slice name = d->path->first->text;
    const struct image_schema *s = NULL;
    struct uuid guid;
    int64_t id;
    if (json_get(d->path, "id") != NULL && slice_to_number(name, 0, INT32_MAX, &id))
        s = schemas_find(d->img, subject_context(subject_meant(d, subject, (int32_t)id)),
                         (int32_t)id);
    else if (json_get(d->path, "guid") != NULL && guid_read(name, &guid))
        s = by_guid(d, guid, d->prefix.size > 0 ? subject_context(d->prefix) : SLICE_NULL);
    if (s == NULL)
        decision_fail(d, REGISTRY_NO_SCHEMA, "Schema " SLICE_FMT " not found.", SLICE_ARG(name));
    return d->code == 0 && decision_needs_schema(d, s) ? s : NULL;
}

void registry_get_schema(struct decision *d)
{
    const struct image_schema *s = decision_schema(d);
    if (s == NULL)
        return;
    json_open(&d->out, '{');
    fields_put(d, s);
    if (decision_flag(d, d->query, "fetchMaxId")) {
        struct slice context = subject_prefix(schemas_uses(d->img, s, SLICE_NULL, NULL)->subject);
        json_key_number(&d->out, "maxId", schemas_subject(d->img, context).last_id);
    }
    json_close(&d->out, '}');
}

void registry_get_schema_text(struct decision *d)
{
    const struct image_schema *s = decision_schema(d);
    if (s != NULL)
        text_put(d, s, buffer_append_slice);
}

void registry_get_version(struct decision *d)
{
    if (decision_version_number(d) > 0) /* this is how consumers fetch references */
        d->subject = subject_meant(d, d->subject, -1);
    const struct schema_version *v = decision_version(d, decision_flag(d, d->query, "deleted"));
    if (v != NULL)
        decision_put_version(d, v);
}

void registry_get_version_text(struct decision *d)
{
    const struct schema_version *v = decision_version(d, decision_flag(d, d->query, "deleted"));
    if (v != NULL)
        text_put(d, schemas_find(d->img, v->context, v->id), buffer_append_slice);
}

static const struct json *named(const struct json *from, struct slice name)
{
    while (from != NULL && !slice_equal(from->key, name))
        from = from->next;
    return from;
}

/* The query has a `key` and a `value` for each property. */
static bool has_properties(const struct image_schema *s, const struct json *query)
{
    struct arena arena;
    arena_init(&arena, 0);
    const struct json *all = decision_field(json_read(&arena, s->metadata), "properties");
    const struct json *key = query->first, *value = query->first;
    bool has = all != NULL;
    for (; has && (key = named(key, SLICE("key"))) != NULL; key = key->next) {
        const struct json *own = named(all->first, key->text);
        value = named(value, SLICE("value"));
        has = own != NULL && value != NULL && slice_equal(own->text, value->text);
        value = has ? value->next : NULL;
    }
    arena_deinit(&arena);
    return has;
}

void registry_get_by_metadata(struct decision *d)
{
    bool deleted = decision_flag(d, d->query, "deleted");
    const struct schema_version *v = schemas_latest(d->img, d->subject, INT32_MAX, deleted);
    while (v != NULL && !has_properties(schemas_find(d->img, v->context, v->id), d->query))
        v = schemas_latest(d->img, d->subject, v->version - 1, deleted);
    if (v != NULL)
        decision_put_version(d, v);
    else if (decision_has_subject(d, deleted))
        decision_fail(d, REGISTRY_NO_SCHEMA, "Schema not found. No version has these properties.");
}
