/* See starts.h. */
#include "broker/features/mirror/promotion/starts.h"

#include "broker/core/config/topic_settings.h"
#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/queue_starts.h"
#include "broker/features/mirror/promotion/losses.h"
#include "broker/features/mirror/task/progress.h"
#include "coord/image/image_shares.h"
#include "proto/base/mutant_world.h"

constexpr int LIST_OFFSETS_VERSION = 5;

/* What ListOffsets has to ask for to find the first record that retention keeps here. */
static int64_t kept_from(const struct mirror_task *task, const struct image_topic *topic)
{
    struct partition_config c;
    topic_partition_config(task->parts->config, task->img, topic, &c);
    int64_t now_ms = self_wall_ms(task->parts->self);
    bool expires = c.log.delete_enabled && c.log.retention_ms >= 0 && c.log.retention_ms < now_ms &&
                   log_may_expire(&c.log, 0, now_ms);
    return expires ? now_ms - c.log.retention_ms : ENDS_EARLIEST;
}

static struct list_offsets_topic topic_question(struct mirror_task *task, int32_t broker,
                                                const struct image_topic *topic,
                                                const struct source_ends *theirs)
{
    struct list_offsets_topic t = {.name = topic->name};
    int64_t timestamp = 0;
    for (int32_t i = 0; i < MIN(topic->partitions_count, theirs->count); i++) {
        const struct image_partition *p = &topic->partitions[i];
        if (p->leader != broker || theirs->offsets[i] <= 0)
            continue;
        if (t.partitions == nullptr) {
            t.partitions = list_offsets_partition_array(&task->arena, topic->partitions_count);
            timestamp = kept_from(task, topic);
        }
        t.partitions[t.partitions_count++] =
            (struct list_offsets_partition){i, p->leader_epoch, timestamp};
    }
    return t;
}

/* Fills `kept`: topic's name -> the first offset of each partition that retention keeps here.
 * INT64_MAX: it keeps none. -1: not known, or not asked because the other site begins at 0. */
static void kept_read(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                      const struct source_ends *theirs, struct map *kept)
{
    struct question *asked = TASK_ARRAY(task, struct question, task->img->brokers_count);
    size_t asked_count = 0;
    FOR_EACH (topic, topics, count) {
        int64_t *offsets = TASK_ARRAY(task, int64_t, (*topic)->partitions_count);
        FOR_EACH (offset, offsets, (*topic)->partitions_count)
            *offset = -1;
        map_put(kept, (*topic)->name, offsets);
    }
    FOR_EACH (b, task->img->brokers, task->img->brokers_count) {
        struct list_offsets_request *in = TASK_ARRAY(task, struct list_offsets_request, 1);
        *in = (struct list_offsets_request){-1, .topics =
                                                    list_offsets_topic_array(&task->arena, count)};
        for (int32_t i = 0; i < count; i++) {
            struct list_offsets_topic t =
                topic_question(task, (*b)->node_id, topics[i], &theirs[i]);
            if (t.partitions_count > 0)
                in->topics[in->topics_count++] = t;
        }
        if (in->topics_count > 0)
            asked[asked_count++] =
                (struct question){(*b)->node_id, in, .version = LIST_OFFSETS_VERSION};
    }
    task_ask_peers(task, API_LIST_OFFSETS, asked, asked_count);
    FOR_EACH (q, asked, asked_count) {
        const struct list_offsets_response *out = q->out;
        if (out == nullptr)
            continue;
        FOR_EACH (t, out->topics, out->topics_count) {
            int64_t *offsets = map_find(kept, t->name);
            const struct image_topic *topic = image_find_topic(task->img, t->name);
            if (offsets == nullptr)
                continue;
            FOR_EACH (p, t->partitions, t->partitions_count)
                if (p->error_code == ERR_NONE && image_find_partition(topic, p->partition_index))
                    offsets[p->partition_index] = p->offset >= 0 ? p->offset : INT64_MAX;
        }
    }
}

/* A compacted log may be copied anew after a cut, so --keep-longer does not save its old
 * records. */
static bool can_keep_longer(const struct mirror_task *task, struct following f)
{
    struct partition_config c;
    topic_partition_config(task->parts->config, task->img, f.topic, &c);
    return !f.shortens || !c.log.compact_enabled;
}

/* What lies beyond a cut is set aside, and is counted there. */
static bool topic_compare(struct mirror_task *task, struct following f,
                          const struct source_ends *theirs, const int64_t *kept,
                          struct slice accepted)
{
    long long lost = 0;
    int32_t unknown = theirs->topic == nullptr ? f.topic->partitions_count : 0;
    for (int32_t i = 0; i < MIN(f.topic->partitions_count, theirs->count); i++) {
        int64_t start = MIN(theirs->offsets[i], f.cuts != nullptr ? f.cuts[i].offset : INT64_MAX);
        if (start < 0 || (start > 0 && kept[i] < 0))
            unknown++;
        else if (start > 0 && kept[i] < start)
            lost += start - kept[i];
    }
    struct arena *arena = &task->arena;
    struct loss loss = {.name = arena_printf(arena, "lost:" SLICE_FMT, SLICE_ARG(f.topic->name))};
    if (unknown > 0) {
        loss.sentence = arena_printf(arena,
                                     "Topic " SLICE_FMT " may have old records that the other "
                                     "cluster lacks: the leaders of %d partitions do not answer. "
                                     "Following it deletes such records.",
                                     SLICE_ARG(f.topic->name), unknown);
        loss.keeping = "Try again when they answer.";
    } else {
        loss.sentence =
            arena_printf(arena,
                         "Topic " SLICE_FMT " has up to %lld old offsets that the other "
                         "cluster no longer has. Following it deletes them.",
                         SLICE_ARG(f.topic->name), lost);
        loss.keeping = can_keep_longer(task, f)
                           ? "To keep them here, add --keep-longer."
                           : "It is compacted and has to be cut, so --keep-longer cannot keep "
                             "them. Save them with millrace consume.";
    }
    return (unknown == 0 && lost == 0) || MUTANT(MUTANT_STARTS_UNCOMPARED) ||
           loss_tell(task, accepted, loss);
}

bool starts_compare(struct mirror_task *task, const struct following *given, int32_t given_count,
                    struct slice accepted)
{
    bool keeps = slice_equals_text(mirror_setting(task->mirror, MIRROR_KEEP_LONGER), "true");
    struct following *all = TASK_ARRAY(task, struct following, given_count);
    const struct image_topic **topics = TASK_ARRAY(task, const struct image_topic *, given_count);
    int32_t count = 0;
    FOR_EACH (f, given, given_count) {
        if (keeps && can_keep_longer(task, *f))
            continue;
        all[count] = *f;
        topics[count++] = f->topic;
    }
    if (count == 0)
        return true;
    const struct metadata_response *m = topics_ask(task, topics, count, false);
    if (m == nullptr)
        return false;
    const struct source_ends *theirs = source_starts_read(task, m, topics, count);
    struct map kept = {0};
    bool good = true;
    kept_read(task, topics, count, theirs, &kept);
    for (int32_t i = 0; i < count; i++)
        good &= topic_compare(task, all[i], &theirs[i], map_find(&kept, topics[i]->name), accepted);
    map_deinit(&kept);
    return good;
}

/* --- Queues --- */

static bool backlog_tell(struct mirror_task *task, const struct queue_sought *q, long long jobs,
                         struct slice accepted)
{
    bool unknown = q->answer == QUEUE_UNSEEN;
    struct loss loss = {
        arena_printf(&task->arena, "queues:" SLICE_FMT ":" SLICE_FMT, SLICE_ARG(q->group),
                     SLICE_ARG(q->topic->name)),
        arena_printf(&task->arena,
                     "Share group " SLICE_FMT " has up to %lld jobs of topic " SLICE_FMT
                     " here, and the other cluster %s this queue. Following it deletes a queue "
                     "that it lacks.",
                     SLICE_ARG(q->group), jobs, SLICE_ARG(q->topic->name),
                     unknown ? "does not say whether it has" : "lacks"),
        unknown ? "The mirror's user needs DESCRIBE on the group there."
                : "To keep the jobs, begin the queue there with millrace queue reset."};
    return q->answer == QUEUE_FOUND || loss_tell(task, accepted, loss);
}

bool starts_compare_queues(struct mirror_task *task, const struct following *all, int32_t count,
                           struct slice accepted)
{
    int rows_count;
    const struct image_share *rows = image_shares(task->img, &rows_count);
    struct queue_sought *sought = TASK_ARRAY(task, struct queue_sought, rows_count);
    long long *jobs = TASK_ARRAY(task, long long, rows_count);
    struct map by_id = {0};
    int32_t at = -1;
    bool good = true;
    FOR_EACH (f, all, count)
        if (f->cuts != nullptr)
            map_put(&by_id, MAP_KEY(f->topic->id), (void *)f);
    FOR_EACH (row, rows, rows_count) {
        const struct following *f = map_find(&by_id, MAP_KEY(row->topic_id));
        if (f == nullptr || row->start_offset < 0 || row->partition >= f->topic->partitions_count ||
            row->start_offset >= f->cuts[row->partition].offset)
            continue;
        if (at < 0 || sought[at].topic != f->topic || !slice_equal(sought[at].group, row->group))
            sought[++at] = (struct queue_sought){row->group, .topic = f->topic};
        jobs[at] += f->cuts[row->partition].offset - row->start_offset;
    }
    map_deinit(&by_id);
    queue_starts_seek(task, sought, at + 1);
    for (int32_t i = 0; i <= at; i++)
        good &= backlog_tell(task, &sought[i], jobs[i], accepted);
    return good;
}
