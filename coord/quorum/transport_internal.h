/* What the files of the transport share. Only the QUORUM thread uses it. */
#pragma once

#include "coord/quorum/hosts.h"
#include "coord/quorum/transport.h"
#include "proto/base/arena.h"
#include "proto/base/buffer.h"
#include "proto/base/list.h"
#include "proto/base/thread.h"
#include "proto/base/vec.h"

#define TRANSPORT_MAGIC "MRQ1"
constexpr int TRANSPORT_HEADER = 6; /* magic and size */
constexpr int TRANSPORT_BODY_MAX = 1024;
constexpr int TRANSPORT_PROOF = 4; /* bytes of the node id that a certificate names */
constexpr int INCOMING_MAX = 64;   /* most connections without a complete hello */
constexpr int ACCEPTED_MAX = 1024;
constexpr int TRANSPORT_IP_SIZE = 64; /* an IP address as text */

/* The last connection of a peer that libraft reads from. */
struct transport_accepted {
    raft_id from;
    int fd;
    uint64_t cookie; /* the kernel's unique number of the socket */
};

struct transport {
    struct raft_uv_transport raft;
    uv_loop_t *loop;
    struct transport_callbacks callbacks;
    int timeout_ms;
    struct listening sockets;
    uv_poll_t listeners[ADDRESSES_MAX]; /* one for each socket */
    uv_timer_t sweeper; /* checks deadlines; runs only while there are connections with one */
    bool accept_paused;
    raft_uv_accept_cb accept_cb; /* NULL: Raft does not run */
    raft_uv_transport_close_cb raft_close_cb;
    uv_timer_t raft_closer;
    struct list incoming; /* of struct incoming */
    struct list outgoing; /* of struct outgoing */
    int incoming_count;
    struct hosts *hosts;
    uv_timer_t greeter;
    VEC(struct greeted *) greeted;
    const char *ask_error; /* constant text: why the last question had no answer */
    VEC(struct transport_accepted) accepted;
    struct {
        int64_t without_tls, malformed, no_node, other_node, not_wanted;
    } logged_ms; /* for log_is_due: a refused peer connects again and again */
    bool closing;
    int handles; /* own libuv handles that are still open */
    void (*closed)(void *arg);
    void *closed_arg;
};

/* Starts or pauses accepting connections. */
void transport_accept_set(struct transport *t, bool on);
void transport_sweep_start(struct transport *t);
void transport_closed_maybe(struct transport *t);
/* Hands the connection over for encryption. Returns the local socket with its plain bytes, or
 * -errno after closing it. */
[[nodiscard]] int transport_encrypt(struct transport *t, int fd, bool accepted);
/* Makes a stream that libraft may free. Returns NULL if there is no memory; `fd` stays open. */
uv_stream_t *transport_stream(struct transport *t, int fd, bool local);

/* transport_accept.c */
void transport_acceptable(uv_poll_t *handle, int status, int events);
void incoming_sweep(struct transport *t, int64_t now_ms);

/* transport_connect.c */
int transport_raft_connect(struct raft_uv_transport *raft, struct raft_uv_connect *req, raft_id id,
                           const char *address, raft_uv_connect_cb cb);
void outgoing_sweep(struct transport *t, int64_t now_ms);
/* Aborts Raft's connections that are being opened, or all of them. */
void outgoing_abort(struct transport *t, bool all);
bool outgoing_has_raft(const struct transport *t);

/* transport_greet.c */
void greetings_start(struct transport *t);
/* A hello came from this address. With TLS, its certificate was checked. */
void greetings_heard(struct transport *t, const struct transport_hello *hello, const char *ip);
/* Raft could not connect to this member. */
void greetings_hurry(struct transport *t, raft_id id);

/* transport_hello.c */
void hello_encode(struct buffer *out, const struct transport_hello *hello);
[[nodiscard]] int hello_decode(struct slice body, struct transport_hello *out);
void answer_encode(struct buffer *out, const struct transport_answer *answer);
[[nodiscard]] int answer_decode(struct slice body, struct transport_answer *out);
