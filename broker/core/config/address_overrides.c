/* Parses lists of limits for addresses. */
#include "broker/core/config/address_overrides.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/check.h"

/* Reads the next "address:count" of the list. The address is written in the same form as a
 * connection's. Returns 1, 0 at the end of the list, or -EINVAL. */
static int next_override(struct slice *rest, char address[INET6_ADDRSTRLEN], int64_t *count)
{
    if (rest->size == 0)
        return 0;
    const uint8_t *comma = memchr(rest->data, ',', rest->size);
    size_t size = comma != NULL ? (size_t)(comma - rest->data) : rest->size;
    char text[INET6_ADDRSTRLEN + 16];
    if (size >= sizeof(text))
        return -EINVAL;
    snprintf(text, sizeof(text), "%.*s", (int)size, (const char *)rest->data);
    *rest = slice_of(rest->data + size + (comma != NULL), rest->size - size - (comma != NULL));
    char *first = text + strspn(text, " ");
    char *colon = strrchr(first, ':');
    if (colon == NULL)
        return -EINVAL;
    *colon = '\0';
    char *end;
    *count = strtoll(colon + 1, &end, 10);
    struct in6_addr binary;
    int family = strchr(first, ':') != NULL ? AF_INET6 : AF_INET;
    if (end == colon + 1 || end[strspn(end, " ")] != '\0' || *count < 0 || *count > INT32_MAX ||
        inet_pton(family, first, &binary) != 1)
        return -EINVAL;
    CHECK(inet_ntop(family, &binary, address, INET6_ADDRSTRLEN) != NULL);
    return 1;
}

bool address_overrides_valid(struct slice overrides)
{
    char address[INET6_ADDRSTRLEN];
    int64_t count;
    int rc;
    while ((rc = next_override(&overrides, address, &count)) > 0)
        continue;
    return rc == 0;
}

int64_t address_overrides_find(struct slice overrides, struct slice address, int64_t others)
{
    char named[INET6_ADDRSTRLEN];
    int64_t count;
    while (next_override(&overrides, named, &count) > 0)
        if (slice_equals_text(address, named))
            return count;
    return others;
}
