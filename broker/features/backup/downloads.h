/*
 * Gets each object once, and many at a time. The caller first announces all ranges that it wants,
 * and then takes them in the same order. They wait in files, which shrink as they are taken.
 */
#pragma once

#include "broker/features/backup/stored.h"

struct download_range {
    struct stored *stored;
    const struct restore_object *tail; /* NULL: it is in this object of this log */
    const struct tier_entry *object;
    const struct point_log *log;
    int64_t position, size;
};

/* Set `path`; the rest is zero at first. */
struct downloads {
    const char *path;     /* the names of the files begin with it */
    struct map by_object; /* the address of `tail` or `object` -> struct download */
    VEC(struct download *) list;
    size_t begun, reached; /* how many of the list have begun, and were asked for */
    int64_t ahead_bytes;   /* of those in between */
    int open;              /* files */
};

void downloads_want(struct downloads *d, const struct download_range *range);
/* Returns what use() returns. A range that was not `wanted` is fetched by itself. If the object is
 * gone or too short, use() is not called, and the result is 0. Other failures are printed. */
[[nodiscard]] int downloads_take(struct downloads *d, const struct download_range *range,
                                 bool wanted, int (*use)(void *arg, struct slice bytes), void *arg);
/* Afterwards it can be used again. */
void downloads_deinit(struct downloads *d);
