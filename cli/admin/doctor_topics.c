/* Checks of topics and groups. */
#include "cli/admin/doctor.h"

#include "proto/base/clock.h"

#define NAMES_MAX      5
#define REBALANCE_MS   3000
#define RESOURCE_TOPIC 2

/* Topics that have one thing in common. */
struct names {
    struct buffer text;
    int count;
};

static void names_add(struct names *n, struct slice name)
{
    if (n->count++ < NAMES_MAX)
        buffer_printf(&n->text, "%s" SLICE_FMT, n->count > 1 ? ", " : "", SLICE_ARG(name));
}

/* Prints "WHAT: a, b, c and 2 more". */
static void names_tell(struct doctor *d, enum finding finding, const char *check, struct names *n,
                       const char *what)
{
    if (n->count > NAMES_MAX)
        buffer_printf(&n->text, " and %d more", n->count - NAMES_MAX);
    if (n->count > 0)
        doctor_tell(d, finding, check, NULL, "%s: " SLICE_FMT, what,
                    SLICE_ARG(buffer_slice(&n->text)));
    buffer_deinit(&n->text);
}

/* Asks for min.insync.replicas of all topics, in the order of `m`. */
static int minimums_ask(struct doctor *d, const struct metadata_response *m, int *minimums)
{
    struct cluster *c = d->cluster;
    struct slice key = SLICE("min.insync.replicas");
    struct describe_configs_request in = {.resources_count = m->topics_count};
    struct describe_configs_response out;
    in.resources = describe_configs_resource_array(&c->arena, m->topics_count);
    for (int32_t i = 0; i < m->topics_count; i++) {
        in.resources[i].resource_type = RESOURCE_TOPIC;
        in.resources[i].resource_name = m->topics[i].name;
        in.resources[i].configuration_keys = &key;
        in.resources[i].configuration_keys_count = 1;
        minimums[i] = 1;
    }
    int status = m->topics_count > 0
                     ? cluster_ask(c, NULL, API_DESCRIBE_CONFIGS, INT16_MAX, &in, &out)
                     : STATUS_DONE;
    for (int32_t i = 0; status == STATUS_DONE && i < m->topics_count; i++)
        if (i < out.results_count && out.results[i].configs_count == 1 &&
            slice_equal(out.results[i].resource_name, m->topics[i].name)) {
            char *digits = slice_to_text(out.results[i].configs->value);
            minimums[i] = digits != NULL ? (int)strtol(digits, NULL, 10) : 1;
            free(digits);
        }
    return status;
}

enum { OFFLINE, REFUSING, IMPOSSIBLE, BEHIND, TIGHT, ALONE, KINDS };

/* Finds the worst that is true of a topic, or -1. */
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

int doctor_topics(struct doctor *d, const struct metadata_response *m)
{
    static const struct {
        enum finding finding;
        const char *check, *what;
    } TEXTS[KINDS] = {
        {FINDING_BAD, "leader", "partitions without a leader can be neither read nor written"},
        {FINDING_BAD, "isr", "acks=all is refused until more replicas are in sync"},
        {FINDING_BAD, "replicas",
         "acks=all is always refused, because min.insync.replicas is more than there are replicas"},
        {FINDING_NOTE, "isr", "some replicas are behind"},
        {FINDING_NOTE, "replicas",
         "one broker that is down stops acks=all, because min.insync.replicas wants every replica"},
        {FINDING_NOTE, "replicas", "there is one replica only, which is gone with its disk"}};
    struct names names[KINDS] = {0};
    int *minimums = arena_need(&d->cluster->arena, sizeof(int) * ((size_t)m->topics_count + 1));
    int status = minimums_ask(d, m, minimums);
    bool well = true;
    for (int32_t i = 0; i < m->topics_count && status == STATUS_DONE; i++) {
        int kind = kind_of(&m->topics[i], minimums[i], m->brokers_count);
        if (kind < KINDS)
            names_add(&names[kind], m->topics[i].name);
        well = well && kind > BEHIND;
    }
    if (status == STATUS_DONE && m->topics_count > 0 && well)
        doctor_tell(d, FINDING_GOOD, "isr", NULL, "all partitions of %d topics are in sync",
                    m->topics_count);
    for (int i = 0; i < KINDS; i++)
        names_tell(d, TEXTS[i].finding, TEXTS[i].check, &names[i], TEXTS[i].what);
    return status;
}

/* --- groups --- */

/* Adds the groups that rebalance now. With `before`, only those that did so already then. */
static int rebalancing(struct doctor *d, const struct names *before, struct names *out)
{
    struct cluster *c = d->cluster;
    struct list_groups_request in = {0};
    struct list_groups_response answer;
    for (size_t i = 0; i < c->nodes.count; i++) {
        if (c->nodes.items[i].channel == NULL)
            continue;
        int status =
            cluster_ask(c, c->nodes.items[i].channel, API_LIST_GROUPS, INT16_MAX, &in, &answer);
        if (status != STATUS_DONE)
            return status;
        FOR_EACH (g, answer.groups, answer.groups_count) {
            bool moves = memmem(g->group_state.data, g->group_state.size, "Rebalanc", 8) != NULL;
            if (moves && (before == NULL || memmem(before->text.data, before->text.size,
                                                   g->group_id.data, g->group_id.size) != NULL))
                names_add(out, g->group_id);
        }
    }
    return STATUS_DONE;
}

int doctor_groups(struct doctor *d)
{
    struct names now = {0}, still = {0};
    int status = rebalancing(d, NULL, &now);
    if (status == STATUS_DONE && now.count > 0) {
        pause_ms(REBALANCE_MS);
        status = rebalancing(d, &now, &still);
    }
    if (still.count > NAMES_MAX)
        buffer_printf(&still.text, " and %d more", still.count - NAMES_MAX);
    if (still.count > 0)
        doctor_tell(d, FINDING_BAD, "group",
                    "Usually members take longer than max.poll.interval.ms for their records, or "
                    "come and go.",
                    "groups that rebalance without an end: " SLICE_FMT,
                    SLICE_ARG(buffer_slice(&still.text)));
    buffer_deinit(&now.text);
    buffer_deinit(&still.text);
    return status;
}
