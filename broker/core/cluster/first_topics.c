/* Creates the topics that a cluster begins with. */
#include "broker/core/cluster/first_topics.h"

#include "broker/core/cluster/gathering.h"
#include "broker/core/config/first_topics.h"
#include "coord/metadata/command.h"
#include "coord/metadata/metadata.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"
#include "proto/text/names.h"

constexpr int COMMAND_MS = 5000;
#define POLICY SLICE("cleanup.policy")

static bool is_known(const struct image *img, struct slice name)
{
    return names_have(image_cluster_config(img, FIRST_TOPICS_MADE), name);
}

static bool list_find(const struct config *c, struct slice name, struct first_topic *out)
{
    struct slice rest = slice_from_text(config_text(c, CONFIG_CREATE_TOPICS));
    while (first_topic_next(&rest, out) > 0)
        if (slice_equal(out->name, name))
            return true;
    return false;
}

static void command_complete(const struct config *c, int brokers_count,
                             const struct first_topic *topic, struct create_topic *command,
                             struct image_config *policy)
{
    if (command->partitions == -1 && command->replication_factor == -1 &&
        command->configs_count == 0 && !slice_is_null(topic->policy)) {
        *policy = (struct image_config){POLICY, topic->policy};
        command->configs = policy;
        command->configs_count = 1;
    }
    if (command->partitions == -1)
        command->partitions = topic->partitions > 0
                                  ? topic->partitions
                                  : (int32_t)config_number(c, CONFIG_NUM_PARTITIONS);
    if (command->replication_factor == -1)
        command->replication_factor = topic->replication_factor > 0
                                          ? topic->replication_factor
                                          : gathering_replicas(c, brokers_count);
}

void first_topic_defaults(const struct config *c, int brokers_count, struct create_topic *command,
                          struct image_config *policy)
{
    struct first_topic topic;
    if (!list_find(c, command->name, &topic))
        topic = (struct first_topic){command->name, -1, -1, SLICE_NULL};
    command_complete(c, brokers_count, &topic, command, policy);
}

static struct slice policy_of(const struct image_topic *t)
{
    struct slice own = image_topic_config(t, POLICY);
    return slice_is_null(own) ? SLICE("(default)") : own;
}

static int replicas_of(const struct image_topic *t)
{
    return t->partitions[0].replicas_count - t->partitions[0].adding_count;
}

bool first_topic_differs(const struct image *img, const struct first_topic *topic)
{
    const struct image_topic *t = image_find_topic(img, topic->name);
    if (t == nullptr)
        return false;
    bool compacts = names_have(policy_of(t), SLICE("compact"));
    bool deletes = !compacts || names_have(policy_of(t), SLICE("delete"));
    return (topic->partitions > 0 && topic->partitions != t->partitions_count) ||
           (topic->replication_factor > 0 && topic->replication_factor != replicas_of(t)) ||
           (!slice_is_null(topic->policy) &&
            (compacts != names_have(topic->policy, SLICE("compact")) ||
             deletes != names_have(topic->policy, SLICE("delete"))));
}

bool first_topic_is_coming(const struct config *c, const struct image *img, struct slice name)
{
    struct first_topic topic;
    return list_find(c, name, &topic) && !is_known(img, name) &&
           image_find_topic(img, name) == nullptr;
}

enum first_topic_step first_topic_decide(const struct config *c, const struct image *img,
                                         const struct first_topic *topic,
                                         struct image_config *configs, struct create_topic *command,
                                         struct reason *reason)
{
    if (is_known(img, topic->name))
        return FIRST_TOPIC_KNOWN;
    if (image_find_topic(img, topic->name) != nullptr)
        return FIRST_TOPIC_NOTE;
    *command =
        (struct create_topic){.name = topic->name, .partitions = -1, .replication_factor = -1};
    command_complete(c, gathering_takers(img), topic, command, configs);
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

static void compare(const struct image *img, const struct first_topic *topic)
{
    const struct image_topic *t = image_find_topic(img, topic->name);
    if (first_topic_differs(img, topic))
        LOG_WARN("a topic of create.topics exists in another shape, and stays as it is",
                 "topic=" SLICE_FMT " partitions=%d replication_factor=%d policy=" SLICE_FMT
                 " way_out=\"change the topic, or its entry in create.topics\"",
                 SLICE_ARG(t->name), t->partitions_count, replicas_of(t), SLICE_ARG(policy_of(t)));
}

/* The wait counts from the first broker, because nodes that only vote may start long before it. */
static bool brokers_are_there(struct first_topics *f, const struct image *img, int voters_count,
                              int64_t now_ms)
{
    int active = 0;
    FOR_EACH (b, img->brokers, img->brokers_count)
        active += image_broker_here(img, (*b)->node_id);
    if (f->began_ms == 0 || active == 0)
        f->began_ms = now_ms;
    return active >= gathering_awaited(f->config, voters_count) ||
           now_ms - f->began_ms >= GATHERING_MS;
}

/* A topic that names no number of replicas waits for the expected brokers as long as a request. */
static bool lacks_replicas(const struct first_topics *f, const struct image *img, int voters_count,
                           int64_t now_ms)
{
    int expected = gathering_expected(f->config, voters_count);
    return now_ms - f->began_ms < GATHERING_LATE_MS &&
           gathering_lacks(img, expected, gathering_replicas(f->config, expected));
}

void first_topics_tick(struct first_topics *f, const struct image *img, int64_t now_ms)
{
    struct slice rest = slice_from_text(config_text(f->config, CONFIG_CREATE_TOPICS));
    struct first_topic topic;
    struct quorum_status status;
    struct buffer names = {0};
    if (slice_is_null(rest) || atomic_load(&f->asked) > 0)
        return;
    quorum_status(f->quorum, &status);
    if (!brokers_are_there(f, img, status.voters_count, now_ms))
        return;
    while (first_topic_next(&rest, &topic) > 0) {
        struct image_config config;
        struct create_topic c;
        struct reason reason = {};
        switch (first_topic_decide(f->config, img, &topic, &config, &c, &reason)) {
        case FIRST_TOPIC_KNOWN:
            if (!f->compared)
                compare(img, &topic);
            break;
        case FIRST_TOPIC_NOTE:
            compare(img, &topic);
            buffer_printf(&names, "%s" SLICE_FMT, names.size > 0 ? "," : "", SLICE_ARG(topic.name));
            break;
        case FIRST_TOPIC_CREATE:
            if (topic.replication_factor > 0 ||
                !lacks_replicas(f, img, status.voters_count, now_ms))
                create(f, &c);
            break;
        case FIRST_TOPIC_WAIT:
            if (!f->told)
                LOG_WARN("a topic of create.topics cannot be created yet",
                         "topic=" SLICE_FMT " reason=\"%s\"", SLICE_ARG(topic.name), reason.text);
            f->told = true;
            break;
        }
    }
    f->compared = true;
    if (names.size > 0)
        note(f, buffer_slice(&names));
    buffer_deinit(&names);
}

bool first_topics_awaited(const struct config *c, const struct image *img)
{
    struct slice rest = slice_from_text(config_text(c, CONFIG_CREATE_TOPICS));
    struct first_topic topic;
    while (img != nullptr && first_topic_next(&rest, &topic) > 0)
        if (!is_known(img, topic.name) && image_find_topic(img, topic.name) == nullptr)
            return true;
    return false;
}
