/* Reads messages of OAUTHBEARER. */
#include "broker/core/access/sasl/bearer.h"

#include <ctype.h>
#include <strings.h>

#include "broker/core/access/sasl/sasl_name.h"

/* Takes everything before this byte, and the byte. */
static bool take(struct slice *rest, char end, struct slice *out)
{
    const uint8_t *at = rest->size > 0 ? memchr(rest->data, end, rest->size) : nullptr;
    if (at == nullptr)
        return false;
    *out = slice_of(rest->data, (size_t)(at - rest->data));
    *rest = slice_of(at + 1, rest->size - out->size - 1);
    return true;
}

static bool header_read(struct slice *rest, struct buffer *authzid)
{
    struct slice binding, name;
    if (!take(rest, ',', &binding) || !slice_equals_text(binding, "n") || !take(rest, ',', &name))
        return false;
    if (name.size == 0)
        return true;
    return name.size > 2 && memcmp(name.data, "a=", 2) == 0 &&
           sasl_name_read(slice_of(name.data + 2, name.size - 2), authzid);
}

static bool is_word(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (!isalpha(text.data[i]))
            return false;
    return text.size > 0;
}

/* "Bearer" may have any letter case. */
static bool token_read(struct slice value, struct slice *token)
{
    static const char SCHEME[] = "Bearer ";
    size_t size = sizeof(SCHEME) - 1;
    if (value.size <= size || strncasecmp((const char *)value.data, SCHEME, size) != 0)
        return false;
    *token = slice_of(value.data + size, value.size - size);
    return true;
}

bool bearer_read(struct slice message, struct bearer *out)
{
    struct slice rest = message, pair, key;
    *out = (struct bearer){0};
    if (!header_read(&rest, &out->authzid) || rest.size == 0 || rest.data[0] != 1)
        return false;
    rest = slice_of(rest.data + 1, rest.size - 1);
    while (rest.size > 1) {
        if (!take(&rest, 1, &pair) || !take(&pair, '=', &key) || !is_word(key))
            return false;
        if (slice_equals_text(key, "auth") && !token_read(pair, &out->token))
            return false;
    }
    return rest.size == 1 && rest.data[0] == 1 && out->token.size > 0;
}

void bearer_deinit(struct bearer *b)
{
    buffer_deinit(&b->authzid);
}
