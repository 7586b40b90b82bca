/*
 * Finds out whether the topics that members subscribe to have changed, and assigns partitions to
 * all members.
 */
#include <stdlib.h>

#include "coord/groups/consumer/assignor.h"
#include "coord/groups/consumer/group_consumer_internal.h"
#include "proto/base/order.h"
#include "proto/base/search.h"

bool consumer_member_wants(const struct group_consumer *g, const struct consumer_member *m,
                           struct slice topic)
{
    return consumer_names_have(&m->topics, topic) ||
           consumer_names_have(consumer_regex_topics(g, m), topic);
}

constexpr int FIRST_EPOCH = 2; /* as in Kafka */

/* The cluster's topics that at least one member subscribes to. */
struct wanted {
    struct arena arena;
    const struct image *img;
    bool *marks;                       /* by position in img->topics */
    int32_t *numbers;                  /* by position in img->topics: position in `topics` */
    const struct image_topic **topics; /* sorted by id */
    int32_t count;
};

static int32_t topic_place(const struct image *img, struct slice name)
{
    int32_t at = SEARCH(i, img->topics_count, slice_compare(img->topics[i]->name, name) < 0);
    return at < img->topics_count && slice_equal(img->topics[at]->name, name) ? at : -1;
}

static void mark_names(struct wanted *w, const struct consumer_names *names)
{
    FOR_EACH (name, names->items, names->count) {
        int32_t place = topic_place(w->img, *name);
        if (place >= 0)
            w->marks[place] = true;
    }
}

static int compare_ids(const void *a, const void *b)
{
    const struct image_topic *x = *(const struct image_topic *const *)a;
    const struct image_topic *y = *(const struct image_topic *const *)b;
    return memcmp(x->id.bytes, y->id.bytes, sizeof(x->id.bytes));
}

static void wanted_find(struct wanted *w, const struct group_consumer *g, const struct image *img)
{
    size_t count = (size_t)img->topics_count + 1;
    *w = (struct wanted){.img = img};
    arena_init(&w->arena, 0);
    w->marks = arena_need(&w->arena, count * sizeof(*w->marks));
    CONSUMER_MEMBERS(m, g)
    {
        mark_names(w, &m->topics);
        mark_names(w, consumer_regex_topics(g, m));
    }
    for (int32_t i = 0; i < img->topics_count; i++)
        w->count += w->marks[i];
    w->topics = arena_need(&w->arena, ((size_t)w->count + 1) * sizeof(struct image_topic *));
    for (int32_t i = 0, n = 0; i < img->topics_count; i++)
        if (w->marks[i])
            w->topics[n++] = img->topics[i];
    if (w->count > 0)
        qsort(w->topics, (size_t)w->count, sizeof(struct image_topic *), compare_ids);
}

/* Maps positions in the image, which is sorted by name, to positions in w->topics. Only for topics
 * in w->topics. */
static void wanted_number(struct wanted *w)
{
    w->numbers = arena_need(&w->arena, ((size_t)w->img->topics_count + 1) * sizeof(*w->numbers));
    for (int32_t i = 0; i < w->count; i++)
        w->numbers[topic_place(w->img, w->topics[i]->name)] = i;
}

/* --- Has it changed? --- */

uint64_t consumer_hash(uint64_t hash, const void *data, size_t size)
{
    const uint8_t *bytes = data;
    for (size_t i = 0; i < size; i++)
        hash = (hash ^ bytes[i]) * 1099511628211u; /* FNV-1a */
    return hash;
}

static uint64_t hash_racks(uint64_t hash, const struct image *img, const struct image_topic *topic)
{
    FOR_EACH (p, topic->partitions, topic->partitions_count) {
        FOR_EACH (id, p->replicas, p->replicas_count) {
            const struct image_broker *b = image_find_broker(img, *id);
            struct slice rack = b != nullptr && !slice_is_null(b->rack) ? b->rack : SLICE("");
            hash = consumer_hash(hash, rack.data, rack.size);
            hash = consumer_hash(hash, ",", 1);
        }
        hash = consumer_hash(hash, ";", 1);
    }
    return hash;
}

static uint64_t topics_hash(const struct group_consumer *g, const struct image *img)
{
    struct wanted w;
    uint64_t hash = 14695981039346656037u;
    uint64_t rights = 0; /* a sum, because a static member may come back at another place */
    bool racks = false;
    CONSUMER_MEMBERS(m, g)
    {
        racks = racks || !slice_is_null(m->rack);
        rights += consumer_regex_hash(g, m);
    }
    if (rights != 0)
        hash = consumer_hash(hash, &rights, sizeof(rights));
    wanted_find(&w, g, img);
    for (int32_t i = 0; i < w.count; i++) {
        const struct image_topic *topic = w.topics[i];
        hash = consumer_hash(hash, topic->id.bytes, sizeof(topic->id.bytes));
        hash = consumer_hash(hash, &topic->partitions_count, sizeof(topic->partitions_count));
        if (racks)
            hash = hash_racks(hash, img, topic);
    }
    arena_deinit(&w.arena);
    return hash;
}

static void given_at(struct partition_set *set, int32_t epoch)
{
    FOR_EACH (p, set->items, (ptrdiff_t)set->count)
        p->epoch = epoch;
}

void consumer_epochs_renew(struct group_consumer *g)
{
    if (g->epoch < CONSUMER_EPOCH_MAX)
        return;
    CONSUMER_MEMBERS(m, g)
    {
        if (m->epoch > 0)
            m->epoch = m->previous_epoch = FIRST_EPOCH - (m->epoch < g->assignment_epoch);
        given_at(&m->assigned, FIRST_EPOCH - 1);
        given_at(&m->revoking, FIRST_EPOCH - 1);
        consumer_member_changed(g, m);
    }
    g->epoch = FIRST_EPOCH + (g->epoch > g->assignment_epoch);
    g->assignment_epoch = FIRST_EPOCH;
    g->unwritten = true;
}

void consumer_epoch_follow(struct group_consumer *g, bool bump, const struct consumer_event *event)
{
    if (!bump && event->img->index == g->seen_index)
        return;
    consumer_regexes_follow(g, event);
    uint64_t hash = topics_hash(g, event->img);
    g->seen_index = event->img->index;
    if (!bump && hash == g->topics_hash)
        return;
    g->epoch = MAX(g->epoch + 1, FIRST_EPOCH);
    g->topics_hash = hash;
    g->unwritten = true;
}

/* --- The assignment --- */

ORDER_BY_VALUE(compare_numbers, int32_t)

static void numbers_add(struct wanted *w, const struct consumer_names *names,
                        struct assignor_member *out)
{
    FOR_EACH (name, names->items, names->count) {
        int32_t place = topic_place(w->img, *name);
        if (place >= 0)
            out->topics[out->topics_count++] = w->numbers[place];
    }
}

static void member_prepare(struct wanted *w, const struct group_consumer *g,
                           const struct consumer_member *m, struct assignor_member *out)
{
    const struct consumer_names *matched = consumer_regex_topics(g, m);
    size_t names = (size_t)m->topics.count + (size_t)matched->count;
    int32_t count = 0;
    *out = (struct assignor_member){
        .id = m->id, .instance_id = m->instance_id, .rack = m->rack, .now = m->target};
    out->topics = arena_need(&w->arena, (names + 1) * sizeof(*out->topics));
    numbers_add(w, &m->topics, out);
    numbers_add(w, matched, out);
    qsort(out->topics, (size_t)out->topics_count, sizeof(*out->topics), compare_numbers);
    for (int32_t i = 0; i < out->topics_count; i++)
        if (i == 0 || out->topics[i] != out->topics[count - 1])
            out->topics[count++] = out->topics[i];
    out->topics_count = count;
}

/* There are two assignors. In a tie the default wins, so the members' ids do not matter. */
struct slice group_consumer_assignor(const struct group_consumer *g)
{
    struct slice other = SLICE_NULL;
    int32_t lead = 0; /* of the other one */
    CONSUMER_MEMBERS(m, g)
    {
        if (slice_is_null(m->assignor))
            continue;
        bool is_other = !slice_equal(m->assignor, g->config.assignor);
        other = is_other ? m->assignor : other;
        lead += is_other ? 1 : -1;
    }
    return lead > 0 ? other : g->config.assignor;
}

static bool has_targets(const struct group_consumer *g)
{
    CONSUMER_MEMBERS(m, g)
    if (m->target.count > 0)
        return true;
    return false;
}

/* The interval between assignments does not apply while no member has a target assignment, for
 * example after all members have left. */
void consumer_assign(struct group_consumer *g, const struct consumer_event *event)
{
    if (g->epoch <= g->assignment_epoch || (event->now_ms < g->assign_after_ms && has_targets(g)))
        return;
    struct wanted w;
    wanted_find(&w, g, event->img);
    wanted_number(&w);
    struct assignor_group group = {.img = event->img, .topics = w.topics, .topics_count = w.count};
    group.members = arena_need(&w.arena, ((size_t)g->members_count + 1) * sizeof(*group.members));
    CONSUMER_MEMBERS(m, g)
    member_prepare(&w, g, m, &group.members[group.members_count++]);
    assignor *assign = assignor_find(group_consumer_assignor(g));
    CHECK(assign != nullptr); /* names are checked when a member sends them */
    assign(&group);
    int32_t i = 0;
    CONSUMER_MEMBERS(m, g)
    {
        struct partition_set *target = &group.members[i++].out;
        if (!partition_set_equal(&m->target, target)) {
            partition_set_copy(&m->target, target);
            consumer_member_changed(g, m);
        }
        partition_set_deinit(target);
    }
    arena_deinit(&w.arena);
    g->assignment_epoch = g->epoch;
    g->assign_after_ms = event->now_ms + g->config.assignment_interval_ms;
    g->unwritten = true;
}
