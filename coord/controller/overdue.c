/* Watches how long handovers take. */
#include "coord/controller/overdue.h"

#include <stdlib.h>

#include "coord/image/demotion.h"
#include "coord/image/image_shares.h"
#include "proto/base/logging.h"

struct key {
    struct uuid topic_id;
    int32_t partition, partition_epoch;
};

struct waits {
    int64_t since_ms;   /* when the handover was first seen */
    int64_t follows_ms; /* the same, or when its successor was last silent */
    bool is_overdue;    /* it stays so, because a proposed command cannot be taken back */
};

void overdue_deinit(struct overdue *o)
{
    MAP_FOR_EACH (entry, &o->since)
        free(entry->value);
    map_deinit(&o->since);
    *o = (struct overdue){0};
}

static void end(const struct image *img, const struct image_topic *t, int32_t index,
                struct controller_effects *fx)
{
    const struct image_partition *p = &t->partitions[index];
    const struct image_broker *leader = image_find_broker(img, p->leader);
    if (leader == nullptr)
        return;
    struct alter_partition c = {.node_id = p->leader,
                                .broker_epoch = leader->epoch,
                                .topic_id = t->id,
                                .partition = index,
                                .leader_epoch = p->leader_epoch,
                                .partition_epoch = p->partition_epoch,
                                .verdict = HANDOVER_OVERDUE};
    struct buffer command = {0};
    command_encode_alter_partition(&command, &c);
    vec_push(&fx->commands, command);
    LOG_WARN("a leader does not hand over, electing its successor",
             "topic=" SLICE_FMT " partition=%d leader=%d successor=%d", SLICE_ARG(t->name), index,
             p->leader, p->successor);
}

static bool is_overdue(const struct image *img, const struct image_topic *t, int32_t index,
                       struct waits waits, int64_t now_ms)
{
    const struct image_partition *p = &t->partitions[index];
    if (demotion_hands_over(img, t->id, index, p->leader, p->successor) &&
        now_ms - waits.follows_ms >= OVERDUE_DEMOTED_MS)
        return true;
    int64_t waited_ms = now_ms - waits.since_ms;
    int count;
    const struct image_share *rows = image_shares(img, &count);
    if (waited_ms < OVERDUE_MS)
        return false;
    FOR_EACH (row, rows, count)
        if (uuid_equal(row->topic_id, t->id))
            return waited_ms >= OVERDUE_MS + HANDOVER_MEMBERS_MS_MAX + HANDOVER_STORE_MS;
    return true;
}

void overdue_tick(struct overdue *o, const struct image *img, struct demotions *d, int64_t now_ms,
                  struct controller_effects *fx)
{
    if (now_ms < o->looked_ms + OVERDUE_LOOK_MS || (o->index == img->index && o->since.count == 0))
        return;
    struct overdue next = {.looked_ms = now_ms, .index = img->index};
    struct map late = {0}; /* leaders, by their ids */
    FOR_EACH (t, img->topics, img->topics_count)
        for (int32_t i = 0; i < (*t)->partitions_count; i++) {
            int32_t successor = (*t)->partitions[i].successor;
            if (successor < 0)
                continue;
            struct key key = {(*t)->id, i, (*t)->partitions[i].partition_epoch};
            const struct waits *known = map_find(&o->since, MAP_KEY(key));
            struct waits *waits = mem_alloc(sizeof(*waits));
            *waits = known != nullptr ? *known : (struct waits){now_ms, now_ms, false};
            if (demotions_silent_ms(d, successor, now_ms) >= OVERDUE_SUCCESSOR_MS)
                waits->follows_ms = now_ms;
            map_put(&next.since, MAP_KEY(key), waits);
            waits->is_overdue |= is_overdue(img, *t, i, *waits, now_ms);
            if (!waits->is_overdue)
                continue;
            int32_t leader = (*t)->partitions[i].leader;
            map_put(&late, MAP_KEY(leader), waits);
            if (demotions_recall(d, leader, now_ms))
                end(img, *t, i, fx);
        }
    FOR_EACH (b, img->brokers, img->brokers_count)
        if (map_find(&late, MAP_KEY((*b)->node_id)) == nullptr)
            demotions_recall_end(d, img, (*b)->node_id);
    map_deinit(&late);
    overdue_deinit(o);
    *o = next;
}

void overdue_postpone(struct overdue *o, int64_t away_ms)
{
    MAP_FOR_EACH (entry, &o->since) {
        struct waits *waits = entry->value;
        waits->since_ms += away_ms;
        waits->follows_ms += away_ms;
    }
}
