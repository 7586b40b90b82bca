/* Leads a node's connections to other nodes through the delaying links. */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "tests/bench/stepping/shared.h"

/* BBR would pace the packets by the real clock. Other kinds of sockets refuse the option. */
int socket(int family, int type, int protocol)
{
    int fd = REAL(socket)(family, type, protocol);
    if (fd >= 0)
        setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, "reno", 4);
    return fd;
}

/* STEPPED_DETOUR_9092=9592 in the environment sends connections for the first port to the
 * second. */
int connect(int fd, __CONST_SOCKADDR_ARG to, socklen_t size)
{
    if (to.__sockaddr__->sa_family != AF_INET)
        return REAL(connect)(fd, to, size);
    struct sockaddr_in address = *to.__sockaddr_in__;
    char name[32];
    snprintf(name, sizeof(name), "STEPPED_DETOUR_%d", ntohs(address.sin_port));
    const char *port = getenv(name);
    if (port != NULL)
        address.sin_port = htons((uint16_t)strtol(port, NULL, 10));
    return REAL(connect)(fd, (struct sockaddr *)&address, size);
}
