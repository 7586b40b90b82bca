/*
 * The newest offset of every key, in limited memory. The map does not store keys, but 128-bit
 * hashes under a random secret. So nobody can produce two keys with the same hash.
 */
#pragma once

#include "proto/base/slice.h"

struct offset_map_slot {
    uint64_t hash[2];
    int64_t offset; /* -1: the slot is free */
};

struct offset_map {
    struct offset_map_slot *slots;
    uint64_t secret[2];
    size_t slots_count;
    size_t count;
};

/* slots_count >= 1. */
void offset_map_init(struct offset_map *m, size_t slots_count);
void offset_map_deinit(struct offset_map *m);
/* There must be a free slot: count < slots_count. */
void offset_map_put(struct offset_map *m, struct slice key, int64_t offset);
/* Returns -1 if the key is not in the map. */
int64_t offset_map_find(const struct offset_map *m, struct slice key);
/* The hash function. `hash` may be the same array as `secret`, to chain several pieces. */
void offset_map_hash(const uint64_t secret[2], struct slice key, uint64_t hash[2]);
