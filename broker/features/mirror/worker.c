/* See worker.h. */
#include "broker/features/mirror/worker.h"

#include <unistd.h>

#include "broker/features/mirror/control.h"
#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/offsets.h"
#include "broker/features/mirror/promotion/failover_points.h"
#include "broker/features/mirror/promotion/promote.h"
#include "broker/features/mirror/promotion/sites.h"
#include "broker/features/mirror/schemas/follow.h"
#include "broker/features/mirror/task/pair.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"

constexpr int OFFSETS_MS = 1000;
constexpr int WAITING_MS = 200; /* while a group waits to join */
constexpr int SILENT_MS = 3000; /* without a whole copy of the offsets */
constexpr int BREATH_US = 10000;
constexpr int TOPICS_MS = 5000;
constexpr int LOOK_MS = 500;          /* whether this node has become the active controller */
constexpr int SETTINGS_AT_ONCE = 500; /* topics in one round */

static struct slice first_problem(const struct worker *w)
{
    FOR_EACH (it, w->findings, w->findings_count)
        if (it->problem)
            return it->sentence;
    return SLICE_NULL;
}

/* Only this worker's thread changes its findings, so it reads them without the lock. */
static void publish(struct worker *w, const char *what)
{
    struct slice before = first_problem(w), now = task_first_problem(&w->task);
    if (w->workers->ended)
        return;
    if (!slice_is_null(now) && slice_is_null(before))
        LOG_WARN("a mirror has a problem", "mirror=%s copies=%s reason=\"" SLICE_FMT "\"",
                 w->workers->name, what, SLICE_ARG(now));
    else if (slice_is_null(now) && !slice_is_null(before))
        LOG_INFO("a mirror's problem is over", "mirror=%s copies=%s", w->workers->name, what);
    mutex_lock(&w->workers->lock);
    arena_deinit(&w->arena);
    w->findings = task_findings(&w->task, &w->arena, &w->findings_count);
    mutex_unlock(&w->workers->lock);
}

static bool begin(struct worker *w)
{
    return task_begin(&w->task, slice_from_text(w->workers->name)) && !w->workers->ended;
}

static bool coordinates(const struct mirror_task *task)
{
    FOR_EACH (slot, task->img->slots, COORDINATOR_SLOTS)
        if (slot->node_id == task->parts->self->id)
            return true;
    return false;
}

/* A coordinator works only with the lease. Without it, the metadata may be old: after a start, it
 * even gives this node the slots of its former process, and the groups as they were some time ago.
 * Other nodes have nothing to copy, and a promotion waits for their round, too. */
static bool begin_if_current(struct worker *w)
{
    bool has_lease = self_has_lease(w->workers->parts->self);
    return begin(w) && (has_lease || !coordinates(&w->task));
}

static void end(struct worker *w)
{
    task_end(&w->task);
    w->workers->running--;
}

/* --- Offsets --- */

static bool copies_groups(const struct image_resource *mirror)
{
    return mirror_copies(mirror, "groups") &&
           !slice_equals_text(mirror_setting(mirror, MIRROR_IS_PAUSED), "true");
}

/* A group that has arrived needs its entry no more, nor does one that has another coordinator. If
 * it leaves again, it is copied again. */
static void arrivals_forget(struct mirror_workers *c, const struct gate_group *groups, size_t count)
{
    const struct mirror_task *task = &c->offsets.task;
    FOR_EACH (g, groups, count) {
        if (task->img->slots[image_slot_of(g->id)].node_id == c->parts->self->id &&
            (!g->open || offsets_may_be_there(c->parts, task->img, task->name, g->id, false)))
            continue;
        mutex_lock(&c->lock);
        gate_forget(&c->gate, g->id);
        mutex_unlock(&c->lock);
    }
}

/* Returns true if a group still waits. */
static bool offsets_round(struct mirror_workers *c, int64_t began_ms)
{
    struct mirror_task *task = &c->offsets.task;
    bool waits = false;
    size_t count;
    if (!pair_uses_source(pair_role(task->img, task->mirror)))
        return false;
    mutex_lock(&c->lock);
    struct gate_group *groups = gate_list(&c->gate, began_ms, &task->arena, &count);
    mutex_unlock(&c->lock);
    arrivals_forget(c, groups, count);
    bool *was_open = TASK_ARRAY(task, bool, count);
    for (size_t i = 0; i < count; i++)
        was_open[i] = groups[i].open;
    bool whole = !coordinates(task) || offsets_copy(task, groups, count);
    mutex_lock(&c->lock);
    c->offsets_ms = whole ? began_ms : c->offsets_ms;
    for (size_t i = 0; i < count; i++) {
        waits = waits || !groups[i].open;
        if (groups[i].open && !was_open[i])
            gate_open(&c->gate, groups[i].id, clock_monotonic_ms());
    }
    mutex_unlock(&c->lock);
    return waits;
}

static void offsets_run(void *arg)
{
    struct mirror_workers *c = arg;
    for (int64_t due_ms = 0; !rest_for(&c->offsets.rest, MAX(due_ms - clock_monotonic_ms(), 0));) {
        int64_t began_ms = clock_monotonic_ms();
        bool works = begin_if_current(&c->offsets);
        if (works)
            failover_point_pass_starts(&c->offsets.task);
        bool waits = works && copies_groups(c->offsets.task.mirror) && offsets_round(c, began_ms);
        publish(&c->offsets, "offsets");
        due_ms = began_ms + (waits ? WAITING_MS : OFFSETS_MS);
        usleep(BREATH_US);
    }
    end(&c->offsets);
}

static void groups_choose(struct mirror_workers *c, struct slice text) HOLDS(c->lock)
{
    char reason[160];
    if (slice_is_null(text) ? c->groups_text == nullptr
                            : c->groups_text != nullptr && slice_equals_text(text, c->groups_text))
        return;
    regex_free(c->groups);
    free(c->groups_text);
    c->groups_text = slice_to_text(text);
    if (slice_is_null(text) || regex_new(REGEX_RE2, text, &c->groups, reason) < 0)
        c->groups = nullptr;
}

bool workers_holds_group(struct mirror_workers *c, const struct image *img,
                         const struct image_resource *mirror, struct slice group)
{
    if (!copies_groups(mirror) || !pair_uses_source(pair_role(img, mirror)))
        return false;
    mutex_lock(&c->lock);
    groups_choose(c, mirror_setting(mirror, MIRROR_GROUPS));
    bool chosen = c->groups == nullptr || regex_matches(c->groups, group);
    bool silent = clock_monotonic_ms() - c->offsets_ms > SILENT_MS;
    mutex_unlock(&c->lock);
    if (!chosen || !offsets_may_be_there(c->parts, img, mirror->name, group,
                                         silent && pair_any_failed_over(img, mirror)))
        return false;
    mutex_lock(&c->lock);
    enum gate_answer answer = gate_knock(&c->gate, group, clock_monotonic_ms());
    mutex_unlock(&c->lock);
    if (answer == GATE_FIRST_WAIT)
        rest_cut(&c->offsets.rest);
    return answer != GATE_OPEN;
}

/* --- Topics, and all else that the active controller does --- */

static void forgotten_keep(struct mirror_workers *c, const struct mirror_progress_forgotten *all,
                           int32_t count)
{
    struct map now = {0};
    FOR_EACH (it, all, count) {
        map_put(&now, MAP_KEY(it->topic_id), (void *)(uintptr_t)it->records);
        if (map_find(&c->forgotten, MAP_KEY(it->topic_id)) == nullptr)
            LOG_ERROR("a producer still writes to the source of a promoted topic",
                      "mirror=%s topic=" SLICE_FMT " records=%lld manual=docs/migration.md",
                      c->name,
                      SLICE_ARG(image_find_topic_by_id(c->topics.task.img, it->topic_id)->name),
                      (long long)it->records);
    }
    mutex_lock(&c->lock);
    map_deinit(&c->forgotten);
    c->forgotten = now;
    mutex_unlock(&c->lock);
}

/* Settings take most of the work. So with many topics, each round looks at the next few. */
static void settings_round(struct mirror_task *task, int32_t *next)
{
    int32_t count;
    const struct image_topic **topics = task_topics(task, MIRROR_BIT(MIRROR_FOLLOWING), &count);
    int32_t from = *next < count ? *next : 0;
    *next = MIN(from + SETTINGS_AT_ONCE, count);
    (void)settings_copy(task, topics + from, *next - from);
}

static void metadata_copy(struct mirror_task *task, const struct metadata_response *m,
                          int32_t *next)
{
    int32_t count;
    const struct image_topic **unpromoted =
        task_topics(task, ~(MIRROR_BIT(MIRROR_PROMOTED) | MIRROR_BIT(MIRROR_CLOSING)), &count);
    (void)fence_lift(task, unpromoted, count);
    if (!task_is_over(task)) {
        (void)acls_copy(task, &count);
        (void)quotas_copy(task, &count);
        (void)group_settings_copy_all(task);
    }
    if (!task_refresh(task))
        return;
    (void)topics_copy(task, m);
    settings_round(task, next);
    generation_adopt(task);
}

static void topics_round(struct mirror_workers *c, int32_t *next, struct buffer *point)
{
    struct mirror_task *task = &c->topics.task;
    int32_t count;
    watch_note_promoted(task);
    const struct metadata_response *m =
        task_refresh(task) ? topics_ask(task, nullptr, -1, false) : nullptr;
    if (m == nullptr || !task_refresh(task))
        return;
    if (!task_is_paused(task) && pair_uses_source(pair_role(task->img, task->mirror)))
        metadata_copy(task, m, next);
    if (!task_is_paused(task) && task_refresh(task))
        failover_point_advance(task, point);
    const struct mirror_progress_forgotten *forgotten = watch_promoted(task, m, &count);
    forgotten_keep(c, forgotten, count);
}

static void topics_run(void *arg)
{
    struct mirror_workers *c = arg;
    struct worker *w = &c->topics;
    int32_t next = 0;
    struct buffer point = {0};
    /* `mirror create` makes the first topics itself, so the first round is not urgent. */
    for (int64_t due_ms = clock_monotonic_ms() + TOPICS_MS; !rest_for(&w->rest, LOOK_MS);) {
        struct quorum_status status;
        quorum_status(c->parts->quorum, &status);
        if (!status.leader && w->findings_count == 0 && c->forgotten.count == 0)
            continue;
        bool works =
            begin(w) && status.leader &&
            (!task_is_paused(&w->task) || pair_any_failed_over(w->task.img, w->task.mirror));
        if (works && (promote_drive(&w->task, &w->rest) || clock_monotonic_ms() < due_ms))
            continue;
        if (!works) /* another controller may store a newer one */
            buffer_deinit(&point);
        if (works)
            topics_round(c, &next, &point);
        else if (!status.leader)
            forgotten_keep(c, nullptr, 0);
        publish(w, "topics");
        due_ms = works ? clock_monotonic_ms() + TOPICS_MS : 0;
    }
    buffer_deinit(&point);
    end(w);
}

/* --- Schemas --- */

/* One broker copies them: the coordinator of the first slot. */
static void schemas_run(void *arg)
{
    struct mirror_workers *c = arg;
    struct worker *w = &c->schemas;
    for (int64_t pause_ms = LOOK_MS; !rest_for(&w->rest, pause_ms);) {
        bool works = begin_if_current(w) && w->task.img->slots[0].node_id == c->parts->self->id;
        pause_ms = works ? schemas_follow(&w->task) : OFFSETS_MS;
        publish(w, "schemas");
    }
    end(w);
}

/* --- All three --- */

void workers_report(struct mirror_workers *c, struct arena *arena,
                    struct mirror_progress_response *out)
{
    mutex_lock(&c->lock);
    out->offsets_age_ms = c->offsets_ms < 0 ? -1 : clock_monotonic_ms() - c->offsets_ms;
    out->findings =
        arena_need(arena, sizeof(*out->findings) *
                              (size_t)(c->offsets.findings_count + c->topics.findings_count +
                                       c->schemas.findings_count + 1));
    out->forgotten = mirror_progress_forgotten_array(arena, (int32_t)c->forgotten.count);
    for (int i = 0; i < 3; i++) {
        const struct worker *w = i == 0 ? &c->topics : i == 1 ? &c->offsets : &c->schemas;
        FOR_EACH (it, w->findings, w->findings_count)
            out->findings[out->findings_count++] =
                (struct mirror_finding){it->problem, arena_copy(arena, it->sentence)};
    }
    MAP_FOR_EACH (entry, &c->forgotten) {
        struct mirror_progress_forgotten *it = &out->forgotten[out->forgotten_count++];
        memcpy(&it->topic_id, entry->key.data, sizeof(it->topic_id));
        it->records = (int64_t)(uintptr_t)entry->value;
    }
    mutex_unlock(&c->lock);
}

static void worker_start(struct mirror_workers *c, struct worker *w, const char *name,
                         void (*run)(void *))
{
    w->workers = c;
    rest_init(&w->rest);
    task_init(&w->task, c->parts, mirror_control_progress);
    CHECK(thread_start(&w->thread, &BACKGROUND, name, run, c) == 0);
}

struct mirror_workers *workers_start(const struct services *parts,
                                     const struct image_resource *mirror)
{
    struct mirror_workers *c = mem_zalloc(sizeof(*c));
    c->parts = parts;
    c->name = slice_to_text(mirror->name);
    c->cluster_id = slice_to_text(mirror_setting(mirror, MIRROR_CLUSTER_ID));
    c->offsets_ms = -1;
    c->running = 3;
    mutex_init(&c->lock);
    worker_start(c, &c->offsets, "mirror-offsets", offsets_run);
    worker_start(c, &c->topics, "mirror-topics", topics_run);
    worker_start(c, &c->schemas, "mirror-schemas", schemas_run);
    return c;
}

void workers_end(struct mirror_workers *c)
{
    if (atomic_exchange(&c->ended, true))
        return;
    c->offsets.task.canceled = c->topics.task.canceled = c->schemas.task.canceled = true;
    rest_end(&c->offsets.rest);
    rest_end(&c->topics.rest);
    rest_end(&c->schemas.rest);
}

void workers_free(struct mirror_workers *c)
{
    struct worker *all[] = {&c->offsets, &c->topics, &c->schemas};
    workers_end(c);
    if (c->running > 0) {
        FOR_EACH (w, all, ARRAY_COUNT(all))
            task_cancel(&(*w)->task);
    }
    FOR_EACH (w, all, ARRAY_COUNT(all))
        pthread_join((*w)->thread, nullptr);
    FOR_EACH (w, all, ARRAY_COUNT(all)) {
        task_deinit(&(*w)->task);
        rest_deinit(&(*w)->rest);
        arena_deinit(&(*w)->arena);
    }
    gate_deinit(&c->gate);
    regex_free(c->groups);
    map_deinit(&c->forgotten);
    mutex_deinit(&c->lock);
    free(c->groups_text);
    free(c->cluster_id);
    free(c->name);
    free(c);
}
