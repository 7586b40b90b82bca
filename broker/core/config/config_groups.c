/* Checks the settings of groups, of a broker and of one group. */
#include "broker/core/config/config_groups.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/core/config/config_internal.h"
#include "broker/core/config/topic_settings.h"
#include "coord/image/resource_config.h"
#include "coord/metadata/command.h"

/* A group's setting, the broker's key that groups without their own setting use, and the broker's
 * limits. CONFIG_COUNT stands for no limit. */
struct config_bounded {
    const char *name;
    enum config_key key, min, max;
};

static const struct config_bounded BOUNDED[] = {
    {"consumer.session.timeout.ms", CONFIG_CONSUMER_SESSION_MS, CONFIG_CONSUMER_SESSION_MIN_MS,
     CONFIG_CONSUMER_SESSION_MAX_MS},
    {"consumer.heartbeat.interval.ms", CONFIG_CONSUMER_HEARTBEAT_MS,
     CONFIG_CONSUMER_HEARTBEAT_MIN_MS, CONFIG_CONSUMER_HEARTBEAT_MAX_MS},
    {"consumer.assignment.interval.ms", CONFIG_CONSUMER_ASSIGNMENT_MS,
     CONFIG_CONSUMER_ASSIGNMENT_MIN_MS, CONFIG_CONSUMER_ASSIGNMENT_MAX_MS},
    {"share.session.timeout.ms", CONFIG_SHARE_SESSION_MS, CONFIG_SHARE_SESSION_MIN_MS,
     CONFIG_SHARE_SESSION_MAX_MS},
    {"share.heartbeat.interval.ms", CONFIG_SHARE_HEARTBEAT_MS, CONFIG_SHARE_HEARTBEAT_MIN_MS,
     CONFIG_SHARE_HEARTBEAT_MAX_MS},
    {"share.assignment.interval.ms", CONFIG_SHARE_ASSIGNMENT_MS, CONFIG_SHARE_ASSIGNMENT_MIN_MS,
     CONFIG_SHARE_ASSIGNMENT_MAX_MS},
    {"share.record.lock.duration.ms", CONFIG_SHARE_LOCK_MS, CONFIG_SHARE_LOCK_MIN_MS,
     CONFIG_SHARE_LOCK_MAX_MS},
    {"share.delivery.count.limit", CONFIG_SHARE_DELIVERIES, CONFIG_SHARE_DELIVERIES_MIN,
     CONFIG_SHARE_DELIVERIES_MAX},
    {"share.partition.max.record.locks", CONFIG_SHARE_LOCKS, CONFIG_SHARE_LOCKS_MIN,
     CONFIG_SHARE_LOCKS_MAX},
    {"streams.session.timeout.ms", CONFIG_STREAMS_SESSION_MS, CONFIG_STREAMS_SESSION_MIN_MS,
     CONFIG_STREAMS_SESSION_MAX_MS},
    {"streams.heartbeat.interval.ms", CONFIG_STREAMS_HEARTBEAT_MS, CONFIG_STREAMS_HEARTBEAT_MIN_MS,
     CONFIG_STREAMS_HEARTBEAT_MAX_MS},
    {"streams.assignment.interval.ms", CONFIG_STREAMS_ASSIGNMENT_MS,
     CONFIG_STREAMS_ASSIGNMENT_MIN_MS, CONFIG_STREAMS_ASSIGNMENT_MAX_MS},
    {"streams.num.standby.replicas", CONFIG_STREAMS_STANDBYS, CONFIG_COUNT,
     CONFIG_STREAMS_STANDBYS_MAX},
    {"streams.num.warmup.replicas", CONFIG_STREAMS_WARMUPS, CONFIG_COUNT,
     CONFIG_STREAMS_WARMUPS_MAX},
    {"streams.task.offset.interval.ms", CONFIG_STREAMS_OFFSETS_MS, CONFIG_STREAMS_OFFSETS_MIN_MS,
     CONFIG_COUNT},
};

/* A heartbeat interval, and the session timeout that it must be below. */
static const enum config_key BEATS[][2] = {
    {CONFIG_CONSUMER_HEARTBEAT_MS, CONFIG_CONSUMER_SESSION_MS},
    {CONFIG_SHARE_HEARTBEAT_MS, CONFIG_SHARE_SESSION_MS},
    {CONFIG_STREAMS_HEARTBEAT_MS, CONFIG_STREAMS_SESSION_MS},
};

static const struct config_bounded *bounded_find(struct slice name)
{
    FOR_EACH (b, BOUNDED, ARRAY_COUNT(BOUNDED))
        if (slice_equals_text(name, b->name))
            return b;
    return nullptr;
}

static int64_t within(const struct config *c, const struct config_bounded *b, int64_t value)
{
    int64_t min = b->min != CONFIG_COUNT ? config_number(c, b->min) : INT64_MIN;
    int64_t max = b->max != CONFIG_COUNT ? config_number(c, b->max) : INT64_MAX;
    return MIN(MAX(value, min), max);
}

/* A minimum above its maximum lets nothing fit. */
static bool fits(const struct config *c, const struct config_bounded *b, int64_t value)
{
    return (b->min == CONFIG_COUNT || value >= config_number(c, b->min)) &&
           (b->max == CONFIG_COUNT || value <= config_number(c, b->max));
}

bool config_group_default_fits(const struct config *c, enum config_key key, int64_t value)
{
    FOR_EACH (b, BOUNDED, ARRAY_COUNT(BOUNDED))
        if (b->key == key)
            return fits(c, b, value);
    return true;
}

int config_check_groups(const struct config *c)
{
    FOR_EACH (b, BOUNDED, ARRAY_COUNT(BOUNDED)) {
        int64_t value = config_number(c, b->key);
        if (fits(c, b, value))
            continue;
        bool is_low = b->min != CONFIG_COUNT && value < config_number(c, b->min);
        enum config_key limit = is_low ? b->min : b->max;
        char right[128];
        snprintf(right, sizeof(right), "at %s %lld, which %s sets", is_low ? "least" : "most",
                 (long long)config_number(c, limit), config_name(limit));
        return config_refuse(c, b->key, right);
    }
    for (size_t i = 0; i < ARRAY_COUNT(BEATS); i++) {
        char right[64];
        snprintf(right, sizeof(right), "less than %s", config_name(BEATS[i][1]));
        if (config_number(c, BEATS[i][0]) >= config_number(c, BEATS[i][1]))
            return config_refuse(c, BEATS[i][0], right);
    }
    return 0;
}

static int64_t number_of(struct slice value)
{
    char text[24] = "";
    if (value.size > 0)
        memcpy(text, value.data, MIN(value.size, sizeof(text) - 1));
    return strtoll(text, nullptr, 10);
}

static enum error_code check_value(const struct config *c, struct slice name, struct slice value,
                                   struct reason *reason)
{
    const struct config_bounded *b = bounded_find(name);
    if (slice_equals_text(name, "streams.assignor.name") && !slice_equals_text(value, "sticky"))
        return reason_refuse(reason, ERR_INVALID_CONFIG,
                             "streams.assignor.name must be sticky, which is the only assignor");
    int64_t number = number_of(value);
    if (b == nullptr || fits(c, b, number))
        return ERR_NONE;
    bool small = b->min != CONFIG_COUNT && number < config_number(c, b->min);
    return reason_refuse(reason, ERR_INVALID_CONFIG, "%s must be %s than or equal to %s", b->name,
                         small ? "greater" : "less", config_name(small ? b->min : b->max));
}

/* The value that is in force after the change. Sets *named if the change has this setting. */
static int64_t number_after(const struct config *c, const struct image *img,
                            const struct alter_resource *change, const char *name, bool *named)
{
    bool kept = !change->replace_all;
    FOR_EACH (op, change->ops, change->ops_count)
        if (slice_equals_text(op->name, name)) {
            *named = true;
            kept = false;
            if (op->operation == CONFIG_SET)
                return number_of(op->value);
        }
    return config_group_number(c, img, kept ? change->name : SLICE(""), name);
}

enum error_code config_check_group(const struct config *c, const struct image *img,
                                   const struct alter_resource *change, struct reason *reason)
{
    /* Released versions allow any pair for consumer groups. */
    static const char *const PAIRS[][2] = {
        {"share.session.timeout.ms", "share.heartbeat.interval.ms"},
        {"streams.session.timeout.ms", "streams.heartbeat.interval.ms"}};
    FOR_EACH (op, change->ops, change->ops_count)
        if (op->operation == CONFIG_SET && check_value(c, op->name, op->value, reason) != ERR_NONE)
            return ERR_INVALID_CONFIG;
    for (size_t i = 0; i < ARRAY_COUNT(PAIRS); i++) {
        bool named = false;
        int64_t session_ms = number_after(c, img, change, PAIRS[i][0], &named);
        if (session_ms <= number_after(c, img, change, PAIRS[i][1], &named) && named)
            return reason_refuse(reason, ERR_INVALID_CONFIG, "%s must be greater than %s",
                                 PAIRS[i][0], PAIRS[i][1]);
    }
    return ERR_NONE;
}

int64_t config_group_number(const struct config *c, const struct image *img, struct slice group,
                            const char *name)
{
    const struct config_bounded *b = bounded_find(slice_from_text(name));
    struct config_node node = topic_config_node(c);
    int64_t value = group_config_number(img, group, name, &node);
    return b != nullptr ? within(c, b, value) : value;
}
