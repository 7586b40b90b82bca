/*
 * Where the other members of the quorum are, and how far away.
 *
 * libraft connects to the addresses in its log. Only a leader can change these, so a cluster whose
 * nodes have all moved would never find a leader. But a member is known by its Raft id: a
 * connection begins with a hello that names it (transport.h), and another node refuses. So an
 * address may be wrong, and the next one is tried:
 *   1. the address that the member named itself when it connected to this node
 *   2. the address in controller.quorum.voters of this node's file
 *   3. the address in the log, if the file does not name the member, and the cluster has not moved
 * After a move, the addresses in the log may be those of a cluster that still runs, and whose
 * folders were copied. Its nodes have the same Raft ids and would not refuse. The cluster counts as
 * moved if this node or a voter has ever changed its address, and the log lacks most addresses of
 * this node's file. The marker keeps the first fact, because the log keeps old addresses of voters.
 */
#include <stdio.h>
#include <string.h>

#include "coord/quorum/quorum_internal.h"
#include "proto/base/clock.h"

constexpr int PREFETCH_PLACES = 64;
constexpr int LASTED_MS = 2000; /* a connection that lasted this long had the right address */

static struct member_place *place_of(const struct quorum *q, raft_id id)
{
    FOR_EACH (place, q->places.list.items, q->places.list.count) {
        if (place->id == id)
            return place;
    }
    return nullptr;
}

static struct member_place *place_get(struct quorum *q, raft_id id)
{
    struct member_place *found = place_of(q, id);
    if (found != nullptr)
        return found;
    if (q->places.list.count >= PREFETCH_PLACES)
        vec_remove(&q->places.list, 0);
    vec_push(&q->places.list, ((struct member_place){.id = id, .tried_ms = -LASTED_MS}));
    return &q->places.list.items[q->places.list.count - 1];
}

void prefetch_note(struct quorum *q, raft_id id, const char *address)
{
    if (address[0] == '\0')
        return;
    struct member_place *place = place_get(q, id);
    if (strcmp(place->named, address) == 0)
        return;
    snprintf(place->named, TRANSPORT_TEXT_SIZE, "%s", address);
    q->seen = (struct quorum_seen){0}; /* the next turn publishes the members again */
}

const char *places_in_file(const struct quorum *q, int32_t node_id)
{
    for (int i = 0; i < q->options.voters_count; i++)
        if (q->options.voters[i].node_id == node_id)
            return q->options.voters[i].address;
    return nullptr;
}

static bool is_in_log(const struct quorum *q, const char *address)
{
    FOR_EACH (s, q->raft.configuration.servers, (int)q->raft.configuration.n) {
        if (strcmp(s->address, address) == 0)
            return true;
    }
    return false;
}

static bool cluster_has_moved(const struct quorum *q)
{
    int others = 0, known = 0;
    if (!q->marker.moved)
        return false;
    FOR_EACH (voter, q->options.voters, q->options.voters_count) {
        if (voter->node_id == q->options.node_id || strcmp(voter->address, q->address) == 0)
            continue;
        others++;
        known += is_in_log(q, voter->address);
    }
    return 2 * known <= others;
}

/* The address that does not come from the member itself; "" if there is none to trust. */
static const char *written(const struct quorum *q, raft_id id, const char *in_log)
{
    const char *in_file = places_in_file(q, raft_id_node(id));
    if (in_file != nullptr)
        return in_file;
    return cluster_has_moved(q) ? "" : in_log;
}

const char *places_find(const struct quorum *q, const struct raft_server *server)
{
    const struct member_place *place = place_of(q, server->id);
    if (server->id == q->marker.raft_id)
        return q->address;
    return place != nullptr && place->named[0] != '\0' ? place->named
                                                       : written(q, server->id, server->address);
}

void places_found(struct quorum *q, int32_t node_id, const char *address)
{
    if (!q->raft_running)
        return;
    FOR_EACH (s, q->raft.configuration.servers, (int)q->raft.configuration.n) {
        if (raft_id_node(s->id) == node_id && places_find(q, s)[0] == '\0')
            prefetch_note(q, s->id, address);
    }
}

void places_review(struct quorum *q)
{
    FOR_EACH (s, q->raft.configuration.servers, (int)q->raft.configuration.n) {
        if (!q->marker.moved && s->role == RAFT_VOTER &&
            strcmp(places_find(q, s), s->address) != 0) {
            q->marker.moved = true;
            marker_write(q->dir, &q->marker);
        }
    }
}

const char *places_locate(void *arg, raft_id id, const char *in_log)
{
    struct quorum *q = arg;
    thread_assert(&QUORUM);
    struct member_place *place = place_get(q, id);
    int64_t now_ms = clock_monotonic_ms();
    if (now_ms - place->tried_ms < LASTED_MS)
        place->second = !place->second;
    place->tried_ms = now_ms;
    return place->named[0] != '\0' && !place->second ? place->named : written(q, id, in_log);
}

bool places_member(void *arg, unsigned index, struct transport_member *out)
{
    const struct quorum *q = arg;
    if (!q->raft_running || index >= q->raft.configuration.n)
        return false;
    const struct raft_server *s = &q->raft.configuration.servers[index];
    bool own = raft_id_node(s->id) == q->options.node_id;
    *out = (struct transport_member){s->id, own ? "" : places_find(q, s),
                                     q->votes || s->role == RAFT_VOTER};
    return true;
}

void places_greeted(void *arg, raft_id id, const struct transport_answer *answer)
{
    thread_assert(&QUORUM);
    struct member_place *place = place_get(arg, id);
    place->trip_us = answer != nullptr ? answer->trip_us : 0;
    place->majority_us = answer != nullptr ? answer->majority_us : 0;
}

static int32_t own_majority_us(const struct quorum *q)
{
    VEC(int32_t) trips_us = {0};
    FOR_EACH (s, q->raft.configuration.servers, (int)q->raft.configuration.n) {
        const struct member_place *place = place_of(q, s->id);
        if (s->role == RAFT_VOTER && s->id != q->marker.raft_id)
            vec_push(&trips_us, place != nullptr ? place->trip_us : 0);
    }
    int32_t majority_us = nearness_majority_us(trips_us.items, (int)trips_us.count);
    vec_deinit(&trips_us);
    return majority_us;
}

int32_t places_majority_us(const struct quorum *q, raft_id id)
{
    if (id == q->marker.raft_id)
        return q->raft_running && q->votes ? own_majority_us(q) : 0;
    const struct member_place *place = place_of(q, id);
    return place != nullptr ? place->majority_us : 0;
}

void places_begin(struct quorum *q)
{
    const char *former = q->marker.address;
    if (former[0] != '\0' && strcmp(former, q->address) != 0)
        q->marker.moved = true; /* it is written with the new address */
}
