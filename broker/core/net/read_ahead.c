/* Reads a little more than requested, into a buffer. */
#include "broker/core/net/read_ahead.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "broker/core/net/tls.h"
#include "broker/core/net/tls_socket.h"
#include "proto/base/check.h"

constexpr int AHEAD_BYTES = 8192;

void read_ahead_deinit(struct read_ahead *a)
{
    free(a->bytes);
    *a = (struct read_ahead){0};
}

void read_ahead_begin(struct read_ahead *a)
{
    a->drained = false;
}

bool read_ahead_any(const struct read_ahead *a)
{
    return a->at < a->end || (a->tls != nullptr && tls_pending(a->tls));
}

static ssize_t from_socket(struct read_ahead *a, int fd, void *out, size_t size)
{
    uint8_t more[AHEAD_BYTES];
    struct iovec parts[] = {{out, size}, {more, sizeof(more)}};
    ssize_t n = recvmsg(fd, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, 0);
    a->drained = n > 0 && (size_t)n < size + sizeof(more);
    if (n <= (ssize_t)size)
        return n;
    a->at = 0;
    a->end = (size_t)n - size;
    a->bytes = memcpy(mem_alloc(a->end), more, a->end);
    return (ssize_t)size;
}

static ssize_t from_tls(struct read_ahead *a, void *out, size_t size)
{
    struct tls_socket *s = tls_conn_socket(a->tls);
    bool had_any = tls_pending(a->tls);
    if (s != nullptr)
        tls_socket_read_ahead(s, a->small ? AHEAD_BYTES : TLS_AHEAD_BYTES);
    ssize_t n = tls_recv(a->tls, out, size);
    /* What was buffered may be from an earlier turn, and the socket may have more by now. */
    if (s != nullptr && !had_any)
        a->drained = tls_socket_was_drained(s);
    return n;
}

ssize_t read_ahead_recv(struct read_ahead *a, int fd, void *out, size_t size)
{
    if (a->drained && !read_ahead_any(a)) {
        errno = EAGAIN;
        return -1;
    }
    if (a->tls != nullptr) /* it has a buffer of its own */
        return from_tls(a, out, size);
    if (a->at == a->end)
        return from_socket(a, fd, out, size);
    size_t taken = MIN(size, a->end - a->at);
    memcpy(out, a->bytes + a->at, taken);
    a->at += taken;
    if (a->at == a->end) {
        free(a->bytes);
        a->bytes = nullptr;
    }
    return (ssize_t)taken;
}
