/* The addresses of a host: their order, and listening on them. */
#include "coord/quorum/addresses.h"

#include <errno.h>
#include <ifaddrs.h>
#include <limits.h>
#include <netinet/in.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/logging.h"

void addresses_collect(struct addresses *out, const struct addrinfo *found)
{
    *out = (struct addresses){0};
    for (const struct addrinfo *ai = found; ai != nullptr && out->count < ADDRESSES_MAX;
         ai = ai->ai_next) {
        if (ai->ai_addrlen > sizeof(out->items[0]))
            continue;
        memcpy(&out->items[out->count], ai->ai_addr, ai->ai_addrlen);
        out->sizes[out->count++] = ai->ai_addrlen;
    }
}

#define PORT_POSITION offsetof(struct sockaddr_in, sin_port)
static_assert(PORT_POSITION == offsetof(struct sockaddr_in6, sin6_port), "one place for both");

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

static int listen_at(const struct sockaddr *address, socklen_t size, int backlog, int *out)
{
    int one = 1, none = 0, err = 0;
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    if (address->sa_family == AF_INET6)
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &none, sizeof(none));
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)) != 0 ||
        bind(fd, address, size) != 0 || listen(fd, backlog) != 0)
        err = -errno;
    if (err != 0)
        close(fd);
    else
        *out = fd;
    return err;
}

/* False when this machine does not have the address or its address family. The port must be 0. */
static bool can_be_bound(const struct addrinfo *ai)
{
    int fd = socket(ai->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0), one = 1;
    if (fd < 0)
        return errno != EAFNOSUPPORT;
    /* This takes no port that another listener is about to use. */
    setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &one, sizeof(one));
    bool can = bind(fd, ai->ai_addr, ai->ai_addrlen) == 0 || errno != EADDRNOTAVAIL;
    close(fd);
    return can;
}

static bool is_loopback(const struct sockaddr *a)
{
    if (a->sa_family == AF_INET6)
        return IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)a)->sin6_addr);
    return ntohl(((const struct sockaddr_in *)a)->sin_addr.s_addr) >> 24 == 127;
}

static int32_t bound_port(int fd)
{
    struct sockaddr_storage address = {0};
    socklen_t size = sizeof(address);
    CHECK(getsockname(fd, (struct sockaddr *)&address, &size) == 0);
    return addresses_port(&address);
}

/* Each address is there once, though a hosts file may list it twice. */
static struct addresses look_up(const char *host, int32_t port)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE}, *found = nullptr;
    struct addresses all = {0};
    if (getaddrinfo(host, "0", &hints, &found) != 0)
        return all;
    /* Addresses of other machines are left out first, so that they do not use up the list. */
    for (const struct addrinfo *ai = found; ai != nullptr; ai = ai->ai_next) {
        struct addresses one = {.count = 1, .sizes = {ai->ai_addrlen}};
        memcpy(&one.items[0], ai->ai_addr, ai->ai_addrlen);
        /* Who writes localhost relies on it that no other machine reaches the port. */
        bool too_wide =
            all.count > 0 && strcasecmp(host, "localhost") == 0 && !is_loopback(ai->ai_addr);
        if (!too_wide && can_be_bound(ai))
            addresses_add(&all, &one, port);
    }
    freeaddrinfo(found);
    return all;
}

int addresses_listen(const char *host, int32_t port, int backlog, struct listening *out)
{
    struct addresses all = look_up(host[0] != '\0' ? host : "::", port);
    if (host[0] == '\0' && all.count == 0) /* this machine has no IPv6 */
        all = look_up("0.0.0.0", port);
    *out = (struct listening){.port = port};
    for (int i = 0; i < all.count; i++) {
        char ip[NI_MAXHOST] = "";
        in_port_t bytes = htons((uint16_t)out->port);
        memcpy((char *)&all.items[i] + PORT_POSITION, &bytes, sizeof(bytes));
        const struct sockaddr *address = (const struct sockaddr *)&all.items[i];
        (void)getnameinfo(address, all.sizes[i], ip, sizeof(ip), nullptr, 0, NI_NUMERICHOST);
        int err = listen_at(address, all.sizes[i], backlog, &out->fds[out->count]);
        if (err != 0 && i == 0)
            return err;
        if (err != 0) {
            LOG_WARN("cannot listen on one address of a name",
                     "host=%s address=%s port=%d error=\"%s\" next=\"clients that take this "
                     "address do not reach this node\"",
                     host, ip, out->port, strerror(-err));
            continue;
        }
        out->port = bound_port(out->fds[out->count++]);
        if (host[0] != '\0' && strcasecmp(host, ip) != 0)
            LOG_INFO("listening", "host=%s address=%s port=%d", host, ip, out->port);
    }
    return out->count > 0 ? 0 : -EADDRNOTAVAIL;
}

void addresses_listen_close(struct listening *l)
{
    while (l->count > 0)
        close(l->fds[--l->count]);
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
    struct ifaddrs *own = nullptr;
    bool here = getifaddrs(&own) == 0;
    for (const struct addrinfo *ai = found; ai != nullptr && here; ai = ai->ai_next) {
        struct sockaddr_storage address = {0};
        memcpy(&address, ai->ai_addr, ai->ai_addrlen);
        addresses_unmap(&address);
        const struct sockaddr *a = (const struct sockaddr *)&address;
        here = never_leaves(a);
        for (const struct ifaddrs *i = own; i != nullptr && !here; i = i->ifa_next)
            here = i->ifa_addr != nullptr && same_host(i->ifa_addr, a);
    }
    freeifaddrs(own);
    return here;
}

static bool leads_here(const char *host, int flags)
{
    struct addrinfo hints = {.ai_socktype = SOCK_DGRAM, .ai_flags = flags}, *found = nullptr;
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
