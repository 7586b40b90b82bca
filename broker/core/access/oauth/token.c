/* Kafka's DefaultJwtValidator. */
#include "broker/core/access/oauth/token.h"

#include <math.h>
#include <stdlib.h>

#include "proto/base/base64.h"
#include "proto/base/json.h"
#include "proto/base/vec.h"
#include "proto/text/names.h"

constexpr double TIME_MAX_S = 1e12;

struct parts {
    struct slice header, body, signature;
    struct slice signed_text; /* header and body */
};

static bool split(struct slice token, struct parts *p)
{
    const uint8_t *first = token.size > 0 ? memchr(token.data, '.', token.size) : nullptr;
    const uint8_t *end = token.data + token.size;
    const uint8_t *second = first ? memchr(first + 1, '.', (size_t)(end - first - 1)) : nullptr;
    if (second == nullptr || memchr(second + 1, '.', (size_t)(end - second - 1)) != nullptr)
        return false;
    p->header = slice_of(token.data, (size_t)(first - token.data));
    p->body = slice_of(first + 1, (size_t)(second - first - 1));
    p->signature = slice_of(second + 1, (size_t)(end - second - 1));
    p->signed_text = slice_of(token.data, (size_t)(second - token.data));
    return true;
}

/* Decodes a JSON object from base64, into the arena. Returns NULL if it is not one. */
static const struct json *map_read(struct arena *arena, struct slice text)
{
    struct buffer bytes = {0};
    const struct json *map = nullptr;
    if (base64_decode(text, &bytes))
        map = json_read(arena, arena_copy(arena, buffer_slice(&bytes)));
    buffer_deinit(&bytes);
    return map != nullptr && map->kind == JSON_MAP ? map : nullptr;
}

/* Some providers have dots in the names of claims, so the whole name is tried first. */
static const struct json *claim_find(const struct json *map, const char *name)
{
    const struct json *value = json_get(map, name);
    for (const struct json *one = map->first; value == nullptr && one != nullptr; one = one->next)
        if (one->kind == JSON_MAP && one->key.size < strlen(name) && name[one->key.size] == '.' &&
            slice_equal(one->key, slice_of(name, one->key.size)))
            value = claim_find(one, name + one->key.size + 1);
    return value;
}

static struct slice text_claim(const struct json *map, const char *name)
{
    const struct json *value = claim_find(map, name);
    return value != nullptr && value->kind == JSON_STRING ? value->text : SLICE_NULL;
}

/* Times may have a fraction. Returns -1 if there is none. */
static int64_t time_claim(const struct json *map, const char *name)
{
    const struct json *value = json_get(map, name);
    if (value == nullptr || value->kind != JSON_NUMBER)
        return -1;
    char *text = slice_to_text(value->text);
    double seconds = strtod(text, nullptr);
    free(text);
    return seconds >= 0 && seconds < TIME_MAX_S ? (int64_t)floor(seconds) : -1;
}

static bool is_for_us(const struct json *body, const char *name, const char *audience)
{
    const struct json *claim = claim_find(body, name);
    if (claim == nullptr || claim->kind != JSON_LIST)
        return names_have(slice_from_text(audience), text_claim(body, name));
    for (const struct json *item = claim->first; item != nullptr; item = item->next)
        if (item->kind == JSON_STRING && names_have(slice_from_text(audience), item->text))
            return true;
    return false;
}

static bool is_name(struct slice text)
{
    size_t blanks = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\0')
            return false;
        blanks += text.data[i] <= ' ';
    }
    return blanks < text.size;
}

static const char *times_check(const struct token_rules *rules, const struct json *body,
                               int64_t now_s, int64_t *end_s)
{
    int64_t made_s = time_claim(body, "iat"), from_s = time_claim(body, "nbf");
    *end_s = time_claim(body, "exp");
    if (*end_s < 0 || made_s < 0)
        return "the token has no exp or no iat";
    if (from_s < 0 && json_get(body, "nbf") != nullptr && json_get(body, "nbf")->kind != JSON_NULL)
        return "the token's nbf is not a time";
    if (now_s >= *end_s + rules->skew_s)
        return "the token has expired";
    if (made_s > now_s + rules->skew_s || from_s > now_s + rules->skew_s)
        return "the token is not valid yet";
    return nullptr;
}

/* Entra ID leaves the claim out if a user has too many groups, and says so. */
static bool leaves_groups_out(const struct json *body, const char *name)
{
    const struct json *elsewhere = json_get(body, "_claim_names");
    return (elsewhere != nullptr && elsewhere->kind == JSON_MAP &&
            json_get(elsewhere, name) != nullptr) ||
           (strcmp(name, "groups") == 0 && json_get(body, "hasgroups") != nullptr);
}

/* A group that is not understood is not skipped, because an ACL may deny it something. */
static const char *groups_read(const struct json *body, const char *name, struct buffer *out)
{
    const struct json *claim = claim_find(body, name);
    if (claim == nullptr || claim->kind == JSON_NULL)
        return leaves_groups_out(body, name) ? "the user has more groups than the token lists"
                                             : nullptr;
    bool several = claim->kind == JSON_LIST;
    for (const struct json *one = several ? claim->first : claim; one != nullptr;
         one = several ? one->next : nullptr) {
        if (one->kind != JSON_STRING || !is_name(one->text))
            return "the token's groups are not names";
        buffer_printf(out, "Group:" SLICE_FMT, SLICE_ARG(one->text));
        buffer_append(out, "", 1);
    }
    return nullptr;
}

static const char *body_check(const struct token_rules *rules, const struct json *body,
                              int64_t now_s, struct token_result *result, struct buffer *user)
{
    const char *wrong = times_check(rules, body, now_s, &result->end_s);
    const char *audience = rules->audience_claim != nullptr ? rules->audience_claim : "aud";
    struct slice name = text_claim(body, rules->user);
    if (wrong != nullptr)
        return wrong;
    if (rules->issuer != nullptr && !slice_equals_text(text_claim(body, "iss"), rules->issuer))
        return "the token is from another issuer";
    if (rules->audience != nullptr && !is_for_us(body, audience, rules->audience))
        return "the token is for another audience";
    if (rules->nonce != nullptr && !slice_equals_text(text_claim(body, "nonce"), rules->nonce))
        return "the token is for another login";
    if (!is_name(name))
        return "the token has no user";
    wrong = rules->groups != nullptr ? groups_read(body, rules->groups, &result->groups) : nullptr;
    if (result->groups.size > 0 && name.size + result->groups.size > TOKEN_NAMES_BYTES_MAX)
        wrong = "the token has too many groups";
    if (wrong != nullptr)
        buffer_deinit(&result->groups);
    else
        buffer_append_slice(user, name);
    return wrong;
}

/* The text is a constant, so it names only algorithms that are registered (RFC 7518, RFC 9864). */
static const char *unsupported(struct slice algorithm)
{
#define NAMED(name)                                                                                \
    {                                                                                              \
        name, "the token's algorithm " name " is not supported, only " TOKEN_ALGORITHMS            \
    }
    static const struct {
        const char *name, *text;
    } OTHERS[] = {NAMED("ES512"), NAMED("ES256K"), NAMED("EdDSA"), NAMED("Ed25519"), NAMED("Ed448"),
                  NAMED("HS256"), NAMED("HS384"),  NAMED("HS512"), NAMED("none")};
    FOR_EACH (other, OTHERS, ARRAY_COUNT(OTHERS))
        if (slice_equals_text(algorithm, other->name))
            return other->text;
    return "the token's algorithm is not supported, only " TOKEN_ALGORITHMS;
}

struct token_result token_check(const struct token_rules *rules, const struct token_keys *keys,
                                struct slice token, int64_t now_s, struct buffer *user)
{
    struct token_result result = {.wrong = "the token cannot be read"};
    struct buffer signature = {0};
    struct arena arena;
    struct parts p;
    arena_init(&arena, 0);
    const struct json *header = split(token, &p) ? map_read(&arena, p.header) : nullptr;
    /* A token with critical extensions is refused, because none is supported. */
    bool extended = header != nullptr && json_get(header, "crit") != nullptr;
    const struct json *body = header != nullptr && !extended ? map_read(&arena, p.body) : nullptr;
    if (body != nullptr && base64_decode(p.signature, &signature)) {
        enum token_signed by =
            token_keys_check(keys, text_claim(header, "alg"), text_claim(header, "kid"),
                             p.signed_text, buffer_slice(&signature));
        result.key_unknown = by == TOKEN_KEY_UNKNOWN;
        result.wrong = by == TOKEN_SIGNED        ? body_check(rules, body, now_s, &result, user)
                       : by == TOKEN_UNSUPPORTED ? unsupported(text_claim(header, "alg"))
                       : result.key_unknown      ? "the token is signed by an unknown key"
                                                 : "the token's signature is wrong";
    }
    buffer_deinit(&signature);
    arena_deinit(&arena);
    return result;
}
