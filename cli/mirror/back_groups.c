/* The offsets of groups and queues on their way back. A group may have read on at the source, so no
 * offset is lowered there. */
#include "cli/admin/group.h"
#include "cli/commands.h"
#include "cli/mirror/back.h"
#include "proto/base/clock.h"

constexpr int IDLE_MS = 200;
constexpr int LEAVE_MS = 60000;

struct returning {
    struct sides *sides;
    const struct map *topics;
    int64_t groups;
};

/* An offset above the source's end would make a consumer start anew. -1: it does not go back. */
static int64_t offset_for(const struct returning *g, struct slice topic, int32_t partition,
                          int64_t offset)
{
    const struct back_ends *ends = map_find(g->topics, topic);
    return ends != nullptr && partition >= 0 && partition < ends->count
               ? MIN(offset, ends->offsets[partition])
               : -1;
}

static int stays_there(struct slice id)
{
    return say(STATUS_DONE,
               "group " SLICE_FMT " has members at the source, and keeps its offsets there",
               SLICE_ARG(id));
}

static int still_here(struct slice id)
{
    return say(STATUS_REFUSED,
               "group " SLICE_FMT " still has members here. Stop them, and run this again",
               SLICE_ARG(id));
}

static bool reads_any(const struct returning *g, const struct group *group)
{
    FOR_EACH (p, group->parts.items, group->parts.count)
        if (map_find(g->topics, p->topic) != nullptr)
            return true;
    return false;
}

/* Members of Kafka Streams do not leave when they stop. Their sessions have to run out. */
static int group_await(struct returning *g, struct slice id, struct group *out, int64_t deadline_ms)
{
    for (bool told = false;; told = true) {
        int status = group_look(g->sides->here, id, out);
        if (status == STATUS_DONE && out->error_code != ERR_NONE &&
            out->error_code != ERR_GROUP_ID_NOT_FOUND)
            return say_refused(out->error_code, SLICE_NULL, "group " SLICE_FMT, SLICE_ARG(id));
        if (status != STATUS_DONE || out->members_count == 0 || !reads_any(g, out) ||
            clock_monotonic_ms() >= deadline_ms || interrupts_seen() != 0)
            return status;
        if (!told)
            say(STATUS_DONE, "waiting for the members of group " SLICE_FMT " to leave",
                SLICE_ARG(id));
        vec_deinit(&out->parts);
        pause_ms(IDLE_MS);
    }
}

static int offsets_send(struct returning *g, struct slice id, const struct group *ours,
                        struct group *theirs)
{
    struct place *places =
        arena_need(&g->sides->here->arena, sizeof(*places) * (ours->parts.count + 1));
    size_t count = 0, further = 0;
    if (theirs->error_code != ERR_NONE && theirs->error_code != ERR_GROUP_ID_NOT_FOUND)
        return say_refused(theirs->error_code, SLICE_NULL, "group " SLICE_FMT " at the source",
                           SLICE_ARG(id));
    FOR_EACH (p, ours->parts.items, ours->parts.count) {
        int64_t offset = offset_for(g, p->topic, p->partition, p->committed);
        int64_t there = group_part(theirs, p->topic, p->partition)->committed;
        further += offset >= 0 && there > offset;
        if (offset >= 0 && offset > there)
            places[count++] = (struct place){p->topic, p->partition, .offset = offset};
    }
    if (further > 0)
        say(STATUS_DONE,
            "group " SLICE_FMT
            " is further on at the source in %zu partitions, and keeps these offsets",
            SLICE_ARG(id), further);
    int status = count > 0 ? group_commit(&g->sides->source, id, places, count) : STATUS_DONE;
    g->groups += status == STATUS_DONE;
    return status == STATUS_DONE && ours->members_count > 0 ? still_here(id) : status;
}

static int group_send(struct returning *g, struct slice id, int64_t deadline_ms)
{
    struct group ours, theirs = {0};
    bool any = false;
    int status = group_await(g, id, &ours, deadline_ms);
    FOR_EACH (p, ours.parts.items, ours.parts.count)
        any = any || offset_for(g, p->topic, p->partition, p->committed) >= 0;
    if (status == STATUS_DONE && any)
        status = group_look(&g->sides->source, id, &theirs);
    if (status == STATUS_DONE && any)
        status = theirs.members_count > 0 ? stays_there(id) : offsets_send(g, id, &ours, &theirs);
    vec_deinit(&ours.parts);
    vec_deinit(&theirs.parts);
    return status;
}

/* --- Queues --- */

static int starts_read(struct cluster *c, struct slice id, struct channel **to,
                       struct describe_share_group_offsets_group_result *out)
{
    struct describe_share_group_offsets_group group = {id, .topics_count = -1};
    struct describe_share_group_offsets_request in = {&group, 1};
    struct describe_share_group_offsets_response answer;
    int64_t deadline_ms = clock_monotonic_ms() + LEAD_PATIENCE_MS;
    int16_t err;
    do {
        int status = cluster_coordinator(c, id, to);
        if (status == STATUS_DONE)
            status = cluster_ask(c, *to, API_DESCRIBE_SHARE_GROUP_OFFSETS, 0, &in, &answer);
        if (status != STATUS_DONE || answer.groups_count != 1)
            return MAX(status, STATUS_REFUSED);
        *out = answer.groups[0];
        err = out->error_code;
        FOR_EACH (t, out->topics, out->topics_count)
            FOR_EACH (p, t->partitions, t->partitions_count)
                err = err != ERR_NONE ? err : p->error_code;
    } while (cluster_again(err, deadline_ms));
    if (err == ERR_NONE || err == ERR_GROUP_ID_NOT_FOUND || err == ERR_UNSUPPORTED_VERSION)
        return STATUS_DONE;
    return say_refused(err, SLICE_NULL, "share group " SLICE_FMT, SLICE_ARG(id));
}

static int64_t start_of(const struct describe_share_group_offsets_group_result *starts,
                        struct slice topic, int32_t partition)
{
    FOR_EACH (t, starts->topics, starts->topics_count)
        FOR_EACH (p, t->partitions, t->partitions_count)
            if (p->partition_index == partition && slice_equal(t->topic_name, topic))
                return p->start_offset;
    return -1;
}

static struct alter_share_group_offsets_request starts_further(
    const struct returning *g, const struct describe_share_group_offsets_group_result *ours,
    const struct describe_share_group_offsets_group_result *theirs)
{
    struct arena *arena = &g->sides->here->arena;
    struct alter_share_group_offsets_request in = {
        ours->group_id, alter_share_group_offsets_topic_array(arena, ours->topics_count), 0};
    FOR_EACH (t, ours->topics, ours->topics_count) {
        struct alter_share_group_offsets_topic topic = {
            t->topic_name, alter_share_group_offsets_partition_array(arena, t->partitions_count),
            0};
        FOR_EACH (p, t->partitions, t->partitions_count) {
            int64_t start = offset_for(g, t->topic_name, p->partition_index, p->start_offset);
            if (start > start_of(theirs, t->topic_name, p->partition_index))
                topic.partitions[topic.partitions_count++] =
                    (struct alter_share_group_offsets_partition){p->partition_index, start};
        }
        if (topic.partitions_count > 0)
            in.topics[in.topics_count++] = topic;
    }
    return in;
}

static int queue_send(struct returning *g, struct slice id, bool has_members)
{
    struct cluster *source = &g->sides->source;
    struct describe_share_group_offsets_group_result ours = {0},
                                                     theirs = {.error_code =
                                                                   ERR_UNSUPPORTED_VERSION};
    struct alter_share_group_offsets_response out = {0};
    struct channel *to;
    int status = starts_read(g->sides->here, id, &to, &ours);
    if (status != STATUS_DONE || starts_further(g, &ours, &theirs).topics_count == 0)
        return status;
    status = cluster_coordinator(source, id, &to);
    if (status == STATUS_DONE && channel_version(to, API_ALTER_SHARE_GROUP_OFFSETS, 0) == 0)
        status = starts_read(source, id, &to, &theirs);
    if (status != STATUS_DONE)
        return status;
    if (theirs.error_code == ERR_UNSUPPORTED_VERSION)
        return say(STATUS_DONE, "the source has no share groups, so " SLICE_FMT " does not go back",
                   SLICE_ARG(id));
    struct alter_share_group_offsets_request in = starts_further(g, &ours, &theirs);
    if (in.topics_count > 0 && (status = cluster_ask(source, to, API_ALTER_SHARE_GROUP_OFFSETS, 0,
                                                     &in, &out)) != STATUS_DONE)
        return status;
    FOR_EACH (t, out.responses, out.responses_count)
        FOR_EACH (p, t->partitions, t->partitions_count)
            out.error_code = out.error_code != ERR_NONE ? out.error_code : p->error_code;
    if (out.error_code == ERR_NON_EMPTY_GROUP)
        return stays_there(id);
    if (out.error_code != ERR_NONE)
        return say_refused(out.error_code, out.error_message,
                           "share group " SLICE_FMT " at the source", SLICE_ARG(id));
    g->groups++;
    return has_members ? still_here(id) : STATUS_DONE;
}

/* --- All groups --- */

/* Returns false if a live broker has not given its list. */
static bool groups_list(struct cluster *c, struct map *ids)
{
    struct metadata_response m;
    struct describe_cluster_response live;
    if (!cluster_metadata_again(c, nullptr, 0, &m) ||
        cluster_ask(c, nullptr, API_DESCRIBE_CLUSTER, 0, &(struct describe_cluster_request){0},
                    &live) != STATUS_DONE)
        return false;
    FOR_EACH (broker, live.brokers, live.brokers_count) {
        struct list_groups_response out;
        if (!lead_ask(&(struct lead){c, .leader = broker->broker_id}, API_LIST_GROUPS, 4,
                      &(struct list_groups_request){0}, &c->arena, &out) ||
            out.error_code != ERR_NONE)
            return false;
        FOR_EACH (it, out.groups, out.groups_count)
            map_put(ids, it->group_id, it);
    }
    return true;
}

int back_groups_send(struct sides *s, const struct map *topics, int64_t *groups)
{
    struct returning g = {s, topics, 0};
    int64_t deadline_ms = clock_monotonic_ms() + LEAVE_MS;
    struct map ids = {0};
    int status = STATUS_DONE;
    while (status == STATUS_DONE && !groups_list(s->here, &ids))
        if (!cluster_again(ERR_COORDINATOR_NOT_AVAILABLE, deadline_ms))
            status = say(STATUS_UNREACHED,
                         "the records were sent, but a broker does not list its groups");
    MAP_FOR_EACH (entry, &ids) {
        const struct list_groups_group *listed = entry->value;
        int one = slice_equals_text(listed->protocol_type, "share")
                      ? queue_send(&g, entry->key, !slice_equals_text(listed->group_state, "Empty"))
                      : group_send(&g, entry->key, deadline_ms);
        status = MAX(status, one);
    }
    *groups = g.groups;
    map_deinit(&ids);
    return status;
}
