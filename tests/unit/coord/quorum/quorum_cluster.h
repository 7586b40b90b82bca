/*
 * A quorum of several nodes in one test process. The nodes have temporary folders and their own
 * ports, and forward batches by direct calls. Each node's quorum runs on its own thread. The test's
 * thread starts and stops them.
 */
#pragma once

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "coord/quorum/quorum_internal.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"

constexpr int NODES = 4;
constexpr int WAIT_MS = 20000;

struct cluster;

struct cluster_node {
    struct cluster *c;
    int32_t id;
    char dir[96];
    struct sockaddr_in socket_address;
    char address[32]; /* socket_address as text */
    struct quorum *q; /* guarded by cluster.lock */
    int starts;       /* guarded by cluster.lock */
};

struct cluster {
    char dir[32];
    struct mutex lock;
    struct cluster_node nodes[NODES];
    struct quorum_voter voters[3];
    atomic_int drop_answers; /* number of forwarded batches whose answers are dropped */
    atomic_int cut_off;      /* the node whose forwarded batches are lost; -1: none */
    atomic_llong cut_from;   /* from this sequence on */
    atomic_llong lost;       /* the last sequence that was lost */
    atomic_int adopted;
    int snapshot_threshold;             /* for nodes that start from now on */
    int heartbeat_ms;                   /* likewise; the election timeout is four heartbeats */
    const struct image_config *configs; /* likewise; the settings of a new cluster */
    int configs_count;
};

struct forwarded {
    struct cluster_node *from;
    int starts;
    int64_t sequence;
};

/* Each test process has its own loopback address, so no other process takes its ports while its
 * nodes are down. On 127.0.0.1, any outgoing connection could take them. */
static inline struct sockaddr_in own_address(void)
{
    static uint16_t port = 10000;
    uint32_t host = 0x7f400000u | ((uint32_t)getpid() & 0x3fffffu);
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_addr.s_addr = htonl(host), .sin_port = htons(port++)};
}

static inline void forward_done(void *arg, enum error_code err, int64_t index,
                                const struct command_results *results)
{
    struct forwarded *f = arg;
    struct cluster *c = f->from->c;
    if (err == ERR_NONE && atomic_load(&c->drop_answers) > 0) {
        atomic_fetch_sub(&c->drop_answers, 1);
        err = ERR_NETWORK_EXCEPTION;
    }
    mutex_lock(&c->lock);
    if (f->from->q != nullptr && f->from->starts == f->starts)
        quorum_forwarded(f->from->q, f->sequence, err, index, results);
    mutex_unlock(&c->lock);
    free(f);
}

static inline bool is_lost(const struct cluster_node *n, int64_t sequence)
{
    struct cluster *c = n->c;
    if (atomic_load(&c->cut_off) != n->id || sequence < atomic_load(&c->cut_from))
        return false;
    atomic_store(&c->lost, sequence);
    return true;
}

static inline void forward(void *arg, int32_t leader_id, int64_t sequence, struct slice batch)
{
    static const struct command_results none;
    struct cluster_node *n = arg;
    struct forwarded *f = mem_alloc(sizeof(*f));
    mutex_lock(&n->c->lock);
    *f = (struct forwarded){n, n->starts, sequence};
    struct quorum *leader = n->c->nodes[leader_id].q;
    bool sent = leader != nullptr && !is_lost(n, sequence);
    if (sent)
        quorum_submit_batch(leader, batch, forward_done, f);
    mutex_unlock(&n->c->lock);
    if (!sent)
        forward_done(f, ERR_NETWORK_EXCEPTION, -1, &none);
}

static inline void adopt(void *arg, int fd)
{
    struct cluster_node *n = arg;
    char byte;
    CHECK(recv(fd, &byte, 1, 0) == 1 && byte == 'K'); /* the quorum consumed no bytes */
    atomic_fetch_add(&n->c->adopted, 1);
    close(fd);
}

static inline void cluster_init(struct cluster *c)
{
    *c = (struct cluster){.dir = "quorum-test-XXXXXX", .cut_off = -1};
    CHECK(mkdtemp(c->dir) != nullptr);
    mutex_init(&c->lock);
    for (int i = 0; i < NODES; i++) {
        struct cluster_node *n = &c->nodes[i];
        n->c = c;
        n->id = i;
        snprintf(n->dir, sizeof(n->dir), "%s/%d", c->dir, i);
        n->socket_address = own_address();
        char host[INET_ADDRSTRLEN];
        inet_ntop(AF_INET, &n->socket_address.sin_addr, host, sizeof(host));
        snprintf(n->address, sizeof(n->address), "%s:%d", host, ntohs(n->socket_address.sin_port));
        if (i < 3)
            c->voters[i] = (struct quorum_voter){i, n->address};
    }
}

static inline int node_start(struct cluster_node *n)
{
    struct quorum_options o = {.node_id = n->id,
                               .incarnation = rng_system_uuid(),
                               .dir = n->dir,
                               .bind_address = n->address,
                               .voters = n->c->voters,
                               .voters_count = 3,
                               .voter = n->id < 3,
                               .form_wait_ms = WAIT_MS,
                               .heartbeat_ms = n->c->heartbeat_ms,
                               .election_timeout_ms = 4 * n->c->heartbeat_ms,
                               .snapshot_threshold = n->c->snapshot_threshold,
                               .snapshot_trailing = n->c->snapshot_threshold / 4,
                               .cluster_id = SLICE_NULL,
                               .configs = n->c->configs,
                               .configs_count = n->c->configs_count,
                               .callbacks = {.arg = n, .forward = forward, .adopt = adopt}};
    struct quorum *q;
    mutex_lock(&n->c->lock);
    n->starts++;
    mutex_unlock(&n->c->lock);
    int err = quorum_start(&o, &q);
    mutex_lock(&n->c->lock);
    n->q = q;
    mutex_unlock(&n->c->lock);
    return err;
}

static inline void node_stop(struct cluster_node *n, bool abrupt)
{
    mutex_lock(&n->c->lock);
    struct quorum *q = n->q;
    n->q = nullptr;
    mutex_unlock(&n->c->lock);
    if (abrupt)
        quorum_stop_abruptly(q);
    else
        quorum_stop(q);
    quorum_free(q);
}

static inline void node_wipe(const struct cluster_node *n)
{
    char command[160];
    snprintf(command, sizeof(command), "rm -r %s", n->dir);
    CHECK(system(command) == 0);
}

static inline void cluster_deinit(struct cluster *c)
{
    char command[64];
    for (int i = 0; i < NODES; i++) {
        if (c->nodes[i].q != nullptr)
            node_stop(&c->nodes[i], true);
    }
    snprintf(command, sizeof(command), "rm -r %s", c->dir);
    CHECK(system(command) == 0);
    mutex_deinit(&c->lock);
}

/* Waits until all running nodes agree on a leader, and returns it. Returns -1 after WAIT_MS. */
static inline int cluster_leader(struct cluster *c)
{
    for (int64_t end = clock_monotonic_ms() + WAIT_MS; clock_monotonic_ms() < end; usleep(2000)) {
        int leader = -1;
        bool agreed = true;
        struct quorum_status s;
        for (int i = 0; i < NODES; i++) {
            if (c->nodes[i].q == nullptr)
                continue;
            quorum_status(c->nodes[i].q, &s);
            if (s.leader)
                leader = i;
        }
        for (int i = 0; i < NODES && leader >= 0; i++) {
            if (c->nodes[i].q == nullptr)
                continue;
            quorum_status(c->nodes[i].q, &s);
            agreed = agreed && s.formed && s.leader_id == leader;
        }
        if (leader >= 0 && agreed)
            return leader;
    }
    return -1;
}

struct waiter {
    pthread_mutex_t lock;
    pthread_cond_t cond;
    int missing;
    enum error_code err;
    int64_t value;
};

static inline void waiter_init(struct waiter *w, int missing)
{
    *w = (struct waiter){.missing = missing};
    pthread_mutex_init(&w->lock, nullptr);
    pthread_cond_init(&w->cond, nullptr);
}

static inline void waiter_done(void *arg, enum error_code err, struct slice value)
{
    struct waiter *w = arg;
    pthread_mutex_lock(&w->lock);
    if (err != ERR_NONE)
        w->err = err;
    else
        w->value = command_value_int64(value);
    if (--w->missing == 0)
        pthread_cond_signal(&w->cond);
    pthread_mutex_unlock(&w->lock);
}

static inline void waiter_wait(struct waiter *w)
{
    pthread_mutex_lock(&w->lock);
    while (w->missing > 0)
        pthread_cond_wait(&w->cond, &w->lock);
    pthread_mutex_unlock(&w->lock);
}

/* Submits the command `count` times through this node, and waits for all answers. */
static inline struct waiter submit_many(struct cluster_node *n, const struct buffer *command,
                                        int64_t timeout_ms, int count)
{
    struct waiter w;
    waiter_init(&w, count);
    for (int i = 0; i < count; i++)
        quorum_submit_in_term(n->q, 0, buffer_slice(command), timeout_ms, waiter_done, &w);
    waiter_wait(&w);
    return w;
}

/* Allocates `count` blocks of producer ids through this node. Tests use them as numbers that must
 * neither repeat nor skip. Returns the first id of the last block, or -1. */
static inline int64_t allocate_many(struct cluster_node *n, int count)
{
    struct buffer command = {0};
    command_encode_allocate_producer_ids(&command, &(struct allocate_producer_ids){n->id});
    struct waiter w = submit_many(n, &command, WAIT_MS, count);
    buffer_deinit(&command);
    return w.err == ERR_NONE ? w.value : -1;
}

static inline int64_t allocate(struct cluster_node *n)
{
    return allocate_many(n, 1);
}
