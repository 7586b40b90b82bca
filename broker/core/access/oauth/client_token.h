/*
 * The token with which a client logs in by OAUTHBEARER (KIP-768). It comes from a file, or from the
 * identity provider for the client's id and secret.
 */
#pragma once

#include "broker/core/access/client_settings.h"

struct client_token;

/* The settings are borrowed. Returns NULL after adding a sentence to `why`. */
[[nodiscard]] struct client_token *client_token_new(const struct settings *s, struct buffer *why);
/* Appends the first message of a login, and a NUL. It may wait for the provider, and several
 * threads may call it. Returns 0, or with a sentence in `why`: -EINVAL for a bad file, -EACCES if
 * the provider refuses, and -EIO if it gives no token. */
[[nodiscard]] int client_token_message(struct client_token *t, struct buffer *out,
                                       struct buffer *why);
/* How long the last message may be used for new logins; 0 or less: that is not known. */
int64_t client_token_left_ms(struct client_token *t);
void client_token_free(struct client_token *t);
