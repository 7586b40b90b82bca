/* See external.h. */
#include "broker/features/schema_client/external.h"

#include "broker/features/schema_client/remote.h"
#include "broker/subsystem.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/map.h"

constexpr int TIMEOUT_MS = 3000;
constexpr int FOUND_MS = 60000;
constexpr int FAILED_MS = 5000;
constexpr int KEPT_BYTES_MAX = 16 << 20;
constexpr int ENTRY_BYTES = 256;
#define EVERY_PATH SLICE("*")

struct kept {
    int status;
    int64_t until_ms;
    size_t size;
    uint8_t body[];
};

struct sr_external {
    struct sr_remote *remote;
    atomic_bool stopped;
    struct mutex lock;
    /* guarded by lock */
    struct map kept; /* by path */
    size_t bytes;    /* that were added since it was empty */
};

static void forget(struct sr_external *x)
{
    MAP_FOR_EACH (entry, &x->kept)
        free(entry->value);
    map_deinit(&x->kept);
    x->bytes = 0;
}

static void keep(struct sr_external *x, struct slice path, int status, struct slice body)
{
    struct kept *k = mem_alloc(sizeof(*k) + body.size);
    *k = (struct kept){status, clock_monotonic_ms() + (status == SR_OK ? FOUND_MS : FAILED_MS),
                       body.size};
    memcpy(k->body, body.data, body.size);
    mutex_lock(&x->lock);
    if (x->bytes > KEPT_BYTES_MAX)
        forget(x);
    x->bytes += ENTRY_BYTES + path.size + body.size;
    free(map_put(&x->kept, path, k));
    mutex_unlock(&x->lock);
}

static bool recall(struct sr_external *x, struct slice path, int *status, struct buffer *answer)
{
    mutex_lock(&x->lock);
    const struct kept *k = map_find(&x->kept, path);
    bool found = k != nullptr && clock_monotonic_ms() < k->until_ms;
    if (found) {
        *status = k->status;
        buffer_append(answer, k->body, k->size);
    }
    mutex_unlock(&x->lock);
    return found;
}

int sr_external_get(struct sr_external *x, const char *path, bool remembers, struct buffer *answer)
{
    int status = 0;
    if ((remembers && recall(x, slice_from_text(path), &status, answer)) ||
        recall(x, EVERY_PATH, &status, answer))
        return status;
    struct sr_client client = sr_remote_client(x->remote);
    status = client.ask(client.arg, &(struct sr_request){"GET", path, SLICE_NULL}, answer);
    if (status == SR_NO_LOGIN) {
        status = 0;
        buffer_clear(answer);
        buffer_printf(answer, "The registry refuses the broker's login. See the setting "
                              "schema.registry.basic.auth.user.info.");
    }
    if (status == 0 || remembers)
        keep(x, status == 0 ? EVERY_PATH : slice_from_text(path), status, buffer_slice(answer));
    return status;
}

/* Files that were written for other brokers may have the setting in any form. So a mistake does
 * not keep the node from starting. */
static int start(const struct services *services, void **state)
{
    const char *url = config_text(services->config, CONFIG_SR_URL);
    struct settings settings = {0};
    struct buffer why = {0};
    if (url == nullptr || !services->config->is_broker)
        return 0;
    struct sr_external *x = mem_zalloc(sizeof(*x));
    for (enum config_key key = CONFIG_SR_URL; key <= CONFIG_SR_KEY_PASSWORD; key++)
        if (config_text(services->config, key) != nullptr)
            settings_put(&settings, config_name(key), config_text(services->config, key));
    struct sr_remote_options options = {.timeout_ms = TIMEOUT_MS, .stopped = &x->stopped};
    if ((x->remote = sr_remote_new(&settings, options, &why)) == nullptr) {
        LOG_WARN("cannot use schema.registry.url, so it is ignored", "reason=\"" SLICE_FMT "\"",
                 SLICE_ARG(buffer_slice(&why)));
        free(x);
    } else {
        mutex_init(&x->lock);
        *state = x;
    }
    properties_deinit(&settings.all);
    buffer_deinit(&why);
    return 0;
}

static void cancel(void *state)
{
    ((struct sr_external *)state)->stopped = true;
}

static void release(void *state)
{
    struct sr_external *x = state;
    forget(x);
    sr_remote_free(x->remote);
    mutex_deinit(&x->lock);
    free(x);
}

const struct subsystem SCHEMA_CLIENT_SUBSYSTEM = {
    .start = start,
    .stop = {[STOP_CANCEL] = cancel, [STOP_FREE] = release},
};
