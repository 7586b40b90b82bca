/* See form.h. */
#include "broker/core/access/oauth/form.h"

struct slice form_answer_text(const struct json *map, const char *name)
{
    const struct json *value =
        map != nullptr && map->kind == JSON_MAP ? json_get(map, name) : nullptr;
    return value != nullptr && value->kind == JSON_STRING ? value->text : SLICE("");
}

void form_escape(struct buffer *out, struct slice text)
{
    static const char PLAIN[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~";
    for (size_t i = 0; i < text.size; i++)
        buffer_printf(out, memchr(PLAIN, text.data[i], sizeof(PLAIN) - 1) ? "%c" : "%%%02X",
                      text.data[i]);
}

void form_add(struct buffer *out, const char *name, struct slice value)
{
    buffer_printf(out, "&%s=", name);
    form_escape(out, value);
}
