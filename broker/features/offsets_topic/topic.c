/* See topic.h. */
#include "broker/features/offsets_topic/topic.h"

#include "coord/controller/own_topics.h"
#include "proto/base/utf8.h"

constexpr int REPLACEMENT = 0xfffd;

/* Everything can be written again from the metadata, so any replica may lead, also alone. */
static const char *const SETTINGS[][2] = {{"cleanup.policy", "compact"},
                                          {"min.insync.replicas", "1"},
                                          {"segment.bytes", "104857600"},
                                          {"unclean.leader.election.enable", "true"}};

bool offsets_topic_is_meant(struct slice name)
{
    return slice_compare(name, OFFSETS_TOPIC) == 0;
}

void offsets_topic_prepare(struct create_topic *c, struct arena *arena)
{
    struct image_config *all =
        arena_need(arena, sizeof(*all) * ((size_t)c->configs_count + ARRAY_COUNT(SETTINGS)));
    int32_t count = 0;
    FOR_EACH (given, c->configs, c->configs_count)
        all[count++] = *given;
    for (size_t i = 0; i < ARRAY_COUNT(SETTINGS); i++) {
        bool chosen = false;
        FOR_EACH (given, c->configs, c->configs_count)
            chosen = chosen || slice_equals_text(given->name, SETTINGS[i][0]);
        if (!chosen)
            all[count++] = (struct image_config){slice_from_text(SETTINGS[i][0]),
                                                 slice_from_text(SETTINGS[i][1])};
    }
    c->configs = all;
    c->configs_count = count;
    memcpy(&c->topic_id, OFFSETS_TOPIC_ID, strlen(OFFSETS_TOPIC_ID));
}

int16_t offsets_topic_replicas(const struct image *img)
{
    return (int16_t)MAX(1, MIN(img->brokers_count, OWN_TOPIC_REPLICAS));
}

static uint32_t character_take(struct slice *text)
{
    size_t size = utf8_size(text->data, text->size);
    uint32_t c = size == 0 ? REPLACEMENT : text->data[0] & (size == 1 ? 0x7fu : 0x7fu >> size);
    for (size_t i = 1; i < size; i++)
        c = c << 6 | (text->data[i] & 0x3fu);
    *text = slice_of(text->data + MAX(size, 1), text->size - MAX(size, 1));
    return c;
}

/* Java's String.hashCode(), which counts UTF-16 units. */
int32_t offsets_topic_partition(struct slice group, int32_t partitions)
{
    uint32_t hash = 0;
    while (group.size > 0) {
        uint32_t c = character_take(&group);
        if (c > 0xffff) {
            hash = 31 * hash + 0xd800 + ((c - 0x10000) >> 10);
            c = 0xdc00 + (c & 0x3ff);
        }
        hash = 31 * hash + c;
    }
    uint32_t size = hash >> 31 != 0 ? -hash & INT32_MAX : hash;
    return (int32_t)(size % (uint32_t)partitions);
}
