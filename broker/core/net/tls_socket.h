/*
 * The socket below an open TLS connection. By itself OpenSSL makes one system call for each record
 * that it writes, and two for each that it reads. Here several records share one. An idle
 * connection has no buffer.
 */
#pragma once

#include <event2/buffer.h>
#include <sys/types.h>

struct ssl_st;
struct tls_conn;
struct tls_socket;

/* Takes the place of the connection's socket, and is freed with `ssl`. Returns NULL if the
 * handshake is not over, or if the kernel encrypts. */
struct tls_socket *tls_socket_attach(struct ssl_st *ssl);
/* Returns the connection's, or NULL as above. It is attached at the first call. */
struct tls_socket *tls_conn_socket(struct tls_conn *c);

/* From now on up to `bytes` more are read than OpenSSL asks for. The caller must then heed
 * tls_socket_has_more(), because the socket does not become readable for those bytes. */
void tls_socket_read_ahead(struct tls_socket *s, size_t bytes);
bool tls_socket_has_more(const struct tls_socket *s);
/* Returns true if the last read took all that the socket had. */
bool tls_socket_was_drained(const struct tls_socket *s);

/* Encrypts the first bytes, unless those of the last call still wait. Returns false if OpenSSL
 * refused. */
bool tls_socket_encrypt(struct tls_socket *s, struct ssl_st *ssl, struct evbuffer *bytes);
/* Sends what is encrypted. Only when all of it is sent, it leaves `bytes`, and its size is
 * returned. Otherwise the result is -1 with errno. */
ssize_t tls_socket_send(struct tls_socket *s, struct evbuffer *bytes);
