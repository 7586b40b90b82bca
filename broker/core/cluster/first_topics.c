/* Creates the topics that a cluster begins with. */
#include "broker/core/cluster/first_topics.h"

#include "broker/core/config/first_topics.h"
#include "coord/metadata/command.h"
#include "coord/metadata/metadata.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"
#include "proto/text/names.h"

#define COMMAND_MS  5000
#define PATIENCE_MS 3000 /* for brokers that start a little later than the first ones */

static bool is_known(const struct image *img, struct slice name)
{
    return names_have(image_cluster_config(img, FIRST_TOPICS_MADE), name);
}

enum first_topic_step first_topic_decide(const struct config *c, const struct image *img,
                                         const struct first_topic *topic,
                                         struct image_config *configs, struct create_topic *command,
                                         char reason[200])
{
    if (is_known(img, topic->name))
        return FIRST_TOPIC_KNOWN;
    if (image_find_topic(img, topic->name) != NULL)
        return FIRST_TOPIC_NOTE;
    *command = (struct create_topic){.name = topic->name,
                                     .partitions = topic->partitions,
                                     .replication_factor = topic->replication_factor,
                                     .configs = configs,
                                     .configs_count = !slice_is_null(topic->policy)};
    *configs = (struct image_config){SLICE("cleanup.policy"), topic->policy};
    if (command->partitions < 0)
        command->partitions = (int32_t)config_number(c, CONFIG_NUM_PARTITIONS);
    if (command->replication_factor < 0)
        command->replication_factor = (int16_t)config_number(c, CONFIG_REPLICATION_FACTOR);
    return metadata_check_create_topic(img, command, reason) == ERR_NONE ? FIRST_TOPIC_CREATE
                                                                         : FIRST_TOPIC_WAIT;
}

static void answered(void *arg, enum error_code err, struct slice value)
{
    struct first_topics *f = arg;
    if (err != ERR_NONE)
        LOG_WARN("a topic of create.topics was refused, it is tried again",
                 "error=%s reason=\"" SLICE_FMT "\"", error_name(err), SLICE_ARG(value));
    atomic_fetch_sub(&f->asked, 1);
}

static void submit(struct first_topics *f, struct buffer *command)
{
    atomic_fetch_add(&f->asked, 1);
    quorum_submit(f->quorum, command, COMMAND_MS, answered, f);
}

static void create(struct first_topics *f, struct create_topic *c)
{
    c->topic_id = rng_system_uuid();
    LOG_INFO("creating a topic of create.topics",
             "topic=" SLICE_FMT " partitions=%d replication_factor=%d", SLICE_ARG(c->name),
             c->partitions, c->replication_factor);
    submit(f, COMMAND(create_topic, c));
}

static void note(struct first_topics *f, struct slice names)
{
    struct command_config_op op = {
        .name = FIRST_TOPICS_MADE, .operation = CONFIG_APPEND, .value = names};
    struct alter_configs alter = {.topic = SLICE_NULL, .ops = &op, .ops_count = 1};
    submit(f, COMMAND(alter_configs, &alter));
}

/* Every voter is a broker, too, unless it has the role `controller` alone. */
static bool brokers_are_there(const struct first_topics *f, const struct image *img, int64_t now_ms)
{
    struct quorum_status status;
    int active = 0;
    quorum_status(f->quorum, &status);
    FOR_EACH (b, img->brokers, img->brokers_count)
        active += image_broker_here(img, (*b)->node_id);
    return active >= status.voters_count || (active > 0 && now_ms - f->began_ms >= PATIENCE_MS);
}

void first_topics_tick(struct first_topics *f, const struct image *img, int64_t now_ms)
{
    struct slice rest = slice_from_text(config_text(f->config, CONFIG_CREATE_TOPICS));
    struct first_topic topic;
    struct buffer names = {0};
    if (slice_is_null(rest) || atomic_load(&f->asked) > 0)
        return;
    if (f->began_ms == 0)
        f->began_ms = now_ms;
    if (!brokers_are_there(f, img, now_ms))
        return;
    while (first_topic_next(&rest, &topic) > 0) {
        struct image_config config;
        struct create_topic c;
        char reason[200] = "";
        switch (first_topic_decide(f->config, img, &topic, &config, &c, reason)) {
        case FIRST_TOPIC_KNOWN:
            break;
        case FIRST_TOPIC_NOTE:
            buffer_printf(&names, "%s" SLICE_FMT, names.size > 0 ? "," : "", SLICE_ARG(topic.name));
            break;
        case FIRST_TOPIC_CREATE:
            create(f, &c);
            break;
        case FIRST_TOPIC_WAIT:
            if (!f->told)
                LOG_WARN("a topic of create.topics cannot be created yet",
                         "topic=" SLICE_FMT " reason=\"%s\"", SLICE_ARG(topic.name), reason);
            f->told = true;
            break;
        }
    }
    if (names.size > 0)
        note(f, buffer_slice(&names));
    buffer_deinit(&names);
}

bool first_topics_awaited(const struct config *c, const struct image *img)
{
    struct slice rest = slice_from_text(config_text(c, CONFIG_CREATE_TOPICS));
    struct first_topic topic;
    while (img != NULL && first_topic_next(&rest, &topic) > 0)
        if (!is_known(img, topic.name) && image_find_topic(img, topic.name) == NULL)
            return true;
    return false;
}
