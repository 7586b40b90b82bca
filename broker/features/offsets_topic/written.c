/* See written.h. */
#include "broker/features/offsets_topic/written.h"

#include <stdlib.h>

#include "proto/base/crc32c.h"

/* Two different functions, so that a change is not missed by chance. It is never NULL. */
static void *checksum_of(struct slice value)
{
    uint64_t sum = (uint64_t)hash_bytes(value) << 32 | crc32c(0, value.data, value.size);
    return (void *)(uintptr_t)(sum | 1);
}

static void keys_free(struct map *keys)
{
    if (keys != nullptr)
        map_deinit(keys);
    free(keys);
}

void written_deinit(struct written *w)
{
    MAP_FOR_EACH (group, &w->groups)
        keys_free(group->value);
    map_deinit(&w->groups);
    *w = (struct written){0};
}

void written_see(struct written *w, struct slice key, struct slice value)
{
    struct slice group = rows_key_group(key);
    if (slice_is_null(group))
        return;
    struct map *keys = map_find(&w->groups, group);
    if (keys == nullptr)
        map_put(&w->groups, group, keys = mem_zalloc(sizeof(*keys)));
    if (slice_is_null(value))
        map_remove(keys, key);
    else
        map_put(keys, key, checksum_of(value));
    if (keys->count == 0)
        keys_free(map_remove(&w->groups, group));
}

/* Readers forget a group when its own key is deleted. So that comes last, and also for a group that
 * had only offsets. */
static void rest_delete(struct map *rest, struct slice group, bool gone, written_emit *emit,
                        void *arg)
{
    struct buffer own = {0};
    rows_group_key(group, &own);
    bool had_own = map_remove(rest, buffer_slice(&own)) != nullptr;
    MAP_FOR_EACH (key, rest)
        emit(arg, key->key, SLICE_NULL);
    if (had_own || gone)
        emit(arg, buffer_slice(&own), SLICE_NULL);
    buffer_deinit(&own);
}

void written_update(struct written *w, struct slice group, const struct rows *rows,
                    written_emit *emit, void *arg)
{
    struct map *before = map_remove(&w->groups, group), *now = mem_zalloc(sizeof(*now));
    FOR_EACH (row, rows->list.items, rows->list.count) {
        void *sum = checksum_of(row->value);
        map_put(now, row->key, sum);
        if (before == nullptr || map_remove(before, row->key) != sum)
            emit(arg, row->key, row->value);
    }
    if (before != nullptr)
        rest_delete(before, group, now->count == 0, emit, arg);
    keys_free(before);
    if (now->count > 0)
        map_put(&w->groups, group, now);
    else
        keys_free(now);
}
