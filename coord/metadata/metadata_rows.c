/* Changes and loads the rows of each LIST in tables.def. */
#include "coord/metadata/metadata_internal.h"

/* Copies a row's texts to the arena. Many rows may have one long name, so a row shares what it can
 * with the row before it. `before` may be NULL. */
static void texts_copy(struct apply *a, const struct row_kind *kind, void *row, const void *before)
{
    FOR_EACH (f, kind->fields, kind->fields_count) {
        if (f->type < FIELD_TEXT)
            continue;
        struct slice *text = &ROW_VALUE(struct slice, row, f);
        struct slice other = before != nullptr ? ROW_VALUE(struct slice, before, f) : SLICE("");
        *text = slice_equal(*text, other) ? other : arena_copy(a->arena, *text);
    }
}

static void edit(struct apply *a, enum table_id table, const void *rows, size_t count, bool removed)
{
    const struct row_kind *kind = ROW_KINDS[table];
    if (count == 0)
        return;
    char *copies = memcpy(arena_need(a->arena, count * kind->size), rows, count * kind->size);
    for (size_t i = 0; i < count; i++) {
        char *row = copies + i * kind->size;
        texts_copy(a, kind, row, i > 0 ? row - kind->size : nullptr);
        apply_changed(a, (struct change){.kind = CHANGE_ROW, .number = table, .row = row});
    }
    image_edit_rows(apply_image(a), table, copies, (int)count, removed);
}

void apply_put_rows(struct apply *a, enum table_id table, const void *rows, size_t count)
{
    edit(a, table, rows, count, false);
}

void apply_remove_rows(struct apply *a, enum table_id table, const void *rows, size_t count)
{
    edit(a, table, rows, count, true);
}

void apply_remove_rows_of_topic(struct apply *a, enum table_id table, struct uuid topic_id)
{
    const struct row_kind *kind = ROW_KINDS[table];
    const struct row_field *id = kind->fields;
    for (; id->type != FIELD_UUID; id++)
        CHECK(id + 1 < kind->fields + kind->fields_count);
    int count;
    struct buffer found = {0};
    const char *row = image_rows(a->m->img, table, &count);
    for (int i = 0; i < count; i++, row += kind->size)
        if (uuid_equal(ROW_VALUE(struct uuid, row, id), topic_id))
            buffer_append(&found, row, kind->size);
    apply_remove_rows(a, table, found.data, found.size / kind->size);
    buffer_deinit(&found);
}

void metadata_load_rows(struct metadata *m, enum table_id table, const void *rows, int count)
{
    m->img = image_own(m->img);
    image_edit_rows(m->img, table, rows, count, false);
}
