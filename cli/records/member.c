/* Takes part in a consumer group. */
#include "cli/records/member.h"

#include <errno.h>

#include "proto/base/clock.h"
#include "proto/base/ids.h"
#include "proto/base/rng.h"

constexpr int ASK_MS = 5000;
constexpr int AGAIN_MS = 200;
constexpr int REBALANCE_TIMEOUT_MS = 60000;
constexpr int COMMIT_EVERY_MS = 5000;
constexpr int LOST_MAX_MS = 60000;
constexpr int EPOCH_LEAVE = -1;
constexpr int COMMIT_BY_ID = 10; /* a broker without this version gets the topic names */

enum position_kind reset_position(const struct settings *s)
{
    static const char KEY[] = "auto.offset.reset";
    if (setting_is(s, KEY, "earliest") || setting_is(s, KEY, "smallest") ||
        setting_is(s, KEY, "beginning"))
        return POSITION_BEGINNING;
    return setting(s, KEY) == nullptr || setting_is(s, KEY, "latest") ||
                   setting_is(s, KEY, "largest") || setting_is(s, KEY, "end")
               ? POSITION_BEFORE_END
               : POSITION_NONE;
}

void member_start(struct member *m, struct cluster *c, struct reader *r, struct slice group,
                  const struct slice *topics, int32_t topics_count)
{
    *m = (struct member){.cluster = c,
                         .reader = r,
                         .group = group,
                         .topics = topics,
                         .topics_count = topics_count,
                         .without.kind = reset_position(&c->settings)};
    m->ids = arena_need(&c->arena, sizeof(*m->ids) * (size_t)topics_count);
    uuid_to_text(rng_system_uuid(), m->id);
}

/* --- the coordinator --- */

/* Opens a connection of its own, because the one for records is blocked by a waiting Fetch. */
int16_t member_connect(struct member *m)
{
    struct cluster *c = m->cluster;
    struct find_coordinator_request in = {.coordinator_keys = &m->group,
                                          .coordinator_keys_count = 1};
    struct find_coordinator_response out;
    struct metadata_response metadata;
    struct buffer why = {0};
    if (m->coordinator != nullptr)
        return ERR_NONE;
    if (!cluster_metadata_again(c, m->topics, m->topics_count, &metadata))
        return ERR_COORDINATOR_NOT_AVAILABLE;
    for (int32_t i = 0; i < m->topics_count && i < metadata.topics_count; i++)
        FOR_EACH (topic, metadata.topics, metadata.topics_count)
            if (slice_equal(topic->name, m->topics[i]))
                m->ids[i] = topic->topic_id;
    int16_t version = channel_version(c->first, API_FIND_COORDINATOR, INT16_MAX);
    int rc = channel_ask(c->first, API_FIND_COORDINATOR, version, &in, &c->arena, &out, ASK_MS);
    if (rc < 0 || out.coordinators_count != 1)
        return ERR_COORDINATOR_NOT_AVAILABLE;
    if (out.coordinators->error_code != ERR_NONE)
        return out.coordinators->error_code;
    char *host = slice_to_text(out.coordinators->host);
    if (channel_open(&c->rules, host, out.coordinators->port, &m->coordinator, &why) < 0)
        m->coordinator = nullptr;
    free(host);
    buffer_deinit(&why);
    return m->coordinator != nullptr ? ERR_NONE : ERR_COORDINATOR_NOT_AVAILABLE;
}

void member_disconnect(struct member *m)
{
    channel_close(m->coordinator);
    m->coordinator = nullptr;
}

bool member_ask(struct member *m, int16_t api_key, int16_t version_max, const void *in, void *out)
{
    if (member_connect(m) != ERR_NONE)
        return false;
    int16_t version = channel_version(m->coordinator, api_key, version_max);
    if (version >= 0 &&
        channel_ask(m->coordinator, api_key, version, in, &m->cluster->arena, out, ASK_MS) == 0)
        return true;
    member_disconnect(m);
    return false;
}

/* --- offsets --- */

static struct offset_commit_request commit_request(struct member *m)
{
    struct cluster *c = m->cluster;
    struct offset_commit_request in = {.group_id = m->group,
                                       .generation_id_or_member_epoch = m->epoch,
                                       .member_id = slice_from_text(m->id),
                                       .retention_time_ms = -1};
    struct offset_commit_topic *topic = nullptr;
    int32_t count = (int32_t)m->reader->parts.count;
    in.topics = offset_commit_topic_array(&c->arena, count);
    FOR_EACH (part, m->reader->parts.items, count) {
        if (part->position == part->committed || part->is_former)
            continue;
        if (topic == nullptr || !slice_equal(topic->name, part->topic)) {
            topic = &in.topics[in.topics_count++];
            topic->name = part->topic;
            topic->topic_id = part->topic_id;
            topic->partitions = offset_commit_partition_array(&c->arena, count);
        }
        struct offset_commit_partition *p = &topic->partitions[topic->partitions_count++];
        p->partition_index = part->partition;
        p->committed_offset = part->position;
    }
    return in;
}

/* Commits how far each partition was printed. Returns the error. */
static int16_t commit(struct member *m)
{
    struct offset_commit_request in = commit_request(m);
    struct offset_commit_response out;
    int16_t error = ERR_NONE;
    if (in.topics_count == 0 || m->commits == COMMIT_NEVER)
        return ERR_NONE;
    if (!member_ask(m, API_OFFSET_COMMIT, COMMIT_BY_ID, &in, &out))
        return ERR_COORDINATOR_NOT_AVAILABLE;
    FOR_EACH (topic, out.topics, out.topics_count)
        FOR_EACH (p, topic->partitions, topic->partitions_count)
            error = p->error_code != ERR_NONE ? p->error_code : error;
    FOR_EACH (part, m->reader->parts.items, m->reader->parts.count)
        if (error == ERR_NONE)
            part->committed = part->position;
    if (error == ERR_NOT_COORDINATOR)
        member_disconnect(m);
    /* The user gave a name, and gets the same message from every version. */
    return error == ERR_UNKNOWN_TOPIC_ID ? ERR_UNKNOWN_TOPIC_OR_PARTITION : error;
}

/* Finds where to begin in one partition: at the committed offset, or where the user wants. */
static int begin(struct member *m, struct slice topic, struct uuid topic_id, int32_t partition)
{
    struct cluster *c = m->cluster;
    struct offset_fetch_group_topic wanted = {
        .name = topic, .partition_indexes = &partition, .partition_indexes_count = 1};
    struct offset_fetch_group group = {.group_id = m->group,
                                       .member_id = slice_from_text(m->id),
                                       .member_epoch = m->epoch,
                                       .topics = &wanted,
                                       .topics_count = 1};
    struct offset_fetch_request in = {.groups = &group, .groups_count = 1, .require_stable = true};
    struct offset_fetch_response out;
    struct place place = {.topic = topic, .partition = partition};
    int64_t deadline_ms = clock_monotonic_ms() + REBALANCE_TIMEOUT_MS / 2;
    int16_t error;
    do {
        error = ERR_COORDINATOR_NOT_AVAILABLE;
        place.offset = -1;
        if (!member_ask(m, API_OFFSET_FETCH, 9, &in, &out) || out.groups_count != 1)
            continue;
        error = out.groups->error_code;
        FOR_EACH (it, out.groups->topics, out.groups->topics_count)
            if (it->partitions_count == 1) {
                error = it->partitions->error_code;
                place.offset = it->partitions->committed_offset;
            }
    } while (cluster_again(error, deadline_ms));
    if (error != ERR_NONE)
        return say_refused(error, SLICE_NULL, "offsets of group " SLICE_FMT, SLICE_ARG(m->group));
    int status = STATUS_DONE;
    bool stored = place.offset >= 0;
    if (!stored && m->without.kind == POSITION_NONE)
        return say(STATUS_REFUSED,
                   "the group has no offset in " SLICE_FMT
                   "-%d, and auto.offset.reset is neither earliest nor latest",
                   SLICE_ARG(topic), partition);
    if (!stored)
        status = offsets_resolve(c, &place, 1, m->without, m->reader->isolation);
    reader_add(m->reader, topic, partition, place.offset);
    FOR_EACH (part, m->reader->parts.items, m->reader->parts.count) {
        if (part->partition != partition || !slice_equal(part->topic, topic))
            continue;
        part->topic_id = topic_id;
        if (!stored && m->commits == COMMIT_ALL)
            part->committed = -1;
    }
    return status;
}

/* --- partitions --- */

static bool is_assigned(const struct consumer_group_heartbeat_assignment *a,
                        const struct reader_part *part)
{
    FOR_EACH (topic, a->topic_partitions, a->topic_partitions_count)
        if (uuid_equal(topic->topic_id, part->topic_id) &&
            ids_contain(topic->partitions, topic->partitions_count, part->partition))
            return true;
    return false;
}

static bool is_read(const struct member *m, struct slice topic, int32_t partition)
{
    FOR_EACH (part, m->reader->parts.items, m->reader->parts.count)
        if (part->partition == partition && slice_equal(part->topic, topic))
            return true;
    return false;
}

/* Commits and gives up the revoked partitions, and starts to read the new ones. */
static int assignment_take(struct member *m, const struct consumer_group_heartbeat_assignment *a)
{
    struct reader *r = m->reader;
    int status = STATUS_DONE;
    bool all_stay = true;
    FOR_EACH (part, r->parts.items, r->parts.count)
        all_stay = all_stay && is_assigned(a, part);
    if (!all_stay)
        commit(m); /* if that fails, the next member reads some records again */
    for (size_t i = r->parts.count; i > 0; i--)
        if (!is_assigned(a, &r->parts.items[i - 1]))
            vec_remove(&r->parts, i - 1);
    for (int32_t i = 0; i < m->topics_count; i++)
        FOR_EACH (topic, a->topic_partitions, a->topic_partitions_count) {
            if (!uuid_equal(topic->topic_id, m->ids[i]))
                continue;
            FOR_EACH (partition, topic->partitions, topic->partitions_count)
                if (status == STATUS_DONE && !is_read(m, m->topics[i], *partition))
                    status = begin(m, m->topics[i], m->ids[i], *partition);
        }
    m->beat_ms = 0; /* the coordinator waits for the acknowledgment */
    return status;
}

/* --- heartbeats --- */

static struct consumer_group_heartbeat_request beat_request(struct member *m, int32_t epoch)
{
    struct consumer_group_heartbeat_request in;
    struct arena *arena = &m->cluster->arena;
    consumer_group_heartbeat_request_init(&in);
    in.group_id = m->group;
    in.member_id = slice_from_text(m->id);
    in.member_epoch = epoch;
    if (epoch == EPOCH_LEAVE)
        return in;
    in.rebalance_timeout_ms = REBALANCE_TIMEOUT_MS;
    in.subscribed_topic_names = (struct slice *)(uintptr_t)m->topics;
    in.subscribed_topic_names_count = m->topics_count;
    in.topic_partitions = consumer_group_heartbeat_topic_partition_array(arena, m->topics_count);
    in.topic_partitions_count = 0;
    for (int32_t i = 0; i < m->topics_count; i++) {
        struct consumer_group_heartbeat_topic_partition *to =
            &in.topic_partitions[in.topic_partitions_count];
        to->topic_id = m->ids[i];
        to->partitions = arena_need(arena, sizeof(int32_t) * (m->reader->parts.count + 1));
        FOR_EACH (part, m->reader->parts.items, m->reader->parts.count)
            if (slice_equal(part->topic, m->topics[i]))
                to->partitions[to->partitions_count++] = part->partition;
        in.topic_partitions_count += to->partitions_count > 0;
    }
    return in;
}

/* The coordinator has removed this member. Other members read its partitions now. */
static void rejoin(struct member *m)
{
    vec_clear(&m->reader->parts);
    m->epoch = 0;
    m->beat_ms = 0;
}

static bool knows_all(const struct member *m, const struct consumer_group_heartbeat_assignment *a)
{
    int32_t known = 0;
    FOR_EACH (topic, a->topic_partitions, a->topic_partitions_count)
        FOR_EACH (id, m->ids, m->topics_count)
            known += uuid_equal(topic->topic_id, *id);
    return known >= a->topic_partitions_count;
}

/* A topic was created anew. Connecting reads its id, and joining brings the assignment again. */
static int ids_renew(struct member *m)
{
    commit(m);
    member_disconnect(m);
    rejoin(m);
    m->beat_ms = clock_monotonic_ms() + AGAIN_MS;
    return STATUS_DONE;
}

int member_beat_failed(struct member *m, int16_t error, struct slice message)
{
    int64_t now_ms = clock_monotonic_ms();
    if (error == ERR_FENCED_MEMBER_EPOCH || error == ERR_UNKNOWN_MEMBER_ID) {
        rejoin(m);
        return STATUS_DONE;
    }
    if (!error_is_retriable(error) && error != ERR_UNRELEASED_INSTANCE_ID)
        return say_refused(error, message, "group " SLICE_FMT, SLICE_ARG(m->group));
    if (error == ERR_NOT_COORDINATOR)
        member_disconnect(m);
    m->lost_ms = m->lost_ms != 0 ? m->lost_ms : now_ms;
    m->beat_ms = now_ms + AGAIN_MS;
    return now_ms - m->lost_ms < LOST_MAX_MS
               ? STATUS_DONE
               : say(STATUS_UNREACHED, "the group's coordinator has not answered for %d s",
                     LOST_MAX_MS / 1000);
}

static int beat(struct member *m)
{
    struct consumer_group_heartbeat_response out;
    int16_t error = member_connect(m);
    if (error != ERR_NONE)
        return member_beat_failed(m, error, SLICE_NULL);
    if (channel_version(m->coordinator, API_CONSUMER_GROUP_HEARTBEAT, INT16_MAX) < 1)
        return say(STATUS_REFUSED, "this cluster does not have the consumer protocol of Kafka 4.0, "
                                   "which millrace consume -g needs");
    struct consumer_group_heartbeat_request in = beat_request(m, m->epoch);
    if (!member_ask(m, API_CONSUMER_GROUP_HEARTBEAT, INT16_MAX, &in, &out))
        return member_beat_failed(m, ERR_COORDINATOR_NOT_AVAILABLE, SLICE_NULL);
    if (out.error_code != ERR_NONE)
        return member_beat_failed(m, out.error_code, out.error_message);
    m->lost_ms = 0;
    m->epoch = out.member_epoch;
    m->beat_ms = clock_monotonic_ms() + out.heartbeat_interval_ms;
    if (out.assignment == nullptr)
        return STATUS_DONE;
    return knows_all(m, out.assignment) ? assignment_take(m, out.assignment) : ids_renew(m);
}

int member_turn(struct member *m)
{
    int64_t now_ms = clock_monotonic_ms();
    int status = STATUS_DONE;
    struct arena kept = cluster_scratch(m->cluster);
    if (now_ms >= m->beat_ms)
        status = beat(m);
    if (status == STATUS_DONE && m->epoch > 0 && now_ms >= m->commit_ms) {
        commit(m); /* after an error, the next commit tries again */
        m->commit_ms = now_ms + COMMIT_EVERY_MS;
    }
    cluster_scratch_end(m->cluster, kept);
    return status;
}

int member_wait_ms(const struct member *m)
{
    int64_t left = MIN(m->beat_ms, m->commit_ms) - clock_monotonic_ms();
    return (int)MIN(MAX(left, 0), 1000);
}

int member_stop(struct member *m, bool printed)
{
    struct consumer_group_heartbeat_response out;
    int64_t deadline_ms = clock_monotonic_ms() + ASK_MS;
    int16_t error = ERR_NONE;
    if (m->epoch > 0) {
        /* The epoch may have moved on. A heartbeat tells the new one. */
        while (printed && (error = commit(m)) != ERR_NONE && clock_monotonic_ms() < deadline_ms) {
            if (error == ERR_STALE_MEMBER_EPOCH && beat(m) != STATUS_DONE)
                break;
            pause_ms(AGAIN_MS);
        }
        struct consumer_group_heartbeat_request in = beat_request(m, EPOCH_LEAVE);
        if (!member_ask(m, API_CONSUMER_GROUP_HEARTBEAT, INT16_MAX, &in, &out))
            out.error_code = ERR_NONE; /* the coordinator will notice by itself */
    }
    member_disconnect(m);
    return error == ERR_NONE
               ? STATUS_DONE
               : say_refused(error, SLICE_NULL, "the last offsets were not committed");
}
