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

#include "broker/features/mirror/bounds.h"
#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/progress.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"

#define QUIET_MS   500
#define AGAIN_MS   100
#define FRESHEN_MS 3000
#define POLL_US    20000
/* An attempt's number has random bits, then the number of its topics, then its flags. */
#define COUNT_SHIFT 8
#define COUNT_MASK  0xffffff

struct promotion {
    struct errand *e;
    struct rest *rest;
    int64_t attempt;
    const struct image_topic **topics;
    int32_t count;
    struct command_mirrored *ends;
    int32_t coordinator_epoch;
    int64_t *seen; /* the sum of each topic's ends at the source, in the try before; -1: none */
    int32_t seen_count;
};

void states_change(struct errand *e, const struct image_topic **topics, int32_t count,
                   struct change_mirrored c)
{
    struct buffer command = {0};
    c.mirror = e->name;
    c.time_ms = self_wall_ms(e->parts->self);
    c.reason = slice_of(c.reason.size > 0 ? c.reason.data : (const uint8_t *)"",
                        MIN(c.reason.size, MIRROR_REASON_MAX));
    c.topics_count = count;
    if (c.topics == NULL) {
        c.topics = ERRAND_ARRAY(e, struct command_mirrored, count);
        for (int32_t i = 0; i < count; i++)
            c.topics[i].topic_id = topics[i]->id;
    }
    command_encode_change_mirrored(&command, &c);
    errand_submit(e, &command, "change the topics of mirror", e->name);
}

int64_t promote_begin(struct errand *e, const struct image_topic **topics, int32_t count, int flags,
                      int64_t limit_ms)
{
    int64_t attempt;
    rng_system_bytes(&attempt, sizeof(attempt));
    attempt = (attempt & INT64_MAX & ~(int64_t)UINT32_MAX) | (int64_t)count << COUNT_SHIFT | flags;
    states_change(e, topics, count,
                  (struct change_mirrored){.from = MIRROR_BIT(MIRROR_FOLLOWING),
                                           .state = MIRROR_CLOSING,
                                           .attempt = attempt,
                                           .limit_ms = limit_ms});
    return errand_wait(e) ? attempt : 0;
}

bool offsets_freshen(struct errand *e)
{
    int64_t began_ms = clock_monotonic_ms();
    for (bool first = true; errand_copies(e, "groups"); first = false) {
        struct progress progress;
        int64_t waited_ms = clock_monotonic_ms() - began_ms;
        (void)errand_refresh(e); /* a broker may have died */
        progress_gather(e, NULL, 0, first, &progress);
        progress_deinit(&progress);
        if (progress.offsets_age_ms >= 0 && progress.offsets_age_ms <= waited_ms && !first)
            break;
        if (waited_ms > FRESHEN_MS || e->canceled)
            return false;
        usleep(POLL_US);
    }
    return true;
}

/* --- One try --- */

#define PLACE_FMT       "topic " SLICE_FMT ", partition %d"
#define PLACE(topic, i) SLICE_ARG((topic)->name), (i)

static bool still_written(struct errand *e, const struct image_topic *topic)
{
    return errand_problem(e, "A producer still writes to topic " SLICE_FMT " at the source.",
                          SLICE_ARG(topic->name));
}

static bool partition_is_ready(struct errand *e, const struct image_topic *topic, int32_t i,
                               int64_t stable, int64_t end,
                               const struct mirror_progress_partition *here)
{
    struct both_ends both = {stable, end, here != NULL ? here->high_watermark : -1,
                             here != NULL ? here->end : -1};
    enum promotion_wait wait = bounds_promotion_wait(both);
    if (wait == WAIT_SOURCE)
        return errand_problem(e, "The source does not give the end of " PLACE_FMT ".",
                              PLACE(topic, i));
    if (wait == WAIT_TRANSACTION)
        return errand_problem(
            e, "A transaction is open at the source: " PLACE_FMT ", from offset %lld.",
            PLACE(topic, i), (long long)stable);
    if (wait == WAIT_LEADER || here == NULL)
        return errand_problem(e, "No leader answers here for " PLACE_FMT ".", PLACE(topic, i));
    if (wait == WAIT_COPY)
        return errand_problem(
            e, "The source's " PLACE_FMT ", ends at %lld, and the copy at %lld%s" SLICE_FMT ".",
            PLACE(topic, i), (long long)end, (long long)here->high_watermark,
            here->why.size > 0 ? ": " : "", SLICE_ARG(here->why));
    return true;
}

static bool topic_is_ready(struct promotion *p, int32_t at, const struct source_ends *stable,
                           const struct source_ends *ends, const struct progress *progress)
{
    struct errand *e = p->e;
    const struct image_topic *topic = p->topics[at];
    struct command_mirrored *c = &p->ends[at];
    if (ends->topic == NULL || ends->count != topic->partitions_count)
        return errand_problem(e, "The source lacks topic " SLICE_FMT ", or has other partitions.",
                              SLICE_ARG(topic->name));
    *c = (struct command_mirrored){topic->id,
                                   .ends = ERRAND_ARRAY(e, struct command_mirror_end, ends->count),
                                   .ends_count = ends->count};
    for (int32_t i = 0; i < ends->count; i++) {
        const struct mirror_progress_partition *here = progress_find(progress, topic->id, i);
        if (!partition_is_ready(e, topic, i, stable->offsets[i], ends->offsets[i], here))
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
        int64_t sum = ends[at].topic != NULL ? 0 : -1;
        FOR_EACH (offset, ends[at].offsets, ends[at].count)
            sum = sum < 0 || *offset < 0 ? -1 : sum + (*offset & INT32_MAX);
        if (sum >= 0 && p->seen[at] >= 0 && sum != p->seen[at])
            quiet = still_written(p->e, p->topics[at]);
        p->seen[at] = sum;
    }
    return quiet;
}

static bool all_are_ready(struct promotion *p, const struct metadata_response *m)
{
    struct errand *e = p->e;
    struct progress progress;
    const struct source_ends *ends = source_ends_read(e, m, p->topics, p->count, false);
    bool ready = is_quiet(p, ends);
    if (!ready)
        return false;
    const struct source_ends *stable = source_ends_read(e, m, p->topics, p->count, true);
    progress_gather(e, p->topics, p->count, false, &progress);
    p->ends = ERRAND_ARRAY(e, struct command_mirrored, p->count);
    for (int32_t at = 0; at < p->count && ready; at++)
        ready = topic_is_ready(p, at, &stable[at], &ends[at], &progress);
    progress_deinit(&progress);
    return ready;
}

static bool ends_have_stayed(struct promotion *p)
{
    const struct metadata_response *m = topics_ask(p->e, p->topics, p->count, false);
    if (m == NULL)
        return false;
    const struct source_ends *now = source_ends_read(p->e, m, p->topics, p->count, false);
    for (int32_t at = 0; at < p->count; at++) {
        if (now[at].count != p->ends[at].ends_count)
            return errand_problem(p->e, "Topic " SLICE_FMT " has changed at the source.",
                                  SLICE_ARG(p->topics[at]->name));
        for (int32_t i = 0; i < now[at].count; i++) {
            if (now[at].offsets[i] < 0)
                return partition_is_ready(p->e, p->topics[at], i, -1, -1, NULL);
            if (now[at].offsets[i] != p->ends[at].ends[i].offset)
                return still_written(p->e, p->topics[at]);
        }
    }
    return true;
}

static void holds_set(struct promotion *p)
{
    for (int32_t at = 0; at < p->count; at++) {
        int64_t *offsets = ERRAND_ARRAY(p->e, int64_t, p->ends[at].ends_count);
        for (int32_t i = 0; i < p->ends[at].ends_count; i++)
            offsets[i] = p->ends[at].ends[i].offset;
        watch_hold(p->e, p->topics[at], (p->attempt & PROMOTE_HOLDS) != 0 ? offsets : NULL,
                   p->ends[at].ends_count);
    }
}

/* A fence stops markers, too. So it is set only after the source was quiet. */
static bool try_once(struct promotion *p)
{
    struct errand *e = p->e;
    const struct metadata_response *m = topics_ask(e, p->topics, p->count, false);
    if (m == NULL || !topics_copy(e, m) || !all_are_ready(p, m))
        return false;
    int64_t quiet_ms = clock_monotonic_ms() + QUIET_MS;
    if (!settings_copy(e, p->topics, p->count) ||
        !transactions_copy(e, m, p->attempt, p->coordinator_epoch))
        return false;
    if (!offsets_freshen(e))
        return errand_problem(
            e, "The offsets of the groups could not be copied. See millrace why mirror.");
    while (clock_monotonic_ms() < quiet_ms)
        if (rest_for(p->rest, quiet_ms - clock_monotonic_ms()))
            return false;
    if (!ends_have_stayed(p))
        return false;
    if ((p->attempt & PROMOTE_FENCES) != 0 &&
        (!fence_set(e, p->topics, p->count) || !ends_have_stayed(p))) {
        if (errand_refresh(e))
            (void)fence_lift(e, p->topics, p->count);
        return false;
    }
    holds_set(p);
    states_change(e, p->topics, p->count,
                  (struct change_mirrored){.from = MIRROR_BIT(MIRROR_CLOSING),
                                           .state = MIRROR_PROMOTED,
                                           .attempt = p->attempt,
                                           .topics = p->ends});
    return errand_wait(e);
}

/* --- The whole attempt --- */

/* Finds the topics of the attempt, or with 0 of any. */
static bool topics_find(struct promotion *p)
{
    int32_t closing;
    p->topics = errand_topics(p->e, MIRROR_BIT(MIRROR_CLOSING), &closing);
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
             SLICE_ARG(p->e->name), p->count, SLICE_ARG(reason));
    (void)fence_lift(p->e, p->topics, p->count);
    FOR_EACH (topic, p->topics, p->count)
        watch_hold(p->e, *topic, NULL, 0);
    states_change(p->e, p->topics, p->count,
                  (struct change_mirrored){.from = MIRROR_BIT(MIRROR_CLOSING),
                                           .state = MIRROR_FOLLOWING,
                                           .reason = reason,
                                           .attempt = p->attempt});
    (void)errand_wait(p->e);
}

bool promote_drive(struct errand *e, struct rest *rest)
{
    struct promotion p = {.e = e, .rest = rest, .coordinator_epoch = -1};
    struct quorum_status status = {.leader = true};
    char name[MIRROR_NAME_MAX + 1], reason[MIRROR_REASON_MAX];
    if (!topics_find(&p))
        return false;
    int64_t end_ms = clock_monotonic_ms() + p.topics[0]->mirror->limit_ms;
    snprintf(name, sizeof(name), SLICE_FMT, SLICE_ARG(e->name));
    p.seen_count = p.count;
    p.seen = memset(mem_alloc(sizeof(*p.seen) * (size_t)p.count), 0xff,
                    sizeof(*p.seen) * (size_t)p.count);
    while (status.leader) {
        bool whole = p.count == (p.attempt >> COUNT_SHIFT & COUNT_MASK);
        if (whole && try_once(&p))
            break;
        struct slice problem = errand_first_problem(e);
        snprintf(reason, sizeof(reason), SLICE_FMT,
                 SLICE_ARG(!whole             ? SLICE("One of the topics was stopped or deleted.")
                           : problem.size > 0 ? problem
                                              : SLICE("The source gave no whole answer.")));
        if (rest_for(rest, AGAIN_MS) || !errand_begin(e, slice_from_text(name)) || !topics_find(&p))
            break;
        if (!whole || clock_monotonic_ms() >= end_ms) {
            undo(&p, slice_from_text(reason));
            break;
        }
        quorum_status(e->parts->quorum, &status);
    }
    free(p.seen);
    return true;
}
