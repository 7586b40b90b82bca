/* Checks the settings of the consumer protocol, of a broker and of a group. */
#include "broker/config/config_groups.h"

#include <stdio.h>
#include <stdlib.h>

#include "coord/image/topic_config.h"

static const struct config_bounded BOUNDED[] = {
    {"consumer.session.timeout.ms", CONFIG_CONSUMER_SESSION_MS, CONFIG_CONSUMER_SESSION_MIN_MS,
     CONFIG_CONSUMER_SESSION_MAX_MS},
    {"consumer.heartbeat.interval.ms", CONFIG_CONSUMER_HEARTBEAT_MS,
     CONFIG_CONSUMER_HEARTBEAT_MIN_MS, CONFIG_CONSUMER_HEARTBEAT_MAX_MS},
    {"consumer.assignment.interval.ms", CONFIG_CONSUMER_ASSIGNMENT_MS,
     CONFIG_CONSUMER_ASSIGNMENT_MIN_MS, CONFIG_CONSUMER_ASSIGNMENT_MAX_MS},
};

const struct config_bounded *config_bounded_find(struct slice name)
{
    for (size_t i = 0; i < ARRAY_COUNT(BOUNDED); i++)
        if (slice_equals_text(name, BOUNDED[i].name))
            return &BOUNDED[i];
    return NULL;
}

int config_check_groups(const struct config *c)
{
    for (size_t i = 0; i < ARRAY_COUNT(BOUNDED); i++) {
        const struct config_bounded *b = &BOUNDED[i];
        int64_t value = config_number(c, b->key);
        if (value < config_number(c, b->min) || value > config_number(c, b->max))
            return config_refuse(c, b->key,
                                 "between the minimum and the maximum that other keys set");
    }
    int64_t heartbeat_ms = config_number(c, CONFIG_CONSUMER_HEARTBEAT_MS);
    if (heartbeat_ms >= config_number(c, CONFIG_CONSUMER_SESSION_MS))
        return config_refuse(c, CONFIG_CONSUMER_HEARTBEAT_MS,
                             "less than group.consumer.session.timeout.ms");
    return 0;
}

enum error_code config_check_group(const struct config *c, struct slice name, struct slice value,
                                   char reason[200])
{
    const struct config_bounded *b = config_bounded_find(name);
    char text[24] = "";
    if (b == NULL || slice_is_null(value))
        return ERR_NONE;
    memcpy(text, value.data, MIN(value.size, sizeof(text) - 1));
    int64_t number = strtoll(text, NULL, 10);
    bool small = number < config_number(c, b->min);
    if (!small && number <= config_number(c, b->max))
        return ERR_NONE;
    snprintf(reason, 200, "%s must be %s than or equal to %s", b->name, small ? "greater" : "less",
             config_name(small ? b->min : b->max));
    return ERR_INVALID_CONFIG;
}
