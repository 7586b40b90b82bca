/* Looks at a source without changing anything. */
#include "broker/features/mirror/actions.h"
#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/offsets.h"
#include "broker/features/mirror/promotion/differences.h"
#include "broker/features/mirror/schemas/follow.h"
#include "broker/features/mirror/task/requests.h"
#include "proto/records_old.h"

static bool allows(const struct metadata_topic_result *topic, enum acl_operation operation)
{
    return topic->topic_authorized_operations == INT32_MIN ||
           (topic->topic_authorized_operations & 1 << operation) != 0;
}

constexpr int SAMPLE_BYTES = 16384;     /* of each partition */
constexpr int SAMPLES_BYTES = 16 << 20; /* of a broker */

constexpr int LATEST = -1;
constexpr int EARLIEST = -2;
constexpr int EARLIEST_LOCAL = -4;

struct chosen {
    const struct metadata_topic_result *topic;
    double bytes, offsets; /* on one replica's disk */
    double stored;         /* offsets that only the source's object store has */
    int64_t *starts;       /* by partition */
    int64_t *local_starts; /* by partition; -1: not known */
};

/* Returns the bytes of one replica of each chosen topic, or -1. */
static double bytes_read(struct mirror_task *task, const struct metadata_response *m,
                         const struct map *chosen)
{
    struct describe_log_dirs_request in = {.topics_count = -1};
    double bytes = 0;
    FOR_EACH (broker, m->brokers, m->brokers_count) {
        const struct describe_log_dirs_response *out =
            task_try(task, broker->node_id, API_DESCRIBE_LOG_DIRS, &in, "the size of its topics");
        if (out == nullptr || out->results_count <= 0)
            return -1;
        FOR_EACH (dir, out->results, out->results_count) {
            FOR_EACH (t, dir->topics, dir->topics_count) {
                struct chosen *c = map_find(chosen, t->name);
                if (c == nullptr)
                    continue;
                FOR_EACH (p, t->partitions, t->partitions_count)
                    c->bytes += (double)p->partition_size /
                                MAX(c->topic->partitions->replica_nodes_count, 1);
            }
        }
    }
    MAP_FOR_EACH (entry, chosen)
        bytes += ((const struct chosen *)entry->value)->bytes;
    return bytes;
}

/* A source that does not know EARLIEST_LOCAL refuses it, or answers with a record's time. */
static void offsets_take(struct chosen *c, const struct list_offsets_topic_result *t, int64_t when)
{
    if (c == nullptr)
        return;
    FOR_EACH (p, t->partitions, t->partitions_count) {
        if (p->error_code != ERR_NONE || p->timestamp != -1 || p->offset < 0 ||
            p->partition_index < 0 || p->partition_index >= c->topic->partitions_count)
            continue;
        int64_t *local = &c->local_starts[p->partition_index];
        if (when == EARLIEST)
            c->starts[p->partition_index] = p->offset;
        if (when == EARLIEST_LOCAL)
            *local = p->offset;
        else if (*local >= 0 && when == EARLIEST)
            c->stored += (double)MAX(*local - p->offset, 0);
        else if (*local >= 0)
            c->offsets += (double)MAX(p->offset - *local, 0);
    }
}

static bool offsets_read(struct mirror_task *task, int32_t broker, const struct map *chosen,
                         int64_t when)
{
    struct list_offsets_request in = {
        .replica_id = -1, .topics = list_offsets_topic_array(&task->arena, (int32_t)chosen->count)};
    MAP_FOR_EACH (entry, chosen) {
        const struct metadata_topic_result *t = ((const struct chosen *)entry->value)->topic;
        struct list_offsets_topic led = {
            t->name, list_offsets_partition_array(&task->arena, t->partitions_count), 0};
        FOR_EACH (p, t->partitions, t->partitions_count)
            if (p->leader_id == broker)
                led.partitions[led.partitions_count++] =
                    (struct list_offsets_partition){p->partition_index, -1, when};
        if (led.partitions_count > 0)
            in.topics[in.topics_count++] = led;
    }
    const struct list_offsets_response *out =
        in.topics_count > 0
            ? task_try(task, broker, API_LIST_OFFSETS, &in, "what its tiered storage has")
            : nullptr;
    for (int32_t i = 0; out != nullptr && i < out->topics_count; i++)
        offsets_take(map_find(chosen, out->topics[i].name), &out->topics[i], when);
    return out != nullptr;
}

/* No call tells the size of a store. So its records count like those on the disks. */
static void stored_tell(struct mirror_task *task, const struct metadata_response *m,
                        const struct map *chosen)
{
    bool any = false;
    FOR_EACH (b, m->brokers, m->brokers_count)
        if (offsets_read(task, b->node_id, chosen, EARLIEST_LOCAL) &&
            offsets_read(task, b->node_id, chosen, EARLIEST))
            (void)offsets_read(task, b->node_id, chosen, LATEST);
    MAP_FOR_EACH (entry, chosen) {
        const struct chosen *c = entry->value;
        if (c->stored < 1)
            continue;
        struct slice size = c->offsets > 0 && c->bytes > 0
                                ? arena_printf(&task->arena, "about %.1f MB",
                                               c->stored * c->bytes / c->offsets / 1e6)
                                : SLICE("of unknown size");
        task_note(task,
                  "Topic " SLICE_FMT
                  " has %.0f more offsets in the source's tiered storage, " SLICE_FMT ".",
                  SLICE_ARG(entry->key), c->stored, SLICE_ARG(size));
        any = true;
    }
    if (any)
        task_note(task, "Without a store here, all of that is copied to the disks.");
}

static void unreadable(struct mirror_task *task, struct slice topic)
{
    task_problem(task,
                 "The source refuses the records of topic " SLICE_FMT
                 ": the mirror's user needs READ on it.",
                 SLICE_ARG(topic));
}

static void sample_tell(struct mirror_task *task, const struct fetch_topic_result *t)
{
    FOR_EACH (p, t->partitions, t->partitions_count) {
        if (records_have_old(p->records.bytes))
            task_note(task,
                      "Topic " SLICE_FMT
                      " has records in a format from before Kafka 0.11. They are "
                      "converted, and keep their offsets.",
                      SLICE_ARG(t->topic));
        if (p->error_code == ERR_TOPIC_AUTHORIZATION_FAILED)
            unreadable(task, t->topic);
        else if (p->error_code != ERR_NONE && p->error_code != ERR_OFFSET_OUT_OF_RANGE &&
                 (!error_is_retriable(p->error_code) || p->error_code == ERR_CORRUPT_MESSAGE))
            task_problem(task,
                         "The source does not give the records of topic " SLICE_FMT
                         ", partition %d: %s.",
                         SLICE_ARG(t->topic), p->partition_index, error_name(p->error_code));
    }
}

/* Reads the beginning of each partition that this broker leads. */
static void samples_read(struct mirror_task *task, int32_t broker, const struct map *chosen)
{
    struct fetch_request in;
    fetch_request_init(&in);
    in.max_bytes = SAMPLES_BYTES;
    in.topics = fetch_topic_array(&task->arena, (int32_t)chosen->count);
    MAP_FOR_EACH (entry, chosen) {
        const struct chosen *c = entry->value;
        int32_t count = c->topic->partitions_count;
        struct fetch_topic led = {entry->key,
                                  .partitions = fetch_partition_array(&task->arena, count)};
        FOR_EACH (p, c->topic->partitions, count) {
            if (p->leader_id != broker || p->partition_index < 0 || p->partition_index >= count)
                continue;
            struct fetch_partition *first = &led.partitions[led.partitions_count++];
            first->partition = p->partition_index;
            first->fetch_offset = c->starts[p->partition_index];
            first->partition_max_bytes = SAMPLE_BYTES;
        }
        if (led.partitions_count > 0)
            in.topics[in.topics_count++] = led;
    }
    const struct fetch_response *out =
        in.topics_count > 0 ? task_try(task, broker, API_FETCH, &in, "its first records") : nullptr;
    for (int32_t i = 0; out != nullptr && i < out->responses_count; i++)
        sample_tell(task, &out->responses[i]);
}

static void topics_tell(struct mirror_task *task, const struct metadata_response *m)
{
    struct map chosen = {0};
    int64_t partitions = 0;
    int16_t replicas = 0;
    FOR_EACH (topic, m->topics, m->topics_count) {
        if (!topic->is_internal && !topics_choose(task, topic->name) &&
            (task->topics == nullptr || regex_matches(task->topics, topic->name)))
            task_note(task, "Topic " SLICE_FMT " is left out.", SLICE_ARG(topic->name));
        if (topic->partitions_count <= 0 || topic->is_internal || !topics_choose(task, topic->name))
            continue;
        struct chosen *c = TASK_ARRAY(task, struct chosen, 1);
        *c = (struct chosen){topic, .starts = TASK_ARRAY(task, int64_t, topic->partitions_count),
                             .local_starts = TASK_ARRAY(task, int64_t, topic->partitions_count)};
        FOR_EACH (start, c->local_starts, topic->partitions_count)
            *start = -1;
        map_put(&chosen, topic->name, c);
        partitions += topic->partitions_count;
        replicas = MAX(replicas, topics_replicas(task, topic));
        if (uuid_is_zero(topic->topic_id))
            task_note(
                task,
                "The source has no topic ids. A topic is known by its name and its last batch.");
        if (!allows(topic, ACL_READ))
            unreadable(task, topic->name);
    }
    double bytes = chosen.count > 0 ? bytes_read(task, m, &chosen) : -1;
    if (chosen.count == 0)
        task_note(
            task,
            "No topic is chosen yet. Topics without DESCRIBE for the mirror's user are not seen.");
    else
        task_note(task, "Topics: %zu, with %lld partitions. Replicas here: up to %d.", chosen.count,
                  (long long)partitions, replicas);
    if (bytes >= 0)
        task_note(task, "One replica of all of them takes %.1f %s.",
                  bytes / (bytes < 1e9 ? 1e6 : 1e9), bytes < 1e9 ? "MB" : "GB");
    stored_tell(task, m, &chosen);
    FOR_EACH (b, m->brokers, m->brokers_count)
        samples_read(task, b->node_id, &chosen);
    map_deinit(&chosen);
}

const struct metadata_response *check_source(struct mirror_task *task)
{
    struct groups_seen seen;
    int32_t acls, quotas;
    const struct metadata_response *m = topics_ask(task, nullptr, -1, true);
    if (m == nullptr)
        return nullptr;
    if (m->cluster_id.size == 0 || slice_equal(m->cluster_id, task->img->cluster_id)) {
        task_problem(task, m->cluster_id.size == 0 ? "The source has no cluster id."
                                                   : "The source is this cluster itself.");
        return nullptr;
    }
    task_note(task, "The source is cluster " SLICE_FMT ". Brokers: %d.", SLICE_ARG(m->cluster_id),
              m->brokers_count);
    if (!requests_check(task, m))
        return nullptr;
    task->dry = true;
    topics_tell(task, m);
    check_patterns(task, m);
    (void)topics_copy(task, m);
    if (offsets_count(task, &seen))
        task_note(task, "Groups: %d, of which %d have members.", seen.groups, seen.with_members);
    if (seen.share_groups > 0)
        task_note(task, "Share groups: %d.", seen.share_groups);
    bool known = acls_copy(task, &acls);
    if (quotas_copy(task, &quotas) && known)
        task_note(task, "ACLs: %d. Quotas: %d.", acls, quotas);
    if (task_copies(task, "users") && users_missing(task, false) < 0)
        task_note(task, "So verify and promote cannot compare the users. Add --without users.");
    (void)schemas_check(task);
    differences_of_brokers(task);
    task_note(task, "Not copied: delegation tokens, and what is in the files of the "
                    "source's brokers, such as super.users and the rules for principals.");
    task->dry = false;
    return m;
}
