/* Reads addresses: NAME://host:port, host:port and id@host:port. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>

#include "broker/core/config/config_internal.h"

#define PORT_DIGITS 5

static bool whole_number(struct slice digits, size_t digits_max, int64_t *number)
{
    *number = 0;
    for (size_t i = 0; i < digits.size; i++) {
        if (!isdigit(digits.data[i]))
            return false;
        *number = *number * 10 + digits.data[i] - '0';
    }
    return digits.size > 0 && digits.size <= digits_max;
}

/* Kafka allows the same characters. The % is for the zone of an IPv6 address. */
static bool is_host(struct slice host)
{
    for (size_t i = 0; i < host.size; i++)
        if (!isalnum(host.data[i]) && strchr("-_.:%", host.data[i]) == NULL)
            return false;
    return true;
}

/* Reads host:port. The host may be empty, or an IPv6 address in brackets. */
static bool host_and_port(struct slice text, struct slice *host, int32_t *port)
{
    const uint8_t *colon = text.size > 0 ? memrchr(text.data, ':', text.size) : NULL;
    if (colon == NULL)
        return false;
    size_t size = (size_t)(colon - text.data);
    int64_t number;
    if (!whole_number(slice_of(colon + 1, text.size - size - 1), PORT_DIGITS, &number) ||
        number > UINT16_MAX)
        return false;
    *port = (int32_t)number;
    *host = slice_of(text.data, size);
    if (size >= 2 && text.data[0] == '[' && text.data[size - 1] == ']')
        *host = slice_of(text.data + 1, size - 2);
    return is_host(*host);
}

bool config_address_parse(struct slice text, struct listener_address *out)
{
    const uint8_t *end = text.size > 0 ? memmem(text.data, text.size, "://", 3) : NULL;
    struct slice host;
    *out = (struct listener_address){0};
    if (end == NULL || end == text.data)
        return false;
    size_t name_size = (size_t)(end - text.data);
    if (!host_and_port(slice_of(end + 3, text.size - name_size - 3), &host, &out->port) ||
        name_size >= sizeof(out->name) || host.size >= sizeof(out->host))
        return false;
    memcpy(out->name, text.data, name_size);
    memcpy(out->host, host.data, host.size);
    return true;
}

bool config_server_parse(struct slice text, bool with_id)
{
    const uint8_t *at = text.size > 0 ? memchr(text.data, '@', text.size) : NULL;
    size_t id_size = at != NULL ? (size_t)(at - text.data) : 0;
    struct slice host;
    int32_t port;
    int64_t id;
    if ((at != NULL) != with_id ||
        (with_id && (!whole_number(slice_of(text.data, id_size), 10, &id) || id > INT32_MAX)))
        return false;
    size_t skipped = with_id ? id_size + 1 : 0;
    return host_and_port(slice_of(text.data + skipped, text.size - skipped), &host, &port) &&
           host.size > 0 && port > 0;
}
