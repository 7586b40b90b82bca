/* The routes that show one schema or version. */
#include "broker/features/registry/routes.h"
#include "proto/formats/guid.h"

constexpr int UNCHARGED_BYTES = 16384;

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
        schemas_references(d->img, s, nullptr) != nullptr)
        decision_fail(d, 400,
                      "This registry does not support format=resolved. Fetch the references.");
    if (s->type != SCHEMA_PROTOBUF || !slice_equal_any_case(format, SLICE("serialized"))) {
        put(&d->out, s->text);
        return;
    }
    struct buffer text = {0};
    const struct parsed_schema *p = registry_parse(d->r, d->img, s);
    if (p->schema != nullptr)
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

static void time_put(struct buffer *b, const struct schema_version *v)
{
    if (v->time_ms != 0)
        json_key_number(b, "ts", v->time_ms);
}

static bool has_text(const struct image_schema *s, const char *text)
{
    return memmem(s->text.data, s->text.size, text, strlen(text)) != nullptr;
}

bool registry_may_have_tags(const struct image_schema *s)
{
    return s->type == SCHEMA_PROTOBUF ? has_text(s, "_meta)") && has_text(s, "tags")
                                      : has_text(s, "\"confluent:tags\"");
}

/* Empty fields are left out, because old clients refuse what they do not know. */
static void fields_put(struct decision *d, const struct image_schema *s)
{
    struct buffer *b = &d->out;
    const struct schema_reference *r = schemas_references(d->img, s, nullptr);
    bool qualifies = slice_equals_text(decision_text(d, d->query, "referenceFormat"), "qualified");
    if (decision_text(d, d->query, "findTags").size > 0 && registry_may_have_tags(s))
        decision_fail(d, 422,
                      "This registry does not support \"findTags\". Read the schema's text.");
    guid_put(b, s->keys[SCHEMA_KEY_GUID]);
    json_key_text(b, "schemaType", slice_from_text(schema_type_name((enum schema_type)s->type)));
    if (r != nullptr) {
        json_key(b, "references");
        json_open(b, '[');
        for (; r != nullptr; r = schemas_references(d->img, s, r)) {
            json_open(b, '{');
            json_key_text(b, "name", r->name);
            json_key_text(b, "subject",
                          qualifies && subject_prefix(r->subject).size > 0 ? r->subject
                                                                           : r->given_subject);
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
    time_put(&d->out, v);
    if (v->deleted) {
        json_key(&d->out, "deleted");
        json_bool(&d->out, true);
    }
    json_close(&d->out, '}');
}

void decision_put_registered(struct decision *d, int64_t id)
{
    const struct schema_version *v = schemas_version(d->img, d->subject, d->new_version);
    if (v == nullptr || v->id != id) { /* it is gone already */
        buffer_printf(&d->out, "{\"id\":%lld,\"version\":%d}", (long long)id, d->new_version);
        return;
    }
    decision_put_version(d, v);
    if (d->code == 0)
        return;
    d->code = 0; /* no format may fail a change that is made */
    d->query = nullptr;
    buffer_clear(&d->out);
    decision_put_version(d, v);
}

/* Several schemas may have the GUID. One that the caller may read comes first. */
static const struct image_schema *by_guid(struct decision *d, struct uuid guid,
                                          struct slice context)
{
    const struct image_schema *s = nullptr, *found = nullptr;
    while ((s = schemas_with_key(d->img, SCHEMA_KEY_GUID, guid, context, s)) != nullptr) {
        found = s;
        if (registry_may_read(d->r, d->img, d->permits, s))
            break;
    }
    return found;
}

/* Sets *use to the version by which the query's subject has the schema, or to NULL. */
static const struct image_schema *schema_find(struct decision *d, const struct schema_version **use)
{
    struct slice subject = decision_text(d, d->query, "subject"), name = d->path->first->text;
    struct slice context = subject_context(decision_qualify(d, subject, d->prefix));
    struct envelope named = {.has_guid = json_get(d->path, "guid") != nullptr};
    const struct image_schema *s = nullptr;
    int64_t id = 0;
    *use = nullptr;
    if (named.has_guid ? guid_read(name, &named.guid) : slice_to_number(name, 0, INT32_MAX, &id)) {
        named.id = (int32_t)id;
        *use = decision_find_use(d, subject, &named);
        s = *use != nullptr  ? schemas_find(d->img, (*use)->context, (*use)->id)
            : named.has_guid ? by_guid(d, named.guid, decision_context(d))
                             : schemas_find(d->img, context, named.id);
    }
    if (s == nullptr)
        decision_fail(d, REGISTRY_NO_SCHEMA, "Schema " SLICE_FMT " not found.", SLICE_ARG(name));
    return d->code == 0 && decision_needs_schema(d, s) ? s : nullptr;
}

const struct image_schema *decision_schema(struct decision *d)
{
    return schema_find(d, &(const struct schema_version *){nullptr});
}

/* The caller may read the schema, so there is one. It is soft-deleted only if all are. */
static const struct schema_version *readable_use(struct decision *d, const struct image_schema *s)
{
    const struct schema_version *found = nullptr, *v = nullptr;
    while ((found == nullptr || found->deleted) &&
           (v = schemas_uses(d->img, s, SLICE_NULL, v)) != nullptr)
        if (decision_may(d, v->subject, ACL_READ))
            found = v;
    return found;
}

/* The subject also tells readers in which context the references are. */
void registry_get_schema(struct decision *d)
{
    const struct schema_version *v;
    const struct image_schema *s = schema_find(d, &v);
    if (s == nullptr)
        return;
    if (v == nullptr || !decision_may(d, v->subject, ACL_READ))
        v = readable_use(d, s);
    json_open(&d->out, '{');
    json_key_text(&d->out, "subject", v->subject);
    json_key_number(&d->out, "version", v->version);
    fields_put(d, s);
    time_put(&d->out, v);
    json_key(&d->out, "deleted");
    json_bool(&d->out, v->deleted);
    if (decision_flag(d, d->query, "fetchMaxId"))
        json_key_number(&d->out, "maxId",
                        schemas_subject(d->img, subject_prefix(v->subject)).last_id);
    json_close(&d->out, '}');
}

void registry_get_schema_text(struct decision *d)
{
    const struct image_schema *s = decision_schema(d);
    if (s != nullptr)
        text_put(d, s, buffer_append_slice);
}

void registry_get_version(struct decision *d)
{
    decision_find_subject(d);
    const struct schema_version *v = decision_version(d, decision_flag(d, d->query, "deleted"));
    if (v != nullptr)
        decision_put_version(d, v);
}

void registry_get_version_text(struct decision *d)
{
    decision_find_subject(d);
    const struct schema_version *v = decision_version(d, decision_flag(d, d->query, "deleted"));
    if (v != nullptr)
        text_put(d, schemas_find(d->img, v->context, v->id), buffer_append_slice);
}

static const struct json *named(const struct json *from, struct slice name)
{
    while (from != nullptr && !slice_equal(from->key, name))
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
    bool has = all != nullptr;
    for (; has && (key = named(key, SLICE("key"))) != nullptr; key = key->next) {
        const struct json *own = named(all->first, key->text);
        value = named(value, SLICE("value"));
        has = own != nullptr && value != nullptr && slice_equal(own->text, value->text);
        value = has ? value->next : nullptr;
    }
    arena_deinit(&arena);
    return has;
}

void registry_get_by_metadata(struct decision *d)
{
    bool deleted = decision_flag(d, d->query, "deleted");
    decision_find_subject(d);
    const struct schema_version *v = schemas_latest(d->img, d->subject, INT32_MAX, deleted);
    while (v != nullptr && !has_properties(schemas_find(d->img, v->context, v->id), d->query))
        v = schemas_latest(d->img, d->subject, v->version - 1, deleted);
    if (v != nullptr)
        decision_put_version(d, v);
    else if (decision_has_subject(d, deleted))
        decision_fail(d, REGISTRY_NO_SCHEMA, "Schema not found. No version has these properties.");
}

/* The registry has the name that Confluent's has by default. */
void registry_get_cluster(struct decision *d)
{
    buffer_printf(&d->out, "{\"id\":\"\",\"scope\":{\"path\":[],\"clusters\":{");
    json_key_text(&d->out, "kafka-cluster", d->img->cluster_id);
    json_key_text(&d->out, "schema-registry-cluster", SLICE("schema-registry"));
    buffer_printf(&d->out, "}}}");
}
