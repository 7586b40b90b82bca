/*
 * Whether bytes are a message. Unknown fields pass. A known field in the encoding of another type
 * does not, though Google's libraries skip it: a record names the schema that it was written with.
 */
#include "proto/base/utf8.h"
#include "proto/formats/protobuf/record_internal.h"

static bool check_fields(struct pb_check *c, const struct pb_message *m, struct slice *bytes,
                         int32_t group, int depth);

static bool refuse(struct pb_check *c, const struct pb_message *m, const struct pb_field *f,
                   const char *reason)
{
    c->message = m;
    c->field = f;
    c->reason = reason;
    return false;
}

static bool is_packed_list(const struct pb_field *f, struct pb_item item)
{
    if (item.wire != PB_WIRE_SIZED || f->label != PB_REPEATED || !pb_is_number(f->wire))
        return false;
    if (f->wire != PB_WIRE_VARINT)
        return item.value % (f->wire == PB_WIRE_32 ? 4 : 8) == 0;
    struct slice rest = pb_item_bytes(item);
    while (pb_take_varint(&rest, &item.value))
        ;
    return rest.size == 0;
}

static bool check_group(struct pb_check *c, const struct pb_message *m, int32_t number,
                        struct slice *rest, int depth)
{
    static const struct pb_message UNKNOWN;
    const struct pb_field *f = pb_field_find(m, number);
    if (f != nullptr && f->type == PB_GROUP)
        return check_fields(c, f->target.message, rest, number, depth + 1);
    return check_fields(c, &UNKNOWN, rest, number, depth + 1) || refuse(c, m, f, c->reason);
}

static bool check_value(struct pb_check *c, const struct pb_message *m, const struct pb_field *f,
                        struct pb_item item, int depth)
{
    if (item.wire != f->wire)
        return is_packed_list(f, item) || refuse(c, m, f, "was written as another type");
    if (f->needs_utf8)
        return utf8_is_valid(pb_item_bytes(item)) || refuse(c, m, f, "is not valid UTF-8");
    return f->type != PB_MESSAGE || pb_check(c, f->target.message, pb_item_bytes(item), depth + 1);
}

/* Reads to the end of the bytes, or, if `group` is not 0, to the end of that group. */
static bool check_fields(struct pb_check *c, const struct pb_message *m, struct slice *bytes,
                         int32_t group, int depth)
{
    if (depth > SCHEMA_DEPTH_MAX)
        return refuse(c, m, nullptr, nullptr);
    uint64_t seen[PB_REQUIRED_MAX / 64];
    for (size_t i = 0; i * 64 < m->required.count; i++)
        seen[i] = 0;
    while (bytes->size > 0 || group != 0) {
        struct pb_item item;
        if (!pb_take_tag(bytes, &item) || (item.wire == PB_WIRE_GROUP_END && item.number != group))
            return refuse(c, m, nullptr, "has no valid tag where a field should begin");
        if (item.wire == PB_WIRE_GROUP_END)
            break;
        const struct pb_field *f = pb_field_find(m, item.number);
        if (item.wire == PB_WIRE_GROUP && !check_group(c, m, item.number, bytes, depth))
            return false;
        if (item.wire != PB_WIRE_GROUP && !pb_take_value(bytes, &item))
            return refuse(c, m, f, "is cut off");
        if (f == nullptr)
            c->saw_unknown = true;
        else if (!check_value(c, m, f, item, depth))
            return false;
        else if (f->label == PB_REQUIRED)
            seen[f->required_index / 64] |= 1ull << f->required_index % 64;
    }
    for (size_t i = 0; i < m->required.count && !c->allows_missing; i++)
        if ((seen[i / 64] >> i % 64 & 1) == 0)
            return refuse(c, m, m->required.items[i], "is required, but missing");
    return true;
}

bool pb_check(struct pb_check *c, const struct pb_message *m, struct slice bytes, int depth)
{
    return check_fields(c, m, &bytes, 0, depth);
}

void pb_check_explain(const struct pb_check *c, struct buffer *why)
{
    const struct pb_field *f = c->field;
    if (c->reason == nullptr)
        buffer_printf(why, "the record is nested deeper than %d levels", SCHEMA_DEPTH_MAX);
    else if (f == nullptr)
        buffer_printf(why, "%.*s: the message %s", SLICE_ARG(c->message->decl.full_name),
                      c->reason);
    else
        buffer_printf(why, "%.*s.%.*s: field %d (%.*s) %s", SLICE_ARG(c->message->decl.full_name),
                      SLICE_ARG(pb_field_key(f)), f->number, SLICE_ARG(pb_field_type_name(f)),
                      c->reason);
}
