/* See control.h. */
#include "broker/features/mirror/control.h"

#include "broker/core/requests/scans.h"
#include "broker/features/mirror/actions.h"
#include "broker/features/mirror/worker.h"

/* A thread for requests, with the errand in which they run. */
struct desk {
    struct scans *thread; /* NULL: no request has come yet */
    struct errand errand;
};

struct moving {
    struct moving_parts parts;
    struct mutex lock;
    /* guarded by lock */
    VEC(struct crew *) crews;
    struct desk changes, looks; /* a slow source must not hold up the status */
    bool stopped;
};

struct moving *moving_new(const struct moving_parts *parts)
{
    struct moving *m = mem_zalloc(sizeof(*m));
    m->parts = *parts;
    m->parts.moving = m;
    mutex_init(&m->lock);
    errand_init(&m->changes.errand, &m->parts);
    errand_init(&m->looks.errand, &m->parts);
    return m;
}

void moving_stop(struct moving *m)
{
    mutex_lock(&m->lock);
    __typeof__(m->crews) crews = m->crews;
    m->crews = (__typeof__(m->crews)){0};
    m->stopped = true;
    mutex_unlock(&m->lock);
    FOR_EACH (c, crews.items, crews.count)
        crew_end(*c);
    struct desk *desks[] = {&m->changes, &m->looks};
    FOR_EACH (desk, desks, 2) {
        errand_cancel(&(*desk)->errand);
        scans_stop((*desk)->thread);
        errand_deinit(&(*desk)->errand);
    }
    FOR_EACH (c, crews.items, crews.count)
        crew_free(*c);
    vec_deinit(&crews);
}

void moving_free(struct moving *m)
{
    scans_free(m->changes.thread);
    scans_free(m->looks.thread);
    mutex_deinit(&m->lock);
    free(m);
}

static struct crew *crew_find(struct moving *m, struct slice name) HOLDS(m->lock);
static struct crew *crew_find(struct moving *m, struct slice name)
{
    FOR_EACH (c, m->crews.items, m->crews.count)
        if (!(*c)->ended && slice_equals_text(name, (*c)->name))
            return *c;
    return NULL;
}

/* A crew is freed with a later image than the one that ends it, so nothing waits here. */
void moving_published(struct moving *m, const struct image *img)
{
    int count;
    const struct image_resource *mirrors = image_mirrors(img, &count);
    mutex_lock(&m->lock);
    for (size_t i = m->crews.count; i-- > 0;) {
        struct crew *c = m->crews.items[i];
        const struct image_resource *mirror = image_find_mirror(img, slice_from_text(c->name));
        if (c->running == 0) {
            vec_remove(&m->crews, i);
            crew_free(c);
        } else if (mirror == NULL ||
                   !slice_equals_text(mirror_setting(mirror, MIRROR_CLUSTER_ID), c->cluster_id)) {
            crew_end(c);
        } else {
            rest_cut(&c->topics.rest); /* a promotion may have begun */
        }
    }
    FOR_EACH (mirror, mirrors, m->stopped ? 0 : count)
        if (crew_find(m, mirror->name) == NULL)
            vec_push(&m->crews, crew_start(&m->parts, mirror));
    mutex_unlock(&m->lock);
}

bool moving_holds_group(struct moving *m, const struct image *img, struct slice group)
{
    int count = 0;
    const struct image_resource *mirrors = img != NULL ? image_mirrors(img, &count) : NULL;
    bool holds = false;
    if (count == 0 || group.size == 0 ||
        img->slots[image_slot_of(group)].node_id != m->parts.self->id)
        return false;
    mutex_lock(&m->lock);
    FOR_EACH (mirror, mirrors, count) {
        struct crew *c = crew_find(m, mirror->name);
        holds = c == NULL || crew_holds_group(c, mirror, group) || holds;
    }
    mutex_unlock(&m->lock);
    return holds;
}

/* --- Requests --- */

static void alter_run(struct request *req)
{
    struct errand *e = req->state;
    actions_run(e, req->in, &req->arena, req->out);
    errand_end(e);
}

static void describe_run(struct request *req)
{
    struct errand *e = req->state;
    status_run(e, req->in, &req->arena, req->out);
    errand_end(e);
}

static void desk_take(struct moving *m, struct desk *desk, struct request *req,
                      void (*run)(struct request *req)) ON(NET)
{
    mutex_lock(&m->lock);
    if (desk->thread == NULL)
        desk->thread = scans_start();
    mutex_unlock(&m->lock);
    req->state = &desk->errand;
    scans_reply(desk->thread, req, run);
}

void moving_alter(struct moving *m, struct request *req)
{
    desk_take(m, &m->changes, req, alter_run);
}

void moving_describe(struct moving *m, struct request *req)
{
    desk_take(m, &m->looks, req, describe_run);
}

static void topic_progress(struct moving *m, const struct image_topic *topic, struct arena *arena,
                           struct mirror_progress_response *out)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct mirror_progress p;
        if (topic->partitions[i].leader != m->parts.self->id ||
            !mirrors_progress(m->parts.mirrors, topic->id, i, &p))
            continue;
        out->partitions[out->partitions_count++] = (struct mirror_progress_partition){
            .topic_id = topic->id,
            .index = i,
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

void moving_progress(struct moving *m, const struct mirror_progress_request *in,
                     struct arena *arena, struct mirror_progress_response *out)
{
    struct image *img = quorum_image(m->parts.quorum);
    struct map topics = {0};
    int32_t count = 0;
    mirror_progress_response_init(out);
    mutex_lock(&m->lock);
    struct crew *c = crew_find(m, in->mirror);
    if (c != NULL)
        crew_report(c, arena, out);
    if (c != NULL && in->wants_offsets)
        rest_cut(&c->offsets.rest);
    mutex_unlock(&m->lock);
    FOR_EACH (id, in->topics, img != NULL ? in->topics_count : 0) {
        const struct image_topic *topic = image_find_topic_by_id(img, *id);
        if (topic != NULL && map_put(&topics, topic->name, (void *)topic) == NULL)
            count += topic->partitions_count;
    }
    out->partitions = mirror_progress_partition_array(arena, count);
    MAP_FOR_EACH (entry, &topics)
        topic_progress(m, entry->value, arena, out);
    map_deinit(&topics);
    image_unref(img);
}
