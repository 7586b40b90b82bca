/*
 * Sorted lists of rows in an image. A list never changes: an edit makes the next one, which shares
 * the texts of the rows that stay. So an edit costs one pass over the list, also when it adds
 * thousands of rows. Each LIST of tables.def has one. A list that is large, and changes row by
 * row, is a tree instead (row_tree.h).
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/check.h"

/* The types from FIELD_TEXT on are slices. */
enum field_type { FIELD_U8, FIELD_I8, FIELD_I32, FIELD_I64, FIELD_UUID, FIELD_TEXT, FIELD_BLOB };

struct row_field {
    enum field_type type;
    size_t at;
};

/* A member of a row's struct. A slice is TEXT, unless it is a ROW_BLOB(). Null becomes empty. */
/* clang-format off */
#define ROW_FIELD(row, member)                                                                     \
    {_Generic(((struct row *)0)->member, bool: FIELD_U8, uint8_t: FIELD_U8, int8_t: FIELD_I8,      \
              int32_t: FIELD_I32, int64_t: FIELD_I64, struct uuid: FIELD_UUID,                     \
              struct slice: FIELD_TEXT), offsetof(struct row, member)}
#define ROW_BLOB(row, member) {FIELD_BLOB, offsetof(struct row, member)}
/* clang-format on */
#define ROW_VALUE(type, row, field) (*(type *)(void *)((char *)(row) + (field)->at))

struct row_kind {
    size_t size;
    int (*compare)(const void *, const void *);
    const struct row_field *fields;
    int fields_count;
    bool large;
};

/* Describes the rows of a LIST: their struct, a function that compares their primary keys, and a
 * field for each column of the SQL, in its order. */
#define ROWS(...) ROWS_OF_KIND(false, __VA_ARGS__)
/* The same for a tree. It is read with image_seek_row(), not with image_rows(). */
#define LARGE_ROWS(...) ROWS_OF_KIND(true, __VA_ARGS__)
#define ROWS_OF_KIND(large, table, row, compare, ...)                                              \
    static const struct row_field table##_fields[] = {__VA_ARGS__};                                \
    const struct row_kind table##_rows = {sizeof(struct row), compare, table##_fields,             \
                                          ARRAY_COUNT(table##_fields), large}

extern const struct row_kind *const ROW_KINDS[TABLES_COUNT]; /* NULL: the table is no LIST */

struct image_list {
    atomic_int refs;
    const struct row_kind *kind;
    int64_t version; /* index of the image that it was made for */
    int count;
    char *rows;
    struct row_tree *tree; /* in place of `rows`, if the kind is large */
};

/* All rows, sorted. They belong to the image. */
const void *image_rows(const struct image *img, enum table_id table, int *count);
/* The row with the primary key of `key`, or NULL. */
const void *image_find_row(const struct image *img, enum table_id table, const void *key);

/* For LARGE_ROWS: the row that is nearest to `key` in this way, or NULL. A NULL key stands before
 * all rows. */
enum row_seek { ROW_AT, ROW_FROM, ROW_AFTER, ROW_UP_TO };
const void *image_seek_row(const struct image *img, enum table_id table, const void *key,
                           enum row_seek how);
/* For LARGE_ROWS: their memory. It differs between builds, so no command may depend on it. */
size_t image_rows_bytes(const struct image *img, enum table_id table);
int image_rows_count(const struct image *img, enum table_id table);

/* Adds or replaces copies of the rows, or removes them. It needs an image with refs == 1. A command
 * calls apply_put_rows() or apply_remove_rows() instead. */
void image_edit_rows(struct image *img, enum table_id table, const void *rows, int count,
                     bool removed);
void image_list_ref(struct image_list *list); /* NULL is fine for both */
void image_list_unref(struct image_list *list);
