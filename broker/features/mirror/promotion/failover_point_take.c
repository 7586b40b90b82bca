/* Finds a point of the source: see failover_points.h. */
#include <unistd.h>

#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/promotion/failover_points.h"
#include "broker/features/mirror/promotion/sites.h"
#include "broker/features/mirror/task/progress.h"
#include "coord/metadata/txn.h"
#include "proto/base/clock.h"
#include "proto/records.h"

constexpr int ENDING_MS = 3000;
constexpr int POLL_US = 10000;
constexpr int FETCH_BYTES = 8 << 20;
constexpr int SCANNED_MAX = 256 << 20; /* bytes for one point; the task keeps them */

/* The batches of one partition between the two ends. */
struct scan {
    const struct metadata_partition *source;
    int64_t next, end;
    bool is_cut;
    struct mirror_facts_partition *out;
    struct buffer commits;
};

struct taking {
    struct mirror_task *task;
    struct map txns;  /* at the moment, by producer id */
    struct map scans; /* by topic name: one for each partition */
    struct mirror_facts_response *point;
    size_t scanned_bytes;
};

static bool ending_await(struct taking *t)
{
    for (int64_t end_ms = clock_monotonic_ms() + ENDING_MS; clock_monotonic_ms() < end_ms;
         usleep(POLL_US)) {
        const struct mirror_facts_response *now =
            facts_ask(t->task, (struct mirror_facts_request){.wants_ending = true});
        bool waits = false;
        if (now == nullptr)
            return false;
        FOR_EACH (it, now->transactions, now->transactions_count) {
            const struct mirror_facts_transaction *then =
                map_find(&t->txns, MAP_KEY(it->producer_id));
            waits = waits || (then != nullptr && then->state == TXN_PREPARE_COMMIT &&
                              it->state == TXN_PREPARE_COMMIT && then->start_ms == it->start_ms &&
                              then->epoch == it->epoch);
        }
        if (!waits)
            return true;
    }
    return task_problem(
        t->task,
        "A transaction of the source does not end, so there is no newer consistent point.");
}

/* Transactions of version 2 have an epoch each. A marker of version 1 names the start of its
 * own. */
static bool is_later(const struct taking *t, const struct batch_header *h)
{
    const struct mirror_facts_transaction *then = map_find(&t->txns, MAP_KEY(h->producer_id));
    int64_t start_ms = batch_txn_start_ms(h);
    if (then == nullptr || h->producer_epoch != then->epoch)
        return then == nullptr || h->producer_epoch > then->epoch;
    return start_ms > then->start_ms ||
           (start_ms >= 0 && start_ms == then->start_ms && then->state == TXN_ONGOING);
}

static bool batches_see(struct taking *t, struct scan *s, struct slice rest)
{
    struct slice batch;
    struct batch_header h;
    struct control_record marker;
    int64_t from = s->next;
    while (s->next < s->end && batch_next(&rest, &batch, &h) > 0 && h.last_offset_delta >= 0 &&
           h.base_offset >= s->next && h.base_offset < INT64_MAX / 2) {
        s->next = batch_next_offset(&h);
        if (!batch_is_control(&h) || h.base_offset >= s->end ||
            batch_control_decode(batch, &marker) != 0 || marker.type != CONTROL_COMMIT)
            continue;
        if (!s->is_cut && is_later(t, &h)) {
            s->is_cut = true;
            s->out->end_offset = h.base_offset;
        } else if (s->is_cut && !is_later(t, &h)) {
            wire_store(buffer_reserve(&s->commits, 8), (uint64_t)h.producer_id, 8);
            s->commits.size += 8;
        }
    }
    return s->next > from;
}

/* NULL if nothing is left to read at this broker. */
static const struct fetch_request *request_make(struct taking *t, int32_t broker)
{
    struct mirror_task *task = t->task;
    struct fetch_request *in = TASK_ARRAY(task, struct fetch_request, 1);
    fetch_request_init(in);
    in->max_bytes = FETCH_BYTES;
    in->rack_id = SLICE("");
    in->topics = fetch_topic_array(&task->arena, t->point->topics_count);
    FOR_EACH (topic, t->point->topics, t->point->topics_count) {
        struct fetch_topic *asked = &in->topics[in->topics_count];
        FOR_EACH (s, (struct scan *)map_find(&t->scans, topic->name), topic->partitions_count) {
            if (s->next >= s->end || s->source->leader_id != broker)
                continue;
            if (asked->partitions_count == 0)
                *asked = (struct fetch_topic){
                    .topic = topic->name,
                    .partitions = fetch_partition_array(&task->arena, topic->partitions_count)};
            struct fetch_partition *p = &asked->partitions[asked->partitions_count++];
            p->partition = s->source->partition_index;
            p->current_leader_epoch = s->source->leader_epoch;
            p->fetch_offset = s->next;
            p->partition_max_bytes = FETCH_BYTES / 8;
        }
        in->topics_count += asked->partitions_count > 0;
    }
    return in->topics_count > 0 ? in : nullptr;
}

static bool broker_scan(struct taking *t, int32_t broker)
{
    for (const struct fetch_request *in; (in = request_make(t, broker)) != nullptr;) {
        const struct fetch_response *out = task_ask(t->task, broker, API_FETCH, in);
        bool moved = false;
        if (out == nullptr)
            return false;
        FOR_EACH (topic, out->responses, out->responses_count) {
            struct scan *scans = map_find(&t->scans, topic->topic);
            if (scans == nullptr)
                continue;
            FOR_EACH (p, topic->partitions, topic->partitions_count) {
                if (image_find_partition(image_find_topic(t->task->img, topic->topic),
                                         p->partition_index) != nullptr)
                    moved = batches_see(t, &scans[p->partition_index], p->records.bytes) || moved;
                t->scanned_bytes += p->records.bytes.size;
            }
        }
        if (!moved || t->scanned_bytes > SCANNED_MAX)
            return task_problem(
                t->task, "The source's newest records could not be read for a consistent point.");
    }
    return true;
}

static bool scans_begin(struct taking *t, const struct image_topic *topic,
                        const struct source_ends *starts, const struct source_ends *before,
                        const struct source_ends *after)
{
    int32_t count = topic->partitions_count;
    struct scan *scans = TASK_ARRAY(t->task, struct scan, count);
    struct mirror_facts_topic *out = &t->point->topics[t->point->topics_count++];
    bool known = starts->count == count && before->count == count && after->count == count;
    *out = (struct mirror_facts_topic){.name = topic->name,
                                       .topic_id = topic->id,
                                       .mirror = SLICE(""),
                                       .cluster_id = SLICE(""),
                                       .reason = SLICE(""),
                                       .partitions =
                                           mirror_facts_partition_array(&t->task->arena, count),
                                       .partitions_count = count};
    map_put(&t->scans, topic->name, scans);
    for (int32_t i = 0; known && i < count; i++) {
        const struct metadata_partition *source = &after->topic->partitions[i];
        int32_t index = source->partition_index;
        known = index >= 0 && index < count && scans[index].source == nullptr &&
                before->offsets[index] >= 0 && after->offsets[index] >= before->offsets[index];
        if (!known)
            break;
        scans[index] = (struct scan){source, before->offsets[index], after->offsets[index],
                                     .out = &out->partitions[index]};
        out->partitions[index].start_offset = MAX(starts->offsets[index], 0);
        out->partitions[index].end_offset = after->offsets[index];
        out->partitions[index].end_epoch = source->leader_epoch;
    }
    return known || task_problem(t->task,
                                 "The source does not give the ends of topic " SLICE_FMT
                                 ", so there is no newer consistent point.",
                                 SLICE_ARG(topic->name));
}

static void offsets_keep(struct taking *t, const struct mirror_facts_response *moment)
{
    struct mirror_facts_response *point = t->point;
    point->offsets = TASK_ARRAY(t->task, struct mirror_facts_offset, moment->offsets_count);
    if (!task_copies(t->task, "groups"))
        return;
    FOR_EACH (o, moment->offsets, moment->offsets_count)
        if (map_find(&t->scans, o->topic) != nullptr &&
            (t->task->groups == nullptr || regex_matches(t->task->groups, o->group)))
            point->offsets[point->offsets_count++] = *o;
}

static bool take(struct taking *t, const struct image_topic **topics, int32_t count)
{
    struct mirror_task *task = t->task;
    const struct metadata_response *m = topics_ask(task, topics, count, false);
    if (m == nullptr)
        return false;
    const struct source_ends *starts = source_starts_read(task, m, topics, count);
    const struct source_ends *before = source_ends_read(task, m, topics, count, false);
    const struct mirror_facts_response *moment =
        facts_ask(task, (struct mirror_facts_request){.wants_transactions = true});
    if (moment == nullptr)
        return false;
    FOR_EACH (it, moment->transactions, moment->transactions_count)
        map_put(&t->txns, MAP_KEY(it->producer_id), it);
    bool good = ending_await(t);
    m = topics_ask(task, topics, count, false); /* a topic may have been created anew */
    if (m == nullptr)
        return false;
    const struct source_ends *after = source_ends_read(task, m, topics, count, false);
    for (int32_t i = 0; good && i < count; i++)
        good = scans_begin(t, topics[i], &starts[i], &before[i], &after[i]);
    for (int32_t i = 0; good && i < m->brokers_count; i++)
        good = broker_scan(t, m->brokers[i].node_id);
    offsets_keep(t, moment);
    return good;
}

struct mirror_facts_response *failover_point_take(struct mirror_task *task,
                                                  const struct image_topic **topics, int32_t count)
{
    struct taking t = {task, .point = TASK_ARRAY(task, struct mirror_facts_response, 1)};
    t.point->topics = TASK_ARRAY(task, struct mirror_facts_topic, count);
    bool good = take(&t, topics, count);
    FOR_EACH (topic, t.point->topics, t.point->topics_count) {
        FOR_EACH (s, (struct scan *)map_find(&t.scans, topic->name), topic->partitions_count) {
            good = good && s->next >= s->end;
            if (s->commits.size > 0)
                s->out->commits = arena_copy(&task->arena, buffer_slice(&s->commits));
            buffer_deinit(&s->commits);
        }
    }
    map_deinit(&t.txns);
    map_deinit(&t.scans);
    return good ? t.point : nullptr;
}
