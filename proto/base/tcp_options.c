/* Sets options of a socket. A kernel that lacks one is only slower. */
#include "proto/base/tcp_options.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#ifndef TCP_RTO_MIN_US
#define TCP_RTO_MIN_US 45
#endif
constexpr int URGENT_PAUSE_US = 50000; /* a peer may delay its acknowledgement for 40 ms */

void tcp_options_set(int fd)
{
    int one = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    setsockopt(fd, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, &one, sizeof(one));
}

void tcp_options_set_urgent(int fd)
{
    static const char RENO[] = "reno";
    int pause_us = URGENT_PAUSE_US;
    tcp_options_set(fd);
    setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, RENO, sizeof(RENO) - 1);
    setsockopt(fd, IPPROTO_TCP, TCP_RTO_MIN_US, &pause_us, sizeof(pause_us));
}
