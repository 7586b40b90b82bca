/* Checks of topics. */
#include "cli/admin/doctor.h"

#include <stdio.h>

#include "proto/base/map.h"
#include "proto/restore_marks.h"
#include "proto/spread.h"

constexpr int RESOURCE_TOPIC = 2;

struct topic_facts {
    int minimum; /* min.insync.replicas */
    int unfinished_marks;
    bool is_read;
};

static void facts_take(struct topic_facts *facts, struct slice name, struct slice value)
{
    char digits[24];
    snprintf(digits, sizeof(digits), SLICE_FMT, SLICE_ARG(value));
    if (slice_equals_text(name, "min.insync.replicas") && value.size > 0)
        facts->minimum = (int)strtol(digits, nullptr, 10);
    facts->unfinished_marks +=
        (slice_equals_text(name, "max.message.bytes") && slice_equals_text(value, "0")) ||
        (slice_equals_text(name, UNFINISHED_SETTING) && slice_equals_text(value, UNFINISHED_VALUE));
}

/* Asks for the settings of all topics, in the order of `m`. */
static int facts_ask(struct doctor *d, const struct metadata_response *m, struct topic_facts *facts)
{
    struct cluster *c = d->cluster;
    struct slice keys[] = {SLICE("min.insync.replicas"), SLICE("max.message.bytes"),
                           SLICE(UNFINISHED_SETTING)};
    struct describe_configs_request in = {.resources_count = m->topics_count};
    struct describe_configs_response out = {0};
    struct map by_name = {0}; /* Apache Kafka answers for forbidden topics last */
    in.resources = describe_configs_resource_array(&c->arena, m->topics_count);
    for (int32_t i = 0; i < m->topics_count; i++) {
        in.resources[i].resource_type = RESOURCE_TOPIC;
        in.resources[i].resource_name = m->topics[i].name;
        in.resources[i].configuration_keys = keys;
        in.resources[i].configuration_keys_count = ARRAY_COUNT(keys);
        facts[i] = (struct topic_facts){.minimum = 1};
        map_put(&by_name, m->topics[i].name, &facts[i]);
    }
    int status = m->topics_count > 0
                     ? cluster_ask(c, nullptr, API_DESCRIBE_CONFIGS, INT16_MAX, &in, &out)
                     : STATUS_DONE;
    for (int32_t i = 0; status == STATUS_DONE && i < out.results_count; i++) {
        struct topic_facts *of_topic = map_find(&by_name, out.results[i].resource_name);
        if (of_topic == nullptr)
            continue;
        of_topic->is_read = out.results[i].error_code == ERR_NONE;
        FOR_EACH (it, out.results[i].configs, out.results[i].configs_count)
            facts_take(of_topic, it->name, it->value);
    }
    map_deinit(&by_name);
    return status;
}

enum { OFFLINE, REFUSING, IMPOSSIBLE, BEHIND, TIGHT, ALONE, KINDS };

/* Returns the topic's worst problem, or KINDS if it has none. */
static int kind_of(const struct metadata_topic_result *topic, int minimum, int32_t brokers)
{
    int worst = KINDS;
    FOR_EACH (p, topic->partitions, topic->partitions_count) {
        int replicas = p->replica_nodes_count, isr = p->isr_nodes_count;
        int kind = p->leader_id < 0                      ? OFFLINE
                   : replicas < minimum                  ? IMPOSSIBLE
                   : isr < minimum                       ? REFUSING
                   : isr < replicas                      ? BEHIND
                   : replicas == minimum && replicas > 1 ? TIGHT
                   : replicas == 1 && brokers > 1        ? ALONE
                                                         : KINDS;
        worst = MIN(worst, kind);
    }
    return worst;
}

static void racks_check(struct doctor *d, const struct metadata_response *m)
{
    struct spread_brokers brokers = {0};
    struct doctor_names names = {
        .hint = "If `millrace move list` shows no move, run `millrace move start TOPIC --to "
                "BROKERS`. Let the racks take turns in that list, or give --plan."};
    FOR_EACH (b, m->brokers, m->brokers_count)
        spread_add(&brokers, b->node_id, b->rack);
    FOR_EACH (topic, m->topics, m->topics_count) {
        bool lacks = false;
        FOR_EACH (p, topic->partitions, topic->partitions_count)
            lacks = lacks || (p->isr_nodes_count == p->replica_nodes_count && /* it does not move */
                              spread_of(&brokers, p->replica_nodes, p->replica_nodes_count) ==
                                  SPREAD_LACKS_RACKS);
        if (lacks)
            doctor_names_add(&names, topic->name);
    }
    doctor_names_tell(d, FINDING_BAD, "racks", &names,
                      "replicas of a partition share a rack, although another rack has none");
    if (brokers.rackless && brokers.racks > 1)
        doctor_tell(d, FINDING_NOTE, "racks", "Set broker.rack on all brokers.",
                    "only some brokers have a rack, so the racks of replicas were not checked");
    vec_deinit(&brokers.list);
}

int doctor_topics(struct doctor *d, const struct metadata_response *m)
{
    static const struct {
        enum doctor_finding finding;
        const char *check, *what;
    } TEXTS[KINDS] = {
        {FINDING_BAD, "leader", "partitions without a leader can be neither read nor written"},
        {FINDING_BAD, "isr", "acks=all is refused until more replicas are in sync"},
        {FINDING_BAD, "replicas",
         "min.insync.replicas is more than there are replicas, so acks=all keeps fewer copies, or "
         "is refused"},
        {FINDING_NOTE, "isr", "some replicas are behind"},
        {FINDING_NOTE, "replicas",
         "acks=all stops if one broker is down, because min.insync.replicas requires every "
         "replica"},
        {FINDING_NOTE, "replicas",
         "there is only one replica, so a disk failure loses the records"}};
    struct doctor_names names[KINDS] = {0}, unread = {0};
    struct doctor_names unfinished = {
        .hint = "If that command no longer runs, delete the topic, and restore it again."};
    struct topic_facts *facts =
        arena_need(&d->cluster->arena, sizeof(*facts) * ((size_t)m->topics_count + 1));
    int status = facts_ask(d, m, facts);
    bool well = d->current;
    for (int32_t i = 0; i < m->topics_count && status == STATUS_DONE; i++) {
        int kind = kind_of(&m->topics[i], facts[i].minimum, m->brokers_count);
        if (!facts[i].is_read)
            doctor_names_add(&unread, m->topics[i].name);
        if (facts[i].unfinished_marks == 2)
            doctor_names_add(&unfinished, m->topics[i].name);
        if (kind < KINDS)
            doctor_names_add(&names[kind], m->topics[i].name);
        well = well && kind > BEHIND;
    }
    if (status == STATUS_DONE && m->topics_count > 0 && well)
        doctor_tell(d, FINDING_GOOD, "isr", nullptr, "all partitions of %d topic%s are in sync",
                    m->topics_count, m->topics_count == 1 ? "" : "s");
    for (int i = 0; i < KINDS; i++)
        doctor_names_tell(d, TEXTS[i].finding, TEXTS[i].check, &names[i], TEXTS[i].what);
    doctor_names_tell(d, FINDING_BAD, "restore", &unfinished,
                      "`millrace topic restore` has not finished, so records are missing");
    doctor_names_tell(
        d, FINDING_NOTE, "isr", &unread,
        "whether topics take writes was not checked, as their settings could not be read");
    racks_check(d, m);
    return status;
}
