/* Reads and checks the topic settings for validation. */
#include "broker/features/validation/settings.h"

#include "coord/image/topic_config.h"
#include "proto/base/vec.h"

static const struct {
    const char *id, *content, *strategy;
} NAMES[PARTS] = {
    {"confluent.key.schema.validation", "key.schema.content.validation",
     "confluent.key.subject.name.strategy"},
    {"confluent.value.schema.validation", "value.schema.content.validation",
     "confluent.value.subject.name.strategy"},
};

static struct slice setting(const struct image_topic *topic, const char *name)
{
    return image_topic_config(topic, slice_from_text(name));
}

static bool contains(struct slice text, const char *word)
{
    return text.size > 0 && memmem(text.data, text.size, word, strlen(word)) != nullptr;
}

static struct slice context_of(const struct image_topic *topic)
{
    struct slice name = setting(topic, "confluent.schema.validation.context.name");
    if (name.size == 0 || slice_equals_text(name, "default"))
        return SLICE("");
    return name.data[0] == '.' ? slice_of(name.data + 1, name.size - 1) : name;
}

struct validation_settings validation_settings_of(const struct image_topic *topic,
                                                  enum validated_part part)
{
    struct slice strategy = setting(topic, NAMES[part].strategy);
    bool checks_content = topic_config_is_true(setting(topic, NAMES[part].content));
    return (struct validation_settings){
        .checks_id = checks_content || topic_config_is_true(setting(topic, NAMES[part].id)),
        .checks_content = checks_content,
        .by_topic = slice_is_null(strategy) || contains(strategy, "Topic"),
        .by_record = contains(strategy, "Record"),
        .context = context_of(topic),
    };
}

bool validation_is_switch(struct slice name, struct slice value)
{
    FOR_EACH (names, NAMES, PARTS)
        if (slice_equals_text(name, names->id) || slice_equals_text(name, names->content))
            return topic_config_is_true(value);
    return false;
}
