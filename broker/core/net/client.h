/*
 * An outgoing Kafka connection to another broker. Requests are sent without waiting for earlier
 * answers, which arrive in order.
 *
 * A client belongs to one NET thread. It connects when the first request is sent. After the
 * connection broke, it connects again with the next request.
 *
 * A timeout measures silence. It begins anew whenever bytes of an answer arrive here, or bytes of
 * the oldest request arrive at the peer. So a message of any size crosses a link of any speed.
 */
#pragma once

#include "broker/core/net/net.h"
#include "broker/core/net/socket_buffers.h"
#include "proto/api.h"

struct client;
struct tls;

/* `response` is NULL if `err` is not 0. `err` is -errno, for example -ECONNREFUSED or -ETIMEDOUT.
 * The response is valid only during the call. */
typedef void client_answered(void *arg, int err, const void *response);

/* `tls` is NULL for a plain connection. It must outlive the client. */
struct client *client_new(struct net_thread *thread, const char *host, int32_t port,
                          struct tls *tls, const char *client_id) ON(NET);
/* Outstanding requests end with -ECANCELED. */
void client_free(struct client *c) ON(NET);
/* lost() is called when a connection without outstanding requests breaks. */
void client_on_lost(struct client *c, void (*lost)(void *arg), void *arg) ON(NET);
bool client_is(const struct client *c, const char *host, int32_t port);
/* Writes host:port. */
void client_address(const struct client *c, char *out, size_t size);
/* When a part of an answer or of a large request last arrived; 0: none has. */
int64_t client_moved_ms(const struct client *c) ON(NET);
/* The answer that a callback has just been given. */
struct client_arrival {
    int64_t bytes;
    int64_t took_ms; /* from the first of them to the last */
};
struct client_arrival client_arrival(const struct client *c) ON(NET);
/* How many segments TCP has sent again on the current connection; 0 without one. */
uint32_t client_retransmissions(const struct client *c) ON(NET);
/* Whether it is connected, and the other machine has acknowledged all that was sent. */
bool client_has_delivered(const struct client *c) ON(NET);
/* Why the last request had no answer, as -errno; 0 after an answer. -ECONNRESET: the other side
 * closed the connection, for example because it does not serve the request there. */
int client_error(const struct client *c) ON(NET);
/* Why TLS failed, after -EPROTO. */
const char *client_reason(const struct client *c) ON(NET);
/* The cause of a request's error in words: that of the look-up, of TLS, or of the system. */
const char *client_error_text(const struct client *c, int err) ON(NET);
/* The host is not a node of this cluster. Its name may be pointed at another server that runs
 * beside the old one, so each connection waits for a new look-up. */
void client_set_foreign(struct client *c) ON(NET);
/* The port is a CONTROLLER listener (tcp_options_set_urgent). */
void client_set_urgent(struct client *c) ON(NET);
/* The sizes count from the next connection on. */
void client_set_buffers(struct client *c, struct socket_buffers sizes) ON(NET);
/* For a caller that reports failures itself. */
void client_log_nothing(struct client *c) ON(NET);

/* Sends a request. `answered` is called once, on this thread, but never before this function
 * returns. */
void client_send(struct client *c, int16_t api_key, int16_t version, const void *message,
                 int64_t timeout_ms, client_answered *answered, void *arg) ON(NET);

/* A request with any number of answers. `answered` is called for each, until goes_on() is false for
 * one, or there is an error. The error is -ESTALE when a later request gets an answer. */
struct client_stream {
    int16_t api_key, version;
    const void *message;
    int64_t timeout_ms;
    bool (*goes_on)(const void *response);
    client_answered *answered; /* it must not free the client */
    void *arg;
};
void client_send_stream(struct client *c, const struct client_stream *s) ON(NET);
