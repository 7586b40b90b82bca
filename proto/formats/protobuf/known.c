/* Messages that people know by another form than their fields: times, dates, decimals, wrappers. */
#include <ctype.h>
#include <stdio.h>

#include "proto/formats/calendar.h"
#include "proto/formats/decimal.h"
#include "proto/formats/protobuf/record_internal.h"

constexpr int NANOS_MAX = 999999999;
constexpr int64_t DURATION_S_MAX = 315576000000; /* 10,000 years */

static struct pb_item item_of(const struct pb_item *items, size_t count, int32_t number)
{
    while (count-- > 0)
        if (items[count].number == number)
            return items[count];
    return (struct pb_item){0};
}

static int32_t int32_of(const struct pb_item *items, size_t count, int32_t number)
{
    return (int32_t)item_of(items, count, number).value;
}

static void put_unless_zero(struct buffer *out, int32_t number, int64_t value)
{
    if (value != 0)
        pb_put_number(out, number, value);
}

static int digits_for(int32_t nanos)
{
    return nanos == 0 ? 0 : nanos % 1000000 == 0 ? 3 : nanos % 1000 == 0 ? 6 : 9;
}

static bool timestamp_show(const struct pb_item *items, size_t count, struct buffer *json)
{
    struct calendar_time t = {(int64_t)item_of(items, count, 1).value, int32_of(items, count, 2)};
    return calendar_write(json, CALENDAR_INSTANT, t, digits_for(t.nanos));
}

static bool timestamp_parse(struct slice text, struct buffer *out)
{
    struct calendar_time t;
    bool valid = calendar_read(text, CALENDAR_INSTANT, &t);
    put_unless_zero(out, 1, t.seconds);
    put_unless_zero(out, 2, t.nanos);
    return valid;
}

static bool duration_show(const struct pb_item *items, size_t count, struct buffer *json)
{
    int64_t seconds = (int64_t)item_of(items, count, 1).value;
    int32_t nanos = int32_of(items, count, 2);
    bool negative = seconds < 0 || nanos < 0;
    if (seconds < -DURATION_S_MAX || nanos < -NANOS_MAX ||
        seconds > (negative ? 0 : DURATION_S_MAX) || nanos > (negative ? 0 : NANOS_MAX))
        return false;
    json_raw(json, negative ? SLICE("\"-") : SLICE("\""));
    buffer_printf(json, "%lld.%09d", llabs(seconds), abs(nanos));
    json->size -= nanos == 0 ? 10 : 9 - (size_t)digits_for(nanos);
    buffer_append_slice(json, SLICE("s\""));
    return true;
}

static bool duration_parse(struct slice text, struct buffer *out)
{
    if (text.size < 2 || text.data[text.size - 1] != 's')
        return false;
    int64_t sign = text.data[0] == '-' ? -1 : 1, seconds = 0, nanos = 0;
    const uint8_t *at = text.data + (sign < 0);
    bool has_digit = isdigit(*at);
    while (isdigit(*at) && seconds <= DURATION_S_MAX)
        seconds = seconds * 10 + *at++ - '0';
    if (*at == '.')
        for (int64_t unit = 100000000; isdigit(*++at) && unit > 0; unit /= 10)
            nanos += (*at - '0') * unit;
    put_unless_zero(out, 1, sign * seconds);
    put_unless_zero(out, 2, sign * nanos);
    return has_digit && seconds <= DURATION_S_MAX && at == text.data + text.size - 1;
}

static bool date_show(const struct pb_item *items, size_t count, struct buffer *json)
{
    char text[40];
    snprintf(text, sizeof(text), "%04d-%02d-%02d", int32_of(items, count, 1),
             int32_of(items, count, 2), int32_of(items, count, 3));
    struct calendar_time t;
    return calendar_read(slice_from_text(text), CALENDAR_DATE, &t) &&
           calendar_write(json, CALENDAR_DATE, t, 0);
}

static bool date_parse(struct slice text, struct buffer *out)
{
    bool valid = calendar_read(text, CALENDAR_DATE, &(struct calendar_time){0});
    struct slice part;
    for (int32_t number = 1; valid && slice_next(&text, '-', &part); number++) {
        int64_t value = 0;
        valid = slice_to_number(part, 1, 9999, &value);
        pb_put_number(out, number, value);
    }
    return valid;
}

static bool time_show(const struct pb_item *items, size_t count, struct buffer *json)
{
    struct calendar_time t = {.nanos = int32_of(items, count, 4)};
    for (int32_t number = 1; number <= 3; number++) {
        int32_t part = int32_of(items, count, number);
        if (part < 0 || part > 59)
            return false;
        t.seconds = t.seconds * 60 + part;
    }
    return calendar_write(json, CALENDAR_TIME, t, digits_for(t.nanos));
}

static bool time_parse(struct slice text, struct buffer *out)
{
    struct calendar_time t;
    bool valid = calendar_read(text, CALENDAR_TIME, &t);
    put_unless_zero(out, 1, t.seconds / 3600);
    put_unless_zero(out, 2, t.seconds / 60 % 60);
    put_unless_zero(out, 3, t.seconds % 60);
    put_unless_zero(out, 4, t.nanos);
    return valid;
}

/* Java's reader rounds a decimal that has more digits than its precision. */
static bool exceeds(struct slice bytes, uint32_t precision)
{
    struct buffer text = {0};
    bool rounds = precision > 0 && decimal_write(&text, bytes, 0) &&
                  text.size - (text.data[0] == '-') > precision;
    buffer_deinit(&text);
    return rounds;
}

/* Confluent's decimal has the bytes of Avro's, and its scale beside them. */
static bool decimal_show(const struct pb_item *items, size_t count, struct buffer *json)
{
    int64_t scale = int32_of(items, count, 3);
    bool is_plain = scale >= 0 && scale <= DECIMAL_DIGITS_MAX;
    struct slice bytes = pb_item_bytes(item_of(items, count, 1));
    if (exceeds(bytes, (uint32_t)int32_of(items, count, 2)) ||
        !decimal_write(json, bytes, is_plain ? (int)scale : 0))
        return false;
    if (!is_plain)
        buffer_printf(json, "e%lld", (long long)-scale);
    return true;
}

/* The scale is as it is written: 1.50 has 2, and 15e2 has -2. */
static bool decimal_parse(struct slice text, struct buffer *out)
{
    size_t size = 0;
    while (size < text.size && tolower(text.data[size]) != 'e')
        size++;
    const uint8_t *point = memchr(text.data, '.', size);
    int64_t places = point != nullptr ? text.data + size - point - 1 : 0, exponent = 0;
    if (places > DECIMAL_DIGITS_MAX ||
        (size < text.size && !slice_to_number(slice_of(text.data + size + 1, text.size - size - 1),
                                              places - INT32_MAX, places - INT32_MIN, &exponent)))
        return false;
    struct pb_opened opened = pb_open(out, 1, PB_WIRE_SIZED);
    bool valid = decimal_read(slice_of(text.data, size), DECIMAL_DIGITS_MAX, (int)places, 0, out);
    pb_close(out, opened);
    put_unless_zero(out, 3, places - exponent);
    return valid;
}

static bool survives_camel_case(struct slice path)
{
    for (size_t i = 0; i < path.size; i++) {
        uint8_t c = path.data[i];
        bool begins_word = c == '_' && i + 1 < path.size && islower(path.data[i + 1]);
        if (!islower(c) && !isdigit(c) && c != '.' && !begins_word)
            return false;
    }
    return path.size > 0;
}

static bool mask_show(const struct pb_item *items, size_t count, struct buffer *json)
{
    FOR_EACH (item, items, count)
        if (!survives_camel_case(pb_item_bytes(*item)))
            return false;
    json_raw(json, SLICE("\""));
    FOR_EACH (item, items, count) {
        buffer_append(json, ",", item > items);
        pb_camel_case(json, pb_item_bytes(*item), false);
    }
    buffer_append(json, "\"", 1);
    return true;
}

static bool mask_parse(struct slice text, struct buffer *out)
{
    for (struct slice path; text.size > 0 && slice_next(&text, ',', &path);) {
        struct pb_opened opened = pb_open(out, 1, PB_WIRE_SIZED);
        FOR_EACH (c, path.data, path.size) {
            buffer_append(out, "_", isupper(*c) != 0);
            buffer_append(out, &(uint8_t){(uint8_t)tolower(*c)}, 1);
        }
        pb_close(out, opened);
    }
    return true;
}

/* clang-format off */
static const struct pb_known KNOWN[] = {
    {"google.protobuf.Timestamp", PB_AS_TEXT, {PB_INT64, PB_INT32}, false,
     timestamp_show, timestamp_parse, "a time such as \"2024-02-29T13:05:00Z\""},
    {"google.protobuf.Duration", PB_AS_TEXT, {PB_INT64, PB_INT32}, false,
     duration_show, duration_parse, "a duration such as \"1.5s\""},
    {"google.protobuf.FieldMask", PB_AS_TEXT, {PB_STRING}, true,
     mask_show, mask_parse, "paths such as \"id,user.name\""},
    {"google.type.Date", PB_AS_TEXT, {PB_INT32, PB_INT32, PB_INT32}, false,
     date_show, date_parse, "a date such as \"2024-02-29\""},
    {"google.type.TimeOfDay", PB_AS_TEXT, {PB_INT32, PB_INT32, PB_INT32, PB_INT32}, false,
     time_show, time_parse, "a time of day such as \"13:05:00\""},
    {"confluent.type.Decimal", PB_AS_TEXT, {PB_BYTES, PB_UINT32, PB_INT32}, false,
     decimal_show, decimal_parse, "a decimal such as 12.50"},
    {"google.type.Decimal", PB_AS_FIELD, .types = {PB_STRING}},
    {"google.protobuf.DoubleValue", PB_AS_FIELD, .types = {PB_DOUBLE}},
    {"google.protobuf.FloatValue", PB_AS_FIELD, .types = {PB_FLOAT}},
    {"google.protobuf.Int64Value", PB_AS_FIELD, .types = {PB_INT64}},
    {"google.protobuf.UInt64Value", PB_AS_FIELD, .types = {PB_UINT64}},
    {"google.protobuf.Int32Value", PB_AS_FIELD, .types = {PB_INT32}},
    {"google.protobuf.UInt32Value", PB_AS_FIELD, .types = {PB_UINT32}},
    {"google.protobuf.BoolValue", PB_AS_FIELD, .types = {PB_BOOL}},
    {"google.protobuf.StringValue", PB_AS_FIELD, .types = {PB_STRING}},
    {"google.protobuf.BytesValue", PB_AS_FIELD, .types = {PB_BYTES}},
    {"google.protobuf.Struct", PB_AS_FIELD, .types = {PB_MESSAGE}, .repeated = true},
    {"google.protobuf.ListValue", PB_AS_FIELD, .types = {PB_MESSAGE}, .repeated = true},
    {"google.protobuf.Value", PB_AS_VALUE,
     .types = {PB_ENUM, PB_DOUBLE, PB_STRING, PB_BOOL, PB_MESSAGE, PB_MESSAGE}},
    {"google.protobuf.Any", PB_AS_ANY, .types = {PB_STRING, PB_BYTES}},
};
/* clang-format on */

static bool has_fields_of(const struct pb_message *m, const struct pb_known *known)
{
    size_t count = 0;
    for (; count < PB_KNOWN_FIELDS_MAX && known->types[count] != PB_NAMED; count++) {
        const struct pb_field *f = pb_field_find(m, (int32_t)count + 1);
        if (f == nullptr || f->type != known->types[count] ||
            (f->label == PB_REPEATED) != known->repeated)
            return false;
    }
    return count == m->by_number.count;
}

const struct pb_known *pb_known_find(const struct pb_message *m)
{
    FOR_EACH (known, KNOWN, ARRAY_COUNT(KNOWN))
        if (slice_equals_text(m->decl.full_name, known->full_name) && has_fields_of(m, known))
            return known;
    return nullptr;
}

const struct pb_message *pb_any_type(const struct pb_schema *schema, struct slice url)
{
    size_t start = url.size;
    while (start > 0 && url.data[start - 1] != '/')
        start--;
    return pb_message_find(schema, slice_of(url.data + start, url.size - start));
}
