/* The routes that get a schema: they look it up, test it, register it, or import it. */
#include "broker/features/registry/draft.h"
#include "coord/image/schema_mirror.h"

/* --- Compatibility --- */

static void direction_check(const struct schema *own, const struct schema *old, int32_t version,
                            bool backward, struct buffer *lines)
{
    struct buffer why = {0};
    bool reads = backward ? schema_reads(own, old, &why) : schema_reads(old, own, &why);
    struct slice rest = reads ? SLICE_NULL : slice_trim(buffer_slice(&why)), line;
    while (slice_next(&rest, '\n', &line))
        buffer_printf(lines,
                      backward ? "The new schema cannot read records of version %d: " SLICE_FMT "\n"
                               : "Version %d cannot read records of the new schema: " SLICE_FMT
                                 "\n",
                      version, SLICE_ARG(line));
    buffer_deinit(&why);
}

static void version_check(struct decision *d, const struct draft *draft,
                          const struct schema_version *v, struct buffer *lines)
{
    int8_t level = draft->put.subject.settings.compatibility;
    const struct parsed_schema *old =
        registry_parse(d->r, d->img, schemas_find(d->img, v->context, v->id));
    if (old->schema == NULL) {
        buffer_printf(lines,
                      "Version %d cannot be compared, because it is not valid: " SLICE_FMT "\n",
                      v->version, SLICE_ARG(old->why));
    } else {
        if (level != COMPATIBILITY_FORWARD && level != COMPATIBILITY_FORWARD_TRANSITIVE)
            direction_check(draft->parsed, old->schema, v->version, true, lines);
        if (level != COMPATIBILITY_BACKWARD && level != COMPATIBILITY_BACKWARD_TRANSITIVE)
            direction_check(draft->parsed, old->schema, v->version, false, lines);
    }
    registry_release(old);
}

/* Returns a line for each obstacle in the newest version that has any. It compares with `only`, or
 * if that is NULL, with the versions that the level names. */
static struct slice obstacles_of(struct decision *d, const struct draft *draft,
                                 const struct schema_version *only)
{
    int8_t level = draft->put.subject.settings.compatibility;
    bool all = only == NULL && level >= COMPATIBILITY_BACKWARD_TRANSITIVE;
    const struct schema_version *v = only ?: schemas_latest(d->img, d->subject, INT32_MAX, false);
    struct buffer lines = {0};
    while (level != COMPATIBILITY_NONE && v != NULL && lines.size == 0) {
        version_check(d, draft, v, &lines);
        v = all ? schemas_latest(d->img, d->subject, v->version - 1, false) : NULL;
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
    const struct schema_version *only = NULL;
    struct draft draft;
    if (json_get(d->path, "version") != NULL) {
        int32_t number = decision_version_number(d);
        only = schemas_latest(d->img, d->subject, number > 0 ? number : INT32_MAX, false);
        if (number > 0 && (only == NULL || only->version != number))
            decision_fail(d, REGISTRY_NO_VERSION, "Version %d not found.", number);
    }
    if (draft_read(d, false, &draft) && draft_is_valid(d, &draft))
        verdict_put(d, obstacles_of(d, &draft, only));
    schema_free(draft.parsed);
}

/* --- Looking up --- */

/* The second key finds a .proto file by its descriptor. */
void registry_look_up(struct decision *d)
{
    bool deleted = decision_flag(d, d->query, "deleted");
    struct draft draft = {0};
    if (decision_has_subject(d, deleted) && draft_read(d, false, &draft)) {
        const struct schema_version *v =
            draft_find(d, &draft, SCHEMA_KEY_PRINTED, deleted)
                ?: draft_find(d, &draft, SCHEMA_KEY_NORMALIZED, deleted);
        if (v != NULL)
            decision_put_version(d, v);
        else if (draft_is_valid(d, &draft))
            decision_fail(d, REGISTRY_NO_SCHEMA,
                          "Schema not found in the subject '" SLICE_FMT
                          "'. Docs, defaults, properties and references count, too.",
                          SLICE_ARG(d->subject));
    }
    schema_free(draft.parsed);
}

/* --- Adding --- */

static int32_t next_version(struct decision *d)
{
    const struct schema_version *last = schemas_latest(d->img, d->subject, INT32_MAX, true);
    if (last == NULL || last->version < INT32_MAX)
        return last != NULL ? last->version + 1 : 1;
    decision_fail(d, REGISTRY_BAD_VERSION, "The subject has the highest possible version.");
    return INT32_MAX;
}

static void submit(struct decision *d, const struct put_schema *c, const char *details)
{
    if (!decision_mirror_allows(d))
        return;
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
    else if (decision_mode_allows(d) &&
             (c->schema.id > 0 || (c->version > 0 && c->version != version)))
        decision_fail(d, REGISTRY_NOT_PERMITTED,
                      "You can choose \"id\" and \"version\" only in the mode IMPORT. Set it with "
                      "PUT /mode.");
    references_check(d, c);
    struct slice obstacles = d->code == 0 ? obstacles_of(d, draft, NULL) : SLICE("");
    if (obstacles.size > 0)
        decision_fail(d, REGISTRY_INCOMPATIBLE,
                      "Schema being registered is incompatible with an earlier schema of the "
                      "subject '" SLICE_FMT "', whose compatibility level is %s.\n" SLICE_FMT,
                      SLICE_ARG(d->subject), COMPATIBILITY_NAMES[c->subject.settings.compatibility],
                      SLICE_ARG(slice_trim(obstacles)));
    const struct schema_version *last = schemas_latest(d->img, d->subject, INT32_MAX, false);
    if (slice_is_null(c->schema.metadata))
        c->schema.metadata =
            last != NULL ? schemas_find(d->img, last->context, last->id)->metadata : SLICE("");
    c->schema.id = -1;
    c->version = version;
    draft_set_guid(draft);
    submit(d, c, "a version was registered");
}

/* Producers register their schema at each start. That needs no quorum, and works in every mode. */
static void version_register(struct decision *d, struct draft *draft)
{
    const struct put_schema *c = &draft->put;
    const struct schema_version *v = draft_find(d, draft, SCHEMA_KEY_PRINTED, false);
    if (v == NULL && (draft->normalize || c->subject.settings.mode != SUBJECT_READWRITE ||
                      schemas_holder(d->img) != NULL))
        v = draft_find(d, draft, SCHEMA_KEY_NORMALIZED, false);
    if (v != NULL && (c->schema.id <= 0 || c->schema.id == v->id) &&
        (c->version <= 0 || c->version == v->version))
        decision_put_version(d, v);
    else if (draft_is_valid(d, draft))
        version_add(d, draft);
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
    d->id_is_taken = holder != NULL && !schemas_are_same(holder, &c->schema);
    if (d->id_is_taken)
        decision_fail(d, REGISTRY_NOT_PERMITTED,
                      "Another schema has the id %d. Import into an empty registry or context.",
                      holder->id);
    const struct schema_version *v =
        holder != NULL ? schemas_uses(d->img, holder, d->subject, NULL) : NULL;
    if (c->version <= 0)
        c->version = v != NULL ? v->version : next_version(d);
    c->deleted = d->request->mirrors && decision_flag(d, d->body, "deleted");
    v = schemas_version(d->img, d->subject, c->version);
    if (v != NULL && v->id != c->schema.id)
        decision_fail(d, REGISTRY_NOT_PERMITTED,
                      "Version %d of the subject '" SLICE_FMT
                      "' has the id %d already. To replace it, delete it permanently first.",
                      v->version, SLICE_ARG(v->subject), v->id);
    else if (v != NULL && v->deleted == c->deleted)
        decision_put_version(d, v);
    else
        submit(d, c, "a version was imported");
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
