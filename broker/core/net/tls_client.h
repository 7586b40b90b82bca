/* TLS for a client of any cluster: the command line, or a mirror. tls.c does the work. */
#pragma once

#include "proto/base/buffer.h"

struct tls;

struct tls_client {
    /* Gives the ssl.… settings by Java's names, and ssl.key.location. NULL: it is not set. */
    const char *(*find)(const void *settings, const char *key);
    const void *settings;
    bool verifies, checks_host;
};

/* Reads the files once. Returns NULL, or the name of a wrong setting, with a sentence added to
 * `why`. */
[[nodiscard]] const char *tls_new_for_client(struct tls_client client, struct tls **out,
                                             struct buffer *why);
/* Like tls_connect(), but returns OpenSSL's object, which the caller frees. */
struct ssl_st *tls_connect_ssl(struct tls *t, int fd, const char *host);
void tls_context_free(struct tls *t); /* after its connections are closed; NULL is allowed */
