/* The addresses of a host: their order, and listening on them. */
#include "coord/quorum/addresses.h"

#include <errno.h>
#include <ifaddrs.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

void addresses_collect(struct addresses *out, const struct addrinfo *found)
{
    *out = (struct addresses){0};
    for (const struct addrinfo *ai = found; ai != NULL && out->count < ADDRESSES_MAX;
         ai = ai->ai_next) {
        if (ai->ai_addrlen > sizeof(out->items[0]))
            continue;
        memcpy(&out->items[out->count], ai->ai_addr, ai->ai_addrlen);
        out->sizes[out->count++] = ai->ai_addrlen;
    }
}

#define PORT_POSITION offsetof(struct sockaddr_in, sin_port)
_Static_assert(PORT_POSITION == offsetof(struct sockaddr_in6, sin6_port), "one place for both");

void addresses_add(struct addresses *a, const struct addresses *more, int32_t port)
{
    in_port_t bytes = htons((uint16_t)port);
    for (int i = 0; i < more->count && a->count < ADDRESSES_MAX; i++) {
        struct sockaddr_storage *next = &a->items[a->count];
        *next = more->items[i];
        memcpy((char *)next + PORT_POSITION, &bytes, sizeof(bytes));
        if (!addresses_have(a, next))
            a->sizes[a->count++] = more->sizes[i];
    }
}

bool addresses_have(const struct addresses *a, const struct sockaddr_storage *address)
{
    for (int i = 0; i < a->count; i++)
        if (memcmp(&a->items[i], address, sizeof(*address)) == 0)
            return true;
    return false;
}

int32_t addresses_port(const struct sockaddr_storage *address)
{
    in_port_t bytes;
    memcpy(&bytes, (const char *)address + PORT_POSITION, sizeof(bytes));
    return ntohs(bytes);
}

void addresses_begin_at(struct addresses *a, const struct sockaddr_storage *first)
{
    const struct addresses former = *a;
    int at = 0;
    while (at < a->count && memcmp(&a->items[at], first, sizeof(*first)) != 0)
        at++;
    for (int i = 0; at < a->count && i < a->count; i++) {
        a->items[i] = former.items[(at + i) % a->count];
        a->sizes[i] = former.sizes[(at + i) % a->count];
    }
}

void addresses_unmap(struct sockaddr_storage *address)
{
    const struct sockaddr_in6 in6 = *(const struct sockaddr_in6 *)address;
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = in6.sin6_port};
    if (address->ss_family != AF_INET6 || !IN6_IS_ADDR_V4MAPPED(&in6.sin6_addr))
        return;
    memcpy(&in.sin_addr, in6.sin6_addr.s6_addr + 12, sizeof(in.sin_addr));
    *address = (struct sockaddr_storage){0};
    memcpy(address, &in, sizeof(in));
}

static int listen_at(const struct addrinfo *ai, int backlog, int *out)
{
    int one = 1, none = 0, err = 0;
    int fd = socket(ai->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    if (ai->ai_family == AF_INET6)
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &none, sizeof(none));
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)) != 0 ||
        bind(fd, ai->ai_addr, ai->ai_addrlen) != 0 || listen(fd, backlog) != 0)
        err = -errno;
    if (err != 0)
        close(fd);
    else
        *out = fd;
    return err;
}

/* True when this machine does not have the address or its address family. */
static bool is_elsewhere(int err)
{
    return err == -EADDRNOTAVAIL || err == -EAFNOSUPPORT;
}

int addresses_listen(const char *host, const char *port, int backlog, int *fd)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE}, *found = NULL;
    int err = -EADDRNOTAVAIL;
    *fd = -1;
    if (getaddrinfo(host[0] != '\0' ? host : "::", port, &hints, &found) == 0)
        for (const struct addrinfo *ai = found; ai != NULL && is_elsewhere(err); ai = ai->ai_next)
            err = listen_at(ai, backlog, fd);
    if (found != NULL)
        freeaddrinfo(found);
    if (host[0] == '\0' && is_elsewhere(err)) /* this machine has no IPv6 */
        return addresses_listen("0.0.0.0", port, backlog, fd);
    return err;
}

static bool same_host(const struct sockaddr *a, const struct sockaddr *b)
{
    if (a->sa_family != b->sa_family)
        return false;
    if (a->sa_family == AF_INET)
        return ((const struct sockaddr_in *)a)->sin_addr.s_addr ==
               ((const struct sockaddr_in *)b)->sin_addr.s_addr;
    return a->sa_family == AF_INET6 &&
           IN6_ARE_ADDR_EQUAL(&((const struct sockaddr_in6 *)a)->sin6_addr,
                              &((const struct sockaddr_in6 *)b)->sin6_addr);
}

/* 127.0.0.0/8 and 0.0.0.0 lead to this machine, though its interfaces do not list all of them. */
static bool never_leaves(const struct sockaddr *a)
{
    if (a->sa_family == AF_INET6)
        return IN6_IS_ADDR_UNSPECIFIED(&((const struct sockaddr_in6 *)a)->sin6_addr);
    uint32_t ip = ntohl(((const struct sockaddr_in *)a)->sin_addr.s_addr);
    return a->sa_family == AF_INET && (ip >> 24 == 127 || ip == 0);
}

/* True when each address found is one of this machine. Whether it can be bound says nothing: with
 * net.ipv4.ip_nonlocal_bind every address can. */
static bool all_here(const struct addrinfo *found)
{
    struct ifaddrs *own = NULL;
    bool here = getifaddrs(&own) == 0;
    for (const struct addrinfo *ai = found; ai != NULL && here; ai = ai->ai_next) {
        struct sockaddr_storage address = {0};
        memcpy(&address, ai->ai_addr, ai->ai_addrlen);
        addresses_unmap(&address);
        const struct sockaddr *a = (const struct sockaddr *)&address;
        here = never_leaves(a);
        for (const struct ifaddrs *i = own; i != NULL && !here; i = i->ifa_next)
            here = i->ifa_addr != NULL && same_host(i->ifa_addr, a);
    }
    freeifaddrs(own);
    return here;
}

static bool leads_here(const char *host, int flags)
{
    struct addrinfo hints = {.ai_socktype = SOCK_DGRAM, .ai_flags = flags}, *found = NULL;
    if (getaddrinfo(host, "0", &hints, &found) != 0)
        return false;
    bool here = all_here(found);
    freeaddrinfo(found);
    return here;
}

bool addresses_is_own(const char *host)
{
    char name[HOST_NAME_MAX + 1] = "";
    if (leads_here(host, AI_NUMERICHOST))
        return true;
    (void)gethostname(name, sizeof(name) - 1);
    size_t size = strcspn(name, ".");
    if (strcasecmp(host, "localhost") == 0 || strcasecmp(host, name) == 0)
        return true;
    if (size == 0 || strncasecmp(host, name, size) != 0)
        return false;
    /* Another domain may have a machine of the same name. */
    return host[size] == '\0' || (host[size] == '.' && leads_here(host, 0));
}
