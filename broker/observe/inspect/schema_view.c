/* See schema_view.h. */
#include "broker/observe/inspect/schema_view.h"

#include "broker/features/registry/registry.h"
#include "broker/features/schema_client/external.h"
#include "broker/features/validation/settings.h"
#include "proto/base/clock.h"

enum schema_home schema_home_of(const struct services *services)
{
    if (services->subsystems->schema_client != nullptr)
        return SCHEMAS_EXTERNAL;
    return registry_is_on(services->subsystems->registry) ? SCHEMAS_OWN : SCHEMAS_NOWHERE;
}

/* A leader without the listener has the cluster's schemas, too. */
static int ask(void *arg, const struct sr_request *request, struct buffer *answer)
{
    const struct schema_view *v = arg;
    const struct subsystems *all = v->services->subsystems;
    CHECK(strcmp(request->method, "GET") == 0);
    if (clock_monotonic_ms() > v->deadline_ms) {
        buffer_printf(answer, "Looking up schemas took too long. Try again.");
        return 0;
    }
    if (all->schema_client != nullptr)
        return sr_external_get(all->schema_client, request->path, v->remembers, answer);
    struct registry_request own = {.method = "GET",
                                   .target = slice_from_text(request->path),
                                   .user = v->user,
                                   .groups = v->groups,
                                   .address = v->address};
    return registry_serve(all->registry, &own, answer);
}

/* The registry would write to the quorum before it says so, for each key that looks like an id. */
static bool lacks(void *arg, const struct envelope *named)
{
    const struct schema_view *v = arg;
    struct image *img = quorum_image(v->services->quorum);
    bool missing = img == nullptr || registry_find(img, named) == nullptr;
    for (const struct image_schema *in = nullptr; img != nullptr && missing && !named->has_guid &&
                                                  (in = schemas_contexts(img, in)) != nullptr;)
        missing = schemas_find(img, in->context, named->id) == nullptr;
    image_unref(img);
    return missing;
}

struct slice schema_view_topic(const struct schema_view *view, struct uuid topic_id,
                               struct arena *arena)
{
    struct image *img = quorum_image(view->services->quorum);
    const struct image_topic *topic =
        img != nullptr ? image_find_topic_by_id(img, topic_id) : nullptr;
    struct slice name = topic != nullptr ? arena_copy(arena, topic->name) : SLICE("");
    struct slice context = topic != nullptr && schema_home_of(view->services) != SCHEMAS_EXTERNAL
                               ? validation_settings_of(topic, PART_VALUE).context
                               : SLICE("");
    if (context.size > 0)
        name =
            arena_printf(arena, ":." SLICE_FMT ":" SLICE_FMT, SLICE_ARG(context), SLICE_ARG(name));
    image_unref(img);
    return name;
}

struct sr_client schema_view_client(struct schema_view *view)
{
    bool external = schema_home_of(view->services) == SCHEMAS_EXTERNAL;
    return (struct sr_client){ask, external ? nullptr : lacks, view};
}
