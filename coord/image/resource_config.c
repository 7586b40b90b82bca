/* Settings of groups and of client metrics: the tables, checking values, and finding the value in
 * force. */
#include "coord/image/resource_config.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "coord/image/topic_name.h"
#include "proto/handover.h"

constexpr int64_t DELAY_MAX_MS = 3650 * 86400000LL;

/* Where a broker setting gives the default, others give narrower limits. The broker checks them
 * when a value is set, and applies them when a value is used. */
const struct topic_config group_configs[] = {
    {"consumer.assignment.interval.ms", CONFIG_INT, "1000", "group.consumer.assignment.interval.ms",
     0, INT32_MAX, nullptr, "Shortest time between two assignments of the group.", false},
    {"consumer.assignor.offload.enable", CONFIG_BOOLEAN, "true",
     "group.consumer.assignor.offload.enable", 0, 0, nullptr, "No effect in Millrace.", false},
    {"consumer.heartbeat.interval.ms", CONFIG_INT, "5000", "group.consumer.heartbeat.interval.ms",
     1, INT32_MAX, nullptr, "Time between two heartbeats of a member.", false},
    {"consumer.session.timeout.ms", CONFIG_INT, "45000", "group.consumer.session.timeout.ms", 1,
     INT32_MAX, nullptr, "Time without a heartbeat after which a member is removed.", false},
    {"errors.deadletterqueue.copy.record.enable", CONFIG_BOOLEAN, "false", nullptr, 0, 0, nullptr,
     "Whether a share group's dead letters carry the whole record.", false},
    {"errors.deadletterqueue.topic.name", CONFIG_STRING, "", nullptr, 0, 0, nullptr,
     "Where a share group puts records that it could not process.", false},
    {"share.assignment.interval.ms", CONFIG_INT, "1000", "group.share.assignment.interval.ms", 0,
     INT32_MAX, nullptr, "Shortest time between two assignments of the share group.", false},
    {"share.assignment.wide", CONFIG_BOOLEAN, "true", nullptr, 0, 0, nullptr,
     "Whether each member of the share group gets all partitions, up to a limit.", true},
    {"share.assignor.offload.enable", CONFIG_BOOLEAN, "true", "group.share.assignor.offload.enable",
     0, 0, nullptr, "No effect in Millrace.", false},
    {"share.auto.offset.reset", CONFIG_STRING, "latest", nullptr, 0, 0, nullptr,
     "Where a share group begins: latest, earliest, or by_duration: and a duration.", false},
    {"share.delay.header", CONFIG_STRING, "", nullptr, 0, 0, nullptr,
     "A header that says when a record is due, in milliseconds since 1970.", true},
    {"share.delivery.count.limit", CONFIG_INT, "5", "group.share.delivery.count.limit", 2, 25,
     nullptr, "How often a share group delivers a record at most.", false},
    {"share.delivery.delay.ms", CONFIG_LONG, "0", nullptr, 0, DELAY_MAX_MS, nullptr,
     "How long after its timestamp a record is due.", true},
    {"share.handover.wait.ms", CONFIG_INT, "20000", nullptr, 0, HANDOVER_MEMBERS_MS_MAX, nullptr,
     "How long a planned change of leader waits for the share group's held records.", true},
    {"share.heartbeat.interval.ms", CONFIG_INT, "5000", "group.share.heartbeat.interval.ms", 1,
     INT32_MAX, nullptr, "Time between two heartbeats of a share group's member.", false},
    {"share.isolation.level", CONFIG_STRING, "read_uncommitted", nullptr, 0, 0,
     "read_uncommitted read_committed", "Which records a share group sees.", false},
    {"share.keep.unfinished", CONFIG_BOOLEAN, "false", nullptr, 0, 0, nullptr,
     "Whether retention and compaction stop at the share group's first unfinished record. If it "
     "is not set, retention.ms stops there in a group with delays.",
     true},
    {"share.offset.fetch.enable", CONFIG_BOOLEAN, "false", nullptr, 0, 0, nullptr,
     "Whether OffsetFetch answers the end minus the lag, for tools that know only consumer groups.",
     true},
    {"share.ordering", CONFIG_STRING, "none", nullptr, 0, 0, "none key",
     "With key, a record waits until the earlier ones with its key are finished.", true},
    {"share.partition.max.record.locks", CONFIG_INT, "2000",
     "group.share.partition.max.record.locks", 100, 10000, nullptr,
     "How many records of a partition a share group may hold.", false},
    {"share.paused", CONFIG_BOOLEAN, "false", nullptr, 0, 0, nullptr,
     "Whether the share group's members get no records.", true},
    {"share.record.lock.duration.ms", CONFIG_INT, "30000", "group.share.record.lock.duration.ms",
     1000, 3600000, nullptr, "How long a share group's member may hold a record.", false},
    {"share.renew.acknowledge.enable", CONFIG_BOOLEAN, "true", nullptr, 0, 0, nullptr,
     "Whether a share group's member may hold a record for longer.", false},
    {"share.retry.backoff.max.ms", CONFIG_INT, "300000", nullptr, 0, INT32_MAX, nullptr,
     "How long the wait before another delivery may grow.", true},
    {"share.retry.backoff.ms", CONFIG_INT, "0", nullptr, 0, INT32_MAX, nullptr,
     "The wait before a record's second delivery. It doubles with each further one.", true},
    {"share.session.timeout.ms", CONFIG_INT, "45000", "group.share.session.timeout.ms", 1,
     INT32_MAX, nullptr, "Time without a heartbeat after which a share group's member is removed.",
     false},
    {"streams.acceptable.recovery.lag", CONFIG_LONG, "10000",
     "group.streams.acceptable.recovery.lag", 0, INT64_MAX, nullptr,
     "The lag of a store up to which a streams group's member counts as caught up.", false},
    {"streams.assignment.interval.ms", CONFIG_INT, "1000", "group.streams.assignment.interval.ms",
     0, INT32_MAX, nullptr, "Shortest time between two assignments of the streams group.", false},
    {"streams.assignor.name", CONFIG_STRING, "sticky", nullptr, 0, 0, nullptr,
     "Assignor of a streams group's tasks.", false},
    {"streams.assignor.offload.enable", CONFIG_BOOLEAN, "true",
     "group.streams.assignor.offload.enable", 0, 0, nullptr, "No effect in Millrace.", false},
    {"streams.heartbeat.interval.ms", CONFIG_INT, "5000", "group.streams.heartbeat.interval.ms", 1,
     INT32_MAX, nullptr, "Time between two heartbeats of a streams group's member.", false},
    {"streams.initial.rebalance.delay.ms", CONFIG_INT, "3000",
     "group.streams.initial.rebalance.delay.ms", 0, INT32_MAX, nullptr,
     "How long a new streams group waits for more members.", false},
    {"streams.num.standby.replicas", CONFIG_INT, "0", "group.streams.num.standby.replicas", 0,
     INT32_MAX, nullptr, "Standby copies of a streams group's stores.", false},
    {"streams.num.warmup.replicas", CONFIG_INT, "2", "group.streams.num.warmup.replicas", 0,
     INT32_MAX, nullptr, "No effect: there are no warm-up tasks.", false},
    {"streams.rack.aware.assignment.tags", CONFIG_STRING, "", nullptr, 0, 0, nullptr,
     "Client tags over which a streams group spreads standby copies.", false},
    {"streams.session.timeout.ms", CONFIG_INT, "45000", "group.streams.session.timeout.ms", 1,
     INT32_MAX, nullptr,
     "Time without a heartbeat after which a streams group's member is removed.", false},
    {"streams.task.offset.interval.ms", CONFIG_INT, "60000",
     "group.streams.task.offset.interval.ms", 1, INT32_MAX, nullptr,
     "Time between two reports of how far a member's stores are.", false},
};
const int group_configs_count = (int)ARRAY_COUNT(group_configs);

const struct topic_config client_metrics_configs[] = {
    {"interval.ms", CONFIG_INT, "300000", nullptr, 100, 3600000, nullptr,
     "Time between two pushes of a client's metrics.", false},
    {"match", CONFIG_LIST, "", nullptr, 0, 0, nullptr,
     "Which clients the subscription is for: name=pattern, separated by commas.", false},
    {"metrics", CONFIG_LIST, "", nullptr, 0, 0, nullptr,
     "Prefixes of the metrics that are wanted; * for all.", false},
};
const int client_metrics_configs_count = (int)ARRAY_COUNT(client_metrics_configs);

static const struct topic_config *table_of(int8_t kind, int *count)
{
    *count = kind == RESOURCE_GROUP ? group_configs_count : client_metrics_configs_count;
    return kind == RESOURCE_GROUP ? group_configs : client_metrics_configs;
}

const struct topic_config *resource_config_find(int8_t kind, struct slice name)
{
    int count;
    const struct topic_config *table = table_of(kind, &count);
    for (int i = 0; i < count; i++) {
        if (slice_equals_text(name, table[i].name))
            return &table[i];
    }
    return nullptr;
}

static enum error_code unknown_name(int8_t kind, struct slice name, struct reason *reason)
{
    const char *what = kind == RESOURCE_GROUP ? "Unknown group config name"
                                              : "Unknown client metrics configuration";
    reason_set(reason, "%s: %.*s", what, (int)MIN(name.size, 100), (const char *)name.data);
    return kind == RESOURCE_GROUP ? ERR_INVALID_CONFIG : ERR_INVALID_REQUEST;
}

static bool is_number(struct slice value)
{
    size_t signs = value.size > 0 && (value.data[0] == '-' || value.data[0] == '+');
    for (size_t i = signs; i < value.size; i++)
        if (value.data[i] < '0' || value.data[i] > '9')
            return false;
    return value.size > signs;
}

/* Reads ISO 8601's PnDTnHnMn.nS, in any letter case. Returns -1 for anything else. */
static int64_t duration_ms(const char *text)
{
    static const char UNITS[] = "DHMS";
    static const double UNIT_MS[] = {86400000, 3600000, 60000, 1000};
    double ms = 0;
    size_t next = 0;
    bool time = false;
    if (toupper((unsigned char)*text++) != 'P')
        return -1;
    do {
        if (!time && toupper((unsigned char)*text) == 'T')
            time = true, text++;
        size_t digits = strspn(text, "0123456789"), size = digits;
        if (text[size] == '.')
            size += 1 + strspn(text + size + 1, "0123456789");
        const char *unit = memchr(UNITS + next, toupper((unsigned char)text[size]), 4 - next);
        if (digits == 0 || unit == nullptr || (*unit != 'D') != time ||
            (size > digits && *unit != 'S'))
            return -1;
        ms += strtod(text, nullptr) * UNIT_MS[unit - UNITS];
        next = (size_t)(unit - UNITS) + 1;
        text += size + 1;
    } while (*text != '\0');
    return (int64_t)MIN(ms, 1e18);
}

int64_t share_reset_duration_ms(struct slice value)
{
    static const char PREFIX[] = "by_duration:";
    char text[80] = "";
    if (value.size == 0 || value.size >= sizeof(text) ||
        memchr(value.data, 0, value.size) != nullptr)
        return -1;
    memcpy(text, value.data, value.size);
    return strncmp(text, PREFIX, strlen(PREFIX)) == 0 ? duration_ms(text + strlen(PREFIX)) : -1;
}

/* Returns what a text of a share group has to be, or NULL if it is so. */
static const char *text_right(const char *name, struct slice value)
{
    if (strcmp(name, "share.auto.offset.reset") == 0 && !slice_equals_text(value, "latest") &&
        !slice_equals_text(value, "earliest") && share_reset_duration_ms(value) < 0)
        return "it has to be latest, earliest, or by_duration:PT1H or another duration";
    if (strcmp(name, "errors.deadletterqueue.topic.name") == 0 && value.size > 0 &&
        (!topic_name_valid(value) || (value.size >= 2 && memcmp(value.data, "__", 2) == 0)))
        return "it has to be the name of a topic, and must not begin with __";
    return nullptr;
}

enum error_code resource_config_check(int8_t kind, struct slice name, struct slice value,
                                      struct reason *reason)
{
    if (kind != RESOURCE_GROUP && kind != RESOURCE_CLIENT_METRICS)
        return ERR_NONE;
    const struct topic_config *config = resource_config_find(kind, name);
    if (config == nullptr)
        return unknown_name(kind, name, reason);
    const char *right = text_right(config->name, value);
    if (right != nullptr)
        return reason_refuse(
            reason, ERR_INVALID_CONFIG, "Invalid value %.*s for configuration %s: %s",
            (int)MIN(value.size, 40), (const char *)value.data, config->name, right);
    enum error_code err = topic_config_check(config, value, reason);
    /* A number outside of its limits is an invalid request here. */
    return err != ERR_NONE && kind == RESOURCE_CLIENT_METRICS && is_number(value)
               ? ERR_INVALID_REQUEST
               : err;
}

int resource_config_layers(const struct image *img, int8_t kind, struct slice resource,
                           const struct topic_config *config, const struct config_node *node,
                           struct topic_config_layer layers[TOPIC_CONFIG_LAYERS_MAX])
{
    struct slice own = image_resource_config(img, kind, resource, slice_from_text(config->name));
    if (slice_is_null(own))
        return topic_config_layers(img, nullptr, config, node, layers);
    layers[0] = (struct topic_config_layer){
        .name = config->name,
        .name_size = strlen(config->name),
        .value = own,
        .source = kind == RESOURCE_GROUP ? CONFIG_SOURCE_GROUP : CONFIG_SOURCE_CLIENT_METRICS};
    struct topic_config_layer others[TOPIC_CONFIG_LAYERS_MAX];
    int count =
        MIN(topic_config_layers(img, nullptr, config, node, others), TOPIC_CONFIG_LAYERS_MAX - 1);
    for (int i = 0; i < count; i++) {
        layers[i + 1] = others[i];
        if (others[i].value.data == (const uint8_t *)others[i].text)
            layers[i + 1].value = slice_of(layers[i + 1].text, others[i].value.size);
    }
    return count + 1;
}

int64_t group_config_number(const struct image *img, struct slice group, const char *name,
                            const struct config_node *node)
{
    const struct topic_config *config = resource_config_find(RESOURCE_GROUP, slice_from_text(name));
    CHECK(config != nullptr);
    struct topic_config_layer layers[TOPIC_CONFIG_LAYERS_MAX];
    int count = resource_config_layers(img, RESOURCE_GROUP, group, config, node, layers);
    struct reason reason;
    int i = 0;
    while (i < count - 1 && topic_config_check(config, layers[i].value, &reason) != ERR_NONE)
        i++;
    struct slice value = layers[i].value;
    if (config->type == CONFIG_BOOLEAN)
        return topic_config_is_true(value);
    char text[32] = "";
    memcpy(text, value.data, MIN(value.size, sizeof(text) - 1));
    return strtoll(text, nullptr, 10);
}
