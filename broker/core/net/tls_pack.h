/* Certificates and keys, as they are read from PEM and PKCS12. */
#pragma once

#include <openssl/ssl.h>

#include "proto/base/check.h"

constexpr int TLS_PACK_MAX = 512;

/* The contents of a certificate file or text. */
struct tls_pack {
    EVP_PKEY *key; /* NULL: it has no key */
    X509 *certificates[TLS_PACK_MAX];
    int count; /* the key's certificate comes first */
};

/* Returns NULL, or what is wrong, which the caller logs. The passwords are those of the store and
 * of the key, or NULL. */
[[nodiscard]] const char *tls_pack_from_file(struct tls_pack *p, const char *path,
                                             const char *store_password, const char *key_password);
/* Reads PEM texts. "\n" may stand for the end of a line, as in a properties file. `key` may be
 * NULL. */
[[nodiscard]] const char *tls_pack_from_text(struct tls_pack *p, const char *certificates,
                                             const char *key, const char *key_password);
void tls_pack_deinit(struct tls_pack *p);

/* These write PEM into a file in memory, because libcurl before 7.77 reads only files. The caller
 * closes *fd unless it is -1, also after an error. */
[[nodiscard]] const char *tls_pack_to_memory(const struct tls_pack *p, int *fd);
/* For a truststore in `text`, or else at `path`. *fd is -1 if both are NULL. */
[[nodiscard]] const char *tls_pack_authorities(const char *text, const char *path,
                                               const char *password, int *fd);
