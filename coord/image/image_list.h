/*
 * Sorted lists of rows in an image. A list never changes: an edit makes the next one, which shares
 * the texts of the rows that stay. So an edit costs one pass over the list, also when it adds
 * thousands of rows. For the files of this folder.
 */
#pragma once

#include "coord/image/image.h"

/* What the lists differ in. */
struct row_kind {
    size_t size;
    size_t slices_at; /* where the row has its slices, one after the other */
    int slices;
    int (*compare)(const void *, const void *);
};

struct image_list {
    atomic_int refs;
    const struct row_kind *kind;
    int64_t version; /* index of the image that it was made for */
    int count;
    char *rows;
};

/* Replaces *list. `changes` are rows that are added or replaced, or else removed. */
void image_list_edit(struct image *img, struct image_list **list, const struct row_kind *kind,
                     const void *changes, int count, bool removed);
/* NULL when the list has no row that compares equal. */
void *image_list_find(const struct image_list *list, const void *row);
