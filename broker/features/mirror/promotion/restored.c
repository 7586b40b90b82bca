/* A restore begins a new generation of a cluster. A mirror's connections refuse another generation
 * than the stored one (records/source.c), so neither records nor rights go back by themselves. */
#include "broker/features/mirror/promotion/cuts.h"
#include "broker/features/mirror/promotion/sites.h"
#include "broker/features/mirror/schemas/follow.h"
#include "broker/features/mirror/task/changes.h"
#include "coord/image/image_tier.h"

bool generation_ask(struct mirror_task *task, struct slice *out)
{
    const struct metadata_response *m = task_ask(
        task, SOURCE_ANY, API_METADATA, &(struct metadata_request){.wants_generation = true});
    *out = m != nullptr && m->generation >= 0
               ? arena_printf(&task->arena, "%lld", (long long)m->generation)
               : SLICE_NULL;
    return m != nullptr;
}

void generation_adopt(struct mirror_task *task)
{
    struct slice generation;
    if (slice_is_null(mirror_setting(task->mirror, MIRROR_GENERATION)) &&
        generation_ask(task, &generation))
        (void)mirror_set(task, MIRROR_GENERATION, generation);
}

static bool lacks_leader(struct mirror_task *task, const struct image_topic *topic)
{
    return task_problem(task, "Topic " SLICE_FMT " has partitions without a working leader here.",
                        SLICE_ARG(topic->name));
}

/* Asks what the next fetch of each partition will ask. */
static bool topic_count(struct mirror_task *task, const struct image_topic *topic,
                        const struct progress *progress, int64_t *sum)
{
    int32_t count = topic->partitions_count;
    struct command_mirror_end *ends = TASK_ARRAY(task, struct command_mirror_end, count);
    int64_t removed = 0;
    for (int32_t i = 0; i < count; i++) {
        const struct mirror_progress_partition *p = progress_find(progress, topic->id, i);
        if (p == nullptr)
            return lacks_leader(task, topic);
        const struct image_tier *tier = topic->partitions[i].tier;
        ends[i] = (struct command_mirror_end){
            p->end, .epoch = MAX(p->last_epoch, tier != nullptr ? tier->last_epoch : -1)};
        removed += p->end;
    }
    const struct peek *there = cuts_peek(task, topic, ends);
    if (there == nullptr)
        return false;
    for (int32_t i = 0; i < count; i++) {
        const struct fetch_partition_result *p = there[i].answer;
        if (p != nullptr && pair_epochs_may_repeat(there[i].leader_epoch, ends[i].epoch))
            return task_problem(task,
                                "The source may have given the leader epochs of topic " SLICE_FMT
                                " to other records. Delete it here, and the mirror copies it anew.",
                                SLICE_ARG(topic->name));
        if (p != nullptr && p->diverging_epoch.epoch >= 0)
            ends[i] = (struct command_mirror_end){p->diverging_epoch.end_offset,
                                                  .epoch = p->diverging_epoch.epoch};
    }
    const int64_t *cuts = cuts_find(task, topic, ends, progress);
    FOR_EACH (cut, cuts, count) {
        if (*cut < 0)
            return lacks_leader(task, topic);
        removed -= *cut;
    }
    if (removed > 0)
        task_note(task, "Topic " SLICE_FMT " goes back by %lld offsets, which are set aside.",
                  SLICE_ARG(topic->name), (long long)removed);
    *sum += removed;
    return true;
}

bool restored_follow(struct mirror_task *task, bool dry)
{
    struct slice stored = mirror_setting(task->mirror, MIRROR_GENERATION), now;
    struct image_resource *any = TASK_ARRAY(task, struct image_resource, 1);
    *any = (struct image_resource){
        RESOURCE_MIRROR, task->name,
        TASK_ARRAY(task, struct image_config, task->mirror->configs_count), 0};
    FOR_EACH (it, task->mirror->configs, task->mirror->configs_count)
        if (!slice_equals_text(it->name, MIRROR_GENERATION))
            any->configs[any->configs_count++] = *it;
    if (!task_suppose(task, any) || !generation_ask(task, &now))
        return false;
    if (slice_is_null(stored) || slice_is_null(now) || slice_equal(stored, now)) {
        task_note(task, "The source was not restored, so --cut has no effect.");
        return true;
    }
    struct progress progress;
    int32_t count;
    int64_t sum = 0;
    bool good = true;
    const struct image_topic **topics = task_topics(task, PAIR_FOLLOWS, &count);
    progress_gather(task, topics, count, false, &progress);
    for (int32_t i = 0; good && i < count; i++)
        good = topic_count(task, topics[i], &progress, &sum);
    progress_deinit(&progress);
    if (good)
        task_note(task,
                  "In all, %lld offsets are set aside. Groups, settings, ACLs and quotas go back "
                  "to the source's.",
                  (long long)sum);
    good = good && schemas_rejoin(task, dry);
    if (!good || dry)
        return good;
    task_submit(task,
                COMMAND(put_mirror_point, &((struct put_mirror_point){task->name, SLICE("")})),
                "forget the consistent point of mirror", task->name);
    return task_wait(task) && mirror_set(task, MIRROR_GENERATION, now);
}
