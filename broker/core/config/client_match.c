/* The setting "match" of subscriptions to clients' metrics. */
#include "broker/core/config/client_match.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/vec.h"
#include "proto/text/regex.h"

bool client_match_next(struct slice *rest, struct client_match *out)
{
    struct slice pair;
    if (rest->size == 0 || !slice_next(rest, ',', &pair))
        return false;
    const uint8_t *equals = pair.size > 0 ? memchr(pair.data, '=', pair.size) : nullptr;
    size_t size = equals != nullptr ? (size_t)(equals - pair.data) : pair.size;
    size_t used = MIN(size + 1, pair.size);
    out->property = slice_trim(slice_of(pair.data, size));
    out->pattern = slice_trim(slice_of(pair.data + used, pair.size - used));
    return true;
}

static bool is_property(struct slice name)
{
    static const char *const NAMES[] = {"client_instance_id",    "client_id",
                                        "client_software_name",  "client_software_version",
                                        "client_source_address", "client_source_port"};
    FOR_EACH (known, NAMES, ARRAY_COUNT(NAMES))
        if (slice_equals_text(name, *known))
            return true;
    return false;
}

enum error_code client_match_check(struct slice match, struct reason *reason)
{
    struct client_match pair;
    while (client_match_next(&match, &pair)) {
        struct regex *re;
        char why[160] = "it has to be name=expression, with a name such as client_id";
        if (is_property(pair.property) && pair.pattern.size > 0 &&
            regex_new(REGEX_RE2, pair.pattern, &re, why) == 0) {
            regex_free(re);
            continue;
        }
        return reason_refuse(reason, ERR_INVALID_CONFIG,
                             "Illegal client matching pattern %.*s=%.*s: %.100s",
                             (int)MIN(pair.property.size, 20), (const char *)pair.property.data,
                             (int)MIN(pair.pattern.size, 30), (const char *)pair.pattern.data, why);
    }
    return ERR_NONE;
}
