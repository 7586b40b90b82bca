/*
 * TLS for connections. struct tls has the certificates and the rules of one side. struct tls_conn
 * encrypts one socket.
 *
 * The settings are Kafka's `ssl.…` keys. Each can also be set for one listener, as
 * `listener.name.NAME.ssl.…`. Certificates are in PEM or PKCS12 files, and the format is detected.
 *
 * Renewed files are loaded within seconds, without a restart. If they would not work, the old
 * certificates stay in use.
 */
#pragma once

#include <event2/buffer.h>
#include <sys/types.h>

#include "broker/core/config/config.h"
#include "broker/core/net/tls_client.h"

#define TLS_NO_NODE                                                                                \
    "its certificate names no node: it needs the subject CN=node-ID, or one of "                   \
    "controller.node.subjects or of controller.node.hosts, and must be valid for servers and "     \
    "for clients"

constexpr int TLS_REASON_MAX = 256;
constexpr int TLS_STATES_MAX = LISTENERS_MAX + 4;

struct ssl_st;
struct tls_conn;

/* Reads the settings of a listener, or with NULL those for connections to other brokers. Returns 0,
 * or -EINVAL after logging what is wrong and what would be right. */
[[nodiscard]] int tls_new(const struct config *c, const struct listener_address *listener,
                          struct tls **out);
/* The same for the CONTROLLER port, `connects`: for connections to other nodes there. Both sides
 * must show a certificate of the authority in the port's truststore. The certificate names a node
 * (tls_node.c). So it counts on every host, and the address that it comes from is not checked.
 *
 * With `optional`, connections without TLS are allowed, too, and a wrong certificate only causes a
 * warning. A cluster that begins to use TLS must not lose nodes by it. */
[[nodiscard]] int tls_new_for_nodes(const struct config *c, bool connects, bool optional,
                                    struct tls **out);
bool tls_is_optional(const struct tls *t);

struct tls_state {
    const char *listener;
    int64_t expires_s;                 /* of the certificate in use, since 1970 */
    char refused[TLS_REASON_MAX + 64]; /* why renewed files are not in use; "": they are */
};

/* Fills in one state for each port with TLS, and returns their number. Any thread. */
int tls_states(const struct config *c, struct tls_state states[TLS_STATES_MAX]);

/* The caller keeps the socket. tls_accept() and tls_connect() may run on any thread, the functions
 * below on the connection's thread. */
struct tls_conn *tls_accept(struct tls *t, int fd);
/* `host` is the name that the other side's certificate must have, or NULL. */
struct tls_conn *tls_connect(struct tls *t, int fd, const char *host);
/* Returns a new reference to OpenSSL's object, for a library that reads and writes by itself. */
struct ssl_st *tls_conn_share(struct tls_conn *c);
/* Tells the other side that the connection ends, if the socket accepts that at once. NULL is
 * allowed. */
void tls_conn_free(struct tls_conn *c);

/* Returns 0 once the connection is encrypted, or -1: EINPROGRESS: the other side has to send
 * something first, EAGAIN: the socket has no room, or another error. Calls of the functions below
 * also continue the handshake. */
int tls_handshake(struct tls_conn *c);
bool tls_is_open(const struct tls_conn *c);
/* Returns the id of the node that the other side's certificate names; -1: none, or the certificate
 * is not trusted. */
int32_t tls_conn_node(const struct tls_conn *c);
/* The same on a listener for clients. `nodes` has the authorities that sign nodes' certificates
 * (tls_new_for_nodes()). */
int32_t tls_node_behind(struct tls *nodes, const struct tls_conn *c);
/* Whether a list that came after the handshake names the other side's certificate. */
bool tls_has_revoked(struct tls *t, const struct tls_conn *c);
/* Whether the certificate that says who the other side is has expired. */
bool tls_conn_has_expired(const struct tls_conn *c, int64_t wall_ms);
/* Appends the subject of a peer for which one of these two has returned an id. */
void tls_node_subject(const struct tls_conn *c, struct buffer *out);
/* Appends the subject of the other side's certificate. Returns false if it was not asked for one,
 * has none, or has one that is not trusted. */
[[nodiscard]] bool tls_conn_subject(const struct tls_conn *c, struct buffer *out);
/* Works like tls_recv(), but the data can be read again. */
ssize_t tls_peek(struct tls_conn *c, void *out, size_t size);
/* Works like recv(). After -1 with EPROTO, tls_conn_error() has the reason. */
ssize_t tls_recv(struct tls_conn *c, void *out, size_t size);
/* Returns true if there is decrypted data, for which the socket will not become readable. */
bool tls_pending(const struct tls_conn *c);
/* Returns true if the kernel encrypts all that is written to the socket (ssl.kernel.enable). */
bool tls_kernel_sends(const struct tls_conn *c);
/* Works like evbuffer_write(). -1 with EINPROGRESS means that the other side has to send something
 * first. */
ssize_t tls_write(struct tls_conn *c, struct evbuffer *bytes);
/* Returns the reason for EPROTO as text. NULL is allowed, because an ICMP message can also cause
 * EPROTO on a plain connection. */
const char *tls_conn_error(const struct tls_conn *c);
