/* Turns images into mirrors, topics and copies, and tells how far these are. */
#include "broker/features/mirror/records/mirrors_internal.h"

#include <stdio.h>
#include <stdlib.h>

#include "coord/image/image_diff.h"
#include "proto/base/clock.h"
#include "replication/log/log_txn.h"

struct news {
    struct mirrors *ms;
    struct image *img;
};

/* --- Topics --- */

static void topic_free(struct mirrors *ms, struct copied_topic *t) ON(NET)
{
    if (t == nullptr)
        return;
    FOR_EACH (c, t->copies.items, t->copies.count)
        copy_free(*c);
    map_remove(&ms->topics, MAP_KEY(t->id));
    map_remove(&t->mirror->topics_by_name, slice_from_text(t->name));
    map_remove(&t->mirror->topics_by_source_id, MAP_KEY(t->source_id));
    vec_deinit(&t->copies);
    free(t->name);
    free(t);
}

static struct copied_topic *topic_new(struct mirror *m, const struct image_topic *topic)
{
    struct copied_topic *t = mem_zalloc(sizeof(*t));
    t->mirror = m;
    t->id = topic->id;
    t->source_id = topic->mirror->source_id;
    t->name = slice_to_text(topic->name);
    m->by_name = m->by_name || uuid_is_zero(t->source_id);
    map_put(&m->all->topics, MAP_KEY(t->id), t);
    map_put(&m->topics_by_name, topic->name, t);
    map_put(&m->topics_by_source_id, MAP_KEY(t->source_id), t);
    return t;
}

static struct mirror *mirror_find(const struct mirrors *ms, struct slice name)
{
    FOR_EACH (m, ms->list.items, ms->list.count)
        if (slice_equals_text(name, (*m)->name))
            return *m;
    return nullptr;
}

static bool leads_any(const struct mirrors *ms, const struct image_topic *topic)
{
    FOR_EACH (p, topic->partitions, topic->partitions_count)
        if (p->leader == ms->parts.self->id)
            return true;
    return false;
}

static void promoted_note(struct mirrors *ms, const struct image_topic *before,
                          const struct image_topic *topic) ON(NET)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct mirror_partition p = topic_mirror_partition(topic, i);
        if (topic->partitions[i].leader != ms->parts.self->id || p.own_epoch == 0 ||
            (p.end_offset >= 0 && !topic_is_mirrored(before)))
            continue;
        vec_push(&ms->promoted, ((struct fetcher_key){topic->id, i, 0}));
        mirrors_tick_soon(ms);
    }
}

static void topic_apply(struct mirrors *ms, const struct image_topic *before,
                        const struct image_topic *topic) ON(NET)
{
    struct copied_topic *t =
        map_find(&ms->topics, MAP_KEY((topic != nullptr ? topic : before)->id));
    enum mirror_state state = topic_mirror_state(topic);
    struct mirror *m = topic_is_mirrored(topic) && leads_any(ms, topic)
                           ? mirror_find(ms, topic->mirror->name)
                           : nullptr;
    if (t != nullptr && (t->mirror != m || !uuid_equal(t->source_id, topic->mirror->source_id))) {
        topic_free(ms, t);
        t = nullptr;
    }
    if (state == MIRROR_PROMOTED)
        promoted_note(ms, before, topic);
    if (m == nullptr)
        return;
    t = t != nullptr ? t : topic_new(m, topic);
    t->runs = !m->paused && (state == MIRROR_FOLLOWING || state == MIRROR_CLOSING);
    t->doubted_ms = t->runs ? t->doubted_ms : 0;
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if ((size_t)i == t->copies.count)
            vec_push(&t->copies, nullptr);
        struct copy **c = &t->copies.items[i];
        if (topic->partitions[i].leader != ms->parts.self->id) {
            copy_free(*c);
            *c = nullptr;
            continue;
        }
        *c = *c != nullptr ? *c : copy_new(t, i);
        (*c)->leader = t->runs ? (*c)->leader : -1;
        if (t->runs && (*c)->leader < 0)
            leaders_ask_now(m);
        copy_place(*c);
    }
}

/* --- Mirrors --- */

static void mirror_free(struct mirror *m) ON(NET)
{
    struct source *source = m->source;
    struct map_entry *first;
    m->source = nullptr;
    source_free(source);
    while ((first = map_next(&m->topics_by_name, nullptr)) != nullptr)
        topic_free(m->all, first->value);
    FOR_EACH (l, m->sessions.items, m->sessions.count)
        session_free(*l);
    vec_deinit(&m->sessions);
    map_deinit(&m->topics_by_name);
    map_deinit(&m->topics_by_source_id);
    event_free(m->ask_timer);
    arena_deinit(&m->ask_arena);
    free(m->name);
    free(m->addresses);
    free(m->cluster_id);
    free(m->generation);
    free(m);
}

static struct slice setting_of(const struct image_resource *r, const char *key)
{
    struct slice value = mirror_setting(r, key);
    return slice_is_null(value) ? SLICE("") : value;
}

static struct mirror *mirror_new(struct mirrors *ms, const struct image_resource *r) ON(NET)
{
    struct source_options options = {ms->parts.config,
                                     ms->parts.net,
                                     r->name,
                                     setting_of(r, MIRROR_SOURCE),
                                     setting_of(r, MIRROR_CLUSTER_ID),
                                     setting_of(r, MIRROR_GENERATION)};
    struct mirror *m = mem_zalloc(sizeof(*m));
    m->all = ms;
    m->name = slice_to_text(r->name);
    m->addresses = slice_to_text(options.addresses);
    m->cluster_id = slice_to_text(options.cluster_id);
    m->generation = slice_to_text(options.generation);
    m->source = source_new(ms->thread, &options);
    leaders_start(m);
    vec_push(&ms->list, m);
    return m;
}

static bool has_same_source(const struct mirror *m, const struct image_resource *r)
{
    return r != nullptr && slice_equals_text(setting_of(r, MIRROR_SOURCE), m->addresses) &&
           slice_equals_text(setting_of(r, MIRROR_GENERATION), m->generation) &&
           slice_equals_text(setting_of(r, MIRROR_CLUSTER_ID), m->cluster_id);
}

/* Returns whether all topics have to be looked at. */
static bool mirrors_sort_out(struct mirrors *ms, const struct image *img) ON(NET)
{
    int count;
    bool changed = false;
    const struct image_resource *all = image_mirrors(img, &count);
    for (size_t i = ms->list.count; i > 0; i--) {
        struct mirror *m = ms->list.items[i - 1];
        if (has_same_source(m, image_find_mirror(img, slice_from_text(m->name))))
            continue;
        mirror_free(m);
        vec_remove(&ms->list, i - 1);
    }
    FOR_EACH (r, all, count) {
        struct mirror *m = mirror_find(ms, r->name);
        bool paused = slice_equals_text(setting_of(r, MIRROR_IS_PAUSED), "true");
        char *rate = slice_to_text(setting_of(r, MIRROR_RATE));
        int64_t bytes_per_second = MAX(strtoll(rate, nullptr, 10), 0LL);
        free(rate);
        changed = changed || m == nullptr || m->paused != paused;
        m = m != nullptr ? m : mirror_new(ms, r);
        m->paused = paused;
        if (m->bytes_per_second == bytes_per_second)
            continue;
        m->bytes_per_second = bytes_per_second;
        m->paid_us = 0;
        FOR_EACH (l, m->sessions.items, m->sessions.count)
            session_wake(*l);
    }
    return changed;
}

static void on_tick(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    thread_assert(&NET);
    mirrors_tick(arg);
}

static void news_run(void *arg)
{
    thread_assert(&NET);
    struct news news = *(struct news *)arg;
    struct mirrors *ms = news.ms;
    free(arg);
    if (ms->stopped) {
        image_unref(news.img);
        return;
    }
    if (ms->tick == nullptr)
        ms->tick = evtimer_new(ms->thread->base, on_tick, ms);
    CHECK(ms->tick != nullptr);
    struct image *before = ms->img;
    ms->img = news.img;
    bool all = mirrors_sort_out(ms, ms->img);
    struct image_diff diff = image_diff_begin(before, ms->img, all);
    while (image_diff_next(&diff))
        topic_apply(ms, diff.before, diff.after);
    image_unref(before);
    if (ms->list.count > 0)
        return;
    image_unref(ms->img); /* no further image comes */
    ms->img = nullptr;
}

void mirrors_apply(struct mirrors *ms, const struct image *img)
{
    int count;
    bool posted = ms->posts;
    ms->posts = image_mirrors(img, &count) != nullptr;
    if (!posted && !ms->posts)
        return;
    struct news *news = mem_alloc(sizeof(*news));
    *news = (struct news){ms, image_ref((struct image *)img)};
    net_call(ms->thread, news_run, news);
}

struct mirrors *mirrors_start(const struct services *parts)
{
    struct mirrors *ms = mem_zalloc(sizeof(*ms));
    ms->parts = *parts;
    ms->thread = net_data_thread(parts->net, 1); /* the first one has the coordinators */
    list_init(&ms->resting);
    list_init(&ms->watched);
    mutex_init(&ms->lock);
    return ms;
}

static void stop_run(void *arg)
{
    thread_assert(&NET);
    struct mirrors *ms = arg;
    ms->stopped = true;
    FOR_EACH (m, ms->list.items, ms->list.count)
        mirror_free(*m);
    vec_deinit(&ms->list);
    if (ms->tick != nullptr)
        event_free(ms->tick);
    image_unref(ms->img);
}

void mirrors_stop(struct mirrors *ms)
{
    net_call_wait(ms->thread, stop_run, ms);
}

void mirrors_free(struct mirrors *ms)
{
    map_deinit(&ms->topics);
    map_deinit(&ms->copies);
    vec_deinit(&ms->promoted);
    vec_deinit(&ms->notes);
    mutex_deinit(&ms->lock);
    free(ms);
}

/* --- Progress --- */

static void producer_see(void *arg, const struct log_producer *p)
{
    struct mirror_progress *out = arg;
    out->coordinator_epoch = MAX(out->coordinator_epoch, p->coordinator_epoch);
}

static enum error_code log_see(void *arg, struct partition *p, struct partition_effects *fx)
{
    struct mirror_progress *out = arg;
    struct log *log = partition_log(p);
    (void)fx;
    out->leader_epoch = partition_leader_epoch(p);
    out->high_watermark = partition_mirror_committed(p);
    out->stable_offset = log_last_stable_offset(log, out->high_watermark);
    out->end_offset = log_end_offset(log);
    out->last_epoch = log_epoch_at(log, out->end_offset - 1);
    log_each_producer(log, producer_see, out);
    return partition_check_leader(p, -1);
}

static void copy_see(const struct copy *c, struct mirror_progress *out)
{
    const char *why = c->why != nullptr       ? c->why
                      : c->session != nullptr ? c->session->why
                                              : c->topic->mirror->why;
    int64_t now_ms = clock_monotonic_ms();
    int64_t heard_ms = copy_heard_ms(c);
    snprintf(out->why, sizeof(out->why), "%s", why);
    out->lag_ms = now_ms - c->began_ms;
    if (heard_ms == NOT_HEARD)
        return;
    out->source_end_offset = c->source_end_offset;
    out->silent_ms = now_ms - heard_ms;
    if (out->high_watermark >= 0)
        out->lag_records = MAX(c->source_end_offset - out->high_watermark, (int64_t)0);
    if (out->lag_records != 0 && c->behind_ms != 0)
        out->lag_ms = now_ms - c->behind_ms;
    else
        out->lag_ms = out->silent_ms >= SILENT_MS ? out->silent_ms : 0;
}

bool mirrors_progress(struct mirrors *ms, struct uuid topic_id, int32_t partition,
                      struct mirror_progress *out)
{
    struct fetcher_key key = {topic_id, partition, 0};
    *out = (struct mirror_progress){
        .coordinator_epoch = -1, .source_end_offset = -1, .silent_ms = -1, .lag_records = -1};
    if (copy_step(ms, &key, false, log_see, out) != ERR_NONE)
        return false;
    mutex_lock(&ms->lock);
    const struct copy *c = map_find(&ms->copies, MAP_KEY(key));
    if (c != nullptr)
        copy_see(c, out);
    mutex_unlock(&ms->lock);
    return true;
}
