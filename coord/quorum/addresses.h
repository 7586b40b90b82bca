/*
 * The addresses of a host name. A connection tries them in the order in which the system returns
 * them, until one answers. The next attempt begins with the address that answered last. If none
 * did, it begins with the one after the last address tried.
 */
#pragma once

#include <netdb.h>
#include <stdint.h>
#include <sys/socket.h>

#include "proto/base/check.h"

constexpr int ADDRESSES_MAX = 8; /* of one name; further addresses are not tried */

struct addresses {
    struct sockaddr_storage items[ADDRESSES_MAX];
    socklen_t sizes[ADDRESSES_MAX];
    int count;
};

void addresses_collect(struct addresses *out, const struct addrinfo *found);
/* Appends those of `more` that are new, each with this port. */
void addresses_add(struct addresses *a, const struct addresses *more, int32_t port);
bool addresses_have(const struct addresses *a, const struct sockaddr_storage *address);
int32_t addresses_port(const struct sockaddr_storage *address);

/* Puts `first` at the beginning. The addresses after it follow, then those before it. Nothing
 * changes when `first` is not in the list. */
void addresses_begin_at(struct addresses *a, const struct sockaddr_storage *first);

/* A socket for both IPv6 and IPv4 reports an IPv4 peer as an IPv6 address. This turns such an
 * address back into an IPv4 one. */
void addresses_unmap(struct sockaddr_storage *address);

/* Whether `host` can mean no other machine than this one: it is localhost, an IP address of this
 * machine, or its host name. The host name with a domain that the machine does not name itself is
 * looked up, and all its addresses must be this machine's. Other names are not looked up. */
bool addresses_is_own(const char *host);

/* The sockets of one listener. They all have the same port. */
struct listening {
    int fds[ADDRESSES_MAX];
    int count;
    int32_t port;
};

/* Listens on each address of `host` that this machine has, because clients differ in which one they
 * take: Java prefers IPv4, and glibc IPv6. An empty host means every address of this machine. With
 * port 0 the system chooses. Returns 0, or -errno if the first address cannot be used. A further
 * one that cannot be used is logged. */
[[nodiscard]] int addresses_listen(const char *host, int32_t port, int backlog,
                                   struct listening *out);
void addresses_listen_close(struct listening *l);
