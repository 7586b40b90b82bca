/* The clients that push metrics. */
#include "broker/observe/metrics/telemetry.h"

#include <stdlib.h>

#include "broker/core/config/client_match.h"
#include "broker/observe/metrics/exposition.h"
#include "broker/observe/metrics/otlp.h"
#include "coord/image/image_resources.h"
#include "proto/base/crc32c.h"
#include "proto/base/logging.h"
#include "proto/base/map.h"
#include "proto/base/thread.h"
#include "proto/codec.h"
#include "proto/text/names.h"
#include "proto/text/regex.h"

constexpr int INSTANCES_MAX = 16384;         /* as in Apache Kafka */
constexpr int KEPT_BYTES_MAX = 32768;        /* of one client's metrics */
constexpr unsigned KEPT_ALL_MAX = 64u << 20; /* of all clients' labels and metrics */
constexpr int CLIENT_ID_MAX = 200;           /* bytes in a label */
constexpr int INTERVAL_MS = 300000;
constexpr int FORGET_MS_MIN = 60000;
constexpr int FORGET_INTERVALS = 3;
constexpr unsigned NUMBERS_UNRELATED =
    0x9e3779b9u; /* makes the id's hash differ from the settings' checksum */

struct instance {
    struct uuid id;
    struct buffer labels; /* describe the client, for Prometheus */
    int64_t version;      /* version of the settings that the subscription comes from */
    int32_t subscription; /* the subscription's id */
    int32_t interval_ms;
    struct buffer metrics; /* prefixes, separated by commas */
    int64_t asked_ms;      /* last request for the subscription, 0: never */
    int64_t pushed_ms;     /* last push, 0: never */
    bool terminating;
    bool asks_again; /* it was told to ask for its subscription again */
    int64_t pushes;
    struct buffer text; /* the metrics of the last push, as far as they are kept */
    struct charge charge;
};

struct telemetry {
    size_t push_bytes_max;
    struct mutex lock;
    struct map instances; /* guarded by lock; by id, the most recently active one last */
    struct image_resources *resources; /* guarded by lock */
    int64_t version;                   /* guarded by lock; the version of `resources` */
    size_t kept_bytes;                 /* guarded by lock; in all instances */
};

struct telemetry *telemetry_new(size_t push_bytes_max)
{
    struct telemetry *t = mem_zalloc(sizeof(*t));
    t->push_bytes_max = push_bytes_max;
    mutex_init(&t->lock);
    return t;
}

static void instance_free(struct instance *i)
{
    buffer_deinit(&i->labels);
    buffer_deinit(&i->metrics);
    buffer_deinit(&i->text);
    charge_end(&i->charge);
    free(i);
}

void telemetry_free(struct telemetry *t)
{
    if (t == nullptr)
        return;
    MAP_FOR_EACH (entry, &t->instances)
        instance_free(entry->value);
    map_deinit(&t->instances);
    image_resources_unref(t->resources);
    mutex_deinit(&t->lock);
    free(t);
}

/* --- Subscriptions --- */

static struct slice property(const struct telemetry_client *client, struct slice name,
                             char id[UUID_TEXT_SIZE])
{
    uuid_to_text(client->instance, id);
    const struct {
        const char *name;
        struct slice value;
    } all[] = {{"client_instance_id", slice_from_text(id)},
               {"client_id", client->client_id},
               {"client_software_name", client->software_name},
               {"client_software_version", client->software_version},
               {"client_source_address", client->address},
               {"client_source_port", client->port}};
    for (size_t i = 0; i < ARRAY_COUNT(all); i++)
        if (slice_equals_text(name, all[i].name))
            return slice_is_null(all[i].value) ? SLICE("") : all[i].value;
    return SLICE_NULL;
}

/* All pairs of the setting must match. */
static bool is_meant(struct slice match, const struct telemetry_client *client)
{
    struct client_match pair;
    while (client_match_next(&match, &pair)) {
        char id[UUID_TEXT_SIZE], reason[160];
        struct slice value = property(client, pair.property, id);
        struct regex *re;
        if (slice_is_null(value) || regex_new(REGEX_RE2, pair.pattern, &re, reason) != 0)
            return false;
        bool matches = regex_matches(re, value);
        regex_free(re);
        if (!matches)
            return false;
    }
    return true;
}

static struct slice setting(const struct image_resource *r, const char *name)
{
    for (int i = 0; i < r->configs_count; i++)
        if (slice_equals_text(r->configs[i].name, name))
            return r->configs[i].value;
    return SLICE("");
}

static void metrics_add(struct instance *i, struct slice wanted)
{
    struct slice item;
    while (names_next(&wanted, &item)) {
        if (item.size == 0 || names_have(buffer_slice(&i->metrics), item))
            continue;
        if (i->metrics.size > 0)
            buffer_append(&i->metrics, ",", 1);
        buffer_append_slice(&i->metrics, item);
    }
}

static int32_t setting_interval(const struct image_resource *r)
{
    char text[16] = "";
    struct slice set = setting(r, "interval.ms");
    memcpy(text, set.data, MIN(set.size, sizeof(text) - 1));
    return set.size > 0 ? (int32_t)strtol(text, nullptr, 10) : INTERVAL_MS;
}

/* Combines all subscriptions that match this client. It gets all of their metrics and the shortest
 * interval. */
static void subscription_make(struct instance *i, const struct image_resources *rs,
                              const struct telemetry_client *client)
{
    i->interval_ms = INTERVAL_MS;
    buffer_clear(&i->metrics);
    bool all = false;
    for (int k = 0; rs != nullptr && k < rs->count; k++) {
        const struct image_resource *r = &rs->items[k];
        if (r->kind != RESOURCE_CLIENT_METRICS || !is_meant(setting(r, "match"), client))
            continue;
        struct slice wanted = setting(r, "metrics");
        metrics_add(i, wanted);
        all = all || names_have(wanted, SLICE("*"));
        i->interval_ms = MIN(i->interval_ms, setting_interval(r));
    }
    if (all) {
        buffer_clear(&i->metrics);
        buffer_append(&i->metrics, "*", 1);
    }
    uint32_t sum = crc32c((uint32_t)i->interval_ms, i->metrics.data, i->metrics.size);
    i->subscription = (int32_t)(sum ^ crc32c(NUMBERS_UNRELATED, i->id.bytes, sizeof(i->id.bytes)));
}

/* --- Instances (all functions need the lock) --- */

static void forget(struct telemetry *t, struct instance *i)
{
    t->kept_bytes -= i->labels.size + i->text.size;
    map_remove(&t->instances, MAP_KEY(i->id));
    instance_free(i);
}

static bool is_old(const struct instance *i, int64_t now_ms)
{
    int64_t silent_ms = now_ms - MAX(i->asked_ms, i->pushed_ms);
    return silent_ms > MAX((int64_t)FORGET_INTERVALS * i->interval_ms, (int64_t)FORGET_MS_MIN);
}

/* Removes the clients that have been silent for too long. If the list is full, the one that has
 * been silent for longest goes in any case. */
static void make_room(struct telemetry *t, int64_t now_ms)
{
    struct map_entry *entry;
    while ((entry = map_next(&t->instances, nullptr)) != nullptr &&
           (t->instances.count >= INSTANCES_MAX || is_old(entry->value, now_ms)))
        forget(t, entry->value);
}

static void labels_print(const struct telemetry_client *client, struct buffer *out)
{
    char id[UUID_TEXT_SIZE];
    uuid_to_text(client->instance, id);
    label_write(
        out, "client_id",
        slice_of(client->client_id.data, MIN(client->client_id.size, (size_t)CLIENT_ID_MAX)));
    buffer_append(out, ",", 1);
    label_write(out, "client_instance_id", slice_from_text(id));
    buffer_append(out, ",", 1);
    label_write(out, "client_software_name", client->software_name);
    buffer_append(out, ",", 1);
    label_write(out, "client_software_version", client->software_version);
    buffer_append(out, ",", 1);
    label_write(out, "client_source_address", client->address);
}

static struct instance *instance_get(struct telemetry *t, const struct image *img,
                                     const struct telemetry_client *client, int64_t now_ms)
{
    if (t->resources != img->resources) {
        image_resources_unref(t->resources);
        t->resources = image_resources_ref(img->resources);
        t->version++;
    }
    struct instance *i = map_remove(&t->instances, MAP_KEY(client->instance));
    if (i == nullptr) {
        make_room(t, now_ms);
        i = mem_zalloc(sizeof(*i));
        i->id = client->instance;
        i->version = -1;
        labels_print(client, &i->labels);
        t->kept_bytes += i->labels.size;
    }
    map_put(&t->instances, MAP_KEY(i->id), i);
    if (i->version == t->version)
        return i;
    int32_t before = i->subscription;
    i->version = t->version;
    subscription_make(i, t->resources, client);
    if (i->subscription != before) /* the client may ask and push at once */
        i->asked_ms = i->pushed_ms = 0;
    return i;
}

static bool is_early(int64_t last_ms, const struct instance *i, int64_t now_ms)
{
    return last_ms != 0 && now_ms - last_ms < i->interval_ms;
}

static enum error_code subscribe(struct instance *i, int64_t now_ms,
                                 struct telemetry_subscription *out, struct arena *arena)
{
    if (is_early(MAX(i->asked_ms, i->pushed_ms), i, now_ms) && !i->asks_again)
        return ERR_THROTTLING_QUOTA_EXCEEDED;
    struct slice rest = arena_copy(arena, buffer_slice(&i->metrics)), item;
    size_t most = 1;
    for (size_t k = 0; k < rest.size; k++)
        most += rest.data[k] == ',';
    *out =
        (struct telemetry_subscription){.number = i->subscription,
                                        .interval_ms = i->interval_ms,
                                        .metrics = arena_need(arena, sizeof(*out->metrics) * most)};
    while (rest.size > 0 && names_next(&rest, &item))
        out->metrics[out->metrics_count++] = item;
    i->asked_ms = now_ms;
    i->asks_again = i->terminating = false;
    return ERR_NONE;
}

enum error_code telemetry_subscribe(struct telemetry *t, const struct image *img,
                                    const struct telemetry_client *client, int64_t now_ms,
                                    struct telemetry_subscription *out, struct arena *arena)
{
    *out = (struct telemetry_subscription){0};
    mutex_lock(&t->lock);
    enum error_code err = subscribe(instance_get(t, img, client, now_ms), now_ms, out, arena);
    mutex_unlock(&t->lock);
    return err;
}

/* --- Pushed metrics --- */

static enum error_code push_check(struct instance *i, const struct telemetry_push *push,
                                  size_t bytes_max, int64_t now_ms)
{
    if (i->terminating)
        return ERR_INVALID_REQUEST;
    /* The first push after a request for the subscription may come at any time, because clients
     * spread their pushes over the interval. */
    if (i->asked_ms <= i->pushed_ms && is_early(i->pushed_ms, i, now_ms) && !push->terminating)
        return ERR_THROTTLING_QUOTA_EXCEEDED;
    i->pushed_ms = now_ms;
    i->asks_again = true;
    if (push->subscription != i->subscription)
        return ERR_UNKNOWN_SUBSCRIPTION_ID;
    if (codec_name(push->codec) == nullptr || push->codec < CODEC_NONE)
        return ERR_UNSUPPORTED_COMPRESSION_TYPE;
    i->asks_again = false;
    if (push->metrics.size > bytes_max)
        return ERR_TELEMETRY_TOO_LARGE;
    i->terminating = push->terminating;
    return ERR_NONE;
}

/* Decodes the metrics. This takes time, so it runs without the lock. */
static enum error_code push_read(const struct telemetry_push *push, struct slice labels,
                                 size_t bytes_max, struct buffer *text, int *numbers)
{
    struct buffer plain = {0};
    struct slice data = push->metrics;
    int rc = 0;
    *numbers = 0;
    if (push->codec != CODEC_NONE && data.size > 0) {
        rc = codec_decompress(push->codec, data, &plain, bytes_max);
        data = buffer_slice(&plain);
    }
    if (rc == 0)
        rc = otlp_to_text(data, labels, KEPT_BYTES_MAX, text, numbers);
    buffer_deinit(&plain);
    return rc == 0 ? ERR_NONE : ERR_INVALID_RECORD;
}

/* Needs the lock. Takes over the text. */
static void push_keep(struct telemetry *t, struct instance *i, struct payer payer,
                      struct buffer *text)
{
    t->kept_bytes -= i->text.size;
    buffer_deinit(&i->text);
    i->text = (struct buffer){0};
    charge_end(&i->charge);
    if (t->kept_bytes + text->size <= KEPT_ALL_MAX &&
        charge_set(&i->charge, payer, text->capacity)) {
        i->text = *text;
        *text = (struct buffer){0};
    }
    t->kept_bytes += i->text.size;
    i->pushes++;
}

enum error_code telemetry_push(struct telemetry *t, const struct image *img,
                               const struct telemetry_client *client,
                               const struct telemetry_push *push, int64_t now_ms)
{
    static const struct uuid ONE = {{[15] = 1}}; /* reserved, like zero */
    struct buffer text = {0}, labels = {0};
    int numbers;
    if (uuid_is_zero(client->instance) || uuid_equal(client->instance, ONE))
        return ERR_INVALID_REQUEST;
    mutex_lock(&t->lock);
    enum error_code err =
        push_check(instance_get(t, img, client, now_ms), push, t->push_bytes_max, now_ms);
    mutex_unlock(&t->lock);
    if (err == ERR_NONE) {
        labels_print(client, &labels);
        err = push_read(push, buffer_slice(&labels), t->push_bytes_max, &text, &numbers);
        buffer_deinit(&labels);
    }
    if (err != ERR_NONE) {
        buffer_deinit(&text);
        return err;
    }
    mutex_lock(&t->lock);
    struct instance *i = map_find(&t->instances, MAP_KEY(client->instance));
    bool first = i != nullptr && i->pushes == 0;
    if (i != nullptr && push->metrics.size > 0)
        push_keep(t, i, client->payer, &text);
    mutex_unlock(&t->lock);
    buffer_deinit(&text);
    if (first || push->terminating)
        LOG_INFO(push->terminating ? "a client sent its last metrics" : "a client sends metrics",
                 "client_id=" SLICE_FMT " address=" SLICE_FMT " numbers=%d",
                 SLICE_ARG(client->client_id), SLICE_ARG(client->address), numbers);
    return ERR_NONE;
}

struct telemetry_page {
    struct telemetry *from;
    size_t count, written;
    struct uuid ids[]; /* the map's order changes between two pieces */
};

struct telemetry_page *telemetry_page_new(struct telemetry *t)
{
    mutex_lock(&t->lock);
    struct telemetry_page *page =
        mem_zalloc(sizeof(*page) + t->instances.count * sizeof(*page->ids));
    page->from = t;
    MAP_FOR_EACH (entry, &t->instances)
        page->ids[page->count++] = ((const struct instance *)entry->value)->id;
    mutex_unlock(&t->lock);
    return page;
}

bool telemetry_page_write(struct telemetry_page *page, int64_t now_ms, size_t piece_bytes,
                          struct buffer *out)
{
    struct telemetry *t = page->from;
    mutex_lock(&t->lock);
    for (; page->written < page->count && out->size < piece_bytes; page->written++) {
        const struct instance *i = map_find(&t->instances, MAP_KEY(page->ids[page->written]));
        if (i == nullptr || is_old(i, now_ms) || i->terminating)
            continue;
        buffer_printf(out, "kafka_client_telemetry_pushes_total{" SLICE_FMT "} %lld\n",
                      SLICE_ARG(buffer_slice(&i->labels)), (long long)i->pushes);
        buffer_append_slice(out, buffer_slice(&i->text));
    }
    mutex_unlock(&t->lock);
    return page->written == page->count;
}
