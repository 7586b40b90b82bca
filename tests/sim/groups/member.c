/*
 * A client of the consumer protocol. It commits its position before it gives up a partition, and
 * starts reading at the group's committed offset. A member whose heartbeats did not arrive for a
 * session may have lost its partitions without knowing it.
 */
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/groups/world.h"

constexpr int ANSWER_MS = 250;
constexpr int AGAIN_MS = 20;

struct letter *letter_new(struct world *w, int i, enum letter_kind kind)
{
    const struct member *m = &w->members[i];
    struct letter *l = mem_zalloc(sizeof(*l));
    *l = (struct letter){.kind = kind,
                         .member = i,
                         .node = m->coordinator,
                         .life = m->life,
                         .epoch = m->epoch,
                         .id = (int64_t)++w->order};
    memcpy(l->name, m->name, sizeof(l->name));
    return l;
}

/* Starts reading a partition. Fails if another member within its session still reads it. */
void member_reads(struct world *w, int i, int partition)
{
    struct member *m = &w->members[i];
    for (int k = 0; k < MEMBERS; k++) {
        const struct member *other = &w->members[k];
        if (k != i && other->up && (other->has & 1U << partition) != 0 &&
            w->now_ms - other->heard_ms < SESSION_MS)
            fail(w, "members %d and %d both read partition %d", i, k, partition);
    }
    m->has |= 1U << partition;
    w->seen.taken++;
    trace(w, "member %d reads partition %d from %lld", i, partition,
          (long long)m->position[partition]);
}

static void lose_all(struct world *w, int i)
{
    struct member *m = &w->members[i];
    m->epoch = 0;
    m->joining = false;
    m->has = m->wanted = 0;
    m->other_id = 0;
    trace(w, "member %d joins anew", i);
}

/* A member that gives up on a request closes the connection, so the request is never read. */
static void give_up(struct world *w, int i, bool heartbeats)
{
    for (size_t k = w->letters.count; k-- > 0;) {
        struct letter *l = w->letters.items[k];
        if (l->answer || l->member != i || l->life != w->members[i].life ||
            (l->kind == LETTER_HEARTBEAT) != heartbeats)
            continue;
        free(l);
        vec_remove(&w->letters, k);
    }
}

void member_beats(struct world *w, int i)
{
    give_up(w, i, true);
    struct member *m = &w->members[i];
    struct letter *l = letter_new(w, i, LETTER_HEARTBEAT);
    l->owned = m->has;
    /* After a lost response or an error, a full heartbeat makes the coordinator answer in full. */
    l->whole = m->epoch == 0 || m->beat_id != 0 || m->failed;
    m->beat_id = l->id;
    m->beat_sent_ms = w->now_ms;
    m->beat_ms = w->now_ms + ANSWER_MS;
    w->seen.beats++;
    trace(w, "member %d says to node %d: epoch=%d has=%x whole=%d", i, l->node, l->epoch, l->owned,
          l->whole);
    letter_send(w, l);
}

void member_asks(struct world *w, int i, enum letter_kind kind, int partition)
{
    give_up(w, i, false);
    struct member *m = &w->members[i];
    struct letter *l = letter_new(w, i, kind);
    l->partition = partition;
    l->offset = m->position[partition];
    m->other_id = l->id;
    m->other_ms = w->now_ms + ANSWER_MS;
    letter_send(w, l);
}

/* In this order: give up revoked partitions, take new ones, commit positions. */
static void work(struct world *w, int i)
{
    struct member *m = &w->members[i];
    for (int p = 0; p < PARTITIONS; p++) {
        bool has = (m->has & 1U << p) != 0, wanted = (m->wanted & 1U << p) != 0;
        if (has && !wanted && m->committed[p] == m->position[p]) {
            m->has &= ~(1U << p);
            m->beat_ms = MIN(m->beat_ms, w->now_ms); /* other members wait for the partition */
            w->seen.revoked++;
            trace(w, "member %d gives partition %d up", i, p);
            continue;
        }
        if ((has && !wanted) || (!has && wanted)) {
            member_asks(w, i, has ? LETTER_COMMIT : LETTER_FETCH, p);
            return;
        }
    }
    int p = (int)rng_below(&w->rng, PARTITIONS);
    if ((m->has & 1U << p) != 0 && m->position[p] > m->committed[p])
        member_asks(w, i, LETTER_COMMIT, p);
}

static void come_and_go(struct world *w, int i)
{
    struct member *m = &w->members[i];
    if (m->up && !w->healing && strikes(w, w->plan.leave_ms)) {
        m->up = false;
        m->start_ms = w->now_ms + (int64_t)rng_below(&w->rng, 2000);
        if (rng_below(&w->rng, 2) == 0) { /* it sends a leave; otherwise its session expires */
            struct letter *l = letter_new(w, i, LETTER_HEARTBEAT);
            l->epoch = CONSUMER_EPOCH_LEAVE;
            letter_send(w, l);
        }
    } else if (!m->up && w->now_ms >= m->start_ms) {
        m->life++;
        m->synced = 0;
        m->up = true;
        snprintf(m->name, sizeof(m->name), "m%d-%lld", i, (long long)m->life);
        m->beat_ms = 0;
        lose_all(w, i);
    }
}

void member_step(struct world *w, int i)
{
    struct member *m = &w->members[i];
    come_and_go(w, i);
    if (m->up && !w->healing && strikes(w, w->plan.still_ms)) {
        m->still_until_ms = w->now_ms + (int64_t)rng_below(&w->rng, 2 * SESSION_MS);
        w->seen.stills++;
    }
    if (!m->up || w->now_ms < m->still_until_ms)
        return;
    for (int p = 0; p < PARTITIONS; p++)
        if ((m->has & 1U << p) != 0 && rng_below(&w->rng, 10) == 0)
            m->position[p]++;
    if (w->plan.classic) {
        classic_work(w, i);
        return;
    }
    if (w->now_ms >= m->beat_ms)
        member_beats(w, i);
    if (m->epoch > 0 && (m->other_id == 0 || w->now_ms >= m->other_ms))
        work(w, i);
}

static void elsewhere(struct world *w, struct member *m)
{
    m->coordinator = (int)rng_below(&w->rng, NODES);
}

static void beat_answered(struct world *w, const struct letter *l)
{
    struct member *m = &w->members[l->member];
    m->beat_id = 0;
    m->failed = l->err != ERR_NONE;
    m->beat_ms = w->now_ms + HEARTBEAT_MS;
    trace(w, "member %d: node %d answers %s epoch=%d told=%d have=%x", l->member, l->node,
          error_name(l->err), l->epoch, l->told, l->owned);
    if (l->err == ERR_NONE) {
        if (l->epoch < m->epoch)
            fail(w, "member %d goes back from epoch %d to %d", l->member, m->epoch, l->epoch);
        m->epoch = l->epoch;
        m->heard_ms = m->beat_sent_ms;
        if (l->told)
            m->wanted = l->owned;
    } else if (l->err == ERR_NOT_COORDINATOR || l->err == ERR_COORDINATOR_LOAD_IN_PROGRESS ||
               l->err == ERR_COORDINATOR_NOT_AVAILABLE) {
        m->beat_ms = w->now_ms + AGAIN_MS;
        elsewhere(w, m);
    } else {
        lose_all(w, l->member); /* fenced, or an unknown member */
        m->beat_ms = w->now_ms + AGAIN_MS;
    }
}

void member_take(struct world *w, const struct letter *l)
{
    struct member *m = &w->members[l->member];
    if (w->plan.classic) {
        classic_take(w, l);
        return;
    }
    if (l->id == m->beat_id) {
        beat_answered(w, l);
        return;
    }
    if (l->id != m->other_id)
        return;
    m->other_id = 0;
    if (l->err == ERR_NOT_COORDINATOR)
        elsewhere(w, m);
    if (l->err != ERR_NONE)
        return; /* it retries; the next heartbeat corrects a stale epoch */
    if (l->kind == LETTER_COMMIT) {
        m->committed[l->partition] = l->offset;
        w->seen.commits++;
    } else if ((m->wanted & 1U << l->partition) != 0 && m->beat_id == 0) {
        /* The member does not take a partition while a heartbeat without it is in flight. The
         * coordinator, also Apache Kafka's, would treat it as given up and may assign it to another
         * member. */
        m->position[l->partition] = m->committed[l->partition] = l->offset;
        member_reads(w, l->member, l->partition);
    }
}
