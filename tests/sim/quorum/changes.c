/*
 * The leader dies at a random step of a change of voters. The wanted number of voters is changed,
 * one of the resulting configuration changes reaches only some nodes, and the leader dies. If a
 * majority of the voters is left, they must elect a new leader in the usual time.
 *
 * There are no other faults here, so every delay is caused by the quorum itself.
 */
#include <limits.h>
#include <stdlib.h>

#include "coord/metadata/voters.h"
#include "tests/sim/quorum/world.h"

constexpr int ROUNDS = 2;
constexpr int CHANGING_MS = 8000; /* for all changes of a round */
constexpr int ELECTION_MS = 3000; /* twelve election timeouts: votes may be split */
constexpr int RESTED_MS = 60000;

static void room_set(bool is_short)
{
    FOR_EACH (m, world->members, world->plan.members)
        if (m->up)
            m->q->io.capacity = is_short ? 1 : USHRT_MAX;
}

/* In some seeds, all disks are nearly full once the new number of voters is stored. */
static void room_follow(const struct member *leader)
{
    struct image *img = leader->up ? quorum_image(leader->q) : nullptr;
    room_set(world->seed % 3 == 0 && voters_wanted(img) == world->voters);
    image_unref(img);
}

/* The first message with the chosen change decides when the leader dies, and which nodes receive
 * the change until then. */
bool change_is_told(const struct member *m, int to, const struct raft_append_entries *a)
{
    struct voter_change *c = &world->change;
    const struct raft *raft = &m->q->raft;
    if (m->id != c->leader)
        return true;
    if (raft->configuration_uncommitted_index > c->seen) {
        c->seen = raft->configuration_uncommitted_index;
        if (c->skip-- == 0) {
            c->index = c->seen;
            c->kill_ms = world->now_ms + 1 + (int64_t)rng_below(&world->faults, 150);
            c->told = (unsigned)rng_below(&world->faults, 1u << MEMBERS_MAX);
            trace("change at %llu: only nodes %x are told, and node %d dies in %lld ms", c->index,
                  c->told, m->id, (long long)(c->kill_ms - world->now_ms));
        }
    }
    return c->index == 0 || a->prev_log_index + a->n_entries < c->index || (c->told >> to & 1) != 0;
}

/* --- Whether the remaining voters can elect a leader --- */

struct judged {
    bool committed; /* a majority has the entry */
    bool lives;     /* a majority runs */
    bool own;       /* the node `asked` is a voter in this configuration */
};

static bool has(struct member *m, raft_index index, raft_term term)
{
    const struct stored_entry *e = disk_entry_at(&m->disk, index);
    return m->disk.snapshot.index >= index || (e != nullptr && e->term == term);
}

static struct judged judge(const struct member *asked, const struct buffer *bytes, raft_index index,
                           raft_term term)
{
    struct raft_configuration conf;
    struct raft_buffer buf = {bytes->data, bytes->size};
    struct judged j = {0};
    int voters = 0, having = 0, living = 0;
    CHECK(raft_configuration_decode(&buf, &conf) == 0);
    FOR_EACH (s, conf.servers, (int)conf.n) {
        struct member *m = &world->members[raft_id_node(s->id)];
        if (s->role != RAFT_VOTER)
            continue;
        voters++;
        having += has(m, index, term);
        living += m->up && m->marker.raft_id == s->id;
        j.own = j.own || m == asked;
    }
    j.committed = having > voters / 2;
    j.lives = living > voters / 2;
    raft_configuration_close(&conf);
    return j;
}

/*
 * Whether a majority of the last committed configuration runs. If a running voter knows a later
 * configuration, Raft requires a majority of that one, too.
 */
static bool majority_lives(void)
{
    raft_index committed = 0;
    bool lives = false;
    FOR_EACH (m, world->members, world->plan.members) {
        const struct stored_snapshot *s = &m->disk.snapshot;
        if (s->index > 0 && s->conf_index > committed) {
            committed = s->conf_index;
            lives = judge(m, &s->conf, committed, 0).lives;
        }
        for (raft_index i = MAX(committed + 1, m->disk.start_index); disk_entry_at(&m->disk, i);
             i++) {
            const struct stored_entry *e = disk_entry_at(&m->disk, i);
            struct judged j = {0};
            if (e->type == RAFT_CHANGE)
                j = judge(m, &e->data, i, e->term);
            committed = j.committed ? i : committed;
            lives = j.committed ? j.lives : lives;
        }
    }
    FOR_EACH (m, world->members, world->plan.members) {
        for (raft_index i = MAX(committed + 1, m->disk.start_index); disk_entry_at(&m->disk, i);
             i++) {
            const struct stored_entry *e = disk_entry_at(&m->disk, i);
            struct judged j = {.lives = true};
            if (e->type == RAFT_CHANGE && m->up)
                j = judge(m, &e->data, i, e->term);
            lives = lives && (j.lives || !j.own);
        }
    }
    return lives;
}

/* --- A round --- */

static struct member *leader_find(void)
{
    FOR_EACH (m, world->members, world->plan.members)
        if (m->up && m->q->ready)
            return m;
    return nullptr;
}

static void leader_dies(struct member *m)
{
    int64_t until_ms = world->now_ms + ELECTION_MS;
    member_crash(m, false);
    m->start_ms = INT64_MAX;
    while (leader_find() == nullptr && world->now_ms < until_ms)
        pass(world->now_ms + STEP_MS);
    if (leader_find() != nullptr)
        world->seen.changes++;
    else if (majority_lives())
        fail("no leader after %d ms, though a majority of the voters runs", ELECTION_MS);
    else
        trace("a majority of the voters is needed");
    m->start_ms = world->now_ms;
}

static bool round_run(void)
{
    struct voter_change *c = &world->change;
    struct member *leader = leader_find();
    int members = world->plan.members;
    int64_t until_ms = world->now_ms + CHANGING_MS;
    int former = world->voters;
    world->voters = 1 + (former + (int)rng_below(&world->faults, (uint64_t)members - 1)) % members;
    *c = (struct voter_change){
        .leader = leader->id,
        .skip = (int)rng_below(&world->faults, (uint64_t)abs(world->voters - former)),
        .seen = MAX(leader->q->raft.configuration_committed_index,
                    leader->q->raft.configuration_uncommitted_index)};
    trace("%d voters are wanted", world->voters);
    load_want_voters(leader, world->voters);
    while (world->now_ms < until_ms && (c->kill_ms == 0 || world->now_ms < c->kill_ms)) {
        pass(world->now_ms + STEP_MS);
        load_step();
        room_follow(leader);
    }
    if (c->kill_ms != 0 && leader->up)
        leader_dies(leader);
    else if (leader == leader_find() && leader->q->status.voters_count != world->voters)
        fail("there are not %d voters after %d ms", world->voters, CHANGING_MS);
    c->leader = -1;
    room_set(false);
    return come_to_rest(world->now_ms + RESTED_MS);
}

void changes_run(void)
{
    for (int i = 0; i < ROUNDS; i++) {
        if (world->failure[0] != '\0' || !round_run())
            return;
        check_end();
    }
}
