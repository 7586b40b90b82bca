/* See progress.h. */
#include "broker/features/mirror/task/progress.h"

#include "broker/features/mirror/task/choice.h"

struct place {
    struct uuid topic_id;
    int32_t index;
};

static void answer_take(struct progress *p, const struct image *img, const struct question *q)
{
    const struct mirror_progress_response *out = q->out;
    int64_t age_ms = out != nullptr ? out->offsets_age_ms : -1;
    p->offsets_age_ms = age_ms < 0 || p->offsets_age_ms < 0 ? -1 : MAX(p->offsets_age_ms, age_ms);
    if (out == nullptr)
        return;
    FOR_EACH (it, out->partitions, out->partitions_count) {
        const struct image_topic *topic = image_find_topic_by_id(img, it->topic_id);
        const struct image_partition *part = image_find_partition(topic, it->index);
        struct place place = {it->topic_id, it->index};
        if (part != nullptr && part->leader == q->broker)
            map_put(&p->partitions, MAP_KEY(place), it);
    }
}

void progress_gather(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                     bool wants_offsets, struct progress *out)
{
    struct mirror_progress_request in = {task->name, TASK_ARRAY(task, struct uuid, count), count,
                                         .wants_offsets = wants_offsets};
    struct mirror_progress_response *own = TASK_ARRAY(task, struct mirror_progress_response, 1);
    int32_t self = task->parts->self->id;
    for (int32_t i = 0; i < count; i++)
        in.topics[i] = topics[i]->id;
    *out = (struct progress){.brokers =
                                 TASK_ARRAY(task, struct question, task->img->brokers_count + 1)};
    FOR_EACH (b, task->img->brokers, task->img->brokers_count)
        if (!(*b)->fenced && (*b)->node_id != self)
            out->brokers[out->count++] = (struct question){.broker = (*b)->node_id, .in = &in};
    task_ask_peers(task, API_MIRROR_PROGRESS, out->brokers, out->count);
    task->own_progress(task->parts->subsystems->mirror, &in, &task->arena, own);
    out->brokers[out->count++] = (struct question){.broker = self, .out = own};
    FOR_EACH (q, out->brokers, out->count)
        answer_take(out, task->img, q);
}

void progress_deinit(struct progress *p)
{
    map_deinit(&p->partitions);
}

const struct mirror_progress_partition *progress_find(const struct progress *p,
                                                      struct uuid topic_id, int32_t index)
{
    struct place place = {topic_id, index};
    return map_find(&p->partitions, MAP_KEY(place));
}

/* --- The source --- */

static const struct list_offsets_request *question_make(struct mirror_task *task, int32_t broker,
                                                        const struct source_ends *all,
                                                        int32_t count, bool stable,
                                                        int64_t timestamp)
{
    struct list_offsets_request *in = TASK_ARRAY(task, struct list_offsets_request, 1);
    *in = (struct list_offsets_request){-1, stable,
                                        .topics = list_offsets_topic_array(&task->arena, count)};
    FOR_EACH (ends, all, count) {
        struct list_offsets_topic topic = {0};
        if (ends->count == 0)
            continue;
        FOR_EACH (p, ends->topic->partitions, ends->count) {
            if (p->leader_id != broker)
                continue;
            if (topic.partitions == nullptr)
                topic = (struct list_offsets_topic){
                    ends->topic->name, list_offsets_partition_array(&task->arena, ends->count), 0};
            topic.partitions[topic.partitions_count++] =
                (struct list_offsets_partition){p->partition_index, p->leader_epoch, timestamp};
        }
        if (topic.partitions_count > 0)
            in->topics[in->topics_count++] = topic;
    }
    return in;
}

static void ends_take(const struct map *by_name, const struct list_offsets_response *out)
{
    FOR_EACH (topic, out->topics, out->topics_count) {
        struct source_ends *ends = map_find(by_name, topic->name);
        if (ends == nullptr)
            continue;
        FOR_EACH (p, topic->partitions, topic->partitions_count)
            if (p->error_code == ERR_NONE && p->partition_index >= 0 &&
                p->partition_index < ends->count)
                ends->offsets[p->partition_index] = MAX(p->offset, -1);
    }
}

static struct source_ends *offsets_read(struct mirror_task *task, const struct metadata_response *m,
                                        const struct image_topic **topics, int32_t count,
                                        bool stable, int64_t timestamp)
{
    struct source_ends *all = TASK_ARRAY(task, struct source_ends, count);
    struct question *questions = TASK_ARRAY(task, struct question, m->brokers_count);
    struct map by_name = {0};
    size_t asked = 0;
    for (int32_t i = 0; i < count; i++)
        map_put(&by_name, topics[i]->name, &all[i]);
    FOR_EACH (source, m->topics, m->topics_count) {
        struct source_ends *ends = map_find(&by_name, source->name);
        if (ends == nullptr || source->error_code != ERR_NONE ||
            (timestamp == ENDS_LATEST && !choice_is_source(topics[ends - all], source->topic_id)))
            continue;
        *ends = (struct source_ends){source, source->partitions_count,
                                     TASK_ARRAY(task, int64_t, source->partitions_count)};
        FOR_EACH (offset, ends->offsets, ends->count)
            *offset = -1;
    }
    FOR_EACH (b, m->brokers, m->brokers_count) {
        const struct list_offsets_request *in =
            question_make(task, b->node_id, all, count, stable, timestamp);
        if (in->topics_count > 0)
            questions[asked++] = (struct question){.broker = b->node_id, .in = in};
    }
    task_ask_all(task, API_LIST_OFFSETS, questions, asked);
    FOR_EACH (q, questions, asked)
        if (q->out != nullptr)
            ends_take(&by_name, q->out);
    map_deinit(&by_name);
    return all;
}

struct source_ends *source_ends_read(struct mirror_task *task, const struct metadata_response *m,
                                     const struct image_topic **topics, int32_t count, bool stable)
{
    return offsets_read(task, m, topics, count, stable, ENDS_LATEST);
}

struct source_ends *source_starts_read(struct mirror_task *task, const struct metadata_response *m,
                                       const struct image_topic **topics, int32_t count)
{
    return offsets_read(task, m, topics, count, false, ENDS_EARLIEST);
}
