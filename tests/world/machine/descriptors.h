/*
 * What this process's descriptors are. Each is also a real one, so the kernel chooses the numbers.
 * descriptors.c takes the calls that work on every kind, and passes them to the others.
 */
#pragma once

#include <errno.h>
#include <sys/uio.h>

#include "tests/world/machine/tcp.h"

#pragma GCC visibility push(hidden)

constexpr int AT_OWN_POSITION = -1;

struct descriptor {
    struct socket socket; /* of a TCP socket */
    struct file *file;    /* of a file or folder on one of the world's disks */
    int flags;            /* as it was opened */
    bool is_eventfd;
    bool is_stream;             /* fopen() has made it, for writing */
    int64_t noted_bytes;        /* of a stream */
    struct watches *watches;    /* of an epoll descriptor */
    struct watches *watched_by; /* of a real descriptor that an epoll descriptor watches */
};

/* Returns an empty entry for a thread outside the world, and for an invalid number. */
struct descriptor *descriptor_of(int fd);

/* Turns -errno into the C library's way to fail. */
static inline ssize_t with_errno(ssize_t result)
{
    if (result >= 0)
        return result;
    errno = (int)-result;
    return -1;
}

/* These are in sockets.c, files.c and waits.c. */
ssize_t socket_send(int fd, const struct iovec *parts, int count, int flags);
ssize_t socket_receive(int fd, const struct iovec *parts, int count, int flags);
ssize_t file_write(int fd, const struct iovec *parts, int count, off64_t position);
ssize_t file_send(int fd, int from, off64_t *position, size_t size);

/* The C library writes for a stream in a way that cannot be replaced. This notes what it has
 * appended. A full disk does not refuse that. */
void file_note_stream(int fd);

void waits_forget(int fd);

/* Wakes the threads that may wait for what was written to a real pipe, socket or eventfd. */
void waits_announce(int fd);

#pragma GCC visibility pop
