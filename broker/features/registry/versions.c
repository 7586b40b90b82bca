/* The routes that get a schema: they look it up, test it, register it, or import it. */
#include "broker/features/registry/draft.h"
#include "broker/features/registry/properties.h"
#include "coord/image/schema_mirror.h"
#include "proto/base/clock.h"

constexpr int BYTES_PER_STEP = 4; /* of a parsed schema: parsing takes time, too */

/* --- Compatibility --- */

/* Frees `why`. */
static void obstacles_add(struct buffer *lines, struct buffer *why, int32_t version, bool backward)
{
    struct slice rest = why->size > 0 ? slice_trim(buffer_slice(why)) : SLICE_NULL, line;
    while (slice_next(&rest, '\n', &line))
        buffer_printf(lines,
                      backward ? "The new schema cannot read records of version %d: " SLICE_FMT "\n"
                               : "Version %d cannot read records of the new schema: " SLICE_FMT
                                 "\n",
                      version, SLICE_ARG(line));
    buffer_deinit(why);
}

static void version_check(struct decision *d, const struct draft *draft,
                          const struct schema_version *v, struct buffer *lines)
{
    int8_t level = draft->put.subject.settings.compatibility;
    const struct parsed_schema *old =
        registry_parse(d->r, d->img, schemas_find(d->img, v->context, v->id));
    if (old->schema == nullptr) {
        buffer_printf(lines,
                      "Version %d cannot be compared, because it is not valid: " SLICE_FMT "\n",
                      v->version, SLICE_ARG(old->why));
    } else {
        struct buffer backward = {0}, forward = {0};
        typeof(schema_reads) *reads = draft->put.subject.settings.policy == POLICY_LENIENT
                                          ? schema_reads_leniently
                                          : schema_reads;
        d->steps += schema_memory_bytes(old->schema) / BYTES_PER_STEP;
        if (level != COMPATIBILITY_FORWARD && level != COMPATIBILITY_FORWARD_TRANSITIVE &&
            !reads(draft->parsed, old->schema, &d->steps, &backward))
            obstacles_add(lines, &backward, v->version, true);
        if (level != COMPATIBILITY_BACKWARD && level != COMPATIBILITY_BACKWARD_TRANSITIVE &&
            !reads(old->schema, draft->parsed, &d->steps, &forward))
            obstacles_add(lines, &forward, v->version, false);
    }
    registry_release(old);
}

/* A request that has compared before, and has lost a race, gets no verdict from the rest. */
static void budget_refuse(struct decision *d, bool had_all, int32_t version, struct buffer *lines)
{
    if (had_all)
        buffer_printf(lines,
                      "Version %d was not compared, because the newer ones took too many steps. "
                      "Delete old versions, or use a level without _TRANSITIVE\n",
                      version);
    else
        decision_fail(d, REGISTRY_UNAVAILABLE, "The subject has changed meanwhile. Try again.");
}

/* Returns a line for each obstacle in the newest version that has any. It compares with `only`, or
 * if that is NULL, with the versions that the level names. */
static struct slice obstacles_of(struct decision *d, const struct draft *draft,
                                 const struct schema_version *only)
{
    int8_t level = draft->put.subject.settings.compatibility;
    bool all = only == nullptr && level >= COMPATIBILITY_BACKWARD_TRANSITIVE;
    const struct schema_version *v = only ?: schemas_latest(d->img, d->subject, INT32_MAX, false);
    struct buffer lines = {0};
    bool has_all_steps = d->steps == 0;
    if (d->code != 0 || level == COMPATIBILITY_NONE || v == nullptr)
        return SLICE("");
    if (d->must_not_compare) {
        d->wants_to_compare = d->needs_newest = true;
        decision_fail(d, REGISTRY_UNAVAILABLE, "The schemas are not compared yet.");
    }
    while (d->code == 0 && v != nullptr && lines.size == 0) {
        if (d->steps <= SCHEMA_REQUEST_STEPS_MAX)
            version_check(d, draft, v, &lines);
        else
            budget_refuse(d, has_all_steps, v->version, &lines);
        v = all ? schemas_latest(d->img, d->subject, v->version - 1, false) : nullptr;
    }
    struct slice text = arena_copy(&d->arena, buffer_slice(&lines));
    buffer_deinit(&lines);
    return text;
}

static void verdict_put(struct decision *d, struct slice obstacles)
{
    json_open(&d->out, '{');
    json_key(&d->out, "is_compatible");
    json_bool(&d->out, obstacles.size == 0);
    if (decision_flag(d, d->query, "verbose")) {
        json_key(&d->out, "messages");
        json_open(&d->out, '[');
        for (struct slice line; slice_next(&obstacles, '\n', &line) && line.size > 0;)
            json_text(&d->out, line);
        json_close(&d->out, ']');
    }
    json_close(&d->out, '}');
    d->needs_newest = true;
}

void registry_test(struct decision *d)
{
    const struct schema_version *only = nullptr;
    struct draft draft;
    if (json_get(d->path, "version") != nullptr) {
        int32_t number = decision_version_number(d);
        only = schemas_latest(d->img, d->subject, number > 0 ? number : INT32_MAX, false);
        if (number > 0 && (only == nullptr || only->version != number))
            decision_fail(d, REGISTRY_NO_VERSION, "Version %d not found.", number);
    }
    if (draft_read(d, false, &draft) && draft_is_valid(d, &draft))
        verdict_put(d, obstacles_of(d, &draft, only));
    schema_free(draft.parsed);
}

/* --- Looking up --- */

/* The normalized form finds a .proto file by its descriptor. */
static const struct schema_version *version_find(struct decision *d)
{
    struct draft_search search = {decision_flag(d, d->query, "deleted"), .is_generous = true};
    const struct schema_version *v = nullptr;
    struct draft draft = {0};
    if (decision_has_subject(d, search.deleted) && draft_read(d, false, &draft) &&
        (v = draft_find(d, &draft, search)) == nullptr && draft_is_valid(d, &draft))
        decision_fail(d, REGISTRY_NO_SCHEMA,
                      "Schema not found in the subject '" SLICE_FMT
                      "'. Docs, defaults, properties and references count, too.",
                      SLICE_ARG(d->subject));
    d->searched_bytes +=
        d->request->body.size + (draft.parsed ? schema_memory_bytes(draft.parsed) : 0);
    schema_free(draft.parsed);
    return v;
}

/* Producers look up, too. So another context counts only if its id leads readers back to it. */
static const struct schema_version *version_find_elsewhere(struct decision *d)
{
    struct slice name = decision_text(d, d->path, "subject"), own = d->subject,
                 message = d->message;
    const struct schema_version *v = nullptr, *other = nullptr;
    int code = d->code;
    while (v == nullptr && d->searched_bytes <= SCHEMA_REQUEST_MEMORY_MAX &&
           (other = decision_namesakes(d, name, other)) != nullptr) {
        d->code = 0;
        d->subject = other->subject;
        v = slice_equal(other->subject, own) ? nullptr : version_find(d);
        if (v != nullptr &&
            !slice_equal(decision_find_use(d, name, &(struct envelope){.id = v->id})->subject,
                         v->subject))
            v = nullptr;
    }
    d->code = v != nullptr ? 0 : code;
    d->message = message;
    d->subject = own;
    return v;
}

void registry_look_up(struct decision *d)
{
    const struct schema_version *v = version_find(d);
    /* An invalid schema may only lack its references, which are in the other context. */
    if (d->code / 100 == 404 || d->code == REGISTRY_BAD_SCHEMA)
        v = version_find_elsewhere(d);
    if (v != nullptr)
        decision_put_version(d, v);
}

/* --- Adding --- */

static int32_t next_version(struct decision *d)
{
    const struct schema_version *last = schemas_latest(d->img, d->subject, INT32_MAX, true);
    if (last == nullptr || last->version < INT32_MAX)
        return last != nullptr ? last->version + 1 : 1;
    decision_fail(d, REGISTRY_BAD_VERSION, "The subject has the highest possible version.");
    return INT32_MAX;
}

static void submit(struct decision *d, struct put_schema *c, int64_t time_ms, const char *details)
{
    if (!decision_mirror_allows(d))
        return;
    c->time_ms = time_ms;
    d->new_version = c->version;
    d->details = details;
    d->change = arena_printf(&d->arena, "version=%d", c->version);
    decision_has_room(d, command_encode_put_schema(&d->command, c)->size);
}

static void references_check(struct decision *d, const struct put_schema *c)
{
    FOR_EACH (r, c->references, c->references_count)
        if (schemas_version(d->img, r->subject, r->version)->deleted)
            decision_fail(d, REGISTRY_BAD_SCHEMA,
                          "Invalid schema: the reference '" SLICE_FMT
                          "' names a soft-deleted version.",
                          SLICE_ARG(r->name));
}

static void version_add(struct decision *d, struct draft *draft)
{
    struct put_schema *c = &draft->put;
    int32_t version = next_version(d);
    if (c->subject.settings.mode == SUBJECT_IMPORT)
        decision_fail(d, REGISTRY_NOT_PERMITTED,
                      "In the mode IMPORT, a new version needs an \"id\". After the import, set "
                      "READWRITE with PUT /mode.");
    else if (decision_mode_allows(d) && c->schema.id > 0)
        decision_fail(d, REGISTRY_NOT_PERMITTED,
                      "You can choose the \"id\" only in the mode IMPORT. Set it with PUT /mode.");
    if (c->version > 0 && c->version != version) {
        d->needs_newest = true;
        decision_fail(d, REGISTRY_BAD_SCHEMA,
                      "The next \"version\" is %d. You can choose another one only in the mode "
                      "IMPORT.",
                      version);
    }
    references_check(d, c);
    struct slice obstacles = obstacles_of(d, draft, nullptr);
    if (obstacles.size > 0)
        decision_fail(d, REGISTRY_INCOMPATIBLE,
                      "Schema being registered is incompatible with an earlier schema of the "
                      "subject '" SLICE_FMT "', whose compatibility level is %s.\n" SLICE_FMT,
                      SLICE_ARG(d->subject), COMPATIBILITY_NAMES[c->subject.settings.compatibility],
                      SLICE_ARG(slice_trim(obstacles)));
    const struct schema_version *last = schemas_latest(d->img, d->subject, INT32_MAX, false);
    if (slice_is_null(c->schema.metadata))
        c->schema.metadata =
            last != nullptr ? schemas_find(d->img, last->context, last->id)->metadata : SLICE("");
    if (c->version != 0 || schema_metadata_is_stamped(c->schema.metadata))
        c->schema.metadata = schema_metadata_stamp(d, c->schema.metadata, version);
    c->schema.id = -1;
    c->version = version;
    draft_set_guid(draft);
    submit(d, c, clock_wall_ms(), "a version was registered");
}

/* Producers register their schema at each start. That needs no quorum, and works in every mode. */
static void version_register(struct decision *d, struct draft *draft)
{
    const struct put_schema *c = &draft->put;
    const struct schema_version *last = schemas_latest(d->img, d->subject, INT32_MAX, false);
    struct draft_search search = {
        .is_generous = c->subject.settings.mode != SUBJECT_READWRITE || schemas_holder(d->img),
        .id = c->schema.id,
        .version = c->version < 0 && last != nullptr ? last->version : c->version};
    const struct schema_version *v = last != nullptr ? draft_find(d, draft, search) : nullptr;
    bool is_not_last = last != nullptr && (v == nullptr || v->version != last->version);
    if (decision_flag(d, d->body, "propagateSchemaTags") && is_not_last &&
        registry_may_have_tags(schemas_find(d->img, last->context, last->id)))
        decision_unsupported(d, "propagateSchemaTags", 422);
    else if (v != nullptr)
        decision_put_version(d, v);
    else if (draft_is_valid(d, draft))
        version_add(d, draft);
}

/* A mirror shows no time where its source shows none. */
static int64_t imported_time_ms(const struct decision *d)
{
    const struct json *given = decision_field(d->body, "ts");
    int64_t time_ms;
    if (given != nullptr && slice_to_number(given->text, 1, INT64_MAX, &time_ms))
        return time_ms;
    return d->request->mirrors ? 0 : clock_wall_ms();
}

static void version_import(struct decision *d, struct draft *draft)
{
    struct put_schema *c = &draft->put;
    struct slice guid = decision_text(d, d->body, "guid");
    if (slice_is_null(c->schema.metadata))
        c->schema.metadata = SLICE("");
    if (guid.size == 0)
        draft_set_guid(draft);
    else if (!guid_read(guid, &c->schema.keys[SCHEMA_KEY_GUID]))
        decision_fail(d, 400, "The field \"guid\" must be a UUID.");
    const struct image_schema *holder =
        schemas_find(d->img, subject_context(d->subject), c->schema.id);
    d->id_is_taken = holder != nullptr && !schemas_are_same(holder, &c->schema);
    if (d->id_is_taken)
        decision_fail(d, REGISTRY_NOT_PERMITTED,
                      "Another schema has the id %d. Import into an empty registry or context.",
                      holder->id);
    const struct schema_version *v =
        holder != nullptr ? schemas_uses(d->img, holder, d->subject, nullptr) : nullptr;
    if (c->version <= 0)
        c->version = v != nullptr ? v->version : next_version(d);
    c->deleted = d->request->mirrors && decision_flag(d, d->body, "deleted");
    v = schemas_version(d->img, d->subject, c->version);
    if (v != nullptr && v->id != c->schema.id)
        decision_fail(d, REGISTRY_NOT_PERMITTED,
                      "Version %d of the subject '" SLICE_FMT
                      "' has the id %d already. To replace it, delete it permanently first.",
                      v->version, SLICE_ARG(v->subject), v->id);
    else if (v != nullptr && v->deleted == c->deleted)
        decision_put_version(d, v);
    else
        submit(d, c, imported_time_ms(d), "a version was imported");
}

void registry_register(struct decision *d)
{
    struct draft draft;
    bool imports =
        decision_number(d, d->body, "id") >= 0 &&
        (d->request->mirrors || schemas_settings(d->img, d->subject).mode == SUBJECT_IMPORT);
    /* All subjects share the ids. Who chooses one could use them up, or take a deleted one. */
    if (imports && !decision_needs(d, SLICE(""), ACL_ALTER_CONFIGS))
        return;
    if (draft_read(d, imports, &draft))
        (imports ? version_import : version_register)(d, &draft);
    schema_free(draft.parsed);
}
