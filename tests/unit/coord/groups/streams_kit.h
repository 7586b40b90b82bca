/* Helpers for tests of streams groups: topologies from text, and members that behave like
 * clients. */
#pragma once

#include "tests/unit/coord/metadata/metadata_kit.h"

#include "coord/groups/streams/streams_group.h"

constexpr int SK_SESSION_MS = 45000;
constexpr int SK_REBALANCE_MS = 60000;
constexpr int SK_MEMBERS = 24;
constexpr int SK_ITEMS = 8; /* of each list in a topology */

struct sk_member {
    char id[16];
    char process[16];
    const char *instance;
    uint16_t port; /* of its endpoint; 0: none */
    int32_t epoch;
    int32_t endpoints_epoch;
    struct partition_set told;
    struct partition_set has;
    bool keeps; /* it does not follow new assignments */
    bool deaf;  /* answers to it are lost */
    bool stops; /* it asks the application to shut down */
    struct streams_group_heartbeat_task_offset *offset;
};

struct streams_kit {
    struct kit kit;
    struct arena arena;
    struct streams_group g;
    struct streams_config config;
    struct streams_group_heartbeat_topology topology;
    struct buffer stored; /* the group as it was last written */
    int64_t now_ms;
    struct streams_heartbeat beat; /* the last one */
    struct streams_group_heartbeat_response out;
    struct sk_member members[SK_MEMBERS];
};

static inline void sk_word(struct streams_kit *k, struct streams_group_heartbeat_subtopology *s,
                           struct slice word)
{
    struct slice rest = slice_of(word.data + 1, word.size - 1), name, count;
    struct streams_group_heartbeat_copartition_group *group = s->copartition_groups;
    slice_next(&rest, '/', &name);
    struct streams_group_heartbeat_topic_info info = {.name = arena_copy(&k->arena, name)};
    if (slice_next(&rest, '/', &count))
        info.partitions = atoi((const char *)count.data);
    if (word.data[0] == '<') {
        group->source_topics[group->source_topics_count++] = (int16_t)s->source_topics_count;
        s->source_topics[s->source_topics_count++] = info.name;
    } else if (word.data[0] == '~') {
        group->repartition_source_topics[group->repartition_source_topics_count++] =
            (int16_t)s->repartition_source_topics_count;
        s->repartition_source_topics[s->repartition_source_topics_count++] = info;
    } else if (word.data[0] == '>') {
        s->repartition_sink_topics[s->repartition_sink_topics_count++] = info.name;
    } else if (word.data[0] == '+') {
        s->state_changelog_topics[s->state_changelog_topics_count++] = info;
    } else {
        s->copartition_groups_count = 1;
    }
}

/* Subtopologies are separated by ';'. Their words are "<source", "~repartition", "~fixed/3",
 * ">sink", "+changelog", and "=" if all inputs are joined. */
static inline void sk_topology(struct streams_kit *k, const char *text)
{
#define ITEMS(field) (field) = arena_need(&k->arena, SK_ITEMS * sizeof(*(field)))
    struct slice rest = slice_from_text(text), part, word;
    k->topology = (struct streams_group_heartbeat_topology){0};
    ITEMS(k->topology.subtopologies);
    while (slice_next(&rest, ';', &part)) {
        int32_t position = k->topology.subtopologies_count++;
        struct streams_group_heartbeat_subtopology *s = &k->topology.subtopologies[position];
        s->subtopology_id = arena_printf(&k->arena, "%d", position);
        ITEMS(s->source_topics);
        ITEMS(s->repartition_source_topics);
        ITEMS(s->repartition_sink_topics);
        ITEMS(s->state_changelog_topics);
        ITEMS(s->copartition_groups);
        ITEMS(s->copartition_groups->source_topics);
        ITEMS(s->copartition_groups->repartition_source_topics);
        while (slice_next(&part, ' ', &word))
            sk_word(k, s, word);
    }
#undef ITEMS
}

/* Member i is a thread of process i / threads. */
static inline struct streams_kit *sk_new(const char *topology, int threads)
{
    struct streams_kit *k = mem_zalloc(sizeof(*k));
    kit_init(&k->kit);
    kit_brokers(&k->kit, 1);
    arena_init(&k->arena, 0);
    streams_group_init(&k->g);
    k->config = (struct streams_config){
        .session_ms = SK_SESSION_MS, .heartbeat_ms = 5000, .size_max = SK_MEMBERS};
    k->now_ms = 1000000;
    sk_topology(k, topology);
    for (int i = 0; i < SK_MEMBERS; i++) {
        snprintf(k->members[i].id, sizeof(k->members[i].id), "m%d", i);
        snprintf(k->members[i].process, sizeof(k->members[i].process), "p%d", i / threads);
    }
    return k;
}

static inline void sk_forget(struct sk_member *m)
{
    partition_set_deinit(&m->told);
    partition_set_deinit(&m->has);
    m->epoch = m->endpoints_epoch = 0;
}

static inline void sk_free(struct streams_kit *k)
{
    FOR_EACH (m, k->members, SK_MEMBERS)
        sk_forget(m);
    streams_group_deinit(&k->g);
    buffer_deinit(&k->stored);
    arena_deinit(&k->arena);
    kit_deinit(&k->kit);
    free(k);
}

static inline void sk_topic(struct streams_kit *k, const char *name, int32_t partitions)
{
    assert_int_equal(kit_topic(&k->kit, name, partitions, 1), ERR_NONE);
}

static inline struct consumer_event sk_event(struct streams_kit *k)
{
    k->g.config = k->config;
    return (struct consumer_event){.img = kit_image(&k->kit), .now_ms = k->now_ms};
}

/* An event that does not ask for a write must have left the durable state as it was. */
static inline void sk_write(struct streams_kit *k, struct group_effects *fx)
{
    struct buffer now = {0};
    streams_group_encode(&k->g, 7, &now);
    if (!fx->changed && k->stored.size > 0)
        assert_true(slice_equal(buffer_slice(&now), buffer_slice(&k->stored)));
    if (fx->changed) {
        buffer_clear(&k->stored);
        buffer_append_slice(&k->stored, buffer_slice(&now));
    }
    buffer_deinit(&now);
    group_effects_deinit(fx);
}

/* Another coordinator goes on with what was written. */
static inline void sk_failover(struct streams_kit *k)
{
    int64_t time_ms;
    streams_group_deinit(&k->g);
    streams_group_init(&k->g);
    struct consumer_event event = sk_event(k);
    if (k->stored.size > 0)
        assert_int_equal(streams_group_decode(&k->g, buffer_slice(&k->stored), &event, &time_ms),
                         0);
}

static inline void sk_pass(struct streams_kit *k, int64_t ms)
{
    struct group_effects fx;
    group_effects_init(&fx);
    k->now_ms += ms;
    struct consumer_event event = sk_event(k);
    if (streams_group_deadline(&k->g) <= k->now_ms)
        streams_group_tick(&k->g, &event, &fx);
    assert_true(streams_group_deadline(&k->g) > k->now_ms);
    sk_write(k, &fx);
}

static inline struct streams_group_heartbeat_task_ids *sk_tasks(struct streams_kit *k,
                                                                const struct partition_set *set,
                                                                enum task_role role, int32_t *count)
{
    struct streams_group_heartbeat_task_ids *list =
        streams_group_heartbeat_task_ids_array(&k->arena, (int32_t)set->count);
    *count = 0;
    FOR_EACH (task, set->items, set->count)
        if (task_role(task) == role)
            list[(*count)++] = (struct streams_group_heartbeat_task_ids){
                arena_printf(&k->arena, "%d", task_subtopology(task)), &task->index, 1};
    return list;
}

static inline void sk_take(struct partition_set *set, enum task_role role,
                           const struct streams_group_heartbeat_task_ids_result *list,
                           int32_t count)
{
    FOR_EACH (ids, list, count)
        FOR_EACH (index, ids->partitions, ids->partitions_count)
            partition_set_push(set, task_key(role, ids->subtopology_id.data[0] - '0'), *index, 0);
    partition_set_sort(set);
}

static inline void sk_hear(struct streams_kit *k, struct sk_member *m)
{
    const struct streams_group_heartbeat_response *out = &k->out;
    m->epoch = out->member_epoch;
    m->endpoints_epoch = out->endpoint_information_epoch;
    if (out->active_tasks_count >= 0) {
        vec_clear(&m->told);
        sk_take(&m->told, TASK_ACTIVE, out->active_tasks, out->active_tasks_count);
        sk_take(&m->told, TASK_STANDBY, out->standby_tasks, out->standby_tasks_count);
    }
    if (!m->keeps)
        partition_set_copy(&m->has, &m->told);
}

static inline enum error_code sk_send(struct streams_kit *k, int i, int32_t epoch)
{
    struct sk_member *m = &k->members[i];
    struct streams_group_heartbeat_endpoint endpoint = {SLICE("host"), m->port};
    struct streams_group_heartbeat_request in;
    struct group_effects fx;
    struct slice message;
    if (epoch <= 0)
        sk_forget(m);
    streams_group_heartbeat_request_init(&in);
    in.group_id = SLICE("g");
    in.member_id = slice_from_text(m->id);
    in.member_epoch = epoch;
    in.endpoint_information_epoch = m->endpoints_epoch;
    in.instance_id = slice_from_text(m->instance);
    in.active_tasks = sk_tasks(k, &m->has, TASK_ACTIVE, &in.active_tasks_count);
    in.standby_tasks = sk_tasks(k, &m->has, TASK_STANDBY, &in.standby_tasks_count);
    in.warmup_tasks_count = 0;
    in.shutdown_application = m->stops;
    in.task_offsets = m->offset;
    in.task_offsets_count = m->offset != nullptr ? 1 : -1;
    if (epoch == 0) {
        in.rebalance_timeout_ms = SK_REBALANCE_MS;
        in.topology = &k->topology;
        in.process_id = slice_from_text(m->process);
        in.user_endpoint = m->port != 0 ? &endpoint : nullptr;
    }
    assert_int_equal(streams_request_check(&in, &k->arena, &message), ERR_NONE);
    streams_group_heartbeat_response_init(&k->out);
    k->beat = (struct streams_heartbeat){
        .in = &in, .client_id = SLICE("c"), .client_host = SLICE("/h"), .arena = &k->arena};
    k->beat.out = &k->out;
    group_effects_init(&fx);
    struct consumer_event event = sk_event(k);
    streams_group_heartbeat(&k->g, &k->beat, &event, &fx);
    k->beat.in = nullptr;
    assert_false(k->out.error_code != ERR_NONE && fx.changed);
    sk_write(k, &fx);
    if (k->out.error_code == ERR_NONE && epoch >= 0 && !m->deaf)
        sk_hear(k, m);
    return (enum error_code)k->out.error_code;
}

/* Joins if the member has no epoch. */
static inline void sk_beat(struct streams_kit *k, int i)
{
    assert_int_equal(sk_send(k, i, k->members[i].epoch), ERR_NONE);
}

static inline void sk_create_missing(struct streams_kit *k)
{
    FOR_EACH (info, k->beat.missing, k->beat.missing_count) {
        char *name = slice_to_text(info->name);
        sk_topic(k, name, info->partitions);
        free(name);
    }
}

/* No task is active twice, and no process has a task twice. */
static inline void sk_check(const struct streams_kit *k)
{
    FOR_EACH (a, k->members, SK_MEMBERS)
        FOR_EACH (task, a->has.items, a->has.count)
            FOR_EACH (b, k->members, SK_MEMBERS) {
                bool near = strcmp(a->process, b->process) == 0;
                for (enum task_role role = TASK_ACTIVE; role <= TASK_STANDBY; role++) {
                    const struct set_partition *other = partition_set_find(
                        &b->has, task_key(role, task_subtopology(task)), task->index);
                    if (other != nullptr && other != task)
                        assert_true(!near &&
                                    (role == TASK_STANDBY || task_role(task) == TASK_STANDBY));
                }
            }
}

/* The members from `first` up to `end` send heartbeats until the group is stable. */
static inline void sk_settle(struct streams_kit *k, int first, int end)
{
    for (int round = 0; round < 8; round++)
        for (int i = first; i < end; i++) {
            sk_beat(k, i);
            sk_create_missing(k);
            sk_check(k);
        }
    assert_string_equal(streams_group_state_name(&k->g), "Stable");
}

static inline int sk_count(const struct streams_kit *k, int i, enum task_role role)
{
    int count = 0;
    FOR_EACH (task, k->members[i].has.items, k->members[i].has.count)
        count += task_role(task) == role;
    return count;
}

/* The statuses of the last answer, as "code: detail" with "|" between them. */
static inline const char *sk_statuses(struct streams_kit *k)
{
    struct slice all = SLICE("");
    FOR_EACH (s, k->out.status, k->out.status_count)
        all = arena_printf(&k->arena, SLICE_FMT "%s%d: " SLICE_FMT, SLICE_ARG(all),
                           all.size > 0 ? "|" : "", s->status_code, SLICE_ARG(s->status_detail));
    char *text = arena_need(&k->arena, all.size + 1);
    return memcpy(text, all.data, all.size);
}
