/* The records of each key form a doubly linked list. */
#include "replication/queues/keys.h"

#include "proto/base/search.h"

constexpr int NEWEST_ENTRY_BYTES = 96; /* with its key and its slots */

void keys_deinit(struct keys *k)
{
    vec_deinit(&k->records);
    map_deinit(&k->newest);
    *k = (struct keys){0};
}

size_t keys_bytes(const struct keys *k)
{
    return k->records.capacity * sizeof(struct keyed) + k->newest.count * NEWEST_ENTRY_BYTES;
}

uint64_t keys_hash(struct slice key)
{
    uint64_t hash = 0xcbf29ce484222325u; /* FNV-1a */
    for (size_t i = 0; i < key.size; i++)
        hash = (hash ^ key.data[i]) * 0x100000001b3u;
    return slice_is_null(key) ? 0 : MAX(hash, (uint64_t)1);
}

/* Returns the index of the first entry at or above this offset. */
static size_t index_of(const struct keys *k, int64_t offset)
{
    return SEARCH(i, k->records.count, k->records.items[i].offset < offset);
}

static struct keyed *entry_of(const struct keys *k, int64_t offset)
{
    return &k->records.items[index_of(k, offset)];
}

/* Returns the offset that was the newest before, or -1. */
static int64_t newest_set(struct keys *k, uint64_t hash, int64_t offset)
{
    void *before = offset < 0 ? map_remove(&k->newest, MAP_KEY(hash))
                              : map_put(&k->newest, MAP_KEY(hash), (void *)(intptr_t)(offset + 1));
    return (int64_t)(intptr_t)before - 1;
}

bool keys_add(struct keys *k, int64_t offset, uint64_t hash)
{
    CHECK(k->records.count == 0 || k->records.items[k->records.count - 1].offset < offset);
    struct keyed added = {offset, newest_set(k, hash, offset), -1, hash};
    if (added.earlier >= 0)
        entry_of(k, added.earlier)->later = offset;
    vec_push(&k->records, added);
    k->count++;
    return added.earlier >= 0;
}

static void sweep(struct keys *k)
{
    size_t kept = 0;
    FOR_EACH (r, k->records.items, k->records.count)
        if (r->hash != 0)
            k->records.items[kept++] = *r;
    k->records.count = kept;
    if (kept == 0)
        keys_deinit(k);
}

bool keys_remove_next(struct keys *k, int64_t *offset, int64_t end_offset, int64_t *freed)
{
    size_t i = index_of(k, *offset);
    while (i < k->records.count && k->records.items[i].offset < end_offset &&
           k->records.items[i].hash == 0)
        i++;
    if (i == k->records.count || k->records.items[i].offset >= end_offset)
        return false;
    struct keyed *r = &k->records.items[i];
    if (r->earlier >= 0)
        entry_of(k, r->earlier)->later = r->later;
    if (r->later >= 0)
        entry_of(k, r->later)->earlier = r->earlier;
    else
        newest_set(k, r->hash, r->earlier);
    *freed = r->earlier < 0 ? r->later : -1;
    *offset = r->offset + 1;
    r->hash = 0;
    if (--k->count < k->records.count / 2 || k->count == 0)
        sweep(k);
    return true;
}
