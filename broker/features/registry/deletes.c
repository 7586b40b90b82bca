/* The routes that delete versions: softly first, and then for good. */
#include "broker/features/registry/routes.h"
#include "coord/image/schema_mirror.h"

static void versions_delete(struct decision *d, int32_t version, bool permanent)
{
    if (d->code != 0 || (!subject_is_stray(d->subject) && !decision_mode_allows(d)))
        return;
    const struct schema_version *by = schemas_dependent(d->img, d->subject, version, permanent);
    if (by != nullptr && decision_may(d, by->subject, ACL_READ))
        decision_fail(
            d, REGISTRY_REFERENCED,
            "Version %d of the subject '" SLICE_FMT "' refers to it. Delete that first%s.",
            by->version, SLICE_ARG(by->subject), by->deleted ? ", with permanent=true" : "");
    else if (by != nullptr)
        decision_fail(d, REGISTRY_REFERENCED, "Schema %d refers to it.", by->id);
    d->change = arena_printf(&d->arena, "versions=" SLICE_FMT " permanent=%s",
                             SLICE_ARG(buffer_slice(&d->out)), permanent ? "true" : "false");
    d->details = version == 0 ? "it was deleted" : "a version was deleted";
    command_encode_delete_schemas(&d->command,
                                  &(struct delete_schemas){decision_seen(d), version, permanent});
}

void registry_delete_subject(struct decision *d)
{
    bool permanent = decision_flag(d, d->query, "permanent");
    bool lives = schemas_latest(d->img, d->subject, INT32_MAX, false) != nullptr;
    if (!decision_has_subject(d, true))
        return;
    if (permanent && lives)
        decision_fail(d, REGISTRY_SUBJECT_NOT_DELETED,
                      "Delete the subject '" SLICE_FMT "' without permanent=true first.",
                      SLICE_ARG(d->subject));
    else if (!permanent && !lives)
        decision_fail(d, REGISTRY_SUBJECT_DELETED,
                      "Subject '" SLICE_FMT
                      "' is soft-deleted already. permanent=true deletes it for good.",
                      SLICE_ARG(d->subject));
    json_open(&d->out, '[');
    for (const struct schema_version *v = nullptr;
         (v = schemas_versions(d->img, d->subject, v)) != nullptr;)
        if (v->deleted == permanent)
            json_number(&d->out, v->version);
    json_close(&d->out, ']');
    versions_delete(d, 0, permanent);
}

/* A context exists only while it has schemas, so there is nothing to remove. */
void registry_delete_context(struct decision *d)
{
    struct slice context = subject_context(decision_prefix_of(d, d->path->first->text));
    for (const struct image_schema *s = nullptr; (s = schemas_contexts(d->img, s)) != nullptr;)
        if (slice_equal(s->context, context))
            decision_fail(d, REGISTRY_CONTEXT_NOT_EMPTY,
                          "The context '" SLICE_FMT
                          "' is not empty. Delete its subjects with permanent=true first.",
                          SLICE_ARG(context));
    d->needs_newest = true;
    buffer_printf(&d->out, "{}");
}

void registry_delete_version(struct decision *d)
{
    bool permanent = decision_flag(d, d->query, "permanent");
    const struct schema_version *v =
        decision_version(d, permanent || decision_version_number(d) > 0);
    if (v == nullptr)
        return;
    if (permanent && !v->deleted)
        decision_fail(d, REGISTRY_VERSION_NOT_DELETED,
                      "Delete version %d without permanent=true first.", v->version);
    else if (!permanent && v->deleted)
        decision_fail(d, REGISTRY_VERSION_DELETED,
                      "Version %d is soft-deleted already. permanent=true deletes it for good.",
                      v->version);
    json_number(&d->out, v->version);
    versions_delete(d, v->version, permanent);
}
