/* Shared by tls.c, tls_pack.c, tls_node.c and tls_conn.c. */
#pragma once

#include <openssl/ssl.h>

#include "broker/net/tls.h"
#include "broker/net/tls_pack.h"

/* `subjects` is controller.node.subjects, or NULL. It must live as long as the context. */
void tls_node_subjects_set(SSL_CTX *ours, const char *subjects);
/* Returns the id of the node that the certificate is for, or -1. It does not check who signed it.
 * Without a list of subjects, it takes CN=node-ID alone, or with the rest of our own subject. */
int32_t tls_node_of(const SSL_CTX *ours, X509 *certificate);

struct tls_conn *tls_conn_new(SSL_CTX *context, int fd);
/* `asks`: the other side's certificate says who it is. */
void tls_conn_serve(struct tls_conn *c, bool asks);
/* Returns the id of the node that the other side's certificate names, if it is signed by an
 * authority that `nodes` trusts; or else -1. */
int32_t tls_conn_node_by(const struct tls_conn *c, const SSL_CTX *nodes);
/* With check_host, the other side's certificate must be for `host`. */
void tls_conn_call(struct tls_conn *c, const char *host, bool check_host);
