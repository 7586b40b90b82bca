/*
 * TCP between the hosts, as far as a program can notice it: delays, bandwidth, lost packets with
 * Linux's growing pauses, timeouts, probes, and resets. It touches no real socket. sockets.c gives
 * it the C library's names. Functions return -errno, and never wait.
 */
#pragma once

#include <sys/types.h>

#include "tests/world/machine/shared.h"

#pragma GCC visibility push(hidden)

struct socket {
    struct connection *connection;
    int side;
};

static inline struct end *tcp_end(struct socket s)
{
    return &s.connection->ends[s.side];
}

static inline struct end *tcp_peer(struct socket s)
{
    return &s.connection->ends[!s.side];
}

struct socket tcp_open(int process);
int tcp_listen(struct socket s);
void tcp_connect(struct socket s, int host, int port);
int tcp_accept(struct socket listener, struct socket *out);

/* Returns how many bytes can be written at *at, in one piece. tcp_wrote() then sends them. */
ssize_t tcp_room(struct socket s, uint8_t **at);
void tcp_wrote(struct socket s, int64_t size);

/* Returns how many bytes are at *at in one piece, after `skip` others. 0 is the stream's end. */
ssize_t tcp_peek(struct socket s, int64_t skip, const uint8_t **at);
void tcp_took(struct socket s, int64_t size);

/* Returns POLLIN and the like. */
uint32_t tcp_events(struct socket s);

/* The next wait of the calling thread ends when the socket has one of these events. */
void tcp_wake_me(struct socket s, uint32_t events);

/* A round trip on the socket's links as they are now, without jitter and queues. It is never 0. */
uint32_t tcp_trip_us(struct socket s);

void tcp_keep_alive(struct socket s);
void tcp_shutdown(struct socket s, bool reads, bool writes);
void tcp_close(struct socket s);

/* The process has ended. If its host is off, the peers learn nothing of that. */
void tcp_close_all(int process);

/* Handles the packets and timers that are due. Returns when the next one is. */
int64_t tcp_deliver(void);

#pragma GCC visibility pop
