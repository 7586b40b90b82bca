/*
 * Logs a browser in through the identity provider: OpenID Connect's authorization code flow, with
 * PKCE (RFC 7636).
 *
 *   provider_begin -> the browser logs in there, and comes back with a code -> provider_redeem
 *
 * Nothing is kept between the two, so strangers cannot fill the memory. The browser keeps a random
 * ticket in a cookie. State, nonce and PKCE's verifier are hashes of it with a key of this process.
 *
 * Both functions wait for the provider. Several threads may call them at once.
 */
#pragma once

#include "broker/core/access/oauth/token_source.h"

constexpr int PROVIDER_TICKET_S = 600; /* the time for logging in there */
constexpr int PROVIDER_TICKET_SIZE = 48;

struct provider;

/* All of it must live as long as the provider. */
struct provider_settings {
    const char *client, *scope;
    const char *secret;   /* NULL: the client has none */
    const char *audience; /* of the access token to ask for; may be NULL */
    const struct token_rules *rules;
    struct token_source *keys;
    const struct https *https;
};

struct provider_login {
    struct slice redirect; /* where the browser comes back; the provider checks it */
    char ticket[PROVIDER_TICKET_SIZE];
    struct buffer id_token, access_token; /* the caller frees them */
    char error[2 * HTTPS_ERROR_MAX];
    bool unreached; /* with an error: the provider did not answer as it should */
};

struct provider *provider_new(const struct provider_settings *settings);
void provider_free(struct provider *p); /* NULL is allowed */

/* Each returns false with l->error. */

/* Sets the ticket, and appends the address that the browser has to open. */
[[nodiscard]] bool provider_begin(struct provider *p, struct provider_login *l, struct buffer *url);
/* Gets the tokens for a code, if `state` belongs to the ticket. They are not checked yet. */
[[nodiscard]] bool provider_redeem(struct provider *p, struct provider_login *l, struct slice state,
                                   struct slice code);
/* Checks that the ID token is for this client and this ticket. Check the access token first,
 * because that waits for new keys. */
[[nodiscard]] bool provider_confirm(struct provider *p, struct provider_login *l);
