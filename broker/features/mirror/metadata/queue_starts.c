/* See queue_starts.h. */
#include "broker/features/mirror/metadata/queue_starts.h"

#include <stdio.h>

#include "broker/core/config/share_settings.h"
#include "broker/core/coordinators/groups_share.h"
#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/ledger.h"
#include "broker/features/mirror/metadata/offsets.h"
#include "broker/features/mirror/metadata/queue_marks.h"
#include "broker/features/mirror/task/bounds.h"
#include "broker/features/mirror/task/choice.h"
#include "broker/features/mirror/task/pair.h"
#include "broker/features/mirror/task/progress.h"
#include "broker/features/queues/state/state_topic.h"
#include "coord/image/image_shares.h"

constexpr int GROUP_ID_MAX = 255;
constexpr int PATIENCE_MS = 10000; /* for a topic that is not here yet */

static const char NOT_YET[] = "its last offsets are not here yet";

/* A share group in this cluster. A reset, and each member that comes or goes, raises its epoch. */
struct local {
    bool exists, has_members, is_copy;
    char epoch[12];
};

struct copied_queue {
    struct source_queue source;
    struct gate_group *waiting;
    const struct describe_share_group_offsets_group_result *starts; /* NULL: not known */
    struct local here;
    struct put_shares put;
    bool reads_ours, unknown, behind, doubtful, overtaken;
};

static void local_see(void *arg, struct slice id, const struct group_share *g)
{
    struct local *l = arg;
    (void)id;
    *l = (struct local){.exists = true, .has_members = g->members.count > 0};
    snprintf(l->epoch, sizeof(l->epoch), "%d", g->epoch);
}

static struct local local_read(const struct services *parts, const struct image *img,
                               struct slice mirror, struct slice group)
{
    struct local l = {0};
    if (groups_share_stored(parts->groups, group, local_see, &l) != ERR_NONE)
        return (struct local){.exists = true, .has_members = true};
    l.is_copy = l.exists && !l.has_members &&
                slice_equals_text(ledger_find(img, mirror, LEDGER_QUEUE, group), l.epoch);
    return l;
}

static bool is_following(const struct image_topic *topic, struct slice mirror)
{
    return topic_is_mirrored(topic) && pair_copies_offsets(topic) &&
           slice_equal(topic->mirror->name, mirror);
}

bool queue_follows(const struct services *parts, const struct image *img, struct slice mirror,
                   struct slice group)
{
    int count;
    const struct image_share *rows = image_shares_of(img, group, &count);
    FOR_EACH (row, rows, count)
        if (is_following(image_find_topic_by_id(img, row->topic_id), mirror))
            return local_read(parts, img, mirror, group).is_copy;
    return false;
}

bool queue_is_copy(const struct services *parts, const struct image *img, struct slice group,
                   const struct image_topic *topic)
{
    const struct image_resource *mirror =
        topic_is_mirrored(topic) ? image_find_mirror(img, topic->mirror->name) : nullptr;
    return mirror != nullptr && is_following(topic, mirror->name) &&
           mirror_copies(mirror, "groups") && mirror_copies(mirror, "queues") &&
           local_read(parts, img, mirror->name, group).is_copy;
}

static bool is_chosen(const struct mirror_task *task, struct slice group)
{
    return task_copies(task, "groups") && task_copies(task, "queues") &&
           (task->groups == nullptr || regex_matches(task->groups, group));
}

static bool is_coordinated(const struct mirror_task *task, struct slice group)
{
    return task->img->slots[image_slot_of(group)].node_id == task->parts->self->id;
}

static struct put_shares put_begin(struct mirror_task *task, struct slice group, int32_t room)
{
    int slot = image_slot_of(group);
    return (struct put_shares){slot,
                               task->img->slots[slot].epoch,
                               group,
                               true,
                               TASK_ARRAY(task, struct command_share, room),
                               0};
}

/* --- Reading the source --- */

static void queue_add(struct mirror_task *task, struct map *all, struct source_queue source)
{
    struct copied_queue *q = TASK_ARRAY(task, struct copied_queue, 1);
    q->source = source;
    map_put(all, source.id, q);
}

static void coordinators_find(struct mirror_task *task, struct map *all, struct slice *ids,
                              size_t count)
{
    struct find_coordinator_request in = {.coordinator_keys = ids,
                                          .coordinator_keys_count = (int32_t)count};
    const struct find_coordinator_response *out =
        count > 0 ? task_ask(task, SOURCE_ANY, API_FIND_COORDINATOR, &in) : nullptr;
    for (int32_t i = 0; out != nullptr && i < out->coordinators_count; i++) {
        struct copied_queue *q = map_find(all, out->coordinators[i].key);
        if (q != nullptr && out->coordinators[i].error_code == ERR_NONE)
            q->source.broker = out->coordinators[i].node_id;
    }
}

/* A copied group that no broker lists may be deleted, or may just change its coordinator. */
static void unlisted_add(struct mirror_task *task, struct map *all, bool reached)
{
    int count;
    const struct image_share *rows = image_shares(task->img, &count);
    VEC(struct slice) ids = {0};
    FOR_EACH (row, rows, count) {
        if ((row > rows && slice_equal(row->group, row[-1].group)) ||
            map_find(all, row->group) != nullptr || !is_coordinated(task, row->group) ||
            !is_chosen(task, row->group) ||
            !queue_follows(task->parts, task->img, task->name, row->group))
            continue;
        queue_add(task, all, (struct source_queue){row->group, .broker = -1});
        vec_push(&ids, row->group);
    }
    coordinators_find(task, all, ids.items, reached ? ids.count : 0);
    vec_deinit(&ids);
}

static void broker_ask(struct mirror_task *task, struct map *all, int32_t broker)
{
    struct describe_share_group_offsets_request in = {
        .groups = describe_share_group_offsets_group_array(&task->arena, (int32_t)all->count)};
    MAP_FOR_EACH (entry, all) {
        struct copied_queue *q = entry->value;
        if (q->source.broker != broker)
            continue;
        q->source.broker = -1;
        in.groups[in.groups_count++] =
            (struct describe_share_group_offsets_group){q->source.id, .topics_count = -1};
    }
    const struct describe_share_group_offsets_response *out =
        task_ask(task, broker, API_DESCRIBE_SHARE_GROUP_OFFSETS, &in);
    if (out == nullptr)
        return;
    FOR_EACH (g, out->groups, out->groups_count) {
        struct copied_queue *q = map_find(all, g->group_id);
        if (q != nullptr && (g->error_code == ERR_NONE || g->error_code == ERR_GROUP_ID_NOT_FOUND))
            q->starts = g;
        else
            task_denied(task, g->error_code,
                        (const char *)arena_printf(&task->arena,
                                                   "the offsets of share group " SLICE_FMT,
                                                   SLICE_ARG(g->group_id))
                            .data,
                        "DESCRIBE on it. Or add --without queues");
    }
}

static void watermarks_read(struct mirror_task *task, struct map *all, struct progress *out)
{
    const struct image_topic **topics =
        TASK_ARRAY(task, const struct image_topic *, task->img->topics_count);
    struct map seen = {0};
    int32_t count = 0;
    MAP_FOR_EACH (entry, all) {
        const struct copied_queue *q = entry->value;
        for (int32_t i = 0; q->starts != nullptr && i < q->starts->topics_count; i++) {
            const struct image_topic *topic =
                image_find_topic(task->img, q->starts->topics[i].topic_name);
            if (task_owns(task, topic) && map_put(&seen, topic->name, task) == nullptr)
                topics[count++] = topic;
        }
    }
    map_deinit(&seen);
    if (count > 0)
        progress_gather(task, topics, count, false, out);
}

/* --- Comparing and writing --- */

static void start_compare(struct mirror_task *task, struct copied_queue *q,
                          const struct image_topic *topic,
                          const struct describe_share_group_offsets_partition *there,
                          const struct progress *progress)
{
    int32_t index = there->partition_index;
    const struct image_share *row = image_find_share(task->img, q->source.id, topic->id, index);
    const struct mirror_progress_partition *p = progress_find(progress, topic->id, index);
    int64_t start = bounds_group_offset(topic, index, there->start_offset,
                                        p != nullptr ? p->high_watermark : -1);
    bool follows = topic_is_mirrored(topic);
    if (image_find_partition(topic, index) == nullptr) {
        q->doubtful = true;
        return;
    }
    q->unknown = q->unknown || there->error_code != ERR_NONE || (follows && p == nullptr);
    q->behind =
        q->behind || (follows && start < there->start_offset && (p == nullptr || p->lag != 0));
    if (there->error_code != ERR_NONE || start < 0)
        return;
    struct image_share place = {q->source.id, topic->id, .partition = index};
    struct queue_mark mark = follows ? queue_mark_get(task, &place) : QUEUE_MARK_NONE;
    int64_t here = row != nullptr ? row->start_offset : -1;
    bool is_copy = q->here.is_copy || !q->here.exists;
    /* A start that was reached once is not taken again. That would undo a redrive here. */
    bool further = follows && (row == nullptr ||
                               (!q->here.has_members && start > here && start > mark.reached));
    if (start != here && (is_copy || further))
        q->put.shares[q->put.shares_count++] = (struct command_share){
            topic->id, index, state_partition_choose(task->img, topic, index), start};
    else if (start != here)
        q->overtaken = true;
    /* A copy's row is its mark, until its first member is let in. */
    if (is_copy)
        mark = q->waiting != nullptr && !q->source.has_members ? (struct queue_mark){start, -1}
                                                               : QUEUE_MARK_NONE;
    else /* `start` may be low only because the copy of the records is behind */
        mark = queue_mark_next(mark, MAX(start, MIN(there->start_offset, mark.reached)),
                               further ? start : here);
    if (follows)
        queue_mark_put(task, &place, mark);
}

static void queue_compare(struct mirror_task *task, struct copied_queue *q,
                          const struct progress *progress)
{
    int32_t room = 0;
    FOR_EACH (t, q->starts->topics, q->starts->topics_count)
        room += t->partitions_count;
    q->put = put_begin(task, q->source.id, room);
    q->here = local_read(task->parts, task->img, task->name, q->source.id);
    q->put.reset = !q->here.has_members;
    FOR_EACH (t, q->starts->topics, q->starts->topics_count) {
        const struct image_topic *topic = image_find_topic(task->img, t->topic_name);
        bool ours = task_owns(task, topic) && pair_copies_offsets(topic) &&
                    (uuid_is_zero(t->topic_id) || choice_is_source(topic, t->topic_id));
        q->reads_ours = q->reads_ours || ours;
        q->doubtful = q->doubtful || (topic == nullptr && topics_choose(task, t->topic_name));
        if (!ours)
            continue;
        FOR_EACH (p, t->partitions, t->partitions_count)
            start_compare(task, q, topic, p, progress);
    }
    if (q->reads_ours && q->source.has_members && q->here.has_members)
        task_problem(task,
                     "Share group " SLICE_FMT
                     " has members in both clusters, so its jobs are done twice.",
                     SLICE_ARG(q->source.id));
}

/* A queue that the source has deleted must not hold records here. If the source has deleted the
 * whole topic, the queue stays with the records. */
static void deleted_follow(struct mirror_task *task, const struct copied_queue *q)
{
    int count;
    const struct image_share *rows = image_shares_of(task->img, q->source.id, &count);
    struct delete_shares c = {q->put.slot, q->put.slot_epoch, q->source.id,
                              TASK_ARRAY(task, struct uuid, count), 0};
    const struct image_topic **gone = TASK_ARRAY(task, const struct image_topic *, count);
    int32_t gone_count = 0;
    struct map seen = {0};
    FOR_EACH (t, q->starts->topics, q->starts->topics_count)
        map_put(&seen, t->topic_name, task);
    FOR_EACH (row, rows, count) {
        const struct image_topic *topic = image_find_topic_by_id(task->img, row->topic_id);
        if (is_following(topic, task->name) && map_put(&seen, topic->name, task) == nullptr)
            gone[gone_count++] = topic;
    }
    map_deinit(&seen);
    const bool *same = topics_confirm(task, gone, gone_count);
    for (int32_t i = 0; i < gone_count; i++)
        if (same[i])
            c.topic_ids[c.topic_ids_count++] = gone[i]->id;
    if (c.topic_ids_count > 0)
        task_submit(task, COMMAND(delete_shares, &c), "delete offsets of share group",
                    q->source.id);
}

static bool group_create(struct mirror_task *task, struct copied_queue *q)
{
    struct slice id = q->source.id;
    struct group_share g;
    struct buffer state = {0};
    const char *why = !shares_enabled(task->img) ? "share groups are switched off here"
                      : id.size > GROUP_ID_MAX   ? "its id is too long"
                      : offsets_are_ours(task->parts, id, false)
                          ? "another kind of group has its id here"
                          : nullptr;
    if (why != nullptr)
        return task_problem(task, "Share group " SLICE_FMT " is not copied, because %s.",
                            SLICE_ARG(id), why);
    group_share_init(&g);
    group_share_encode(&g, self_stamp_ms(task->parts->self), &state);
    struct put_group c = {q->put.slot, q->put.slot_epoch, id, buffer_slice(&state)};
    task_submit(task, COMMAND(put_group, &c), "create share group", id);
    local_see(&q->here, id, &g);
    buffer_deinit(&state);
    group_share_deinit(&g);
    return true;
}

static void queue_write(struct mirror_task *task, struct copied_queue *q)
{
    if (q->here.is_copy)
        deleted_follow(task, q);
    if (q->put.shares_count == 0 || (!q->here.exists && !group_create(task, q)))
        return;
    if (!q->here.is_copy && !q->here.has_members && !q->overtaken)
        ledger_put(task, LEDGER_QUEUE, q->source.id, slice_from_text(q->here.epoch));
    task_submit(task, COMMAND(put_shares, &q->put), "copy the offsets of share group",
                q->source.id);
}

static const char *wait_reason(const struct copied_queue *q)
{
    if (q->starts == nullptr)
        return "the source does not give its offsets";
    if (q->source.has_members && (q->reads_ours || q->starts->topics_count == 0))
        return "it has members at the source";
    return q->unknown || q->behind || (q->doubtful && q->waiting->waited_ms < PATIENCE_MS)
               ? NOT_YET
               : nullptr;
}

/* The settings are here before a new queue is, and before its members come. */
static void source_read(struct mirror_task *task, struct map *all)
{
    struct slice *new = TASK_ARRAY(task, struct slice, all->count);
    int32_t count = 0;
    MAP_FOR_EACH (entry, all) {
        struct copied_queue *q = entry->value;
        int rows;
        if (q->source.broker >= 0)
            broker_ask(task, all, q->source.broker);
        (void)image_shares_of(task->img, q->source.id, &rows);
        if (q->starts != nullptr && (rows == 0 || q->waiting != nullptr))
            new[count++] = q->source.id;
    }
    (void)group_settings_copy(task, new, count);
    (void)task_refresh(task);
}

bool queue_starts_copy(struct mirror_task *task, const struct queues_round *round)
{
    struct map all = {0};
    struct progress progress = {0};
    bool whole = true;
    if (task_copies(task, "queues")) {
        FOR_EACH (it, round->listed, round->listed_count)
            queue_add(task, &all, *it);
    }
    unlisted_add(task, &all, round->reached);
    FOR_EACH (w, round->waiting, round->waiting_count) {
        struct copied_queue *q = w->open ? map_remove(&all, w->id) : map_find(&all, w->id);
        if (q != nullptr)
            q->waiting = w;
    }
    source_read(task, &all);
    watermarks_read(task, &all, &progress);
    MAP_FOR_EACH (entry, &all) {
        struct copied_queue *q = entry->value;
        q->unknown = q->starts == nullptr || !is_coordinated(task, q->source.id) ||
                     !slice_is_null(ledger_get(task, LEDGER_MEMBERS, q->source.id));
        if (!q->unknown) {
            queue_compare(task, q, &progress);
            queue_write(task, q);
        }
        whole = whole && !q->unknown;
    }
    bool written = task_wait(task);
    (void)task_refresh(task);
    MAP_FOR_EACH (entry, &all) {
        const struct copied_queue *q = entry->value;
        if (!q->here.is_copy)
            (void)queue_marks_tell(task, (struct marks_scope){.group = q->source.id});
        if (q->waiting != nullptr && q->waiting->held == nullptr)
            q->waiting->held = written ? wait_reason(q) : NOT_YET;
    }
    progress_deinit(&progress);
    map_deinit(&all);
    return whole && written;
}

/* --- Changes of sides --- */

void queue_starts_seek(struct mirror_task *task, struct queue_sought *all, int32_t count)
{
    struct slice *ids = TASK_ARRAY(task, struct slice, count);
    struct map groups = {0};
    size_t said = task->findings.count;
    FOR_EACH (it, all, count) {
        if (!is_chosen(task, it->group) || map_find(&groups, it->group) != nullptr)
            continue;
        ids[groups.count] = it->group;
        queue_add(task, &groups, (struct source_queue){it->group, .broker = -1});
    }
    coordinators_find(task, &groups, ids, groups.count);
    FOR_EACH (it, all, count) {
        const struct copied_queue *q = map_find(&groups, it->group);
        if (q != nullptr && q->source.broker >= 0)
            broker_ask(task, &groups, q->source.broker);
        it->answer = q == nullptr           ? QUEUE_FOUND
                     : q->starts == nullptr ? QUEUE_UNSEEN
                                            : QUEUE_MISSING;
        for (int32_t i = 0; it->answer == QUEUE_MISSING && i < q->starts->topics_count; i++)
            if (slice_equal(q->starts->topics[i].topic_name, it->topic->name))
                it->answer = QUEUE_FOUND;
    }
    task->findings.count = said;
    map_deinit(&groups);
}

void queue_hand_over(struct mirror_task *task, struct slice group)
{
    struct local l = local_read(task->parts, task->img, task->name, group);
    if (l.epoch[0] != '\0')
        ledger_put(task, LEDGER_QUEUE, group, slice_from_text(l.epoch));
}

void queue_starts_hand_over(struct mirror_task *task, bool expels)
{
    int count;
    const struct image_share *rows = image_shares(task->img, &count);
    struct slice last = SLICE_NULL;
    FOR_EACH (row, rows, count) {
        const struct image_topic *topic = image_find_topic_by_id(task->img, row->topic_id);
        if (slice_equal(row->group, last) || !task_owns(task, topic) ||
            topic->mirror->state != MIRROR_SEALED || !is_chosen(task, row->group))
            continue;
        if (expels && groups_stored_members(task->parts->groups, row->group) > 0)
            ledger_put(task, LEDGER_MEMBERS, row->group, SLICE("true"));
        else
            queue_hand_over(task, row->group);
        last = row->group;
    }
}

struct mirror_facts_queue *queue_starts_list(struct mirror_task *task, int32_t *count)
{
    int rows_count;
    const struct image_share *rows = image_shares(task->img, &rows_count);
    struct mirror_facts_queue *all = TASK_ARRAY(task, struct mirror_facts_queue, rows_count);
    *count = 0;
    FOR_EACH (row, rows, rows_count)
        if (row->start_offset >= 0 &&
            task_owns(task, image_find_topic_by_id(task->img, row->topic_id)))
            all[(*count)++] = (struct mirror_facts_queue){row->group, row->topic_id, row->partition,
                                                          row->start_offset};
    return all;
}

/* `earlier` has a start for each row. */
static void group_lower(struct mirror_task *task, const struct image_share *rows, int count,
                        const int64_t *earlier, const struct map *ends)
{
    struct put_shares c = put_begin(task, rows->group, count);
    bool is_copy = local_read(task->parts, task->img, task->name, rows->group).is_copy;
    FOR_EACH (row, rows, count) {
        const struct command_mirrored *t = map_find(ends, MAP_KEY(row->topic_id));
        int64_t start = is_copy ? earlier[row - rows] : row->start_offset;
        if (t != nullptr && row->partition < t->ends_count && start >= 0)
            c.shares[c.shares_count++] =
                (struct command_share){row->topic_id, row->partition, row->state_partition,
                                       MIN(start, t->ends[row->partition].offset)};
    }
    if (c.shares_count > 0)
        task_submit(task, COMMAND(put_shares, &c), "set back share group", c.group);
}

static bool groups_lower(struct mirror_task *task, const struct command_mirrored *ends,
                         int32_t count, const struct mirror_facts_response *point)
{
    int all, some = 0;
    const struct image_share *rows = image_shares(task->img, &all);
    int64_t *earlier = TASK_ARRAY(task, int64_t, all);
    struct map by_id = {0};
    FOR_EACH (t, ends, count)
        map_put(&by_id, MAP_KEY(t->topic_id), (void *)t);
    for (int i = 0; i < all; i++)
        earlier[i] = rows[i].start_offset;
    if (point != nullptr) {
        FOR_EACH (q, point->queues, point->queues_count) {
            const struct image_share *row =
                image_find_share(task->img, q->group, q->topic_id, q->partition);
            if (row != nullptr)
                earlier[row - rows] = MIN(row->start_offset, q->start_offset);
        }
    }
    for (int i = 0; count > 0 && i < all; i += some) {
        (void)image_shares_of(task->img, rows[i].group, &some);
        group_lower(task, rows + i, some, earlier + i, &by_id);
    }
    map_deinit(&by_id);
    return task_wait(task);
}

bool queue_starts_lower(struct mirror_task *task, const struct command_mirrored *ends,
                        int32_t count, const struct mirror_facts_response *point)
{
    struct groups_step step = {0};
    while (task_step_is_due(task, &step))
        step.done = groups_lower(task, ends, count, point);
    return step.done;
}
