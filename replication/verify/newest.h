/*
 * Finds the records of a compacted log that no later one replaces or deletes, in limited memory.
 *
 *   from            full_at                        bound
 *    | keys are noted  | records only strike keys out |
 *
 * One pass answers for [from, full_at). A log with more keys than fit needs several passes.
 */
#pragma once

#include "proto/base/vec.h"
#include "proto/records.h"
#include "replication/log/cleanup/offset_map.h"

struct newest_record {
    int64_t offset;
    uint64_t checksum; /* 0: the key was deleted or replaced */
};

struct newest {
    uint64_t secret[2];
    int64_t from, full_at, bound;
    size_t keys_max;
    struct offset_map map; /* key -> index into `records` */
    VEC(struct newest_record) records;
    struct buffer scratch;
};

void newest_init(struct newest *n, const uint64_t secret[2], int64_t from, int64_t bound,
                 size_t bytes_max);
void newest_deinit(struct newest *n);
/* A walk_visit; `arg` is a struct newest. */
int newest_visit(void *arg, struct slice batch, const struct batch_header *h, bool aborted);
/* The checksum of what is left in [from, to), after all batches below the bound were visited. */
uint64_t newest_checksum(const struct newest *n, int64_t from, int64_t to);
