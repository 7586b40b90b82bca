/* See follow.h. */
#include "broker/features/mirror/schemas/follow.h"

#include "broker/features/mirror/schemas/round.h"
#include "broker/features/registry/sites.h"
#include "proto/base/clock.h"
#include "proto/text/names.h"

constexpr int STAMP_MS = 200;       /* between two questions whether the source has changed */
constexpr int STAMP_MS_MAX = 30000; /* then it is read anyway */
constexpr int IDLE_MS = 2000;
#define HTTP_PAUSES                                                                                \
    4 /* another vendor's registry is left alone so many times as long as it is read */
constexpr int HTTP_MS_MAX = 60000;

static bool has_url(const struct image_resource *mirror)
{
    return !slice_is_null(mirror_setting(mirror, MIRROR_REGISTRY));
}

static bool is_millrace(const struct mirror_task *task)
{
    return !slice_is_null(mirror_setting(task->mirror, MIRROR_GENERATION));
}

static enum schemas_state state_of(const struct mirror_task *task)
{
    return schemas_state_of(task->mirror);
}

bool schemas_urls_are_valid(struct slice urls)
{
    FOR_EACH (c, urls.data, urls.size)
        if (strchr("@?#", *c) != nullptr)
            return false;
    for (struct slice url, scheme; names_next(&urls, &url);)
        if (!slice_next(&url, ':', &scheme) || names_find_word("http,https", scheme) < 0 ||
            url.size < 3 || memcmp(url.data, "//", 2) != 0)
            return false;
    return true;
}

/* See registry_stamp(). It needs no rights. -1: a problem. */
static int64_t stamp_ask(struct mirror_task *task)
{
    const struct metadata_response *m = task_ask(
        task, SOURCE_ANY, API_METADATA, &(struct metadata_request){.wants_generation = true});
    return m != nullptr ? MAX(m->schemas_stamp, 0) : -1;
}

/* Above 0 if there is a registry to follow. -1: a problem. */
static int64_t registry_ask(struct mirror_task *task)
{
    if (!task_copies(task, "schemas"))
        return 0;
    return has_url(task->mirror) || schemas_are_held(state_of(task)) ? 1 : stamp_ask(task);
}

static bool round_if_any(struct mirror_task *task, enum round_aim aim)
{
    int64_t found = registry_ask(task);
    return found == 0 || (found > 0 && schemas_round(task, aim));
}

/* --- Settings --- */

bool schemas_check(struct mirror_task *task)
{
    int64_t found = registry_ask(task);
    bool serves = registry_is_on(task->parts->subsystems->registry);
    if (found == 0 && has_url(task->mirror))
        task_note(task, "--registry has no effect with --without schemas.");
    else if (found == 0 && serves && task_copies(task, "schemas"))
        task_note(task, "No schemas are copied. --registry URL names the source's registry.");
    else if (found > 0 && !serves)
        task_note(task, "Clients get the schemas here only with schema.registry.listener.");
    return found == 0 || (found > 0 && schemas_round(task, ROUND_CHECK));
}

/* The mirror's thread reads a registry with a URL, which may take long. */
bool schemas_begin(struct mirror_task *task)
{
    return has_url(task->mirror) || round_if_any(task, ROUND_JOIN);
}

/* What another address lacks was not deleted. */
bool schemas_before_set(struct mirror_task *task, const struct image_resource *old)
{
    if (slice_equal(mirror_setting(old, MIRROR_REGISTRY),
                    mirror_setting(task->mirror, MIRROR_REGISTRY)))
        return true;
    if (has_url(task->mirror) && !schemas_check(task))
        return false;
    struct follow_schemas c = {task->name, (int8_t)state_of(task),
                               has_url(task->mirror) ? SCHEMAS_JOINING : SCHEMAS_NONE, 0};
    if (schemas_are_copied(state_of(task)))
        task_submit(task, COMMAND(follow_schemas, &c), "change the schemas of mirror", task->name);
    return task_wait(task);
}

static bool is_wanted(const struct mirror_task *task)
{
    return task_copies(task, "schemas") && (has_url(task->mirror) || is_millrace(task));
}

bool schemas_after_set(struct mirror_task *task)
{
    return !task_refresh(task) || is_wanted(task) || schemas_set_state(task, SCHEMAS_NONE);
}

/* --- Copying --- */

bool schemas_catch_up(struct mirror_task *task)
{
    return round_if_any(task, ROUND_COPY);
}

static bool copy_if_changed(struct mirror_task *task, enum round_aim aim)
{
    size_t said = task->findings.count;
    int64_t stamp = stamp_ask(task), now_ms = clock_monotonic_ms();
    task->findings.count = said; /* the other threads report a source that does not answer */
    if (stamp < 0 || (stamp == 0 && state_of(task) == SCHEMAS_NONE))
        return stamp == 0;
    if (state_of(task) == SCHEMAS_FOLLOWING && stamp == task->schemas_stamp &&
        now_ms < task->schemas_due_ms)
        return true;
    bool whole = schemas_round(task, aim);
    task->schemas_stamp = stamp;
    task->schemas_due_ms = whole ? now_ms + STAMP_MS_MAX : 0;
    return whole;
}

bool schemas_keep_up(struct mirror_task *task)
{
    return !schemas_are_copied(state_of(task)) || has_url(task->mirror) ||
           copy_if_changed(task, ROUND_POINT);
}

int64_t schemas_follow(struct mirror_task *task)
{
    int64_t began_ms = clock_monotonic_ms();
    if (!is_wanted(task)) {
        (void)schemas_set_state(task, SCHEMAS_NONE);
    } else if (state_of(task) == SCHEMAS_SEALED) {
        task_note(task, "The registry takes no changes until the change of sides has ended. If "
                        "that was interrupted, repeat it.");
        return STAMP_MS;
    } else if (task_is_over(task)) {
        (void)schemas_release(task);
    } else if (state_of(task) == SCHEMAS_RELEASED || task_is_paused(task)) {
        return IDLE_MS;
    } else if (has_url(task->mirror)) {
        (void)schemas_round(task, ROUND_COPY);
        return IDLE_MS + MIN((clock_monotonic_ms() - began_ms) * HTTP_PAUSES, HTTP_MS_MAX);
    } else if (copy_if_changed(task, ROUND_COPY) && task_refresh(task) &&
               state_of(task) != SCHEMAS_NONE) {
        return STAMP_MS;
    }
    return IDLE_MS;
}

/* --- Taking over, and going back --- */

bool schemas_release(struct mirror_task *task)
{
    /* The mirror's thread may end the joining meanwhile. */
    size_t said = task->findings.count;
    for (int tries = 0; tries < 2; tries++) {
        task->findings.count = said;
        if (!task_refresh(task) || !schemas_are_copied(state_of(task)) ||
            schemas_set_state(task, SCHEMAS_RELEASED))
            return true;
    }
    return false;
}

bool schemas_before_failover(struct mirror_task *task, const struct image_topic **topics,
                             int32_t count, bool dry)
{
    int32_t left;
    if (!task->exists || !is_wanted(task))
        return true;
    (void)task_topics(
        task, MIRROR_ALL_STATES & ~(MIRROR_BIT(MIRROR_PROMOTED) | MIRROR_BIT(MIRROR_STOPPED)),
        &left);
    FOR_EACH (topic, topics, count)
        left -= topic_mirror_state(*topic) != MIRROR_STOPPED;
    if (left > 0 && schemas_are_copied(state_of(task)))
        task_note(task,
                  "The registry here takes no new schemas while other topics follow. If the source "
                  "is lost, fail them over, too, or give the mirror --without schemas.");
    if (!dry && left == 0 && state_of(task) == SCHEMAS_NONE && !task_is_over(task))
        task_submit(task,
                    COMMAND(skip_schema_ids, &(struct skip_schema_ids){schemas_leap(task->img)}),
                    "skip schema ids for mirror", task->name);
    return task_wait(task);
}

bool schemas_rejoin(struct mirror_task *task, bool dry)
{
    return !schemas_are_copied(state_of(task)) ||
           (schemas_round(task, ROUND_LOSSES) && (dry || schemas_set_state(task, SCHEMAS_JOINING)));
}

bool schemas_went_back(struct mirror_task *task)
{
    return !task_refresh(task) || state_of(task) != SCHEMAS_RELEASED ||
           schemas_set_state(task, SCHEMAS_NONE);
}

/* --- A change of sides --- */

/* Like registry_ask(), but this cluster's registry counts, too, if the other one can take it. */
static int64_t turn_ask(struct mirror_task *task)
{
    if (!task_copies(task, "schemas") || schemas_holder(task->img) != nullptr)
        return 0;
    const struct metadata_response *m = task_ask(
        task, SOURCE_ANY, API_METADATA, &(struct metadata_request){.wants_generation = true});
    if (m == nullptr)
        return -1;
    return m->schemas_stamp > 0 ||
           (m->generation >= 0 && registry_stamp(task->parts->subsystems->registry, task->img) > 0);
}

bool schemas_tell_losses(struct mirror_task *task)
{
    int64_t found = turn_ask(task);
    return found == 0 || (found > 0 && schemas_round(task, ROUND_LOSSES));
}

bool schemas_seal(struct mirror_task *task)
{
    size_t said = task->findings.count;
    int64_t found = task_refresh(task) ? turn_ask(task) : -1;
    if (found <= 0 || schemas_set_state(task, SCHEMAS_SEALED))
        return found >= 0;
    if (!task_refresh(task) || !schemas_are_copied(state_of(task)))
        return false;
    task->findings.count = said; /* the mirror's thread found that nothing is given up */
    return true;
}

bool schemas_unseal(struct mirror_task *task)
{
    int32_t sealed;
    if (!task_refresh(task) || state_of(task) != SCHEMAS_SEALED)
        return true;
    (void)task_topics(task, MIRROR_BIT(MIRROR_SEALED), &sealed);
    return sealed > 0 || schemas_set_state(task, SCHEMAS_RELEASED);
}

/* The round learns how far the other site's ids have leapt. */
bool schemas_hand_over(struct mirror_task *task)
{
    return task_refresh(task) &&
           (state_of(task) != SCHEMAS_SEALED || schemas_round(task, ROUND_JOIN));
}
