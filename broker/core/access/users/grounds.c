/* Compares what a login has proven with the metadata. */
#include "broker/core/access/users/grounds.h"

#include <openssl/crypto.h>
#include <stdio.h>

struct grounds grounds_of_password(int mechanism, const struct scram_keys *keys, bool plain)
{
    struct grounds g = {mechanism, .by_default = plain && mechanism == SCRAM_SHA_256};
    memcpy(g.keys[0], keys->stored_key, keys->size);
    memcpy(g.keys[1], keys->stored_key, keys->size);
    return g;
}

struct grounds grounds_of_token(struct slice id)
{
    struct grounds g = {0};
    snprintf(g.token, sizeof(g.token), SLICE_FMT, SLICE_ARG(id));
    return g;
}

void grounds_expect(struct grounds *g, const struct image_user *next)
{
    struct slice key = next->credential.stored_key;
    if (key.size != scram_hash_size(next->mechanism))
        return;
    g->by_default = false;
    if (next->mechanism == g->mechanism)
        memcpy(g->keys[1], key.data, key.size);
}

int64_t grounds_end_ms(const struct grounds *g, struct slice user, const struct image *img)
{
    struct scram_credential now;
    if (g->token[0] != '\0') {
        const struct image_token *token = image_find_token(img, slice_from_text(g->token));
        return token != nullptr ? token->expiry_ms : 0;
    }
    if (g->mechanism == 0)
        return INT64_MAX;
    if (g->by_default && image_scram_credential(img, user, SCRAM_SHA_512, &now))
        return 0;
    size_t size = scram_hash_size(g->mechanism);
    bool holds = image_scram_credential(img, user, g->mechanism, &now) &&
                 now.stored_key.size == size &&
                 (CRYPTO_memcmp(now.stored_key.data, g->keys[0], size) == 0 ||
                  CRYPTO_memcmp(now.stored_key.data, g->keys[1], size) == 0);
    return holds ? INT64_MAX : 0;
}
