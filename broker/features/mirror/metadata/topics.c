/* Finds the source's topics, and creates them here with the same ids. */
#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/ledger.h"
#include "coord/image/topic_name.h"
#include "coord/metadata/metadata.h"
#include "proto/base/rng.h"

const struct metadata_response *topics_ask(struct errand *e, const struct image_topic **topics,
                                           int32_t count, bool rights)
{
    struct metadata_request in = {.topics = metadata_topic_array(&e->arena, MAX(count, 0)),
                                  .topics_count = count,
                                  .include_topic_authorized_operations = rights};
    for (int32_t i = 0; i < count; i++)
        in.topics[i].name = topics[i]->name;
    const struct metadata_response *m = errand_ask(e, SOURCE_ANY, API_METADATA, &in);
    if (m == NULL || m->brokers_count > 0)
        return m;
    errand_problem(e, "The source names no broker.");
    return NULL;
}

bool topics_choose(const struct errand *e, struct slice name)
{
    return topic_name_valid(name) && !topic_name_is_internal(name) &&
           !slice_equals_text(name, "__remote_log_metadata") &&
           (e->topics == NULL || topic_regex_matches(e->topics, name));
}

int16_t topics_replicas(const struct errand *e, const struct metadata_topic_result *source)
{
    struct slice given = mirror_setting(e->mirror, MIRROR_REPLICAS);
    int64_t usual = config_number(e->parts->config, CONFIG_REPLICATION_FACTOR), count = 0;
    FOR_EACH (digit, given.data, given.size)
        count = count * 10 + (*digit - '0');
    if (count > 0)
        return (int16_t)count;
    count = IMAGE_REPLICAS_MAX; /* a partition that is moving has more than the others */
    FOR_EACH (p, source->partitions, source->partitions_count)
        count = MIN(count, p->replica_nodes_count);
    return (int16_t)MAX(usual, MIN(count, e->img->brokers_count));
}

static void removal_note(void *arg, struct uuid topic_id, int32_t partition)
{
    if (partition < 0)
        map_put(arg, MAP_KEY(topic_id), arg);
}

static struct mirror_topic command_of(struct errand *e, const struct metadata_topic_result *source)
{
    struct mirror_topic c = {.mirror = e->name,
                             .source_id = source->topic_id,
                             .time_ms = self_wall_ms(e->parts->self),
                             .create = {.name = source->name,
                                        .topic_id = source->topic_id,
                                        .partitions = source->partitions_count,
                                        .replication_factor = topics_replicas(e, source)}};
    FOR_EACH (p, source->partitions, source->partitions_count)
        c.source_epoch = MAX(c.source_epoch, p->leader_epoch);
    return c;
}

static void submit(struct errand *e, const struct mirror_topic *c, const char *what)
{
    struct buffer command = {0};
    command_encode_mirror_topic(&command, c);
    errand_submit(e, &command, what, c->create.name);
}

/* A topic gets its settings with its creation. Otherwise a default could delete its first records.
 * Nodes delete the replicas of an id that was deleted once, so such an id is not used again. */
static bool create_all(struct errand *e, const struct metadata_topic_result **sources,
                       int32_t count)
{
    struct slice *names = ERRAND_ARRAY(e, struct slice, count);
    struct map removed = {0};
    for (int32_t i = 0; i < count; i++)
        names[i] = sources[i]->name;
    const struct describe_configs_result **settings = settings_ask(e, names, count);
    bool known = quorum_each_removal(e->parts->quorum, -1, removal_note, &removed) == 0,
         all = known;
    for (int32_t i = 0; i < count && known; i++) {
        struct mirror_topic c = command_of(e, sources[i]);
        struct uuid *id = &c.create.topic_id;
        char reason[200];
        all = all && settings[i] != NULL;
        if (settings[i] == NULL)
            continue;
        if (uuid_is_zero(*id) || map_find(&removed, MAP_KEY(*id)) != NULL ||
            image_find_topic_by_id(e->img, *id) != NULL)
            *id = rng_system_uuid();
        c.create.configs = settings_wanted(e, NULL, settings[i], &c.create.configs_count);
        if (metadata_check_create_topic(e->img, &c.create, reason) != ERR_NONE)
            all = errand_problem(e, "Topic " SLICE_FMT " cannot be created here: %s",
                                 SLICE_ARG(names[i]), reason);
        else if (!e->dry)
            submit(e, &c, "create topic");
    }
    map_deinit(&removed);
    return all;
}

static bool existing_follow(struct errand *e, const struct image_topic *topic,
                            const struct metadata_topic_result *source)
{
    if (!errand_owns(e, topic))
        return errand_problem(e,
                              "Topic " SLICE_FMT " exists here already. Delete it here, or leave "
                              "it out with --topics.",
                              SLICE_ARG(topic->name));
    if (!e->dry && topic_is_mirrored(topic) && source->partitions_count > topic->partitions_count &&
        uuid_equal(topic->mirror->source_id, source->topic_id)) {
        struct mirror_topic c = command_of(e, source);
        submit(e, &c, "add partitions to topic");
    }
    return true;
}

/* No record may be open to more users than at the source, not even for a moment. */
static bool acls_are_here(struct errand *e)
{
    int32_t ignored;
    if (!e->dry && e->acls == ACLS_UNTRIED)
        (void)acls_copy(e, &ignored);
    return e->dry || e->acls == ACLS_COPIED ||
           errand_problem(e, "New topics of the source wait until its ACLs are copied.");
}

bool topics_copy(struct errand *e, const struct metadata_response *m)
{
    const struct metadata_topic_result **missing =
        ERRAND_ARRAY(e, const struct metadata_topic_result *, m->topics_count);
    bool all = true, over = errand_is_over(e);
    int32_t count = 0;
    FOR_EACH (source, m->topics, m->topics_count) {
        const struct image_topic *topic = image_find_topic(e->img, source->name);
        if (source->error_code != ERR_NONE || source->partitions_count <= 0 ||
            (!errand_owns(e, topic) && (source->is_internal || !topics_choose(e, source->name))))
            continue;
        if (topic != NULL && (!over || errand_owns(e, topic)))
            all = existing_follow(e, topic, source) && all;
        else if (topic != NULL ||
                 !slice_is_null(ledger_get(e, LEDGER_PROMOTED, MAP_KEY(source->topic_id))))
            continue;
        else if (over)
            errand_note(e,
                        "The source's topic " SLICE_FMT " is not copied, because the move is over.",
                        SLICE_ARG(source->name));
        else
            missing[count++] = source;
    }
    all = (count == 0 || (acls_are_here(e) && create_all(e, missing, count))) && all;
    return errand_wait(e) && all;
}
