/*
 * A line is written by hand, or exported by `consume --json`, the console, kcat or rpk. An exported
 * line has an offset. Its other members tell where the record was, and its time is the record's
 * own, however odd. In other lines both are more likely a mistake.
 */
#include "cli/records/json_line.h"

#include <errno.h>
#include <stdlib.h>

#include "proto/formats/limits.h"
#include "proto/text/position.h"
#include "proto/text/record_json.h"

constexpr int64_t SECONDS_FROM = 946684800LL;            /* the year 2000 in seconds */
constexpr int64_t MILLISECONDS_FROM = 100000000000LL;    /* the year 1973 in milliseconds */
constexpr int64_t MICROSECONDS_FROM = 100000000000000LL; /* the year 1973 in microseconds */
constexpr int NO_TIME = -1;
#define AS_VALUE "To send each line as a value, leave out --json"

enum member { KEY, VALUE, TIME, HEADERS, PARTITION, TOPIC, PLACE };

static const struct {
    const char *name;
    enum member member;
} MEMBERS[] = {
    {"key", KEY},     {"value", VALUE},     {"payload", VALUE},       {"timestamp", TIME},
    {"ts", TIME},     {"headers", HEADERS}, {"partition", PARTITION}, {"topic", TOPIC},
    {"tstype", PLACE}};

static const char *members_find(struct arena *arena, const struct json *map, bool exported,
                                const struct json *found[PLACE])
{
    const struct json *unknown = nullptr;
    for (const struct json *at = map->first; at != nullptr; at = at->next) {
        size_t i = 0;
        while (i < ARRAY_COUNT(MEMBERS) && !slice_equals_text(at->key, MEMBERS[i].name))
            i++;
        if (i == ARRAY_COUNT(MEMBERS))
            unknown = at;
        if (i == ARRAY_COUNT(MEMBERS) || MEMBERS[i].member == PLACE)
            continue;
        if (found[MEMBERS[i].member] != nullptr)
            return (const char *)arena_printf(arena, "\"%s\" repeats an earlier member",
                                              MEMBERS[i].name)
                .data;
        found[MEMBERS[i].member] = at;
    }
    if (found[VALUE] == nullptr)
        return "it has no \"value\". A tombstone needs \"value\":null. " AS_VALUE;
    if (unknown == nullptr || exported)
        return nullptr;
    struct buffer name = {0};
    json_text(&name, unknown->key);
    struct slice why = arena_printf(arena, "the member " SLICE_FMT " would be lost. " AS_VALUE,
                                    SLICE_ARG(buffer_slice(&name)));
    buffer_deinit(&name);
    return (const char *)why.data;
}

/* Reads 1700000000000, or 1.7e12. A fraction of a millisecond is cut off. */
static bool number_read(struct slice text, int64_t *ms)
{
    const char *from = (const char *)text.data, *to = from + text.size;
    char *end;
    if (text.size == 0 || strspn(from, "0123456789+-.eE") != text.size)
        return false;
    errno = 0;
    *ms = strtoll(from, &end, 10);
    if (end == to)
        return errno == 0;
    double real = strtod(from, &end);
    if (end != to || real < 0 || real >= (double)MICROSECONDS_FROM)
        return false;
    *ms = (int64_t)real;
    return true;
}

static bool date_read(struct arena *arena, struct slice text, int64_t *ms)
{
    struct range range = {0};
    const char *position = (const char *)arena_printf(arena, "@" SLICE_FMT, SLICE_ARG(text)).data;
    if (text.size < sizeof("2026-02-14") - 1 || text.data[4] != '-' ||
        range_read(position, 0, &range) != 0 || range.to.kind != POSITION_NONE)
        return false;
    *ms = range.from.value;
    return range.from.kind == POSITION_TIME && *ms >= 0;
}

static const char *time_read(struct arena *arena, const struct json *in, bool exported, int64_t *ms)
{
    if (in == nullptr || in->kind == JSON_NULL)
        return nullptr;
    bool has_text = in->kind == JSON_NUMBER || in->kind == JSON_STRING;
    if (has_text && date_read(arena, in->text, ms))
        return nullptr;
    if (!has_text || !number_read(arena_copy(arena, in->text), ms) || *ms < NO_TIME)
        return "its time must be milliseconds since 1970, or such as \"2026-02-14T10:30:00Z\"";
    if (!exported && *ms >= SECONDS_FROM && *ms < MILLISECONDS_FROM)
        return "its time seems to be in seconds. Write milliseconds, or \"2026-02-14T10:30:00Z\"";
    if (!exported && *ms >= MICROSECONDS_FROM)
        return "its time is too large. Write milliseconds, or \"2026-02-14T10:30:00Z\"";
    return nullptr;
}

/* In a line that is written by hand, topic and partition say where the record is to go. */
static const char *place_read(struct arena *arena, const struct json *const found[PLACE],
                              struct json_line *out)
{
    const struct json *topic = found[TOPIC], *partition = found[PARTITION];
    int64_t number = -1;
    if (topic != nullptr && topic->kind != JSON_NULL)
        out->topic = topic->kind == JSON_STRING ? topic->text : SLICE("");
    if (partition != nullptr && partition->kind != JSON_NULL &&
        (partition->kind != JSON_NUMBER ||
         !number_read(arena_copy(arena, partition->text), &number) || number < -1 ||
         number > INT32_MAX))
        return "\"partition\" must be the number of a partition";
    out->partition = (int32_t)number;
    return nullptr;
}

/* Says why a line is not a JSON object. */
static const char *form_explain(struct slice text, const struct json *value)
{
    if (memchr(text.data, '\0', text.size) != nullptr)
        return "it is UTF-16, or not text. Convert it with iconv -f UTF-16 -t UTF-8";
    if (value == nullptr)
        return "it is not valid JSON. " AS_VALUE;
    if (value->kind == JSON_LIST)
        return "it is a list. jq -c '.[]' puts each of its items on a line";
    return "it needs the form {\"key\":…,\"value\":…}. " AS_VALUE;
}

/* An exported part is JSON if it was decoded. Otherwise it is bytes, which may be JSON text. */
static const char *part_read(struct arena *arena, const struct json *in, bool encodes,
                             bool exported, const struct json *decoded_by, struct slice *out)
{
    struct buffer text = {0};
    if (decoded_by != nullptr && !encodes)
        return "it was decoded. Add --schema for its value, and --key-schema for its key";
    if (!encodes || in == nullptr || (decoded_by == nullptr && (exported || in->kind == JSON_NULL)))
        return record_json_bytes(arena, in, out) < 0
                   ? "key and value must each be a string, null or {\"base64\":…}"
                   : nullptr;
    json_write(&text, in, false);
    *out = arena_copy(arena, buffer_slice(&text));
    buffer_deinit(&text);
    return nullptr;
}

const char *json_line_read(struct arena *arena, struct slice text, struct json_line_rules rules,
                           struct buffer *headers, struct json_line *out)
{
    const struct json *found[PLACE] = {0}, *map = json_read(arena, text);
    if (map == nullptr && (rules.key_is_json || rules.value_is_json))
        map = json_read_strict(arena, text, SCHEMA_JSON_DEPTH_MAX, &(size_t){0});
    *out = (struct json_line){.timestamp = rules.now_ms, .partition = -1};
    if (map == nullptr || map->kind != JSON_MAP)
        return form_explain(text, map);
    const struct json *cut = json_get(map, "cut");
    bool exported = json_get(map, "offset") != nullptr;
    const char *why = members_find(arena, map, exported, found);
    if (why == nullptr && !exported)
        why = place_read(arena, found, out);
    if (why != nullptr)
        return why;
    if (cut != nullptr && cut->kind == JSON_TRUE)
        return "the console has cut it short. Download the records instead";
    const struct json *messages[] = {json_get(map, "key_message"), json_get(map, "value_message")};
    out->key_message = messages[0] != nullptr ? messages[0]->text : SLICE_NULL;
    out->value_message = messages[1] != nullptr ? messages[1]->text : SLICE_NULL;
    out->has_key = found[KEY] != nullptr;
    why = part_read(arena, found[KEY], rules.key_is_json, exported, json_get(map, "key_decoded_by"),
                    &out->key);
    if (why == nullptr)
        why = part_read(arena, found[VALUE], rules.value_is_json, exported,
                        json_get(map, "value_decoded_by"), &out->value);
    if (why != nullptr)
        return why;
    out->headers_count = record_json_headers(arena, found[HEADERS], headers);
    if (out->headers_count < 0)
        return "\"headers\" must be such as [[\"name\",\"value\"]] or {\"name\":\"value\"}";
    return time_read(arena, found[TIME], exported, &out->timestamp);
}
