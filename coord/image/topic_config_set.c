/* Settings of one topic that do not go together. */
#include "coord/image/topic_config_set.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coord/image/image_internal.h"
#include "proto/base/vec.h"

#define LAG_MIN "min.compaction.lag.ms"
#define LAG_MAX "max.compaction.lag.ms"

bool topic_config_in_set(struct slice name)
{
    return slice_equals_text(name, LAG_MIN) || slice_equals_text(name, LAG_MAX);
}

static void text_of(const struct image_config *configs, int count, const char *name, char text[32])
{
    text[0] = '\0';
    FOR_EACH (config, configs, count)
        if (slice_equals_text(config->name, name))
            snprintf(text, 32, SLICE_FMT, SLICE_ARG(config->value));
}

enum error_code topic_config_check_set(const struct image_config *configs, int count,
                                       struct reason *reason)
{
    char least[32], most[32];
    text_of(configs, count, LAG_MIN, least);
    text_of(configs, count, LAG_MAX, most);
    if (least[0] != '\0' && most[0] != '\0' &&
        strtoll(least, nullptr, 10) > strtoll(most, nullptr, 10))
        return reason_refuse(reason, ERR_INVALID_CONFIG,
                             LAG_MIN " (%s) is larger than " LAG_MAX " (%s)", least, most);
    return ERR_NONE;
}

struct image_config *topic_config_set_new(const struct image_config *configs, int *count)
{
    struct image_config *sorted = nullptr;
    int given = *count;
    *count = 0;
    FOR_EACH (config, configs, given)
        configs_put(&sorted, count, config->name, config->value);
    return sorted;
}

void topic_config_set_free(struct image_config *configs, int count)
{
    configs_free(configs, count);
}
