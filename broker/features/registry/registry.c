/* The registry as a subsystem, and the look-ups for records. */
#include "broker/core/http/doors.h"
#include "broker/features/registry/registry_internal.h"
#include "broker/observe/metrics/exposition.h"
#include "coord/image/image_list.h"

#include <unistd.h>

constexpr int READERS = DOORS_WAITERS_MAX + 4;
constexpr int PARSERS = 4;
constexpr int COMPARERS = 4;
constexpr int STOP_LOOK_US = 2000;

bool registry_is_on(const struct registry *r)
{
    return r != nullptr && r->port != nullptr;
}

const struct image_schema *registry_find(const struct image *img, const struct envelope *named)
{
    return named->has_guid
               ? schemas_with_key(img, SCHEMA_KEY_GUID, named->guid, SLICE_NULL, nullptr)
               : schemas_find(img, DEFAULT_CONTEXT, named->id);
}

const struct schema_version *registry_find_in(const struct image *img, struct slice subject,
                                              const struct envelope *named)
{
    const struct schema_version *deleted = nullptr;
    const struct image_schema *s = named->has_guid
                                       ? registry_find(img, named)
                                       : schemas_find(img, subject_context(subject), named->id);
    while (s != nullptr) {
        for (const struct schema_version *v = nullptr;
             (v = schemas_uses(img, s, subject, v)) != nullptr;) {
            if (!v->deleted)
                return v;
            deleted = v;
        }
        s = named->has_guid ? schemas_with_key(img, SCHEMA_KEY_GUID, named->guid, SLICE_NULL, s)
                            : nullptr;
    }
    return deleted;
}

void registry_run(struct registry *r, void (*job)(void *arg), void *arg)
{
    work_queue_run(r->parsers, job, arg);
}

struct registry *registry_new(const struct services *services)
{
    const struct config *config = services->config;
    struct registry *r = mem_zalloc(sizeof(*r));
    r->services = *services;
    r->access_settings.super_users = config_text(config, CONFIG_SUPER_USERS);
    r->access_settings.open = config_number(config, CONFIG_OPEN_WITHOUT_ACL) != 0;
    r->access = config_text(config, CONFIG_AUTHORIZER) != nullptr ? &r->access_settings : nullptr;
    r->readers = work_queue_new("registry", READERS);
    r->parsers = work_queue_new("schemas", PARSERS);
    r->comparers = work_queue_new("compatibility", COMPARERS);
    mutex_init(&r->cache.lock);
    list_init(&r->cache.by_use);
    mutex_init(&r->catch_ups.lock);
    list_init(&r->catch_ups.covered);
    list_init(&r->catch_ups.later);
    return r;
}

void registry_free(struct registry *r)
{
    work_queue_free(r->readers);
    work_queue_free(r->parsers);
    work_queue_free(r->comparers);
    registry_port_free(r->port);
    mutex_lock(&r->cache.lock);
    schema_cache_trim(&r->cache, 0, 0);
    mutex_unlock(&r->cache.lock);
    map_deinit(&r->cache.entries);
    mutex_deinit(&r->cache.lock);
    mutex_deinit(&r->catch_ups.lock);
    free(r);
}

/* --- Hooks --- */

/* A node that only votes has no listeners for clients. So it cannot know which login they need. */
static int on_start(const struct services *services, void **state)
{
    *state = registry_new(services);
    bool serves = services->config->is_broker && services->config->registry.name[0] != '\0';
    return serves ? registry_port_start(*state) : 0;
}

static void on_cancel(void *state)
{
    struct registry *r = state;
    r->stopping = true;
    registry_port_stop(r->port);
}

static void on_stop(void *state)
{
    struct registry *r = state;
    while (r->calls > 0)
        usleep(STOP_LOOK_US);
    work_queue_stop(r->readers);
    work_queue_stop(r->parsers);
    work_queue_stop(r->comparers);
}

static void on_free(void *state)
{
    registry_free(state);
}

static void on_metrics(const struct services *from, struct exposition *e)
{
    static const char REQUESTS[] = "millrace_registry_requests_total";
    static const char *const STATUSES[] = {"2xx", "4xx", "5xx"};
    const struct registry *r = from->subsystems->registry;
    struct image *img = registry_is_on(r) ? quorum_image(from->quorum) : nullptr;
    if (img == nullptr)
        return;
    metric_one(e, "millrace_registry_schemas", "gauge", "Schemas in the registry.",
               image_rows_count(img, TABLE_schemas));
    metric_one(e, "millrace_registry_bytes", "gauge", "What counts for schema.registry.max.bytes.",
               (double)schemas_bytes(img));
    metric_one(e, "millrace_registry_cache_bytes", "gauge", "Memory of parsed schemas.",
               (double)r->cache.bytes);
    image_unref(img);
    if (!metric_begin(e, REQUESTS, "counter", "Requests to the schema registry, by HTTP status."))
        return;
    FOR_EACH (status, STATUSES, ARRAY_COUNT(STATUSES)) {
        metric_row(e, REQUESTS);
        metric_label(e, "status", slice_from_text(*status));
        metric_value(e, atomic_load(&r->answers[**status - '0']));
    }
}

const struct subsystem REGISTRY_SUBSYSTEM = {
    .start = on_start,
    .stop = {[STOP_CANCEL] = on_cancel, [STOP_WORK] = on_stop, [STOP_FREE] = on_free},
    .metrics = on_metrics,
};
