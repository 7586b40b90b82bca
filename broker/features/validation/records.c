/* Judges keys and values. A function that returns false has given a reason in `why`, or is
 * unsure. */
#include "broker/core/requests/access.h"
#include "broker/features/validation/validation_internal.h"
#include "proto/base/utf8.h"
#include "proto/formats/guid.h"

constexpr int MESSAGE_BYTES_MAX = 1024;
constexpr int MESSAGES_BYTES_MAX = 256 << 10; /* of a request; later records get a short one */

static const char *const PART_NAMES[PARTS] = {"key", "value"};

static void schema_name(struct validation *v, const struct envelope *e)
{
    if (!e->has_guid) {
        buffer_printf(&v->why, "has the schema id %d", e->id);
        return;
    }
    buffer_printf(&v->why, "has the schema ");
    guid_append(&v->why, e->guid.bytes);
}

#define REFUSE(v, e, ...) (schema_name(v, e), buffer_printf(&(v)->why, __VA_ARGS__), false)

/* A refusal is final. So only metadata that is newer than the request may say that an id is
 * wrong. */
static bool may_deny(struct validation *v)
{
    v->misses_id = !v->has_asked;
    v->is_unsure |= !v->is_current;
    return v->is_current;
}

static bool schema_get(struct validation *v, const struct envelope *e, const struct image_schema *s,
                       const struct schema **out)
{
    const struct parsed_schema *parsed = map_find(&v->held, MAP_KEY(s));
    if (parsed == nullptr && v->held_bytes > SCHEMA_REQUEST_MEMORY_MAX)
        return REFUSE(v, e, ", but the request's other schemas take too much memory");
    if (parsed == nullptr && map_find(&v->unparsed, MAP_KEY(s)) == nullptr &&
        (parsed = registry_cached(v->registry, v->img, s)) != nullptr)
        validation_hold(v, s, parsed);
    if (parsed == nullptr) {
        map_put(&v->unparsed, MAP_KEY(s), (void *)s);
        v->is_unsure = true;
        return false;
    }
    *out = parsed->schema;
    return *out != nullptr ||
           REFUSE(v, e, ", which cannot be parsed: " SLICE_FMT, SLICE_ARG(parsed->why));
}

static struct slice subject_of(struct validation *v, enum validated_part part, struct slice record)
{
    const struct validation_settings *settings = &v->parts[part].settings;
    buffer_clear(&v->subject);
    if (settings->context.size > 0)
        buffer_printf(&v->subject, ":." SLICE_FMT ":", SLICE_ARG(settings->context));
    if (settings->by_topic) {
        buffer_append_slice(&v->subject, v->topic);
        buffer_append(&v->subject, "-", 1);
    }
    buffer_append_slice(&v->subject,
                        settings->by_record ? record : slice_from_text(PART_NAMES[part]));
    return buffer_slice(&v->subject);
}

static bool schema_accept(struct validation *v, enum validated_part part, const struct envelope *e,
                          struct accepted_schema *out)
{
    const struct validation_settings *settings = &v->parts[part].settings;
    struct slice context = subject_context(subject_of(v, part, SLICE("")));
    const struct image_schema *s =
        e->has_guid ? registry_find(v->img, e) : schemas_find(v->img, context, e->id);
    *out = (struct accepted_schema){.has_guid = e->has_guid, .id = e->id, .guid = e->guid};
    if (s == nullptr && settings->context.size > 0)
        return may_deny(v) &&
               REFUSE(v, e, ", which is not in the context " SLICE_FMT, SLICE_ARG(context));
    if (s == nullptr)
        return may_deny(v) &&
               REFUSE(v, e, ", which is not in this cluster's registry%s",
                      registry_is_on(v->registry) ? "" : " (see schema.registry.listener)");
    if (settings->by_record) {
        if (!schema_get(v, e, s, &out->schema))
            return false;
        out->record_name = schema_record_name(out->schema, e->record);
        if (out->record_name.size == 0)
            return REFUSE(v, e, ", but no record name, which the subject name strategy needs");
    }
    const struct schema_version *version =
        registry_find_in(v->img, subject_of(v, part, out->record_name), e);
    /* A JSON Schema's title could name another context. */
    if (version == nullptr || (!e->has_guid && !slice_equal(version->context, s->context))) {
        /* With ACLs, the client may have no right to learn that name. */
        struct slice name = access_is_checked(v->req) ? SLICE("<record name>") : out->record_name;
        struct slice subject = subject_of(v, part, name);
        return may_deny(v) && REFUSE(v, e, ", which is not registered under the subject " SLICE_FMT,
                                     SLICE_ARG(subject));
    }
    /* Another context may have the same GUID with other references. */
    s = e->has_guid ? schemas_find(v->img, version->context, version->id) : s;
    out->is_set = !settings->checks_content || schema_get(v, e, s, &out->schema);
    return out->is_set;
}

static bool is_accepted(const struct accepted_schema *a, const struct envelope *e)
{
    return a->is_set && a->id == e->id && a->has_guid == e->has_guid &&
           (!e->has_guid || uuid_equal(a->guid, e->guid)) &&
           (a->record_name.size == 0 ||
            slice_equal(a->record_name, schema_record_name(a->schema, e->record)));
}

static bool content_refuse(struct validation *v, const struct envelope *e)
{
    struct buffer reason = v->why;
    v->why = (struct buffer){0};
    schema_name(v, e);
    buffer_printf(&v->why, ", but does not fit it: " SLICE_FMT, SLICE_ARG(buffer_slice(&reason)));
    buffer_deinit(&reason);
    return false;
}

static struct slice header_of(const struct record *r, enum validated_part part)
{
    struct slice wanted =
        part == PART_KEY ? SLICE(ENVELOPE_KEY_HEADER) : SLICE(ENVELOPE_VALUE_HEADER);
    struct slice rest = r->headers, name, value, last = SLICE_NULL;
    while (rest.size > 0 && record_header_next(&rest, &name, &value) == 1)
        if (slice_equal(name, wanted))
            last = value;
    return last;
}

static bool part_passes(struct validation *v, enum validated_part part, const struct record *r)
{
    struct part_check *check = &v->parts[part];
    struct slice bytes = part == PART_KEY ? r->key : r->value;
    struct envelope e;
    if (slice_is_null(bytes))
        return true;
    if (!envelope_read(header_of(r, part), bytes, &e)) {
        buffer_printf(&v->why, "has no schema id; this topic needs a schema registry's serializer");
        return false;
    }
    struct accepted_schema *a =
        &check->accepted[((uint32_t)e.id + e.guid.bytes[0]) % ACCEPTED_SLOTS];
    if (!is_accepted(a, &e) && !schema_accept(v, part, &e, a))
        return false;
    return !check->settings.checks_content ||
           schema_decode(a->schema, e.record, nullptr, &v->why) || content_refuse(v, &e);
}

/* The reason may quote any bytes of the record, and clients log it. */
static struct slice message_take(struct validation *v, enum validated_part part)
{
    struct slice why = slice_of(v->why.data, MIN(v->why.size, MESSAGE_BYTES_MAX));
    struct buffer text = {0};
    buffer_clear(&v->why);
    if (v->messages_bytes > MESSAGES_BYTES_MAX)
        return SLICE("it fails schema validation");
    buffer_printf(&text, "the %s ", PART_NAMES[part]);
    text_show(&text, why, false);
    struct slice message = arena_copy(&v->req->arena, buffer_slice(&text));
    v->messages_bytes += text.size;
    buffer_deinit(&text);
    return message;
}

static struct slice record_judge(void *arg, const struct record *r)
{
    struct validation *v = arg;
    for (enum validated_part part = PART_KEY; part < PARTS; part++)
        if (v->parts[part].settings.checks_id && !part_passes(v, part, r) && v->why.size > 0)
            return message_take(v, part);
    return SLICE_NULL;
}

void validation_begin(struct validation *v, const struct image_topic *topic,
                      struct validate_rules *rules)
{
    if (!uuid_equal(v->topic_id, topic->id))
        for (enum validated_part part = PART_KEY; part < PARTS; part++)
            v->parts[part] = (struct part_check){.settings = validation_settings_of(topic, part)};
    v->topic_id = topic->id;
    v->topic = topic->name;
    v->is_unsure = false;
    if (v->parts[PART_KEY].settings.checks_id || v->parts[PART_VALUE].settings.checks_id) {
        rules->judge = record_judge;
        rules->judge_arg = v;
    }
}

bool validation_is_unsure(const struct validation *v)
{
    return v->is_unsure;
}
