/*
 * Writes JSON in Avro's binary encoding. It takes what decode.c writes, and defaults, which know no
 * logical types and have one character for each byte.
 */
#include <endian.h>
#include <math.h>

#include "proto/base/vec.h"
#include "proto/formats/avro/avro.h"
#include "proto/formats/decimal.h"

enum notation {
    READABLE,
    DEFAULT,
    /* Only a check. Like Java, it takes any string for bytes or a symbol, and any number as
     * real. */
    DEFAULT_CHECK,
};

struct encoder {
    struct buffer *out, *why;
    const struct avro_path *path;
    enum notation notation;
    size_t steps;
    int depth;
    int trials;   /* above 0, another branch may still fit, so nothing is reported */
    bool gave_up; /* at a limit */
};

static bool value_put(struct encoder *e, const struct avro_type *t, const struct json *value);

static bool reports(const struct encoder *e)
{
    return e->trials == 0 && !e->gave_up;
}

static bool misfit(struct encoder *e, const struct avro_type *t, const struct json *value)
{
    static const char *const KINDS[] = {"null", "false", "true", "", "\"", "a list", "an object"};
    if (!reports(e))
        return false;
    avro_refuse(e->why, e->path, "%s%s" SLICE_FMT "%s does not fit; expected ",
                e->notation == READABLE ? "" : "the default ", KINDS[value->kind],
                SLICE_ARG(avro_excerpt(value->text)), value->kind == JSON_STRING ? "\"" : "");
    if (e->notation == READABLE)
        avro_value_describe(e->why, t);
    else
        avro_describe(e->why, t);
    if (e->notation != READABLE && value->kind == JSON_NULL)
        buffer_printf(e->why, ", or make the type a union with \"null\"");
    return false;
}

static void long_put(struct encoder *e, int64_t value)
{
    uint64_t rest = ((uint64_t)value << 1) ^ (value < 0 ? UINT64_MAX : 0);
    for (; rest >= 0x80; rest >>= 7)
        buffer_append(e->out, &(uint8_t){(uint8_t)(rest | 0x80)}, 1);
    buffer_append(e->out, &(uint8_t){(uint8_t)rest}, 1);
}

static void sized_put(struct encoder *e, struct slice bytes)
{
    long_put(e, (int64_t)bytes.size);
    buffer_append_slice(e->out, bytes);
}

/* 1.0 and 1e3 are whole numbers, but only where no branch for real numbers could still take
 * them. */
static bool whole_read(const struct encoder *e, struct slice text, int64_t max, int64_t *out)
{
    __int128 number;
    if (slice_to_number(text, -max - 1, max, out))
        return true;
    if (e->notation != READABLE || e->trials > 0 || !decimal_read_whole(text, &number))
        return false;
    *out = (int64_t)number;
    return number >= -max - 1 && number <= max;
}

/* A long may be a string, since JavaScript has no number for a large one. */
static bool whole_put(struct encoder *e, const struct avro_type *t, const struct json *value)
{
    int64_t number = 0, max = t->kind == AVRO_INT ? INT32_MAX : INT64_MAX;
    bool is_text = value->kind == JSON_STRING && e->notation == READABLE, good = false;
    if (is_text && t->logical != nullptr)
        good = avro_time_read(t, value->text, &number);
    else if (value->kind == JSON_NUMBER || (is_text && t->kind == AVRO_LONG))
        good = whole_read(e, value->text, max, &number);
    long_put(e, number);
    return good;
}

static bool real_put(struct encoder *e, const struct avro_type *t, const struct json *value)
{
    union {
        double wide;
        float narrow;
        uint64_t bits;
        uint32_t half;
    } number;
    if (!format_real_read(value, t->kind == AVRO_FLOAT, &number.wide))
        return e->notation == DEFAULT_CHECK && value->kind == JSON_NUMBER;
    if (value->kind == JSON_STRING && isfinite(number.wide))
        return false;
    if (t->kind == AVRO_FLOAT) {
        number.narrow = (float)number.wide;
        buffer_append(e->out, &(uint32_t){htole32(number.half)}, 4);
    } else {
        buffer_append(e->out, &(uint64_t){htole64(number.bits)}, 8);
    }
    return true;
}

static bool characters_read(const struct json *value, struct buffer *out)
{
    for (size_t i = 0; i < value->text.size; i++) {
        uint8_t c = value->text.data[i];
        if (c > 0xc3) /* above U+00FF */
            return false;
        if (c >= 0x80)
            c = (uint8_t)(c << 6 | (value->text.data[++i] & 0x3f));
        buffer_append(out, &c, 1);
    }
    return value->kind == JSON_STRING;
}

static bool bytes_put(struct encoder *e, const struct avro_type *t, const struct json *value)
{
    struct buffer bytes = {0};
    bool good = e->notation == READABLE ? avro_bytes_read(t, value, &bytes)
                                        : characters_read(value, &bytes);
    e->steps += bytes.size / 16;
    if (t->kind == AVRO_BYTES)
        long_put(e, (int64_t)bytes.size);
    else
        good &= bytes.size == t->count;
    buffer_append_slice(e->out, buffer_slice(&bytes));
    buffer_deinit(&bytes);
    return good;
}

/* It reports nothing. */
static bool simple_put(struct encoder *e, const struct avro_type *t, const struct json *value)
{
    const struct avro_member *symbol;
    if (e->notation == DEFAULT_CHECK && t->kind >= AVRO_BYTES)
        return value->kind == JSON_STRING;
    switch (t->kind) {
    case AVRO_NULL:
        return value->kind == JSON_NULL;
    case AVRO_BOOLEAN:
        buffer_append(e->out, &(uint8_t){value->kind == JSON_TRUE}, 1);
        return value->kind == JSON_TRUE || value->kind == JSON_FALSE;
    case AVRO_INT:
    case AVRO_LONG:
        return whole_put(e, t, value);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return real_put(e, t, value);
    case AVRO_STRING:
        sized_put(e, value->text);
        return value->kind == JSON_STRING;
    case AVRO_ENUM:
        symbol = value->kind == JSON_STRING ? avro_member_find(t, value->text) : nullptr;
        if (symbol != nullptr)
            long_put(e, symbol - t->members);
        return symbol != nullptr;
    default:
        return bytes_put(e, t, value);
    }
}

/* --- Records, arrays and maps --- */

static bool missing_put(struct encoder *e, const struct avro_member *field)
{
    enum notation outer = e->notation;
    if (field->fallback == nullptr)
        return reports(e) && avro_refuse(e->why, e->path, "it is missing, and has no default");
    e->notation = MAX(outer, DEFAULT);
    bool good = value_put(e, field->type, field->fallback);
    e->notation = outer;
    return good;
}

static bool fields_put(struct encoder *e, const struct avro_type *t, const struct json *value,
                       struct avro_path *path)
{
    const struct json **given = mem_zalloc((t->count + 1) * sizeof(*given));
    bool good = true;
    e->steps += t->count / 16;
    for (const struct json *at = value->first; good && at != nullptr; at = at->next) {
        const struct avro_member *m = avro_member_find(t, at->key);
        path->name = at->key;
        if (m != nullptr)
            given[m - t->members] = at;
        else if (e->notation == READABLE)
            good = reports(e) &&
                   avro_refuse(e->why, path, SLICE_FMT " has no such field", SLICE_ARG(t->name));
        e->steps++;
    }
    for (size_t i = 0; good && i < t->count; i++) {
        const struct avro_member *m = &t->members[i];
        path->name = m->name;
        good = given[i] != nullptr ? value_put(e, m->type, given[i]) : missing_put(e, m);
    }
    free(given);
    return good;
}

static bool items_put(struct encoder *e, const struct avro_type *t, const struct json *value,
                      struct avro_path *path)
{
    if (value->first != nullptr)
        long_put(e, (int64_t)json_count(value));
    for (const struct json *at = value->first; at != nullptr; at = at->next, path->index++) {
        path->name = at->key;
        if (t->kind == AVRO_MAP)
            sized_put(e, at->key);
        if (!value_put(e, t->items, at))
            return false;
    }
    long_put(e, 0);
    return true;
}

static bool nested_put(struct encoder *e, const struct avro_type *t, const struct json *value)
{
    if (value->kind != (t->kind == AVRO_ARRAY ? JSON_LIST : JSON_MAP))
        return misfit(e, t, value);
    struct avro_path path = {.parent = e->path};
    e->path = &path;
    e->depth++;
    bool good =
        t->kind == AVRO_RECORD ? fields_put(e, t, value, &path) : items_put(e, t, value, &path);
    e->depth--;
    e->path = path.parent;
    return good;
}

/* --- Unions --- */

/* Branches are tried later if they might round or complete the value, or take a text for something
 * else. `count` is that of the value's items. */
constexpr int ROUNDS = 3;
static size_t round_of(const struct avro_type *t, const struct json *value, size_t count)
{
    switch (t->kind) {
    case AVRO_FLOAT:
        return 2;
    case AVRO_DOUBLE:
    case AVRO_MAP:
        return 1;
    case AVRO_INT:
    case AVRO_LONG:
        return (value->kind == JSON_STRING) != (t->logical != nullptr);
    case AVRO_BYTES:
    case AVRO_FIXED:
        return value->kind == JSON_STRING && (t->logical == nullptr || t->precision > 0);
    default:
        return t->kind == AVRO_RECORD && t->count != count ? 2 : 0;
    }
}

static bool branch_put(struct encoder *e, const struct avro_type *t, const struct avro_member *m,
                       const struct json *value)
{
    size_t size = e->out->size;
    long_put(e, m - t->members);
    bool good = value_put(e, m->type, value);
    if (!good)
        e->out->size = size;
    return good;
}

/* Whether the type takes any JSON of this kind. */
static bool may_take(const struct avro_type *t, enum json_kind kind)
{
    switch (kind) {
    case JSON_NULL:
        return t->kind == AVRO_NULL;
    case JSON_NUMBER:
        return (t->kind >= AVRO_INT && t->kind <= AVRO_DOUBLE) || t->precision > 0;
    case JSON_STRING:
        return (t->kind >= AVRO_INT && t->kind <= AVRO_STRING) || t->kind >= AVRO_ENUM;
    case JSON_LIST:
        return t->kind == AVRO_ARRAY;
    case JSON_MAP:
        return t->kind == AVRO_MAP || t->kind == AVRO_RECORD ||
               (t->kind == AVRO_FIXED && t->logical != nullptr);
    default:
        return t->kind == AVRO_BOOLEAN;
    }
}

/* Returns the branch that fits. If none does, *nearest is the one that came farthest, or NULL if
 * several came as far. */
static const struct avro_member *branches_try(struct encoder *e, const struct avro_type *t,
                                              const struct json *value,
                                              const struct avro_member **nearest)
{
    size_t most = 0, count = json_count(value);
    e->steps += t->count / 4;
    for (size_t i = 0; i < ROUNDS * t->count && !e->gave_up; i++) {
        const struct avro_member *m = &t->members[i % t->count];
        size_t before = e->steps;
        if ((e->notation == READABLE ? round_of(m->type, value, count) : 0) != i / t->count)
            continue;
        if (branch_put(e, t, m, value))
            return m;
        if (m->type->kind != AVRO_NULL && e->steps - before >= most) {
            *nearest = e->steps - before > most ? m : nullptr;
            most = e->steps - before;
        }
    }
    return nullptr;
}

/* A value may name its branch, as in Avro's own JSON: {"string": "a"}. */
static const struct avro_member *branch_named(const struct encoder *e, const struct avro_type *t,
                                              const struct json *value)
{
    bool has_one =
        value->kind == JSON_MAP && value->first != nullptr && value->first->next == nullptr;
    return has_one && e->notation == READABLE ? avro_member_find(t, value->first->key) : nullptr;
}

static bool union_put(struct encoder *e, const struct avro_type *t, const struct json *value)
{
    const struct avro_member *nearest = nullptr, *named = branch_named(e, t, value);
    e->trials++;
    bool good = (named != nullptr && branch_put(e, t, named, value->first)) ||
                branches_try(e, t, value, &nearest) != nullptr;
    e->trials--;
    if (good || !reports(e))
        return good;
    if (named != nullptr)
        return branch_put(e, t, named, value->first);
    if (nearest == nullptr && value->kind == JSON_NUMBER)
        nearest = avro_member_find(t, SLICE("long")) ?: avro_member_find(t, SLICE("int"));
    return nearest != nullptr ? branch_put(e, t, nearest, value) : misfit(e, t, value);
}

/* Most values need no trial, such as those of ["null", "string"]. */
static bool may_be_mistaken(const struct avro_type *t, const struct avro_member *m,
                            struct slice text)
{
    static const char FIRST_BYTES[] = {[JSON_NULL] = 'n',   [JSON_FALSE] = 'f',  [JSON_TRUE] = 't',
                                       [JSON_NUMBER] = '0', [JSON_STRING] = '"', [JSON_LIST] = '[',
                                       [JSON_MAP] = '{'};
    const char *first = memchr(FIRST_BYTES, text.data[0], sizeof(FIRST_BYTES));
    enum json_kind kind = first != nullptr ? (enum json_kind)(first - FIRST_BYTES) : JSON_NUMBER;
    FOR_EACH (other, t->members, t->count)
        if (other != m && may_take(other->type, kind))
            return true;
    struct slice key;
    if (kind != JSON_MAP || text.size == 2)
        return false;
    text = slice_of(text.data + 2, text.size - 2);
    slice_next(&text, '"', &key);
    return memchr(key.data, '\\', key.size) != nullptr || avro_member_find(t, key) != nullptr;
}

bool avro_text_means(const struct avro_type *t, const struct avro_member *m, struct slice text,
                     size_t *steps)
{
    *steps += t->count / 16;
    if (t->count >= 16 && *steps > AVRO_ENCODE_STEPS_MAX)
        return false;
    if (!may_be_mistaken(t, m, text))
        return true;
    *steps += text.size / 16;
    if (*steps > AVRO_ENCODE_STEPS_MAX)
        return false;
    struct arena arena;
    struct buffer out = {0}, why = {0};
    struct encoder e = {.out = &out, .why = &why, .steps = *steps, .trials = 1};
    arena_init(&arena, SCHEMA_MEMORY_MAX);
    const struct json *value = format_json_read(&arena, text, &why);
    const struct avro_member *nearest,
        *named = value != nullptr ? branch_named(&e, t, value) : nullptr;
    bool means = value != nullptr &&
                 (named == nullptr || !branch_put(&e, t, named, value->first)) &&
                 branches_try(&e, t, value, &nearest) == m;
    *steps = e.steps;
    arena_deinit(&arena);
    buffer_deinit(&out);
    buffer_deinit(&why);
    return means;
}

static bool is_within_limits(struct encoder *e)
{
    if (e->gave_up)
        return false;
    const char *what = e->notation == READABLE ? "the record" : "a default";
    if (e->depth > SCHEMA_DEPTH_MAX)
        buffer_printf(e->why, "%s is nested deeper than %d levels", what, SCHEMA_DEPTH_MAX);
    else if (e->steps > AVRO_ENCODE_STEPS_MAX)
        buffer_printf(e->why, "%s takes more than %d steps", what, AVRO_ENCODE_STEPS_MAX);
    else if (e->out->size > SCHEMA_OUTPUT_MAX)
        buffer_printf(e->why, "%s has more than %d bytes", what, SCHEMA_OUTPUT_MAX);
    else
        return true;
    e->gave_up = true;
    return false;
}

static bool value_put(struct encoder *e, const struct avro_type *t, const struct json *value)
{
    e->steps += 1 + (value->key.size + value->text.size) / 32 + json_count(value) / 8;
    if (!is_within_limits(e))
        return false;
    if (t->kind == AVRO_UNION)
        return union_put(e, t, value);
    if (t->kind == AVRO_RECORD || t->items != nullptr)
        return nested_put(e, t, value);
    return simple_put(e, t, value) || misfit(e, t, value);
}

bool avro_encode(const void *parsed, struct slice message, const struct json *value,
                 struct buffer *out, struct buffer *why)
{
    const struct avro_type *t = parsed;
    struct encoder e = {.out = out, .why = why};
    if (message.size > 0)
        return avro_refuse(why, nullptr, "only a Protobuf schema has messages to choose from");
    bool good = t->kind == AVRO_BYTES ? avro_bytes_read(t, value, out) || misfit(&e, t, value)
                                      : value_put(&e, t, value);
    /* The decoder has a limit of its own, for the number of values. */
    return good && is_within_limits(&e) &&
           avro_decode(t, (struct schema_record){.body = buffer_slice(out)}, nullptr, why);
}

bool avro_defaults_fit(const struct avro_type *t, size_t *steps, struct buffer *why)
{
    struct buffer out = {0};
    struct avro_path record = {.name = avro_plain(t->name)}, field = {.parent = &record};
    struct encoder e = {
        .out = &out, .why = why, .path = &field, .notation = DEFAULT_CHECK, .steps = *steps};
    bool good = true;
    FOR_EACH (m, t->members, t->count) {
        field.name = m->name;
        good = good && (m->fallback == nullptr || value_put(&e, m->type, m->fallback));
    }
    *steps = e.steps;
    buffer_deinit(&out);
    return good;
}
