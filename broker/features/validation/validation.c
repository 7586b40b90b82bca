/* Waits for what a request's records need: newer metadata, or parsed schemas. */
#include "broker/features/validation/validation_internal.h"
#include "broker/subsystem.h"

struct validation *validation_new(struct request *req)
{
    struct validation *v = mem_zalloc(sizeof(*v));
    v->refs = 1;
    v->req = req;
    v->registry = req->parts->services->subsystems->registry;
    v->img = image_ref(req->image);
    return v;
}

void validation_hold(struct validation *v, const struct image_schema *s,
                     const struct parsed_schema *parsed)
{
    v->held_bytes += parsed->schema != nullptr ? schema_memory_bytes(parsed->schema) : 0;
    registry_release(map_put(&v->held, MAP_KEY(s), (void *)parsed));
}

static void image_forget(struct validation *v)
{
    MAP_FOR_EACH (entry, &v->held)
        registry_release(entry->value);
    map_deinit(&v->held);
    map_deinit(&v->unparsed);
    v->held_bytes = 0;
    image_unref(v->img);
}

void validation_unref(struct validation *v)
{
    if (v == nullptr || --v->refs > 0)
        return;
    image_forget(v);
    buffer_deinit(&v->subject);
    buffer_deinit(&v->why);
    free(v);
}

static void resumed(struct request *req, void *arg)
{
    thread_assert(&NET);
    struct validation *v = arg;
    if (request_take_turn(req)) {
        if (v->misses_id) {
            image_forget(v);
            v->img = image_ref(req->image);
        }
        v->misses_id = false;
        v->topic_id = UUID_ZERO;
        v->messages_bytes = 0;
        v->again(req, v);
    }
    validation_unref(v);
}

static void caught_up(void *arg, bool is_current)
{
    struct validation *v = arg;
    v->has_asked = true;
    v->is_current = is_current;
    request_resume(v->req, resumed, v);
}

static void parse_all(void *arg)
{
    struct validation *v = arg;
    MAP_FOR_EACH (entry, &v->unparsed)
        if (v->held_bytes <= SCHEMA_REQUEST_MEMORY_MAX)
            validation_hold(v, entry->value, registry_parse(v->registry, v->img, entry->value));
    map_deinit(&v->unparsed);
    request_resume(v->req, resumed, v);
}

bool validation_await(struct validation *v, validation_ready *again)
{
    if (!v->misses_id && v->unparsed.count == 0)
        return false;
    v->refs++;
    v->again = again;
    request_hold_turn(v->req);
    if (v->misses_id)
        registry_catch_up(v->registry, caught_up, v);
    else
        registry_run(v->registry, parse_all, v);
    return true;
}
