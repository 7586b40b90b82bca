/* A balanced tree whose versions share nodes and rows. */
#include "coord/image/row_tree.h"

#include <stdlib.h>

#include "proto/base/vec.h"

struct shared_row {
    atomic_int refs;
    size_t size;
    max_align_t row[]; /* its texts follow it */
};

struct row_tree {
    atomic_int refs;
    int height;
    size_t bytes;
    struct row_tree *child[2]; /* the lower rows, and the higher ones */
    struct shared_row *shared;
};

static struct shared_row *shared_new(const struct row_kind *kind, const void *row)
{
    size_t size = sizeof(struct shared_row) + kind->size;
    FOR_EACH (f, kind->fields, kind->fields_count)
        size += f->type >= FIELD_TEXT ? ROW_VALUE(struct slice, row, f).size : 0;
    struct shared_row *s = mem_zalloc(size);
    atomic_init(&s->refs, 1);
    s->size = size;
    uint8_t *at = (uint8_t *)memcpy(s->row, row, kind->size) + kind->size;
    FOR_EACH (f, kind->fields, kind->fields_count) {
        if (f->type < FIELD_TEXT)
            continue;
        struct slice *text = &ROW_VALUE(struct slice, s->row, f);
        if (text->size > 0)
            memcpy(at, text->data, text->size);
        text->data = at;
        at += text->size;
    }
    return s;
}

static struct shared_row *shared_ref(struct shared_row *s)
{
    atomic_fetch_add_explicit(&s->refs, 1, memory_order_relaxed);
    return s;
}

static void shared_unref(struct shared_row *s)
{
    if (s != nullptr && atomic_fetch_sub_explicit(&s->refs, 1, memory_order_acq_rel) == 1)
        free(s);
}

struct row_tree *row_tree_ref(struct row_tree *t)
{
    if (t != nullptr)
        atomic_fetch_add_explicit(&t->refs, 1, memory_order_relaxed);
    return t;
}

void row_tree_unref(struct row_tree *t)
{
    if (t == nullptr || atomic_fetch_sub_explicit(&t->refs, 1, memory_order_acq_rel) > 1)
        return;
    row_tree_unref(t->child[0]);
    row_tree_unref(t->child[1]);
    shared_unref(t->shared);
    free(t);
}

/* Takes the reference, and returns a node that no other tree has. It needs measure(). */
static struct row_tree *own(struct row_tree *t)
{
    if (t != nullptr && atomic_load_explicit(&t->refs, memory_order_acquire) == 1)
        return t;
    struct row_tree *copy = mem_zalloc(sizeof(*copy));
    atomic_init(&copy->refs, 1);
    if (t != nullptr) {
        copy->child[0] = row_tree_ref(t->child[0]);
        copy->child[1] = row_tree_ref(t->child[1]);
        copy->shared = shared_ref(t->shared);
    }
    row_tree_unref(t);
    return copy;
}

static int height(const struct row_tree *t)
{
    return t != nullptr ? t->height : 0;
}

size_t row_tree_bytes(const struct row_tree *t)
{
    return t != nullptr ? t->bytes : 0;
}

static struct row_tree *measure(struct row_tree *t)
{
    t->height = 1 + MAX(height(t->child[0]), height(t->child[1]));
    t->bytes =
        sizeof(*t) + t->shared->size + row_tree_bytes(t->child[0]) + row_tree_bytes(t->child[1]);
    return t;
}

/* The child on this side takes the node's place. */
static struct row_tree *rotate(struct row_tree *t, int side)
{
    t = own(t);
    struct row_tree *top = own(t->child[side]);
    t->child[side] = top->child[!side];
    top->child[!side] = measure(t);
    return measure(top);
}

static struct row_tree *balance(struct row_tree *t)
{
    int side = height(t->child[1]) > height(t->child[0]);
    struct row_tree *taller = t->child[side];
    if (height(taller) - height(t->child[!side]) < 2)
        return measure(t);
    if (height(taller->child[!side]) > height(taller->child[side]))
        t->child[side] = rotate(taller, !side);
    return rotate(t, side);
}

struct row_tree *row_tree_put(struct row_tree *t, const struct row_kind *kind, const void *row)
{
    int order = t != nullptr ? kind->compare(row, t->shared->row) : 0;
    t = own(t);
    if (order != 0) {
        t->child[order > 0] = row_tree_put(t->child[order > 0], kind, row);
    } else {
        struct shared_row *old = t->shared;
        t->shared = shared_new(kind, row);
        shared_unref(old);
    }
    return balance(t);
}

struct row_tree *row_tree_remove(struct row_tree *t, const struct row_kind *kind, const void *key)
{
    if (t == nullptr)
        return nullptr;
    int order = kind->compare(key, t->shared->row);
    if (order == 0 && t->child[1] == nullptr) {
        struct row_tree *rest = row_tree_ref(t->child[0]);
        row_tree_unref(t);
        return rest;
    }
    t = own(t);
    if (order == 0) { /* the next row moves up */
        const struct row_tree *next = t->child[1];
        while (next->child[0] != nullptr)
            next = next->child[0];
        shared_unref(t->shared);
        t->shared = shared_ref(next->shared);
        key = t->shared->row;
    }
    t->child[order >= 0] = row_tree_remove(t->child[order >= 0], kind, key);
    return balance(t);
}

const void *row_tree_seek(const struct row_tree *t, const struct row_kind *kind, const void *key,
                          enum row_seek how)
{
    const void *nearest = nullptr;
    while (t != nullptr) {
        int order = key != nullptr ? kind->compare(key, t->shared->row) : -1;
        if (order == 0 && how != ROW_AFTER)
            return t->shared->row;
        if (how != ROW_AT && (order < 0) != (how == ROW_UP_TO))
            nearest = t->shared->row;
        t = t->child[order >= 0];
    }
    return nearest;
}
