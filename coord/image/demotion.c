/* Which replicas are demoted, and what follows from it. */
#include "coord/image/demotion.h"

#include <stdlib.h>

#include "coord/image/image_internal.h"
#include "coord/image/level.h"
#include "coord/image/topic_config.h"
#include "proto/wire.h"

/* An item of the list of partitions. Items are compared as bytes. */
struct listed {
    struct uuid topic_id;
    uint8_t index[4];
};

static struct listed listed_of(struct uuid topic_id, int32_t index)
{
    struct listed item = {.topic_id = topic_id};
    wire_store(item.index, (uint64_t)index, sizeof(item.index));
    return item;
}

static int listed_compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct listed));
}

void demotion_partitions_add(struct buffer *list, struct uuid topic_id, int32_t index)
{
    struct listed item = listed_of(topic_id, index);
    buffer_append(list, &item, sizeof(item));
}

void demotion_partitions_sort(struct buffer *list)
{
    size_t size = sizeof(struct listed);
    if (list->size > 0)
        qsort(list->data, list->size / size, size, listed_compare);
}

bool demotion_is_valid(const struct image_demotion *d)
{
    size_t size = sizeof(struct listed);
    if (d->kind < 0 || d->kind >= DEMOTION_KINDS || d->count < 0 || (d->fails_over & ~1) != 0 ||
        d->cause.size >= DEMOTION_CAUSE_SIZE || d->partitions.size % size != 0)
        return false;
    for (size_t at = size; at < d->partitions.size; at += size)
        if (listed_compare(d->partitions.data + at - size, d->partitions.data + at) > 0)
            return false;
    return true;
}

const char *demotion_name(enum demotion_kind kind)
{
    static const char *const NAMES[DEMOTION_KINDS] = {"", "slow", "unreached", "stuck"};
    return NAMES[kind];
}

bool broker_is_demoted(const struct image *img, int32_t node_id)
{
    const struct image_broker *b = image_find_broker(img, node_id);
    return b != NULL && b->demotion.kind != DEMOTION_NONE;
}

bool broker_is_stuck(const struct image *img, int32_t node_id)
{
    const struct image_broker *b = image_find_broker(img, node_id);
    return b != NULL && b->demotion.kind == DEMOTION_STUCK;
}

enum demotion_kind demotion_of(const struct image *img, struct uuid topic_id, int32_t index,
                               int32_t node_id)
{
    const struct image_broker *b = image_find_broker(img, node_id);
    if (b == NULL || b->demotion.kind == DEMOTION_NONE)
        return DEMOTION_NONE;
    struct slice list = b->demotion.partitions;
    struct listed item = listed_of(topic_id, index);
    bool meant = slice_is_null(list) || bsearch(&item, list.data, list.size / sizeof(item),
                                                sizeof(item), listed_compare) != NULL;
    return meant ? (enum demotion_kind)b->demotion.kind : DEMOTION_NONE;
}

bool demotion_fails_over(const struct image *img, struct uuid topic_id, int32_t index,
                         int32_t node_id)
{
    return demotion_of(img, topic_id, index, node_id) != DEMOTION_NONE &&
           image_find_broker(img, node_id)->demotion.fails_over;
}

/* An unreached leader can commit only alone. Where that is not enough, a leader with a full disk is
 * better, because others can catch up with it and take over. */
int demotion_rank(const struct image *img, struct uuid topic_id, int32_t index, int32_t node_id)
{
    enum demotion_kind kind = demotion_of(img, topic_id, index, node_id);
    if (kind == DEMOTION_NONE || !demotion_fails_over(img, topic_id, index, node_id))
        return 2 * (int)kind;
    const struct image_topic *topic = image_find_topic_by_id(img, topic_id);
    bool commits_alone = topic_config_number(img, topic, "min.insync.replicas", NULL) == 1;
    return 2 * (int)kind + (commits_alone ? 1 : DEMOTION_KINDS);
}

bool demotion_hands_over(const struct image *img, const struct image_topic *topic, int32_t index)
{
    const struct image_partition *p = &topic->partitions[index];
    return p->successor >= 0 && level_of(img) >= LEVEL_MILD_DEMOTIONS &&
           demotion_rank(img, topic->id, index, p->successor) <
               demotion_rank(img, topic->id, index, p->leader);
}

static bool is_only_slow(const struct image *img, const struct image_topic *topic, int32_t index,
                         int32_t node_id)
{
    return demotion_of(img, topic->id, index, node_id) == DEMOTION_SLOW &&
           image_replica_able(img, &topic->partitions[index], node_id);
}

/* While the other replicas are still being copied, the slow ones need not set the pace. */
bool demotion_move_needs(const struct image *img, struct uuid topic_id, int32_t index,
                         const int32_t *isr, int isr_count, int32_t node_id)
{
    const struct image_topic *topic = image_find_topic_by_id(img, topic_id);
    const struct image_partition *p = &topic->partitions[index];
    if (p->adding_count + p->removing_count == 0 || level_of(img) < LEVEL_MILD_DEMOTIONS)
        return false;
    FOR_EACH (id, p->replicas, p->replicas_count)
        if (!ids_contain(p->removing, p->removing_count, *id) &&
            !ids_contain(isr, isr_count, *id) && !is_only_slow(img, topic, index, *id))
            return false;
    return is_only_slow(img, topic, index, node_id) &&
           !ids_contain(p->removing, p->removing_count, node_id);
}

bool demotion_excludes(enum demotion_kind replica, enum demotion_kind leader, int others,
                       int min_isr)
{
    if (replica <= leader || replica == DEMOTION_UNREACHED)
        return false;
    return others >= (replica == DEMOTION_SLOW ? MAX(min_isr, 2) : min_isr);
}

static bool is_excluded(const struct image *img, const struct image_topic *topic, int32_t index,
                        int32_t node_id)
{
    const struct image_partition *p = &topic->partitions[index];
    enum demotion_kind kind = demotion_of(img, topic->id, index, node_id);
    if (kind == DEMOTION_NONE || ids_contain(p->isr, p->isr_count, node_id) ||
        demotion_move_needs(img, topic->id, index, p->isr, p->isr_count, node_id))
        return false;
    int others = 0; /* a slow replica may take the place of a stuck one */
    FOR_EACH (id, p->isr, p->isr_count)
        others +=
            kind == DEMOTION_STUCK || demotion_of(img, topic->id, index, *id) != DEMOTION_STUCK;
    return demotion_excludes(kind, demotion_of(img, topic->id, index, p->leader), others,
                             (int)topic_config_number(img, topic, "min.insync.replicas", NULL));
}

uint32_t partition_absent(const struct image *img, const struct image_topic *topic, int32_t index)
{
    const struct image_partition *p = &topic->partitions[index];
    uint32_t absent = 0;
    for (int i = 0; i < p->replicas_count; i++)
        if (!image_replica_able(img, p, p->replicas[i]) ||
            is_excluded(img, topic, index, p->replicas[i]))
            absent |= 1u << i;
    return absent;
}

uint32_t partition_in_reserve(const struct image *img, const struct image_topic *topic,
                              int32_t index)
{
    const struct image_partition *p = &topic->partitions[index];
    uint32_t reserve = 0;
    for (int i = 0; p->isr_count < p->replicas_count && i < p->replicas_count; i++)
        if (p->leader >= 0 && is_only_slow(img, topic, index, p->replicas[i]) &&
            is_excluded(img, topic, index, p->replicas[i]))
            reserve |= 1u << i;
    return reserve;
}
