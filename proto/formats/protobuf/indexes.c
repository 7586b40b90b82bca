/*
 * A record names its message by a path of positions: among the file's messages, then among those
 * nested in it.
 *
 * Producers disagree on nested positions. Most count the entry of a map where protoc put it; Java's
 * leaves entries out if it normalizes. And text with `map<,>` has lost that place, since it is
 * printed with the fields first. So there are two orders:
 *
 *   0   the `message` statements, then the implied messages, as in Confluent's registry
 *   1   the implied messages first; map entries with a statement of their own are left out
 *
 * The second counts only if the first names no message, or if the body fits the second alone.
 */
#include "proto/formats/protobuf/record_internal.h"

void pb_indexes_assign(struct arena *arena, struct pb_message *parent)
{
    for (int pass = 0; pass < 2; pass++) {
        PB_FOR_EACH (m, parent->nested) {
            if (m->implied == pass) {
                m->index = (uint32_t)parent->by_index[0].count;
                PB_PUSH(arena, parent->by_index[0], m);
            } else if (m->implied || !m->is_map_entry) {
                PB_PUSH(arena, parent->by_index[1], m);
            }
        }
    }
}

/* The varints are in zigzag form. */
static bool take_index(struct slice *rest, uint64_t *index)
{
    if (!pb_take_varint(rest, index) || *index % 2 != 0)
        return false;
    *index /= 2;
    return true;
}

static const struct pb_message *step(const struct pb_message *parent, int order, uint64_t index)
{
    if (parent == nullptr || index >= parent->by_index[order].count)
        return nullptr;
    const struct pb_message *m = parent->by_index[order].items[index];
    return m->is_map_entry ? nullptr : m;
}

static bool fits_exactly(const struct pb_message *m, struct slice body)
{
    struct pb_check check = {0};
    return pb_check(&check, m, body, 0) && !check.saw_unknown;
}

static void explain_path(const uint64_t *path, size_t count, struct buffer *why)
{
    buffer_printf(why, "the schema has no message at the indexes [");
    for (size_t i = 0; i < count; i++)
        buffer_printf(why, "%llu%s", (unsigned long long)path[i], i + 1 < count ? ", " : "]");
}

const struct pb_message *pb_indexes_read(const struct pb_schema *schema,
                                         struct schema_record *record, struct buffer *why)
{
    struct slice *rest = slice_is_null(record->indexes) ? &record->body : &record->indexes;
    uint64_t count = 0, path[PB_DEPTH_MAX];
    path[0] = 0;
    bool valid = take_index(rest, &count) && count <= PB_DEPTH_MAX;
    for (size_t i = 0; valid && i < count; i++)
        valid = take_index(rest, &path[i]);
    if (!valid || record->indexes.size > 0) {
        if (why != nullptr)
            buffer_printf(why, "the id is not followed by message indexes, such as one byte 00");
        return nullptr;
    }
    count = MAX(count, 1u);
    const struct pb_message *first = &schema->file->top, *second = first;
    for (size_t i = 0; i < count; i++) {
        first = step(first, 0, path[i]);
        second = step(second, 1, path[i]);
    }
    if (first == nullptr && second == nullptr && why != nullptr)
        explain_path(path, count, why);
    if (first == nullptr || second == nullptr || first == second)
        return first ?: second;
    return !fits_exactly(first, record->body) && fits_exactly(second, record->body) ? second
                                                                                    : first;
}

void pb_indexes_write(const struct pb_message *m, struct buffer *out)
{
    uint64_t count = 0, path[PB_DEPTH_MAX];
    for (const struct pb_decl *at = &m->decl; at->kind == PB_IS_MESSAGE; at = at->scope)
        path[count++] = ((const struct pb_message *)at)->index;
    if (count == 1 && m->index == 0)
        count = 0;
    pb_put_varint(out, 2 * count);
    while (count > 0)
        pb_put_varint(out, 2 * path[--count]);
}
