/* Judges the headers of a request. */
#include "broker/core/http/guard.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <strings.h>

#include "proto/base/slice.h"
#include "proto/text/names.h"

/* A port in the pattern does not count. "*.example.com" needs something before its ending. */
static bool matches(struct slice name, struct slice pattern)
{
    bool is_wildcard = pattern.size > 2 && memcmp(pattern.data, "*.", 2) == 0;
    const uint8_t *port = memchr(pattern.data, ':', pattern.size);
    if (port != nullptr)
        pattern.size = (size_t)(port - pattern.data);
    if (!is_wildcard)
        return pattern.size > 0 && slice_equal_any_case(name, pattern);
    struct slice ending = slice_of(pattern.data + 1, pattern.size - 1);
    return name.size > ending.size &&
           slice_equal_any_case(slice_of(name.data + name.size - ending.size, ending.size), ending);
}

static bool is_among(struct slice name, const char *names)
{
    struct slice rest = slice_from_text(names), one;
    while (names_next(&rest, &one))
        if (matches(name, one))
            return true;
    return false;
}

bool guard_host_is_ours(const char *host, const char *names)
{
    struct in6_addr address;
    char name[256];
    if (host == nullptr)
        return true; /* browsers always send it */
    bool v6 = host[0] == '[';
    size_t size = strcspn(host + v6, v6 ? "]" : ":");
    if (size == 0 || size >= sizeof(name))
        return false;
    snprintf(name, sizeof(name), "%.*s", (int)size, host + v6);
    if (inet_pton(v6 ? AF_INET6 : AF_INET, name, &address) == 1)
        return true;
    struct slice plain = slice_of(name, size - (name[size - 1] == '.'));
    return is_among(plain, "localhost") || is_among(plain, names);
}

/* Browsers leave Sec-Fetch-Site out over plain HTTP to other machines. */
bool guard_is_cross_site(const char *sec_fetch_site, const char *origin, const char *host)
{
    if (sec_fetch_site != nullptr)
        return strcmp(sec_fetch_site, "same-origin") != 0 && strcmp(sec_fetch_site, "none") != 0;
    if (origin == nullptr)
        return false;
    const char *name = strstr(origin, "://");
    return name == nullptr || host == nullptr || strcasecmp(name + 3, host) != 0;
}

bool guard_is_loopback(const char *address)
{
    return strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0;
}

bool guard_is_json(const char *content_type)
{
    return content_type != nullptr && strncasecmp(content_type, "application/json", 16) == 0 &&
           strchr("; ", content_type[16]) != nullptr;
}
