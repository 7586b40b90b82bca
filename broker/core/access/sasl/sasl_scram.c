/* The mechanisms SCRAM-SHA-256 and SCRAM-SHA-512, for users and for delegation tokens. */
#include "broker/core/access/sasl/sasl_internal.h"
#include "broker/core/access/users/delegation.h"
#include "proto/base/base64.h"
#include "proto/base/clock.h"

constexpr int NONCE_BYTES = 24;

static struct buffer nonce_new(void)
{
    uint8_t bytes[NONCE_BYTES];
    struct buffer nonce = {0};
    sasl_random(bytes, sizeof(bytes));
    base64_append(&nonce, slice_of(bytes, sizeof(bytes)));
    return nonce;
}

/* --- Delegation tokens --- */

static struct delegation_proof proof_of(const struct sasl_exchange *x)
{
    return delegation_proof_of(x->sasl->delegation_secret, buffer_slice(&x->scram.user));
}

/* The answer does not depend on whether the token exists. That is checked at the end. */
static enum sasl_progress token_challenge(struct sasl_exchange *x)
{
    uint8_t random[SCRAM_SALT_RANDOM], salt[SCRAM_SALT_MAX];
    struct delegation_proof proof = proof_of(x);
    struct buffer nonce = nonce_new();
    sasl_random(random, sizeof(random));
    base64_append(&x->password, slice_of(proof.hmac, sizeof(proof.hmac)));
    scram_server_challenge_password(&x->scram, buffer_slice(&x->password),
                                    slice_of(salt, scram_salt_make(random, salt)),
                                    buffer_slice(&nonce), &x->answer);
    buffer_deinit(&nonce);
    return SASL_MORE;
}

static enum sasl_progress token_end(struct sasl_exchange *x, const struct image *img, bool proven)
{
    const struct image_token *token = image_find_token(img, buffer_slice(&x->scram.user));
    struct delegation_proof proof = proof_of(x);
    int64_t now_ms = clock_wall_ms();
    if (token == nullptr)
        return sasl_fail(x, "there is no such delegation token");
    if (!delegation_proves(&proof, token))
        return sasl_fail(x, "the token was created with another delegation.token.secret.key");
    if (!proven)
        return sasl_fail(x, "the HMAC of the delegation token is wrong");
    if (token->expiry_ms <= now_ms)
        return sasl_fail(x, "the delegation token has expired");
    buffer_clear(&x->user);
    buffer_append_slice(&x->user, token->owner);
    sasl_limit_session(x, token->expiry_ms - now_ms, 0);
    return SASL_DONE;
}

/* --- Messages --- */

static enum sasl_progress take_first(struct sasl_exchange *x, const struct image *img,
                                     struct slice message)
{
    if (!scram_server_begin(&x->scram, x->mechanism->scram, message))
        return sasl_fail(x, "the first message is not valid");
    buffer_append_slice(&x->user, buffer_slice(&x->scram.user));
    if (x->scram.delegated && x->sasl->delegation_secret.size == 0)
        return sasl_fail(x, "delegation.token.secret.key is not set");
    x->challenged = true;
    if (x->scram.delegated)
        return SASL_WORK;
    struct buffer nonce = nonce_new();
    scram_server_challenge(&x->scram, img, buffer_slice(&nonce), &x->answer);
    buffer_deinit(&nonce);
    return SASL_MORE;
}

static enum sasl_progress take(struct sasl_exchange *x, const struct image *img,
                               struct slice message)
{
    if (!x->challenged)
        return take_first(x, img, message);
    bool proven = scram_server_end(&x->scram, message, &x->answer);
    if (x->scram.delegated)
        return token_end(x, img, proven);
    return proven ? SASL_DONE : sasl_fail(x, SASL_WRONG);
}

const struct mechanism sasl_scram_256 = {
    .name = "SCRAM-SHA-256",
    .module = "org.apache.kafka.common.security.scram.ScramLoginModule",
    .message = "Authentication failed during authentication due to invalid credentials with SASL "
               "mechanism SCRAM-SHA-256",
    .scram = SCRAM_SHA_256,
    .take = take,
    .work = token_challenge,
};

const struct mechanism sasl_scram_512 = {
    .name = "SCRAM-SHA-512",
    .module = "org.apache.kafka.common.security.scram.ScramLoginModule",
    .message = "Authentication failed during authentication due to invalid credentials with SASL "
               "mechanism SCRAM-SHA-512",
    .scram = SCRAM_SHA_512,
    .take = take,
    .work = token_challenge,
};
