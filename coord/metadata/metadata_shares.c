/* Share-partitions: their beginning, reset and deletion. Below LEVEL_SHARE_GROUPS there are
 * none. */
#include "coord/image/image_shares.h"
#include "coord/metadata/metadata_internal.h"

#define SHARES_BYTES_MAX (64 << 20) /* of all rows with their groups' names; about a million */

struct rows {
    VEC(struct image_share) list;
};

static bool has_room(const struct image *img, struct slice group, size_t more)
{
    int count;
    const struct image_share *all = image_shares(img, &count);
    size_t bytes = more * (sizeof(*all) + group.size);
    FOR_EACH (row, all, count)
        bytes += sizeof(*row) + row->group.size;
    return bytes <= SHARES_BYTES_MAX;
}

/* State epochs come from the counter of producer ids. That one never repeats a number, also not
 * after a restore, which begins a new log. */
static void rows_put(struct apply *a, struct rows *rows)
{
    FOR_EACH (row, rows->list.items, rows->list.count)
        row->epoch = a->m->next_producer_id + 1;
    a->m->next_producer_id += PRODUCER_ID_BLOCK;
    apply_changed(a,
                  (struct change){.kind = CHANGE_PRODUCER_IDS, .number = a->m->next_producer_id});
    apply_put_rows(a, TABLE_share_partitions, rows->list.items, rows->list.count);
}

enum error_code apply_put_shares(struct apply *a, const struct put_shares *c)
{
    enum error_code err = check_slot(a, c->slot, c->slot_epoch, c->group);
    if (err != ERR_NONE)
        return err;
    struct rows rows = {0};
    size_t added = 0;
    FOR_EACH (s, c->shares, c->shares_count) {
        const struct image_topic *topic = image_find_topic_by_id(a->m->img, s->topic_id);
        bool exists = image_find_share(a->m->img, c->group, s->topic_id, s->partition) != NULL;
        if (topic == NULL || image_find_partition(topic, s->partition) == NULL ||
            (exists && !c->reset))
            continue;
        added += !exists;
        struct image_share row = {.group = c->group,
                                  .topic_id = s->topic_id,
                                  .partition = s->partition,
                                  .state_partition = MAX(s->state_partition, 0),
                                  .start_offset = MAX(s->start_offset, SHARE_START_UNSET)};
        vec_push(&rows.list, row);
    }
    if (added > 0 && !has_room(a->m->img, c->group, added))
        err = refuse(a->reason, ERR_POLICY_VIOLATION, "The cluster has too many share-partitions");
    else if (rows.list.count > 0)
        rows_put(a, &rows);
    vec_deinit(&rows.list);
    return err;
}

enum error_code apply_note_share_starts(struct apply *a, const struct note_share_starts *c)
{
    struct rows rows = {0};
    FOR_EACH (s, c->starts, c->starts_count) {
        const struct image_share *row =
            image_find_share(a->m->img, s->group, s->topic_id, s->partition);
        const struct image_topic *topic = image_find_topic_by_id(a->m->img, s->topic_id);
        const struct image_partition *p = topic ? image_find_partition(topic, s->partition) : NULL;
        if (row == NULL || row->epoch != s->state_epoch || p == NULL ||
            p->leader_epoch != s->leader_epoch || s->start_offset < 0)
            continue;
        vec_push(&rows.list, *row);
        rows.list.items[rows.list.count - 1].start_offset = s->start_offset;
    }
    if (rows.list.count > 0)
        apply_put_rows(a, TABLE_share_partitions, rows.list.items, rows.list.count);
    vec_deinit(&rows.list);
    return ERR_NONE;
}

enum error_code apply_delete_shares(struct apply *a, const struct delete_shares *c)
{
    enum error_code err = check_slot(a, c->slot, c->slot_epoch, c->group);
    if (err != ERR_NONE)
        return err;
    int count;
    const struct image_share *own = image_shares_of(a->m->img, c->group, &count);
    struct map named = {0};
    struct rows rows = {0};
    FOR_EACH (id, c->topic_ids, c->topic_ids_count)
        map_put(&named, MAP_KEY(*id), id);
    FOR_EACH (row, own, count)
        if (map_find(&named, MAP_KEY(row->topic_id)) != NULL)
            vec_push(&rows.list, *row);
    map_deinit(&named);
    apply_remove_rows(a, TABLE_share_partitions, rows.list.items, rows.list.count);
    vec_deinit(&rows.list);
    return ERR_NONE;
}

void shares_forget_group(struct apply *a, struct slice group)
{
    int count;
    const struct image_share *own = image_shares_of(a->m->img, group, &count);
    apply_remove_rows(a, TABLE_share_partitions, own, (size_t)count);
}
