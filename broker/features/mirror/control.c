/* See control.h. */
#include "broker/features/mirror/control.h"

#include <stdio.h>

#include "broker/core/requests/scans.h"
#include "broker/features/mirror/actions.h"
#include "broker/features/mirror/task/pair.h"
#include "broker/features/mirror/worker.h"
#include "proto/base/clock.h"
#include "proto/text/mirror_json.h"
#include "replication/replicas/mirroring.h"
#include "replication/replicas/reads/reads.h"

/* A thread for requests, with the task in which they run. */
struct task_queue {
    struct work_queue *thread;
    struct mirror_task task;
};

struct mirror_control {
    struct services parts;
    struct mirrors *records;
    struct mutex lock;
    /* guarded by lock */
    VEC(struct mirror_workers *) all_workers;
    struct task_queue changes, looks; /* a slow source must not hold up the status */
    bool stopped;
    struct uuid replaced;    /* a topic that takes writes on both sites */
    int32_t replacing_epoch; /* its own epoch at the other site; 0: there is no such topic */
};

static int mirror_control_start(const struct services *parts, void **state)
{
    struct mirror_control *m = *state = mem_zalloc(sizeof(*m));
    m->parts = *parts;
    m->records = mirrors_start(parts);
    mutex_init(&m->lock);
    m->changes.thread = work_queue_new("mirror-changes", 1);
    m->looks.thread = work_queue_new("mirror-status", 1);
    task_init(&m->changes.task, &m->parts, mirror_control_progress);
    task_init(&m->looks.task, &m->parts, mirror_control_progress);
    return 0;
}

static void mirror_control_stop(void *state)
{
    struct mirror_control *m = state;
    mutex_lock(&m->lock);
    typeof(m->all_workers) all_workers = m->all_workers;
    m->all_workers = (typeof(m->all_workers)){0};
    m->stopped = true;
    mutex_unlock(&m->lock);
    FOR_EACH (c, all_workers.items, all_workers.count)
        workers_end(*c);
    struct task_queue *desks[] = {&m->changes, &m->looks};
    FOR_EACH (queue, desks, 2) {
        task_cancel(&(*queue)->task);
        work_queue_stop((*queue)->thread);
        task_deinit(&(*queue)->task);
    }
    FOR_EACH (c, all_workers.items, all_workers.count)
        workers_free(*c);
    vec_deinit(&all_workers);
    mirrors_stop(m->records);
}

static void mirror_control_free(void *state)
{
    struct mirror_control *m = state;
    work_queue_free(m->changes.thread);
    work_queue_free(m->looks.thread);
    mutex_deinit(&m->lock);
    mirrors_free(m->records);
    free(m);
}

static struct mirror_workers *workers_find(struct mirror_control *m, struct slice name)
    HOLDS(m->lock)
{
    FOR_EACH (c, m->all_workers.items, m->all_workers.count)
        if (!(*c)->ended && slice_equals_text(name, (*c)->name))
            return *c;
    return nullptr;
}

/* `topic` may be NULL. */
static bool is_replaced(const struct image_topic *topic, int32_t replacing_epoch)
{
    return topic != nullptr &&
           pair_state(pair_side_of(topic), (struct pair_side){MIRROR_PROMOTED, replacing_epoch}) ==
               PAIR_REPLACED;
}

void mirror_control_taken_over(struct mirror_control *m, const struct image *img,
                               const struct mirror_facts_taken *topics, int32_t count)
{
    const struct mirror_facts_taken *first = nullptr;
    int32_t more = -1;
    char text[sizeof((struct trouble){0}.error)], others[32] = "";
    FOR_EACH (it, topics, count)
        if (is_replaced(image_find_topic(img, it->name), it->own_epoch) && ++more == 0)
            first = it;
    if (first == nullptr)
        return;
    if (more > 0)
        snprintf(others, sizeof(others), " and %d more", more);
    snprintf(
        text, sizeof(text),
        "both clusters take writes to topic %.*s%s, because the other one has taken over. Keep "
        "clients away from this one, and run millrace mirror failback here",
        (int)MIN(first->name.size, 120), (const char *)first->name.data, others);
    mutex_lock(&m->lock);
    m->replaced = image_find_topic(img, first->name)->id;
    m->replacing_epoch = first->own_epoch;
    troubles_note(m->parts.self->troubles, TROUBLE_CLUSTER, -1, MIRROR_OTHER_SITE, text);
    mutex_unlock(&m->lock);
}

/* The workers are freed with a later image than the one that ends them, so nothing waits here. */
static void mirror_control_published(void *state, const struct image *img)
{
    struct mirror_control *m = state;
    int count;
    const struct image_resource *mirrors = image_mirrors(img, &count);
    mutex_lock(&m->lock);
    if (m->replacing_epoch != 0 &&
        !is_replaced(image_find_topic_by_id(img, m->replaced), m->replacing_epoch)) {
        m->replacing_epoch = 0;
        troubles_clear(m->parts.self->troubles, TROUBLE_CLUSTER, -1, MIRROR_OTHER_SITE);
    }
    for (size_t i = m->all_workers.count; i-- > 0;) {
        struct mirror_workers *c = m->all_workers.items[i];
        const struct image_resource *mirror = image_find_mirror(img, slice_from_text(c->name));
        if (c->running == 0) {
            vec_remove(&m->all_workers, i);
            workers_free(c);
        } else if (mirror == nullptr ||
                   !slice_equals_text(mirror_setting(mirror, MIRROR_CLUSTER_ID), c->cluster_id)) {
            workers_end(c);
        } else {
            rest_cut(&c->topics.rest); /* a promotion may have begun */
        }
    }
    if (!m->stopped) {
        FOR_EACH (mirror, mirrors, count)
            if (workers_find(m, mirror->name) == nullptr)
                vec_push(&m->all_workers, workers_start(&m->parts, mirror));
    }
    mutex_unlock(&m->lock);
}

static void mirror_control_applied(void *state, const struct image *img)
{
    const struct mirror_control *m = state;
    mirrors_apply(m->records, img);
}

bool mirror_control_holds_group(struct mirror_control *m, const struct image *img,
                                struct slice group)
{
    int count = 0;
    const struct image_resource *mirrors = img != nullptr ? image_mirrors(img, &count) : nullptr;
    bool holds = false;
    if (count == 0 || group.size == 0 ||
        img->slots[image_slot_of(group)].node_id != m->parts.self->id)
        return false;
    mutex_lock(&m->lock);
    FOR_EACH (mirror, mirrors, count) {
        struct mirror_workers *c = workers_find(m, mirror->name);
        holds = c == nullptr || workers_holds_group(c, img, mirror, group) || holds;
    }
    mutex_unlock(&m->lock);
    return holds;
}

/* --- Requests --- */

static void alter_run(struct request *req)
{
    struct mirror_task *task = req->state;
    actions_run(task, req->in, &req->arena, req->out);
    task_end(task);
}

static void describe_run(struct request *req)
{
    struct mirror_task *task = req->state;
    status_run(task, req->in, &req->arena, req->out);
    task_end(task);
}

static void task_queue_take(struct task_queue *queue, struct request *req,
                            void (*run)(struct request *req)) ON(NET)
{
    req->state = &queue->task;
    scans_reply(queue->thread, req, run);
}

void mirror_control_alter(struct mirror_control *m, struct request *req)
{
    task_queue_take(&m->changes, req, alter_run);
}

void mirror_control_describe(struct mirror_control *m, struct request *req)
{
    task_queue_take(&m->looks, req, describe_run);
}

static void topic_progress(struct mirror_control *m, const struct image_topic *topic,
                           struct arena *arena, struct mirror_progress_response *out)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct mirror_progress p;
        if (topic->partitions[i].leader != m->parts.self->id ||
            !mirrors_progress(m->records, topic->id, i, &p))
            continue;
        out->partitions[out->partitions_count++] = (struct mirror_progress_partition){
            .topic_id = topic->id,
            .index = i,
            .leader_epoch = p.leader_epoch,
            .high_watermark = p.high_watermark,
            .end = p.end_offset,
            .stable = p.stable_offset,
            .last_epoch = p.last_epoch,
            .coordinator_epoch = p.coordinator_epoch,
            .source_end = p.source_end_offset,
            .lag = p.lag_records,
            .lag_ms = p.lag_ms,
            .why = p.why[0] != '\0' ? arena_text(arena, p.why) : SLICE("")};
    }
}

struct epoch_end {
    int32_t epoch;
    int64_t offset;
};

static enum error_code epoch_end_step(void *arg, struct partition *p, struct partition_effects *fx)
{
    struct epoch_end *e = arg;
    (void)fx;
    log_epoch_end(partition_log(p), e->epoch, &e->epoch, &e->offset);
    e->offset = e->offset >= 0 ? e->offset : log_start_offset(partition_log(p));
    return partition_check_leader(p, -1);
}

static int64_t epoch_end(struct mirror_control *m, const struct mirror_progress_epoch *asked)
{
    struct replica *r = replicas_find_usable(m->parts.replicas, asked->topic_id, asked->index);
    struct epoch_end e = {.epoch = asked->epoch};
    bool leads = r != nullptr && replica_mirror(r, false, epoch_end_step, &e) == ERR_NONE;
    replica_unref(r);
    return leads ? e.offset : -1;
}

void mirror_control_progress(struct mirror_control *m, const struct mirror_progress_request *in,
                             struct arena *arena, struct mirror_progress_response *out)
{
    struct image *img = quorum_image(m->parts.quorum);
    struct map topics = {0};
    int32_t count = 0;
    mirror_progress_response_init(out);
    out->incarnation = m->parts.self->incarnation;
    out->monotonic_ms = clock_monotonic_ms();
    mutex_lock(&m->lock);
    struct mirror_workers *c = workers_find(m, in->mirror);
    if (c != nullptr)
        workers_report(c, arena, out);
    if (c != nullptr && in->wants_offsets)
        rest_cut(&c->offsets.rest);
    mutex_unlock(&m->lock);
    if (img != nullptr) {
        FOR_EACH (id, in->topics, in->topics_count) {
            const struct image_topic *topic = image_find_topic_by_id(img, *id);
            if (topic != nullptr && map_put(&topics, topic->name, (void *)topic) == nullptr)
                count += topic->partitions_count;
        }
    }
    out->partitions = mirror_progress_partition_array(arena, count);
    MAP_FOR_EACH (entry, &topics)
        topic_progress(m, entry->value, arena, out);
    out->epoch_ends = arena_need(arena, sizeof(int64_t) * ((size_t)in->epochs_count + 1));
    FOR_EACH (asked, in->epochs, in->epochs_count)
        out->epoch_ends[out->epoch_ends_count++] = epoch_end(m, asked);
    map_deinit(&topics);
    image_unref(img);
}

const struct subsystem MIRROR_SUBSYSTEM = {
    .start = mirror_control_start,
    .published = mirror_control_published,
    .applied = mirror_control_applied,
    .stop = {[STOP_WORK] = mirror_control_stop, [STOP_FREE] = mirror_control_free},
    .metrics = metrics_mirrors_print,
    .log_events = MIRROR_LOG_EVENTS,
    .events = events_of_mirrors,
    .is_news = mirror_states_differ,
    .explain_topic = why_mirrored,
};
