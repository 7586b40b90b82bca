/* The mechanisms SCRAM-SHA-256 and SCRAM-SHA-512. */
#include "broker/access/sasl/sasl_internal.h"
#include "coord/metadata/image_access.h"
#include "proto/base64.h"

#define NONCE_BYTES 24

static enum sasl_progress take(struct sasl_exchange *x, const struct image *img, struct slice token)
{
    if (x->challenged)
        return scram_server_end(&x->scram, token, &x->answer) ? SASL_DONE
                                                              : sasl_fail(x, SASL_WRONG);
    if (!scram_server_begin(&x->scram, x->mechanism->scram, token))
        return sasl_fail(x, "the first message is not valid");
    uint8_t bytes[NONCE_BYTES];
    struct buffer nonce = {0};
    sasl_random(bytes, sizeof(bytes));
    base64_append(&nonce, slice_of(bytes, sizeof(bytes)));
    buffer_append_slice(&x->user, buffer_slice(&x->scram.user));
    scram_server_challenge(&x->scram, img, buffer_slice(&nonce), &x->answer);
    buffer_deinit(&nonce);
    x->challenged = true;
    return SASL_MORE;
}

const struct mechanism sasl_scram_256 = {
    .name = "SCRAM-SHA-256",
    .module = "org.apache.kafka.common.security.scram.ScramLoginModule",
    .message = "Authentication failed during authentication due to invalid credentials with SASL "
               "mechanism SCRAM-SHA-256",
    .scram = SCRAM_SHA_256,
    .take = take,
};

const struct mechanism sasl_scram_512 = {
    .name = "SCRAM-SHA-512",
    .module = "org.apache.kafka.common.security.scram.ScramLoginModule",
    .message = "Authentication failed during authentication due to invalid credentials with SASL "
               "mechanism SCRAM-SHA-512",
    .scram = SCRAM_SHA_512,
    .take = take,
};
