/*
 * Derives the partition counts of internal topics, and from them the tasks. The steps and their
 * order are Apache Kafka's, so that an application finds the same topics on both:
 *
 * 1. A repartition topic is as wide as the widest input of the first subtopology that writes it,
 *    unless the application has set its count.
 * 2. Topics that are joined must be equally wide. Repartition topics follow the others.
 * 3. A changelog has one partition for each task.
 */
#include <stdlib.h>

#include "coord/groups/consumer/group_consumer_internal.h"
#include "coord/groups/streams/streams_topology.h"

constexpr int NAMED_MAX = 3;   /* missing internal topics in a status */
constexpr int LISTED_MAX = 50; /* other topics in a status */

struct topics {
    struct streams_topic **items;
    size_t count, capacity;
};

static bool is_fixed(const struct streams_topic *topic)
{
    return topic->is_repartition && topic->internal->partitions > 0;
}

/* A source topic may also serve as the changelog of a table. */
static bool is_internal(const struct streams_topic *topic)
{
    return topic->internal != nullptr && !topic->is_source;
}

static int32_t width(const struct streams_topic *topic)
{
    return topic->existing > 0 ? topic->existing : topic->needed;
}

static int32_t widest_input(const struct streams_subtopology *sub)
{
    int32_t widest = 0;
    FOR_EACH (input, sub->inputs, sub->inputs_count)
        widest = MAX(widest, (*input)->is_source ? (*input)->existing : (*input)->needed);
    return widest;
}

/* --- Sentences --- */

static int compare_names(const void *a, const void *b)
{
    return slice_compare((*(struct streams_topic *const *)a)->name,
                         (*(struct streams_topic *const *)b)->name);
}

static void say_topics(struct buffer *out, struct topics *list, size_t count_max, bool widths)
{
    qsort(list->items, list->count, sizeof(struct streams_topic *), compare_names);
    for (size_t i = 0; i < MIN(list->count, count_max); i++) {
        buffer_printf(out, "%s" SLICE_FMT, i > 0 ? ", " : "", SLICE_ARG(list->items[i]->name));
        if (widths)
            buffer_printf(out, "=%d", width(list->items[i]));
    }
    if (list->count > count_max)
        buffer_printf(out, " and %zu additional topics", list->count - count_max);
}

/* --- Repartition topics --- */

/* Returns false if some sinks have no count, because they are only fed by each other. */
static bool repartition(struct streams_topology *t)
{
    bool *done = mem_zalloc((size_t)t->subtopologies_count + 1);
    bool open = true, progress = true;
    FOR_EACH (topic, t->topics, t->topics_count)
        topic->needed = is_fixed(topic) ? topic->internal->partitions : 0;
    while (open && progress) {
        open = progress = false;
        for (int32_t i = 0; i < t->subtopologies_count; i++) {
            const struct streams_group_heartbeat_subtopology *told = t->subtopologies[i].told;
            if (done[i])
                continue;
            int32_t widest = widest_input(&t->subtopologies[i]);
            done[i] = true;
            FOR_EACH (name, told->repartition_sink_topics, told->repartition_sink_topics_count) {
                struct streams_topic *sink = map_find(&t->by_name, *name);
                if (sink->needed == 0 && widest == 0) {
                    done[i] = false;
                    break;
                }
                sink->needed = sink->needed > 0 ? sink->needed : widest;
            }
            open = open || !done[i];
            progress = progress || done[i];
        }
    }
    free(done);
    return !open;
}

const char *streams_layout_check(struct streams_topology *t)
{
    FOR_EACH (topic, t->topics, t->topics_count)
        topic->existing = topic->is_source;
    if (!repartition(t))
        return "Failed to compute number of partitions for all repartition topics. There may be "
               "loops in the topology that cannot be resolved.";
    FOR_EACH (topic, t->topics, t->topics_count)
        if (topic->is_repartition && topic->needed == 0)
            return "Failed to compute number of partitions for all repartition topics, because a "
                   "repartition source topic is never used as a sink topic.";
    return nullptr;
}

/* --- Joined topics --- */

static bool same_width(struct streams_topology *t, struct topics *list)
{
    bool same = true;
    FOR_EACH (topic, list->items, list->count)
        same = same && width(*topic) == width(list->items[0]);
    if (!same) {
        buffer_printf(&t->detail, "Following topics do not have the same number of partitions: [{");
        say_topics(&t->detail, list, LISTED_MAX, true);
        buffer_printf(&t->detail, "}]");
    }
    return same;
}

/* Source topics decide the width. Without them, repartition topics with a fixed count do. Without
 * these, the widest one does. Returns 0 if those that decide differ. */
static int32_t joined_width(struct streams_topology *t, const struct streams_subtopology *sub,
                            const struct streams_group_heartbeat_copartition_group *group)
{
    struct streams_topic **repartitioned = sub->inputs + sub->told->source_topics_count;
    struct topics deciding = {0};
    int32_t widest = 1;
    FOR_EACH (i, group->source_topics, group->source_topics_count)
        vec_push(&deciding, sub->inputs[*i]);
    FOR_EACH (i, group->repartition_source_topics, group->repartition_source_topics_count) {
        widest = MAX(widest, width(repartitioned[*i]));
        if (group->source_topics_count == 0 && is_fixed(repartitioned[*i]))
            vec_push(&deciding, repartitioned[*i]);
    }
    if (deciding.count > 0)
        widest = same_width(t, &deciding) ? width(deciding.items[0]) : 0;
    vec_deinit(&deciding);
    return widest;
}

static bool copartition(struct streams_topology *t, const struct streams_subtopology *sub,
                        const struct streams_group_heartbeat_copartition_group *group)
{
    int32_t joined = joined_width(t, sub, group);
    if (joined == 0)
        return false;
    FOR_EACH (i, group->repartition_source_topics, group->repartition_source_topics_count) {
        struct streams_topic *topic = sub->inputs[sub->told->source_topics_count + *i];
        if (!is_fixed(topic)) {
            topic->needed = joined;
        } else if (width(topic) != joined) {
            buffer_printf(&t->detail,
                          "Number of partitions [%d] of repartition topic [" SLICE_FMT "] doesn't "
                          "match number of partitions [%d] of the source topic.",
                          width(topic), SLICE_ARG(topic->name), joined);
            return false;
        }
    }
    return true;
}

/* --- The whole --- */

static bool sources_exist(struct streams_topology *t)
{
    struct topics missing = {0};
    FOR_EACH (topic, t->topics, t->topics_count)
        if (topic->is_source && topic->existing == 0)
            vec_push(&missing, topic);
    bool exist = missing.count == 0;
    if (!exist) {
        buffer_printf(&t->detail, "Source topics ");
        say_topics(&t->detail, &missing, LISTED_MAX, false);
        buffer_printf(&t->detail, " are missing.");
    }
    vec_deinit(&missing);
    return exist;
}

static bool counts_derive(struct streams_topology *t)
{
    int64_t partitions = 0;
    CHECK(repartition(t)); /* streams_layout_check() has passed */
    FOR_EACH (sub, t->subtopologies, t->subtopologies_count)
        FOR_EACH (group, sub->told->copartition_groups, sub->told->copartition_groups_count)
            if (!copartition(t, sub, group))
                return false;
    FOR_EACH (sub, t->subtopologies, t->subtopologies_count) {
        int32_t widest = widest_input(sub);
        FOR_EACH (input, sub->inputs, sub->inputs_count)
            partitions += MAX((*input)->existing, (*input)->needed);
        FOR_EACH (info, sub->told->state_changelog_topics,
                  sub->told->state_changelog_topics_count) {
            struct streams_topic *changelog = map_find(&t->by_name, info->name);
            if (!changelog->is_repartition)
                changelog->needed = widest;
        }
    }
    if (partitions > STREAMS_PARTITIONS_MAX)
        buffer_printf(&t->detail, "The topology reads %lld partitions. At most %d are allowed.",
                      (long long)partitions, STREAMS_PARTITIONS_MAX);
    return partitions <= STREAMS_PARTITIONS_MAX;
}

static bool counts_match(struct streams_topology *t)
{
    FOR_EACH (topic, t->topics, t->topics_count) {
        if (!is_internal(topic) || topic->existing == 0 || topic->existing == topic->needed)
            continue;
        buffer_printf(&t->detail,
                      "Existing topic " SLICE_FMT
                      " has different number of partitions: expected %d, found %d",
                      SLICE_ARG(topic->name), topic->needed, topic->existing);
        return false;
    }
    return true;
}

static bool internal_topics_exist(struct streams_topology *t)
{
    struct topics missing = {0};
    FOR_EACH (topic, t->topics, t->topics_count)
        if (is_internal(topic) && topic->existing == 0)
            vec_push(&missing, topic);
    bool exist = missing.count == 0;
    if (!exist) {
        buffer_printf(&t->detail, "Internal topics are missing: ");
        say_topics(&t->detail, &missing, NAMED_MAX, false);
    }
    vec_deinit(&missing);
    return exist;
}

static void lay_out(struct streams_topology *t)
{
    buffer_clear(&t->detail);
    if (!sources_exist(t))
        t->status = STREAMS_MISSING_SOURCE_TOPICS;
    else if (!counts_derive(t) || !counts_match(t))
        t->status = STREAMS_WRONGLY_PARTITIONED;
    else
        t->status = internal_topics_exist(t) ? STREAMS_READY : STREAMS_MISSING_INTERNAL_TOPICS;
    t->laid_out = t->status == STREAMS_READY || t->status == STREAMS_MISSING_INTERNAL_TOPICS;
    FOR_EACH (sub, t->subtopologies, t->subtopologies_count)
        sub->tasks_count = t->laid_out ? widest_input(sub) : 0;
}

void streams_topology_follow(struct streams_topology *t, const struct image *img)
{
    if (t->seen_index == img->index)
        return;
    uint64_t hash = 14695981039346656037u;
    FOR_EACH (topic, t->topics, t->topics_count) {
        const struct image_topic *found = image_find_topic(img, topic->name);
        topic->existing = found != nullptr ? found->partitions_count : 0;
        hash = consumer_hash(hash, &topic->existing, sizeof(topic->existing));
        if (found != nullptr)
            hash = consumer_hash(hash, found->id.bytes, sizeof(found->id.bytes));
    }
    if (t->seen_index < 0 || hash != t->hash)
        lay_out(t);
    t->seen_index = img->index;
    t->hash = hash;
}
