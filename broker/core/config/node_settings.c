/* Settings of a node that can be changed in the metadata. */
#include "broker/core/config/node_settings.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/config/address_overrides.h"
#include "broker/core/config/config_foreign.h"
#include "broker/core/config/config_groups.h"
#include "coord/image/image_resources.h"

static const enum config_key DYNAMIC[] = {
    CONFIG_CORDONED_LOG_DIRS, /* cordons.h */
    CONFIG_CONNECTIONS_MAX,
    CONFIG_CONNECTION_RATE, /* server.c */
    CONFIG_CONNECTIONS_PER_IP,
    CONFIG_CONNECTIONS_PER_IP_OVERRIDES, /* address_limits.h */
    CONFIG_NETWORK_THREADS,              /* net.h */
    CONFIG_REPLICA_FETCHERS,             /* fetchers.h */
    CONFIG_RECOVERY_THREADS,             /* node.c */
    CONFIG_CLEANER_BACKOFF_MS,
    CONFIG_CLEANER_THREADS,
    CONFIG_CLEANER_BUFFER,
    CONFIG_CLEANER_RATE, /* cleaner.h */
    CONFIG_MOVES_RATE,
    CONFIG_REPLICA_MOVE_RATE, /* replica_throttle.h */
    CONFIG_TIER_COPY_RATE,
    CONFIG_TIER_FETCH_RATE, /* tiers.c */
    CONFIG_TIER_FETCH_WAIT_MS,
    CONFIG_TIER_LIST_WAIT_MS,
    CONFIG_PRODUCER_EXPIRATION_MS, /* topic_settings.h */
    CONFIG_DELETED_RETENTION_MS,   /* features/undelete */
    CONFIG_CONSUMER_ASSIGNMENT_MS,
    CONFIG_SHARE_ASSIGNMENT_MS,
    CONFIG_STREAMS_ASSIGNMENT_MS, /* config_groups.h */
    CONFIG_LETTERS_PREFIX,
    CONFIG_LETTERS_CREATE, /* share_settings.h */
};

/* Kafka changes these to at most twice and at least half the current value in one step. */
static const char *const THREADS[] = {"background.threads",   "log.cleaner.threads",
                                      "num.io.threads",       "num.network.threads",
                                      "num.replica.fetchers", "num.recovery.threads.per.data.dir"};

/* Returns CONFIG_COUNT if the setting is not dynamic. */
static enum config_key dynamic_find(struct slice name)
{
    FOR_EACH (key, DYNAMIC, ARRAY_COUNT(DYNAMIC))
        if (slice_equals_text(name, config_name(*key)))
            return *key;
    return CONFIG_COUNT;
}

bool node_setting_is_dynamic(struct slice name)
{
    return dynamic_find(name) != CONFIG_COUNT || config_foreign_find(name) != nullptr;
}

/* --- Current values --- */

static int parse(enum config_key key, struct slice value, int64_t *number)
{
    char text[32];
    if (slice_is_null(value) || value.size >= sizeof(text))
        return -EINVAL;
    snprintf(text, sizeof(text), SLICE_FMT, SLICE_ARG(value));
    return config_parse_number(key, text, number);
}

/* This broker's own value and the cluster-wide default. A null slice means that it is not set. */
struct layers {
    struct slice own, everywhere;
};

static struct layers layers_of(const struct config *c, const struct image *img, struct slice name)
{
    int32_t node_id = (int32_t)config_number(c, CONFIG_NODE_ID);
    if (img == nullptr)
        return (struct layers){SLICE_NULL, SLICE_NULL};
    return (struct layers){image_broker_config(img, node_id, name),
                           image_cluster_config(img, name)};
}

static int64_t number_of(const struct config *c, struct layers l, enum config_key key)
{
    int64_t number;
    if (parse(key, l.own, &number) == 0 || parse(key, l.everywhere, &number) == 0)
        return config_bounded(key, number);
    return config_number(c, key);
}

int64_t node_setting_number(const struct config *c, const struct image *img, enum config_key key)
{
    return number_of(c, layers_of(c, img, slice_from_text(config_name(key))), key);
}

struct slice node_setting_text(const struct config *c, const struct image *img, enum config_key key)
{
    struct layers l = layers_of(c, img, slice_from_text(config_name(key)));
    struct slice value = slice_is_null(l.own) ? l.everywhere : l.own;
    return slice_is_null(value) ? slice_from_text(config_text(c, key)) : value;
}

static int threads_or_processors(const struct config *c, int64_t threads)
{
    return threads > 0 ? (int)threads : c->processors;
}

int node_network_threads(const struct config *c, const struct image *img)
{
    return threads_or_processors(c, node_setting_number(c, img, CONFIG_NETWORK_THREADS));
}

/* --- Changes --- */

static enum error_code refuse(struct reason *reason, struct slice name, struct slice value,
                              const char *right)
{
    return reason_refuse(reason, ERR_INVALID_REQUEST,
                         "Invalid value %.*s for configuration %.*s: %s", (int)MIN(value.size, 40),
                         (const char *)value.data, (int)MIN(name.size, 60), (const char *)name.data,
                         right);
}

static int64_t threads_of(const struct config *c, struct layers l, struct slice name)
{
    const struct topic_config *foreign = config_foreign_find(name);
    if (dynamic_find(name) == CONFIG_REPLICA_FETCHERS) /* the steps begin at Kafka's default */
        return MAX(number_of(c, l, CONFIG_REPLICA_FETCHERS), (int64_t)1);
    if (foreign == nullptr)
        return threads_or_processors(c, number_of(c, l, dynamic_find(name)));
    struct slice value = !slice_is_null(l.own) ? l.own : l.everywhere;
    char text[24] = "";
    memcpy(text, value.data, slice_is_null(value) ? 0 : MIN(value.size, sizeof(text) - 1));
    return strtoll(text[0] != '\0' ? text : foreign->default_value, nullptr, 10);
}

static enum error_code check_threads(const struct config *c, const struct image *img,
                                     bool everywhere, const struct command_config_op *op,
                                     struct reason *reason)
{
    struct layers l = layers_of(c, img, op->name);
    int64_t before = threads_of(c, l, op->name);
    *(everywhere ? &l.everywhere : &l.own) = op->operation == CONFIG_SET ? op->value : SLICE_NULL;
    int64_t after = threads_of(c, l, op->name);
    if (after >= before / 2 && after <= before * 2)
        return ERR_NONE;
    return refuse(reason, op->name, op->value,
                  "it has to be between half and double the current value");
}

static bool is_zero(struct slice value)
{
    char text[32];
    snprintf(text, sizeof(text), "%.*s", (int)MIN(value.size, sizeof(text) - 1),
             (const char *)value.data);
    return strtoll(text, nullptr, 10) == 0;
}

/* Returns why a value is refused at run time, or NULL. Kafka refuses some values there that its
 * file may have. */
static const char *not_now(const struct config *c, const struct image *img, enum config_key key,
                           struct slice value)
{
    int64_t number = 0;
    if (key == CONFIG_CONNECTIONS_PER_IP_OVERRIDES)
        return address_overrides_valid(value) ? nullptr : "it has to be a list of address:count";
    if (key == CONFIG_CORDONED_LOG_DIRS)
        return nullptr; /* cordons_check_change() checks it */
    if (key == CONFIG_LETTERS_PREFIX)
        return nullptr;
    if (parse(key, value, &number) != 0)
        return key == CONFIG_LETTERS_CREATE
                   ? "it has to be true or false"
                   : "it has to be a number within the limits of this setting";
    if ((key == CONFIG_NETWORK_THREADS || key == CONFIG_REPLICA_FETCHERS) && number == 0)
        return "it has to be at least 1";
    if (key == CONFIG_CONNECTIONS_PER_IP && number == 0 &&
        node_setting_text(c, img, CONFIG_CONNECTIONS_PER_IP_OVERRIDES).size == 0)
        return "it can be 0 only where max.connections.per.ip.overrides is set";
    if (!config_group_default_fits(c, key, number))
        return "it has to be between the minimum and the maximum that other keys set";
    return nullptr;
}

enum error_code node_setting_check(const struct config *c, const struct image *img, bool everywhere,
                                   const struct command_config_op *op, struct reason *reason)
{
    enum config_key key = dynamic_find(op->name);
    const struct topic_config *foreign = config_foreign_find(op->name);
    if (op->operation == CONFIG_SET) {
        if (foreign != nullptr && topic_config_check(foreign, op->value, reason) != ERR_NONE)
            return ERR_INVALID_REQUEST;
        const char *right = key != CONFIG_COUNT ? not_now(c, img, key, op->value) : nullptr;
        if (right != nullptr)
            return refuse(reason, op->name, op->value, right);
        if (slice_equals_text(op->name, config_name(CONFIG_RETENTION_MS)) && is_zero(op->value))
            return refuse(reason, op->name, op->value, "it has to be -1, or at least 1");
    }
    FOR_EACH (threads, THREADS, ARRAY_COUNT(THREADS))
        if (slice_equals_text(op->name, *threads))
            return check_threads(c, img, everywhere, op, reason);
    return ERR_NONE;
}
