/* Stores points, and goes back to one: see failover_points.h. A stored point is an answer to
 * MirrorFacts. */
#include "broker/features/mirror/promotion/failover_points.h"

#include <unistd.h>

#include "broker/core/config/topic_settings.h"
#include "broker/features/mirror/metadata/offsets.h"
#include "broker/features/mirror/metadata/queue_starts.h"
#include "broker/features/mirror/promotion/cuts.h"
#include "broker/features/mirror/promotion/promote.h"
#include "broker/features/mirror/promotion/sites.h"
#include "broker/features/mirror/schemas/follow.h"
#include "coord/image/image_tier.h"
#include "coord/quorum/quorum_mirrors.h"
#include "proto/base/clock.h"
#include "replication/replicas/mirroring.h"
#include "replication/replicas/reads/reads.h"

constexpr int ARRIVAL_MS = 500;
constexpr int POLL_US = 50000;
constexpr int SETTLE_MS =
    2000; /* a broker that has copied offsets this recently may be at it again */

static const struct mirror_facts_response *point_decode(struct mirror_task *task,
                                                        struct slice bytes)
{
    struct mirror_facts_response *point = TASK_ARRAY(task, struct mirror_facts_response, 1);
    struct wire_reader r;
    wire_reader_init(&r, arena_copy(&task->arena, bytes), &task->arena);
    return api_find(API_MIRROR_FACTS)->response.decode(&r, 0, point) == 0 ? point : nullptr;
}

static bool has_arrived(struct mirror_task *task, const struct mirror_facts_response *point,
                        const struct image_topic **topics, int32_t count)
{
    struct progress progress;
    bool all = true;
    progress_gather(task, topics, count, false, &progress);
    FOR_EACH (t, point->topics, point->topics_count) {
        bool follows = topic_is_mirrored(image_find_topic_by_id(task->img, t->topic_id));
        for (int32_t i = 0; all && follows && i < t->partitions_count; i++) {
            const struct mirror_progress_partition *p = progress_find(&progress, t->topic_id, i);
            all = p != nullptr && p->high_watermark >= t->partitions[i].end_offset;
        }
    }
    progress_deinit(&progress);
    return all;
}

/* A failover that has stopped a topic may be going back to the point before this one. */
static void holds_move(struct mirror_task *task, const struct mirror_facts_response *point)
{
    struct config_node node = topic_config_node(task->parts->config);
    FOR_EACH (t, point->topics, point->topics_count) {
        const struct image_topic *topic = image_find_topic_by_id(task->img, t->topic_id);
        int64_t *offsets = TASK_ARRAY(task, int64_t, t->partitions_count);
        if (!topic_is_mirrored(topic) || t->state == MIRROR_STOPPED ||
            slice_equal(topic->mirror->reason, POINT_REASON))
            continue;
        for (int32_t i = 0; i < t->partitions_count; i++)
            offsets[i] = t->partitions[i].end_offset;
        bool compacts = topic_config_list_has(task->img, topic, "cleanup.policy", "compact", &node);
        watch_hold(task, topic,
                   compacts || image_topic_is_tiered(task->img, topic) ? offsets : nullptr,
                   t->partitions_count);
    }
}

/* No failover goes back behind the first point. So the first copy may upload up to it. */
static void first_holds_move(struct mirror_task *task, const struct mirror_facts_response *point)
{
    struct slice stored;
    if (quorum_read_mirror_point(task->parts->quorum, task->name, &task->arena, &stored) == 0 &&
        stored.size == 0)
        holds_move(task, point);
}

static void store(struct mirror_task *task, struct slice value)
{
    struct buffer command = {0};
    struct slice stored;
    if (quorum_read_mirror_point(task->parts->quorum, task->name, &task->arena, &stored) == 0 &&
        stored.size == value.size && (value.size == 0 || slice_equal(stored, value)))
        return;
    command_encode_put_mirror_point(&command, &(struct put_mirror_point){task->name, value});
    task_submit(task, &command, "store a consistent point of mirror", task->name);
}

static void point_encode(const struct mirror_facts_response *point, struct buffer *out)
{
    struct wire_writer w;
    wire_writer_init(&w, out);
    api_find(API_MIRROR_FACTS)->response.encode(&w, 0, point);
    wire_writer_deinit(&w);
}

static const struct mirror_facts_response *stored_read(struct mirror_task *task)
{
    struct slice bytes;
    int err = quorum_read_mirror_point(task->parts->quorum, task->name, &task->arena, &bytes);
    return err == 0 && bytes.size > 0 ? point_decode(task, bytes) : nullptr;
}

/* Topic id -> struct mirror_facts_topic. `point` may be NULL. */
static struct map topics_by_id(const struct mirror_facts_response *point)
{
    struct map by_id = {0};
    for (int32_t i = 0; point != nullptr && i < point->topics_count; i++)
        map_put(&by_id, MAP_KEY(point->topics[i].topic_id), &point->topics[i]);
    return by_id;
}

static bool is_left_out(const struct image_topic *topic)
{
    return topic_mirror_state(topic) == MIRROR_STOPPED &&
           !slice_equal(topic->mirror->reason, POINT_REASON);
}

/* A point names the queues that are here. Those of a new topic may not be yet. */
static void queues_await(struct mirror_task *task)
{
    int32_t count;
    const struct image_topic **topics = task_topics(task, MIRROR_COPYING, &count);
    struct map known = topics_by_id(stored_read(task));
    bool all = true;
    FOR_EACH (topic, topics, count)
        all = all && map_find(&known, MAP_KEY((*topic)->id)) != nullptr;
    map_deinit(&known);
    if (!all && task_copies(task, "queues") && offsets_freshen(task))
        (void)task_refresh(task);
}

static void point_stamp(struct mirror_task *task, struct mirror_facts_response *point,
                        const struct progress *now)
{
    point->taken_ms = self_wall_ms(task->parts->self);
    point->clocks = TASK_ARRAY(task, struct mirror_facts_clock, now->count);
    FOR_EACH (b, now->brokers, now->count) {
        const struct mirror_progress_response *said = b->out;
        if (said != nullptr && !uuid_is_zero(said->incarnation))
            point->clocks[point->clocks_count++] =
                (struct mirror_facts_clock){said->incarnation, said->monotonic_ms};
    }
}

/* The largest age counts, because the clock of a suspended machine stands still. */
int64_t failover_point_age_ms(struct mirror_task *task, const struct mirror_facts_response *point,
                              const struct progress *progress)
{
    int64_t age_ms = -1;
    FOR_EACH (b, progress->brokers, progress->count) {
        const struct mirror_progress_response *said = b->out;
        if (said == nullptr)
            continue;
        FOR_EACH (then, point->clocks, point->clocks_count)
            if (uuid_equal(then->incarnation, said->incarnation))
                age_ms = MAX(age_ms, said->monotonic_ms - then->monotonic_ms);
    }
    if (age_ms < 0 && point->taken_ms > 0)
        age_ms = self_wall_ms(task->parts->self) - point->taken_ms;
    return MAX(age_ms, 0);
}

static const struct mirror_facts_response *point_new(struct mirror_task *task,
                                                     const struct image_topic **topics,
                                                     int32_t count, const struct progress *now)
{
    int32_t copying, queues_count;
    const struct image_topic **taken = task_topics(task, MIRROR_COPYING, &copying);
    struct mirror_facts_topic *all = mirror_facts_topic_array(&task->arena, count);
    struct mirror_facts_queue *queues = queue_starts_list(task, &queues_count);
    struct mirror_facts_response *point = failover_point_take(task, taken, copying);
    if (point == nullptr)
        return nullptr;
    point->topics = memcpy(all, point->topics, sizeof(*all) * (size_t)copying);
    FOR_EACH (topic, topics, count) {
        if (!is_left_out(*topic))
            continue;
        all[point->topics_count].topic_id = (*topic)->id;
        all[point->topics_count++].state = MIRROR_STOPPED;
    }
    point_stamp(task, point, now);
    point->queues = queues;
    point->queues_count = queues_count;
    return point;
}

static bool arrives_soon(struct mirror_task *task, const struct mirror_facts_response *point,
                         const struct image_topic **topics, int32_t count)
{
    int64_t end_ms = clock_monotonic_ms() + ARRIVAL_MS;
    for (; !has_arrived(task, point, topics, count); usleep(POLL_US))
        if (clock_monotonic_ms() > end_ms)
            return false;
    return true;
}

/* Returns a newer point whose records are all here, or NULL. One that had to wait for them serves
 * only while the copy is still behind: meanwhile the source may have compacted some of them away,
 * in favor of records after the point. */
static const struct mirror_facts_response *point_next(struct mirror_task *task,
                                                      const struct image_topic **topics,
                                                      int32_t count, const struct progress *now,
                                                      struct buffer *waiting)
{
    FOR_EACH (topic, topics, count) {
        enum mirror_state state = topic_mirror_state(*topic);
        if ((MIRROR_BIT(state) & MIRROR_COPYING) != 0 || is_left_out(*topic))
            continue;
        task_problem(task, "There is no newer consistent point while topic " SLICE_FMT " is %s.",
                     SLICE_ARG((*topic)->name), mirror_state_name(state));
        return nullptr;
    }
    const struct mirror_facts_response *point =
        waiting->size > 0 ? point_decode(task, buffer_slice(waiting)) : nullptr;
    for (int32_t i = 0; point != nullptr && i < point->topics_count; i++)
        if (point->topics[i].partitions_count > 0 &&
            is_left_out(image_find_topic_by_id(task->img, point->topics[i].topic_id)))
            point = nullptr; /* its records may never come */
    if (point != nullptr)
        first_holds_move(task, point);
    if (point != nullptr && !arrives_soon(task, point, topics, count))
        return nullptr;
    buffer_deinit(waiting);
    const struct mirror_facts_response *fresh = point_new(task, topics, count, now);
    if (fresh != nullptr && point == nullptr)
        first_holds_move(task, fresh);
    if (fresh != nullptr && arrives_soon(task, fresh, topics, count))
        return fresh;
    if (fresh != nullptr)
        point_encode(fresh, waiting);
    return point;
}

/* A point that stays is stored again, too. So a failover knows for how long the source went on. */
static void point_renew(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                        const struct progress *now, struct buffer *waiting)
{
    const struct mirror_facts_response *next = point_next(task, topics, count, now, waiting);
    if (next != nullptr && !schemas_keep_up(task)) /* its records need their schemas */
        next = nullptr;
    const struct mirror_facts_response *point = next != nullptr ? next : stored_read(task);
    if (point == nullptr)
        return;
    struct mirror_facts_response stamped = *point;
    struct buffer bytes = {0};
    if (point->taken_ms == 0)
        point_stamp(task, &stamped, now);
    stamped.heard_ms = stamped.taken_ms + failover_point_age_ms(task, &stamped, now);
    point_encode(&stamped, &bytes);
    store(task, buffer_slice(&bytes));
    buffer_deinit(&bytes);
    if (task_wait(task) && next != nullptr && task_refresh(task))
        holds_move(task, next);
    (void)task_wait(task);
}

void failover_point_advance(struct mirror_task *task, struct buffer *waiting)
{
    int32_t count;
    if (!slice_is_null(mirror_setting(task->mirror, MIRROR_CONSISTENT)))
        queues_await(task);
    const struct image_topic **topics = task_topics(task, PAIR_FOLLOWS, &count);
    if (slice_is_null(mirror_setting(task->mirror, MIRROR_CONSISTENT)) || count == 0) {
        FOR_EACH (topic, topics, count)
            watch_hold(task, *topic, nullptr, 0);
        store(task, SLICE(""));
        (void)task_wait(task);
        buffer_deinit(waiting);
        return;
    }
    struct progress now; /* only the brokers' clocks, just after the source has answered */
    progress_gather(task, nullptr, 0, false, &now);
    point_renew(task, topics, count, &now, waiting);
    progress_deinit(&now);
}

static enum error_code start_step(void *arg, struct partition *p, struct partition_effects *fx)
{
    (void)fx;
    partition_mirror_point_starts(p, *(const int64_t *)arg);
    return ERR_NONE;
}

static bool start_pass(struct mirror_task *task, struct uuid topic_id, int32_t index,
                       int64_t offset)
{
    struct replica *r = replicas_find_usable(task->parts->replicas, topic_id, index);
    bool passed = r != nullptr && replica_mirror(r, false, start_step, &offset) == ERR_NONE;
    replica_unref(r);
    return passed;
}

void failover_point_pass_starts(struct mirror_task *task)
{
    bool keeps = !slice_is_null(mirror_setting(task->mirror, MIRROR_CONSISTENT));
    const struct mirror_facts_response *point = keeps ? stored_read(task) : nullptr;
    if (point == nullptr)
        return;
    FOR_EACH (t, point->topics, point->topics_count) {
        const struct image_topic *topic = image_find_topic_by_id(task->img, t->topic_id);
        for (int32_t i = 0; topic_is_mirrored(topic) && i < t->partitions_count; i++) {
            const struct image_partition *p = image_find_partition(topic, i);
            if (p != nullptr && p->leader == task->parts->self->id)
                (void)start_pass(task, t->topic_id, i, t->partitions[i].start_offset);
        }
    }
}

void failover_point_tell(struct mirror_task *task, const struct progress *progress)
{
    if (slice_is_null(mirror_setting(task->mirror, MIRROR_CONSISTENT)))
        return;
    const struct mirror_facts_response *point = stored_read(task);
    if (point == nullptr)
        task_note(task, "There is no failover point yet.");
    else if (point->taken_ms > 0)
        task_note(task, "The failover point is %.1f s old.",
                  (double)failover_point_age_ms(task, point, progress) / 1000);
}

/* --- Going back to the point --- */

const struct mirror_facts_response *failover_point_read(struct mirror_task *task)
{
    const struct mirror_facts_response *point = stored_read(task);
    if (point == nullptr)
        task_problem(task,
                     "Mirror " SLICE_FMT
                     " has no consistent point, so a failover may tear transactions. " TORN_HINT
                     ".",
                     SLICE_ARG(task->name));
    return point;
}

/* `t` is NULL if the topic is newer than the point. */
static bool topic_check(struct mirror_task *task, const struct image_topic *topic,
                        const struct mirror_facts_topic *t, const struct progress *progress)
{
    struct command_mirror_end *ends =
        TASK_ARRAY(task, struct command_mirror_end, topic->partitions_count);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct mirror_facts_partition *p =
            t != nullptr && i < t->partitions_count ? &t->partitions[i] : nullptr;
        ends[i].offset = p != nullptr ? p->end_offset : 0;
        ends[i].epoch = p != nullptr ? p->end_epoch : -1;
    }
    const int64_t *kept = cuts_find(task, topic, ends, progress);
    int32_t unchecked = 0;
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        unchecked += kept[i] < 0;
        if (kept[i] >= 0 && kept[i] < ends[i].offset)
            return task_problem(
                task,
                "The failover point needs offsets %lld to %lld of topic " SLICE_FMT
                ", partition %d, and this copy no longer has those records. " TORN_HINT ".",
                (long long)kept[i], (long long)ends[i].offset - 1, SLICE_ARG(topic->name), i);
    }
    if (unchecked > 0)
        task_note(task,
                  "Topic " SLICE_FMT " may lack records of the failover point. Partitions that "
                  "could not be checked, because no leader here answers: %d.",
                  SLICE_ARG(topic->name), unchecked);
    return true;
}

bool failover_point_check(struct mirror_task *task, const struct mirror_facts_response *point,
                          const struct image_topic **topics, int32_t count,
                          const struct progress *progress)
{
    struct map by_id = topics_by_id(point);
    bool whole = true;
    for (int32_t i = 0; whole && i < count; i++) {
        /* `progress` has the leaders of the task's present image. */
        const struct image_topic *topic = image_find_topic_by_id(task->img, topics[i]->id);
        whole = topic == nullptr ||
                topic_check(task, topic, map_find(&by_id, MAP_KEY(topic->id)), progress);
    }
    map_deinit(&by_id);
    return whole;
}

/* A topic or a partition that is newer than the point was empty then. */
struct command_mirrored *failover_point_cuts(struct mirror_task *task,
                                             const struct mirror_facts_response *point,
                                             const struct image_topic **topics, int32_t count)
{
    struct command_mirrored *all = TASK_ARRAY(task, struct command_mirrored, count);
    struct map by_id = topics_by_id(point);
    for (int32_t at = 0; at < count; at++) {
        const struct mirror_facts_topic *t = map_find(&by_id, MAP_KEY(topics[at]->id));
        int32_t partitions =
            t != nullptr && t->state == MIRROR_STOPPED ? 0 : topics[at]->partitions_count;
        all[at] = (struct command_mirrored){
            topics[at]->id, .ends = TASK_ARRAY(task, struct command_mirror_end, partitions),
            .ends_count = partitions};
        for (int32_t i = 0; i < partitions; i++) {
            const struct mirror_facts_partition *p =
                t != nullptr && i < t->partitions_count ? &t->partitions[i] : nullptr;
            all[at].ends[i] = (struct command_mirror_end){p != nullptr ? p->end_offset : 0, -1, 0,
                                                          p != nullptr ? p->commits : SLICE_NULL};
        }
    }
    map_deinit(&by_id);
    return all;
}

/* What changes for one group. */
struct restored {
    struct slice id;
    bool stays; /* it has had members here */
    VEC(struct command_offset) offsets;
    VEC(struct command_partition) removed;
};

struct restoring {
    struct mirror_task *task;
    struct map topics, groups;
    bool returned;
};

static struct restored *restored_get(struct restoring *r, struct slice id)
{
    struct mirror_task *task = r->task;
    struct restored *g = map_find(&r->groups, id);
    if (g != nullptr)
        return g;
    g = TASK_ARRAY(task, struct restored, 1);
    *g = (struct restored){.id = arena_copy(&task->arena, id),
                           .stays = (task->groups != nullptr && !regex_matches(task->groups, id)) ||
                                    offsets_are_ours(task->parts, id, r->returned)};
    map_put(&r->groups, id, g);
    return g;
}

static void offset_see(void *arg, struct slice group, const struct committed_offset *o)
{
    struct restoring *r = arg;
    const struct image_topic *topic = map_find(&r->topics, o->topic);
    struct restored *g = topic != nullptr ? restored_get(r, group) : nullptr;
    if (g != nullptr)
        vec_push(&g->removed, ((struct command_partition){topic->name, o->partition}));
}

/* The offsets are deleted first, so that none stays which is newer than the point. */
static void group_restore(struct mirror_task *task, const struct restored *g)
{
    int slot = image_slot_of(g->id);
    int32_t epoch = task->img->slots[slot].epoch;
    struct buffer command = {0};
    command_encode_delete_offsets(
        &command,
        &(struct delete_offsets){slot, epoch, g->id, g->removed.items, (int32_t)g->removed.count});
    task_submit(task, &command, "set back the offsets of group", g->id);
    command_encode_commit_offsets(
        &command,
        &(struct commit_offsets){slot, epoch, g->id, g->offsets.items, (int32_t)g->offsets.count});
    task_submit(task, &command, "set back the offsets of group", g->id);
}

bool failover_point_restore_offsets(struct mirror_task *task,
                                    const struct mirror_facts_response *point,
                                    const struct image_topic **topics, int32_t count)
{
    struct restoring r = {task, .returned = offsets_have_returned(task)};
    struct progress progress;
    if (!task_copies(task, "groups"))
        return true;
    progress_gather(task, nullptr, 0, false, &progress);
    progress_deinit(&progress);
    if (progress.offsets_age_ms >= 0 && progress.offsets_age_ms < SETTLE_MS)
        (void)offsets_freshen(task);
    FOR_EACH (topic, topics, count)
        map_put(&r.topics, (*topic)->name, (void *)*topic);
    bool read = quorum_each_offset(task->parts->quorum, offset_see, &r) == 0;
    FOR_EACH (o, point->offsets, point->offsets_count) {
        struct restored *g =
            map_find(&r.topics, o->topic) != nullptr ? restored_get(&r, o->group) : nullptr;
        struct command_offset row = {o->topic, o->partition, o->offset,
                                     -1,       o->metadata,  self_stamp_ms(task->parts->self),
                                     -1};
        if (g != nullptr)
            vec_push(&g->offsets, row);
    }
    struct groups_step step = {0};
    while (task_step_is_due(task, &step)) {
        MAP_FOR_EACH (entry, &r.groups) {
            const struct restored *g = entry->value;
            if (read && !g->stays)
                group_restore(task, g);
        }
        step.done = task_wait(task);
    }
    MAP_FOR_EACH (entry, &r.groups) {
        struct restored *g = entry->value;
        vec_deinit(&g->offsets);
        vec_deinit(&g->removed);
    }
    map_deinit(&r.topics);
    map_deinit(&r.groups);
    return step.done && (read || task_problem(task, "The offsets of the groups cannot be read."));
}
