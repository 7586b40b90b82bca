/* Reads the batches in a partition's folder that no node uses. The folder may be damaged. */
#pragma once

#include "proto/base/vec.h"
#include "proto/records.h"

struct folder {
    const char *path;
    VEC(int64_t) segments; /* base offsets, sorted */
    int64_t start_offset;  /* records below it were deleted */
    bool journaled;        /* the node's journal may have newer records */
};

struct folder_visitor {
    void *arg;
    /* A batch with a right checksum. Returns an exit status; reading ends unless it is 0. */
    int (*batch)(void *arg, struct slice batch, const struct batch_header *h);
    /* These bytes of a file are no batches, or could not be read. */
    void (*damage)(void *arg, const char *file, int64_t position, int64_t end);
};

/* Call folder_close() afterwards, also after an error. */
int folder_open(struct folder *f, const char *path);
void folder_close(struct folder *f);
/* Reads one file of batches. */
int folder_read_file(const char *path, const struct folder_visitor *v);
int folder_read(const struct folder *f, const struct folder_visitor *v);
