/* Keys, values and headers from JSON. */
#include "proto/text/record_json.h"

#include <errno.h>

#include "proto/base/base64.h"
#include "proto/wire.h"

void record_headers_add(struct buffer *out, struct slice bytes)
{
    struct wire_writer w;
    wire_writer_init(&w, out);
    /* A size is a signed varint, and null is -1. */
    wire_put_uvarint(&w, slice_is_null(bytes) ? 1 : (uint32_t)bytes.size << 1);
    wire_writer_deinit(&w);
    buffer_append_slice(out, bytes);
}

int record_json_bytes(struct arena *arena, const struct json *in, struct slice *out)
{
    const struct json *coded = in != nullptr ? json_get(in, "base64") : nullptr;
    struct buffer bytes = {0};
    *out = SLICE_NULL;
    if (in == nullptr || in->kind == JSON_NULL)
        return 0;
    if (in->kind == JSON_STRING) {
        *out = in->text;
        return 0;
    }
    bool alone = coded != nullptr && in->first->next == nullptr;
    int rc =
        alone && coded->kind == JSON_STRING && base64_decode(coded->text, &bytes) ? 0 : -EINVAL;
    if (rc == 0)
        *out = arena_copy(arena, buffer_slice(&bytes));
    buffer_deinit(&bytes);
    return rc;
}

/* Finds the name and the value of the header that begins at a list's item. Returns the header's
 * last item, or NULL if it has no known form. */
static const struct json *header_find(const struct json *item, const struct json **name,
                                      const struct json **value)
{
    if (item->kind != JSON_LIST && item->kind != JSON_MAP) {
        *name = item;
        *value = item->next;
        return item->next;
    }
    const struct json *second = item->first != nullptr ? item->first->next : nullptr;
    *name = item->kind == JSON_MAP ? json_get(item, "key") : item->first;
    *value = item->kind == JSON_MAP ? json_get(item, "value") : second;
    return *name != nullptr && *value != nullptr && second->next == nullptr ? item : nullptr;
}

int record_json_headers(struct arena *arena, const struct json *in, struct buffer *out)
{
    int count = 0;
    if (in == nullptr || in->kind == JSON_NULL)
        return 0;
    if (in->kind != JSON_LIST && in->kind != JSON_MAP)
        return -EINVAL;
    for (const struct json *at = in->first; at != nullptr; at = at->next, count++) {
        const struct json key = {.kind = JSON_STRING, .text = at->key}, *name = &key, *value = at;
        struct slice bytes;
        if (in->kind == JSON_LIST)
            at = header_find(at, &name, &value);
        if (at == nullptr || name->kind != JSON_STRING ||
            record_json_bytes(arena, value, &bytes) < 0)
            return -EINVAL;
        record_headers_add(out, name->text);
        record_headers_add(out, bytes);
    }
    return count;
}
