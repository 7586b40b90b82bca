/* See given_up.h. A key is the partition's number, followed by the topic's name. */
#include "coord/groups/given_up.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/buffer.h"
#include "proto/base/check.h"

constexpr int ENTRY_BYTES =
    160; /* what the allocator and the map need for a partition, without its key */

struct mark {
    enum { MARK_NEW, MARK_KNOWN, MARK_UNKNOWN } state;
    int64_t offset;
};

static struct slice key_of(struct buffer *key, struct slice topic, int32_t partition)
{
    buffer_append_slice(key, MAP_KEY(partition));
    buffer_append_slice(key, topic);
    return buffer_slice(key);
}

void given_up_deinit(struct given_up *g)
{
    MAP_FOR_EACH (entry, &g->partitions)
        free(entry->value);
    map_deinit(&g->partitions);
}

size_t given_up_bytes(const struct given_up *g)
{
    size_t bytes = 0;
    MAP_FOR_EACH (entry, &g->partitions)
        bytes += ENTRY_BYTES + entry->key.size;
    return bytes;
}

void given_up_add(struct given_up *g, struct slice topic, int32_t partition)
{
    struct buffer key = {0};
    free(map_put(&g->partitions, key_of(&key, topic, partition), mem_zalloc(sizeof(struct mark))));
    buffer_deinit(&key);
    g->lacks_offsets = true;
}

void given_up_fill(struct given_up *g, given_up_reader *read_offset, void *arg)
{
    MAP_FOR_EACH (entry, &g->partitions) {
        struct mark *mark = entry->value;
        int32_t partition;
        if (mark->state != MARK_NEW)
            continue;
        memcpy(&partition, entry->key.data, sizeof(partition));
        struct slice topic =
            slice_of(entry->key.data + sizeof(partition), entry->key.size - sizeof(partition));
        mark->state = read_offset(arg, topic, partition, &mark->offset) ? MARK_KNOWN : MARK_UNKNOWN;
    }
    g->lacks_offsets = false;
}

bool given_up_find(const struct given_up *g, struct slice topic, int32_t partition, int64_t *offset)
{
    struct buffer key = {0};
    const struct mark *mark = map_find(&g->partitions, key_of(&key, topic, partition));
    buffer_deinit(&key);
    *offset = mark != nullptr ? mark->offset : -1;
    return mark != nullptr && mark->state == MARK_KNOWN;
}
