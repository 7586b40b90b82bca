/*
 * The rows of a large list (image_list.h), as an AVL tree. Trees share their nodes. An edit copies
 * only the shared ones on its path, so readers of other trees see no change. NULL is empty.
 */
#pragma once

#include "coord/image/image_list.h"

struct row_tree *row_tree_ref(struct row_tree *t);
void row_tree_unref(struct row_tree *t);

/* Both take the reference, and return the next tree. The row is copied with its texts. */
struct row_tree *row_tree_put(struct row_tree *t, const struct row_kind *kind, const void *row);
struct row_tree *row_tree_remove(struct row_tree *t, const struct row_kind *kind, const void *key);

/* See image_seek_row(). */
const void *row_tree_seek(const struct row_tree *t, const struct row_kind *kind, const void *key,
                          enum row_seek how);
size_t row_tree_bytes(const struct row_tree *t);
