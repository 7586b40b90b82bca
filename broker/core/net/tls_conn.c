/* Encrypts one socket. */
#include <arpa/inet.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/net/tls_internal.h"
#include "broker/core/net/tls_socket.h"
#include "broker/core/net/tls_subject.h"

constexpr int RECORD_BYTES = 16384; /* plain text in one TLS record, at most */

struct tls_conn {
    SSL *ssl;
    struct tls_socket *socket; /* NULL: OpenSSL uses the socket itself */
    bool asks;                 /* the other side's certificate says who it is */
    char error[200];
};

struct tls_conn *tls_conn_new(SSL_CTX *context, int fd)
{
    struct tls_conn *c = mem_zalloc(sizeof(*c));
    c->ssl = SSL_new(context);
    CHECK(c->ssl != nullptr && SSL_set_fd(c->ssl, fd) == 1);
    return c;
}

void tls_conn_serve(struct tls_conn *c, bool asks)
{
    c->asks = asks;
    SSL_set_accept_state(c->ssl);
}

static bool is_numeric(const char *host)
{
    struct in6_addr address;
    return inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;
}

bool tls_expect_host(X509_VERIFY_PARAM *wanted, const char *host)
{
    return *host != '\0' && (is_numeric(host) ? X509_VERIFY_PARAM_set1_ip_asc(wanted, host)
                                              : X509_VERIFY_PARAM_set1_host(wanted, host, 0)) == 1;
}

static int refuse_host(int good, X509_STORE_CTX *check)
{
    (void)good;
    X509_STORE_CTX_set_error(check, X509_V_ERR_HOSTNAME_MISMATCH);
    return 0;
}

void tls_conn_call(struct tls_conn *c, const char *host, bool check_host)
{
    SSL_set_connect_state(c->ssl);
    if (host == nullptr)
        return;
    if (!is_numeric(host))
        SSL_set_tlsext_host_name(c->ssl, host);
    /* Another cluster may advertise any text. No certificate is for a name that OpenSSL refuses. */
    if (check_host && !tls_expect_host(SSL_get0_param(c->ssl), host))
        SSL_set_verify(c->ssl, SSL_VERIFY_PEER, refuse_host);
}

SSL *tls_conn_share(struct tls_conn *c)
{
    CHECK(SSL_up_ref(c->ssl) == 1);
    return c->ssl;
}

void tls_conn_free(struct tls_conn *c)
{
    if (c == nullptr)
        return;
    ERR_clear_error();
    if (c->error[0] == '\0' && SSL_is_init_finished(c->ssl))
        SSL_shutdown(c->ssl);
    ERR_clear_error();
    SSL_free(c->ssl);
    free(c);
}

/* Translates OpenSSL's error to errno and returns -1, or returns 0 if the other side has closed. */
static ssize_t refused(struct tls_conn *c, int waiting_errno)
{
    int what = SSL_get_error(c->ssl, 0);
    if (what == SSL_ERROR_ZERO_RETURN)
        return 0;
    if (what == SSL_ERROR_WANT_READ)
        errno = waiting_errno;
    else if (what == SSL_ERROR_WANT_WRITE)
        errno = EAGAIN;
    else if (what == SSL_ERROR_SYSCALL)
        errno = errno != 0 ? errno : ECONNRESET;
    else
        errno = EPROTO;
    if (errno == EPROTO && c->error[0] == '\0') {
        long check = SSL_get_verify_result(c->ssl);
        const char *why = check == X509_V_ERR_APPLICATION_VERIFICATION
                              ? TLS_NO_NODE
                              : X509_verify_cert_error_string(check);
        const char *reason = ERR_reason_error_string(ERR_peek_error());
        snprintf(c->error, sizeof(c->error), "TLS: %s%s%s", reason != nullptr ? reason : "failed",
                 check != X509_V_OK ? ": " : "", check != X509_V_OK ? why : "");
    }
    int err = errno;
    ERR_clear_error();
    errno = err;
    return -1;
}

int tls_handshake(struct tls_conn *c)
{
    ERR_clear_error();
    errno = 0;
    int rc = SSL_do_handshake(c->ssl);
    return rc == 1 ? 0 : refused(c, EINPROGRESS) == 0 ? (errno = ECONNRESET, -1) : -1;
}

bool tls_is_open(const struct tls_conn *c)
{
    return SSL_is_init_finished(c->ssl);
}

/* Returns NULL if there is none that is trusted. */
static X509 *certificate_of(const struct tls_conn *c)
{
    bool trusted = tls_is_open(c) && SSL_get_verify_result(c->ssl) == X509_V_OK;
    return trusted ? SSL_get0_peer_certificate(c->ssl) : nullptr;
}

int32_t tls_conn_node(const struct tls_conn *c)
{
    X509 *certificate = certificate_of(c);
    return certificate != nullptr ? tls_node_of(SSL_get_SSL_CTX(c->ssl), certificate) : -1;
}

int32_t tls_conn_node_by(const struct tls_conn *c, const SSL_CTX *nodes)
{
    X509 *certificate = SSL_get0_peer_certificate(c->ssl);
    if (certificate == nullptr)
        return -1;
    /* A broker shows the certificate of its CONTROLLER port, or its own for this listener. */
    int32_t id = tls_node_of(nodes, certificate);
    id = id >= 0 ? id : tls_node_of(SSL_get_SSL_CTX(c->ssl), certificate);
    if (id < 0)
        return -1;
    X509_STORE *trusted = SSL_CTX_get_cert_store(nodes);
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    CHECK(check != nullptr);
    bool good =
        X509_STORE_CTX_init(check, trusted, certificate, SSL_get_peer_cert_chain(c->ssl)) == 1 &&
        X509_STORE_CTX_set_default(check, "ssl_client") == 1 && X509_verify_cert(check) == 1;
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return good ? id : -1;
}

bool tls_conn_is_revoked_by(const struct tls_conn *c, const SSL_CTX *newest)
{
    return SSL_get_SSL_CTX(c->ssl) != newest && certificate_of(c) != nullptr &&
           tls_revoked_any(SSL_CTX_get_cert_store(newest), SSL_get0_verified_chain(c->ssl));
}

bool tls_conn_has_expired(const struct tls_conn *c, int64_t wall_ms)
{
    X509 *certificate = c->asks ? certificate_of(c) : nullptr;
    return certificate != nullptr &&
           ASN1_TIME_cmp_time_t(X509_get0_notAfter(certificate), (time_t)(wall_ms / 1000)) == -1;
}

bool tls_conn_subject(const struct tls_conn *c, struct buffer *out)
{
    X509 *certificate = c->asks ? certificate_of(c) : nullptr;
    if (certificate != nullptr)
        tls_subject_text(X509_get_subject_name(certificate), out);
    return certificate != nullptr;
}

void tls_node_subject(const struct tls_conn *c, struct buffer *out)
{
    tls_subject_text(X509_get_subject_name(SSL_get0_peer_certificate(c->ssl)), out);
}

struct tls_socket *tls_conn_socket(struct tls_conn *c)
{
    if (c->socket == nullptr)
        c->socket = tls_socket_attach(c->ssl);
    return c->socket;
}

/* Prepares a call whose failure refused() reads. Clearing costs more than looking. */
static void errors_clear(void)
{
    if (ERR_peek_error() != 0)
        ERR_clear_error();
    errno = 0;
}

ssize_t tls_peek(struct tls_conn *c, void *out, size_t size)
{
    size_t got = 0;
    errors_clear();
    if (SSL_peek_ex(c->ssl, out, size, &got) == 1)
        return (ssize_t)got;
    return refused(c, EAGAIN);
}

ssize_t tls_recv(struct tls_conn *c, void *out, size_t size)
{
    size_t got = 0;
    errors_clear();
    if (SSL_read_ex(c->ssl, out, size, &got) == 1)
        return (ssize_t)got;
    return refused(c, EAGAIN);
}

bool tls_pending(const struct tls_conn *c)
{
    return SSL_pending(c->ssl) > 0 || (c->socket != nullptr && tls_socket_has_more(c->socket));
}

bool tls_kernel_sends(const struct tls_conn *c)
{
    return tls_is_open(c) && BIO_get_ktls_send(SSL_get_wbio(c->ssl));
}

ssize_t tls_write(struct tls_conn *c, struct evbuffer *bytes)
{
    struct tls_socket *s = tls_conn_socket(c);
    errors_clear();
    if (s != nullptr)
        return tls_socket_encrypt(s, c->ssl, bytes) ? tls_socket_send(s, bytes)
                                                    : refused(c, EINPROGRESS);
    size_t size = MIN(evbuffer_get_length(bytes), (size_t)RECORD_BYTES), taken = 0;
    const unsigned char *data = evbuffer_pullup(bytes, (ev_ssize_t)size);
    CHECK(data != nullptr && size > 0);
    if (SSL_write_ex(c->ssl, data, size, &taken) != 1)
        return refused(c, EINPROGRESS);
    evbuffer_drain(bytes, taken);
    return (ssize_t)taken;
}

const char *tls_conn_error(const struct tls_conn *c)
{
    return c != nullptr ? c->error : strerror(EPROTO);
}
