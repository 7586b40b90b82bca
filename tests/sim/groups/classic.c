/*
 * The classic protocol (JoinGroup, SyncGroup) instead of the consumer protocol. It has the
 * coordinator's calls to group_classic.c, and a client that gives up all its partitions before it
 * rejoins. The group's leader assigns each partition to one member.
 */
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/groups/world.h"

constexpr int JOIN_MS = 2000;

/* --- The coordinator's side --- */

struct group_config classic_config(void)
{
    return (struct group_config){
        .session_min_ms = 1, .session_max_ms = SESSION_MS, .size_max = 100};
}

void classic_reply(struct letter *l, const struct group_reply *r)
{
    l->epoch = r->generation;
    if (r->kind == GROUP_REPLY_SYNC) {
        CHECK(r->err != ERR_NONE || r->assignment.size == sizeof(l->owned));
        if (r->err == ERR_NONE)
            memcpy(&l->owned, r->assignment.data, sizeof(l->owned));
        return;
    }
    if (r->member_id.size > 0)
        snprintf(l->name, sizeof(l->name), SLICE_FMT, SLICE_ARG(r->member_id));
    l->others_count = r->members_count;
    for (int i = 0; i < MIN(r->members_count, OTHERS_MAX); i++)
        snprintf(l->others[i], sizeof(l->others[i]), SLICE_FMT, SLICE_ARG(r->members[i].id));
}

static void join(struct world *w, struct letter *l, struct group_effects *fx)
{
    struct group_protocol protocol = {SLICE("range"), SLICE("all")};
    struct group_join in = {.token = l,
                            .member_id = slice_from_text(l->name),
                            .instance_id = SLICE_NULL,
                            .client_id = SLICE("c"),
                            .client_host = SLICE("/127.0.0.1"),
                            .session_timeout_ms = SESSION_MS,
                            .rebalance_timeout_ms = REBALANCE_MS,
                            .protocol_type = SLICE("consumer"),
                            .protocols = &protocol,
                            .protocols_count = 1,
                            .needs_known_id = true};
    for (size_t i = 0; i < sizeof(in.unique.bytes); i++)
        in.unique.bytes[i] = (uint8_t)rng_next(&w->rng);
    group_classic_join(&w->nodes[l->node].classic, &in, w->now_ms, fx);
}

static void sync_all(struct world *w, struct letter *l, struct group_effects *fx)
{
    struct group_assignment given[OTHERS_MAX];
    uint32_t masks[OTHERS_MAX] = {0};
    int count = MIN(l->others_count, OTHERS_MAX);
    for (int p = 0; p < PARTITIONS && count > 0; p++)
        masks[p % count] |= 1U << p;
    for (int i = 0; i < count; i++)
        given[i] = (struct group_assignment){slice_from_text(l->others[i]),
                                             slice_of(&masks[i], sizeof(masks[i]))};
    struct group_sync in = {.token = l,
                            .member_id = slice_from_text(l->name),
                            .instance_id = SLICE_NULL,
                            .generation = l->epoch,
                            .protocol_type = SLICE_NULL,
                            .protocol_name = SLICE_NULL,
                            .assignments = given,
                            .assignments_count = count};
    group_classic_sync(&w->nodes[l->node].classic, &in, w->now_ms, fx);
}

bool classic_request(struct world *w, struct letter *l, struct group_effects *fx)
{
    struct group_classic *g = &w->nodes[l->node].classic;
    struct slice name = slice_from_text(l->name);
    if (l->kind == LETTER_JOIN) {
        join(w, l, fx);
        return false;
    }
    if (l->kind == LETTER_SYNC) {
        sync_all(w, l, fx);
        return false;
    }
    if (l->epoch == CONSUMER_EPOCH_LEAVE) {
        l->err = group_classic_leave(g, name, SLICE_NULL, fx);
        group_classic_left(g, w->now_ms, fx);
    } else {
        l->err = group_classic_heartbeat(g, name, SLICE_NULL, l->epoch, w->now_ms);
    }
    return true;
}

/* --- A client --- */

static void join_anew(struct world *w, int i, bool forgotten)
{
    struct member *m = &w->members[i];
    m->has = m->wanted = 0;
    m->other_id = 0;
    m->joining = true;
    if (forgotten)
        m->name[0] = '\0';
}

static void send(struct world *w, int i, struct letter *l, int64_t limit_ms)
{
    struct member *m = &w->members[i];
    m->other_id = l->id;
    m->other_ms = w->now_ms + limit_ms;
    m->sent_ms = w->now_ms;
    letter_send(w, l);
}

void classic_work(struct world *w, int i)
{
    struct member *m = &w->members[i];
    if (m->epoch == 0 && !m->joining)
        join_anew(w, i, true);
    if (!m->joining && w->now_ms >= m->beat_ms)
        member_beats(w, i);
    if (m->other_id != 0 && w->now_ms < m->other_ms)
        return;
    for (int p = 0; p < PARTITIONS; p++) {
        bool has = (m->has & 1U << p) != 0;
        if (has ? m->joining && m->position[p] > m->committed[p] : (m->wanted & 1U << p) != 0) {
            member_asks(w, i, has ? LETTER_COMMIT : LETTER_FETCH, p);
            return;
        }
    }
    if (m->joining) {
        m->has = m->wanted = 0;
        send(w, i, letter_new(w, i, LETTER_JOIN), JOIN_MS);
        return;
    }
    int p = (int)rng_below(&w->rng, PARTITIONS);
    if ((m->has & 1U << p) != 0 && m->position[p] > m->committed[p])
        member_asks(w, i, LETTER_COMMIT, p);
}

static void joined(struct world *w, const struct letter *l)
{
    struct member *m = &w->members[l->member];
    m->epoch = l->epoch;
    memcpy(m->name, l->name, sizeof(m->name));
    struct letter *next = letter_new(w, l->member, LETTER_SYNC);
    next->others_count = l->others_count;
    memcpy(next->others, l->others, sizeof(next->others));
    send(w, l->member, next, JOIN_MS);
}

static void refused(struct world *w, const struct letter *l)
{
    struct member *m = &w->members[l->member];
    if (l->err == ERR_MEMBER_ID_REQUIRED)
        memcpy(m->name, l->name, sizeof(m->name));
    else if (l->err == ERR_UNKNOWN_MEMBER_ID || l->err == ERR_ILLEGAL_GENERATION)
        join_anew(w, l->member, l->err == ERR_UNKNOWN_MEMBER_ID);
    else if (l->err == ERR_REBALANCE_IN_PROGRESS)
        m->joining = true; /* it rejoins after it has committed its positions */
    else
        m->coordinator = (int)rng_below(&w->rng, NODES);
    if (l->kind == LETTER_COMMIT && l->err == ERR_REBALANCE_IN_PROGRESS)
        join_anew(w, l->member, false);
}

void classic_take(struct world *w, const struct letter *l)
{
    struct member *m = &w->members[l->member];
    bool beat = l->id == m->beat_id;
    if (!beat && l->id != m->other_id)
        return;
    if (beat)
        m->beat_id = 0;
    else
        m->other_id = 0;
    trace(w, "member %d: node %d answers %d with %s generation=%d", l->member, l->node, l->kind,
          error_name(l->err), l->epoch);
    if (l->err != ERR_NONE) {
        refused(w, l);
    } else if (beat) {
        m->heard_ms = MAX(m->heard_ms, m->beat_sent_ms);
        m->beat_ms = w->now_ms + HEARTBEAT_MS;
    } else if (l->kind == LETTER_JOIN) {
        joined(w, l);
    } else if (l->kind == LETTER_SYNC) {
        if (m->epoch < m->synced)
            fail(w, "member %d goes back from generation %d to %d", l->member, m->synced, m->epoch);
        m->synced = m->epoch;
        m->joining = false;
        m->wanted = l->owned;
        m->heard_ms = m->sent_ms;
        m->beat_ms = w->now_ms;
        w->seen.generations++;
    } else if (l->kind == LETTER_COMMIT) {
        m->committed[l->partition] = l->offset;
        w->seen.commits++;
    } else if (w->now_ms - m->heard_ms >= SESSION_MS) {
        join_anew(w, l->member, false); /* another member may already read the partition */
    } else if (!m->joining && (m->wanted & 1U << l->partition) != 0) {
        m->position[l->partition] = m->committed[l->partition] = l->offset;
        member_reads(w, l->member, l->partition);
    }
}
