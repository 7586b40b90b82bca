/* Cipher suites by the names that Kafka uses, TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384. */
#pragma once

#include <openssl/ssl.h>

#include "proto/base/check.h"

/* Allows only these suites, which are separated by commas. Returns false if one is unknown. */
[[nodiscard]] bool tls_ciphers_set(SSL_CTX *context, const char *suites);
/* Keeps the allowed suites, and has AES-128-GCM chosen in TLS 1.3, which needs the least CPU. A
 * client that asks for ChaCha20 first still gets that. */
void tls_ciphers_prefer_fast(SSL_CTX *context);
