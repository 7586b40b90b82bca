/* See sites.h. */
#include "broker/features/mirror/promotion/sites.h"

#include <unistd.h>

#include "broker/features/mirror/actions.h"
#include "broker/features/mirror/differences.h"
#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/progress.h"
#include "broker/features/mirror/promotion/failover_points.h"
#include "broker/features/mirror/promotion/promote.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"

#define POLL_US  20000
#define ENDS_MS  5000  /* for the leaders of a failover to note their mirror ends */
#define GRACE_MS 10000 /* after the time limit of a promotion */

#define FOLLOWS                                                                                    \
    (MIRROR_BIT(MIRROR_FOLLOWING) | MIRROR_BIT(MIRROR_PAUSED) | MIRROR_BIT(MIRROR_STOPPED) |       \
     MIRROR_BIT(MIRROR_CLOSING))
#define OWN (MIRROR_BIT(MIRROR_NONE) | MIRROR_BIT(MIRROR_PROMOTED) | MIRROR_BIT(MIRROR_SEALED))

const struct mirror_facts_response *facts_ask(struct mirror_task *task,
                                              struct mirror_facts_request in)
{
    const struct mirror_facts_response *out = task_ask(task, SOURCE_ANY, API_MIRROR_FACTS, &in);
    if (out == NULL || out->error_code == ERR_NONE)
        return out;
    task_denied(task, out->error_code,
                in.wants_users ? "the keys of its users" : "the state of its topics",
                in.wants_users ? "TLS, and to be a super user" : "ALTER on the cluster");
    return NULL;
}

/* --- failover --- */

static void losses_tell(struct mirror_task *task, const struct image_topic *topic,
                        const struct progress *progress, const struct command_mirrored *cut)
{
    int64_t lag = 0, lag_ms = 0, removed = 0;
    bool known = true;
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct mirror_progress_partition *p = progress_find(progress, topic->id, i);
        known = known && p != NULL && p->lag >= 0;
        if (p == NULL)
            continue;
        lag += MAX(MIN(p->source_end - p->end, INT32_MAX), 0);
        lag_ms = MAX(lag_ms, p->lag_ms);
        removed += cut != NULL ? MAX(p->end - cut->ends[i].offset, 0) : 0;
        if (cut == NULL && p->stable < p->high_watermark)
            task_note(task,
                      "Topic " SLICE_FMT
                      ", partition %d, has open transactions from offset %lld. They are "
                      "aborted, even if they were committed in another partition.",
                      SLICE_ARG(topic->name), i, (long long)p->stable);
    }
    if (!known)
        task_note(task, "It is not known what topic " SLICE_FMT " lacks.", SLICE_ARG(topic->name));
    else if (lag > 0 || lag_ms > 0)
        task_note(task,
                  "Topic " SLICE_FMT
                  " lacks %lld offsets that the source was known to have, and maybe more "
                  "of the last %.1f s.",
                  SLICE_ARG(topic->name), (long long)lag, (double)lag_ms / 1000);
    if (removed > 0)
        task_note(task, "Topic " SLICE_FMT " goes back by %lld offsets, which are set aside.",
                  SLICE_ARG(topic->name), (long long)removed);
}

bool sites_failover(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                    bool consistent)
{
    struct progress progress;
    const struct mirror_facts_response *point = consistent ? failover_point_read(task) : NULL;
    if (consistent && point == NULL)
        return false;
    struct command_mirrored *cuts =
        consistent ? failover_point_cuts(task, point, topics, count) : NULL;
    progress_gather(task, topics, count, false, &progress);
    for (int32_t i = 0; i < count; i++)
        losses_tell(task, topics[i], &progress, consistent ? &cuts[i] : NULL);
    progress_deinit(&progress);
    LOG_WARN("failing over", "mirror=" SLICE_FMT " topics=%d consistent=%d", SLICE_ARG(task->name),
             count, consistent);
    /* From here on no later offset is copied, and consumers have no new records to commit. */
    if (consistent) {
        states_change(task, topics, count,
                      (struct change_mirrored){
                          .from = FOLLOWS, .state = MIRROR_STOPPED, .reason = POINT_REASON});
        if (!task_wait(task) || !task_refresh(task))
            return false;
        brokers_await(task);
        if (!failover_point_restore_offsets(task, point, topics, count))
            return false;
    }
    states_change(
        task, topics, count,
        (struct change_mirrored){.from = FOLLOWS,
                                 .state = MIRROR_PROMOTED,
                                 .reason = consistent ? POINT_REASON : SLICE("a failover"),
                                 .cuts = consistent,
                                 .topics = cuts});
    return task_wait(task);
}

/* --- failback and reverse --- */

struct pairs {
    const struct image_topic **ours;
    const struct mirror_facts_topic **theirs;
    int32_t count, following, closing, promoted, endless;
    struct slice mirror, reason; /* at the other cluster */
};

static bool is_promoted_copy(const struct mirror_facts_topic *t)
{
    return t->state == MIRROR_PROMOTED && t->partitions_count > 0 && t->partitions->own_epoch > 0;
}

/* The topics of this cluster that take writes, and of which the other one has a copy. */
static bool pairs_find(struct mirror_task *task, struct pairs *p)
{
    const struct mirror_facts_response *facts =
        facts_ask(task, (struct mirror_facts_request){.wants_topics = true});
    if (facts == NULL)
        return false;
    *p = (struct pairs){TASK_ARRAY(task, const struct image_topic *, facts->topics_count),
                        TASK_ARRAY(task, const struct mirror_facts_topic *, facts->topics_count),
                        .count = 0};
    FOR_EACH (t, facts->topics, facts->topics_count) {
        const struct image_topic *topic = image_find_topic(task->img, t->name);
        if (topic == NULL || topic_is_mirrored(topic) || !topics_choose(task, t->name) ||
            !uuid_equal(t->source_id, topic->id))
            continue;
        if (t->state != MIRROR_FOLLOWING && t->state != MIRROR_CLOSING && !is_promoted_copy(t))
            return task_problem(task, "The other cluster's copy of topic " SLICE_FMT " is %s.",
                                SLICE_ARG(t->name), mirror_state_name(t->state));
        if (p->mirror.size > 0 && t->mirror.size > 0 && !slice_equal(p->mirror, t->mirror))
            return task_problem(
                task, "The copies belong to several mirrors. Choose those of one with --topics.");
        p->following += t->state == MIRROR_FOLLOWING;
        p->closing += t->state == MIRROR_CLOSING;
        p->promoted += t->state == MIRROR_PROMOTED;
        FOR_EACH (it, t->partitions, t->state == MIRROR_PROMOTED ? t->partitions_count : 0)
            p->endless += it->own_epoch > 0 && it->end_offset < 0;
        p->mirror = t->mirror.size > 0 ? t->mirror : p->mirror;
        p->reason = t->state == MIRROR_FOLLOWING ? t->reason : p->reason;
        p->ours[p->count] = topic;
        p->theirs[p->count++] = t;
    }
    return true;
}

static const struct alter_mirror_response *source_alter(struct mirror_task *task,
                                                        const char *action, const struct pairs *p,
                                                        int32_t timeout_ms)
{
    struct alter_mirror_request in = {
        .action = slice_from_text(action), .mirror = p->mirror, .timeout_ms = timeout_ms};
    struct alter_mirror_setting compared = {SLICE(ACCEPT_ONCE), SLICE("all")}; /* before the seal */
    in.settings = &compared;
    in.settings_count = 1;
    in.topics = TASK_ARRAY(task, struct slice, p->count);
    FOR_EACH (t, p->theirs, timeout_ms > 0 ? p->count : 0)
        if ((*t)->state == MIRROR_FOLLOWING)
            in.topics[in.topics_count++] = (*t)->name;
    return task_ask(task, SOURCE_ANY, API_ALTER_MIRROR, &in);
}

/* Only topics whose copy certainly still follows may take writes again. */
static bool unseal(struct mirror_task *task, const struct pairs *p, struct slice reason,
                   bool created)
{
    const struct image_topic **topics = TASK_ARRAY(task, const struct image_topic *, p->count);
    struct buffer command = {0};
    int32_t count = 0;
    for (int32_t i = 0; i < p->count; i++)
        if (p->theirs[i]->state == MIRROR_FOLLOWING)
            topics[count++] = p->ours[i];
    states_change(
        task, topics, count,
        (struct change_mirrored){.from = MIRROR_BIT(MIRROR_SEALED), .state = MIRROR_PROMOTED});
    if (task_wait(task) && created && count == p->count) {
        command_encode_delete_mirror(
            &command, &(struct delete_mirror){task->name, false, self_wall_ms(task->parts->self)});
        task_submit(task, &command, "delete mirror", task->name);
    }
    if (task_wait(task)) {
        (void)task_refresh(task);
        brokers_await(task);
    }
    return task_problem(
        task,
        "Nothing was reversed, and this cluster takes writes again. The other one says: " SLICE_FMT,
        SLICE_ARG(reason));
}

static bool stays_sealed(struct mirror_task *task)
{
    struct slice cause = task_first_problem(task);
    vec_clear(&task->findings);
    return task_problem(
        task,
        "It is not known whether the other cluster was promoted, so the topics here take no "
        "writes. Repeat this command. " SLICE_FMT,
        SLICE_ARG(cause));
}

/* Leaves `p` as it is after the promotion. */
static bool hand_over(struct mirror_task *task, struct pairs *p, int32_t timeout_ms, bool created)
{
    int64_t end_ms = clock_monotonic_ms() + timeout_ms + GRACE_MS;
    states_change(task, p->ours, p->count,
                  (struct change_mirrored){.from = OWN, .state = MIRROR_SEALED});
    if (!task_wait(task) || !task_refresh(task))
        return false;
    brokers_await(task);
    const struct alter_mirror_response *out =
        p->closing == 0 ? source_alter(task, "promote", p, timeout_ms) : NULL;
    if (p->closing == 0 && out == NULL)
        return stays_sealed(task);
    do {
        usleep(POLL_US);
        if (!pairs_find(task, p) || task->canceled || clock_monotonic_ms() > end_ms)
            return stays_sealed(task);
    } while (p->closing > 0);
    return p->following == 0 ||
           unseal(task, p,
                  out != NULL && out->error_code != ERR_NONE ? out->error_message : p->reason,
                  created);
}

static struct command_mirrored *ends_of(struct mirror_task *task, const struct pairs *p)
{
    struct command_mirrored *all = TASK_ARRAY(task, struct command_mirrored, p->count);
    for (int32_t at = 0; at < p->count; at++) {
        const struct mirror_facts_topic *t = p->theirs[at];
        int32_t count = p->ours[at]->partitions_count;
        all[at] =
            (struct command_mirrored){p->ours[at]->id, t->topic_id,
                                      TASK_ARRAY(task, struct command_mirror_end, count), count};
        for (int32_t i = 0; i < count; i++) {
            const struct mirror_facts_partition *end =
                i < t->partitions_count ? &t->partitions[i] : NULL;
            if (end == NULL || end->own_epoch <= p->ours[at]->partitions[i].leader_epoch) {
                task_problem(task,
                             "Topic " SLICE_FMT
                             " has changed too much since its copy was promoted. Delete it "
                             "here, and the mirror copies it anew.",
                             SLICE_ARG(t->name));
                return NULL;
            }
            all[at].ends[i] = (struct command_mirror_end){end->end_offset, end->end_epoch,
                                                          end->own_epoch, SLICE_NULL};
        }
    }
    return all;
}

static void cuts_tell(struct mirror_task *task, const struct pairs *p,
                      const struct command_mirrored *ends)
{
    struct progress progress;
    progress_gather(task, p->ours, p->count, false, &progress);
    for (int32_t at = 0; at < p->count; at++) {
        int64_t removed = 0;
        for (int32_t i = 0; i < ends[at].ends_count; i++) {
            const struct mirror_progress_partition *here =
                progress_find(&progress, p->ours[at]->id, i);
            removed += here != NULL ? MAX(here->end - ends[at].ends[i].offset, 0) : 0;
        }
        if (removed > 0)
            task_note(task,
                      "Topic " SLICE_FMT
                      " has %lld offsets that the other cluster never got. Each replica sets "
                      "them aside, in a folder that ends with -stray.",
                      SLICE_ARG(p->ours[at]->name), (long long)removed);
    }
    progress_deinit(&progress);
}

static bool ends_await(struct mirror_task *task, struct pairs *p)
{
    for (int64_t end_ms = clock_monotonic_ms() + ENDS_MS; p->endless > 0; usleep(POLL_US)) {
        if (clock_monotonic_ms() > end_ms || task->canceled)
            return task_problem(
                task, "The other cluster has %d promoted partitions without a working leader.",
                p->endless);
        if (!pairs_find(task, p))
            return false;
    }
    return true;
}

/* Its watch would take the records that come back here for those of a forgotten producer. */
static void former_mirror_delete(struct mirror_task *task, const struct pairs *p)
{
    const struct alter_mirror_response *out =
        p->mirror.size > 0 ? source_alter(task, "delete", p, 0) : NULL;
    if (out != NULL && out->error_code != ERR_NONE)
        task_note(task, "The other cluster keeps its mirror " SLICE_FMT ": " SLICE_FMT,
                  SLICE_ARG(p->mirror), SLICE_ARG(out->error_message));
}

bool sites_turn(struct mirror_task *task, struct turn *t)
{
    const struct metadata_response *m = topics_ask(task, NULL, 0, false);
    struct pairs p;
    bool created = !task->exists;
    if (m == NULL || !pairs_find(task, &p))
        return false;
    if (created)
        check_patterns(task, m);
    if (p.count == 0)
        return task_problem(task,
                            "The other cluster has no copy of a topic that takes writes here.");
    if (!t->reverses && p.promoted < p.count)
        return task_problem(
            task, "The other cluster still follows this one. Use millrace mirror reverse, or "
                  "fail over there first.");
    if (p.following > 0 &&
        (!differences_ask_source(task, p.mirror, t->accepted) || !pairs_find(task, &p)))
        return false;
    if (p.promoted < p.count && ((created && !mirror_create(task, t->mirror, m->cluster_id)) ||
                                 !hand_over(task, &p, t->timeout_ms, created)))
        return false;
    struct command_mirrored *ends = ends_await(task, &p) ? ends_of(task, &p) : NULL;
    if (ends == NULL || (!task->exists && !mirror_create(task, t->mirror, m->cluster_id)))
        return false;
    cuts_tell(task, &p, ends);
    states_change(task, p.ours, p.count,
                  (struct change_mirrored){.from = OWN, .state = MIRROR_FOLLOWING, .topics = ends});
    if (!task_wait(task))
        return false;
    former_mirror_delete(task, &p);
    t->topics = p.ours;
    t->count = p.count;
    return true;
}
