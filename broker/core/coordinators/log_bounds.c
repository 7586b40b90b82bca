/* Sends ListOffsets to the leaders, also if this node is one, because only a leader's answer knows
 * whether its end is certain. */
#include "broker/core/coordinators/log_bounds.h"

#include <stdlib.h>

#include "broker/core/cluster/peers.h"
#include "proto/base/order.h"
#include "proto/messages.h"

constexpr int VERSION = 7;
constexpr int LATEST = -1;
constexpr int EARLIEST = -2;
constexpr int ANSWER_MS = 2000;
constexpr int QUESTION_MAX =
    500; /* partitions in one request, so that it does not hold up others */

struct wanted {
    int32_t leader;
    const struct image_topic *topic;
    struct log_bound *bound;
};

struct question {
    struct log_bounds *bounds;
    int count;
    int64_t *offsets[QUESTION_MAX]; /* in the order of the request */
};

const struct log_bound *log_bounds_get(struct log_bounds *b, struct uuid topic_id,
                                       int32_t partition)
{
    struct {
        struct uuid topic_id;
        int32_t partition;
    } key = {topic_id, partition};
    struct log_bound *bound = map_find(&b->all, MAP_KEY(key));
    if (bound == nullptr) {
        bound = mem_alloc(sizeof(*bound));
        *bound = (struct log_bound){topic_id, partition, -1, -1};
        map_put(&b->all, MAP_KEY(key), bound);
    }
    return bound;
}

static void answered(void *arg, int err, const void *response)
{
    struct question *q = arg;
    const struct list_offsets_response *r = response;
    for (int i = 0; err == 0 && i < MIN(r->topics_count, q->count); i++)
        FOR_EACH (p, r->topics[i].partitions, r->topics[i].partitions_count)
            *q->offsets[i] = p->error_code == ERR_NONE ? p->offset : -1;
    q->bounds->open--;
    free(q);
}

/* Each partition has an entry of its own among the topics. */
static void ask(struct log_bounds *b, struct client *client, const struct wanted *list, int count,
                int64_t timestamp) ON(NET)
{
    struct arena arena;
    arena_init(&arena, 0);
    struct question *q = mem_zalloc(sizeof(*q));
    struct list_offsets_request in = {.replica_id = -1, .topics_count = count};
    in.topics = list_offsets_topic_array(&arena, count);
    struct list_offsets_partition *partitions = list_offsets_partition_array(&arena, count);
    for (int i = 0; i < count; i++) {
        struct log_bound *bound = list[i].bound;
        partitions[i].partition_index = bound->partition;
        partitions[i].current_leader_epoch =
            list[i].topic->partitions[bound->partition].leader_epoch;
        partitions[i].timestamp = timestamp;
        in.topics[i] = (struct list_offsets_topic){list[i].topic->name, &partitions[i], 1};
        q->offsets[i] = timestamp == LATEST ? &bound->end_offset : &bound->start_offset;
    }
    q->bounds = b;
    q->count = count;
    b->open++;
    client_send(client, API_LIST_OFFSETS, VERSION, &in, ANSWER_MS, answered, q);
    arena_deinit(&arena);
}

ORDER_BY(by_leader, struct wanted, leader)

void log_bounds_ask(struct log_bounds *b, const struct services *parts)
{
    struct image *img = quorum_image(parts->quorum);
    VEC(struct wanted) list = {0};
    MAP_FOR_EACH (entry, &b->all) {
        struct log_bound *bound = entry->value;
        const struct image_topic *topic = image_find_topic_by_id(img, bound->topic_id);
        const struct image_partition *p = image_find_partition(topic, bound->partition);
        if (p != nullptr && p->leader >= 0)
            vec_push(&list, ((struct wanted){p->leader, topic, bound}));
    }
    vec_sort(&list, by_leader);
    for (size_t i = 0; i < list.count;) {
        const struct wanted *first = &list.items[i];
        int count = 0;
        for (; i < list.count && list.items[i].leader == first->leader && count < QUESTION_MAX; i++)
            count++;
        struct client *client =
            peers_client(parts->peers, parts->thread, image_find_broker(img, first->leader));
        if (client == nullptr)
            continue;
        ask(b, client, first, count, EARLIEST);
        ask(b, client, first, count, LATEST);
    }
    vec_deinit(&list);
    image_unref(img);
}

void log_bounds_deinit(struct log_bounds *b)
{
    MAP_FOR_EACH (entry, &b->all)
        free(entry->value);
    map_deinit(&b->all);
    *b = (struct log_bounds){0};
}
