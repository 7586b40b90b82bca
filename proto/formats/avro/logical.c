/* Logical types, as people write them. One that is unknown or not valid is ignored, as Avro
 * asks. */
#include <endian.h>
#include <math.h>
#include <openssl/crypto.h>

#include "proto/base/base64.h"
#include "proto/base/vec.h"
#include "proto/formats/avro/avro.h"
#include "proto/formats/calendar.h"
#include "proto/formats/decimal.h"
#include "proto/formats/guid.h"

constexpr int NANOS = 1000000000;

struct avro_logical {
    const char *name, *example;
    enum avro_kind kind;
    enum calendar_form form;
    int digits; /* behind the seconds */
    int32_t per_second;
};

static const struct avro_logical TIMES[] = {
    {"date", "\"2024-02-29\"", AVRO_INT, CALENDAR_DATE, 0, 1},
    {"time-millis", "\"13:05:00.250\"", AVRO_INT, CALENDAR_TIME, 3, 1000},
    {"time-micros", "\"13:05:00.250\"", AVRO_LONG, CALENDAR_TIME, 6, 1000000},
    {"timestamp-millis", "\"2024-02-29T13:05:00.250Z\"", AVRO_LONG, CALENDAR_INSTANT, 3, 1000},
    {"timestamp-micros", "\"2024-02-29T13:05:00Z\"", AVRO_LONG, CALENDAR_INSTANT, 6, 1000000},
    {"timestamp-nanos", "\"2024-02-29T13:05:00Z\"", AVRO_LONG, CALENDAR_INSTANT, 9, NANOS},
    {"local-timestamp-millis", "\"2024-02-29T13:05:00.250\"", AVRO_LONG, CALENDAR_LOCAL, 3, 1000},
    {"local-timestamp-micros", "\"2024-02-29T13:05:00\"", AVRO_LONG, CALENDAR_LOCAL, 6, 1000000},
    {"local-timestamp-nanos", "\"2024-02-29T13:05:00\"", AVRO_LONG, CALENDAR_LOCAL, 9, NANOS},
};
static const struct avro_logical DECIMAL = {.name = "decimal"};
static const struct avro_logical UUID = {.name = "uuid",
                                         .example = "\"123e4567-e89b-42d3-a456-426614174000\""};
static const struct avro_logical DURATION = {
    .name = "duration", .example = "{\"months\":0,\"days\":1,\"milliseconds\":0}"};

static const char *const DURATION_PARTS[] = {"months", "days", "milliseconds"};
static const char UUID_SHAPE[] = "00000000-0000-0000-0000-000000000000";

/* A missing one is 0, and one that is not from 0 to `max` is -1. */
static int64_t number_at(const struct json *map, const char *key, int64_t max)
{
    const struct json *value = json_get(map, key);
    int64_t number = 0;
    return value == nullptr ||
                   (value->kind == JSON_NUMBER && slice_to_number(value->text, 0, max, &number))
               ? number
               : -1;
}

static void decimal_find(struct avro_type *t)
{
    int precision = (int)number_at(t->source, "precision", DECIMAL_DIGITS_MAX);
    int scale = (int)number_at(t->source, "scale", precision);
    bool fits = t->kind == AVRO_BYTES ||
                (t->kind == AVRO_FIXED && precision <= (8.0 * (double)t->count - 1) * log10(2));
    if (precision < 1 || scale < 0 || !fits)
        return;
    t->logical = &DECIMAL;
    t->precision = precision;
    t->scale = scale;
}

void avro_logical_find(struct avro_type *t)
{
    struct slice name = avro_text(t->source, "logicalType");
    FOR_EACH (row, TIMES, ARRAY_COUNT(TIMES))
        if (row->kind == t->kind && slice_equals_text(name, row->name))
            t->logical = row;
    if (slice_equals_text(name, DECIMAL.name))
        decimal_find(t);
    else if (slice_equals_text(name, UUID.name) && t->count == sizeof(struct uuid))
        t->logical = &UUID;
    else if (slice_equals_text(name, DURATION.name) && t->count == 4 * ARRAY_COUNT(DURATION_PARTS))
        t->logical = &DURATION;
}

void avro_value_describe(struct buffer *out, const struct avro_type *t)
{
    if (t->logical == &DECIMAL) {
        buffer_printf(out, "a decimal with at most %d digits before the point and %d behind it",
                      t->precision - t->scale, t->scale);
    } else if (t->logical != nullptr) {
        buffer_printf(out, "a %s such as %s", t->logical->name, t->logical->example);
    } else {
        avro_describe(out, t);
        if (t->kind == AVRO_BYTES || t->kind == AVRO_FIXED)
            buffer_printf(out, " in base64");
    }
}

bool avro_time_write(const struct avro_type *t, int64_t value, struct buffer *json)
{
    const struct avro_logical *l = t->logical;
    int32_t rest = (int32_t)(value % l->per_second);
    struct calendar_time moment = {
        .seconds =
            l->form == CALENDAR_DATE ? value * CALENDAR_DAY_S : value / l->per_second - (rest < 0),
        .nanos = (rest < 0 ? rest + l->per_second : rest) * (NANOS / l->per_second),
    };
    return calendar_write(json, l->form, moment, l->digits);
}

bool avro_time_read(const struct avro_type *t, struct slice text, int64_t *out)
{
    const struct avro_logical *l = t->logical;
    struct calendar_time moment;
    int32_t unit = NANOS / l->per_second;
    if (!calendar_read(text, l->form, &moment) || moment.nanos % unit != 0)
        return false;
    __int128_t value = l->form == CALENDAR_DATE
                           ? moment.seconds / CALENDAR_DAY_S
                           : (__int128_t)moment.seconds * l->per_second + moment.nanos / unit;
    *out = (int64_t)value;
    return *out == value;
}

static bool uuid_read(struct slice text, struct buffer *out)
{
    if (text.size != sizeof(UUID_SHAPE) - 1)
        return false;
    for (size_t i = 0; i < text.size; i += 2) {
        if (UUID_SHAPE[i] == '-' && text.data[i++] != '-')
            return false;
        int high = OPENSSL_hexchar2int(text.data[i]), low = OPENSSL_hexchar2int(text.data[i + 1]);
        if (high < 0 || low < 0)
            return false;
        buffer_append(out, &(uint8_t){(uint8_t)(high << 4 | low)}, 1);
    }
    return true;
}

static void duration_write(const uint8_t *bytes, struct buffer *json)
{
    uint32_t parts[ARRAY_COUNT(DURATION_PARTS)];
    memcpy(parts, bytes, sizeof(parts));
    json_open(json, '{');
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++)
        json_key_number(json, DURATION_PARTS[i], le32toh(parts[i]));
    json_close(json, '}');
}

static bool duration_read(const struct json *value, struct buffer *out)
{
    FOR_EACH (part, DURATION_PARTS, ARRAY_COUNT(DURATION_PARTS)) {
        int64_t number = number_at(value, *part, UINT32_MAX);
        if (number < 0 || json_get(value, *part) == nullptr)
            return false;
        buffer_append(out, &(uint32_t){htole32((uint32_t)number)}, 4);
    }
    return json_count(value) == ARRAY_COUNT(DURATION_PARTS);
}

void avro_bytes_write(const struct avro_type *t, struct slice bytes, struct buffer *json)
{
    if (t->logical == &UUID) {
        json_open(json, '"');
        guid_append(json, bytes.data);
        json_close(json, '"');
    } else if (t->logical == &DURATION) {
        duration_write(bytes.data, json);
    } else if (t->logical == nullptr || !decimal_write(json, bytes, t->scale)) {
        json_open(json, '"');
        base64_append(json, bytes);
        json_close(json, '"');
    }
}

bool avro_bytes_read(const struct avro_type *t, const struct json *value, struct buffer *out)
{
    if (t->logical == &DURATION)
        return duration_read(value, out);
    if (t->logical == &DECIMAL)
        return decimal_read(value->text, t->precision, t->scale, t->count, out);
    if (value->kind != JSON_STRING)
        return false;
    /* With its padding, so that few words are taken for base64. */
    return t->logical == &UUID ? uuid_read(value->text, out)
                               : value->text.size % 4 == 0 && base64_decode(value->text, out);
}
