/* Failback and reversal: look at both sites, do the step that pair.h names, and look again. */
#include "broker/features/mirror/promotion/sites.h"

#include <unistd.h>

#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/ledger.h"
#include "broker/features/mirror/metadata/offsets.h"
#include "broker/features/mirror/metadata/queue_starts.h"
#include "broker/features/mirror/promotion/cuts.h"
#include "broker/features/mirror/promotion/differences.h"
#include "broker/features/mirror/promotion/losses.h"
#include "broker/features/mirror/promotion/promote.h"
#include "broker/features/mirror/promotion/starts.h"
#include "broker/features/mirror/schemas/follow.h"
#include "broker/features/mirror/task/changes.h"
#include "coord/image/image_tier.h"
#include "proto/base/clock.h"
#include "proto/base/order.h"
#include "proto/text/names.h"

constexpr int POLL_US = 20000;
constexpr int ENDS_MS = 5000;   /* for leaders that have just begun to tell their ends */
constexpr int GRACE_MS = 10000; /* after the time limit of a promotion */
constexpr int64_t DAY_MS = INT64_C(86400000);

/* A topic here, and its copy. */
struct pair {
    const struct image_topic *ours;
    const struct mirror_facts_topic *theirs;
    enum pair_state state;
    enum pair_step step;
};

struct turning {
    struct mirror_task *task;
    struct turn *turn;
    struct pair *pairs;
    int32_t count;
    struct describe_mirrors_mirror
        former; /* the other site's mirror; without a name: it has none */
    const struct alter_mirror_response *answer; /* to the request for a promotion */
    bool sealed;                                /* topics here may take no writes now */
    struct slice accepted;                      /* by the command, or by the mirror's settings */
    const struct mirror_facts_response *facts;  /* of the last look */
    const struct image_topic **namesakes;       /* they are set aside as a whole */
    int32_t namesakes_count;
    struct cut_plan *plans; /* the last ones, one for each pair */
};

const struct mirror_facts_response *facts_ask(struct mirror_task *task,
                                              struct mirror_facts_request in)
{
    const struct mirror_facts_response *out = task_ask(task, SOURCE_ANY, API_MIRROR_FACTS, &in);
    if (out == nullptr || out->error_code == ERR_NONE)
        return out;
    task_denied(task, out->error_code,
                in.wants_users ? "the keys of its users" : "the state of its topics",
                in.wants_users ? "TLS, and to be a super user" : "ALTER on the cluster");
    return nullptr;
}

/* --- Looking --- */

ORDER_BY(facts_by_name, struct mirror_facts_topic, name)
ORDER_BY(settings_by_name, struct image_config, name)

static const struct mirror_facts_topic *facts_find(const struct mirror_facts_response *facts,
                                                   struct slice name)
{
    struct mirror_facts_topic key = {.name = name};
    return facts->topics_count > 0 ? bsearch(&key, facts->topics, (size_t)facts->topics_count,
                                             sizeof(key), facts_by_name)
                                   : nullptr;
}

static struct pair_side side_of(const struct mirror_facts_topic *t)
{
    if (t == nullptr || t->partitions_count <= 0)
        return (struct pair_side){0};
    return (struct pair_side){(enum mirror_state)t->state, t->partitions->own_epoch};
}

const struct pair_side *sides_ask(struct mirror_task *task, const struct image_topic **topics,
                                  int32_t count)
{
    struct mirror_facts_request in = {
        .wants_topics = true, .taken_over = TASK_ARRAY(task, struct mirror_facts_taken, count)};
    FOR_EACH (topic, topics, count)
        if (pair_is_split(*topic, (struct pair_side){0}))
            in.taken_over[in.taken_over_count++] =
                (struct mirror_facts_taken){(*topic)->name, pair_side_of(*topic).own_epoch};
    const struct mirror_facts_response *facts = facts_ask(task, in);
    struct pair_side *all = facts != nullptr ? TASK_ARRAY(task, struct pair_side, count) : nullptr;
    for (int32_t i = 0; all != nullptr && i < count; i++)
        all[i] = side_of(facts_find(facts, topics[i]->name));
    return all;
}

/* Returns the number of promoted partitions whose mirror end is not known yet; -1: a problem. */
static int32_t look_once(struct turning *t)
{
    struct mirror_task *task = t->task;
    const struct mirror_facts_response *facts =
        facts_ask(task, (struct mirror_facts_request){.wants_topics = true});
    int32_t endless = 0;
    t->facts = facts;
    (void)task_refresh(task);
    if (facts != nullptr) {
        FOR_EACH (p, t->pairs, t->count) {
            struct slice name = p->ours->name;
            p->theirs = facts_find(facts, name);
            p->ours = image_find_topic_by_id(task->img, p->ours->id);
            if (p->ours == nullptr || p->theirs == nullptr) {
                task_problem(task, "Topic " SLICE_FMT " was deleted meanwhile.", SLICE_ARG(name));
                return -1;
            }
            p->state = pair_state(pair_side_of(p->ours), side_of(p->theirs));
            p->step = pair_step(p->state, t->turn->reverses, t->answer != nullptr);
            CHECK(pair_step_is_safe(p->step, pair_side_of(p->ours), side_of(p->theirs)));
            FOR_EACH (it, p->theirs->partitions, p->theirs->partitions_count)
                endless +=
                    p->theirs->state == MIRROR_PROMOTED && it->own_epoch > 0 && it->end_offset < 0;
        }
    }
    return facts != nullptr ? endless : -1;
}

static bool refuse(struct mirror_task *task, const struct pair *p)
{
    if (p->state == PAIR_STALLED)
        return task_problem(task, "The other cluster's copy of topic " SLICE_FMT " is %s.",
                            SLICE_ARG(p->ours->name), mirror_state_name(p->theirs->state));
    if (p->state == PAIR_REPLACING || p->state == PAIR_TAKEN_OVER)
        return task_problem(task,
                            "This cluster has taken topic " SLICE_FMT
                            " over from the other one. Run millrace mirror failback there.",
                            SLICE_ARG(p->ours->name));
    return task_problem(task,
                        "The other cluster still follows this one. Use millrace mirror reverse, or "
                        "fail over there first.");
}

/* Returns the next step. STEP_REFUSE comes with a problem. */
static enum pair_step look(struct turning *t)
{
    enum pair_step step = STEP_FOLLOW;
    int32_t endless;
    int64_t end_ms = clock_monotonic_ms() + ENDS_MS;
    while ((endless = look_once(t)) > 0 && clock_monotonic_ms() < end_ms)
        usleep(POLL_US);
    if (endless > 0)
        task_problem(t->task,
                     "The other cluster has %d promoted partitions without a working leader.",
                     endless);
    if (endless == 0) {
        FOR_EACH (p, t->pairs, t->count) {
            step = MIN(step, p->step);
            if (p->step == STEP_REFUSE)
                refuse(t->task, p);
        }
    }
    return endless == 0 ? step : STEP_REFUSE;
}

static const struct image_topic **topics_at(const struct turning *t, enum pair_step step,
                                            int32_t *count)
{
    const struct image_topic **topics = TASK_ARRAY(t->task, const struct image_topic *, t->count);
    *count = 0;
    FOR_EACH (p, t->pairs, t->count)
        if (p->step == step)
            topics[(*count)++] = p->ours;
    return topics;
}

/* --- Before anything changes --- */

static const struct alter_mirror_response *source_alter(struct mirror_task *task,
                                                        const char *action,
                                                        struct alter_mirror_request in)
{
    in.action = slice_from_text(action);
    return task_ask(task, SOURCE_ANY, API_ALTER_MIRROR, &in);
}

/* The topics of this cluster that follow nobody, and of which the other one has a copy. */
static bool pairs_find(struct turning *t, struct slice *mirror)
{
    struct mirror_task *task = t->task;
    const struct mirror_facts_response *facts =
        facts_ask(task, (struct mirror_facts_request){.wants_topics = true});
    if (facts == nullptr)
        return false;
    t->count = 0;
    t->pairs = TASK_ARRAY(task, struct pair, facts->topics_count);
    FOR_EACH (it, facts->topics, facts->topics_count) {
        const struct image_topic *topic = image_find_topic(task->img, it->name);
        if (topic == nullptr || topic_is_mirrored(topic) || !uuid_equal(it->source_id, topic->id) ||
            !topics_choose(task, it->name))
            continue;
        if (mirror->size > 0 && it->mirror.size > 0 && !slice_equal(*mirror, it->mirror))
            return task_problem(
                task, "The copies belong to several mirrors. Choose those of one with --topics.");
        *mirror = it->mirror.size > 0 ? it->mirror : *mirror;
        t->pairs[t->count++] =
            (struct pair){topic, it, .state = pair_state(pair_side_of(topic), side_of(it))};
    }
    return true;
}

/* A reversal compares both sites before it seals. The newest topics are copied meanwhile. */
static bool pairs_compare(struct turning *t, struct slice *mirror)
{
    if (!t->turn->reverses)
        return true;
    FOR_EACH (p, t->pairs, t->count)
        if (p->state == PAIR_ACTIVE)
            return differences_ask_source(t->task, *mirror, t->turn->accepted) &&
                   pairs_find(t, mirror);
    return true;
}

/* After a failover, rights and options pass even if no topic is left on both sites. */
static bool former_find(struct turning *t)
{
    struct mirror_task *task = t->task;
    struct slice name = SLICE_NULL;
    const struct describe_mirrors_response *all = task_ask(
        task, SOURCE_ANY, API_DESCRIBE_MIRRORS, &(struct describe_mirrors_request){.states = true});
    if (all == nullptr)
        return false;
    if (all->error_code != ERR_NONE)
        return task_denied(task, all->error_code, "its mirrors", "ALTER on the cluster");
    if (!pairs_find(t, &name) || !pairs_compare(t, &name))
        return false;
    FOR_EACH (m, all->mirrors, all->mirrors_count) {
        bool left = !t->turn->reverses && slice_equal(m->cluster_id, task->img->cluster_id) &&
                    slice_equals_text(m->state, pair_role_name(ROLE_FAILED_OVER));
        bool chosen = task->topics == nullptr;
        FOR_EACH (topic, m->topics, m->topics_count)
            chosen = chosen || topics_choose(task, topic->name);
        if (t->count > 0 ? slice_equal(m->name, name) : left && chosen)
            t->former = *m;
    }
    return t->count > 0 || t->former.name.size > 0 ||
           task_problem(task, "The other cluster has no copy of a topic that takes writes here.");
}

static struct slice former_setting(const struct turning *t, const char *name)
{
    FOR_EACH (it, t->former.settings, t->former.settings_count)
        if (slice_equals_text(it->name, name))
            return it->value;
    return SLICE_NULL;
}

/* Options of the command win over those of the former mirror. */
static bool options_take(struct turning *t)
{
    struct mirror_task *task = t->task;
    struct image_resource *r = t->turn->mirror, given = *r;
    r->configs = memcpy(
        TASK_ARRAY(task, struct image_config, r->configs_count + t->former.settings_count + 2),
        given.configs, sizeof(*r->configs) * (size_t)r->configs_count);
    FOR_EACH (it, t->former.settings, t->former.settings_count) {
        struct slice name = pair_option_name(it->name, &task->arena);
        struct slice value = arena_printf(&task->arena, SLICE_FMT, SLICE_ARG(it->value));
        if (slice_is_null(name) ||
            !slice_is_null(mirror_setting(
                &given, (const char *)arena_printf(&task->arena, SLICE_FMT, SLICE_ARG(name)).data)))
            continue;
        if (slice_equals_text(name, MIRROR_REPLICAS) &&
            strtoll((const char *)value.data, nullptr, 10) > task->img->brokers_count)
            task_note(task,
                      "--replicas does not pass on, because this cluster has too few brokers.");
        else
            r->configs[r->configs_count++] = (struct image_config){name, value};
    }
    if (former_setting(t, MIRROR_REGISTRY).size > 0)
        task_note(task,
                  "--registry does not pass on. What is registered at " SLICE_FMT
                  " is no longer copied to the other cluster.",
                  SLICE_ARG(former_setting(t, MIRROR_REGISTRY)));
    qsort(r->configs, (size_t)r->configs_count, sizeof(*r->configs), settings_by_name);
    return task_suppose(task, r);
}

/* A site that has just started needs a moment for its leaders. */
static void ends_gather(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                        struct progress *out)
{
    size_t partitions = 0;
    FOR_EACH (topic, topics, count)
        partitions += (size_t)(*topic)->partitions_count;
    for (int64_t end_ms = clock_monotonic_ms() + ENDS_MS;; usleep(10 * POLL_US)) {
        progress_gather(task, topics, count, false, out);
        if (out->partitions.count >= partitions || clock_monotonic_ms() > end_ms || task->canceled)
            return;
        progress_deinit(out);
        (void)task_refresh(task);
    }
}

static struct slice size_text(struct mirror_task *task, const struct image_topic *topic)
{
    struct progress progress;
    long long sum = 0;
    progress_gather(task, &topic, 1, false, &progress);
    for (int32_t i = 0; sum >= 0 && i < topic->partitions_count; i++) {
        const struct mirror_progress_partition *p = progress_find(&progress, topic->id, i);
        sum = p != nullptr ? sum + p->end : -1;
    }
    progress_deinit(&progress);
    return sum < 0 ? SLICE("an unknown number of") : arena_printf(&task->arena, "up to %lld", sum);
}

/* Both sites have a topic of this name, with different records: one site has deleted it, and has
 * created it anew. A reversal never sets it aside, because this site's topic is the one in use.
 * Only the command itself can accept this, because a stored name would also hit later topics. */
static bool namesake_tell(struct turning *t, const struct image_topic *topic)
{
    struct mirror_task *task = t->task;
    bool yields = !t->turn->reverses &&
                  !pair_side_follows(side_of(facts_find(t->facts, topic->name))) &&
                  cuts_can_set_aside(task, topic);
    struct slice then =
        yields ? arena_printf(&task->arena,
                              "It is deleted here, and the other one is copied. For %d days, "
                              "millrace topic undelete --as brings it back.",
                              ANEW_KEPT_DAYS)
               : SLICE("It still takes writes here, and clients find other records there.");
    struct loss loss = {
        arena_printf(&task->arena, "topics:" SLICE_FMT, SLICE_ARG(topic->name)),
        arena_printf(&task->arena,
                     "Topic " SLICE_FMT " has " SLICE_FMT
                     " offsets that only this cluster has: the "
                     "other cluster has another topic of this name. " SLICE_FMT,
                     SLICE_ARG(topic->name), SLICE_ARG(size_text(task, topic)), SLICE_ARG(then)),
        t->turn->reverses ? "If you delete the topic there, its mirror copies this one."
                          : "To leave it as it is, choose the other topics with --topics."};
    if (yields)
        t->namesakes[t->namesakes_count++] = topic;
    return loss_tell(task, t->turn->accepted, loss);
}

/* Looks at the topics that are to follow, but of which the other site has no copy. `m` has the
 * other site's topics. */
static bool unpaired_tell(struct turning *t, const struct metadata_response *m)
{
    struct mirror_task *task = t->task;
    const struct pair *p = t->pairs; /* by name, like the image's topics */
    struct map theirs = {0};
    bool good = true;
    t->namesakes = TASK_ARRAY(task, const struct image_topic *, task->img->topics_count);
    FOR_EACH (it, m->topics, m->topics_count)
        map_put(&theirs, it->name, it);
    FOR_EACH (it, task->img->topics, task->img->topics_count) {
        const struct image_topic *topic = *it;
        const struct metadata_topic_result *other = map_find(&theirs, topic->name);
        bool paired = p < t->pairs + t->count && uuid_equal(p->ours->id, topic->id);
        p += paired;
        if (paired || topic_is_mirrored(topic) || !topics_choose(task, topic->name))
            continue;
        if (other != nullptr && !uuid_equal(other->topic_id, topic->id) &&
            (topic->mirror == nullptr || !uuid_equal(other->topic_id, topic->mirror->source_id)))
            good &= namesake_tell(t, topic);
        else
            task_note(task,
                      "Topic " SLICE_FMT
                      " has no copy in the other cluster, and still takes writes here.",
                      SLICE_ARG(topic->name));
    }
    map_deinit(&theirs);
    return good;
}

static bool uncounted_tell(struct turning *t, const struct image_topic *topic, int32_t count)
{
    struct arena *arena = &t->task->arena;
    struct loss loss = {
        arena_printf(arena, "lost:" SLICE_FMT, SLICE_ARG(topic->name)),
        arena_printf(arena,
                     "Topic " SLICE_FMT
                     " has %d partitions whose leader does not say what they set aside.",
                     SLICE_ARG(topic->name), count),
        "Try again when they have a leader."};
    return loss_tell(t->task, t->accepted, loss);
}

/* Says what following gives up at the ends. There is a plan for each pair; NULL after a problem. */
static struct cut_plan *plans_make(struct turning *t)
{
    struct mirror_task *task = t->task;
    if (t->plans == nullptr)
        t->plans = TASK_ARRAY(task, struct cut_plan, t->count);
    struct cut_plan *plans = t->plans;
    struct slice copied = former_setting(t, MIRROR_GENERATION);
    long long generation = image_tier_generation(task->img), removed = 0;
    bool restored = copied.size > 0 &&
                    !slice_equal(copied, arena_printf(&task->arena, "%lld", generation)),
         good = true, counted = t->namesakes_count == 0;
    struct progress progress;
    t->turn->topics = TASK_ARRAY(task, const struct image_topic *, t->count);
    t->turn->count = t->count;
    for (int32_t i = 0; i < t->count; i++)
        t->turn->topics[i] = t->pairs[i].ours;
    ends_gather(task, t->turn->topics, t->count, &progress);
    for (int32_t i = 0; good && i < t->count; i++) {
        const struct pair *p = &t->pairs[i];
        const struct image_topic *now = image_find_topic_by_id(task->img, p->ours->id);
        if (p->state == PAIR_REPLACED || p->state == PAIR_HANDED_OVER)
            good = cuts_plan(task, now != nullptr ? now : p->ours, p->theirs, &progress, restored,
                             &plans[i]) &&
                   (plans[i].uncounted == 0 || uncounted_tell(t, p->ours, plans[i].uncounted));
        removed += plans[i].removed;
        counted = counted && plans[i].uncounted == 0;
    }
    progress_deinit(&progress);
    if (t->former.name.size == 0)
        task_note(task, "The other cluster has deleted its mirror. So no options pass on, and the "
                        "ACLs and quotas here stay. See millrace mirror verify afterwards.");
    task_note(task, "In all, %s%lld offsets are set aside.", counted ? "" : "at least ", removed);
    return good ? plans : nullptr;
}

static bool former_copied(const struct turning *t, const char *what)
{
    return t->former.name.size > 0 &&
           !names_have(former_setting(t, MIRROR_WITHOUT), slice_from_text(what));
}

static bool former_copied_queues(const struct turning *t)
{
    return former_copied(t, "groups") && former_copied(t, "queues");
}

/* Says what following gives up at the starts. A topic that is copied anew keeps them. */
static bool starts_tell(struct turning *t, const struct cut_plan *plans)
{
    struct following *all = TASK_ARRAY(t->task, struct following, t->count);
    int32_t count = 0;
    for (int32_t i = 0; i < t->count; i++)
        if (plans[i].anew == nullptr)
            all[count++] = (struct following){t->pairs[i].ours, plans[i].kept.ends,
                                              plans[i].removed > 0 || plans[i].uncounted > 0};
    bool logs = starts_compare(t->task, all, count, t->accepted);
    return (!former_copied_queues(t) || starts_compare_queues(t->task, all, count, t->accepted)) &&
           logs;
}

/* --- The steps --- */

static bool change(struct turning *t, enum pair_step step, struct change_mirrored c)
{
    int32_t count;
    const struct image_topic **topics = topics_at(t, step, &count);
    states_change(t->task, topics, count, c);
    if (!task_wait(t->task) || !task_refresh(t->task))
        return false;
    t->sealed = c.state == MIRROR_SEALED;
    brokers_await(t->task);
    return true;
}

static bool ask(struct turning *t)
{
    struct alter_mirror_setting compared = {SLICE(ACCEPT_ONCE), SLICE("all")};
    struct alter_mirror_request in = {.mirror = t->former.name,
                                      .settings = &compared,
                                      .settings_count = 1,
                                      .topics = TASK_ARRAY(t->task, struct slice, t->count),
                                      .timeout_ms = t->turn->timeout_ms,
                                      .sealed = true};
    FOR_EACH (p, t->pairs, t->count)
        if (p->step == STEP_ASK)
            in.topics[in.topics_count++] = p->ours->name;
    t->sealed = true;
    t->answer = source_alter(t->task, "promote", in);
    return t->answer != nullptr;
}

static bool unseal(struct turning *t)
{
    struct slice reason = t->answer->error_message;
    if (t->answer->error_code == ERR_NONE) {
        FOR_EACH (p, t->pairs, t->count)
            reason = p->step == STEP_UNSEAL ? p->theirs->reason : reason;
    }
    return change(t, STEP_UNSEAL,
                  (struct change_mirrored){.from = MIRROR_BIT(MIRROR_SEALED),
                                           .state = MIRROR_PROMOTED}) &&
           task_problem(t->task,
                        "Nothing was reversed, and this cluster takes writes again. The other one "
                        "says: " SLICE_FMT,
                        SLICE_ARG(reason));
}

/* What the other site never got stays this cluster's own. */
static bool state_hand_over(struct turning *t, const struct image_topic **topics, int32_t count)
{
    bool expels = !t->turn->reverses;
    access_hand_over(t->task, former_copied(t, "acls"), former_copied(t, "quotas"));
    if (former_copied_queues(t)) {
        group_settings_hand_over(t->task);
        queue_starts_hand_over(t->task, expels);
    }
    return offsets_hand_over(t->task, topics, count, expels) &&
           mirror_set(t->task, MIRROR_FAILED_OVER, SLICE_NULL) && schemas_hand_over(t->task);
}

static void set_aside(struct mirror_task *task, const struct image_topic *topic)
{
    int64_t now_ms = self_wall_ms(task->parts->self);
    struct delete_and_keep c = {topic->id, now_ms, now_ms + ANEW_KEPT_DAYS * DAY_MS};
    task_submit(task, COMMAND(delete_and_keep, &c), "set aside topic", topic->name);
}

/* Deletes the topics that are copied anew. */
static bool all_set_aside(struct turning *t, const struct cut_plan *plans)
{
    const struct image_topic **topics =
        TASK_ARRAY(t->task, const struct image_topic *, t->namesakes_count + t->count);
    int32_t count = 0;
    FOR_EACH (topic, t->namesakes, t->namesakes_count)
        topics[count++] = *topic;
    for (int32_t i = 0; i < t->count; i++)
        if (plans[i].anew != nullptr)
            topics[count++] = t->pairs[i].ours;
    if (!offsets_note_deleted(t->task, topics, count))
        return false;
    FOR_EACH (topic, topics, count)
        set_aside(t->task, *topic);
    return task_wait(t->task);
}

static bool follow(struct turning *t)
{
    struct mirror_task *task = t->task;
    const struct cut_plan *plans = plans_make(t);
    struct command_mirrored *ends = TASK_ARRAY(task, struct command_mirrored, t->count);
    struct command_mirrored *kept = TASK_ARRAY(task, struct command_mirrored, t->count);
    int32_t count = 0, cut = 0;
    if (plans == nullptr || !state_hand_over(t, t->turn->topics, t->count) ||
        !all_set_aside(t, plans))
        return false;
    for (int32_t i = 0; i < t->count; i++) {
        if (plans[i].anew == nullptr && t->pairs[i].step == STEP_FOLLOW)
            ends[count++] = plans[i].ends;
        if (plans[i].removed > 0)
            kept[cut++] = plans[i].kept;
    }
    if (!queue_starts_lower(task, kept, cut, nullptr))
        return false;
    states_change(task, nullptr, count,
                  (struct change_mirrored){.from = MIRROR_BIT(MIRROR_SEALED),
                                           .state = MIRROR_FOLLOWING,
                                           .topics = ends});
    return task_wait(task);
}

static bool steps_take(struct turning *t, enum pair_step step)
{
    int64_t end_ms = clock_monotonic_ms() + t->turn->timeout_ms + GRACE_MS;
    struct change_mirrored seal = {.from = PAIR_OWN,
                                   .state = MIRROR_SEALED,
                                   .reason = t->turn->reverses ? SLICE("")
                                                               : SLICE("millrace mirror failback")};
    for (; step != STEP_FOLLOW; step = look(t)) {
        if (step == STEP_UNSEAL)
            return unseal(t);
        if (step == STEP_REFUSE || (step == STEP_SEAL && !change(t, step, seal)) ||
            (step == STEP_ASK && !ask(t)))
            return false;
        if (step == STEP_WAIT && clock_monotonic_ms() > end_ms)
            return task_problem(t->task, "Its promotion has not ended yet.");
        usleep(POLL_US);
    }
    return follow(t);
}

/* The state machine keeps a mirror whose topics are sealed, whatever is known here. */
static bool give_up(struct turning *t, bool created)
{
    struct mirror_task *task = t->task;
    struct slice cause = task_first_problem(task);
    if (t->sealed) {
        vec_clear(&task->findings);
        return task_problem(task,
                            "The other cluster may take writes, so the topics here take none. "
                            "Repeat this command. " SLICE_FMT,
                            SLICE_ARG(cause));
    }
    struct delete_mirror c = {task->name, false, self_wall_ms(task->parts->self)};
    (void)schemas_unseal(task);
    if (created)
        task_submit(task, COMMAND(delete_mirror, &c), "delete mirror", task->name);
    (void)task_wait(task);
    (void)task_refresh(task);
    brokers_await(task);
    return false;
}

/* It stays while it has to watch topics that still take writes on both sites. */
static void former_delete(struct turning *t)
{
    struct mirror_task *task = t->task;
    struct slice reason = SLICE_NULL;
    (void)task_refresh(task);
    FOR_EACH (it, t->former.topics, t->former.topics_count) {
        const struct image_topic *topic = image_find_topic(task->img, it->name);
        if (topic != nullptr && !topic_is_mirrored(topic))
            reason = arena_printf(&task->arena, "Topic " SLICE_FMT " does not follow it.",
                                  SLICE_ARG(it->name));
    }
    const struct alter_mirror_response *out =
        t->former.name.size > 0 && reason.size == 0
            ? source_alter(task, "delete", (struct alter_mirror_request){.mirror = t->former.name})
            : nullptr;
    reason = out != nullptr ? out->error_message : reason;
    if (reason.size > 0)
        task_note(task, "The other cluster keeps its mirror " SLICE_FMT ": " SLICE_FMT,
                  SLICE_ARG(t->former.name), SLICE_ARG(reason));
}

bool sites_turn(struct mirror_task *task, struct turn *turn)
{
    struct turning t = {task, turn, .former.name = SLICE("")};
    const struct metadata_response *m = topics_ask(task, nullptr, -1, false);
    bool creates = !task->exists;
    if (m == nullptr || !former_find(&t))
        return false;
    if (creates)
        check_patterns(task, m);
    enum pair_step step = !creates || options_take(&t) ? look(&t) : STEP_REFUSE;
    if (step == STEP_REFUSE || !schemas_tell_losses(task))
        return false;
    t.accepted = arena_printf(&task->arena, SLICE_FMT "," SLICE_FMT, SLICE_ARG(turn->accepted),
                              SLICE_ARG(mirror_setting(task->mirror, MIRROR_ACCEPT)));
    bool agreed = unpaired_tell(&t, m);
    size_t said = task->findings.count;
    const struct cut_plan *plans = plans_make(&t);
    if (plans == nullptr)
        return false;
    if (!turn->dry)
        task->findings.count = said; /* it is counted again when nobody writes */
    if (!starts_tell(&t, plans) || !agreed)
        return false;
    if (turn->dry)
        return true;
    enum pair_role role = pair_role(task->img, task->mirror);
    if (!creates && (role == ROLE_PROMOTED || role == ROLE_FAILED_OVER))
        ledger_clear(task); /* it is left from an earlier change of sides */
    if (creates && !mirror_create(task, turn->mirror, m->cluster_id))
        return false;
    if (!schemas_seal(task) || !steps_take(&t, step))
        return give_up(&t, creates);
    former_delete(&t);
    return true;
}
