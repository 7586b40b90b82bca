/*
 * A recv() for frames, which consist of a length and that many bytes. Small reads are served from a
 * buffer. If the socket had less data than requested, it is not read again in the same turn. So a
 * small frame needs one system call instead of three. A large frame is still read directly into its
 * own memory.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

constexpr unsigned TLS_AHEAD_BYTES = 64u << 10;

struct tls_conn;

struct read_ahead {
    struct tls_conn *tls; /* NULL: the socket's bytes are plain */
    uint8_t *bytes; /* owned; NULL while there are none, so that an idle connection costs nothing */
    size_t at, end; /* the bytes in the buffer that were not taken yet */
    bool small;     /* TLS reads as little ahead as a plain connection, not TLS_AHEAD_BYTES */
    bool drained;   /* the socket had no more data */
};

/* Drops what was not taken. The struct is then zero, and may be used again. */
void read_ahead_deinit(struct read_ahead *a);
/* Call it when the socket may have new data. */
void read_ahead_begin(struct read_ahead *a);
/* Works like recv() without flags on a non-blocking socket. */
ssize_t read_ahead_recv(struct read_ahead *a, int fd, void *out, size_t size);
/* Returns true if there is data in the buffer, for which the socket will not become readable. */
bool read_ahead_any(const struct read_ahead *a);
