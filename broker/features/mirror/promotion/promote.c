/*
 * See promote.h. The controller tries again and again, until the time is over:
 *
 *   1. No transaction is open at the source, and each partition is committed here up to its end.
 *   2. Settings, transactional ids and group offsets are copied once more.
 *   3. The source's ends are still the same after QUIET_MS. One command promotes all topics.
 */
#include "broker/features/mirror/promotion/promote.h"

#include <stdio.h>
#include <unistd.h>

#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/promotion/sites.h"
#include "broker/features/mirror/schemas/follow.h"
#include "broker/features/mirror/task/bounds.h"
#include "broker/features/mirror/task/progress.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"

constexpr int QUIET_MS = 500;
constexpr int AGAIN_MS = 100;
constexpr int FRESHEN_MS = 3000;
constexpr int POLL_US = 20000;
/* An attempt's number has random bits, then the number of its topics, then its flags. */
constexpr int COUNT_SHIFT = 8;
constexpr int COUNT_MASK = 0xffffff;

struct promotion {
    struct mirror_task *task;
    struct rest *rest;
    int64_t attempt;
    const struct image_topic **topics;
    int32_t count;
    struct command_mirrored *ends;
    int32_t coordinator_epoch;
    int64_t *seen; /* the sum of each topic's ends at the source, in the try before; -1: none */
    int32_t seen_count;
};

void states_change(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                   struct change_mirrored c)
{
    c.mirror = task->name;
    c.time_ms = self_wall_ms(task->parts->self);
    c.reason = slice_of(c.reason.size > 0 ? c.reason.data : (const uint8_t *)"",
                        MIN(c.reason.size, MIRROR_REASON_MAX));
    c.topics_count = count;
    if (c.topics == nullptr) {
        c.topics = TASK_ARRAY(task, struct command_mirrored, count);
        for (int32_t i = 0; i < count; i++)
            c.topics[i].topic_id = topics[i]->id;
    }
    task_submit(task, COMMAND(change_mirrored, &c), "change the topics of mirror", task->name);
}

int64_t promote_begin(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                      int flags, int64_t limit_ms)
{
    int64_t attempt;
    rng_system_bytes(&attempt, sizeof(attempt));
    attempt = (attempt & INT64_MAX & ~(int64_t)UINT32_MAX) | (int64_t)count << COUNT_SHIFT | flags;
    states_change(task, topics, count,
                  (struct change_mirrored){.from = MIRROR_BIT(MIRROR_FOLLOWING),
                                           .state = MIRROR_CLOSING,
                                           .attempt = attempt,
                                           .limit_ms = limit_ms});
    return task_wait(task) ? attempt : 0;
}

bool offsets_freshen(struct mirror_task *task)
{
    int64_t began_ms = clock_monotonic_ms();
    for (bool first = true; task_copies(task, "groups"); first = false) {
        struct progress progress;
        int64_t waited_ms = clock_monotonic_ms() - began_ms;
        (void)task_refresh(task); /* a broker may have died */
        progress_gather(task, nullptr, 0, first, &progress);
        progress_deinit(&progress);
        if (progress.offsets_age_ms >= 0 && progress.offsets_age_ms <= waited_ms && !first)
            break;
        if (waited_ms > FRESHEN_MS || task->canceled)
            return false;
        usleep(POLL_US);
    }
    return true;
}

/* --- One try --- */

#define PLACE_FMT       "topic " SLICE_FMT ", partition %d"
#define PLACE(topic, i) SLICE_ARG((topic)->name), (i)

static bool still_written(struct mirror_task *task, const struct image_topic *topic)
{
    return task_problem(task, "A producer still writes to topic " SLICE_FMT " at the source.",
                        SLICE_ARG(topic->name));
}

static bool partition_is_ready(struct mirror_task *task, const struct image_topic *topic, int32_t i,
                               int64_t stable, int64_t end,
                               const struct mirror_progress_partition *here)
{
    struct both_ends both = {stable, end, here != nullptr ? here->high_watermark : -1,
                             here != nullptr ? here->end : -1};
    enum promotion_wait wait = bounds_promotion_wait(both);
    if (wait == WAIT_SOURCE)
        return task_problem(task,
                            "The source does not give the end of " PLACE_FMT
                            ". It may have no leader there, or too few in-sync replicas.",
                            PLACE(topic, i));
    if (wait == WAIT_TRANSACTION)
        return task_problem(task,
                            "A transaction is open at the source: " PLACE_FMT ", from offset %lld.",
                            PLACE(topic, i), (long long)stable);
    if (wait == WAIT_LEADER || here == nullptr)
        return task_problem(task, "No leader answers here for " PLACE_FMT ".", PLACE(topic, i));
    if (wait == WAIT_COPY && here->high_watermark < 0)
        return task_problem(task, "Replicas here have not confirmed the start of " PLACE_FMT ".",
                            PLACE(topic, i));
    if (wait == WAIT_COPY)
        return task_problem(
            task, "The source's " PLACE_FMT ", ends at %lld, and the copy at %lld%s" SLICE_FMT ".",
            PLACE(topic, i), (long long)end, (long long)here->high_watermark,
            here->why.size > 0 ? ": " : "", SLICE_ARG(here->why));
    return true;
}

static bool topic_is_ready(struct promotion *p, int32_t at, const struct source_ends *stable,
                           const struct source_ends *ends, const struct progress *progress)
{
    struct mirror_task *task = p->task;
    const struct image_topic *topic = p->topics[at];
    struct command_mirrored *c = &p->ends[at];
    if (ends->topic == nullptr || ends->count != topic->partitions_count)
        return task_problem(task, "The source lacks topic " SLICE_FMT ", or has other partitions.",
                            SLICE_ARG(topic->name));
    *c = (struct command_mirrored){topic->id,
                                   .ends = TASK_ARRAY(task, struct command_mirror_end, ends->count),
                                   .ends_count = ends->count};
    for (int32_t i = 0; i < ends->count; i++) {
        const struct mirror_progress_partition *here = progress_find(progress, topic->id, i);
        if (!partition_is_ready(task, topic, i, stable->offsets[i], ends->offsets[i], here))
            return false;
        c->ends[i] = (struct command_mirror_end){.offset = here->end, .epoch = here->last_epoch};
        p->coordinator_epoch = MAX(p->coordinator_epoch, here->coordinator_epoch);
    }
    return true;
}

/* A producer that is still there explains all else, so it is named first. */
static bool is_quiet(struct promotion *p, const struct source_ends *ends)
{
    bool quiet = true;
    for (int32_t at = 0; at < MIN(p->count, p->seen_count); at++) {
        int64_t sum = ends[at].topic != nullptr ? 0 : -1;
        FOR_EACH (offset, ends[at].offsets, ends[at].count)
            sum = sum < 0 || *offset < 0 ? -1 : sum + (*offset & INT32_MAX);
        if (sum >= 0 && p->seen[at] >= 0 && sum != p->seen[at])
            quiet = still_written(p->task, p->topics[at]);
        p->seen[at] = sum;
    }
    return quiet;
}

static bool all_are_ready(struct promotion *p, const struct metadata_response *m)
{
    struct mirror_task *task = p->task;
    struct progress progress;
    const struct source_ends *ends = source_ends_read(task, m, p->topics, p->count, false);
    bool ready = is_quiet(p, ends);
    if (!ready)
        return false;
    const struct source_ends *stable = source_ends_read(task, m, p->topics, p->count, true);
    progress_gather(task, p->topics, p->count, false, &progress);
    p->ends = TASK_ARRAY(task, struct command_mirrored, p->count);
    for (int32_t at = 0; at < p->count && ready; at++)
        ready = topic_is_ready(p, at, &stable[at], &ends[at], &progress);
    progress_deinit(&progress);
    return ready;
}

static bool ends_have_stayed(struct promotion *p)
{
    const struct metadata_response *m = topics_ask(p->task, p->topics, p->count, false);
    if (m == nullptr)
        return false;
    const struct source_ends *now = source_ends_read(p->task, m, p->topics, p->count, false);
    for (int32_t at = 0; at < p->count; at++) {
        if (now[at].count != p->ends[at].ends_count)
            return task_problem(p->task, "Topic " SLICE_FMT " has changed at the source.",
                                SLICE_ARG(p->topics[at]->name));
        for (int32_t i = 0; i < now[at].count; i++) {
            if (now[at].offsets[i] < 0)
                return partition_is_ready(p->task, p->topics[at], i, -1, -1, nullptr);
            if (now[at].offsets[i] != p->ends[at].ends[i].offset)
                return still_written(p->task, p->topics[at]);
        }
    }
    return true;
}

/* The request of a reversal may arrive after its sender has given up. */
static bool source_is_sealed(struct promotion *p)
{
    const struct pair_side *there = sides_ask(p->task, p->topics, p->count);
    for (int32_t i = 0; there != nullptr && i < p->count; i++)
        if (!pair_may_take_over(there[i]))
            return task_problem(p->task, "The source takes writes to topic " SLICE_FMT " again.",
                                SLICE_ARG(p->topics[i]->name));
    return there != nullptr;
}

static void holds_set(struct promotion *p)
{
    for (int32_t at = 0; at < p->count; at++) {
        int64_t *offsets = TASK_ARRAY(p->task, int64_t, p->ends[at].ends_count);
        for (int32_t i = 0; i < p->ends[at].ends_count; i++)
            offsets[i] = p->ends[at].ends[i].offset;
        watch_hold(p->task, p->topics[at], (p->attempt & PROMOTE_HOLDS) != 0 ? offsets : nullptr,
                   p->ends[at].ends_count);
    }
}

/* A fence stops markers, too. So it is set only after the source was quiet. */
static bool try_once(struct promotion *p)
{
    struct mirror_task *task = p->task;
    const struct metadata_response *m = topics_ask(task, p->topics, p->count, false);
    if (m == nullptr || !topics_copy(task, m) || !all_are_ready(p, m))
        return false;
    int64_t quiet_ms = clock_monotonic_ms() + QUIET_MS;
    if (!settings_copy(task, p->topics, p->count) ||
        !transactions_copy(task, m, p->attempt, p->coordinator_epoch))
        return false;
    bool reverses = (p->attempt & PROMOTE_REVERSES) != 0;
    if (!group_settings_copy_all(task) && reverses) /* the other site will take ours */
        return false;
    if (!schemas_catch_up(task))
        return false;
    if (!offsets_freshen(task))
        return task_problem(
            task, "The offsets of the groups could not be copied. See millrace why mirror.");
    while (clock_monotonic_ms() < quiet_ms)
        if (rest_for(p->rest, quiet_ms - clock_monotonic_ms()))
            return false;
    if (!ends_have_stayed(p) || (reverses && !source_is_sealed(p)))
        return false;
    if ((p->attempt & PROMOTE_FENCES) != 0 &&
        (!fence_set(task, p->topics, p->count) || !ends_have_stayed(p))) {
        if (task_refresh(task))
            (void)fence_lift(task, p->topics, p->count);
        return false;
    }
    holds_set(p);
    states_change(task, p->topics, p->count,
                  (struct change_mirrored){.from = MIRROR_BIT(MIRROR_CLOSING),
                                           .state = MIRROR_PROMOTED,
                                           .attempt = p->attempt,
                                           .topics = p->ends});
    return task_wait(task);
}

/* --- The whole attempt --- */

/* Finds the topics of the attempt, or with 0 of any. */
static bool topics_find(struct promotion *p)
{
    int32_t closing;
    p->topics = task_topics(p->task, MIRROR_BIT(MIRROR_CLOSING), &closing);
    p->count = 0;
    FOR_EACH (topic, p->topics, closing) {
        p->attempt = p->attempt != 0 ? p->attempt : (*topic)->mirror->attempt;
        if ((*topic)->mirror->attempt == p->attempt)
            p->topics[p->count++] = *topic;
    }
    return p->count > 0;
}

static void undo(struct promotion *p, struct slice reason)
{
    LOG_WARN("undoing a promotion", "mirror=" SLICE_FMT " topics=%d reason=\"" SLICE_FMT "\"",
             SLICE_ARG(p->task->name), p->count, SLICE_ARG(reason));
    (void)fence_lift(p->task, p->topics, p->count);
    FOR_EACH (topic, p->topics, p->count)
        watch_hold(p->task, *topic, nullptr, 0);
    states_change(p->task, p->topics, p->count,
                  (struct change_mirrored){.from = MIRROR_BIT(MIRROR_CLOSING),
                                           .state = MIRROR_FOLLOWING,
                                           .reason = reason,
                                           .attempt = p->attempt});
    (void)task_wait(p->task);
}

bool promote_drive(struct mirror_task *task, struct rest *rest)
{
    struct promotion p = {.task = task, .rest = rest, .coordinator_epoch = -1};
    struct quorum_status status = {.leader = true};
    char name[MIRROR_NAME_MAX + 1], reason[MIRROR_REASON_MAX];
    if (!topics_find(&p))
        return false;
    int64_t end_ms = clock_monotonic_ms() + p.topics[0]->mirror->limit_ms;
    snprintf(name, sizeof(name), SLICE_FMT, SLICE_ARG(task->name));
    p.seen_count = p.count;
    p.seen = memset(mem_alloc(sizeof(*p.seen) * (size_t)p.count), 0xff,
                    sizeof(*p.seen) * (size_t)p.count);
    while (status.leader) {
        bool whole = p.count == (p.attempt >> COUNT_SHIFT & COUNT_MASK);
        if (whole && try_once(&p))
            break;
        struct slice problem = task_first_problem(task);
        snprintf(reason, sizeof(reason), SLICE_FMT,
                 SLICE_ARG(!whole             ? SLICE("One of the topics was stopped or deleted.")
                           : problem.size > 0 ? problem
                                              : SLICE("The source gave no whole answer.")));
        if (rest_for(rest, AGAIN_MS) || !task_begin(task, slice_from_text(name)) ||
            !topics_find(&p))
            break;
        if (!whole || clock_monotonic_ms() >= end_ms) {
            undo(&p, slice_from_text(reason));
            break;
        }
        quorum_status(task->parts->quorum, &status);
    }
    free(p.seen);
    return true;
}
