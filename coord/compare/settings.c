/* Compares the settings that are in effect: of topics, of groups and of brokers. */
#include <stdlib.h>

#include "coord/compare/look.h"
#include "coord/image/image_mirrors.h"
#include "coord/image/topic_config.h"

constexpr int AT_ONCE = 200;

enum { OF_TOPIC = 2, OF_BROKER = 4, OF_GROUP = 32 };

/* Beginnings of the settings of a topic that each cluster chooses for itself. */
#define EACH_ITS_OWN                                                                               \
    "min.insync.replicas,leader.replication.,follower.replication.,remote.,local.retention.,"      \
    "write.caching,message.format.version,message.downconversion.enable"
/* Beginnings of the settings of a broker that clients notice, and that no topic has. */
#define CLIENTS_NOTICE                                                                             \
    "allow.everyone.if.no.acl.found,super.users,auto.create.topics.enable,delete.topic.enable,"    \
    "num.partitions,min.insync.replicas,message.max.bytes,socket.request.max.bytes,"               \
    "transaction.max.timeout.ms,transactional.id.expiration.ms,producer.id.expiration.ms,"         \
    "offsets.retention.minutes,offset.metadata.max.bytes,group.min.session.,group.max.,"           \
    "group.consumer.session.,group.consumer.max.size,group.share.record.lock.,"                    \
    "group.share.delivery.,connections.max.,sasl.enabled.mechanisms,ssl.client.auth,"              \
    "ssl.principal.mapping.rules,sasl.kerberos.principal.to.local.rules"

typedef void settings_judge(struct look *l, const struct describe_configs_result *source,
                            const struct describe_configs_result *here);

static const struct describe_configs_config *find(const struct describe_configs_result *r,
                                                  struct slice name)
{
    FOR_EACH (it, r->configs, r->configs_count)
        if (slice_equal(it->name, name))
            return it;
    return nullptr;
}

/* Brokers write a fraction in several ways, such as 1.0E-4 and 0.0001. */
static bool are_equal(struct look *l, struct slice name, struct slice a, struct slice b)
{
    if (!slice_equals_text(name, "min.cleanable.dirty.ratio"))
        return slice_equal(a, b);
    return strtod((const char *)LOOK_TEXT(l, SLICE_FMT, SLICE_ARG(a)).data, nullptr) ==
           strtod((const char *)LOOK_TEXT(l, SLICE_FMT, SLICE_ARG(b)).data, nullptr);
}

static void value_judge(struct look *l, const char *owner, struct describe_configs_config theirs,
                        const struct describe_configs_result *here)
{
    const struct describe_configs_config *ours = find(here, theirs.name);
    if (ours == nullptr && (theirs.config_source == CONFIG_SOURCE_TOPIC ||
                            theirs.config_source == CONFIG_SOURCE_GROUP))
        look_note(l, "%s " SLICE_FMT " has " SLICE_FMT "=" SLICE_FMT ", which does not exist here.",
                  owner, SLICE_ARG(here->resource_name), SLICE_ARG(theirs.name),
                  SLICE_ARG(theirs.value));
    else if (ours != nullptr && !are_equal(l, theirs.name, theirs.value, ours->value))
        look_differs(l, MAY_PASS,
                     LOOK_TEXT(l, SLICE_FMT ":" SLICE_FMT, SLICE_ARG(here->resource_name),
                               SLICE_ARG(theirs.name)),
                     "%s " SLICE_FMT " has " SLICE_FMT "=" SLICE_FMT
                     " at the source, and " SLICE_FMT " here.",
                     owner, SLICE_ARG(here->resource_name), SLICE_ARG(theirs.name),
                     SLICE_ARG(theirs.value), SLICE_ARG(ours->value));
}

static const struct describe_configs_result *result_of(struct look *l, enum compare_side side,
                                                       const struct describe_configs_response *out,
                                                       struct slice name)
{
    const struct describe_configs_result *found = nullptr;
    FOR_EACH (r, out->results, out->results_count)
        found = slice_equal(r->resource_name, name) ? r : found;
    int16_t err = found != nullptr ? found->error_code : ERR_UNKNOWN_SERVER_ERROR;
    if (err == ERR_UNKNOWN_TOPIC_OR_PARTITION)
        look_differs(l, IS_LASTING, name, "Topic " SLICE_FMT " is missing %s.", SLICE_ARG(name),
                     side == AT_SOURCE ? "at the source" : "here");
    else if (err != ERR_NONE)
        (void)look_sees(
            l, side, err,
            (const char *)LOOK_TEXT(l, "the settings of " SLICE_FMT, SLICE_ARG(name)).data);
    return err == ERR_NONE ? found : nullptr;
}

/* It empties the arena of the answers, so that memory does not grow with the names. */
static void resources_look(struct look *l, int8_t type, const struct map *names,
                           settings_judge *judge)
{
    for (struct map_entry *next = map_next(names, nullptr); next != nullptr;) {
        struct describe_configs_resource some[AT_ONCE];
        struct describe_configs_request in = {.resources = some};
        const struct describe_configs_response *out[2];
        for (; next != nullptr && in.resources_count < AT_ONCE; next = map_next(names, next))
            some[in.resources_count++] =
                (struct describe_configs_resource){type, next->key, .configuration_keys_count = -1};
        for (enum compare_side side = AT_SOURCE; side <= AT_COPY; side++) {
            struct compare_question q = {side, COMPARE_ANY_BROKER, API_DESCRIBE_CONFIGS, 4, &in};
            if ((out[side] = look_ask(l, q, "the settings")) == nullptr)
                return;
        }
        FOR_EACH (it, some, in.resources_count) {
            const struct describe_configs_result *source = result_of(l, AT_SOURCE, out[AT_SOURCE],
                                                                     it->resource_name),
                                                 *here = result_of(l, AT_COPY, out[AT_COPY],
                                                                   it->resource_name);
            if (source != nullptr && here != nullptr)
                judge(l, source, here);
        }
        arena_deinit(&l->answers);
    }
}

/* --- Topics --- */

static void topic_judge(struct look *l, const struct describe_configs_result *source,
                        const struct describe_configs_result *here)
{
    const struct slice limits[] = {SLICE("message.timestamp.before.max.ms"),
                                   SLICE("message.timestamp.after.max.ms")};
    bool keeps = !slice_is_null(scope_setting(l->scope, MIRROR_KEEP_LONGER));
    l->compared++;
    FOR_EACH (it, source->configs, source->configs_count) {
        bool is_fence =
            slice_equals_text(it->name, "max.message.bytes") && slice_equals_text(it->value, "0");
        if (is_fence || slice_is_null(it->value) || begins_with_one_of(it->name, EACH_ITS_OWN) ||
            (keeps && begins_with_one_of(it->name, "retention.")))
            continue;
        if (!slice_equals_text(it->name, "message.timestamp.difference.max.ms")) {
            value_judge(l, "Topic", *it, here);
            continue;
        }
        if (find(source, limits[0]) != nullptr)
            continue;
        FOR_EACH (name, limits, 2) /* before Kafka 3.6 */
            value_judge(l, "Topic", (struct describe_configs_config){*name, .value = it->value},
                        here);
    }
}

void settings_look(struct look *l)
{
    struct map following = {0};
    MAP_FOR_EACH (entry, &l->scope->topics)
        if (!is_promoted(entry->value))
            map_put(&following, entry->key, l);
    resources_look(l, OF_TOPIC, &following, topic_judge);
    map_deinit(&following);
}

/* --- Groups --- */

/* Defaults belong to the brokers. */
static void group_judge(struct look *l, const struct describe_configs_result *source,
                        const struct describe_configs_result *here)
{
    FOR_EACH (it, source->configs, source->configs_count) {
        const struct describe_configs_config *ours = find(here, it->name);
        if (it->config_source == CONFIG_SOURCE_GROUP ||
            (ours != nullptr && ours->config_source == CONFIG_SOURCE_GROUP))
            value_judge(l, "Group", *it, here);
    }
}

/* Kafka lists them from 4.1 on, and only for a user with a right on the cluster. */
void group_settings_look(struct look *l, struct map *groups)
{
    int8_t type = OF_GROUP;
    struct list_config_resources_request in = {&type, 1};
    struct compare_question q = {AT_SOURCE, COMPARE_ANY_BROKER, API_LIST_CONFIG_RESOURCES, 1, &in};
    int16_t err;
    const struct list_config_resources_response *out = look_try(l, q, &err);
    err = out != nullptr ? out->error_code : err;
    if (err == ERR_NONE) { /* the others have none, and so need no right to read them */
        map_deinit(groups);
        *groups = (struct map){0};
    }
    if (err == ERR_CLUSTER_AUTHORIZATION_FAILED)
        look_note(l, "The source does not list the groups that have settings. Only those of its "
                     "share groups were compared.");
    else if (err != ERR_UNSUPPORTED_VERSION && look_sees(l, AT_SOURCE, err, "settings of groups"))
        FOR_EACH (it, out->config_resources, out->config_resources_count)
            if (it->resource_type == OF_GROUP && scope_has_group(l->scope, it->resource_name))
                map_put(groups, it->resource_name, l);
    resources_look(l, OF_GROUP, groups, group_judge);
}

/* --- Brokers --- */

static const struct describe_configs_result *broker_read(struct look *l, enum compare_side side)
{
    int32_t count;
    const int32_t *ids = look_brokers(l, side, &count);
    if (count <= 0)
        return nullptr;
    struct describe_configs_resource one = {OF_BROKER, LOOK_TEXT(l, "%d", ids[0]),
                                            .configuration_keys_count = -1};
    struct describe_configs_request in = {.resources = &one, .resources_count = 1};
    const struct describe_configs_response *out =
        look_ask(l, (struct compare_question){side, ids[0], API_DESCRIBE_CONFIGS, 4, &in}, l->kind);
    if (out == nullptr)
        return nullptr;
    int16_t err = out->results_count == 1 ? out->results->error_code : ERR_UNKNOWN_SERVER_ERROR;
    return look_sees(l, side, err, l->kind) ? out->results : nullptr;
}

/* Kafka hides the values of its authorizer's settings, but names those that are set. */
void brokers_look(struct look *l)
{
    const struct describe_configs_result *source = broker_read(l, AT_SOURCE);
    const struct describe_configs_result *here =
        source != nullptr ? broker_read(l, AT_COPY) : nullptr;
    if (here == nullptr)
        return;
    FOR_EACH (it, source->configs, source->configs_count) {
        const struct describe_configs_config *ours = find(here, it->name);
        struct slice own = ours != nullptr && ours->value.size > 0 ? ours->value : SLICE("not set");
        bool is_set = it->config_source != CONFIG_SOURCE_DEFAULT;
        if (!begins_with_one_of(it->name, CLIENTS_NOTICE) ||
            (!is_set && (ours == nullptr || ours->config_source == CONFIG_SOURCE_DEFAULT)))
            continue;
        if (slice_is_null(it->value) && is_set)
            look_note(l,
                      "The source's brokers set " SLICE_FMT
                      ", and do not tell the value. Here it is " SLICE_FMT ".",
                      SLICE_ARG(it->name), SLICE_ARG(own));
        else if (it->value.size > 0 && !slice_equal_any_case(it->value, own))
            look_note(l,
                      "The source's brokers have " SLICE_FMT "=" SLICE_FMT ". Here it is " SLICE_FMT
                      ".",
                      SLICE_ARG(it->name), SLICE_ARG(it->value), SLICE_ARG(own));
    }
}
