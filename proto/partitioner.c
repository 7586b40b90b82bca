/* The hashes that producers use. */
#include "proto/partitioner.h"

#include <zlib.h>

/* Kafka's hash of keys. */
static uint32_t murmur2(struct slice key)
{
    const uint32_t m = 0x5bd1e995;
    uint32_t h = 0x9747b28c ^ (uint32_t)key.size;
    size_t i = 0;
    for (; i + 4 <= key.size; i += 4) {
        uint32_t k = (uint32_t)key.data[i] | (uint32_t)key.data[i + 1] << 8 |
                     (uint32_t)key.data[i + 2] << 16 | (uint32_t)key.data[i + 3] << 24;
        k *= m;
        k ^= k >> 24;
        h = (h * m) ^ (k * m);
    }
    for (size_t left = key.size - i; left > 0; left--)
        h ^= (uint32_t)key.data[i + left - 1] << (8 * (left - 1));
    if (key.size % 4 != 0)
        h *= m;
    h ^= h >> 13;
    h *= m;
    return h ^ h >> 15;
}

int32_t partition_of(struct slice key, int32_t partitions, bool by_crc)
{
    uint32_t hash =
        by_crc ? (uint32_t)crc32(0, key.data, (uInt)key.size) : murmur2(key) & 0x7fffffff;
    return (int32_t)(hash % (uint32_t)partitions);
}
