/* See address.h. */
#include "proto/text/address.h"

#include <ctype.h>
#include <stdio.h>

#include "proto/text/names.h"

bool address_parse(struct slice text, int32_t default_port, struct address *out)
{
    *out = (struct address){0};
    if (text.size == 0)
        return false;
    const uint8_t *end = text.data + text.size, *mark = memmem(text.data, text.size, "://", 3);
    const uint8_t *start = mark != nullptr ? mark + 3 : text.data;
    size_t name_size = mark != nullptr ? (size_t)(mark - text.data) : 0;
    struct slice host = slice_of(start, (size_t)(end - start));
    const uint8_t *colon = memrchr(start, ':', host.size);
    int64_t port = default_port;
    if (colon != nullptr &&
        (default_port < 0 || colon == memchr(start, ':', host.size) || colon[-1] == ']')) {
        host.size = (size_t)(colon - start);
        if (!slice_to_number(slice_of(colon + 1, (size_t)(end - colon - 1)), 0, UINT16_MAX, &port))
            return false;
    }
    if (host.size >= 2 && start[0] == '[' && start[host.size - 1] == ']')
        host = slice_of(start + 1, host.size - 2);
    if (port < 0 || start == end || name_size >= sizeof(out->name) ||
        host.size >= sizeof(out->host))
        return false;
    memcpy(out->name, text.data, name_size);
    memcpy(out->host, host.data, host.size);
    out->port = (int32_t)port;
    return true;
}

bool address_of_broker(struct slice text, int32_t default_port, struct address *out)
{
    bool good = address_parse(text, default_port, out) && out->port > 0 &&
                memmem(text.data, text.size, "[]", 2) == nullptr;
    if (out->host[0] == '\0')
        snprintf(out->host, sizeof(out->host), "localhost");
    return good;
}

bool address_split(const char *text, struct address *out)
{
    return address_parse(slice_from_text(text), ADDRESS_NEEDS_PORT, out);
}

void address_join(const char *host, int32_t port, char *out, size_t size)
{
    snprintf(out, size, strchr(host, ':') != nullptr ? "[%s]:%d" : "%s:%d", host, port);
}

bool address_next(struct slice *rest, struct slice *entry)
{
    struct slice all = *rest;
    if (!names_next(rest, entry))
        return false;
    for (size_t i = 1; i < entry->size; i++) {
        if (isblank(entry->data[i]) && isalnum(entry->data[i - 1])) {
            *rest = slice_of(entry->data + i, all.size - (size_t)(entry->data + i - all.data));
            entry->size = i;
        }
    }
    return true;
}

bool address_asks_for_tls(const struct address *a)
{
    return names_find_word("SSL,SASL_SSL", slice_from_text(a->name)) >= 0;
}
