/* What a topic's settings ask of its keys and values. */
#pragma once

#include "coord/image/image.h"

enum validated_part { PART_KEY, PART_VALUE, PARTS };

struct validation_settings {
    bool checks_id, checks_content;
    bool by_topic, by_record; /* what the subject is named after */
    struct slice context;     /* without its dot; empty for the default one */
};

struct validation_settings validation_settings_of(const struct image_topic *topic,
                                                  enum validated_part part);

/* Whether this setting switches a check on. */
bool validation_is_switch(struct slice name, struct slice value);

/* `topic` may be NULL. */
static inline bool validation_is_on(const struct image_topic *topic)
{
    for (int i = 0; topic != nullptr && i < topic->configs_count; i++)
        if (topic->configs[i].value.size == strlen("true") &&
            validation_is_switch(topic->configs[i].name, topic->configs[i].value))
            return true;
    return false;
}
