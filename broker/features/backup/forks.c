/* Decides by the leader epoch of each generation's last batch. */
#include "broker/features/backup/forks.h"

#include <stdlib.h>

#include "proto/records.h"

/* A restore raises each leader epoch by twice as much (coord/image/tables.def). */
constexpr int EPOCHS_APART = 5000;

struct lasts {
    VEC(struct fork) list;
};

void forks_note(struct forks *f, struct slice partition, struct fork seen)
{
    struct lasts *lasts = map_find(&f->by_partition, partition);
    if (seen.range.size == 0)
        return;
    if (lasts == nullptr) {
        lasts = mem_zalloc(sizeof(*lasts));
        map_put(&f->by_partition, partition, lasts);
    }
    FOR_EACH (last, lasts->list.items, lasts->list.count) {
        if (last->generation != seen.generation)
            continue;
        if (seen.end_offset > last->end_offset)
            *last = seen;
        return;
    }
    vec_push(&lasts->list, seen);
}

static int last_epoch_take(void *arg, struct slice rest)
{
    struct slice batch;
    struct batch_header h;
    while (batch_next(&rest, &batch, &h) > 0)
        if (rest.size == 0)
            *(int64_t *)arg = h.leader_epoch;
    return 0;
}

/* The backup can have a batch only if a restore lies between it and the upload, and none between
 * the backup and it. */
static bool is_foreign(const struct fork *last, const struct point_log *log, const char *path)
{
    struct downloads downloads = {.path = path};
    struct download_range range = last->range;
    int64_t epoch = last->leader_epoch;
    range.log = log;
    int err = downloads_take(&downloads, &range, false, last_epoch_take, &epoch);
    downloads_deinit(&downloads);
    return err != 0 || last->leader_epoch - epoch < EPOCHS_APART ||
           epoch - log->leader_epoch >= EPOCHS_APART;
}

int64_t forks_end(const struct forks *f, const struct point_log *log, const char *path)
{
    struct piece_key key = {log->topic_id, log->partition};
    const struct lasts *lasts = map_find(&f->by_partition, MAP_KEY(key));
    int64_t end = 0;
    if (lasts == nullptr)
        return 0;
    FOR_EACH (last, lasts->list.items, lasts->list.count)
        if (last->end_offset > end && is_foreign(last, log, path))
            end = last->end_offset;
    return end;
}

void forks_deinit(struct forks *f)
{
    MAP_FOR_EACH (entry, &f->by_partition) {
        struct lasts *lasts = entry->value;
        vec_deinit(&lasts->list);
        free(lasts);
    }
    map_deinit(&f->by_partition);
}
