/*
 * The members of the quorum greet each other every few seconds, with an ASK hello. Otherwise two
 * followers would first talk when their leader has died. A greeting keeps the peer's name in the
 * table of hosts, shows a broken link as a trouble, and tells the peer where this node is. It also
 * measures how far away the peer is.
 *
 * If a member does not answer under its name, it is greeted where its own last hello came from.
 * That may be a proxy or a gateway. So the table takes it only if the member answers there.
 *
 * A firewall may close the port between nodes without a vote. These greet each other only at first,
 * and after a hello from a new address.
 */
#include <stdio.h>
#include <stdlib.h>

#include "coord/quorum/transport_internal.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/text/address.h"

constexpr int TICK_MS = 1000; /* a greeting that failed is repeated at the next tick */
constexpr int GREET_MS = 5000;

struct greeted {
    struct transport *t;
    raft_id id;
    char address[TRANSPORT_TEXT_SIZE];
    struct address at;
    char heard[TRANSPORT_IP_SIZE]; /* where its last hello came from, or "" */
    char tried[TRANSPORT_IP_SIZE]; /* where it is greeted in place of its name */
    bool listed;                   /* it is still a member */
    bool needed;
    bool asking;
    bool hurried;
    int64_t due_ms;
};

static struct greeted *greeted_find(const struct transport *t, raft_id id)
{
    FOR_EACH (g, t->greeted.items, t->greeted.count)
        if ((*g)->id == id)
            return *g;
    return nullptr;
}

static void ask(struct greeted *g, const char *address, transport_ask_done *done)
{
    struct transport_hello hello;
    g->t->callbacks.introduce(g->t->callbacks.arg, &hello);
    hello.kind = TRANSPORT_ASK;
    hello.to = g->id;
    g->asking = true;
    transport_ask(g->t, address, &hello, done, g);
}

/* A node that has just joined does not know its cluster's id yet. */
static bool is_other_cluster(const struct transport *t, const char *cluster_id)
{
    struct transport_hello own;
    t->callbacks.introduce(t->callbacks.arg, &own);
    return own.cluster_id[0] != '\0' && cluster_id[0] != '\0' &&
           strcmp(own.cluster_id, cluster_id) != 0;
}

/* Returns NULL if the member itself has answered. */
static const char *answer_error(const struct greeted *g, const struct transport_answer *answer)
{
    if (answer == nullptr)
        return transport_ask_error(g->t);
    if (is_other_cluster(g->t, answer->cluster_id))
        return "a node of another cluster answers there";
    return answer->node_id != raft_id_node(g->id) ? "another node answers there" : nullptr;
}

static void trouble_clear(const struct greeted *g)
{
    troubles_clear(g->t->callbacks.troubles, TROUBLE_CONTROLLER_PORT, raft_id_node(g->id), nullptr);
}

static void answered_elsewhere(void *arg, const struct transport_answer *answer)
{
    struct greeted *g = arg;
    g->asking = false;
    if (g->t->closing)
        return;
    bool there = answer_error(g, answer) == nullptr;
    hosts_learn(g->t->hosts, g->at.host, there ? g->tried : nullptr);
    if (!there)
        return;
    trouble_clear(g);
    LOG_INFO("a node did not answer under its name, using the address of its hello",
             "node_id=%d host=%s address=%s", raft_id_node(g->id), g->at.host, g->tried);
}

/* A name that several members share, such as a load balancer's, must not lead to one of them. */
static bool has_own_name(const struct greeted *g)
{
    struct addresses numeric;
    FOR_EACH (other, g->t->greeted.items, g->t->greeted.count)
        if (*other != g && strcmp((*other)->at.host, g->at.host) == 0)
            return false;
    return !hosts_numeric(g->at.host, 0, &numeric);
}

static void answered(void *arg, const struct transport_answer *answer)
{
    struct greeted *g = arg;
    g->asking = false;
    if (g->t->closing)
        return;
    const char *error = answer_error(g, answer);
    g->t->callbacks.greeted(g->t->callbacks.arg, g->id, error == nullptr ? answer : nullptr);
    if (error == nullptr) {
        trouble_clear(g);
        return;
    }
    if (g->needed) {
        troubles_note(g->t->callbacks.troubles, TROUBLE_CONTROLLER_PORT, raft_id_node(g->id),
                      g->address, error);
        g->due_ms = 0;
    }
    if (g->heard[0] == '\0' || !has_own_name(g))
        return;
    char address[TRANSPORT_TEXT_SIZE];
    memcpy(g->tried, g->heard, sizeof(g->tried));
    snprintf(address, sizeof(address), "[%s]:%d", g->tried, g->at.port);
    ask(g, address, answered_elsewhere);
}

static void greet_if_due(struct greeted *g)
{
    int64_t now_ms = clock_monotonic_ms();
    if (g->asking || now_ms < g->due_ms)
        return;
    g->due_ms = g->needed ? now_ms + GREET_MS : INT64_MAX;
    ask(g, g->address, answered);
}

static void member_take(struct transport *t, const struct transport_member *m)
{
    struct greeted *g = greeted_find(t, m->id);
    if (g == nullptr) {
        g = mem_alloc(sizeof(*g));
        *g = (struct greeted){.t = t, .id = m->id};
        vec_push(&t->greeted, g);
    }
    if (g->needed != m->needed || strcmp(g->address, m->address) != 0)
        g->due_ms = 0;
    snprintf(g->address, sizeof(g->address), "%s", m->address);
    g->needed = m->needed;
    g->listed = address_split(g->address, &g->at);
}

static void members_take(struct transport *t)
{
    struct transport_member m;
    FOR_EACH (g, t->greeted.items, t->greeted.count)
        (*g)->listed = false;
    for (unsigned i = 0; t->callbacks.member(t->callbacks.arg, i, &m); i++)
        if (m.address[0] != '\0')
            member_take(t, &m);
    for (size_t i = t->greeted.count; i-- > 0;) {
        struct greeted *g = t->greeted.items[i];
        if (g->listed || g->asking)
            continue;
        hosts_learn(t->hosts, g->at.host, nullptr);
        trouble_clear(g);
        vec_remove(&t->greeted, i);
        free(g);
    }
}

static void on_tick(uv_timer_t *timer)
{
    struct transport *t = timer->data;
    thread_assert(&QUORUM);
    members_take(t);
    FOR_EACH (g, t->greeted.items, t->greeted.count) {
        (*g)->hurried = false;
        greet_if_due(*g);
    }
}

void greetings_start(struct transport *t)
{
    uv_timer_start(&t->greeter, on_tick, 0, TICK_MS);
}

void greetings_heard(struct transport *t, const struct transport_hello *hello, const char *ip)
{
    if (is_other_cluster(t, hello->cluster_id) || raft_id_node(hello->from) != hello->node_id)
        return;
    if (greeted_find(t, hello->from) == nullptr)
        members_take(t);
    struct greeted *g = greeted_find(t, hello->from);
    if (g == nullptr || strlen(ip) >= sizeof(g->heard))
        return;
    if (strcmp(g->heard, ip) != 0)
        g->due_ms = 0;
    memcpy(g->heard, ip, strlen(ip) + 1);
    /* A node that is back ends its trouble at once. Two nodes that keep failing must not drive each
     * other, so this happens once between two ticks. */
    if (!g->hurried)
        greet_if_due(g);
    g->hurried = true;
}

void greetings_hurry(struct transport *t, raft_id id)
{
    struct greeted *g = greeted_find(t, id);
    if (g != nullptr)
        g->due_ms = 0;
}
