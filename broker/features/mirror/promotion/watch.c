/* Watches the source after a promotion: for a forgotten writer, and for how far `mirror back`
 * is. */
#include "broker/features/mirror/metadata/ledger.h"
#include "broker/features/mirror/promotion/promote.h"
#include "broker/features/mirror/promotion/sites.h"
#include "broker/features/mirror/task/progress.h"

void watch_note_promoted(struct mirror_task *task)
{
    int32_t count;
    const struct image_topic **topics = task_topics(task, MIRROR_BIT(MIRROR_PROMOTED), &count);
    FOR_EACH (topic, topics, count) {
        struct slice id = uuid_is_zero((*topic)->mirror->source_id)
                              ? (*topic)->name
                              : MAP_KEY((*topic)->mirror->source_id);
        if (slice_is_null(ledger_get(task, LEDGER_PROMOTED, id)))
            ledger_put(task, LEDGER_PROMOTED, id, SLICE("true"));
    }
    (void)task_wait(task);
}

void watch_hold(struct mirror_task *task, const struct image_topic *topic, const int64_t *offsets,
                int32_t count)
{
    struct note_mirrored c = {TASK_ARRAY(task, struct mirror_note, topic->partitions_count), 0};
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        int64_t held = topic_mirror_partition(topic, i).held_offset;
        int64_t offset = offsets == nullptr             ? -1
                         : i < count && offsets[i] >= 0 ? offsets[i]
                                                        : MAX(held, 0);
        if (offset != held)
            c.notes[c.notes_count++] =
                (struct mirror_note){MIRROR_NOTE_HOLD, topic->id, i, -1, .offset = offset};
    }
    if (c.notes_count == 0)
        return;
    task_submit(task, COMMAND(note_mirrored, &c), "keep the way back open for topic", topic->name);
}

/* On the way back, the source may have all that `here` has. Otherwise that is NULL. */
static int64_t beyond_ends(const struct image_topic *topic, const struct source_ends *ends,
                           const struct progress *here)
{
    int64_t records = 0;
    for (int32_t i = 0; i < ends->count; i++) {
        struct mirror_partition p = topic_mirror_partition(topic, i);
        int64_t end = p.own_epoch == 0 ? 0 : p.end_offset; /* 0: the partition is newer */
        if (here != nullptr) {
            const struct mirror_progress_partition *own = progress_find(here, topic->id, i);
            end = own != nullptr ? own->end : -1;
        }
        if (end >= 0 && ends->offsets[i] > end)
            records += MIN(ends->offsets[i] - end, INT32_MAX);
    }
    return records;
}

/* Only Millrace tells whether it is sealed, or follows. Any other source takes writes. */
static const struct pair_side *sides_guess(struct mirror_task *task,
                                           const struct image_topic **topics, int32_t count)
{
    size_t said = task->findings.count;
    bool matters = false;
    FOR_EACH (topic, topics, count)
        matters = matters || pair_is_split(*topic, (struct pair_side){0});
    const struct pair_side *sides = matters ? sides_ask(task, topics, count) : nullptr;
    task->findings.count = said;
    return sides != nullptr ? sides : TASK_ARRAY(task, struct pair_side, count);
}

struct mirror_progress_forgotten *watch_promoted(struct mirror_task *task,
                                                 const struct metadata_response *m, int32_t *count)
{
    int32_t promoted;
    struct progress here = {0};
    const struct image_topic **topics = task_topics(task, MIRROR_BIT(MIRROR_PROMOTED), &promoted);
    struct mirror_progress_forgotten *all =
        TASK_ARRAY(task, struct mirror_progress_forgotten, promoted);
    const struct source_ends *ends = source_ends_read(task, m, topics, promoted, false);
    const struct pair_side *there = sides_guess(task, topics, promoted);
    (void)task_refresh(task);
    struct map names = {0}; /* the source may have another topic of the same name by now */
    FOR_EACH (source, m->topics, m->topics_count)
        map_put(&names, source->name, source);
    *count = 0;
    for (int32_t i = 0; i < promoted; i++) {
        const struct image_topic *topic = image_find_topic_by_id(task->img, topics[i]->id);
        if (topic_mirror_state(topic) != MIRROR_PROMOTED || pair_side_follows(there[i]))
            continue;
        if (map_find(&names, topic->name) != nullptr && pair_is_split(topic, there[i]))
            task_problem(
                task,
                "Both clusters take writes to topic " SLICE_FMT
                ". Keep clients away from the other one, and run millrace mirror failback there.",
                SLICE_ARG(topic->name));
        if (ends[i].topic == nullptr)
            continue;
        bool goes_back = !slice_is_null(ledger_get(task, LEDGER_BACK, topic->name));
        if (goes_back && here.count == 0)
            progress_gather(task, topics, promoted, false, &here);
        if (goes_back)
            watch_hold(task, topic, ends[i].offsets, ends[i].count);
        int64_t records = beyond_ends(topic, &ends[i], goes_back ? &here : nullptr);
        if (records > 0)
            all[(*count)++] = (struct mirror_progress_forgotten){topic->id, records};
    }
    map_deinit(&names);
    progress_deinit(&here);
    (void)task_wait(task);
    return all;
}
