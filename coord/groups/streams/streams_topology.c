/*
 * Reads a topology and checks its structure. Its durable form is a StreamsGroupHeartbeat request of
 * version 0 that has nothing but the topology.
 */
#include "coord/groups/streams/streams_topology.h"

#include <stdlib.h>

#include "proto/base/order.h"
#include "proto/base/search.h"

static int compare_ids(struct slice a, struct slice b)
{
    return a.size != b.size ? (a.size < b.size ? -1 : 1) : slice_compare(a, b);
}

static int compare_told(const void *a, const void *b)
{
    return compare_ids(((const struct streams_group_heartbeat_subtopology *)a)->subtopology_id,
                       ((const struct streams_group_heartbeat_subtopology *)b)->subtopology_id);
}

int32_t streams_subtopology_find(const struct streams_topology *t, struct slice id)
{
    int32_t count = t->subtopologies_count;
    int32_t at = SEARCH(i, count, compare_ids(t->subtopologies[i].told->subtopology_id, id) < 0);
    return at < count && compare_ids(t->subtopologies[at].told->subtopology_id, id) == 0 ? at : -1;
}

int32_t streams_topology_reader(const struct streams_topology *t, struct slice topic)
{
    const struct streams_topic *known = map_find(&t->by_name, topic);
    return known != nullptr ? known->reader : -1;
}

void streams_topology_free(struct streams_topology *t)
{
    if (t == nullptr)
        return;
    map_deinit(&t->by_name);
    buffer_deinit(&t->detail);
    arena_deinit(&t->arena);
    free(t);
}

static struct streams_topic *topic_get(struct streams_topology *t, struct slice name)
{
    struct streams_topic *topic = map_find(&t->by_name, name);
    if (topic == nullptr) {
        topic = &t->topics[t->topics_count++];
        *topic = (struct streams_topic){.name = name, .reader = -1};
        map_put(&t->by_name, name, topic);
    }
    return topic;
}

static void subtopology_link(struct streams_topology *t, int32_t position)
{
    struct streams_subtopology *sub = &t->subtopologies[position];
    const struct streams_group_heartbeat_subtopology *told = sub->told;
    size_t count = (size_t)told->source_topics_count + told->repartition_source_topics_count;
    sub->inputs = arena_need(&t->arena, (count + 1) * sizeof(struct streams_topic *));
    FOR_EACH (name, told->source_topics, told->source_topics_count) {
        struct streams_topic *topic = sub->inputs[sub->inputs_count++] = topic_get(t, *name);
        topic->is_source = true;
        topic->reader = position;
    }
    FOR_EACH (info, told->repartition_source_topics, told->repartition_source_topics_count) {
        struct streams_topic *topic = sub->inputs[sub->inputs_count++] = topic_get(t, info->name);
        topic->is_repartition = true;
        topic->reader = position;
        topic->internal = info;
    }
    FOR_EACH (name, told->repartition_sink_topics, told->repartition_sink_topics_count)
        topic_get(t, *name);
    FOR_EACH (info, told->state_changelog_topics, told->state_changelog_topics_count) {
        struct streams_topic *topic = topic_get(t, info->name);
        if (!topic->is_repartition)
            topic->internal = info;
    }
}

static bool positions_fit(const int16_t *positions, int32_t count, int32_t end)
{
    FOR_EACH (position, positions, count)
        if (*position < 0 || *position >= end)
            return false;
    return true;
}

/* Returns the rest of a sentence about the subtopology, or NULL. */
static const char *subtopology_check(const struct streams_group_heartbeat_subtopology *sub)
{
    if (sub->source_topics_count + sub->repartition_source_topics_count == 0)
        return "does not contain any source topics";
    FOR_EACH (info, sub->repartition_source_topics, sub->repartition_source_topics_count)
        if (info->partitions < 0)
            return "has a repartition topic with a negative number of partitions";
    FOR_EACH (group, sub->copartition_groups, sub->copartition_groups_count)
        if (!positions_fit(group->source_topics, group->source_topics_count,
                           sub->source_topics_count) ||
            !positions_fit(group->repartition_source_topics, group->repartition_source_topics_count,
                           sub->repartition_source_topics_count))
            return "has a copartition group with a topic that it does not read";
    return nullptr;
}

static bool build(struct streams_topology *t, const struct streams_group_heartbeat_topology *told,
                  struct buffer *reason)
{
    size_t names = 1;
    FOR_EACH (sub, told->subtopologies, told->subtopologies_count)
        names += (size_t)sub->source_topics_count + sub->repartition_source_topics_count +
                 sub->repartition_sink_topics_count + sub->state_changelog_topics_count;
    t->topics = arena_need(&t->arena, names * sizeof(*t->topics));
    t->epoch = told->epoch;
    t->subtopologies =
        arena_need(&t->arena, ((size_t)told->subtopologies_count + 1) * sizeof(*t->subtopologies));
    FOR_EACH (sub, told->subtopologies, told->subtopologies_count) {
        bool twice = sub != told->subtopologies && compare_told(sub - 1, sub) >= 0;
        const char *wrong = twice ? "is named twice" : subtopology_check(sub);
        if (wrong != nullptr) {
            buffer_printf(reason, "Subtopology " SLICE_FMT " %s.", SLICE_ARG(sub->subtopology_id),
                          wrong);
            return false;
        }
        t->subtopologies[t->subtopologies_count].told = sub;
        subtopology_link(t, t->subtopologies_count++);
    }
    const char *wrong =
        t->epoch < 0 ? "Topology epoch must be non-negative." : streams_layout_check(t);
    if (wrong != nullptr)
        buffer_printf(reason, "%s", wrong);
    return wrong == nullptr;
}

static struct streams_topology *decode(struct slice bytes, struct buffer *reason)
{
    struct streams_topology *t = mem_zalloc(sizeof(*t));
    struct streams_group_heartbeat_request request;
    struct wire_reader r;
    arena_init(&t->arena, 0);
    t->bytes = arena_copy(&t->arena, bytes);
    t->seen_index = -1;
    wire_reader_init(&r, t->bytes, &t->arena);
    if (streams_group_heartbeat_request_decode(&r, 0, &request) == 0 &&
        request.topology != nullptr && build(t, request.topology, reason))
        return t;
    streams_topology_free(t);
    return nullptr;
}

struct streams_topology *streams_topology_decode(struct slice bytes)
{
    struct buffer reason = {0};
    struct streams_topology *t = decode(bytes, &reason);
    buffer_deinit(&reason);
    return t;
}

static void encode_sorted(const struct streams_group_heartbeat_topology *told, struct buffer *out)
{
    struct streams_group_heartbeat_topology sorted = *told;
    struct streams_group_heartbeat_request request;
    struct wire_writer w;
    size_t size = (size_t)told->subtopologies_count * sizeof(*told->subtopologies);
    sorted.subtopologies = mem_zalloc(size + 1);
    if (size > 0)
        memcpy(sorted.subtopologies, told->subtopologies, size);
    qsort(sorted.subtopologies, (size_t)told->subtopologies_count, sizeof(*told->subtopologies),
          compare_told);
    streams_group_heartbeat_request_init(&request);
    request.topology = &sorted;
    wire_writer_init(&w, out);
    streams_group_heartbeat_request_encode(&w, 0, &request);
    wire_writer_deinit(&w);
    free(sorted.subtopologies);
}

struct streams_topology *streams_topology_new(const struct streams_group_heartbeat_topology *told,
                                              struct buffer *reason)
{
    struct streams_topology *t = nullptr;
    struct buffer bytes = {0};
    if (told->subtopologies_count <= STREAMS_SUBTOPOLOGIES_MAX)
        encode_sorted(told, &bytes);
    if (bytes.size > 0 && bytes.size <= STREAMS_TOPOLOGY_BYTES_MAX)
        t = decode(buffer_slice(&bytes), reason);
    else
        buffer_printf(reason, "A topology may have at most %d subtopologies and %d bytes.",
                      STREAMS_SUBTOPOLOGIES_MAX, STREAMS_TOPOLOGY_BYTES_MAX);
    buffer_deinit(&bytes);
    return t;
}

/* --- Comparing --- */

ORDER_BY_VALUE(compare_positions, int16_t)

static struct slice positions_bytes(const int16_t *positions, int32_t count)
{
    return count > 0 ? slice_of(positions, (size_t)count * sizeof(*positions)) : SLICE("");
}

static int compare_joins(const void *a, const void *b)
{
    const struct streams_group_heartbeat_copartition_group *x = a, *y = b;
    int order = slice_compare(positions_bytes(x->source_topics, x->source_topics_count),
                              positions_bytes(y->source_topics, y->source_topics_count));
    if (order != 0)
        return order;
    return slice_compare(
        positions_bytes(x->repartition_source_topics, x->repartition_source_topics_count),
        positions_bytes(y->repartition_source_topics, y->repartition_source_topics_count));
}

static void positions_sort(int16_t *positions, int32_t count)
{
    if (count > 1)
        qsort(positions, (size_t)count, sizeof(*positions), compare_positions);
}

static void encode_joins_sorted(const struct streams_topology *t, struct buffer *out)
{
    struct streams_group_heartbeat_request copy;
    struct arena arena;
    struct wire_reader r;
    arena_init(&arena, 0);
    wire_reader_init(&r, t->bytes, &arena);
    CHECK(streams_group_heartbeat_request_decode(&r, 0, &copy) == 0); /* decode() has read them */
    FOR_EACH (sub, copy.topology->subtopologies, copy.topology->subtopologies_count) {
        FOR_EACH (join, sub->copartition_groups, sub->copartition_groups_count) {
            positions_sort(join->source_topics, join->source_topics_count);
            positions_sort(join->repartition_source_topics, join->repartition_source_topics_count);
        }
        if (sub->copartition_groups_count > 1)
            qsort(sub->copartition_groups, (size_t)sub->copartition_groups_count,
                  sizeof(*sub->copartition_groups), compare_joins);
    }
    encode_sorted(copy.topology, out);
    arena_deinit(&arena);
}

bool streams_topology_equal(const struct streams_topology *a, const struct streams_topology *b)
{
    struct buffer x = {0}, y = {0};
    encode_joins_sorted(a, &x);
    encode_joins_sorted(b, &y);
    bool equal = slice_equal(buffer_slice(&x), buffer_slice(&y));
    buffer_deinit(&x);
    buffer_deinit(&y);
    return equal;
}
