/*
 * A client's login by SASL: SaslHandshake, then one SaslAuthenticate for PLAIN and OAUTHBEARER, or
 * two for SCRAM. The caller sends `request` as the API `api_key`, and gives the answer to
 * sasl_client_take(), until that returns 0 or less.
 */
#pragma once

#include "proto/client/scram.h"
#include "proto/messages.h"

constexpr int SASL_CLIENT_RANDOM = 18; /* bytes */

struct sasl_client {
    int16_t api_key;
    union {
        struct sasl_handshake_request handshake;
        struct sasl_authenticate_request authenticate;
    } request;
    /* private */
    const char *mechanism, *user, *password;
    uint8_t random[SASL_CLIENT_RANDOM];
    int answers;
    struct scram scram;
    struct buffer message;
};

union sasl_answer {
    struct sasl_handshake_response handshake;
    struct sasl_authenticate_response authenticate;
};

/* `mechanism` is PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512. With OAUTHBEARER, `password` is the whole
 * first message. The texts are borrowed. */
void sasl_client_init(struct sasl_client *s, const char *mechanism, const char *user,
                      const char *password, const uint8_t random[SASL_CLIENT_RANDOM]);
void sasl_client_deinit(struct sasl_client *s);
/* Returns 1 if there is a next request, 0 if the client is logged in, or -errno with the reason in
 * `why`. -EACCES: the broker refused. With SCRAM, one of the calls takes milliseconds. */
[[nodiscard]] int sasl_client_take(struct sasl_client *s, const union sasl_answer *answer,
                                   struct buffer *why);
