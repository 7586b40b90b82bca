/*
 * See offsets.h. Each broker of the source lists its groups, and is then asked for their offsets.
 * So the offsets of a group that was listed as empty are its last ones.
 *
 * An open transaction may replace an offset. Its last committed value is copied meanwhile, because
 * a busy application nearly always has a transaction open. Only the gate and a promotion wait.
 *
 * A copied offset is marked, and follows the source. takes() decides on others. It is never above
 * the high watermark here, because a consumer would start anew. Its leader epoch is below ours,
 * because a consumer would wait for ever.
 *
 * At a failback a group may still have members here. Most of them died with this site, but their
 * sessions began anew when it started. While they count, nothing is copied, and newcomers go on at
 * offsets of the history that was cut. So they are expelled, and the living come through the gate.
 */
#include "broker/features/mirror/metadata/offsets.h"

#include "broker/core/coordinators/groups_expel.h"
#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/ledger.h"
#include "broker/features/mirror/metadata/queue_starts.h"
#include "broker/features/mirror/task/bounds.h"
#include "broker/features/mirror/task/pair.h"
#include "broker/features/mirror/task/progress.h"
#include "coord/image/image_shares.h"
#include "coord/metadata/metadata.h"
#include "proto/base/logging.h"
#include "proto/base/order.h"

constexpr int COPIED = -2; /* this expire_time_ms marks an offset that a mirror has copied */
constexpr int GROUPS_AT_ONCE = 500;
constexpr int PATIENCE_MS = 10000; /* for a topic that is not here, or an offset beyond the end */

struct row {
    const struct image_topic *topic;
    const struct offset_fetch_group_partition *there;
    int64_t here; /* -1: none */
    bool is_own;  /* a client has committed it here */
};

struct found {
    struct slice id;
    int32_t broker;
    bool has_members, listed;
    struct gate_group *waiting;
    const struct offset_fetch_group_result *offsets; /* NULL: not known */
    bool reads_ours, reads_others, unsettled, doubtful;
    struct row *changed;
    int32_t changed_count;
    struct copy_offsets written;
};

struct round {
    struct mirror_task *task;
    bool everyone, whole, reached;
    VEC(struct source_queue) queues;
    VEC(struct found) groups;
};

bool offsets_have_returned(struct mirror_task *task)
{
    FOR_EACH (topic, task->img->topics, task->img->topics_count)
        if (task_owns(task, *topic) && topic_is_mirrored(*topic) &&
            topic_mirror_partition(*topic, 0).own_epoch > 0)
            return true;
    return false;
}

bool offsets_are_ours(const struct services *parts, struct slice group, bool returned)
{
    struct arena arena;
    struct slice state = SLICE_NULL;
    if (returned)
        return groups_stored_members(parts->groups, group) > 0;
    arena_init(&arena, 0);
    bool ours =
        quorum_read_group(parts->quorum, group, &arena, &state) < 0 || !slice_is_null(state);
    arena_deinit(&arena);
    return ours;
}

enum { HAS_COPIED = 1, HAS_OWN = 2 };

/* What the group has of the topics that follow this mirror. */
static int offsets_kinds(const struct services *parts, const struct image *img, struct slice mirror,
                         struct slice group)
{
    struct arena arena = {0};
    struct committed_offset *rows = nullptr;
    int count = 0, kinds = 0;
    bool read = quorum_read_offsets(parts->quorum, group, &arena, &rows, &count) == 0;
    if (read) {
        FOR_EACH (row, rows, count) {
            const struct image_topic *topic = image_find_topic(img, row->topic);
            if (topic_is_mirrored(topic) && slice_equal(topic->mirror->name, mirror))
                kinds |= row->expire_time_ms == COPIED ? HAS_COPIED : HAS_OWN;
        }
    }
    arena_deinit(&arena);
    return read ? kinds : HAS_COPIED;
}

bool offsets_may_be_there(const struct services *parts, const struct image *img,
                          struct slice mirror, struct slice group, bool only_copied)
{
    if (!slice_is_null(ledger_find(img, mirror, LEDGER_MEMBERS, group)))
        return true;
    if (groups_stored_members(parts->groups, group) > 0)
        return false;
    if (queue_follows(parts, img, mirror, group))
        return true;
    /* A group that has lost offsets with their topic is like a new one. */
    bool has_lost = !slice_is_null(ledger_find(img, mirror, LEDGER_DELETED, group));
    if (!has_lost && offsets_are_ours(parts, group, false))
        return offsets_kinds(parts, img, mirror, group) == HAS_COPIED;
    return !only_copied || (offsets_kinds(parts, img, mirror, group) & HAS_COPIED) != 0;
}

/* --- Reading the source --- */

static bool is_chosen(const struct round *r, struct slice id)
{
    const struct mirror_task *task = r->task;
    return (r->everyone || task->img->slots[image_slot_of(id)].node_id == task->parts->self->id) &&
           (task->groups == nullptr || regex_matches(task->groups, id));
}

static void listed_take(struct round *r, int32_t broker, const struct list_groups_response *out,
                        struct map *gate)
{
    if (out->error_code != ERR_NONE)
        r->whole = task_denied(r->task, out->error_code, "its groups", "DESCRIBE on the cluster");
    FOR_EACH (it, out->groups, out->groups_count) {
        bool shares = slice_equals_text(it->protocol_type, "share");
        if (!is_chosen(r, it->group_id))
            continue;
        struct found group = {it->group_id, broker, .listed = true,
                              .waiting = map_find(gate, it->group_id),
                              .has_members = !slice_equals_text(it->group_state, "Empty") &&
                                             !slice_equals_text(it->group_state, "Dead")};
        if (shares)
            vec_push(&r->queues, ((struct source_queue){group.id, broker, group.has_members}));
        if (!shares && (group.waiting == nullptr || !group.waiting->open))
            vec_push(&r->groups, group);
    }
}

/* No broker lists a group while its coordinator changes. So the coordinator is asked, too. */
static void unlisted_add(struct round *r, struct map *gate)
{
    struct mirror_task *task = r->task;
    struct find_coordinator_request in = {.coordinator_keys =
                                              TASK_ARRAY(task, struct slice, gate->count)};
    FOR_EACH (group, r->groups.items, r->groups.count)
        map_remove(gate, group->id);
    FOR_EACH (queue, r->queues.items, r->queues.count)
        map_remove(gate, queue->id);
    MAP_FOR_EACH (entry, gate) {
        const struct gate_group *waiting = entry->value;
        int queues;
        (void)image_shares_of(task->img, waiting->id, &queues);
        if (!waiting->open && queues == 0)
            in.coordinator_keys[in.coordinator_keys_count++] = waiting->id;
    }
    const struct find_coordinator_response *out =
        in.coordinator_keys_count > 0 ? task_ask(task, SOURCE_ANY, API_FIND_COORDINATOR, &in)
                                      : nullptr;
    if (out == nullptr)
        return;
    FOR_EACH (it, out->coordinators, out->coordinators_count) {
        struct gate_group *waiting = map_remove(gate, it->key);
        struct found group = {it->key, it->node_id, .waiting = waiting};
        if (waiting != nullptr && it->error_code == ERR_NONE)
            vec_push(&r->groups, group);
    }
}

/* Without `stable`, it asks only for the unsettled groups. */
static void some_fetch(struct round *r, struct found *groups, int32_t count, bool stable)
{
    struct mirror_task *task = r->task;
    struct offset_fetch_request in = {.groups = offset_fetch_group_array(&task->arena, count),
                                      .require_stable = stable};
    struct map by_id = {0};
    FOR_EACH (group, groups, count) {
        if (!stable && !group->unsettled)
            continue;
        in.groups[in.groups_count].group_id = group->id;
        in.groups[in.groups_count++].topics_count = -1;
        map_put(&by_id, group->id, group);
    }
    if (in.groups_count == 0)
        return;
    const struct offset_fetch_response *out = task_ask(task, groups->broker, API_OFFSET_FETCH, &in);
    if (out != nullptr) {
        FOR_EACH (it, out->groups, out->groups_count) {
            struct found *group = map_find(&by_id, it->group_id);
            if (group != nullptr &&
                (it->error_code == ERR_NONE || it->error_code == ERR_GROUP_ID_NOT_FOUND))
                group->offsets = it;
            else if (group != nullptr && group->listed)
                task_denied(task, it->error_code,
                            (const char *)arena_printf(&task->arena,
                                                       "the offsets of group " SLICE_FMT,
                                                       SLICE_ARG(it->group_id))
                                .data,
                            "DESCRIBE on it. Or leave it out with --groups");
        }
    }
    FOR_EACH (group, groups, count)
        r->whole = r->whole && (group->offsets != nullptr || !group->listed);
    map_deinit(&by_id);
}

/* Notes whether an open transaction may replace one of the group's offsets. */
static void unstable_note(struct round *r, struct found *g)
{
    FOR_EACH (t, g->offsets->topics, g->offsets->topics_count) {
        const struct image_topic *topic = image_find_topic(r->task->img, t->name);
        bool owned = task_owns(r->task, topic) && pair_copies_offsets(topic), unstable = false;
        if (owned) {
            FOR_EACH (p, t->partitions, t->partitions_count)
                unstable = unstable || p->error_code == ERR_UNSTABLE_OFFSET_COMMIT;
        }
        g->unsettled = g->unsettled || unstable;
        if (!unstable || topic_mirror_state(topic) != MIRROR_CLOSING)
            continue;
        r->whole = false;
        task_note(r->task,
                  "Group " SLICE_FMT " has offsets of topic " SLICE_FMT
                  " in an open transaction at the source.",
                  SLICE_ARG(g->id), SLICE_ARG(t->name));
    }
}

/* These groups have the same coordinator. */
static void some_read(struct round *r, struct found *groups, int32_t count)
{
    some_fetch(r, groups, count, true);
    if (!r->everyone) {
        FOR_EACH (g, groups, count)
            if (g->offsets != nullptr)
                unstable_note(r, g);
    }
    some_fetch(r, groups, count, false);
}

static void source_read(struct round *r, struct gate_group *waiting, size_t count)
{
    struct mirror_task *task = r->task;
    struct map gate = {0};
    const struct metadata_response *m = topics_ask(task, nullptr, 0, false);
    r->whole = r->reached = m != nullptr;
    if (m == nullptr)
        return;
    FOR_EACH (it, waiting, count)
        map_put(&gate, it->id, it);
    FOR_EACH (q, task_ask_each(task, m, API_LIST_GROUPS, &(struct list_groups_request){0}),
              m->brokers_count) {
        r->whole = r->whole && q->out != nullptr;
        if (q->out != nullptr)
            listed_take(r, q->broker, q->out, &gate);
    }
    unlisted_add(r, &gate);
    map_deinit(&gate);
    for (size_t from = 0, to = 0; from < r->groups.count; from = to) {
        struct found *all = r->groups.items;
        while (to < r->groups.count && to - from < GROUPS_AT_ONCE &&
               all[to].broker == all[from].broker)
            to++;
        some_read(r, all + from, (int32_t)(to - from));
    }
}

/* --- Comparing --- */

ORDER_BY_TWO(row_order, struct committed_offset, topic, partition)

static bool differs(const struct row *row, const struct committed_offset *here)
{
    return here == nullptr || row->there->committed_offset != here->offset ||
           (!row->is_own && !slice_equal(row->there->metadata, here->metadata));
}

/* For a group without members here. What a client has committed here stays, unless the group reads
 * on at the source: it has members there, or the topic has returned to follow. */
static bool takes(const struct found *g, const struct row *row, bool had_members)
{
    bool follows = topic_is_mirrored(row->topic);
    if (!row->is_own)
        return follows || row->here >= 0 || !had_members;
    return follows && row->there->committed_offset > row->here &&
           (g->has_members || topic_mirror_partition(row->topic, 0).own_epoch > 0);
}

/* Keeps the changed offsets that are to be copied, and reports those that matter otherwise. */
static void changes_choose(struct mirror_task *task, struct found *g)
{
    bool members = groups_stored_members(task->parts->groups, g->id) > 0;
    bool had_members = offsets_are_ours(task->parts, g->id, false);
    int32_t kept = 0;
    if (!members) {
        FOR_EACH (row, g->changed, g->changed_count) {
            if (takes(g, row, had_members))
                g->changed[kept++] = *row;
            else if (topic_is_mirrored(row->topic) && row->there->committed_offset > row->here)
                task_problem(
                    task,
                    "Group " SLICE_FMT " has offset %lld of topic " SLICE_FMT
                    ", partition %d, at the source, and has committed %lld here. To take the "
                    "source's, delete the group here.",
                    SLICE_ARG(g->id), (long long)row->there->committed_offset,
                    SLICE_ARG(row->topic->name), row->there->partition_index, (long long)row->here);
        }
    }
    if (g->has_members && had_members && (members || kept < g->changed_count))
        task_problem(task,
                     "Group " SLICE_FMT " has members at the source, and has had members "
                     "here. Its offsets are not copied, unless it is deleted here.",
                     SLICE_ARG(g->id));
    g->changed_count = kept;
}

static void topic_compare(struct round *r, struct found *g,
                          const struct offset_fetch_group_topic_result *t,
                          const struct committed_offset *rows, int count)
{
    struct mirror_task *task = r->task;
    const struct image_topic *topic = image_find_topic(task->img, t->name);
    bool owned = task_owns(task, topic) && pair_copies_offsets(topic);
    g->reads_ours = g->reads_ours || owned;
    g->reads_others = g->reads_others || !owned;
    g->doubtful = g->doubtful || (topic == nullptr && topics_choose(task, t->name));
    if (!owned)
        return;
    FOR_EACH (p, t->partitions, t->partitions_count) {
        struct committed_offset key = {.topic = t->name, .partition = p->partition_index};
        const struct committed_offset *here =
            count > 0 ? bsearch(&key, rows, (size_t)count, sizeof(*rows), row_order) : nullptr;
        struct row row = {topic, p, here != nullptr ? here->offset : -1,
                          here != nullptr && here->expire_time_ms != COPIED};
        r->whole = r->whole && p->error_code == ERR_NONE;
        if (p->error_code != ERR_NONE)
            g->unsettled = true;
        else if (image_find_partition(topic, p->partition_index) == nullptr)
            g->doubtful = true;
        else if (p->committed_offset >= 0 && differs(&row, here))
            g->changed[g->changed_count++] = row;
    }
}

static void group_compare(struct round *r, struct found *g)
{
    struct mirror_task *task = r->task;
    struct committed_offset *rows;
    int count;
    int32_t size = 0;
    if (!is_chosen(r, g->id))
        g->offsets = nullptr;
    if (g->offsets == nullptr)
        return;
    if (quorum_read_offsets(task->parts->quorum, g->id, &task->arena, &rows, &count) < 0) {
        g->offsets = nullptr;
        r->whole = false;
        return;
    }
    if (count > 0)
        qsort(rows, (size_t)count, sizeof(*rows), row_order);
    FOR_EACH (t, g->offsets->topics, g->offsets->topics_count)
        size += t->partitions_count;
    g->changed = TASK_ARRAY(task, struct row, size);
    FOR_EACH (t, g->offsets->topics, g->offsets->topics_count)
        topic_compare(r, g, t, rows, count);
    if (g->changed_count > 0 || (g->has_members && g->reads_ours))
        changes_choose(task, g);
}

/* An offset of another topic with the same name would skip records here, or repeat them. */
static void foreign_drop(struct round *r, struct found *g, const struct map *confirmed)
{
    int32_t kept = 0;
    FOR_EACH (row, g->changed, g->changed_count) {
        if (map_find(confirmed, row->topic->name) != nullptr)
            g->changed[kept++] = *row;
        else if ((MIRROR_BIT(row->topic->mirror->state) & MIRROR_COPYING) != 0)
            r->whole = false;
    }
    g->doubtful = g->doubtful || kept < g->changed_count;
    g->changed_count = kept;
}

/* Gathers the watermarks of the topics that have a changed offset. */
static void watermarks_read(struct round *r, struct progress *progress)
{
    const struct image_topic **topics =
        TASK_ARRAY(r->task, const struct image_topic *, r->task->img->topics_count);
    struct map seen = {0};
    int32_t count = 0;
    FOR_EACH (g, r->groups.items, r->groups.count)
        group_compare(r, g);
    FOR_EACH (g, r->groups.items, r->groups.count)
        FOR_EACH (row, g->changed, g->changed_count)
            if (map_put(&seen, row->topic->name, r) == nullptr)
                topics[count++] = row->topic;
    const bool *same = topics_confirm(r->task, topics, count);
    for (int32_t i = 0; i < count; i++)
        if (!same[i])
            map_remove(&seen, topics[i]->name);
    FOR_EACH (g, r->groups.items, r->groups.count)
        foreign_drop(r, g, &seen);
    map_deinit(&seen);
    *progress = (struct progress){0};
    if (count > 0)
        progress_gather(r->task, topics, count, false, progress);
}

/* The offset that this cluster can take from the source; -1: not known. */
static int64_t offset_of(const struct row *row, const struct mirror_progress_partition *p)
{
    int32_t index = row->there->partition_index;
    bool current = p != nullptr && p->leader_epoch == row->topic->partitions[index].leader_epoch;
    return bounds_group_offset(row->topic, index, row->there->committed_offset,
                               current ? p->high_watermark : -1);
}

/* --- Changes of sides --- */

struct handing {
    struct map topics, groups;
};

static void reader_note(void *arg, struct slice group, const struct committed_offset *o)
{
    struct handing *h = arg;
    if (map_find(&h->topics, o->topic) != nullptr)
        map_put(&h->groups, group, h);
}

static bool group_hand_over(struct mirror_task *task, const struct map *topics, struct slice id)
{
    struct committed_offset *rows;
    int count, slot = image_slot_of(id);
    if (quorum_read_offsets(task->parts->quorum, id, &task->arena, &rows, &count) < 0)
        return false;
    struct commit_offsets c = {slot, task->img->slots[slot].epoch, id,
                               TASK_ARRAY(task, struct command_offset, count), 0};
    FOR_EACH (o, rows, count) /* their leader epochs may be cut */
        if (o->expire_time_ms != COPIED && map_find(topics, o->topic) != nullptr)
            c.offsets[c.offsets_count++] = (struct command_offset){
                o->topic, o->partition, o->offset, -1, o->metadata, o->commit_time_ms, COPIED};
    if (c.offsets_count > 0)
        task_submit(task, COMMAND(commit_offsets, &c), "hand over the offsets of group", id);
    return true;
}

static bool groups_hand_over(struct mirror_task *task, const struct image_topic **topics,
                             int32_t count, bool expels)
{
    struct handing h = {0};
    if (task_copies(task, "groups")) {
        FOR_EACH (topic, topics, count)
            map_put(&h.topics, (*topic)->name, &h);
    }
    bool read = quorum_each_offset(task->parts->quorum, reader_note, &h) == 0;
    MAP_FOR_EACH (entry, &h.groups) {
        if (!read || (task->groups != nullptr && !regex_matches(task->groups, entry->key)))
            continue;
        if (expels && groups_stored_members(task->parts->groups, entry->key) > 0)
            ledger_put(task, LEDGER_MEMBERS, entry->key, SLICE("true"));
        read = group_hand_over(task, &h.topics, entry->key);
    }
    map_deinit(&h.topics);
    map_deinit(&h.groups);
    return task_wait(task) &&
           (read || task_problem(task, "The offsets of the groups cannot be read."));
}

bool offsets_hand_over(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                       bool expels)
{
    struct groups_step step = {0};
    while (task_step_is_due(task, &step))
        step.done = groups_hand_over(task, topics, count, expels);
    return step.done;
}

bool offsets_note_deleted(struct mirror_task *task, const struct image_topic **topics,
                          int32_t count)
{
    struct handing h = {0};
    int rows_count;
    const struct image_share *rows = image_shares(task->img, &rows_count);
    if (count == 0 || !task_copies(task, "groups"))
        return true;
    FOR_EACH (topic, topics, count)
        map_put(&h.topics, (*topic)->name, &h);
    bool read = quorum_each_offset(task->parts->quorum, reader_note, &h) == 0;
    FOR_EACH (row, rows, rows_count) {
        const struct image_topic *topic = image_find_topic_by_id(task->img, row->topic_id);
        if (topic != nullptr && map_find(&h.topics, topic->name) != nullptr)
            map_put(&h.groups, row->group, &h);
    }
    MAP_FOR_EACH (entry, &h.groups)
        ledger_put(task, LEDGER_DELETED, entry->key, SLICE("true"));
    map_deinit(&h.topics);
    map_deinit(&h.groups);
    return task_wait(task) &&
           (read || task_problem(task, "The offsets of the groups cannot be read."));
}

/* Returns true if the group has members from before a failback, or had them until now. What they
 * have committed last is handed over, too. */
static bool former_members_end(struct mirror_task *task, struct slice id)
{
    if (slice_is_null(ledger_get(task, LEDGER_MEMBERS, id)))
        return false;
    int members = groups_stored_members(task->parts->groups, id);
    if (members > 0) {
        LOG_INFO("ending the sessions from before a failback", "group=" SLICE_FMT " members=%d",
                 SLICE_ARG(id), members);
        groups_expel(task->parts->groups, id);
        return true;
    }
    int32_t count;
    struct map following = {0};
    const struct image_topic **topics = task_topics(task, PAIR_FOLLOWS, &count);
    FOR_EACH (topic, topics, count)
        map_put(&following, (*topic)->name, task);
    queue_hand_over(task, id);
    if (group_hand_over(task, &following, id) && task_wait(task))
        ledger_put(task, LEDGER_MEMBERS, id, SLICE_NULL);
    map_deinit(&following);
    return true;
}

/* Nothing of such a group is copied in this round. */
static void formers_leave_out(struct round *r, struct gate_group *waiting, size_t count)
{
    FOR_EACH (g, r->groups.items, r->groups.count) {
        if (!former_members_end(r->task, g->id))
            continue;
        g->offsets = nullptr;
        r->whole = false;
    }
    /* A queue has no rows here if its topic is copied anew. The source may lack another one. */
    FOR_EACH (queue, r->queues.items, r->queues.count)
        (void)former_members_end(r->task, queue->id);
    int rows_count;
    const struct image_share *rows = image_shares(r->task->img, &rows_count);
    FOR_EACH (row, rows, rows_count)
        if ((row == rows || !slice_equal(row->group, row[-1].group)) && is_chosen(r, row->group))
            (void)former_members_end(r->task, row->group);
    FOR_EACH (it, waiting, count)
        if (former_members_end(r->task, it->id))
            it->held = "its former members are leaving";
}

/* --- Writing --- */

static void group_write(struct round *r, struct found *g, const struct progress *progress)
{
    struct mirror_task *task = r->task;
    int slot = image_slot_of(g->id);
    struct commit_offsets c = {slot, task->img->slots[slot].epoch, g->id,
                               TASK_ARRAY(task, struct command_offset, g->changed_count), 0};
    FOR_EACH (row, g->changed, g->changed_count) {
        const struct offset_fetch_group_partition *there = row->there;
        const struct mirror_progress_partition *p =
            progress_find(progress, row->topic->id, there->partition_index);
        int64_t offset = offset_of(row, p);
        bool lowered = offset < there->committed_offset;
        bool copying = (MIRROR_BIT(row->topic->mirror->state) & MIRROR_COPYING) != 0;
        int32_t epoch = there->committed_leader_epoch;
        g->unsettled = g->unsettled || (lowered && copying && (p == nullptr || p->lag != 0));
        g->doubtful = g->doubtful || (lowered && copying);
        r->whole = r->whole && (offset >= 0 || !copying);
        if (offset < 0 || (lowered && offset <= row->here && row->here <= there->committed_offset))
            continue;
        bool valid = !lowered && epoch >= 0 &&
                     epoch < row->topic->partitions[there->partition_index].leader_epoch;
        c.offsets[c.offsets_count++] =
            (struct command_offset){row->topic->name,
                                    there->partition_index,
                                    offset,
                                    valid ? epoch : -1,
                                    slice_is_null(there->metadata) ? SLICE("") : there->metadata,
                                    self_stamp_ms(task->parts->self),
                                    COPIED};
    }
    if (c.offsets_count == 0)
        return;
    g->written = (struct copy_offsets){c, metadata_offsets_epochs(task->img, &c)};
    task_submit(task, COMMAND(copy_offsets, &g->written), "copy the offsets of group", g->id);
}

/* Returns why the group has to wait, or NULL. A source that does not answer holds up only the
 * groups that are known to come from there. `g` is NULL if the source has not spoken of it. */
static const char *wait_reason(const struct round *r, const struct gate_group *waiting,
                               const struct found *g)
{
    const struct mirror_task *task = r->task;
    if (!is_chosen(r, waiting->id))
        return "its coordinator changes";
    if (waiting->held != nullptr)
        return waiting->held;
    if (g == nullptr || g->offsets == nullptr)
        return (offsets_kinds(task->parts, task->img, task->name, waiting->id) & HAS_COPIED) != 0
                   ? "the source does not give its offsets"
                   : nullptr;
    if (g->has_members && (g->reads_ours || !g->reads_others))
        return "it has members at the source";
    if (!g->listed && g->reads_ours && waiting->waited_ms < PATIENCE_MS)
        return "the source does not list it";
    if (g->unsettled || (g->doubtful && waiting->waited_ms < PATIENCE_MS))
        return "its last offsets are not here yet";
    return nullptr;
}

static void gate_decide(struct round *r, struct gate_group *waiting, size_t count)
{
    const struct found **found = TASK_ARRAY(r->task, const struct found *, count);
    FOR_EACH (g, r->groups.items, r->groups.count)
        if (g->waiting != nullptr && (found[g->waiting - waiting] == nullptr || g->has_members))
            found[g->waiting - waiting] = g;
    for (size_t i = 0; i < count; i++) {
        const char *reason = waiting[i].open ? nullptr : wait_reason(r, &waiting[i], found[i]);
        waiting[i].open = reason == nullptr;
        if (reason != nullptr)
            task_note(r->task, "Group " SLICE_FMT " waits to join here, because %s.",
                      SLICE_ARG(waiting[i].id), reason);
        else if (!slice_is_null(ledger_get(r->task, LEDGER_DELETED, waiting[i].id)))
            ledger_put(r->task, LEDGER_DELETED, waiting[i].id, SLICE_NULL);
    }
}

bool offsets_copy(struct mirror_task *task, struct gate_group *waiting, size_t count)
{
    struct round r = {.task = task};
    struct progress progress;
    source_read(&r, waiting, count);
    (void)task_refresh(task); /* a failover does not wait for this round */
    formers_leave_out(&r, waiting, count);
    watermarks_read(&r, &progress);
    FOR_EACH (g, r.groups.items, r.groups.count)
        group_write(&r, g, &progress);
    struct queues_round queues = {r.queues.items, r.queues.count, waiting, count, r.reached};
    bool written = task_wait(task) && task_refresh(task);
    FOR_EACH (g, r.groups.items, r.groups.count)
        written =
            written && metadata_offsets_epochs(task->img, &g->written.commit) == g->written.epochs;
    r.whole = queue_starts_copy(task, &queues) && r.whole;
    if (written)
        gate_decide(&r, waiting, count);
    progress_deinit(&progress);
    vec_deinit(&r.groups);
    vec_deinit(&r.queues);
    return r.whole && written;
}

bool offsets_count(struct mirror_task *task, struct groups_seen *seen)
{
    struct round r = {.task = task, .everyone = true};
    if (task_copies(task, "groups"))
        source_read(&r, nullptr, 0);
    *seen = (struct groups_seen){(int32_t)r.groups.count, 0, (int32_t)r.queues.count};
    FOR_EACH (g, r.groups.items, r.groups.count)
        seen->with_members += g->has_members;
    vec_deinit(&r.groups);
    vec_deinit(&r.queues);
    return r.whole;
}
