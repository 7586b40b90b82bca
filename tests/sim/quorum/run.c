/* Runs one seed: its plan and its steps. */
#include <ftw.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/sim/cli.h"
#include "tests/sim/quorum/world.h"

constexpr int WELL_MS = 1000; /* the load ends once the cluster was healthy for this long */
constexpr int REST_MS =
    15000; /* time for all nodes to catch up, even if a snapshot is sent again */

struct world *world;
struct member *running;

void fail(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    journal_fail(world->failure, world->now_ms, fmt, args);
    va_end(args);
}

void trace(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    journal_line(world->now_ms, fmt, args);
    va_end(args);
}

static int between(struct rng *r, int low, int high)
{
    return low + (int)rng_below(r, (uint64_t)(high - low + 1));
}

static bool percent(struct rng *r, int chance)
{
    return (int)rng_below(r, 100) < chance;
}

static int sometimes(struct rng *r, int chance, int low, int high)
{
    int value = between(r, low, high);
    return percent(r, chance) ? value : 0;
}

static void plan_draw(struct quorum_plan *p, uint64_t seed)
{
    struct rng r;
    rng_init(&r, seed * 7907 + 23);
    *p = (struct quorum_plan){.members = percent(&r, 60) ? 3 : between(&r, 4, MEMBERS_MAX),
                              .snapshot_threshold = between(&r, 8, 120),
                              .loss_percent = sometimes(&r, 50, 1, 10),
                              .late_percent = sometimes(&r, 60, 1, 10),
                              .late_ms = between(&r, 50, 1500),
                              .twice_percent = sometimes(&r, 40, 1, 10),
                              .reorder = percent(&r, 50),
                              .sync_ms = percent(&r, 70) ? 4 : between(&r, 10, 150),
                              .drift = sometimes(&r, 40, 5, 100),
                              .crash_ms = sometimes(&r, 70, 200, 2500),
                              .inside_ms = sometimes(&r, 60, 200, 2500),
                              .power_ms = sometimes(&r, 35, 1500, 6000),
                              .pause_ms = sometimes(&r, 60, 300, 2500),
                              .stop_ms = sometimes(&r, 40, 500, 3000),
                              .cut_ms = sometimes(&r, 65, 200, 2500),
                              .wipe_ms = sometimes(&r, 35, 200, 1500),
                              .alarm_ms = sometimes(&r, 40, 300, 2500),
                              .fresh_percent = sometimes(&r, 35, 20, 90),
                              .figure_8 = percent(&r, 30)};
    p->snapshot_trailing = between(&r, 1, p->snapshot_threshold);
    p->uncut_percent = percent(&r, 40) ? between(&r, 5, 100) : 0;
}

static void print_plan(uint64_t seed)
{
    struct quorum_plan p;
    plan_draw(&p, seed);
    printf("plan: members=%d snapshot=%d/%d loss=%d%% late=%d%% late_ms=%d twice=%d%% reorder=%d "
           "sync_ms=%d drift=%d crash=%d inside=%d power=%d pause=%d stop=%d cut=%d wipe=%d "
           "alarm=%d fresh=%d%% figure_8=%d uncut=%d%%\n",
           p.members, p.snapshot_threshold, p.snapshot_trailing, p.loss_percent, p.late_percent,
           p.late_ms, p.twice_percent, p.reorder, p.sync_ms, p.drift, p.crash_ms, p.inside_ms,
           p.power_ms, p.pause_ms, p.stop_ms, p.cut_ms, p.wipe_ms, p.alarm_ms, p.fresh_percent,
           p.figure_8, p.uncut_percent);
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    return remove(path);
}

static void world_init(uint64_t seed)
{
    world = mem_zalloc(sizeof(*world));
    world->seed = seed;
    plan_draw(&world->plan, seed);
    world->voters = VOTERS;
    world->change.leader = -1;
    rng_init(&world->net, seed * 5 + 1);
    rng_init(&world->faults, seed * 5 + 2);
    rng_init(&world->load, seed * 5 + 3);
    rng_init(&world->disk, seed * 5 + 4);
    rng_init(&world->cuts, seed * 5 + 5);
    snprintf(world->folder, sizeof(world->folder), "%s/sim_quorum.XXXXXX",
             access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
    CHECK(mkdtemp(world->folder) != nullptr);
    FOR_EACH (m, world->members, world->plan.members) {
        m->id = (int)(m - world->members);
        m->marker.node_id = -1;
        m->wiped_ms = -10000;
        disk_init(&m->disk);
        m->start_ms = (int64_t)rng_below(&world->faults, 300);
    }
}

static void world_free(void)
{
    world->healing = true;
    FOR_EACH (m, world->members, world->plan.members) {
        if (m->up)
            member_crash(m, false);
        disk_deinit(&m->disk);
    }
    events_free();
    nftw(world->folder, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    vec_deinit(&world->log);
    vec_deinit(&world->leader_of_term);
    vec_deinit(&world->batches);
    vec_deinit(&world->ids);
    free(world);
}

void pass(int64_t until_ms)
{
    while (world->failure[0] == '\0' && world->heap.count > 0 &&
           world->heap.items[0]->at_ms <= until_ms)
        events_step();
    world->now_ms = until_ms;
    FOR_EACH (m, world->members, world->plan.members) {
        if (m->up && m->paused && m->resume_ms <= world->now_ms)
            m->paused = false;
        if (!m->up && m->start_ms <= world->now_ms && !figure_8_holds(m) &&
            world->failure[0] == '\0')
            member_start(m);
    }
}

static void trace_members(void)
{
    FOR_EACH (m, world->members, world->plan.members) {
        if (!m->up)
            continue;
        struct raft *r = &m->q->raft;
        trace("node %d: state=%d role=%d term=%llu voters=%d/%d ready=%d commit=%llu stored=%llu "
              "applied=%lld change=%d",
              m->id, r->state, raft_role(r), r->current_term, m->q->status.voters_count,
              (int)r->configuration.n, m->q->ready, r->commit_index, r->last_stored,
              (long long)m->q->applied_index, r->configuration_uncommitted_index != 0);
    }
}

bool come_to_rest(int64_t end_ms)
{
    int64_t since_ms = world->now_ms;
    while (world->failure[0] == '\0' && world->now_ms < end_ms) {
        pass(world->now_ms + STEP_MS);
        load_step();
        if (!is_well())
            since_ms = world->now_ms;
        else if (world->now_ms - since_ms >= WELL_MS)
            break;
    }
    if (world->now_ms >= end_ms) {
        trace_members();
        fail("the quorum is not well again: %s", world->ill);
    }
    int64_t until_ms = world->now_ms + REST_MS;
    while (world->now_ms < until_ms && !have_caught_up())
        pass(world->now_ms + STEP_MS);
    return world->failure[0] == '\0';
}

static bool run(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    world_init(seed);
    while (world->failure[0] == '\0' && world->now_ms < FAULTS_UNTIL_MS) {
        pass(world->now_ms + STEP_MS);
        load_step();
        if (world->now_ms > 1000)
            faults_step();
    }
    faults_heal();
    if (come_to_rest(END_MS)) {
        check_end();
        changes_run();
    }
    world->seen.simulated_ms = world->now_ms;
    const int64_t *seen = (const int64_t *)&world->seen;
    for (size_t i = 0; i < sizeof(world->seen) / sizeof(int64_t); i++)
        counters[i] += seen[i];
    memcpy(failure, world->failure, FAILURE_SIZE);
    world_free();
    return failure[0] == '\0';
}

static const char *const names[] = {
    "acked",        "unknown", "refused",     "repeated",  "leaders",   "crashes",  "inside",
    "power_losses", "pauses",  "clean_stops", "wipes",     "snapshots", "installs", "truncated",
    "uncut",        "shifted", "applied",     "forwarded", "figures_8", "changes",  "simulated_ms",
};

static_assert(sizeof(names) / sizeof(*names) == sizeof(struct quorum_counters) / sizeof(int64_t),
              "names");

int main(int argc, char **argv)
{
    thread_set_role(&QUORUM);
    return cli_main(&(struct simulation){names, ARRAY_COUNT(names), run, print_plan}, argc, argv);
}
