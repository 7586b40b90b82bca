/* Finds the source's topics, and creates them here with the same ids. */
#include "broker/core/cluster/gathering.h"
#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/ledger.h"
#include "broker/features/mirror/task/choice.h"
#include "coord/image/image_deleted.h"
#include "coord/metadata/metadata.h"
#include "proto/base/rng.h"

const struct metadata_response *topics_ask(struct mirror_task *task,
                                           const struct image_topic **topics, int32_t count,
                                           bool rights)
{
    struct metadata_request in = {.topics = metadata_topic_array(&task->arena, MAX(count, 0)),
                                  .topics_count = count,
                                  .include_topic_authorized_operations = rights};
    for (int32_t i = 0; i < count; i++)
        in.topics[i].name = topics[i]->name;
    const struct metadata_response *m = task_ask(task, SOURCE_ANY, API_METADATA, &in);
    if (m == nullptr || m->brokers_count > 0)
        return m;
    task_problem(task, "The source names no broker.");
    return nullptr;
}

const bool *topics_confirm(struct mirror_task *task, const struct image_topic **topics,
                           int32_t count)
{
    const struct metadata_response *m =
        count > 0 ? topics_ask(task, topics, count, false) : nullptr;
    bool *same = TASK_ARRAY(task, bool, count);
    struct map by_name = {0};
    if (m != nullptr) {
        FOR_EACH (source, m->topics, m->topics_count)
            if (source->error_code == ERR_NONE)
                map_put(&by_name, source->name, source);
    }
    for (int32_t i = 0; i < count; i++) {
        const struct metadata_topic_result *source = map_find(&by_name, topics[i]->name);
        same[i] = source != nullptr && choice_is_source(topics[i], source->topic_id);
    }
    map_deinit(&by_name);
    return same;
}

bool topics_choose(const struct mirror_task *task, struct slice name)
{
    return choice_has(task->mirror, task->topics, task->except, name);
}

int16_t topics_replicas(const struct mirror_task *task, const struct metadata_topic_result *source)
{
    struct slice given = mirror_setting(task->mirror, MIRROR_REPLICAS);
    int brokers_count = gathering_takers(task->img);
    int64_t usual = gathering_replicas(task->parts->config, brokers_count), count = 0;
    FOR_EACH (digit, given.data, given.size)
        count = count * 10 + (*digit - '0');
    if (count > 0)
        return (int16_t)count;
    count = IMAGE_REPLICAS_MAX; /* a partition that is moving has more than the others */
    FOR_EACH (p, source->partitions, source->partitions_count)
        count = MIN(count, p->replica_nodes_count);
    return (int16_t)MAX(usual, MIN(count, brokers_count));
}

static void removal_note(void *arg, struct uuid topic_id, int32_t partition)
{
    if (partition < 0)
        map_put(arg, MAP_KEY(topic_id), arg);
}

static struct mirror_topic command_of(struct mirror_task *task,
                                      const struct metadata_topic_result *source)
{
    struct mirror_topic c = {.mirror = task->name,
                             .source_id = source->topic_id,
                             .time_ms = self_wall_ms(task->parts->self),
                             .create = {.name = source->name,
                                        .topic_id = source->topic_id,
                                        .partitions = source->partitions_count,
                                        .replication_factor = topics_replicas(task, source)}};
    FOR_EACH (p, source->partitions, source->partitions_count)
        c.source_epoch = MAX(c.source_epoch, p->leader_epoch);
    return c;
}

static void submit(struct mirror_task *task, const struct mirror_topic *c, const char *what)
{
    task_submit(task, COMMAND(mirror_topic, c), what, c->create.name);
}

/* A topic gets its settings with its creation. Otherwise a default could delete its first records.
 * Nodes delete the replicas of an id that was deleted once, so such an id is not used again. */
static bool create_all(struct mirror_task *task, const struct metadata_topic_result **sources,
                       int32_t count)
{
    struct slice *names = TASK_ARRAY(task, struct slice, count);
    struct map removed = {0};
    for (int32_t i = 0; i < count; i++)
        names[i] = sources[i]->name;
    const struct describe_configs_result **settings = settings_ask(task, names, count);
    bool known = quorum_each_removal(task->parts->quorum, -1, removal_note, &removed) == 0,
         all = known;
    for (int32_t i = 0; i < count && known; i++) {
        struct mirror_topic c = command_of(task, sources[i]);
        struct uuid *id = &c.create.topic_id;
        struct reason reason;
        all = all && settings[i] != nullptr;
        if (settings[i] == nullptr)
            continue;
        if (uuid_is_zero(*id) || map_find(&removed, MAP_KEY(*id)) != nullptr ||
            image_keeps_topic(task->img, *id))
            *id = rng_system_uuid();
        c.create.configs = settings_wanted(task, nullptr, settings[i], &c.create.configs_count);
        if (metadata_check_create_topic(task->img, &c.create, &reason) != ERR_NONE)
            all = task_problem(task, "Topic " SLICE_FMT " cannot be created here: %s",
                               SLICE_ARG(names[i]), reason.text);
        else if (!task->dry)
            submit(task, &c, "create topic");
    }
    map_deinit(&removed);
    return all;
}

static bool existing_follow(struct mirror_task *task, const struct image_topic *topic,
                            const struct metadata_topic_result *source)
{
    if (!task_owns(task, topic))
        return task_problem(task,
                            "Topic " SLICE_FMT " exists here already, and is no copy of the "
                            "source's. Leave it out with --except. If you delete it here, its "
                            "records are given up, and the source's are copied.",
                            SLICE_ARG(topic->name));
    if (!task->dry && topic_is_mirrored(topic) &&
        source->partitions_count > topic->partitions_count &&
        choice_is_source(topic, source->topic_id)) {
        struct mirror_topic c = command_of(task, source);
        c.source_id = topic->mirror->source_id;
        submit(task, &c, "add partitions to topic");
    }
    return true;
}

/* No record may be open to more users than at the source, not even for a moment. */
static bool acls_are_here(struct mirror_task *task)
{
    int32_t ignored;
    if (!task->dry && task->acls == ACLS_UNTRIED)
        (void)acls_copy(task, &ignored);
    return task->dry || task->acls == ACLS_COPIED ||
           task_problem(task, "New topics of the source wait until its ACLs are copied.");
}

static bool was_promoted(struct mirror_task *task, const struct metadata_topic_result *source)
{
    return !slice_is_null(ledger_get(task, LEDGER_PROMOTED, source->name)) ||
           (!uuid_is_zero(source->topic_id) &&
            !slice_is_null(ledger_get(task, LEDGER_PROMOTED, MAP_KEY(source->topic_id))));
}

bool topics_copy(struct mirror_task *task, const struct metadata_response *m)
{
    const struct metadata_topic_result **missing =
        TASK_ARRAY(task, const struct metadata_topic_result *, m->topics_count);
    bool all = true, over = task_is_over(task);
    int32_t count = 0;
    FOR_EACH (source, m->topics, m->topics_count) {
        const struct image_topic *topic = image_find_topic(task->img, source->name);
        if (source->error_code != ERR_NONE || source->partitions_count <= 0 ||
            (!task_owns(task, topic) &&
             (source->is_internal || !topics_choose(task, source->name))))
            continue;
        if (topic != nullptr && (!over || task_owns(task, topic)))
            all = existing_follow(task, topic, source) && all;
        else if (topic != nullptr || was_promoted(task, source))
            continue;
        else if (over)
            task_note(task,
                      "The source's topic " SLICE_FMT " is not copied, because the move is over.",
                      SLICE_ARG(source->name));
        else
            missing[count++] = source;
    }
    all = (count == 0 || (acls_are_here(task) && create_all(task, missing, count))) && all;
    return task_wait(task) && all;
}
