/*
 * For share.ordering=key: which unfinished records have the same key. Keys are known by a hash. Two
 * keys with the same hash wait for each other, which keeps the order of both.
 */
#pragma once

#include "proto/base/map.h"
#include "proto/base/vec.h"

struct keyed {
    int64_t offset;
    int64_t earlier, later; /* the neighbours with the same key; -1: none */
    uint64_t hash;          /* 0: the record is finished, and the entry will be removed */
};

/* A zeroed table is valid and empty. */
struct keys {
    VEC(struct keyed) records; /* sorted by offset */
    struct map newest;         /* hash -> the offset of its last record, + 1 */
    size_t count;              /* of unfinished records */
};

void keys_deinit(struct keys *k); /* leaves it empty */
size_t keys_bytes(const struct keys *k);

/* Returns the hash of a key, and 0 for a null key. Stored locks have it, so it must not change. */
uint64_t keys_hash(struct slice key);

/* Adds a record above all others. Its hash is not 0. Returns true if it has to wait. */
bool keys_add(struct keys *k, int64_t offset, uint64_t hash);
/* Removes the first record from *offset on and below end_offset, and moves *offset behind it.
 * Returns false if there is none. *freed is the record that waits no more, or -1. */
bool keys_remove_next(struct keys *k, int64_t *offset, int64_t end_offset, int64_t *freed);
