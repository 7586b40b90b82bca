/* Writes a record as JSON. It is checked first, so only a limit can stop the writing. */
#include <math.h>

#include "proto/base/base64.h"
#include "proto/base/utf8.h"
#include "proto/formats/protobuf/record_internal.h"

enum { VALUE_NULL = 1, VALUE_NUMBER }; /* fields of google.protobuf.Value */

struct decoder {
    const struct pb_schema *schema;
    struct buffer *json;
    struct pb_stack stack;
    int depth;
};

static void show_message(struct decoder *d, const struct pb_message *m, struct pb_span parts);

static bool has_room(const struct decoder *d)
{
    return d->json->size <= SCHEMA_OUTPUT_MAX && !d->stack.is_full;
}

/* Of a longer value, only enough is written to go beyond the limit. */
static struct slice limited(struct pb_item item)
{
    item.value = MIN(item.value, SCHEMA_OUTPUT_MAX);
    return pb_item_bytes(item);
}

static void show_integer(struct buffer *json, __int128 number, bool quoted)
{
    json_raw(json, slice_of("\"", quoted));
    pb_integer_print(json, number);
    buffer_append(json, "\"", quoted);
}

static void show_base64(struct buffer *json, struct slice bytes)
{
    json_raw(json, SLICE("\""));
    base64_append(json, bytes);
    buffer_append(json, "\"", 1);
}

static void show_enum(struct buffer *json, const struct pb_enum *e, int32_t number)
{
    const struct pb_constant *c = pb_constant_find(e, number);
    if (c == nullptr)
        json_number(json, number);
    else
        json_text(json, e->is_null ? SLICE_NULL : c->decl.name);
}

static void show_value(struct decoder *d, const struct pb_field *f, struct pb_item item,
                       struct pb_span parts)
{
    if (f->target.message != nullptr)
        show_message(d, f->target.message, parts);
    else if (f->type == PB_STRING)
        (f->needs_utf8 ? json_text : json_bytes)(d->json, limited(item));
    else if (f->type == PB_BYTES)
        show_base64(d->json, limited(item));
    else if (f->type == PB_ENUM)
        show_enum(d->json, f->target.enumeration, (int32_t)item.value);
    else if (f->type == PB_BOOL)
        json_bool(d->json, item.value != 0);
    else if (f->type == PB_DOUBLE)
        json_double(d->json, pb_real_decode(f->type, item.value));
    else if (f->type == PB_FLOAT)
        json_float(d->json, (float)pb_real_decode(f->type, item.value));
    else
        show_integer(d->json, pb_integer_decode(f->type, item.value), PB_TYPES[f->type].bits == 64);
}

/* --- Maps --- */

struct entry {
    struct slice text;
    int64_t number;
    size_t position;
};

ORDER_BY_THREE(by_key, struct entry, number, text, position)

static struct pb_span gather_entry(struct decoder *d, const struct pb_message *m, size_t position,
                                   struct pb_item *key, struct pb_span *value)
{
    struct pb_span all = pb_gather(&d->stack, m, (struct pb_span){position, position + 1});
    struct pb_span rest = all;
    *key = pb_last(&d->stack, pb_take_run(&d->stack, &rest, 1));
    *value = pb_take_run(&d->stack, &rest, 2);
    return all;
}

static void show_key(struct buffer *json, enum pb_type type, struct pb_item key)
{
    if (type == PB_BOOL)
        json_text(json, key.value != 0 ? SLICE("true") : SLICE("false"));
    else if (type != PB_STRING)
        show_integer(json, pb_integer_decode(type, key.value), true);
    else
        json_text(json, limited(key));
    buffer_append(json, ":", 1);
}

/* In proto2 a string may have any bytes, but a key of JSON may not. */
static bool has_text_keys(struct decoder *d, const struct pb_message *m, struct pb_span run)
{
    const struct pb_field *f = m->by_number.items[0];
    bool all = true;
    for (size_t i = run.first; all && f->type == PB_STRING && !f->needs_utf8 && i < run.end; i++) {
        struct pb_item key;
        pb_release(&d->stack, gather_entry(d, m, i, &key, &(struct pb_span){0}));
        all = utf8_is_valid(pb_item_bytes(key));
    }
    return all;
}

/* The entries are sorted, so that the last one of each key can be found. */
static void show_map(struct decoder *d, const struct pb_message *m, struct pb_span run)
{
    enum pb_type type = m->by_number.items[0]->type;
    size_t count = run.end - run.first;
    struct entry *entries = mem_zalloc((count + 1) * sizeof(*entries));
    struct pb_item key;
    struct pb_span value;
    for (size_t i = 0; i < count; i++) {
        pb_release(&d->stack, gather_entry(d, m, run.first + i, &key, &value));
        entries[i].position = run.first + i;
        entries[i].text = type == PB_STRING ? pb_item_bytes(key) : SLICE("");
        entries[i].number = type == PB_STRING ? 0 : (int64_t)pb_integer_decode(type, key.value);
    }
    qsort(entries, count, sizeof(*entries), by_key);
    json_open(d->json, '{');
    for (const struct entry *e = entries, *end = e + count; e < end && has_room(d); e++) {
        if (e + 1 < end && e->number == e[1].number && slice_equal(e->text, e[1].text))
            continue;
        struct pb_span all = gather_entry(d, m, e->position, &key, &value);
        show_key(d->json, type, key);
        show_value(d, m->by_number.items[1], pb_last(&d->stack, value), value);
        pb_release(&d->stack, all);
    }
    json_close(d->json, '}');
    free(entries);
}

/* --- Messages --- */

static void show_field(struct decoder *d, const struct pb_field *f, struct pb_span run)
{
    if (f->label != PB_REPEATED) {
        show_value(d, f, pb_last(&d->stack, run), run);
    } else if (pb_is_map(f) && has_text_keys(d, f->target.message, run)) {
        show_map(d, f->target.message, run);
    } else {
        json_open(d->json, '[');
        for (struct pb_values v = {.rest = run}; has_room(d) && pb_next_value(&d->stack, f, &v);)
            show_value(d, f, v.item, v.parts);
        json_close(d->json, ']');
    }
}

static void show_unknown(struct decoder *d, int32_t number, struct pb_span run)
{
    bool is_list = run.end - run.first > 1;
    show_key(d->json, PB_INT32, (struct pb_item){.value = (uint64_t)number});
    buffer_append(d->json, "[", is_list);
    for (size_t i = run.first; i < run.end && has_room(d); i++) {
        struct pb_item item = d->stack.all.items[i];
        if (pb_is_number(item.wire))
            show_integer(d->json, item.value, item.value > UINT32_MAX);
        else
            json_bytes(d->json, limited(item));
    }
    buffer_append(d->json, "]", is_list);
}

/* Zeros and empty lists are never written, but they are shown, so that a search finds them. */
static void show_fields(struct decoder *d, const struct pb_message *m, struct pb_span rest)
{
    struct pb_fields always = m->without_presence;
    for (size_t i = 0; (rest.first < rest.end || i < always.count) && has_room(d);) {
        int32_t number = rest.first < rest.end ? d->stack.all.items[rest.first].number : INT32_MAX;
        if (i < always.count && always.items[i]->number <= number)
            number = always.items[i++]->number;
        const struct pb_field *f = pb_field_find(m, number);
        struct pb_span run = pb_take_run(&d->stack, &rest, number);
        if (f == nullptr) {
            show_unknown(d, number, run);
        } else {
            json_key_slice(d->json, pb_field_key(f));
            show_field(d, f, run);
        }
    }
}

static bool show_any(struct decoder *d, struct pb_span items)
{
    struct slice url = limited(pb_last(&d->stack, pb_take_run(&d->stack, &items, 1)));
    struct slice bytes = pb_item_bytes(pb_last(&d->stack, items));
    const struct pb_message *m = pb_any_type(d->schema, url);
    if (m == nullptr || !utf8_is_valid(url) || !pb_check(&(struct pb_check){0}, m, bytes, d->depth))
        return false;
    struct pb_span whole = pb_stack_push(&d->stack, bytes);
    json_open(d->json, '{');
    json_key_text(d->json, "@type", url);
    if (m->known != nullptr) {
        json_key(d->json, "value");
        show_message(d, m, whole);
    } else {
        show_fields(d, m, pb_gather(&d->stack, m, whole));
    }
    json_close(d->json, '}');
    return true;
}

/* "NaN" would be read as a string, and a NullValue other than 0 as a number. */
static bool has_json(struct pb_item kind)
{
    if (kind.number == VALUE_NUMBER)
        return isfinite(pb_real_decode(PB_DOUBLE, kind.value));
    return kind.number != VALUE_NULL || (int32_t)kind.value == 0;
}

/* Whether a Struct could be taken for a message that is shown by its fields. */
static bool has_fields_key(struct decoder *d, const struct pb_field *f, struct pb_span run)
{
    struct slice start = SLICE(PB_FIELDS_KEY_START);
    bool has = false;
    for (size_t i = run.first; !has && pb_is_map(f) && i < run.end; i++) {
        struct pb_item key;
        pb_release(&d->stack, gather_entry(d, f->target.message, i, &key, &(struct pb_span){0}));
        has = key.wire == PB_WIRE_SIZED && key.value >= start.size &&
              memcmp(key.data, start.data, start.size) == 0;
    }
    return has;
}

/* False if the message does not fit its own form. Then it is shown by its fields. */
static bool show_known(struct decoder *d, const struct pb_message *m, struct pb_span items)
{
    int32_t last = pb_last(&d->stack, items).number;
    if ((size_t)last > m->by_number.count)
        return false;
    if (m->known->form == PB_AS_TEXT)
        return m->known->show(d->stack.all.items + items.first, items.end - items.first, d->json);
    if (m->known->form == PB_AS_ANY)
        return show_any(d, items);
    if (last > 0 && d->stack.all.items[items.first].number != last)
        return false;
    if (m->known->form == PB_AS_VALUE ? !has_json(pb_last(&d->stack, items))
                                      : has_fields_key(d, pb_field_find(m, 1), items))
        return false;
    show_field(d, pb_field_find(m, MAX(last, 1)), items);
    return true;
}

static bool has_shown_keys(const struct decoder *d, const struct pb_message *other,
                           const struct pb_message *m, struct pb_span items)
{
    PB_FOR_EACH (f, m->without_presence)
        if (pb_field_named(other, pb_field_key(f)) == nullptr)
            return false;
    for (size_t i = items.first; i < items.end;) {
        int32_t number = d->stack.all.items[i].number;
        const struct pb_field *f = pb_field_find(m, number);
        if (f != nullptr && pb_field_named(other, pb_field_key(f)) == nullptr)
            return false;
        while (i < items.end && d->stack.all.items[i].number == number)
            i++;
    }
    return true;
}

/* Whether the fields alone could be encoded as something else. A record is taken for the file's
 * first message, or for the one that its producer names. */
static bool needs_type(const struct decoder *d, const struct pb_message *m, struct pb_span items)
{
    const struct pb_file *file = d->schema->file;
    size_t steps = 0;
    if (m->known != nullptr || d->depth > 1 || m == file->top.by_index[0].items[0])
        return false;
    PB_FOR_EACH (other, d->schema->messages) {
        if (other == m || other->decl.file != file || other->is_map_entry)
            continue;
        steps += items.end - items.first;
        if (steps > SCHEMA_COMPARE_STEPS_MAX || has_shown_keys(d, other, m, items))
            return true;
    }
    return false;
}

static void show_message(struct decoder *d, const struct pb_message *m, struct pb_span parts)
{
    struct pb_span items = pb_gather(&d->stack, m, parts);
    d->depth++;
    if (m->known == nullptr || !show_known(d, m, items)) {
        bool is_wrapped = m->known != nullptr && pb_takes_any_object(m->known);
        json_open(d->json, '{');
        if (is_wrapped)
            buffer_printf(d->json, "\"@" SLICE_FMT "\":{", SLICE_ARG(m->decl.full_name));
        if (needs_type(d, m, items))
            json_key_text(d->json, "@type", m->decl.full_name);
        show_fields(d, m, items);
        buffer_append(d->json, "}", is_wrapped);
        json_close(d->json, '}');
    }
    d->depth--;
    pb_release(&d->stack, items);
}

bool pb_decode(const void *parsed, struct schema_record record, struct buffer *json,
               struct buffer *why)
{
    const struct pb_message *m = pb_indexes_read(parsed, &record, why);
    struct pb_check check = {0};
    if (m == nullptr)
        return false;
    if (!pb_check(&check, m, record.body, 0)) {
        pb_check_explain(&check, why);
        return false;
    }
    if (json == nullptr)
        return true;
    struct decoder d = {.schema = parsed, .json = json};
    show_message(&d, m, pb_stack_push(&d.stack, record.body));
    pb_stack_deinit(&d.stack);
    if (d.stack.is_full)
        buffer_printf(why, "the record needs more than %d bytes of memory", SCHEMA_MEMORY_MAX);
    else if (!has_room(&d))
        buffer_printf(why, "the record has more than %d bytes as JSON", SCHEMA_OUTPUT_MAX);
    return has_room(&d);
}
