/*
 * The connections of the quorum. They use the CONTROLLER port and the loop of the QUORUM thread.
 *
 * Each connection between quorum nodes begins with a hello:  "MRQ1" | size uint16 | body.
 * libraft's decoder trusts what it reads. So libraft gets a connection only after the hello was
 * checked: it must name this node's current Raft id and the same cluster. A connection that begins
 * with four other bytes speaks Kafka's protocol. The broker gets it, and nothing was read from it.
 *
 *   accept -> peek 4 bytes -> other: adopt(fd)
 *                          -> hello RAFT: admit()? -> libraft reads from it
 *                          -> hello ASK, JOIN: asked() fills an answer, which is sent; then closed
 *
 * A Raft connection carries messages in one direction only. Answers come on the connection that the
 * peer opened.
 *
 * With TLS, the owner encrypts. It passes the plain bytes through a pair of local sockets, because
 * libraft needs a stream of libuv. Before the peer's bytes come 4 bytes of the owner's: the id of
 * the node that the peer's certificate names. The hello must name the same node.
 */
#pragma once

#include <raft.h>
#include <raft/uv.h>

#include "proto/base/slice.h"

constexpr int TRANSPORT_TEXT_SIZE = 280;

/* The node id in a Raft id (quorum_internal.h). */
static inline int32_t raft_id_node(raft_id id)
{
    return (int32_t)((uint32_t)id - 1);
}

enum transport_kind { TRANSPORT_RAFT = 1, TRANSPORT_ASK = 2, TRANSPORT_JOIN = 3 };

struct transport_hello {
    int8_t kind;
    int32_t node_id;
    raft_id from;
    raft_id to; /* 0: any node at that address */
    bool voter; /* JOIN: the node wants to vote */
    char cluster_id[TRANSPORT_TEXT_SIZE];
    /* The address at which others reach the sender. A node that listens on every address leaves the
     * host empty, and the receiver fills it in. */
    char address[TRANSPORT_TEXT_SIZE];
    uint64_t restored; /* from the sender's marker */
};

struct transport_answer {
    int8_t status; /* enum join_status */
    int32_t node_id;
    int32_t leader_id; /* node id of the leader, -1: unknown */
    char cluster_id[TRANSPORT_TEXT_SIZE];
    char leader_address[TRANSPORT_TEXT_SIZE];
    uint64_t restored;
    int32_t majority_us; /* its round trip to a majority of the voters; 0: not known */
    int32_t trip_us;     /* not sent: the round trip of this connection; 0: not known */
};

struct transport_member {
    raft_id id;
    const char *address; /* "": it is this node, or has no address to trust */
    bool needed;         /* it votes, or this node does */
};

struct transport_callbacks {
    struct hosts *hosts;       /* NULL: the transport has a table of its own */
    struct troubles *troubles; /* may be NULL */
    void *arg;
    void (*adopt)(void *arg, int fd);
    /* Encrypts the connection `fd`, and passes the plain bytes through `plain`. It owns both from
     * now on. When it accepted a connection that speaks Kafka's protocol, it keeps that and closes
     * `plain`. NULL: this node has no TLS. */
    void (*encrypt)(void *arg, int fd, int plain, bool accepted);
    bool plaintext; /* with `encrypt`: connections without TLS are allowed, too */
    /* Fills in what this node says about itself. */
    void (*introduce)(void *arg, struct transport_hello *out);
    bool (*admit)(void *arg, const struct transport_hello *hello);
    void (*asked)(void *arg, const struct transport_hello *hello, struct transport_answer *out);
    /* A member was greeted. `answer` is NULL if the member itself did not answer. */
    void (*greeted)(void *arg, raft_id id, const struct transport_answer *answer);
    /* The address at which to look for this member now. libraft has `address`. */
    const char *(*locate)(void *arg, raft_id id, const char *address);
    /* Gives the members of the quorum, from 0 on. Returns false after the last one. */
    bool (*member)(void *arg, unsigned index, struct transport_member *out);
};

struct transport;

/* Listens on host:port. Returns 0 or -errno, and logs an error. connect_timeout_ms limits the time
 * for connecting, and the silence of a peer. */
int transport_open(uv_loop_t *loop, const char *bind_address, int connect_timeout_ms,
                   const struct transport_callbacks *callbacks, struct transport **out);
/* The transport to pass to raft_uv_init(). */
struct raft_uv_transport *transport_raft(struct transport *t);
/* Call it after Raft was closed. It calls closed(arg) once nothing uses t any more. Then call
 * transport_free(). */
void transport_close(struct transport *t, void (*closed)(void *arg), void *arg);
void transport_free(struct transport *t);

/* Asks the node at host:port. done(NULL) means that there was no answer, and transport_ask_error()
 * says why, as long as done() runs. */
typedef void transport_ask_done(void *arg, const struct transport_answer *answer);
const char *transport_ask_error(const struct transport *t);
void transport_ask(struct transport *t, const char *address, const struct transport_hello *hello,
                   transport_ask_done *done, void *arg);
