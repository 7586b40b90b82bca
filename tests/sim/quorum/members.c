/* Nodes start, die, pause and stop. Links break. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/quorum/world.h"

static struct uuid incarnation_of(const struct member *m)
{
    struct uuid id = {{(uint8_t)(m->id + 1)}};
    memcpy(id.bytes + 8, &m->life, sizeof(m->life));
    return id;
}

void member_start(struct member *m)
{
    char dir[128], address[MEMBERS_MAX][16];
    struct quorum_voter voters[VOTERS];
    snprintf(dir, sizeof(dir), "%s/%d", world->folder, m->id);
    for (int i = 0; i < MEMBERS_MAX; i++)
        snprintf(address[i], sizeof(address[i]), "n%d:1", i);
    for (int i = 0; i < VOTERS; i++)
        voters[i] = (struct quorum_voter){i, address[i]};
    m->life++;
    m->up = true;
    m->paused = m->dying = m->stop_asked = false;
    m->fuse = 0;
    m->waiting = 0;
    m->applied_index = 0;
    m->broker_epoch = -1;
    m->tick = nullptr;
    m->recv = nullptr;
    m->drift = world->plan.drift > 0
                   ? (int)rng_below(&world->faults, 2 * (uint64_t)world->plan.drift + 1) -
                         world->plan.drift
                   : 0;
    struct quorum_options options = {.node_id = m->id,
                                     .incarnation = incarnation_of(m),
                                     .dir = dir,
                                     .bind_address = address[m->id],
                                     .address = address[m->id],
                                     .voters = voters,
                                     .voters_count = VOTERS,
                                     .voter = m->id < VOTERS,
                                     .form_wait_ms = 2000,
                                     .snapshots_by_size = world->seed % 4 == 3,
                                     .snapshot_threshold = world->plan.snapshot_threshold,
                                     .snapshot_trailing = world->plan.snapshot_trailing,
                                     .callbacks = {.forward = peers_forward}};
    trace("node %d starts: term=%llu vote=%llu entries=%zu snapshot=%llu", m->id, m->disk.term,
          m->disk.vote, m->disk.entries.count, m->disk.snapshot.index);
    running = m;
    if (quorum_open(&options, &m->q) != 0 || quorum_loop_begin(m->q) != 0)
        fail("node %d cannot start", m->id);
    running = nullptr;
}

void member_ended(struct member *m)
{
    running = m;
    m->dying = true; /* answers from now on are dropped */
    quorum_loop_end(m->q);
    quorum_free(m->q);
    running = nullptr;
    m->q = nullptr;
    m->up = false;
    m->start_ms = world->now_ms + 50 + (int64_t)rng_below(&world->faults, 1500);
    disk_crash(&m->disk, &world->faults);
}

/* Tells another node that a node no longer accepts connections. */
struct alarm {
    struct event event;
    int about;
};

static void alarm_rings(struct event *e, bool canceled)
{
    struct alarm *a = CONTAINER_OF(e, struct alarm, event);
    char address[16];
    snprintf(address, sizeof(address), "n%d:1", a->about);
    if (!canceled)
        quorum_leader_gone(running->q, address);
    free(a);
}

static void alarm_send(int about)
{
    for (int i = 0; i < world->plan.members; i++) {
        if (i == about || rng_below(&world->faults, 4) == 0)
            continue;
        struct alarm *a = mem_zalloc(sizeof(*a));
        *a = (struct alarm){.event = {.run = alarm_rings}, .about = about};
        event_post(&a->event, i, 1 + (int64_t)rng_below(&world->faults, 30));
    }
}

void member_crash(struct member *m, bool wipe)
{
    trace("node %d dies%s: state=%d term=%llu applied=%lld", m->id, wipe ? ", disk lost" : "",
          m->q->raft.state, m->q->raft.current_term, (long long)m->q->applied_index);
    m->dying = true;
    disk_crash(&m->disk, &world->faults);
    running = m;
    if (!m->stop_asked)
        quorum_ask_stop(m->q, true);
    inbox_drain(&m->q->inbox);
    m->q->close_wanted = true; /* abandons a clean stop that was under way */
    while (!m->q->closing) {
        events_cancel(m, OWED_WORK); /* a snapshot that is being encoded */
        quorum_turn(m->q);
    }
    member_ended(m);
    world->seen.crashes++;
    alarm_send(m->id);
    if (!wipe)
        return;
    world->seen.wipes++;
    disk_deinit(&m->disk);
    disk_init(&m->disk);
    m->wiped_ms = world->now_ms;
    if (rng_below(&world->faults, 2) == 0)
        m->marker = (struct quorum_marker){.node_id = -1};
}

/* --- Faults --- */

/* Every step is 10 ms. */
static bool strikes(int every_ms)
{
    return every_ms > 0 && rng_below(&world->faults, (uint64_t)every_ms / 10 + 1) == 0;
}

static struct member *any_member(void)
{
    return &world->members[rng_below(&world->faults, (uint64_t)world->plan.members)];
}

/* Picks the leader half of the time, because it has more to lose. */
static struct member *victim(void)
{
    if (rng_below(&world->faults, 2) == 0) {
        FOR_EACH (m, world->members, world->plan.members)
            if (m->up && raft_state(&m->q->raft) == RAFT_LEADER)
                return m;
    }
    return any_member();
}

bool may_lose_log(const struct member *m)
{
    FOR_EACH (other, world->members, VOTERS) {
        if (other->lost_life > 0 && other->up && other->life > other->lost_life &&
            other->q->formed && raft_role(&other->q->raft) == RAFT_VOTER)
            other->lost_life = 0; /* it is a voter again */
        if (other->lost_life > 0 || (other->up && !other->q->formed))
            return false;
    }
    return m->q->formed;
}

/* Only a node that is not one of the first voters loses its disk, and only while all nodes are in
 * the quorum and none lost its disk recently. */
static bool may_wipe(const struct member *m)
{
    if (!m->up || m->id < VOTERS)
        return false;
    FOR_EACH (other, world->members, world->plan.members) {
        if (!other->up || other->q->status.voters_count != VOTERS || !other->q->formed ||
            world->now_ms - other->wiped_ms < 3000 || raft_role(&other->q->raft) < 0)
            return false;
        if (other->id < VOTERS && raft_role(&other->q->raft) != RAFT_VOTER)
            return false;
    }
    return true;
}

static void cut_links(void)
{
    int a = any_member()->id, b = any_member()->id;
    int64_t until = world->now_ms + 100 + (int64_t)rng_below(&world->faults, 3000);
    uint64_t kind = rng_below(&world->faults, 4);
    trace("links of %d and %d cut, kind %d", a, b, (int)kind);
    for (int i = 0; i < world->plan.members; i++) {
        if (kind == 0 && i != b)
            continue;
        if (kind != 2)
            world->cut_until[a][i] = until;
        if (kind != 3)
            world->cut_until[i][a] = until;
    }
}

static void pause_one(struct member *m)
{
    if (!m->up || m->paused)
        return;
    m->paused = true;
    m->resume_ms = world->now_ms + 20 + (int64_t)rng_below(&world->faults, 2500);
    world->seen.pauses++;
    trace("node %d stands still until %lld", m->id, (long long)m->resume_ms);
}

void faults_step(void)
{
    const struct quorum_plan *p = &world->plan;
    struct member *m = victim();
    if (strikes(p->crash_ms) && m->up)
        member_crash(m, false);
    m = victim();
    if (strikes(p->inside_ms) && m->up && m->fuse == 0)
        m->fuse = 1 + (int)rng_below(&world->faults, 60);
    bool power = strikes(p->power_ms);
    world->seen.power_losses += power;
    if (power)
        for (int i = 0; i < p->members; i++)
            if (world->members[i].up)
                member_crash(&world->members[i], false);
    if (strikes(p->pause_ms))
        pause_one(victim());
    m = victim();
    if (strikes(p->stop_ms) && m->up && !m->stop_asked) {
        world->seen.clean_stops++;
        m->stop_asked = true;
        quorum_ask_stop(m->q, false);
    }
    m = any_member();
    if (strikes(p->wipe_ms) && may_wipe(m))
        member_crash(m, true);
    if (strikes(p->cut_ms))
        cut_links();
    if (strikes(p->alarm_ms))
        alarm_send(any_member()->id);
}

void faults_heal(void)
{
    world->healing = true;
    memset(world->cut_until, 0, sizeof(world->cut_until));
    FOR_EACH (m, world->members, world->plan.members) {
        m->fuse = 0;
        m->start_ms = MIN(m->start_ms, world->now_ms + 100);
    }
}
