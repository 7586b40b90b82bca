/*
 * Groups and offsets as records of Kafka's __consumer_offsets. Pure.
 *
 * Values have version 3, the newest that all known readers understand. Groups of the consumer
 * protocol get the form of classic groups, because those readers know no other.
 */
#pragma once

#include "coord/database/database.h"
#include "proto/base/arena.h"

struct row {
    struct slice key, value;
};

/* The records of one group. Their bytes are in the arena. */
struct rows {
    struct arena *arena;
    VEC(struct row) list;
};

void rows_of_offsets(struct rows *rows, struct slice group, const struct committed_offset *offsets,
                     int count);
/* `blob` is the group as the database has it. A blob that cannot be read adds nothing. */
void rows_of_group(struct rows *rows, struct slice group, struct slice blob,
                   const struct image *img);

void rows_group_key(struct slice group, struct buffer *out);
/* The group that a key belongs to. It is null if the key is not one of ours. */
struct slice rows_key_group(struct slice key);
