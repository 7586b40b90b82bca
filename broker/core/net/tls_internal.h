/* Shared by the files whose names begin with tls. */
#pragma once

#include <openssl/ssl.h>

#include "broker/core/net/tls.h"
#include "broker/core/net/tls_pack.h"
#include "proto/base/thread.h"

/* Why settings or files cannot be used. */
struct tls_fault {
    enum config_key key;
    char reason[TLS_REASON_MAX]; /* "": there is no fault */
    const char *right;
};

/* Changes when a file is written or replaced. */
struct tls_stamp {
    int64_t inode, size, seconds, nanoseconds;
};

struct tls_stamps {
    struct tls_stamp own[2];   /* the keystore and the key */
    struct tls_stamp trust[2]; /* the truststore and the revocation lists */
};

/* The settings that a config provider may take from files: certificates, keys and passwords. */
constexpr int TLS_PROVIDED_COUNT = 6;

struct tls {
    const struct config *config; /* NULL: the settings are those of `client` */
    struct tls_client client;
    const char *listener; /* the listener whose settings apply */
    const char *shows;    /* the listener whose certificate is shown */
    bool connects;        /* for connections to other nodes */
    bool nodes;           /* both sides are nodes, and prove it */
    bool optional;        /* with `nodes`: a peer without that proof is accepted, too */
    bool sasl;            /* clients need no certificate, unless this listener's own key says so */
    bool meets_nodes;     /* nodes connect here, too, and show their certificates */
    int verify_mode;      /* SSL_VERIFY_NONE: the peer's certificate does not say who it is */
    bool check_host;
    bool watched;      /* the thread below runs */
    pthread_t watcher; /* looks for renewed files; a disk may hang */
    struct rest rest;
    struct tls *next; /* in the list of tls_renew.c */
    /* for the watcher, once it runs */
    struct tls_stamps taken;            /* of the files in use */
    char *provided[TLS_PROVIDED_COUNT]; /* owned; NULL: as the configuration has it */
    struct tls_fault fault;             /* the last one */
    /* guarded by lock */
    struct mutex lock;
    SSL_CTX *context;
    struct tls_fault refused; /* why the present files are not in use */
};

/* Reads the files. Returns NULL with t->fault. It shows the certificate of `shown`, if there is
 * one, and not that of the keystore. */
SSL_CTX *tls_context_new(struct tls *t, SSL_CTX *shown);
/* Sets t->fault, and returns -EINVAL. */
int tls_refuse(struct tls *t, enum config_key key, const char *why, const char *right);
void tls_fault_log(const struct tls *t, const struct tls_fault *f);
void tls_renewal_log(const struct tls *t);
const char *tls_path(const struct tls *t, enum config_key key); /* NULL: it is not set */
/* Asks the config providers again, and spoils t->taken where they have news. A value that cannot
 * be read stays as it was: then it returns -EINVAL with t->fault. */
[[nodiscard]] int tls_provided_read(struct tls *t);

struct tls_stamps tls_stamps_read(const struct tls *t);
void tls_renew_start(struct tls *t);
void tls_renew_stop(struct tls *t);

/* Makes a file's bytes PEM as OpenSSL wants it. Returns NULL, or what is wrong. */
[[nodiscard]] const char *tls_pem_decode(struct slice bytes, struct buffer *out);
/* From now on `trusted` refuses the certificates that the file lists. Returns NULL, or what is
 * wrong with the file. */
[[nodiscard]] const char *tls_revoked_read(X509_STORE *trusted, const char *path);

/* Checks the settings that name the nodes. Returns 0, or -EINVAL with t->fault. */
[[nodiscard]] int tls_node_names_check(struct tls *t);
void tls_node_config_set(SSL_CTX *ours, const struct config *c);
/* Returns the id of the node that the certificate is for, or -1. It does not check who signed it.
 * Without those settings, it takes CN=node-ID alone, or with the rest of our own subject. */
int32_t tls_node_of(const SSL_CTX *ours, X509 *certificate);
/* Warns if our own certificate is not this node's. A node that is alone works all the same. */
void tls_node_own_check(const SSL_CTX *ours);

struct tls_conn *tls_conn_new(SSL_CTX *context, int fd);
/* `asks`: the other side's certificate says who it is. */
void tls_conn_serve(struct tls_conn *c, bool asks);
/* Returns the id of the node that the other side's certificate names, if it is signed by an
 * authority that `nodes` trusts; or else -1. */
int32_t tls_conn_node_by(const struct tls_conn *c, const SSL_CTX *nodes);
/* With check_host, the other side's certificate must be for `host`. */
void tls_conn_call(struct tls_conn *c, const char *host, bool check_host);
/* Makes a verification demand this name or address. Returns false if OpenSSL refuses it. */
[[nodiscard]] bool tls_expect_host(X509_VERIFY_PARAM *wanted, const char *host);
/* Whether the lists of `trusted` name a certificate of the chain. */
bool tls_revoked_any(X509_STORE *trusted, STACK_OF(X509) * chain);
bool tls_conn_is_revoked_by(const struct tls_conn *c, const SSL_CTX *newest);
