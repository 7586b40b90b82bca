/*
 * The public keys that sign web tokens, as a JSON Web Key Set (RFC 7517) has them.
 *
 * The algorithm of a token has to fit the type of its key. A key for signatures by RSA never checks
 * a hash with a shared secret, and a token without a signature is never good.
 */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/check.h"
#include "proto/base/slice.h"

#define TOKEN_ALGORITHMS "RS256, RS384, RS512, PS256, PS384, PS512, ES256 and ES384"

struct token_keys;

/* Returns NULL if the text is no key set, or has no key that can be used. */
[[nodiscard]] struct token_keys *token_keys_read(struct slice json);
void token_keys_free(struct token_keys *keys); /* NULL is allowed */

enum token_signed {
    TOKEN_SIGNED,
    TOKEN_FORGED,      /* wrong signature, or an algorithm that does not fit the key */
    TOKEN_UNSUPPORTED, /* its algorithm is none of TOKEN_ALGORITHMS */
    TOKEN_KEY_UNKNOWN  /* newer keys may have it */
};

/* `id` is the token's `kid`. It may be null if there is only one key. */
enum token_signed token_keys_check(const struct token_keys *keys, struct slice algorithm,
                                   struct slice id, struct slice text, struct slice signature);
