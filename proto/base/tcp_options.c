/* Sets options of a socket. A kernel that lacks one is only slower. */
#include "proto/base/tcp_options.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

void tcp_options_set(int fd)
{
    int one = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    setsockopt(fd, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, &one, sizeof(one));
}
