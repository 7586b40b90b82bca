/* Copies, merges and searches the sorted lists of an image. */
#include "coord/image/image_list.h"

#include <stdlib.h>

#include "coord/image/row_tree.h"
#include "proto/base/check.h"
#include "proto/base/vec.h"

#define TABLE(...)
#define LIST(name, ...) extern const struct row_kind name##_rows;
#include "coord/image/tables.def"

const struct row_kind *const ROW_KINDS[TABLES_COUNT] = {
#define TABLE(...)
#define LIST(name, ...) [TABLE_##name] = &name##_rows,
#include "coord/image/tables.def"
};

/* The texts of one row, in one piece of memory. The row's first slice points to its beginning. */
struct texts {
    atomic_int refs;
    uint8_t bytes[];
};

/* NULL for a row without slices. */
static struct texts *texts_of(const struct row_kind *kind, void *row)
{
    FOR_EACH (f, kind->fields, kind->fields_count)
        if (f->type >= FIELD_TEXT)
            return CONTAINER_OF(ROW_VALUE(struct slice, row, f).data, struct texts, bytes);
    return nullptr;
}

void image_list_ref(struct image_list *list)
{
    if (list != nullptr)
        atomic_fetch_add_explicit(&list->refs, 1, memory_order_relaxed);
}

void image_list_unref(struct image_list *list)
{
    if (list == nullptr || atomic_fetch_sub_explicit(&list->refs, 1, memory_order_acq_rel) > 1)
        return;
    row_tree_unref(list->tree);
    for (int i = 0; !list->kind->large && i < list->count; i++) {
        struct texts *texts = texts_of(list->kind, list->rows + (size_t)i * list->kind->size);
        if (texts != nullptr &&
            atomic_fetch_sub_explicit(&texts->refs, 1, memory_order_acq_rel) == 1)
            free(texts);
    }
    free(list->rows);
    free(list);
}

/* Appends a row that shares its texts with `row`. */
static void push_shared(struct image_list *list, void *row)
{
    struct texts *texts = texts_of(list->kind, row);
    if (texts != nullptr)
        atomic_fetch_add_explicit(&texts->refs, 1, memory_order_relaxed);
    memcpy(list->rows + (size_t)list->count++ * list->kind->size, row, list->kind->size);
}

/* Appends a row with texts of its own. */
static void push_copy(struct image_list *list, const void *row)
{
    const struct row_kind *kind = list->kind;
    char *to = list->rows + (size_t)list->count++ * kind->size;
    memcpy(to, row, kind->size);
    size_t size = 0;
    FOR_EACH (f, kind->fields, kind->fields_count)
        size += f->type >= FIELD_TEXT ? ROW_VALUE(struct slice, to, f).size : 0;
    uint8_t *at = nullptr;
    FOR_EACH (f, kind->fields, kind->fields_count) {
        if (f->type < FIELD_TEXT)
            continue;
        if (at == nullptr) {
            struct texts *texts = mem_alloc(sizeof(*texts) + size);
            atomic_init(&texts->refs, 1);
            at = texts->bytes;
        }
        struct slice *text = &ROW_VALUE(struct slice, to, f);
        if (text->size > 0)
            memcpy(at, text->data, text->size);
        text->data = at;
        at += text->size;
    }
}

/* Makes the next list. `changes` are sorted rows that are added or replaced, or else removed. */
static void merge(struct image_list *next, const struct image_list *old, const char *changes,
                  int count, bool removed)
{
    const struct row_kind *kind = next->kind;
    int old_count = old != nullptr ? old->count : 0;
    for (int i = 0, j = 0; i < old_count || j < count;) {
        char *row = i < old_count ? old->rows + (size_t)i * kind->size : nullptr;
        const char *change = j < count ? changes + (size_t)j * kind->size : nullptr;
        int order = row == nullptr ? 1 : change == nullptr ? -1 : kind->compare(row, change);
        if (order < 0) {
            push_shared(next, row);
            i++;
            continue;
        }
        j++;
        if (j < count && kind->compare(change, changes + (size_t)j * kind->size) == 0)
            continue; /* the change is named twice */
        i += order == 0;
        if (!removed)
            push_copy(next, change);
    }
}

static void tree_edit(struct image_list *list, const char *row, int count, bool removed)
{
    const struct row_kind *kind = list->kind;
    for (int i = 0; i < count; i++, row += kind->size) {
        list->count += !removed - (row_tree_seek(list->tree, kind, row, ROW_AT) != nullptr);
        list->tree = (removed ? row_tree_remove : row_tree_put)(list->tree, kind, row);
    }
}

void image_edit_rows(struct image *img, enum table_id table, const void *rows, int count,
                     bool removed)
{
    const struct row_kind *kind = ROW_KINDS[table];
    struct image_list *old = img->lists[table];
    struct image_list *next = img->lists[table] = mem_zalloc(sizeof(*next));
    int old_count = old != nullptr ? old->count : 0;
    atomic_init(&next->refs, 1);
    next->kind = kind;
    next->version = img->index;
    if (kind->large) {
        next->count = old_count;
        next->tree = old != nullptr ? row_tree_ref(old->tree) : nullptr;
        tree_edit(next, rows, count, removed);
    } else {
        char *sorted = mem_alloc((size_t)count * kind->size);
        if (count > 0)
            memcpy(sorted, rows, (size_t)count * kind->size);
        qsort(sorted, (size_t)count, kind->size, kind->compare);
        next->rows = mem_alloc(((size_t)old_count + (size_t)(removed ? 0 : count)) * kind->size);
        merge(next, old, sorted, count, removed);
        free(sorted);
    }
    image_list_unref(old);
}

const void *image_rows(const struct image *img, enum table_id table, int *count)
{
    const struct image_list *list = img->lists[table];
    CHECK(list == nullptr || !list->kind->large);
    *count = image_rows_count(img, table);
    return list != nullptr ? list->rows : nullptr;
}

const void *image_find_row(const struct image *img, enum table_id table, const void *key)
{
    const struct image_list *list = img->lists[table];
    if (list == nullptr || list->count == 0)
        return nullptr;
    if (list->kind->large)
        return row_tree_seek(list->tree, list->kind, key, ROW_AT);
    return bsearch(key, list->rows, (size_t)list->count, list->kind->size, list->kind->compare);
}

const void *image_seek_row(const struct image *img, enum table_id table, const void *key,
                           enum row_seek how)
{
    const struct image_list *list = img->lists[table];
    CHECK(ROW_KINDS[table]->large);
    return list != nullptr ? row_tree_seek(list->tree, list->kind, key, how) : nullptr;
}

size_t image_rows_bytes(const struct image *img, enum table_id table)
{
    return img->lists[table] != nullptr ? row_tree_bytes(img->lists[table]->tree) : 0;
}

int image_rows_count(const struct image *img, enum table_id table)
{
    return img->lists[table] != nullptr ? img->lists[table]->count : 0;
}
