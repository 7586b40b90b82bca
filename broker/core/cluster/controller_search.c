/* One connection to each voter, with one question on its way at a time. */
#include "broker/core/cluster/controller_search.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/core/cluster/trouble_reports.h"
#include "proto/base/clock.h"
#include "proto/messages.h"
#include "proto/text/address.h"

constexpr int ASK_MS = 100; /* the broker should find a new controller before its session ends */

struct voter {
    struct controller_search *all;
    struct client *client;
    int32_t node_id;
    char address[QUORUM_ADDRESS_SIZE];
    bool under_way;
};

struct controller_search {
    const struct link_parts *parts;
    int64_t ask_ms;                         /* nobody is asked before */
    struct voter voters[QUORUM_VOTERS_MAX]; /* in the order of quorum_status.voters */
    int voters_count;
    struct voter leader; /* the last one that has answered as the controller */
    int64_t term;        /* in which it leads; -1: not known */
};

static void answered(void *arg, int err, const void *response)
{
    thread_assert(&NET);
    const struct broker_hello_response *answer = response;
    struct voter *v = arg;
    struct controller_search *s = v->all;
    v->under_way = false;
    /* Only the controller names itself. It may answer under the name of another voter that is down,
     * but that name will lead elsewhere again. */
    if (err == 0 && answer->leader_id == v->node_id) {
        s->leader = *v;
        s->term = answer->term;
    }
}

static void ask(struct voter *v, int32_t node_id, const struct broker_hello_request *in) ON(NET)
{
    const struct link_parts *parts = v->all->parts;
    char host[QUORUM_ADDRESS_SIZE];
    int32_t port;
    if (v->under_way || node_id == parts->self->id ||
        !quorum_address(parts->quorum, node_id, host, &port))
        return;
    if (v->client == nullptr) {
        v->client = client_new(parts->thread, host, port, parts->tls, "millrace-voter");
        v->node_id = node_id;
        address_join(host, port, v->address, sizeof(v->address));
    }
    v->under_way = true;
    client_log_nothing(v->client);
    client_send(v->client, API_BROKER_HELLO, 0, in,
                config_number(parts->config, CONFIG_SESSION_TIMEOUT_MS), answered, v);
}

static void voters_forget(struct controller_search *s) ON(NET)
{
    FOR_EACH (v, s->voters, s->voters_count) {
        client_free(v->client);
        *v = (struct voter){.all = s};
    }
    s->voters_count = 0;
}

void controller_search_turn(struct controller_search *s)
{
    struct quorum_status status;
    int64_t now_ms = clock_monotonic_ms();
    quorum_status(s->parts->quorum, &status);
    if (now_ms < s->ask_ms || !status.formed)
        return;
    if (status.voters_count != s->voters_count)
        voters_forget(s);
    s->voters_count = status.voters_count;
    s->ask_ms = now_ms + ASK_MS;
    struct image *img = quorum_image(s->parts->quorum);
    struct broker_hello_request in;
    struct arena arena;
    arena_init(&arena, 0);
    trouble_reports_hello(s->parts->self, img, &arena, &in);
    for (int i = 0; i < s->voters_count; i++)
        ask(&s->voters[i], status.voters[i], &in);
    arena_deinit(&arena);
    image_unref(img);
}

void controller_search_put_off(struct controller_search *s, int64_t next_ms)
{
    s->ask_ms = clock_monotonic_ms() + next_ms + ASK_MS;
    voters_forget(s);
}

bool controller_search_is_on(const struct controller_search *s)
{
    return s->voters_count > 0;
}

void controller_search_name_leader(const struct controller_search *s, struct quorum_status *status)
{
    if (s->term < status->term)
        return;
    status->leader = false;
    status->leader_id = s->leader.node_id;
    snprintf(status->leader_address, sizeof(status->leader_address), "%s", s->leader.address);
}

struct controller_search *controller_search_start(const struct link_parts *parts)
{
    struct controller_search *s = mem_zalloc(sizeof(*s));
    /* Nobody is asked before the first controller has answered. Until then the voters' addresses
     * may be those of a cluster whose folders were copied (coord/quorum/places.c). */
    *s = (struct controller_search){.parts = parts, .ask_ms = INT64_MAX, .term = -1};
    FOR_EACH (v, s->voters, QUORUM_VOTERS_MAX)
        v->all = s;
    return s;
}

void controller_search_stop(struct controller_search *s)
{
    voters_forget(s);
    free(s);
}
