/* Reads, parses and hashes a schema that a client sends. The keys are stored, so what goes into
 * them must not change. */
#include "broker/features/registry/draft.h"

#include <openssl/evp.h>

#include "broker/features/registry/properties.h"
#include "proto/base/order.h"
#include "proto/wire.h"

constexpr int NAME_SIZE_MAX = 1024;

ORDER_BY(by_name, struct command_reference, name)

/* --- References --- */

static void reference_read(struct decision *d, const struct json *given, bool imports,
                           struct command_reference *r)
{
    r->name = decision_text(d, given, "name");
    r->given_subject = decision_text(d, given, "subject");
    r->subject = decision_qualify(d, r->given_subject, subject_prefix(d->subject));
    r->version = decision_number(d, given, "version");
    if (r->name.size == 0 || r->name.size > NAME_SIZE_MAX || subject_plain(r->subject).size == 0 ||
        decision_field(given, "version") == nullptr)
        decision_fail(d, REGISTRY_BAD_SCHEMA,
                      "Invalid schema: each reference needs a \"name\" of up to %d bytes, a "
                      "\"subject\" and a \"version\".",
                      NAME_SIZE_MAX);
    if (!decision_needs(d, r->subject, ACL_READ))
        return;
    const struct schema_version *v = r->version < 0
                                         ? schemas_latest(d->img, r->subject, INT32_MAX, false)
                                         : schemas_version(d->img, r->subject, r->version);
    d->needs_newest |= v == nullptr || r->version < 0;
    r->id = v != nullptr ? v->id : -1;
    if (v != nullptr)
        r->version = v->version;
    else if (!imports || r->version < 1)
        decision_fail(d, REGISTRY_BAD_SCHEMA,
                      "Invalid schema: the reference '" SLICE_FMT
                      "' names version %d of the subject '" SLICE_FMT
                      "', which does not exist. Register that first.",
                      SLICE_ARG(r->name), r->version, SLICE_ARG(r->subject));
}

static void references_read(struct decision *d, bool imports, struct put_schema *c)
{
    const struct json *list = decision_field(d->body, "references");
    if (list != nullptr && (list->kind != JSON_LIST || json_count(list) > SCHEMA_IMPORTS_MAX))
        decision_fail(d, REGISTRY_BAD_SCHEMA,
                      "Invalid schema: \"references\" must be a list of up to %d.",
                      SCHEMA_IMPORTS_MAX);
    if (list == nullptr || d->code != 0)
        return;
    c->references = arena_need(&d->arena, json_count(list) * sizeof(*c->references));
    for (const struct json *one = list->first; one != nullptr && d->code == 0; one = one->next)
        reference_read(d, one, imports, &c->references[c->references_count++]);
}

/* --- Keys --- */

static void number_append(struct buffer *b, size_t number)
{
    wire_store(buffer_reserve(b, 4), number, 4);
    b->size += 4;
}

static void sized_append(struct buffer *b, struct slice text)
{
    number_append(b, text.size);
    buffer_append_slice(b, text);
}

/* Frees the buffer. An OpenSSL in FIPS mode has no MD5. */
static struct uuid hash_of(struct buffer *b, const EVP_MD *method)
{
    uint8_t hash[EVP_MAX_MD_SIZE];
    struct uuid key;
    CHECK(EVP_Digest(b->data, b->size, hash, nullptr, method, nullptr) == 1 ||
          EVP_Digest(b->data, b->size, hash, nullptr, EVP_sha256(), nullptr) == 1);
    memcpy(key.bytes, hash, sizeof(key.bytes));
    buffer_deinit(b);
    return key;
}

/* The GUID would not do as a key: it lacks the type, and anybody can make MD5 collide. */
static struct uuid key_of(const struct put_schema *c)
{
    struct buffer b = {0};
    buffer_append(&b, &c->schema.type, 1);
    sized_append(&b, c->schema.text);
    FOR_EACH (r, c->references, c->references_count) {
        sized_append(&b, r->name);
        sized_append(&b, r->subject);
        number_append(&b, (size_t)r->version);
    }
    return hash_of(&b, EVP_sha256());
}

static void strings_append(struct buffer *b, const struct json *value)
{
    for (const struct json *inner = value->first; inner != nullptr; inner = inner->next) {
        buffer_append_slice(b, inner->key);
        strings_append(b, inner);
    }
    if (value->kind == JSON_STRING)
        buffer_append_slice(b, value->text);
}

void draft_set_guid(struct draft *draft)
{
    struct put_schema *c = &draft->put;
    struct buffer b = {0};
    struct arena arena;
    buffer_append_slice(&b, c->schema.text);
    FOR_EACH (r, c->references, c->references_count) {
        buffer_append_slice(&b, r->name);
        buffer_append_slice(&b, r->given_subject);
        number_append(&b, (size_t)r->version);
    }
    arena_init(&arena, 0);
    const struct json *metadata = json_read(&arena, c->schema.metadata);
    for (const struct json *part = metadata != nullptr ? metadata->first : nullptr; part != nullptr;
         part = part->next)
        strings_append(&b, part);
    arena_deinit(&arena);
    c->schema.keys[SCHEMA_KEY_GUID] = hash_of(&b, EVP_md5());
}

static struct put_schema in_form(struct decision *d, const struct draft *draft,
                                 enum schema_form form)
{
    struct put_schema c = draft->put;
    struct buffer text = {0};
    size_t size = (size_t)c.references_count * sizeof(*c.references);
    if (draft->parsed == nullptr)
        return c;
    schema_print(draft->parsed, form, &text);
    c.schema.text = arena_copy(&d->arena, buffer_slice(&text));
    buffer_deinit(&text);
    if (form == SCHEMA_NORMALIZED && size > 0) {
        c.references = memcpy(arena_need(&d->arena, size), c.references, size);
        qsort(c.references, (size_t)c.references_count, sizeof(*c.references), by_name);
    }
    return c;
}

/* --- The whole --- */

static bool size_check(struct decision *d, struct slice text, const char *what)
{
    if (text.size > SCHEMA_TEXT_MAX)
        decision_fail(d, REGISTRY_TOO_LARGE,
                      "%s has %zu bytes, and the limit is %d. Split it with references.", what,
                      text.size, SCHEMA_TEXT_MAX);
    return d->code == 0;
}

static struct schema *parse(struct decision *d, struct draft *draft, bool is_stored)
{
    const struct put_schema *c = &draft->put;
    struct buffer why = {0};
    struct schema_imports all = {
        .img = d->img, .found.type = (enum schema_type)c->schema.type, .why = &why};
    FOR_EACH (r, c->references, c->references_count)
        schema_imports_add(&all, r->name, r->subject, r->version);
    struct schema *parsed = schema_imports_parse(&all, c->schema.text, is_stored);
    if (parsed == nullptr)
        draft->flaw = arena_copy(&d->arena, buffer_slice(&why));
    buffer_deinit(&why);
    return parsed;
}

bool draft_is_valid(struct decision *d, const struct draft *draft)
{
    return slice_is_null(draft->flaw) ||
           (draft->parsed != nullptr && draft->put.subject.settings.validate == VALIDATE_NO) ||
           decision_fail(d, REGISTRY_BAD_SCHEMA, "Invalid schema of schemaType %s: " SLICE_FMT,
                         schema_type_name((enum schema_type)draft->put.schema.type),
                         SLICE_ARG(draft->flaw));
}

bool draft_read(struct decision *d, bool imports, struct draft *out)
{
    *out = (struct draft){.put.subject = decision_seen(d)};
    struct put_schema *c = &out->put;
    struct slice type_name = decision_text(d, d->body, "schemaType");
    const struct json *text = decision_field(d->body, "schema");
    enum schema_type type = SCHEMA_AVRO;
    if (text == nullptr || text->kind != JSON_STRING || text->text.size == 0)
        return decision_fail(d, REGISTRY_BAD_SCHEMA,
                             "Invalid schema: the field \"schema\" must be a string with the "
                             "schema's text. jq -Rs '{schema: .}' FILE makes such a body.");
    if (type_name.size > 0 && !schema_type_read(type_name, &type))
        return decision_fail(d, REGISTRY_BAD_SCHEMA,
                             "Invalid schema: \"schemaType\" takes AVRO, PROTOBUF or JSON.");
    decision_unsupported(d, "ruleSet", REGISTRY_BAD_RULES); /* a rule may encrypt */
    decision_unsupported(d, "schemaTagsToAdd", 422);
    decision_unsupported(d, "schemaTagsToRemove", 422);
    c->schema = (struct image_schema){
        .type = (int8_t)type, .text = text->text, .metadata = schema_metadata_read(d)};
    c->schema.id = decision_number(d, d->body, "id");
    /* In an answer of /schemas/ids that is sent on, the version is that of another subject. */
    bool is_copy = c->schema.id < 0 && decision_field(d->body, "guid") != nullptr;
    if (!is_copy && decision_field(d->body, "version") != nullptr)
        c->version = decision_number(d, d->body, "version");
    out->normalize =
        decision_flag(d, d->query, "normalize") || c->subject.settings.normalize == NORMALIZE_YES;
    references_read(d, imports, c);
    if (!size_check(d, c->schema.text, "The schema"))
        return false;
    out->parsed = parse(d, out, false) ?: parse(d, out, true);
    struct put_schema normalized = in_form(d, out, SCHEMA_NORMALIZED);
    struct put_schema printed =
        out->normalize && !imports ? normalized : in_form(d, out, SCHEMA_PRINTED);
    if (!imports)
        *c = printed;
    c->schema.keys[SCHEMA_KEY_PRINTED] = key_of(&printed);
    c->schema.keys[SCHEMA_KEY_NORMALIZED] = key_of(&normalized);
    return size_check(d, c->schema.text, "As the registry prints it, the schema");
}
