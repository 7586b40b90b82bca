/*
 * Which context a reader means. A consumer need not know its producers' context, and names a
 * subject without one. That stands for the subjects of this name in all contexts, and the default
 * context comes first. A URL or a subject that names a context stays within it.
 */
#include "broker/features/registry/routes.h"

const struct schema_version *decision_namesakes(struct decision *d, struct slice name,
                                                const struct schema_version *after)
{
    if (d->has_context || subject_prefix(name).size > 0)
        return after == nullptr
                   ? schemas_versions(d->img, decision_qualify(d, name, d->prefix), nullptr)
                   : nullptr;
    const struct schema_version *first = nullptr;
    const struct image_schema *in =
        after != nullptr ? schemas_find(d->img, after->context, after->id) : nullptr;
    struct buffer subject = {0};
    while (name.size > 0 && first == nullptr && (in = schemas_contexts(d->img, in)) != nullptr) {
        buffer_clear(&subject);
        if (!slice_equal(in->context, DEFAULT_CONTEXT))
            buffer_printf(&subject, ":" SLICE_FMT ":", SLICE_ARG(in->context));
        buffer_append_slice(&subject, name);
        first = schemas_versions(d->img, buffer_slice(&subject), nullptr);
    }
    buffer_deinit(&subject);
    return first;
}

void decision_find_subject(struct decision *d)
{
    const struct schema_version *first =
        decision_namesakes(d, decision_text(d, d->path, "subject"), nullptr);
    if (first == nullptr || slice_equal(first->subject, d->subject))
        return;
    d->subject = first->subject;
    d->needs_newest = true; /* the default context may have got it a moment ago */
}

const struct schema_version *decision_find_use(struct decision *d, struct slice name,
                                               const struct envelope *named)
{
    const struct schema_version *first = nullptr, *use = nullptr;
    while (use == nullptr && (first = decision_namesakes(d, name, first)) != nullptr)
        use = registry_find_in(d->img, first->subject, named);
    /* The default context may have given the id to another schema a moment ago. */
    d->needs_newest |= use != nullptr && !named->has_guid &&
                       !slice_equal(use->subject, decision_qualify(d, name, d->prefix));
    return use;
}

struct slice decision_context(const struct decision *d)
{
    return d->has_context ? subject_context(d->prefix) : SLICE_NULL;
}
