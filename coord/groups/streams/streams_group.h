/*
 * One streams group (KIP-1071, StreamsGroupHeartbeat). Pure.
 *
 * It works like a group of the consumer protocol (group_consumer.h), but members get tasks. A task
 * is one partition number of one subtopology. One member has it as an active task. Others may have
 * it as a standby task, and keep a copy of its stores.
 *
 * Members are threads, and the members of a process share its folder of stores. So an active task
 * never belongs to two members at a time, and a process never has a task twice, in any role.
 *
 * An event sets fx->changed when the durable state has changed. The caller sends an answer only
 * once the state that it was made from is durable.
 */
#pragma once

#include "coord/groups/consumer/group_consumer.h"
#include "coord/groups/streams/streams_topology.h"

constexpr int STREAMS_BLOB_VERSION = 4;

/* A set of tasks is a struct partition_set. The place of a topic's id has the task's role and the
 * position of its subtopology, so the set is sorted by these. */
enum task_role { TASK_ACTIVE, TASK_STANDBY, TASK_WARMUP };

static inline struct uuid task_key(enum task_role role, int32_t subtopology)
{
    return (struct uuid){{(uint8_t)role, (uint8_t)(subtopology >> 8), (uint8_t)subtopology}};
}

static inline enum task_role task_role(const struct set_partition *task)
{
    return (enum task_role)task->topic.bytes[0];
}

static inline int32_t task_subtopology(const struct set_partition *task)
{
    return task->topic.bytes[1] << 8 | task->topic.bytes[2];
}

/* How far a process has read the changelogs of a task, or where they end. */
struct task_offset {
    int32_t subtopology;
    int32_t partition;
    int64_t offset;
};

struct task_offsets {
    struct task_offset *items;
    size_t count, capacity;
};

struct streams_tag {
    struct slice key;
    struct slice value;
};

struct streams_member {
    struct slice id;
    struct slice instance_id; /* null: a dynamic member */
    struct slice rack;        /* null: none */
    struct slice client_id;
    struct slice client_host;
    struct slice process_id;
    struct slice host; /* of its endpoint for interactive queries; null: it has none */
    uint16_t port;
    VEC(struct streams_tag) tags;
    int32_t rebalance_timeout_ms;
    int32_t topology_epoch;

    int32_t epoch; /* CONSUMER_EPOCH_LEAVE_STATIC: it left for a while */
    int32_t previous_epoch;
    enum consumer_state state;
    struct partition_set assigned; /* tasks that it may run */
    struct partition_set revoking; /* tasks that it still has and was told to give up */
    struct partition_set target;

    /* not durable */
    struct task_offsets offsets, end_offsets;
    int64_t session_deadline_ms;
    int64_t revoke_deadline_ms; /* GROUP_NEVER: it has nothing to give up */
    int64_t connected_us;       /* when the newest connection that it committed on was opened */
    struct given_up given_up;
};

struct streams_config {
    int32_t session_ms;
    int32_t heartbeat_ms;
    int32_t size_max;
    int32_t assignment_interval_ms;
    int32_t initial_delay_ms;
    int32_t standbys;
    int32_t offsets_interval_ms; /* this and the next are only told to the members */
    int64_t recovery_lag;
};

struct streams_group {
    struct streams_config config;      /* the caller sets it before each event */
    struct streams_topology *topology; /* NULL: no member has ever joined */
    int32_t epoch;
    int32_t assignment_epoch;
    int32_t endpoints_epoch; /* changes with the tasks of members that have an endpoint */
    uint64_t topics_hash;    /* the topology's, when the epoch began */
    int32_t standbys;        /* the setting, when the epoch began */
    struct slice stopper;    /* the member that asked all to shut down; null: none */
    struct map members;      /* id -> struct streams_member, in the order of joining */

    /* not durable */
    int64_t delay_end_ms;    /* of the wait for more members; GROUP_NEVER: there is none */
    int64_t assign_after_ms; /* earliest time of the next assignment */
    bool is_unchecked;       /* see group_checks.h */
};

void streams_group_init(struct streams_group *g);
void streams_group_deinit(struct streams_group *g);

struct streams_heartbeat {
    const struct streams_group_heartbeat_request *in; /* streams_request_check() has passed */
    struct slice client_id;
    struct slice client_host;
    struct slice required_tags; /* keys that members should have, separated by commas */
    struct arena *arena;        /* gets all that the two fields below point to */
    struct streams_group_heartbeat_response *out;
    /* The internal topics that the caller should create, with their partition counts. */
    struct streams_group_heartbeat_topic_info *missing;
    int32_t missing_count;
};

/* Checks the fields of a heartbeat that do not depend on the group. */
enum error_code streams_request_check(const struct streams_group_heartbeat_request *in,
                                      struct arena *arena, struct slice *message);
/* Fills beat->out. A heartbeat that is refused changes nothing. */
void streams_group_heartbeat(struct streams_group *g, struct streams_heartbeat *beat,
                             const struct consumer_event *event, struct group_effects *fx);

/* Does everything that is due at event->now_ms. Returns how many members were removed. */
int streams_group_tick(struct streams_group *g, const struct consumer_event *event,
                       struct group_effects *fx);
int64_t streams_group_deadline(const struct streams_group *g);
void streams_group_postpone(struct streams_group *g, struct group_break b);

struct command_offset;
struct commit_offsets;
/* A member that does not know its newest epoch yet may still commit for active tasks that it had in
 * its older epoch and still has. `modern`: the request's version has member epochs. */
enum error_code streams_group_check_commit(const struct streams_group *g, struct slice member_id,
                                           int32_t epoch, bool modern,
                                           const struct commit_offsets *c);
/* As group_consumer_lacks(). */
const struct given_up *streams_group_lacks(const struct streams_group *g, struct slice member_id,
                                           const struct command_offset *row);
/* A null id with epoch -1 is allowed for any client. */
enum error_code streams_group_check_fetch(const struct streams_group *g, struct slice member_id,
                                          int32_t epoch);
bool streams_group_subscribes(const struct streams_group *g, struct slice topic);

[[nodiscard]] bool streams_group_invariant(const struct streams_group *g, enum group_depth depth);

/* The name that Kafka uses. */
const char *streams_group_state_name(const struct streams_group *g);
/* Everything in `out` is in the arena. */
void streams_group_describe(struct streams_group *g, const struct image *img, struct arena *arena,
                            struct streams_group_describe_group *out);
size_t streams_group_bytes(const struct streams_group *g);

/* Like those of a classic group. The group to decode into has its `config`. */
void streams_group_encode(const struct streams_group *g, int64_t time_ms, struct buffer *out);
[[nodiscard]] int streams_group_decode(struct streams_group *g, struct slice blob,
                                       const struct consumer_event *event, int64_t *time_ms);
