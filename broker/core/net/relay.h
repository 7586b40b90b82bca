/*
 * TLS for the quorum. libraft reads and writes plain sockets itself. So a thread stands between it
 * and the network: it passes what libraft writes to a local socket on to the peer, encrypted, and
 * back. Encryption then takes no time of the QUORUM thread either.
 *
 *   libraft <-> local socket <-> relay <-> TLS <-> the peer's relay <-> its libraft
 *
 * The CONTROLLER port also speaks Kafka's protocol. The relay keeps only connections that begin
 * with 'M', as the quorum's hello does, and gives the others to `adopt`.
 *
 * When either side ends, the relay sends what is left and closes the other side. It needs no
 * timeouts of its own, because the quorum closes connections that take too long.
 */
#pragma once

#include "broker/core/net/tls.h"
#include "proto/base/thread.h"

struct relay;

/* Takes over a connection that speaks Kafka's protocol. Runs on the relay's thread. */
typedef void relay_adopt(void *arg, int fd, struct tls_conn *tls);

/* Reads the certificates of the CONTROLLER listener. `optional` is as in tls_new_for_nodes().
 * Returns 0, or -errno after logging it. */
[[nodiscard]] int relay_start(const struct config *c, bool optional, relay_adopt *adopt, void *arg,
                              struct relay **out);
/* Returns the setting to change if other machines can reach the CONTROLLER port and need no
 * certificate there, or else NULL. */
const char *relay_missed(const struct config *c);
/* Returns the TLS for connections to other nodes' CONTROLLER ports. It is NULL if `r` is NULL. */
struct tls *relay_tls(const struct relay *r);
/* Takes over both sockets, which must not block. Before the peer's first byte, `plain` gets the id
 * of the node that the peer's certificate names: 4 bytes, -1 for none. Any thread. */
void relay_add(struct relay *r, int fd, int plain, bool accepted);
/* Ends all connections. Call it after the quorum has stopped. NULL is allowed. */
void relay_stop(struct relay *r);
