/* Which replicas are demoted, and what follows from it. */
#include "coord/image/demotion.h"

#include <stdlib.h>

#include "coord/image/image_internal.h"
#include "coord/image/level_history.h"
#include "coord/image/min_isr.h"
#include "coord/image/move_end.h"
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

/* --- Who is demoted --- */

static const struct image_demotion WELL;

const struct image_demotion *demotion_of_broker(const struct image *img, int32_t node_id)
{
    const struct image_broker *b = image_find_broker(img, node_id);
    return b != nullptr ? &b->demotion : &WELL;
}

static const struct image_demotion *of_replica(const struct image *img, struct uuid topic_id,
                                               int32_t index, int32_t node_id)
{
    const struct image_demotion *d = demotion_of_broker(img, node_id);
    struct slice list = d->partitions;
    struct listed item = listed_of(topic_id, index);
    bool meant = slice_is_null(list) || bsearch(&item, list.data, list.size / sizeof(item),
                                                sizeof(item), listed_compare) != nullptr;
    return meant ? d : &WELL;
}

enum demotion_kind broker_demotion(const struct image *img, int32_t node_id)
{
    return (enum demotion_kind)demotion_of_broker(img, node_id)->kind;
}

bool broker_is_demoted(const struct image *img, int32_t node_id)
{
    return broker_demotion(img, node_id) != DEMOTION_NONE;
}

bool broker_is_stuck(const struct image *img, int32_t node_id)
{
    return broker_demotion(img, node_id) == DEMOTION_STUCK;
}

enum demotion_kind broker_whole_demotion(const struct image *img, int32_t node_id)
{
    const struct image_demotion *d = demotion_of_broker(img, node_id);
    return slice_is_null(d->partitions) ? (enum demotion_kind)d->kind : DEMOTION_NONE;
}

enum demotion_kind demotion_of(const struct image *img, struct uuid topic_id, int32_t index,
                               int32_t node_id)
{
    return (enum demotion_kind)of_replica(img, topic_id, index, node_id)->kind;
}

enum demotion_kind broker_standing(const struct image *img, int32_t node_id)
{
    return image_broker_active(img, node_id) ? broker_demotion(img, node_id) : DEMOTION_AWAY;
}

enum demotion_kind replica_standing(const struct image *img, struct uuid topic_id, int32_t index,
                                    const struct image_partition *p, int32_t node_id)
{
    return image_replica_able(img, p, node_id) ? demotion_of(img, topic_id, index, node_id)
                                               : DEMOTION_AWAY;
}

/* --- Who leads --- */

bool demotion_fails_over(const struct image *img, struct uuid topic_id, int32_t index,
                         int32_t node_id)
{
    return of_replica(img, topic_id, index, node_id)->fails_over;
}

/* An unreached leader can commit only alone. Where that is not enough, a leader with a full disk is
 * better, because others can catch up with it and take over. */
int demotion_rank(const struct image *img, struct uuid topic_id, int32_t index, int32_t node_id)
{
    const struct image_demotion *d = of_replica(img, topic_id, index, node_id);
    if (!d->fails_over)
        return 2 * d->kind;
    const struct image_topic *topic = image_find_topic_by_id(img, topic_id);
    int wanted = min_isr_wanted(img, min_isr_setting(img, topic), &topic->partitions[index]);
    return 2 * d->kind + (wanted == 1 ? 1 : DEMOTION_KINDS);
}

bool demotion_is_abrupt(const struct image *img, const struct image_demotion *d)
{
    return d->fails_over || level_of(img) < LEVEL_MILD_DEMOTIONS;
}

bool demotion_hands_over(const struct image *img, struct uuid topic_id, int32_t index,
                         int32_t leader, int32_t successor)
{
    return !demotion_is_abrupt(img, of_replica(img, topic_id, index, leader)) &&
           demotion_rank(img, topic_id, index, successor) <
               demotion_rank(img, topic_id, index, leader);
}

/* --- Who is in the ISR --- */

/* A demoted member stays in an ISR of up to this size, or of min.insync.replicas. */
static const int STAYS_UP_TO[DEMOTION_KINDS] = {
    [DEMOTION_SLOW] = 2, [DEMOTION_UNREACHED] = IMAGE_REPLICAS_MAX, [DEMOTION_STUCK] = 1};

static bool is_only_slow(const struct isr_facts *f, int32_t node_id)
{
    return replica_standing(f->img, f->topic_id, f->index, f->p, node_id) == DEMOTION_SLOW;
}

/* The worst kind that stays for the end of a move. While other replicas are still being copied, the
 * slow ones need not set the pace. */
static enum demotion_kind move_needs(const struct isr_facts *f, const int32_t *isr, int count)
{
    const struct image_partition *p = f->p;
    uint32_t with_slow = 0;
    for (int i = 0; i < p->replicas_count; i++)
        if (ids_contain(isr, count, p->replicas[i]) || is_only_slow(f, p->replicas[i]))
            with_slow |= 1u << i;
    bool ends = move_may_end(f->img, p, f->min_isr, with_slow);
    return ends && level_of(f->img) >= LEVEL_MILD_DEMOTIONS ? DEMOTION_SLOW : DEMOTION_NONE;
}

/* A slow member also stays until a second one could lead. */
static int stays_up_to(const struct isr_facts *f, enum demotion_kind kind, const int32_t *isr,
                       int count)
{
    int size = STAYS_UP_TO[kind];
    FOR_EACH (id, isr, count)
        size += kind == DEMOTION_SLOW && demotion_fails_over(f->img, f->topic_id, f->index, *id);
    return MAX(size, min_isr_of(f->img, f->min_isr, f->p->replicas_count, f->p->adding_count));
}

int demotion_thin_out(const struct isr_facts *f, int32_t *isr, int count)
{
    enum demotion_kind leader = demotion_of(f->img, f->topic_id, f->index, f->leader);
    for (enum demotion_kind kind = DEMOTION_STUCK; kind > MAX(leader, move_needs(f, isr, count));
         kind--) {
        for (int i = count; i-- > 0;) {
            if (demotion_of(f->img, f->topic_id, f->index, isr[i]) == kind &&
                count > stays_up_to(f, kind, isr, count)) {
                count--;
                memmove(isr + i, isr + i + 1, (size_t)(count - i) * sizeof(*isr));
            }
        }
    }
    return count;
}

/* A replica may not join an ISR that would put it out again. */
static bool is_excluded(const struct image *img, const struct image_topic *topic, int32_t index,
                        int32_t node_id)
{
    const struct image_partition *p = &topic->partitions[index];
    if (ids_contain(p->isr, p->isr_count, node_id))
        return false;
    int min_isr = min_isr_setting(img, topic);
    struct isr_facts f = {img, p, topic->id, index, p->leader, min_isr};
    int32_t isr[IMAGE_REPLICAS_MAX + 1];
    memcpy(isr, p->isr, (size_t)p->isr_count * sizeof(*isr));
    isr[p->isr_count] = node_id;
    int count = demotion_thin_out(&f, isr, p->isr_count + 1);
    return !ids_contain(isr, count, node_id);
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

bool replica_is_in_reserve(const struct image *img, const struct image_topic *topic, int32_t index,
                           int32_t node_id)
{
    struct isr_facts f = {
        .img = img, .p = &topic->partitions[index], .topic_id = topic->id, .index = index};
    return is_only_slow(&f, node_id) && is_excluded(img, topic, index, node_id);
}

bool replica_is_behind(const struct image *img, const struct image_topic *topic, int32_t index,
                       int32_t node_id)
{
    const struct image_partition *p = &topic->partitions[index];
    return !ids_contain(p->isr, p->isr_count, node_id) &&
           (level_of(img) < LEVEL_MILD_DEMOTIONS ||
            !replica_is_in_reserve(img, topic, index, node_id));
}
