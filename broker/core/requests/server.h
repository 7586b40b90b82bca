/*
 * The listeners of this node, and the connections that they accept.
 */
#pragma once

#include "broker/core/config/config.h"
#include "broker/core/net/socket_buffers.h"
#include "broker/core/requests/conn.h"

struct listener;
struct listening;
struct principal_rules;
struct sasl;
struct server;
struct strangers;

/* Binds every client listener. Returns 0, or -errno after logging the reason, for example that a
 * port is in use. */
[[nodiscard]] int server_bind(const struct config *config, struct socket_buffers buffers,
                              struct server **out);
/* All parts have started. From now on brokers are accepted that connect to the CONTROLLER
 * listener. */
void server_begin(struct server *s, const struct server_parts *parts);
/* Reads the listeners' certificates and logins as server_bind() does, but takes no port. */
[[nodiscard]] int server_check(const struct config *config);
/* Opens the sockets of one listener. Returns 0, or -errno after logging the reason. */
[[nodiscard]] int server_listen(const struct listener_address *a, struct listening *sockets);
/* Starts to accept clients. Call it once the node can serve their requests. */
void server_accept(struct server *s);
/* Before that, connections wait. This closes those that already waited at the last call. */
void server_turn_away(struct server *s);
/* Closes the connections whose logins the image has ended (rights.h). One thread at a time. */
void server_published(struct server *s, const struct image *img);
/* Applies a new num.network.threads. Existing connections are spread over the new number of
 * threads. */
void server_resize(struct server *s, int threads);
/* Stops accepting and closes every connection. */
void server_stop(struct server *s);
/* Call it after the network threads have ended. */
void server_free(struct server *s);
/* Takes over a client's socket that the quorum accepted: the CONTROLLER listener also speaks
 * Kafka's protocol. `tls` is NULL for a plain connection. May be called on any thread, after
 * server_bind(). */
void server_adopt(struct server *s, int fd, struct tls_conn *tls);
/* Returns the number of open connections. */
int server_connections(const struct server *s);

const char *listener_name(const struct listener *l);
int listener_connections(const struct listener *l); /* open ones */
/* Called when a connection of this listener has closed. */
void listener_left(const struct listener *l);
/* Returns NULL for a listener whose clients do not introduce themselves (strangers.h). */
struct strangers *listener_strangers(const struct listener *l);
/* How a login by SASL ended. The last two are for clients that log in again (KIP-368). */
enum login_end { LOGIN_DONE, LOGIN_FAILED, LOGIN_DONE_AGAIN, LOGIN_FAILED_AGAIN, LOGIN_ENDS };
void listener_count_login(const struct listener *l, enum login_end end);
int64_t listener_logins(const struct listener *l, enum login_end end); /* since the start */
/* Returns the thread of the listener's connection number `turn`. May be called on any thread. */
struct net_thread *listener_thread(const struct listener *l, unsigned turn);
/* The port that the listener is bound to. It differs from the configuration if that says 0. */
int32_t listener_port(const struct listener *l);
bool listener_is_controller(const struct listener *l);
/* Returns NULL for a plain listener. */
struct tls *listener_tls(const struct listener *l);
/* What turns a certificate's subject into a name. */
const struct principal_rules *listener_rules(const struct listener *l);
/* Returns the id of the node that the certificate behind a connection proves; -1: a client. */
int32_t listener_node(const struct listener *l, const struct tls_conn *c);
/* Returns NULL for a listener without SASL. */
struct sasl *listener_sasl(const struct listener *l);
/* Returns NULL if no address is advertised for this listener. */
const struct listener_address *listener_advertised(const struct config *c, const char *name);
const struct listener *server_listener(const struct server *s, int index);
/* For proxy.c. server_conns() returns NULL before server_begin(). */
const struct listener *server_http_listener(const struct server *s);
struct conns *server_conns(struct server *s);
