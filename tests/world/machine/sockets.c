/* The C library's calls for TCP sockets. Local sockets stay real. There is no other network. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdarg.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "tests/world/machine/descriptors.h"
#include "tests/world/machine/turns.h"

constexpr int FIRST_ADDRESS = 0x7f000100; /* 127.0.1.0 */

/* The kernel's struct tcp_info goes on where that of the C library ends. */
struct long_tcp_info {
    struct tcp_info head;
    uint64_t pacing_rate, max_pacing_rate, bytes_acked, bytes_received;
};

static struct socket socket_of(int fd)
{
    return descriptor_of(fd)->socket;
}

static bool is_real(int fd)
{
    return socket_of(fd).connection == nullptr;
}

/* An eventfd holds the number and the flags, and is never used. */
static int give_descriptor(struct socket s, int flags)
{
    int fd = eventfd(0, flags & (SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (fd < 0)
        tcp_close(s);
    else
        *descriptor_of(fd) = (struct descriptor){.socket = s};
    return fd;
}

/* Returns false if the call must not wait. */
static bool await_events(int fd, int flags, uint32_t events)
{
    if ((flags & MSG_DONTWAIT) || (fcntl(fd, F_GETFL) & O_NONBLOCK))
        return false;
    tcp_wake_me(socket_of(fd), events);
    turn_wait(nullptr, NEVER);
    return !is_real(fd);
}

int socket(int family, int type, int protocol)
{
    if (own_thread == nullptr || (family != AF_INET && family != AF_INET6))
        return REAL(socket)(family, type, protocol);
    if (family != AF_INET || (type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC)) != SOCK_STREAM)
        return (int)with_errno(-EAFNOSUPPORT);
    return give_descriptor(tcp_open(own_process), type);
}

static int host_of(const struct sockaddr_in *address)
{
    uint32_t ip = ntohl(address->sin_addr.s_addr);
    if (ip == INADDR_ANY || ip == INADDR_LOOPBACK)
        return own_host;
    return ip - FIRST_ADDRESS < HOSTS ? (int)(ip - FIRST_ADDRESS) : NOBODY;
}

static int tell_address(const struct end *e, struct sockaddr *out, socklen_t *size)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)e->port),
                                  .sin_addr = {htonl(FIRST_ADDRESS + (uint32_t)e->host)}};
    if (out != nullptr) {
        memcpy(out, &address, MIN(*size, sizeof(address)));
        *size = sizeof(address);
    }
    return 0;
}

int bind(int fd, __CONST_SOCKADDR_ARG address, socklen_t size)
{
    if (is_real(fd))
        return REAL(bind)(fd, address, size);
    if (host_of(address.__sockaddr_in__) != own_host)
        return (int)with_errno(-EADDRNOTAVAIL);
    if (address.__sockaddr_in__->sin_port != 0)
        tcp_end(socket_of(fd))->port = ntohs(address.__sockaddr_in__->sin_port);
    return 0;
}

int listen(int fd, int backlog)
{
    return is_real(fd) ? REAL(listen)(fd, backlog) : (int)with_errno(tcp_listen(socket_of(fd)));
}

int connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t size)
{
    if (is_real(fd))
        return REAL(connect)(fd, address, size);
    const struct end *e = tcp_end(socket_of(fd));
    int host = host_of(address.__sockaddr_in__);
    if (host == NOBODY)
        return (int)with_errno(-ENETUNREACH);
    tcp_connect(socket_of(fd), host, ntohs(address.__sockaddr_in__->sin_port));
    while (e->is_connecting)
        if (!await_events(fd, 0, POLLOUT))
            return (int)with_errno(-EINPROGRESS);
    return (int)with_errno(-e->error);
}

int accept4(int fd, __SOCKADDR_ARG address, socklen_t *size, int flags)
{
    if (is_real(fd))
        return REAL(accept4)(fd, address, size, flags);
    struct socket accepted;
    while (tcp_accept(socket_of(fd), &accepted) != 0)
        if (!await_events(fd, 0, POLLIN))
            return (int)with_errno(-EAGAIN);
    tell_address(tcp_peer(accepted), address.__sockaddr__, size);
    return give_descriptor(accepted, flags);
}

int accept(int fd, __SOCKADDR_ARG address, socklen_t *size)
{
    return accept4(fd, address, size, 0);
}

int getsockname(int fd, __SOCKADDR_ARG address, socklen_t *size)
{
    return is_real(fd) ? REAL(getsockname)(fd, address, size)
                       : tell_address(tcp_end(socket_of(fd)), address.__sockaddr__, size);
}

int getpeername(int fd, __SOCKADDR_ARG address, socklen_t *size)
{
    if (is_real(fd))
        return REAL(getpeername)(fd, address, size);
    const struct end *e = tcp_end(socket_of(fd));
    if (!e->is_connected || e->is_broken)
        return (int)with_errno(-ENOTCONN);
    return tell_address(tcp_peer(socket_of(fd)), address.__sockaddr__, size);
}

int shutdown(int fd, int how)
{
    if (is_real(fd)) {
        waits_announce(fd);
        return REAL(shutdown)(fd, how);
    }
    const struct end *e = tcp_end(socket_of(fd));
    if (!e->is_connected || e->is_broken)
        return (int)with_errno(-ENOTCONN);
    tcp_shutdown(socket_of(fd), how != SHUT_WR, how != SHUT_RD);
    return 0;
}

/* Options that only tune the kernel are accepted, and have no effect. */
int setsockopt(int fd, int level, int name, const void *value, socklen_t size)
{
    if (is_real(fd))
        return REAL(setsockopt)(fd, level, name, value, size);
    struct end *e = tcp_end(socket_of(fd));
    const struct linger *linger = value;
    if (level == SOL_SOCKET && name == SO_LINGER)
        e->drops_at_close = linger->l_onoff && linger->l_linger == 0;
    else if (level == SOL_SOCKET && name == SO_KEEPALIVE)
        e->keeps_alive = *(const int *)value;
    else if (level == IPPROTO_TCP && name == TCP_KEEPIDLE)
        e->probe_ns = *(const int *)value * SECOND_NS;
    else if (level == IPPROTO_TCP && name == TCP_USER_TIMEOUT)
        e->user_timeout_ns = *(const int *)value * MS_NS;
    else if (level == IPPROTO_TCP && name == TCP_THIN_LINEAR_TIMEOUTS)
        e->spares_thin_streams = *(const int *)value;
    else if (level == IPPROTO_TCP && name == TCP_ULP)
        return (int)with_errno(-ENOENT);
    tcp_keep_alive(socket_of(fd));
    return 0;
}

static int tell(const void *value, size_t value_size, void *out, socklen_t *size)
{
    *size = (socklen_t)MIN(*size, value_size);
    memcpy(out, value, *size);
    return 0;
}

int getsockopt(int fd, int level, int name, void *out, socklen_t *size)
{
    if (is_real(fd))
        return REAL(getsockopt)(fd, level, name, out, size);
    struct socket s = socket_of(fd);
    struct end *e = tcp_end(s);
    if (level == IPPROTO_TCP && name == TCP_INFO) {
        struct long_tcp_info info = {.head.tcpi_total_retrans = e->retransmissions,
                                     .head.tcpi_retransmits = e->repeats,
                                     .head.tcpi_backoff = e->doublings,
                                     .head.tcpi_rtt = tcp_trip_us(s),
                                     .bytes_acked = (uint64_t)e->acknowledged,
                                     .bytes_received = (uint64_t)tcp_peer(s)->arrived};
        return tell(&info, sizeof(info), out, size);
    }
    if (level == SOL_SOCKET && name == SO_COOKIE)
        return tell(&(int64_t){2 * s.connection->number + s.side}, sizeof(int64_t), out, size);
    int value = 0;
    if (level == SOL_SOCKET && name == SO_ERROR) {
        value = e->error;
        e->error = 0;
    } else if (level == SOL_SOCKET && name == SO_TYPE) {
        value = SOCK_STREAM;
    } else if (level == SOL_SOCKET && (name == SO_SNDBUF || name == SO_RCVBUF)) {
        value = (int)shared->model.window_bytes;
    } else {
        return (int)with_errno(-ENOPROTOOPT);
    }
    return tell(&value, sizeof(value), out, size);
}

int ioctl(int fd, unsigned long request, ...)
{
    va_list list;
    va_start(list, request);
    int *value = va_arg(list, int *);
    va_end(list);
    if (is_real(fd) || (request != FIONREAD && request != TIOCOUTQ))
        return REAL(ioctl)(fd, request, value);
    const struct end *e = tcp_end(socket_of(fd)), *peer = tcp_peer(socket_of(fd));
    *value = (int)(request == FIONREAD ? MIN(peer->arrived, peer->written) - peer->read
                                       : MAX(0, e->written - e->acknowledged));
    return 0;
}

/* Waits for room, if the call may. */
static ssize_t room_of(int fd, int flags, uint8_t **at)
{
    ssize_t room;
    while ((room = tcp_room(socket_of(fd), at)) == -EAGAIN && await_events(fd, flags, POLLOUT)) {
    }
    return room;
}

ssize_t socket_send(int fd, const struct iovec *parts, int count, int flags)
{
    uint8_t *at;
    ssize_t room = room_of(fd, flags, &at), done = 0;
    if (room < 0)
        return with_errno(room);
    for (int i = 0; i < count && done < room; i++) {
        size_t size = MIN(parts[i].iov_len, (size_t)(room - done));
        memcpy(at + done, parts[i].iov_base, size);
        done += (ssize_t)size;
    }
    tcp_wrote(socket_of(fd), done);
    return done;
}

ssize_t sendfile64(int fd, int file, off64_t *position, size_t size)
{
    if (is_real(fd))
        return file_send(fd, file, position, size);
    uint8_t *at;
    ssize_t room = room_of(fd, 0, &at);
    if (room < 0)
        return with_errno(room);
    ssize_t done = pread(file, at, MIN(size, (size_t)room), *position);
    if (done > 0) {
        *position += done;
        tcp_wrote(socket_of(fd), done);
    }
    return done;
}
ALSO_NAMED(sendfile, sendfile64);

ssize_t socket_receive(int fd, const struct iovec *parts, int count, int flags)
{
    const uint8_t *at;
    ssize_t got, done = 0;
    while ((got = tcp_peek(socket_of(fd), 0, &at)) == -EAGAIN && await_events(fd, flags, POLLIN)) {
    }
    if (got <= 0)
        return with_errno(got);
    for (size_t i = 0, filled = 0; i < (size_t)count && got > 0;) {
        size_t size = MIN(parts[i].iov_len - filled, (size_t)got);
        memcpy((char *)parts[i].iov_base + filled, at, size);
        done += (ssize_t)size;
        filled += size;
        if (filled == parts[i].iov_len) {
            i++;
            filled = 0;
        }
        got = tcp_peek(socket_of(fd), done, &at);
    }
    if (!(flags & MSG_PEEK))
        tcp_took(socket_of(fd), done);
    return done;
}

ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
    if (!is_real(fd))
        return socket_send(fd, message->msg_iov, (int)message->msg_iovlen, flags);
    waits_announce(fd);
    return REAL(sendmsg)(fd, message, flags);
}

ssize_t send(int fd, const void *bytes, size_t size, int flags)
{
    struct iovec part = {(void *)bytes, size};
    return sendmsg(fd, &(struct msghdr){.msg_iov = &part, .msg_iovlen = 1}, flags);
}

ssize_t recvmsg(int fd, struct msghdr *message, int flags)
{
    if (is_real(fd))
        return REAL(recvmsg)(fd, message, flags);
    message->msg_namelen = 0;
    message->msg_controllen = 0;
    message->msg_flags = 0;
    return socket_receive(fd, message->msg_iov, (int)message->msg_iovlen, flags);
}

ssize_t recv(int fd, void *out, size_t size, int flags)
{
    struct iovec part = {out, size};
    return recvmsg(fd, &(struct msghdr){.msg_iov = &part, .msg_iovlen = 1}, flags);
}

ssize_t __recv_chk(int fd, void *out, size_t size, size_t room, int flags)
{
    (void)room;
    return recv(fd, out, size, flags);
}
