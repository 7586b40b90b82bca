/* Makes X.509 certificates with P-256 keys. */
#pragma once

#include "broker/core/net/tls_pack.h"
#include "proto/base/buffer.h"

constexpr int CERTIFICATE_AUTHORITY_DAYS = 20 * 365;
constexpr int CERTIFICATE_NODE_DAYS = 5 * 365;

/* Appends the certificate and the key of a new authority, as PEM. */
void certificate_make_authority(struct buffer *pem);
/* The same for CN=node-ID, as a server and as a client. `hosts` was made by certificate_add_host().
 * Returns false if the authority cannot sign. */
[[nodiscard]] bool certificate_make_node(const struct tls_pack *authority, int32_t id,
                                         struct slice hosts, struct buffer *pem);
/* Returns false if `host` is neither a host's name nor an address. */
[[nodiscard]] bool certificate_add_host(struct buffer *hosts, const char *host);
/* Appends PEM. `key` may be NULL. */
void certificate_append(struct buffer *pem, X509 *certificate, EVP_PKEY *key);
