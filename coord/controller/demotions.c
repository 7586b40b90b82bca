/* Keeps the brokers' last reports, and the times that tell how long something has lasted. */
#include "coord/controller/demotions.h"

#include <stdlib.h>

#include "coord/controller/controller.h"
#include "coord/controller/recall.h"
#include "coord/image/image_internal.h"
#include "proto/base/backoff.h"
#include "proto/base/logging.h"

constexpr int SLOW_LASTS_MS = 3000;
constexpr int FINDING_MS = 3000; /* for the reports, after the stall time */
constexpr int REPEAT_MS = 1000;  /* a command may get lost */
constexpr int64_t MEASURED_MAX = 1LL
                                 << 40; /* bounds reported times, so that no product overflows */
constexpr int64_t LONG_AGO_MS = -MEASURED_MAX;
constexpr int64_t NOT_RELIEVED = INT64_MAX;
#define RECOVERED SLICE("it has failed before, and must stay well for longer to lead again")

/* An index that should follow another one. */
struct progress {
    int64_t index;
    bool behind;
    int64_t since_ms; /* it has been behind and unchanged since then */
};

struct watched {
    struct health_broker seen;
    int64_t epoch;
    struct arena arena; /* of the last report */
    uint64_t listed;
    struct slice partitions;
    struct progress log, roles;
    int64_t relieved_index; /* the first image in which it was seen so */
    int64_t leased_ms;      /* when it last got a whole lease */
    bool stale;             /* as its last verdict says */
    int64_t heard_ms;
    int64_t inactive_ms; /* the last time at which it was fenced or silent */
    int64_t judged_ms;
    int64_t slow_ms;             /* it rises while the broker is slow, and falls otherwise */
    bool pauses;                 /* it is slow, but not for long enough */
    int64_t sick_ms;             /* the last time at which its demotion was justified */
    int64_t milder_ms;           /* it does not become milder before */
    uint64_t folders;            /* those that are meant; 0: the whole broker, or none */
    int64_t demote_ms, fence_ms; /* such a command is not proposed before */
    struct recall recall;
    /* A demotion that replaces leaders is proposed until an image shows it, because only then is it
     * known to have no later effect. DEMOTION_NONE: none. Its texts are owned. */
    struct image_demotion proposed;

    int64_t returns_ms[HEALTH_FOLDER_BITS]; /* a demotion does not spare that folder before */
};

static void proposed_forget(struct watched *w)
{
    slice_free(w->proposed.cause);
    slice_free(w->proposed.partitions);
    w->proposed = (struct image_demotion){0};
}

static void watched_free(struct watched *w)
{
    proposed_forget(w);
    arena_deinit(&w->arena);
    free(w);
}

void demotions_deinit(struct demotions *d)
{
    FOR_EACH (w, d->brokers.items, d->brokers.count)
        watched_free(*w);
    vec_deinit(&d->brokers);
    vec_deinit(&d->to_fence);
}

void demotions_begin(struct demotions *d, int64_t now_ms)
{
    demotions_deinit(d);
    d->suspect = false;
    d->began_ms = now_ms;
}

/* No demotion ends before its cause can have been found again. */
static int64_t wait_ms(const struct demotions *d, int32_t count)
{
    return MAX(backoff_ms(DEMOTION_WAIT_MS, DEMOTION_WAIT_MS_MAX, MAX(count, 1)),
               health_stall_ms(d->session_timeout_ms) + FINDING_MS);
}

/* --- Reports --- */

/* Lets the wait of these folders begin anew. Returns all that wait. */
static uint64_t folders_hold(const struct demotions *d, struct watched *w, uint64_t folders,
                             int64_t now_ms)
{
    for (int i = 0; i < HEALTH_FOLDER_BITS; i++) {
        if ((folders & health_folder_bit(i)) != 0)
            w->returns_ms[i] = now_ms + wait_ms(d, 1);
        if (now_ms < w->returns_ms[i])
            folders |= health_folder_bit(i);
    }
    return folders;
}

/* Nobody knows what has happened to the broker before this report. So what is demoted stays so,
 * until the cause can have been found again. The report lists the folders that were last meant. */
static void watched_begin(const struct demotions *d, struct watched *w, const struct image *img,
                          const struct health_report *report, int64_t now_ms)
{
    bool whole = broker_whole_demotion(img, w->seen.node_id) != DEMOTION_NONE;
    (void)folders_hold(d, w, whole ? HEALTH_ALL_FOLDERS : report->listed, now_ms);
    w->judged_ms = w->sick_ms = now_ms;
    w->milder_ms = now_ms + wait_ms(d, 1);
    w->relieved_index = NOT_RELIEVED;
    w->log.behind = w->roles.behind = false;
}

static struct watched *watched_get(struct demotions *d, const struct image *img,
                                   const struct image_broker *b, const struct health_report *report,
                                   int64_t now_ms)
{
    FOR_EACH (w, d->brokers.items, d->brokers.count)
        if ((*w)->seen.node_id == b->node_id && (*w)->epoch == b->epoch)
            return *w;
    struct watched *w = mem_zalloc(sizeof(*w));
    w->seen.node_id = b->node_id;
    w->seen.hung = b->demotion.kind == DEMOTION_STUCK && demotion_is_abrupt(img, &b->demotion);
    w->epoch = b->epoch;
    w->heard_ms = w->inactive_ms = d->began_ms;
    w->leased_ms = LONG_AGO_MS;
    if (b->demotion.kind != DEMOTION_NONE) /* the former controller may have recalled its lease */
        w->recall.roles_index = img->index;
    watched_begin(d, w, img, report, now_ms);
    arena_init(&w->arena, 0);
    vec_push(&d->brokers, w);
    return w;
}

static bool is_heard(const struct demotions *d, const struct watched *w, int64_t now_ms)
{
    return now_ms - w->heard_ms < d->session_timeout_ms;
}

static struct watched *watched_find(const struct demotions *d, int32_t node_id)
{
    for (size_t i = d->brokers.count; i-- > 0;)
        if (d->brokers.items[i]->seen.node_id == node_id)
            return d->brokers.items[i];
    return nullptr;
}

/* The brokers that were heard lately. The caller frees `brokers`. */
static struct health_view view_new(const struct demotions *d, const struct image *img,
                                   int64_t now_ms)
{
    VEC(struct health_broker) heard = {0};
    FOR_EACH (w, d->brokers.items, d->brokers.count) {
        struct health_broker *seen = &(*w)->seen;
        seen->demoted = broker_demotion(img, seen->node_id);
        if (is_heard(d, *w, now_ms) && image_find_registration(img, seen->node_id, (*w)->epoch))
            vec_push(&heard, *seen);
    }
    return (struct health_view){heard.items, (int)heard.count,
                                health_stall_ms(d->session_timeout_ms), d->judges_slowness};
}

static const struct health_broker *view_find(const struct health_view *view, int32_t node_id)
{
    FOR_EACH (seen, view->brokers, view->count)
        if (seen->node_id == node_id)
            return seen;
    return nullptr;
}

/* Returns for how long it has stood still. */
static int64_t progress_note(struct progress *p, int64_t index, int64_t wanted, int64_t now_ms)
{
    if (!p->behind || index != p->index)
        p->since_ms = now_ms;
    p->index = index;
    p->behind = index < wanted;
    return now_ms - p->since_ms;
}

static int64_t bounded(int64_t measured)
{
    return MAX(MIN(measured, (int64_t)MEASURED_MAX), (int64_t)-1);
}

static void report_keep(struct watched *w, const struct health_report *r)
{
    struct health_broker *seen = &w->seen;
    arena_deinit(&w->arena);
    seen->folders_count = r->folders_count;
    seen->folders = arena_need(&w->arena, sizeof(*r->folders) * (size_t)r->folders_count);
    FOR_EACH (f, seen->folders, seen->folders_count) {
        *f = r->folders[f - seen->folders];
        f->path = arena_copy(&w->arena, f->path);
        f->stalled_ms = bounded(f->stalled_ms);
        f->sync_us = bounded(f->sync_us);
        f->sync_age_ms = bounded(f->sync_age_ms);
    }
    seen->links_count = r->links_count;
    seen->links = arena_need(&w->arena, sizeof(*r->links) * (size_t)r->links_count);
    for (int i = 0; i < r->links_count; i++)
        seen->links[i] = r->links[i];
    seen->stood = r->stood;
    w->listed = r->listed;
    w->partitions = arena_copy(&w->arena, r->partitions);
}

/* Returns the age of the lease that it gets. A stale broker gets none. A relieved one gets no new
 * one until it knows that, but keeps the rest of the old one if it hands over. */
static int64_t lease_renew(struct watched *w, const struct image *img, const struct image_broker *b,
                           int64_t now_ms)
{
    bool relieved = broker_is_relieved(img, b->node_id);
    w->relieved_index = relieved ? MIN(w->relieved_index, img->index) : NOT_RELIEVED;
    if (w->stale || recall_withholds_lease(&w->recall, w->roles.index))
        return MEASURED_MAX;
    if (!relieved || w->roles.index >= w->relieved_index)
        w->leased_ms = now_ms;
    else if (demotion_is_abrupt(img, &b->demotion))
        return MEASURED_MAX;
    return now_ms - w->leased_ms;
}

/* The last lease may be one of the former controller. */
static int64_t lease_end_ms(const struct demotions *d, const struct watched *w)
{
    return MAX(w->leased_ms, d->began_ms) + d->lease_ms;
}

/* Returns whether the lease is gone. */
static bool lease_recall(const struct demotions *d, struct watched *w, enum recall_cause cause,
                         int64_t now_ms)
{
    recall_begin(&w->recall, cause, now_ms);
    return w->recall.is_confirmed || now_ms >= lease_end_ms(d, w);
}

/* Whether the next tick will find that it fails over. A recall in the answer to this report saves
 * the wait for its next hello. */
static bool begins_to_fail_over(const struct demotions *d, const struct image *img,
                                const struct image_broker *b, int64_t now_ms)
{
    if (!d->suspect || b->demotion.fails_over || b->shutting_down)
        return false;
    struct health_view view = view_new(d, img, now_ms);
    bool fails_over = health_judge(&view, view_find(&view, b->node_id)).fails_over;
    free(view.brokers);
    return fails_over;
}

struct health_advice demotions_hear(struct demotions *d, const struct image *img,
                                    const struct image_broker *b,
                                    const struct health_report *report, int64_t now_ms)
{
    if (b->starting)
        return (struct health_advice){0};
    struct watched *w = watched_get(d, img, b, report, now_ms);
    if (!is_heard(d, w, now_ms)) {
        w->inactive_ms = now_ms;
        watched_begin(d, w, img, report, now_ms);
    }
    if (!image_broker_active(img, b->node_id))
        w->inactive_ms = now_ms;
    w->heard_ms = now_ms;
    report_keep(w, report);
    w->seen.active_ms = now_ms - w->inactive_ms;
    w->seen.log_behind_ms =
        progress_note(&w->log, report->log_index, report->committed_index, now_ms);
    w->seen.roles_behind_ms = progress_note(&w->roles, report->roles_index, img->index, now_ms);
    w->seen.needs_roles = report->roles_index < w->recall.roles_index;
    recall_hear(&w->recall, report->recall);
    if (now_ms >= w->demote_ms && begins_to_fail_over(d, img, b, now_ms))
        recall_begin(&w->recall, RECALL_DEMOTION, now_ms);
    return (struct health_advice){.measure = d->suspect,
                                  .folders = w->folders,
                                  .pauses = w->pauses,
                                  .stale = w->stale,
                                  .lease_age_ms = lease_renew(w, img, b, now_ms),
                                  .recall = w->recall.number};
}

int64_t demotions_silent_ms(const struct demotions *d, int32_t node_id, int64_t now_ms)
{
    const struct watched *w = watched_find(d, node_id);
    if (w == nullptr)
        return now_ms - d->began_ms;
    return MAX(now_ms - w->heard_ms, health_still_ms(&w->seen, w->folders));
}

bool demotions_recall(struct demotions *d, int32_t node_id, int64_t now_ms)
{
    struct watched *w = watched_find(d, node_id);
    return w == nullptr || lease_recall(d, w, RECALL_OVERDUE, now_ms);
}

void demotions_recall_end(struct demotions *d, const struct image *img, int32_t node_id)
{
    struct watched *w = watched_find(d, node_id);
    if (w != nullptr)
        recall_end(&w->recall, RECALL_OVERDUE, img->index);
}

/* --- Commands --- */

/* Slowness counts only if it is seen most of the time, since single measurements scatter. The same
 * measure holds for a demoted broker, or one that was good enough before might never return. The
 * growing wait keeps one at the limit from coming and going. */
static struct health_verdict judge(struct watched *w, const struct health_view *view,
                                   struct health_broker *seen, int64_t now_ms)
{
    int64_t passed_ms = now_ms - w->judged_ms;
    w->judged_ms = now_ms;
    seen->on_trial = w->slow_ms + passed_ms < SLOW_LASTS_MS;
    struct health_verdict v = health_judge(view, seen);
    if (v.slow) {
        w->slow_ms = MIN(w->slow_ms + passed_ms, (int64_t)(2 * SLOW_LASTS_MS));
        w->pauses = seen->on_trial;
    } else {
        w->slow_ms = MAX(w->slow_ms - 2 * passed_ms, (int64_t)0);
        w->pauses = false;
    }
    return v;
}

static uint64_t folders_meant(const struct demotions *d, struct watched *w,
                              const struct health_verdict *v, int64_t now_ms)
{
    uint64_t meant = folders_hold(d, w, v->folders, now_ms);
    return (v->in_use & ~meant) != 0 ? meant : 0;
}

/* The demotion that the broker should have now. */
static struct image_demotion demotion_due(const struct demotions *d, struct watched *w,
                                          struct image_demotion has, const struct health_verdict *v,
                                          int64_t now_ms)
{
    int64_t since_ms = now_ms - w->sick_ms;
    has.fails_over = v->fails_over; /* a leader that answers again shall hand over */
    if (v->kind != DEMOTION_NONE)
        has.partitions = w->folders == 0 ? SLICE_NULL : w->partitions;
    if ((int8_t)v->kind < has.kind && now_ms < w->milder_ms)
        return has;
    w->seen.hung = v->hangs;
    if (v->kind == DEMOTION_NONE) {
        if (has.kind == DEMOTION_NONE || since_ms >= wait_ms(d, has.count))
            return (struct image_demotion){.count = has.count};
        return (struct image_demotion){DEMOTION_SLOW, has.count, RECOVERED, has.partitions, false};
    }
    if (has.kind == DEMOTION_NONE)
        has.count = since_ms < DEMOTION_FORGET_MS ? MIN(has.count, 1000) + 1 : 1;
    w->sick_ms = now_ms;
    w->milder_ms = now_ms + DEMOTION_WAIT_MS;
    return (struct image_demotion){(int8_t)v->kind, has.count, slice_from_text(v->cause),
                                   has.partitions, v->fails_over};
}

/* The cause of slowness changes all the time. That is not worth a command, but its end is. */
static bool is_same(const struct image_demotion *a, const struct image_demotion *b)
{
    bool same_cause = a->kind == DEMOTION_SLOW
                          ? slice_equal(a->cause, RECOVERED) == slice_equal(b->cause, RECOVERED)
                          : slice_equal(a->cause, b->cause);
    return a->kind == b->kind && a->fails_over == b->fails_over && same_cause &&
           slice_same(a->partitions, b->partitions);
}

/* A leader that knows that it fails over tells no ends (partition_state.fails_over). */
static bool surprises_leaders(const struct image_demotion *next, const struct image_demotion *has)
{
    bool knows = has->fails_over &&
                 (slice_is_null(has->partitions) || slice_same(has->partitions, next->partitions));
    return next->fails_over && !knows;
}

/* Returns whether the broker's demotion ends. */
static bool verdict_follow(const struct demotions *d, struct watched *w, const struct image *img,
                           const struct health_verdict *v, int64_t now_ms,
                           struct controller_effects *fx)
{
    const struct image_broker *b = image_find_broker(img, w->seen.node_id);
    if (is_same(&w->proposed, &b->demotion))
        proposed_forget(w);
    w->folders = folders_meant(d, w, v, now_ms);
    if ((w->folders & ~w->listed) != 0)
        return false; /* its next report lists the partitions in these folders */
    struct demote_broker c = {{b->node_id, b->epoch}, demotion_due(d, w, b->demotion, v, now_ms)};
    bool is_repeated = w->proposed.kind != DEMOTION_NONE;
    if (is_repeated)
        c.demotion = w->proposed;
    bool surprises = surprises_leaders(&c.demotion, &b->demotion);
    if (!is_repeated && (!surprises || now_ms < w->demote_ms))
        recall_end(&w->recall, RECALL_DEMOTION, img->index);
    if (is_same(&c.demotion, &b->demotion) || now_ms < w->demote_ms)
        return false;
    if (surprises && !is_repeated) {
        if (!lease_recall(d, w, RECALL_DEMOTION, now_ms))
            return false;
        w->proposed = c.demotion;
        w->proposed.cause = slice_dup(c.demotion.cause);
        w->proposed.partitions = slice_dup(c.demotion.partitions);
    }
    w->demote_ms = now_ms + REPEAT_MS;
    command_encode_demote_broker(controller_effects_add(fx), &c);
    if (c.demotion.kind == DEMOTION_NONE) {
        LOG_INFO("a demoted broker is well again", "node_id=%d", b->node_id);
        return true;
    }
    if (c.demotion.kind == (int8_t)v->kind)
        LOG_WARN("demoting a broker", "node_id=%d kind=%s cause=\"%s\" returns_after_ms=%lld",
                 b->node_id, demotion_name(v->kind), v->cause,
                 (long long)wait_ms(d, c.demotion.count));
    return false;
}

/* All rely on it that a fenced broker has no lease. The answer that ends the lease may get lost, so
 * the fence waits until the last one has run out. */
static void stale_fence(struct demotions *d, struct watched *w, const struct image_broker *b,
                        const struct health_verdict *v, int64_t now_ms)
{
    w->stale = v->stale;
    if (!v->stale || b->fenced || now_ms < MAX(w->fence_ms, lease_end_ms(d, w)))
        return;
    w->fence_ms = now_ms + REPEAT_MS;
    LOG_WARN("fencing a broker", "node_id=%d reason=stale_metadata cause=\"%s\"", b->node_id,
             v->cause);
    vec_push(&d->to_fence, ((struct broker_change){b->node_id, b->epoch}));
}

static void replaced_drop(struct demotions *d, const struct image *img)
{
    for (size_t i = d->brokers.count; i-- > 0;) {
        struct watched *w = d->brokers.items[i];
        const struct image_broker *b = image_find_registration(img, w->seen.node_id, w->epoch);
        if (b == nullptr || b->shutting_down) {
            watched_free(w);
            vec_remove(&d->brokers, i);
        }
    }
}

bool demotions_tick(struct demotions *d, const struct image *img, int64_t now_ms,
                    struct controller_effects *fx)
{
    replaced_drop(d, img);
    struct health_view view = view_new(d, img, now_ms);
    bool ends = false;
    d->suspect = false;
    vec_clear(&d->to_fence);
    FOR_EACH (seen, view.brokers, view.count) {
        const struct image_broker *b = image_find_broker(img, seen->node_id);
        struct watched *w = watched_find(d, seen->node_id);
        struct health_verdict verdict = judge(w, &view, seen, now_ms);
        d->suspect |= verdict.suspect;
        ends |= verdict_follow(d, w, img, &verdict, now_ms, fx);
        stale_fence(d, w, b, &verdict, now_ms);
    }
    free(view.brokers);
    return ends;
}
