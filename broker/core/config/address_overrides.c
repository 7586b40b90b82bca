/* Parses lists of limits for addresses. */
#include "broker/core/config/address_overrides.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>

#include "proto/base/check.h"
#include "proto/text/names.h"

/* Reads the next "address:count" of the list. The address is written in the same form as a
 * connection's. Returns 1, 0 at the end of the list, or -EINVAL. */
static int next_override(struct slice *rest, char address[INET6_ADDRSTRLEN], int64_t *count)
{
    struct slice entry;
    char text[INET6_ADDRSTRLEN + 16];
    if (rest->size == 0 || !names_next(rest, &entry))
        return 0;
    if (snprintf(text, sizeof(text), SLICE_FMT, SLICE_ARG(entry)) >= (int)sizeof(text))
        return -EINVAL;
    char *colon = strrchr(text, ':');
    if (colon == nullptr)
        return -EINVAL;
    *colon = '\0';
    struct in6_addr binary;
    int family = strchr(text, ':') != nullptr ? AF_INET6 : AF_INET;
    if (!slice_to_number(slice_from_text(colon + 1), 0, INT32_MAX, count) ||
        inet_pton(family, text, &binary) != 1)
        return -EINVAL;
    CHECK(inet_ntop(family, &binary, address, INET6_ADDRSTRLEN) != nullptr);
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
