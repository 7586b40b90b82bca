/* Compiles and prints the forms of records. */
#include "cli/records/format.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <time.h>

#include "cli/output/say.h"
#include "cli/output/table.h"
#include "proto/base/base64.h"
#include "proto/base/json.h"
#include "proto/records.h"
#include "proto/wire.h"

/* --- reading --- */

/* Reads \\xNN, or a number as in C, at `at`. Returns its size in the text; 0: it is none. */
static size_t code_read(const char *at, char *out)
{
    char digits[3] = "", *end;
    if (at[0] != '\\' || (at[1] != 'x' && !isdigit((unsigned char)at[1])))
        return 0;
    if (at[1] != 'x') {
        *out = (char)strtol(at + 1, &end, 0);
        return (size_t)(end - at);
    }
    for (int i = 0; i < 2 && isxdigit((unsigned char)at[2 + i]); i++)
        digits[i] = at[2 + i];
    *out = (char)strtol(digits, nullptr, 16);
    return digits[0] != '\0' ? 2 + strlen(digits) : 0;
}

size_t escapes_replace(char *text)
{
    static const char NAMES[] = "ntr", NAMED[] = "\n\t\r";
    char *to = text, code;
    for (const char *at = text; *at != '\0'; at++, to++) {
        const char *name = at[0] == '\\' && at[1] != '\0' ? strchr(NAMES, at[1]) : nullptr;
        size_t size = code_read(at, &code);
        if (name != nullptr) {
            *to = NAMED[name - NAMES];
            at++;
        } else if (size > 0) {
            *to = code;
            at += size - 1;
        } else {
            at += at[0] == '\\' && at[1] != '\0';
            *to = *at;
        }
    }
    *to = '\0';
    return (size_t)(to - text);
}

static void text_add(struct records_format *f, const char *text, size_t size)
{
    struct format_part part = {.token = '"', .text = slice_to_text(slice_of(text, size))};
    part.text_size = escapes_replace(part.text);
    vec_push(&f->parts, part);
}

/* Reads {hex}, {base64} or {json}. Other braces are text. */
static char encoding_read(const char **at)
{
    static const char *const NAMES[] = {"{hex}", "{base64}", "{json}"};
    for (size_t i = 0; i < ARRAY_COUNT(NAMES); i++)
        if (strncmp(*at, NAMES[i], strlen(NAMES[i])) == 0) {
            *at += strlen(NAMES[i]);
            return NAMES[i][1];
        }
    return 0;
}

/* Reads what stands between `open` and `close`. Returns NULL if it does not begin so. */
static char *inside(const char **at, const char *open, const char *close)
{
    size_t size = strlen(open);
    const char *end = strncmp(*at, open, size) == 0 ? strstr(*at + size, close) : nullptr;
    if (end == nullptr)
        return nullptr;
    char *text = slice_to_text(slice_of(*at + size, (size_t)(end - *at) - size));
    *at = end + strlen(close);
    return text;
}

int format_read(struct records_format *f, const char *text, char *wrong)
{
    for (const char *at = text; *at != '\0';) {
        size_t size = strcspn(at, "%");
        if (size > 0) {
            text_add(f, at, size);
            at += size;
            continue;
        }
        struct format_part part = {.token = at[1]};
        *wrong = at[1];
        if (at[1] == '\0' || strchr("skvSKRtpoThedD%", at[1]) == nullptr)
            return -EINVAL;
        at += 2;
        if (part.token == '%') {
            text_add(f, "%", 1);
            continue;
        }
        if (strchr("skv", part.token) != nullptr)
            part.encoding = encoding_read(&at);
        else if (part.token == 'd')
            part.text = inside(&at, "{strftime[", "]}");
        else if (part.token == 'h' && (part.text = inside(&at, "{", "}")) != nullptr)
            part.text_size = escapes_replace(part.text);
        vec_push(&f->parts, part);
    }
    return 0;
}

void format_deinit(struct records_format *f)
{
    FOR_EACH (part, f->parts.items, f->parts.count)
        free(part->text);
    vec_deinit(&f->parts);
}

/* --- writing --- */

static void bytes_write(const struct records_format *f, struct slice bytes, char encoding,
                        struct buffer *out)
{
    if (encoding == 'h') {
        for (size_t i = 0; i < bytes.size; i++)
            buffer_printf(out, "%02x", bytes.data[i]);
    } else if (encoding == 'b') {
        base64_append(out, bytes);
    } else if (encoding == 'j') {
        struct buffer text = {0};
        json_bytes(&text, bytes);
        buffer_append_slice(out, buffer_slice(&text));
        buffer_deinit(&text);
    } else if (bytes.size == 0 && f->null != nullptr) {
        buffer_append(out, f->null, strlen(f->null));
    } else if (f->show) {
        text_show(out, bytes, true);
    } else {
        buffer_append_slice(out, bytes);
    }
}

/* Writes each header as `form` says, where %k is the name and %v the value. */
static void headers_write(const struct records_format *f, const char *form, struct slice headers,
                          struct buffer *out)
{
    struct slice name, value;
    struct records_format plain = {.show = f->show};
    bool first = true;
    while (record_header_next(&headers, &name, &value) == 1) {
        if (form == nullptr) {
            if (!first)
                buffer_append(out, ",", 1);
            first = false;
            bytes_write(&plain, name, 0, out);
            buffer_append(out, "=", 1);
            bytes_write(&plain, slice_is_null(value) ? SLICE("NULL") : value, 0, out);
        }
        for (const char *at = form; at != nullptr && *at != '\0'; at++) {
            bool token = at[0] == '%' && (at[1] == 'k' || at[1] == 'v');
            if (token)
                bytes_write(&plain, at[1] == 'k' ? name : value, 0, out);
            else
                buffer_append(out, at, 1);
            at += token;
        }
    }
}

static void time_write(const char *form, int64_t ms, struct buffer *out)
{
    char text[256];
    struct tm parts;
    time_t seconds = (time_t)(ms / 1000);
    if (form == nullptr || gmtime_r(&seconds, &parts) == nullptr) {
        time_text(ms, text);
        buffer_printf(out, "%s", text);
        return;
    }
    buffer_append(out, text, strftime(text, sizeof(text), form, &parts));
}

static long long size_of(struct slice bytes)
{
    return slice_is_null(bytes) ? -1 : (long long)bytes.size;
}

static void part_write(const struct records_format *f, const struct format_part *part,
                       const struct shown *r, struct buffer *out)
{
    uint8_t size[4];
    switch (part->token) {
    case '"':
        buffer_append(out, part->text, part->text_size);
        break;
    case 'D':
        buffer_printf(out, "%d", MAX(r->delivery, 1));
        break;
    case 's':
    case 'v':
        bytes_write(f, r->value, part->encoding, out);
        break;
    case 'k':
        bytes_write(f, r->key, part->encoding, out);
        break;
    case 'R':
        wire_store(size, (uint64_t)size_of(r->value), sizeof(size));
        buffer_append(out, size, sizeof(size));
        break;
    case 't':
        buffer_append_slice(out, r->topic);
        break;
    case 'h':
        headers_write(f, part->text, r->headers, out);
        break;
    case 'd':
        time_write(part->text, r->timestamp, out);
        break;
    default:
        buffer_printf(out, "%lld",
                      part->token == 'S'   ? size_of(r->value)
                      : part->token == 'K' ? size_of(r->key)
                      : part->token == 'p' ? r->partition
                      : part->token == 'o' ? (long long)r->offset
                      : part->token == 'e' ? r->leader_epoch
                                           : (long long)r->timestamp);
    }
}

void format_write(const struct records_format *f, const struct shown *r, struct buffer *out)
{
    FOR_EACH (part, f->parts.items, f->parts.count)
        part_write(f, part, r, out);
}

void format_write_envelope(const struct shown *r, struct buffer *out)
{
    struct slice headers = r->headers, name, value;
    json_open(out, '{');
    json_key_text(out, "topic", r->topic);
    json_key_number(out, "partition", r->partition);
    json_key_number(out, "offset", r->offset);
    json_key_text(out, "tstype", r->log_append_time ? SLICE("logappend") : SLICE("create"));
    json_key_number(out, "ts", r->timestamp);
    json_key_number(out, "broker", r->broker);
    if (headers.size > 0) {
        json_key(out, "headers");
        json_open(out, '[');
        while (record_header_next(&headers, &name, &value) == 1) {
            json_text(out, name);
            json_text(out, value);
        }
        json_close(out, ']');
    }
    json_key_text(out, "key", r->key);
    json_key_text(out, "payload", r->value);
    json_close(out, '}');
}

static void member_write(struct buffer *out, const char *name, struct slice bytes,
                         struct slice schema)
{
    json_key(out, name);
    (schema.size > 0 ? json_raw : json_bytes)(out, bytes);
}

void format_write_json(const struct shown *r, struct buffer *out)
{
    struct slice headers = r->headers, name, value;
    json_open(out, '{');
    json_key_text(out, "topic", r->topic);
    json_key_number(out, "partition", r->partition);
    json_key_number(out, "offset", r->offset);
    json_key_number(out, "timestamp", r->timestamp);
    member_write(out, "key", r->key, r->key_schema);
    member_write(out, "value", r->value, r->value_schema);
    if (r->key_schema.size > 0)
        json_key_text(out, "key_decoded_by", r->key_schema);
    if (r->value_schema.size > 0)
        json_key_text(out, "value_decoded_by", r->value_schema);
    if (r->key_message.size > 0)
        json_key_text(out, "key_message", r->key_message);
    if (r->value_message.size > 0)
        json_key_text(out, "value_message", r->value_message);
    json_key(out, "headers");
    json_open(out, '[');
    while (record_header_next(&headers, &name, &value) == 1) {
        json_open(out, '[');
        json_text(out, name);
        json_bytes(out, value);
        json_close(out, ']');
    }
    json_close(out, ']');
    json_close(out, '}');
}
