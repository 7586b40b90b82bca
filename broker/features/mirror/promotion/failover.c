/* A failover: the copy says what it gives up, and takes writes. It never asks the source. */
#include "broker/features/mirror/metadata/queue_marks.h"
#include "broker/features/mirror/metadata/queue_starts.h"
#include "broker/features/mirror/promotion/cuts.h"
#include "broker/features/mirror/promotion/failover_points.h"
#include "broker/features/mirror/promotion/promote.h"
#include "broker/features/mirror/promotion/sites.h"
#include "broker/features/mirror/schemas/follow.h"
#include "broker/features/mirror/task/changes.h"
#include "broker/features/mirror/task/progress.h"
#include "proto/base/logging.h"

constexpr int POINT_AGE_MS_MAX = 60000;

struct losses {
    int64_t lacking, removed; /* offsets */
    bool uncounted;           /* a partition has no leader that answers */
    int32_t unknown;          /* topics of which it is not known what they lack */
    int64_t lag_ms;           /* the least of all leaders that have heard the source */
};

/* `ends` may be NULL. Else it has the ends of the copy, if they are later than in `progress`. */
static void losses_tell(struct mirror_task *task, const struct image_topic *topic,
                        const struct progress *progress, bool cuts, const int64_t *ends,
                        struct losses *sum)
{
    int64_t lag = 0, lag_ms = 0;
    /* A topic that is not copied has not heard of the source's newer records. */
    bool copied = (MIRROR_BIT(topic->mirror->state) & MIRROR_COPYING) != 0 && !task_is_paused(task);
    bool known = copied;
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct mirror_progress_partition *p = progress_find(progress, topic->id, i);
        known = known && p != nullptr && p->lag >= 0;
        if (p == nullptr)
            continue;
        int64_t end = ends != nullptr ? MAX(ends[i], p->end) : p->end;
        lag += MAX(MIN(p->source_end - end, INT32_MAX), 0);
        lag_ms = MAX(lag_ms, p->lag_ms);
        if (p->lag >= 0)
            sum->lag_ms = MIN(sum->lag_ms, p->lag_ms);
        if (!cuts && p->stable < p->high_watermark)
            task_note(task,
                      "Topic " SLICE_FMT
                      ", partition %d, has open transactions from offset %lld. They are "
                      "aborted, even if they were committed in another partition.",
                      SLICE_ARG(topic->name), i, (long long)p->stable);
    }
    sum->lacking += lag;
    sum->unknown += !known;
    if (topic->mirror->state == MIRROR_STOPPED)
        task_note(task,
                  "It is not known what topic " SLICE_FMT " lacks. It is stopped: " SLICE_FMT ".",
                  SLICE_ARG(topic->name), SLICE_ARG(topic->mirror->reason));
    else if (!known)
        task_note(task, "It is not known what topic " SLICE_FMT " lacks.", SLICE_ARG(topic->name));
    else if (lag > 0 || lag_ms > 0)
        task_note(task,
                  "Topic " SLICE_FMT
                  " lacks %lld offsets that the source was known to have, and maybe more "
                  "of the last %.1f s.",
                  SLICE_ARG(topic->name), (long long)lag, (double)lag_ms / 1000);
}

/* Topics that go back to the point, and those that keep all. */
struct plan {
    const struct image_topic **cut, **whole;
    struct command_mirrored *ends; /* of `cut` */
    int32_t cut_count, whole_count;
    struct losses losses;
    int64_t age_ms; /* of the point, when the source last answered */
};

static void plan_divide(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                        const struct mirror_facts_response *point, struct plan *p)
{
    *p = (struct plan){TASK_ARRAY(task, const struct image_topic *, count),
                       TASK_ARRAY(task, const struct image_topic *, count),
                       point != nullptr ? failover_point_cuts(task, point, topics, count) : nullptr,
                       .losses = p->losses};
    for (int32_t i = 0; i < count; i++) {
        if (point != nullptr && p->ends[i].ends_count > 0) {
            p->ends[p->cut_count] = p->ends[i];
            p->cut[p->cut_count++] = topics[i];
        } else {
            p->whole[p->whole_count++] = topics[i];
        }
    }
}

static struct plan plan_make(struct mirror_task *task, const struct image_topic **topics,
                             int32_t count, const struct mirror_facts_response *point,
                             const struct progress *progress)
{
    struct plan p = {.losses.lag_ms = INT64_MAX};
    plan_divide(task, topics, count, point, &p);
    if (point != nullptr)
        failover_point_tell(task, progress);
    FOR_EACH (topic, p.cut, p.cut_count)
        losses_tell(task, *topic, progress, true, nullptr, &p.losses);
    FOR_EACH (topic, p.whole, p.whole_count) {
        losses_tell(task, *topic, progress, false, nullptr, &p.losses);
        if (point != nullptr)
            task_note(task,
                      "Topic " SLICE_FMT
                      " was stopped, so it is not in the failover point. It keeps its records, "
                      "and may lack its part of a transaction.",
                      SLICE_ARG((*topic)->name));
    }
    /* The leaders may have gone on copying while the controller could not reach the source. */
    if (point != nullptr)
        p.age_ms = MAX(point->heard_ms - point->taken_ms,
                       failover_point_age_ms(task, point, progress) - p.losses.lag_ms);
    return p;
}

/* Counts what is set aside now, and says the totals. Returns false after a problem if the topics
 * cannot go back to the point. */
static bool totals_tell(struct mirror_task *task, const struct mirror_facts_response *point,
                        struct plan *p)
{
    struct losses *sum = &p->losses;
    struct progress progress = {0};
    sum->removed = 0;
    sum->uncounted = false;
    if (p->cut_count > 0)
        progress_gather(task, p->cut, p->cut_count, false, &progress);
    if (p->cut_count > 0 && !failover_point_check(task, point, p->cut, p->cut_count, &progress)) {
        progress_deinit(&progress);
        return false;
    }
    for (int32_t at = 0; at < p->cut_count; at++) {
        int64_t removed = 0;
        bool uncounted = false;
        for (int32_t i = 0; i < p->ends[at].ends_count; i++) {
            const struct mirror_progress_partition *here =
                progress_find(&progress, p->cut[at]->id, i);
            uncounted = uncounted || here == nullptr;
            removed += here != nullptr ? MAX(here->end - p->ends[at].ends[i].offset, 0) : 0;
        }
        sum->removed += removed;
        sum->uncounted = sum->uncounted || uncounted;
        if (uncounted)
            task_note(task, "It is not known how far topic " SLICE_FMT " goes back.",
                      SLICE_ARG(p->cut[at]->name));
        else if (removed > 0)
            task_note(task, "Topic " SLICE_FMT " goes back by %lld offsets, which are set aside.",
                      SLICE_ARG(p->cut[at]->name), (long long)removed);
    }
    progress_deinit(&progress);
    struct slice more =
        sum->unknown == 0 ? SLICE("")
                          : arena_printf(&task->arena, " Topics that may lack any number more: %d.",
                                         sum->unknown);
    task_note(
        task,
        "In all, %s%lld copied offsets are set aside, and %lld are known to be missing." SLICE_FMT,
        sum->uncounted ? "at least " : "", (long long)sum->removed, (long long)sum->lacking,
        SLICE_ARG(more));
    return true;
}

/* Once the topics are stopped, no later offset is copied, and consumers have no new records. So
 * only then is the count final. So is the point: until then compaction and uploads may have gone on
 * to a newer one. */
static bool go_back(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                    struct plan *p)
{
    struct change_mirrored c = {
        .from = PAIR_FOLLOWS, .state = MIRROR_STOPPED, .reason = POINT_REASON};
    states_change(task, p->cut, p->cut_count, c);
    if (!task_wait(task) || !task_refresh(task))
        return false;
    brokers_await(task);
    const struct mirror_facts_response *point = failover_point_read(task);
    if (point == nullptr)
        return false;
    plan_divide(task, topics, count, point, p);
    if (!totals_tell(task, point, p) ||
        !failover_point_restore_offsets(task, point, p->cut, p->cut_count) || !task_refresh(task) ||
        !queue_starts_lower(task, p->ends, p->cut_count, point))
        return false;
    c.state = MIRROR_PROMOTED;
    c.cuts = true;
    c.topics = p->ends;
    states_change(task, p->cut, p->cut_count, c);
    return task_wait(task);
}

/* Where the copied records of a promoted topic end, as far as it lacked some `before`. */
static const int64_t *copied_ends(struct mirror_task *task, const struct image_topic *topic,
                                  const struct progress *before, const struct progress *now)
{
    struct command_mirror_end *ends =
        TASK_ARRAY(task, struct command_mirror_end, topic->partitions_count);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct mirror_progress_partition *p = progress_find(before, topic->id, i);
        ends[i] = (struct command_mirror_end){.offset = -1, .epoch = -1};
        if (p != nullptr && p->end < p->source_end)
            ends[i] = (struct command_mirror_end){
                .offset = p->source_end, .epoch = topic_mirror_partition(topic, i).own_epoch - 1};
    }
    return cuts_find(task, topic, ends, now);
}

/* Records arrive until the topics are promoted. So only then is the count of what they lack final.
 */
static void lack_tell_again(struct mirror_task *task, struct plan *p, const struct progress *before)
{
    struct progress now;
    (void)task_refresh(task);
    brokers_await(task);
    progress_gather(task, p->whole, p->whole_count, false, &now);
    p->losses = (struct losses){0};
    FOR_EACH (topic, p->whole, p->whole_count) {
        const struct image_topic *promoted = image_find_topic_by_id(task->img, (*topic)->id);
        losses_tell(task, *topic, before, false,
                    promoted != nullptr ? copied_ends(task, promoted, before, &now) : nullptr,
                    &p->losses);
    }
    progress_deinit(&now);
    (void)totals_tell(task, nullptr, p);
}

static void findings_drop(struct mirror_task *task, size_t from, size_t to)
{
    while (to > from)
        vec_remove(&task->findings, --to);
}

static bool fail_over(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                      struct failover how, const struct mirror_facts_response *point,
                      const struct progress *progress)
{
    size_t begun = task->findings.count;
    struct plan p = plan_make(task, topics, count, point, progress);
    size_t said = task->findings.count;
    if (!totals_tell(task, point, &p))
        return false;
    size_t counted = task->findings.count;
    if (p.age_ms > (how.point_age_ms_max > 0 ? how.point_age_ms_max : POINT_AGE_MS_MAX) &&
        (p.losses.removed > 0 || p.losses.uncounted))
        return task_problem(
            task,
            "The failover point was %lld ms old when the source last answered, and "
            "%s%lld copied offsets would be set aside. Allow that with --max-age. " TORN_HINT ".",
            (long long)p.age_ms, p.losses.uncounted ? "at least " : "",
            (long long)p.losses.removed);
    if (!schemas_before_failover(task, topics, count, how.dry))
        return false;
    if (how.dry)
        return true;
    LOG_WARN("failing over", "mirror=" SLICE_FMT " topics=%d consistent=%d", SLICE_ARG(task->name),
             count, how.consistent);
    if (p.cut_count > 0)
        findings_drop(task, said, counted);
    if (p.cut_count > 0 && !go_back(task, topics, count, &p))
        return false;
    if (p.whole_count > 0)
        states_change(task, p.whole, p.whole_count,
                      (struct change_mirrored){.from = PAIR_FOLLOWS,
                                               .state = MIRROR_PROMOTED,
                                               .reason = FAILOVER_REASON});
    if (!task_wait(task))
        return false;
    if (point == nullptr && p.losses.lacking > 0) {
        findings_drop(task, begun, counted);
        lack_tell_again(task, &p, progress);
    }
    return true;
}

bool sites_failover(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                    struct failover how)
{
    const struct mirror_facts_response *point =
        how.consistent ? failover_point_read(task) : nullptr;
    if (how.consistent && point == nullptr)
        return false;
    struct slice *names = TASK_ARRAY(task, struct slice, count);
    for (int32_t i = 0; i < count; i++)
        names[i] = topics[i]->name;
    (void)queue_marks_tell(task, (struct marks_scope){SLICE_NULL, names, count, SLICE("all")});
    struct progress progress;
    progress_gather(task, topics, count, false, &progress);
    bool done = fail_over(task, topics, count, how, point, &progress);
    progress_deinit(&progress);
    return done;
}
