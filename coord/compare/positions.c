/* Compares where groups are: committed offsets, and the start offsets of queues. */
#include "coord/compare/look.h"

constexpr int GROUPS_AT_ONCE = 500;

struct position {
    struct slice group;
    const struct describe_mirrors_topic *topic;
    int32_t partition;
    int64_t offsets[2]; /* by side; -1: none */
};

struct positions {
    struct look *look;
    struct map all;    /* "group:topic:partition" -> struct position; those that the source has */
    struct map groups; /* of these */
    struct map moved;  /* groups that have had members here */
};

typedef void positions_read(struct positions *p, enum compare_side side, int32_t broker,
                            const struct slice *groups, int32_t count);

static void position_note(struct positions *p, enum compare_side side, struct position at,
                          int64_t offset)
{
    struct slice name = LOOK_TEXT(p->look, SLICE_FMT ":" SLICE_FMT ":%d", SLICE_ARG(at.group),
                                  SLICE_ARG(at.topic->name), at.partition);
    struct position *known = map_find(&p->all, name);
    if (known == nullptr && side == AT_SOURCE && offset >= 0) {
        known = arena_need(&p->look->answers, sizeof(*known));
        *known = (struct position){at.group, at.topic, at.partition, {-1, -1}};
        map_put(&p->all, name, known);
        map_put(&p->groups, at.group, p);
    }
    if (known != nullptr)
        known->offsets[side] = offset;
}

static bool sees_group(struct look *l, enum compare_side side, int16_t err, struct slice group)
{
    return err == ERR_NONE ||
           (err != ERR_GROUP_ID_NOT_FOUND &&
            look_sees(l, side, err,
                      (const char *)LOOK_TEXT(l, "group " SLICE_FMT, SLICE_ARG(group)).data));
}

static void committed_read(struct positions *p, enum compare_side side, int32_t broker,
                           const struct slice *groups, int32_t count)
{
    struct look *l = p->look;
    struct offset_fetch_request in = {.groups = offset_fetch_group_array(&l->answers, count),
                                      .groups_count = count};
    for (int32_t i = 0; i < count; i++) {
        in.groups[i].group_id = groups[i];
        in.groups[i].topics_count = -1;
    }
    const struct offset_fetch_response *out =
        look_ask(l, (struct compare_question){side, broker, API_OFFSET_FETCH, 9, &in}, "offsets");
    if (out == nullptr)
        return;
    FOR_EACH (g, out->groups, out->groups_count) {
        if (!sees_group(l, side, g->error_code, g->group_id))
            continue;
        FOR_EACH (t, g->topics, g->topics_count) {
            struct position at = {g->group_id, .topic = map_find(&l->scope->topics, t->name)};
            if (at.topic == nullptr)
                continue;
            FOR_EACH (it, t->partitions, t->partitions_count) {
                at.partition = it->partition_index;
                if (sees_group(l, side, it->error_code, g->group_id))
                    position_note(p, side, at, it->committed_offset);
            }
        }
    }
}

static void starts_read(struct positions *p, enum compare_side side, int32_t broker,
                        const struct slice *groups, int32_t count)
{
    struct look *l = p->look;
    struct describe_share_group_offsets_request in = {
        describe_share_group_offsets_group_array(&l->answers, count), count};
    for (int32_t i = 0; i < count; i++)
        in.groups[i] = (struct describe_share_group_offsets_group){groups[i], .topics_count = -1};
    const struct describe_share_group_offsets_response *out = look_ask(
        l, (struct compare_question){side, broker, API_DESCRIBE_SHARE_GROUP_OFFSETS, 0, &in},
        "queues");
    if (out == nullptr)
        return;
    FOR_EACH (g, out->groups, out->groups_count) {
        if (!sees_group(l, side, g->error_code, g->group_id))
            continue;
        FOR_EACH (t, g->topics, g->topics_count) {
            struct position at = {g->group_id, .topic = map_find(&l->scope->topics, t->topic_name)};
            if (at.topic == nullptr)
                continue;
            FOR_EACH (it, t->partitions, t->partitions_count) {
                at.partition = it->partition_index;
                if (sees_group(l, side, it->error_code, g->group_id))
                    position_note(p, side, at, it->start_offset);
            }
        }
    }
}

/* Each broker lists the groups that it coordinates. A group without a protocol has had no member.
 * A share group always has one. */
static void side_read(struct positions *p, enum compare_side side, bool shares)
{
    struct look *l = p->look;
    positions_read *read = shares ? starts_read : committed_read;
    struct list_groups_request in = {0};
    int32_t brokers_count;
    const int32_t *brokers = look_brokers(l, side, &brokers_count);
    FOR_EACH (broker, brokers, brokers_count) {
        const struct list_groups_response *out = look_ask(
            l, (struct compare_question){side, *broker, API_LIST_GROUPS, 4, &in}, "the groups");
        if (out == nullptr || !look_sees(l, side, out->error_code, "the groups"))
            return;
        struct slice *ids = LOOK_ARRAY(l, struct slice, out->groups_count);
        int32_t count = 0;
        FOR_EACH (g, out->groups, out->groups_count) {
            if (slice_equals_text(g->protocol_type, "share") != shares ||
                !scope_has_group(l->scope, g->group_id) ||
                (side == AT_COPY && map_find(&p->groups, g->group_id) == nullptr))
                continue;
            ids[count++] = g->group_id;
            if (side == AT_COPY &&
                (shares ? !slice_equals_text(g->group_state, "Empty") : g->protocol_type.size > 0))
                map_put(&p->moved, g->group_id, p);
        }
        for (int32_t from = 0; from < count; from += GROUPS_AT_ONCE)
            read(p, side, *broker, ids + from, MIN(count - from, GROUPS_AT_ONCE));
    }
}

/* The group may be at work. So each offset counts that it may have had since the first round. No
 * copy of an offset is above the copy of the records. */
static bool is_copied(struct look *l, struct slice name, const struct position *at)
{
    int64_t now = at->offsets[AT_SOURCE], here = at->offsets[AT_COPY];
    bool known = at->partition >= 0 && at->partition < at->topic->partitions_count;
    int64_t end = known ? at->topic->partitions[at->partition].end : -1;
    if (map_find(l->firsts, name) == nullptr)
        map_put(l->firsts, name, (void *)((uintptr_t)now + 1));
    int64_t first = (int64_t)((uintptr_t)map_find(l->firsts, name) - 1);
    if (here < 0 || is_promoted(at->topic))
        return here >= 0;
    return here <= MAX(first, now) && (here >= MIN(first, now) || (end >= 0 && here >= end));
}

static void positions_look(struct look *l, bool shares)
{
    struct positions p = {.look = l};
    struct map ahead = {0};
    side_read(&p, AT_SOURCE, shares);
    if (p.all.count > 0)
        side_read(&p, AT_COPY, shares);
    MAP_FOR_EACH (entry, &p.all) {
        const struct position *at = entry->value;
        int64_t there = at->offsets[AT_SOURCE], here = at->offsets[AT_COPY];
        if (is_copied(l, entry->key, at))
            continue;
        struct slice ours = here < 0 ? SLICE("none") : LOOK_TEXT(l, "%lld", (long long)here);
        bool reads_here = l->order->offsets_are_fresh || map_find(&p.moved, at->group) != nullptr;
        if (here < there || !reads_here)
            look_differs(l, MAY_PASS, entry->key,
                         "Group " SLICE_FMT " has %soffset %lld of topic " SLICE_FMT
                         ", partition %d, at the source, and " SLICE_FMT " here.",
                         SLICE_ARG(at->group), shares ? "start " : "", (long long)there,
                         SLICE_ARG(at->topic->name), at->partition, SLICE_ARG(ours));
        else if (map_put(&ahead, at->group, l) == nullptr)
            look_note(l, "Group " SLICE_FMT " is further on here than at the source.",
                      SLICE_ARG(at->group));
    }
    l->compared = (int64_t)p.groups.count;
    if (shares && !l->failed)
        group_settings_look(l, &p.groups);
    map_deinit(&ahead);
    map_deinit(&p.all);
    map_deinit(&p.groups);
    map_deinit(&p.moved);
}

void offsets_look(struct look *l)
{
    positions_look(l, false);
}

void queues_look(struct look *l)
{
    positions_look(l, true);
}
