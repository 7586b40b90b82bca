/* See letters_target.h. */
#include "broker/features/queues/dead_letters/letters_target.h"

#include <stdio.h>

#include "broker/core/cluster/gathering.h"
#include "broker/core/config/share_settings.h"
#include "broker/core/config/topic_settings.h"
#include "broker/core/requests/config_letters.h"
#include "coord/image/topic_rules.h"
#include "coord/metadata/metadata.h"

#define PREFIX "errors.deadletterqueue.topic.name.prefix"
#define ENABLE "errors.deadletterqueue.group.enable"

static struct create_topic creation(const struct config *c, const struct image *img,
                                    struct slice topic, struct uuid id,
                                    struct image_config *setting)
{
    *setting = (struct image_config){SLICE(ENABLE), SLICE("true")};
    return (struct create_topic){.name = topic,
                                 .topic_id = id,
                                 .partitions = (int32_t)config_number(c, CONFIG_NUM_PARTITIONS),
                                 .replication_factor = gathering_replicas(c, gathering_takers(img)),
                                 .configs = setting,
                                 .configs_count = 1};
}

void letters_topic_create(const struct config *c, const struct image *img, struct slice topic,
                          struct uuid id, struct buffer *command)
{
    struct image_config setting;
    struct create_topic create = creation(c, img, topic, id, &setting);
    command_encode_create_topic(command, &create);
}

#define WAIT(out, format, ...)                                                                     \
    snprintf((out)->reason, sizeof((out)->reason), "The topic " SLICE_FMT " " format ".",          \
             SLICE_ARG((out)->topic), __VA_ARGS__)

static void missing(const struct config *c, const struct image *img, bool create,
                    struct letters_target *out)
{
    struct image_config setting;
    struct create_topic command = creation(c, img, out->topic, (struct uuid){{1}}, &setting);
    struct reason refusal = {};
    if (!create) {
        WAIT(out, "does not exist. Create it with %s=true", ENABLE);
    } else if (metadata_check_create_topic(img, &command, &refusal) != ERR_NONE) {
        WAIT(out, "cannot be created: %s", refusal.text);
    } else {
        WAIT(out, "is %s", "being created");
        out->way = LETTERS_CREATE;
    }
}

static void existing(const struct config *c, const struct image *img, const struct image_topic *t,
                     int32_t source_partition, struct letters_target *out)
{
    struct partition_config config;
    struct slice rule = SLICE("");
    out->topic_id = t->id;
    out->partition = source_partition % t->partitions_count;
    out->leader = image_find_broker(img, t->partitions[out->partition].leader);
    if (topic_config_number(img, t, ENABLE, nullptr) == 0) {
        WAIT(out, "takes no dead letters. Set %s=true on it", ENABLE);
    } else if (topic_allows(topic_kind_of(t), TOPIC_TAKE_DEAD_LETTERS, &rule) != ERR_NONE) {
        WAIT(out, SLICE_FMT, SLICE_ARG(rule));
    } else if (out->leader == nullptr) {
        WAIT(out, "has no leader for its partition %d", out->partition);
    } else {
        topic_partition_config(c, img, t, &config);
        out->bytes_max = config.rules.message_bytes_max;
        out->codec = config.rules.codec;
        out->way = LETTERS_SEND;
    }
}

static bool owner_may_read(const struct config *c, const struct image *img,
                           const struct state_key *source, struct letters_target *out)
{
    struct slice topic = image_find_topic_by_id(img, source->topic_id)->name;
    struct buffer owner = {0};
    bool may = config_letters_may_copy(c, img, source->group, topic, &owner);
    if (!may)
        WAIT(out,
             "gets no copies: " SLICE_FMT " has set them up, and lacks READ on topic " SLICE_FMT,
             SLICE_ARG(buffer_slice(&owner)), SLICE_ARG(topic));
    buffer_deinit(&owner);
    return may;
}

void letters_target_find(const struct config *c, const struct image *img,
                         const struct state_key *source, struct letters_target *out)
{
    struct share_settings s = share_settings_of(c, img, source->group);
    struct slice prefix = s.letters_prefix;
    *out = (struct letters_target){
        .way = LETTERS_WAIT, .topic = s.letters_topic, .copy = s.letters_copy};
    const struct image_topic *t = out->topic.size > 0 ? image_find_topic(img, out->topic) : nullptr;
    if (out->topic.size == 0)
        out->way = LETTERS_NONE;
    else if (!slice_equal(slice_of(out->topic.data, MIN(out->topic.size, prefix.size)), prefix))
        WAIT(out, "does not begin with \"" SLICE_FMT "\" (" PREFIX ")", SLICE_ARG(prefix));
    else if (t == nullptr)
        missing(c, img, s.letters_create, out);
    else if (!out->copy || owner_may_read(c, img, source, out))
        existing(c, img, t, source->partition, out);
}
