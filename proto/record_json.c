/* Keys, values and headers from JSON. */
#include "proto/record_json.h"

#include <errno.h>

#include "proto/base64.h"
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
    const struct json *coded = in != NULL ? json_get(in, "base64") : NULL;
    struct buffer bytes = {0};
    *out = SLICE_NULL;
    if (in == NULL || in->kind == JSON_NULL)
        return 0;
    if (in->kind == JSON_STRING) {
        *out = in->text;
        return 0;
    }
    int rc = coded != NULL && coded->kind == JSON_STRING && base64_decode(coded->text, &bytes)
                 ? 0
                 : -EINVAL;
    if (rc == 0)
        *out = arena_copy(arena, buffer_slice(&bytes));
    buffer_deinit(&bytes);
    return rc;
}

int record_json_headers(struct arena *arena, const struct json *in, struct buffer *out)
{
    int count = 0;
    const struct json *at = in != NULL && in->kind == JSON_LIST ? in->first : NULL;
    for (; at != NULL; at = at->next, count++) {
        const struct json *name = at->kind == JSON_LIST ? at->first : at;
        const struct json *value = name != NULL ? name->next : NULL;
        struct slice bytes;
        if (value == NULL || name->kind != JSON_STRING ||
            record_json_bytes(arena, value, &bytes) < 0)
            return -EINVAL;
        record_headers_add(out, name->text);
        record_headers_add(out, bytes);
        at = at->kind == JSON_LIST ? at : value;
    }
    return count;
}
