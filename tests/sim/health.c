/*
 * The simulation with half-broken nodes, whose hellos report what they measure. An even seed has
 * one harm and no other fault, and writes must go on within GAP_MS_MAX. A leader that answers
 * must then lose nothing (handover.c). An odd seed has the harm among all other faults.
 */
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/cli.h"
#include "tests/sim/sim.h"

constexpr int HARM_FROM_MS = 3000;
constexpr int HARM_UNTIL_MS = 13000;
constexpr int GAP_MS_MAX = 5000;
constexpr int SLOW_SYNC_MS = 400;

enum sickness {
    HANGS,
    SLOW,
    FULL,
    CUT_IN,
    CUT_OUT,
    CUT_ONE,
    NO_METADATA,
    LOSSY,
    FLAPS,
    ALL_SLOW,
    SICKNESSES
};

static const char *const names[SICKNESSES] = {"hangs",   "slow",    "full",        "cut_in",
                                              "cut_out", "cut_one", "no_metadata", "lossy",
                                              "flaps",   "all_slow"};

struct world {
    struct sim sim;
    enum sickness sickness;
    int victim;
    bool alone;                              /* there is no other fault */
    int64_t worked_ms[NODES_MAX][NODES_MAX]; /* when a link last worked; to itself: the disk */
    int64_t sync_ms[NODES_MAX];
};

static struct world *world_of(struct sim *s)
{
    return CONTAINER_OF(s, struct world, sim);
}

static bool is_harmed(const struct sim *s)
{
    return s->now_ms >= HARM_FROM_MS && s->now_ms < HARM_UNTIL_MS;
}

static bool is_stalled(const struct sim *s, int from, int to)
{
    return s->stalled_until[from + 2][to + 2] > s->now_ms;
}

/* Flushes are messages of a node to itself. They end in the step between two stalls. */
static void stall_again(struct sim *s, int from, int to, int64_t ms)
{
    int64_t *until_ms = &s->stalled_until[from + 2][to + 2];
    if (*until_ms < s->now_ms)
        *until_ms = MIN(s->now_ms + ms, (int64_t)HARM_UNTIL_MS);
}

static void links_harm(struct world *w, int peer)
{
    struct sim *s = &w->sim;
    int n = w->victim;
    if (w->sickness == CUT_IN || (w->sickness == CUT_ONE && peer == (n + 1) % REPLICAS))
        s->cut_until[peer + 2][n + 2] = HARM_UNTIL_MS;
    if (w->sickness == CUT_OUT)
        s->cut_until[n + 2][peer + 2] = HARM_UNTIL_MS;
    if (w->sickness == LOSSY)
        stall_again(s, n, peer, 200); /* TCP sends again */
}

static void harm(struct world *w)
{
    struct sim *s = &w->sim;
    int n = w->victim;
    for (int each = 0; each < s->plan.nodes; each++) {
        if (each != n)
            links_harm(w, each);
        if (w->sickness == ALL_SLOW || (w->sickness == SLOW && each == n))
            stall_again(s, each, each, SLOW_SYNC_MS);
    }
    if (w->sickness == HANGS)
        stall_again(s, n, n, HARM_UNTIL_MS);
    if (w->sickness == FLAPS && (s->now_ms - HARM_FROM_MS) % 4000 == 0)
        stall_again(s, n, n, 3000);
    if (w->sickness == NO_METADATA)
        s->nodes[n].entry_at_ms = MAX(s->nodes[n].entry_at_ms, (int64_t)HARM_UNTIL_MS);
    if (w->sickness == FULL && w->alone) { /* plan.c knows which seeds may have full disks */
        s->nodes[n].full = true;
        s->nodes[n].full_until_ms = HARM_UNTIL_MS;
        disk_set_full(s->nodes[n].disk, true);
    }
}

static void watch(struct world *w)
{
    struct sim *s = &w->sim;
    for (int a = 0; a < s->plan.nodes; a++) {
        if (!is_stalled(s, a, a))
            w->sync_ms[a] = s->now_ms - w->worked_ms[a][a];
        for (int b = 0; b < s->plan.nodes; b++)
            if (!is_stalled(s, a, b) && !is_stalled(s, b, a) && !link_cut(s, a, b) &&
                !link_cut(s, b, a))
                w->worked_ms[a][b] = s->now_ms;
    }
}

static void measure(struct sim *s, int n, struct message *m)
{
    const struct world *w = world_of(s);
    const struct node *node = &s->nodes[n];
    int64_t still_ms = s->healing ? 0 : s->now_ms - w->worked_ms[n][n];
    m->folder =
        (struct health_folder){SLICE("/data"), still_ms,   s->healing ? 1000 : w->sync_ms[n] * 1000,
                               still_ms,       node->full, false};
    m->hello.health =
        (struct health_report){.folders = &m->folder,
                               .folders_count = 1,
                               .links = m->links,
                               .log_index = node->applied_index,
                               .roles_index = node->wired != nullptr ? node->wired->index : -1,
                               .committed_index = s->index,
                               .recall = node->recall};
    for (int peer = 0; peer < s->plan.nodes && !s->healing; peer++) {
        bool lossy = w->sickness == LOSSY && is_harmed(s) && (n == w->victim || peer == w->victim);
        if (peer != n)
            m->links[m->hello.health.links_count++] = (struct health_link){
                peer, s->now_ms - w->worked_ms[n][peer], lossy ? HEALTH_PINGS / 5 : 0};
    }
}

static void check_alone(struct world *w)
{
    struct sim *s = &w->sim;
    int demoted = 0;
    for (int n = 0; n < s->plan.nodes; n++) {
        demoted += broker_is_demoted(s->img, n);
        if (broker_is_demoted(s->img, n) && n != w->victim && w->sickness != CUT_ONE)
            fail(s, "the healthy node %d is demoted", n);
    }
    int wanted = w->sickness != ALL_SLOW;
    if (demoted > wanted || (demoted < wanted && s->now_ms > HARM_FROM_MS + GAP_MS_MAX))
        fail(s, "%d nodes are demoted", demoted);
    for (int i = 0; wanted > 0 && i < s->plan.partitions; i++)
        if (s->now_ms - s->promises[i].acked_ms > GAP_MS_MAX)
            fail(s, "partition %d has acknowledged nothing for %d ms", i, GAP_MS_MAX);
}

static void step(struct sim *s)
{
    struct world *w = world_of(s);
    if (is_harmed(s))
        harm(w);
    watch(w);
    if (is_harmed(s) && w->alone)
        check_alone(w);
}

static struct plan draw(struct world *w, uint64_t seed)
{
    struct plan plan;
    plan_draw(&plan, seed, false);
    w->alone = seed % 2 == 0;
    w->sickness = (enum sickness)(seed / 2 % SICKNESSES);
    w->victim = (int)(seed / 2 / SICKNESSES % REPLICAS);
    if (w->alone)
        plan = (struct plan){.nodes = plan.nodes,
                             .partitions = PARTITIONS_MAX,
                             .min_isr = plan.min_isr,
                             .window = plan.window,
                             .session_ms = 1500,
                             .lag_ms = 30000,
                             .flush_ms = 4,
                             .fetching = plan.fetching,
                             .one_harm = true};
    plan.step = step;
    plan.measure = measure;
    plan.more_ms = 8 * DEMOTION_WAIT_MS;
    return plan;
}

static bool run(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    struct world *w = mem_zalloc(sizeof(*w));
    struct plan plan = draw(w, seed);
    bool good = sim_run(&w->sim, seed, &plan);
    counters[w->sickness]++;
    memcpy(failure, w->sim.failure, FAILURE_SIZE);
    free(w);
    return good;
}

static void print_plan(uint64_t seed)
{
    struct world *w = mem_zalloc(sizeof(*w));
    struct plan plan = draw(w, seed);
    printf("harm: %s, node %d\n", names[w->sickness], w->victim);
    plan_print(&plan);
    free(w);
}

int main(int argc, char **argv)
{
    return cli_main(&(struct simulation){names, SICKNESSES, run, print_plan}, argc, argv);
}
