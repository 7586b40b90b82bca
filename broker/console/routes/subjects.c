/* The subjects of the schema registry, and their versions. */
#include "broker/console/routes/subjects.h"

#include "broker/console/routes/routes.h"
#include "broker/features/registry/registry.h"
#include "broker/observe/inspect/schema_view.h"
#include "proto/base/clock.h"

constexpr int PATIENCE_MS = 8000;
constexpr int TEXT_COPIES = 4;  /* the registry's answer, its string, and two of our answer */
constexpr int JSON_COPIES = 32; /* a tree takes so many times the memory of its text */

static enum schema_home home_of(const struct call *c)
{
    return schema_home_of(c->parts->services);
}

static struct sr_session session_of(struct call *c)
{
    struct schema_view *view = CALL_ARRAY(c, struct schema_view, 1);
    *view = (struct schema_view){.services = c->parts->services,
                                 .user = c->user,
                                 .groups = c->groups,
                                 .address = c->address,
                                 .deadline_ms = clock_monotonic_ms() + PATIENCE_MS};
    return (struct sr_session){.client = schema_view_client(view), .arena = &c->arena};
}

static void refusal_take(struct call *c, const struct sr_session *s)
{
    call_check(c,
               sr_is_passing(s->status)    ? ERR_NETWORK_EXCEPTION
               : s->status == SR_NOT_FOUND ? ERR_RESOURCE_NOT_FOUND
               : s->status == SR_FORBIDDEN ? ERR_TOPIC_AUTHORIZATION_FAILED
                                           : ERR_INVALID_REQUEST,
               s->why);
}

/* The topic whose ACLs count for a subject. */
static struct slice topic_of(struct slice subject)
{
    struct slice name;
    return registry_resource_of(subject, &name) == ACL_TOPIC ? name : subject;
}

/* The own registry decides by itself. An external one knows only the node. */
static bool may_ask(struct call *c, struct slice subject)
{
    return home_of(c) == SCHEMAS_OWN || call_may(c, ACL_TOPIC, topic_of(subject), ACL_READ) ||
           call_may(c, ACL_TOPIC, topic_of(subject), ACL_WRITE);
}

static bool subject_check(struct call *c, struct slice subject)
{
    if (call_ok(c) && !may_ask(c, subject))
        call_needs(c, ACL_TOPIC, topic_of(subject), ACL_READ);
    if (home_of(c) == SCHEMAS_NOWHERE)
        call_fail(
            c, ERR_RESOURCE_NOT_FOUND,
            "This broker has no schema.registry.listener, and no usable schema.registry.url.");
    return call_ok(c);
}

static void subject_open(struct call *c, struct slice name, const struct sr_version *v)
{
    struct slice topic = topic_of(name);
    bool has_topic = topic.size < name.size && image_find_topic(c->img, topic) != nullptr &&
                     call_may(c, ACL_TOPIC, topic, ACL_DESCRIBE);
    json_open(&c->out, '{');
    json_key_text(&c->out, "name", name);
    json_key_text(&c->out, "topic", has_topic ? topic : SLICE_NULL);
    put_count(&c->out, "version", v != nullptr ? v->version : -1);
    put_count(&c->out, "id", v != nullptr ? v->id : -1);
    json_key_text(&c->out, "type", v != nullptr ? v->type : SLICE_NULL);
}

void route_subjects(struct call *c)
{
    struct page page = page_start(c, nullptr);
    struct sr_session s = session_of(c);
    const struct slice *names = nullptr;
    size_t count = 0, before = c->arena.used_bytes;
    if (call_ok(c) && home_of(c) != SCHEMAS_NOWHERE &&
        (names = sr_subjects(&s, false, &count)) == nullptr)
        refusal_take(c, &s);
    if (!call_charge(c, c->arena.used_bytes - before))
        return;
    FOR_EACH (name, names, count)
        if (may_ask(c, *name))
            page_add(&page, *name, 0, name);
    page_open(&page);
    FOR_EACH (row, page.rows, page.count) {
        struct arena kept = call_scratch(c);
        struct sr_version v;
        /* An external registry would get a request for each row. */
        bool known =
            home_of(c) == SCHEMAS_OWN && sr_version_get(&s, row->name, SR_LATEST, false, &v);
        subject_open(c, row->name, known ? &v : nullptr);
        json_close(&c->out, '}');
        call_scratch_end(c, kept);
    }
    page_close(&page);
}

void route_subject(struct call *c)
{
    struct slice name = argument_needed(c, "subject");
    int32_t version = argument_number(c, "version", 1, INT32_MAX);
    struct sr_session s = session_of(c);
    struct sr_version v;
    size_t count;
    if (!subject_check(c, name))
        return;
    const int32_t *versions = sr_versions(&s, name, false, &count);
    if (versions == nullptr || !sr_version_get(&s, name, version, false, &v)) {
        refusal_take(c, &s);
        return;
    }
    if (!call_charge(c, TEXT_COPIES * v.text.size))
        return;
    const struct json *config =
        sr_get(&s, JSON_MAP, sr_path(&s, "/config/", name, "?defaultToGlobal=true"));
    subject_open(c, name, &v);
    put_ids(&c->out, "versions", versions, (int)count);
    json_key_text(&c->out, "compatibility", sr_text(config, "compatibilityLevel"));
    sr_references_write(&v, &c->out);
    json_key_text(&c->out, "schema", v.text);
    json_close(&c->out, '}');
}

bool subject_encode(struct call *c, struct slice topic, enum sr_part part, struct slice *bytes)
{
    bool key = part == SR_KEY;
    const char *what = key ? "key" : "value";
    struct slice subject = argument_text(c, key ? "key_subject" : "value_subject");
    int32_t version = argument_number(c, key ? "key_version" : "value_version", 1, INT32_MAX);
    struct sr_encoder e = {.topic = topic,
                           .part = part,
                           .message = argument_text(c, key ? "key_message" : "value_message")};
    if (slice_is_null(subject) && version < 0 && slice_is_null(e.message))
        return false;
    if (subject.size == 0)
        return call_invalid(c, "\"%s_subject\" is missing.", what);
    if (!subject_check(c, subject) || !call_charge(c, JSON_COPIES * bytes->size))
        return false;
    struct sr_session s = session_of(c);
    if (!sr_encoder_open(&e, &s, subject, version))
        refusal_take(c, &s);
    else if (!sr_encode(&e, SLICE_NULL, bytes))
        call_fail(c, ERR_INVALID_RECORD, "The %s does not fit its schema: " SLICE_FMT, what,
                  SLICE_ARG(buffer_slice(&e.why)));
    *bytes = call_charge(c, TEXT_COPIES * bytes->size) ? arena_copy(&c->arena, *bytes) : SLICE_NULL;
    sr_encoder_close(&e);
    return call_ok(c);
}
