/* Passwords, users and times of delegation tokens. */
#include "broker/core/access/users/delegation.h"

#include <openssl/crypto.h>

#include "broker/core/access/users/scram_keys.h"

struct delegation_rules delegation_rules_of(const struct config *c)
{
    return (struct delegation_rules){.secret =
                                         slice_from_text(config_text(c, CONFIG_DELEGATION_SECRET)),
                                     .expiry_ms = config_unbounded(c, CONFIG_DELEGATION_EXPIRY_MS),
                                     .life_ms = config_unbounded(c, CONFIG_DELEGATION_LIFE_MS)};
}

/* --- Passwords --- */

struct delegation_proof delegation_proof_of(struct slice secret, struct slice id)
{
    struct delegation_proof proof;
    proof.refused = !scram_hmac(SCRAM_SHA_512, secret, id, proof.hmac);
    scram_hash(SCRAM_SHA_256, slice_of(proof.hmac, sizeof(proof.hmac)), proof.fingerprint);
    return proof;
}

static bool has_fingerprint(const struct image_token *token, const uint8_t *fingerprint)
{
    return token->fingerprint.size == DELEGATION_FINGERPRINT_SIZE &&
           CRYPTO_memcmp(token->fingerprint.data, fingerprint, DELEGATION_FINGERPRINT_SIZE) == 0;
}

bool delegation_proves(const struct delegation_proof *proof, const struct image_token *token)
{
    return has_fingerprint(token, proof->fingerprint);
}

bool delegation_is_known(const struct image_token *token, int64_t now_ms)
{
    return token->expiry_ms >= now_ms - EXPIRED_TOKEN_KEPT_MS;
}

const struct image_token *delegation_find(const struct image *img, struct slice hmac,
                                          int64_t now_ms)
{
    int count;
    uint8_t fingerprint[DELEGATION_FINGERPRINT_SIZE];
    const struct image_token *tokens = image_tokens(img, &count);
    scram_hash(SCRAM_SHA_256, hmac, fingerprint);
    FOR_EACH (token, tokens, count)
        if (delegation_is_known(token, now_ms) && has_fingerprint(token, fingerprint))
            return token;
    return nullptr;
}

/* --- Users --- */

bool delegation_next_renewer(struct slice *rest, struct slice *name)
{
    const uint8_t *end = rest->size > 0 ? memchr(rest->data, '\0', rest->size) : nullptr;
    if (end == nullptr)
        return false;
    *name = slice_of(rest->data, (size_t)(end - rest->data));
    *rest = slice_of(end + 1, rest->size - name->size - 1);
    return true;
}

bool delegation_may_renew(const struct image_token *token, struct slice user)
{
    struct slice rest = token->renewers, name;
    while (delegation_next_renewer(&rest, &name))
        if (slice_equal(name, user))
            return true;
    return slice_equal(token->owner, user);
}

bool delegation_concerns(const struct image_token *token, struct slice user)
{
    return slice_equal(token->requester, user) || delegation_may_renew(token, user);
}

/* --- Times --- */

/* Clients and settings say "for ever" with the largest number. */
static int64_t after(int64_t now_ms, int64_t period_ms)
{
    return period_ms > INT64_MAX - now_ms ? INT64_MAX : now_ms + period_ms;
}

void delegation_set_times(struct image_token *token, const struct delegation_rules *rules,
                          int64_t life_ms, int64_t now_ms)
{
    token->issue_ms = now_ms;
    token->max_ms = after(now_ms, life_ms > 0 ? MIN(life_ms, rules->life_ms) : rules->life_ms);
    token->expiry_ms = delegation_expiry_ms(token, rules->expiry_ms, now_ms);
}

int64_t delegation_renewal_ms(const struct delegation_rules *rules, int64_t asked_ms)
{
    return asked_ms > 0 ? MIN(asked_ms, rules->expiry_ms) : rules->expiry_ms;
}

int64_t delegation_expiry_ms(const struct image_token *token, int64_t period_ms, int64_t now_ms)
{
    return MIN(token->max_ms, after(now_ms, period_ms));
}
