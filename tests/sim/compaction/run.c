/* The plan, a controller that decides at once, faults, and the main loop. */
#include <stdio.h>

#include "proto/base/ids.h"
#include "tests/sim/compaction/world.h"

#define STEP_MS         20
#define FAULTS_UNTIL_MS 30000
#define END_MS          60000

static const char *const names[COUNTERS] = {"writes", "elections", "crashes", "inside",
                                            "wipes",  "old_disks", "moves",   "purges",
                                            "held",   "anew",      "checks",  "simulated_ms"};

void fail(struct world *w, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    journal_fail(w->failure, w->now_ms, fmt, args);
    va_end(args);
}

void trace(const struct world *w, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    journal_line(w->now_ms, fmt, args);
    va_end(args);
}

static int draw(struct world *w, int below)
{
    return (int)rng_below(&w->rng, (uint64_t)below);
}

static void plan_draw(struct world *w, uint64_t seed)
{
    rng_init(&w->rng, seed);
    w->fault_ms = 400 << draw(w, 3);
    w->away_ms = 1000 << draw(w, 4);
    w->wait_ms = 2000 * draw(w, 3);
    w->heeds_isr = draw(w, 2) == 0;
}

static void print_plan(uint64_t seed)
{
    struct world w = {0};
    plan_draw(&w, seed);
    printf("plan: fault_ms=%d away_ms=%d wait_ms=%d heeds_isr=%d\n", w.fault_ms, w.away_ms,
           w.wait_ms, w.heeds_isr);
}

/* --- The controller --- */

bool in_isr(const struct world *w, int n)
{
    return ids_contain(w->state.isr, w->state.isr_count, n);
}

static bool hosts(const struct world *w, int n)
{
    return ids_contain(w->state.replicas, w->state.replicas_count, n);
}

static void publish(struct world *w)
{
    w->state.partition_epoch++;
    w->state.absent = 0;
    for (int i = 0; i < w->state.replicas_count; i++)
        w->state.absent |= (uint32_t)(w->nodes[w->state.replicas[i]].partition == NULL) << i;
    for (int n = 0; n < NODES; n++) {
        struct partition_effects fx = {0};
        struct partition *p = w->nodes[n].partition;
        if (p != NULL && partition_apply(p, &w->state, w->now_ms, &fx) != ERR_NONE &&
            !disk_stopped(w->nodes[n].disk))
            fail(w, "node %d cannot take its role", n);
    }
    leader_react(w, &(struct partition_effects){0});
}

void leader_react(struct world *w, const struct partition_effects *fx)
{
    if (w->state.leader >= 0)
        w->committed =
            MAX(w->committed, partition_high_watermark(w->nodes[w->state.leader].partition));
    if (!fx->propose)
        return;
    memcpy(w->state.isr, fx->proposal.isr, sizeof(w->state.isr));
    w->state.isr_count = fx->proposal.isr_count;
    trace(w, "node %d joins the ISR", w->state.isr[w->state.isr_count - 1]);
    publish(w);
    check_replica(w, w->state.isr[w->state.isr_count - 1]);
}

static void elect(struct world *w, int n)
{
    w->state.leader = n;
    w->state.leader_epoch++;
    if (n >= 0) {
        w->last_leader = n;
        w->entries.count = (size_t)log_end_offset(partition_log(w->nodes[n].partition));
        w->counters[ELECTIONS]++;
    }
    trace(w, "node %d leads", n);
    publish(w);
}

/* Whether its log is a beginning of the leader's, so that w->entries stays right if it leads. */
static bool may_lead(const struct world *w, int n)
{
    return n != w->state.leader && in_isr(w, n) && w->nodes[n].partition != NULL &&
           w->nodes[n].fetched_epoch == w->state.leader_epoch;
}

static void isr_remove(struct world *w, int n)
{
    int kept = 0;
    for (int i = 0; i < w->state.isr_count; i++)
        if (w->state.isr[i] != n)
            w->state.isr[kept++] = w->state.isr[i];
    w->state.isr_count = kept;
}

/* --- Faults --- */

static void crash(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    int next = -1;
    trace(w, "node %d crashes", n);
    disk_stop_after(node->disk, 0);
    node_close(w, n);
    disk_crash(node->disk, &w->rng);
    node->back_ms = w->now_ms + draw(w, w->away_ms);
    w->counters[CRASHES]++;
    for (int other = 0; other < NODES; other++)
        next = may_lead(w, other) ? other : next;
    if (n != w->state.leader || next >= 0)
        isr_remove(w, n);
    if (n == w->state.leader)
        elect(w, next);
    else
        publish(w);
}

static void disk_replace(struct node *node, struct disk *disk)
{
    disk_free(node->disk);
    node->disk = disk;
    node->cleaned_offset = 0;
}

static void start(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    int harm = in_isr(w, n) ? -1 : draw(w, 5);
    if (harm == 0) {
        disk_replace(node, disk_new());
        w->counters[WIPES]++;
    } else if (harm == 1 && node->old_disk != NULL) {
        disk_replace(node, disk_copy(node->old_disk));
        w->counters[OLD_DISKS]++;
    } else if (node->old_disk == NULL) {
        node->old_disk = disk_copy(node->disk);
    }
    trace(w, "node %d starts%s", n, harm == 0 ? " empty" : harm == 1 ? " with an old disk" : "");
    node_open(w, n);
    if (w->state.leader < 0 && n == w->last_leader && node->partition != NULL)
        elect(w, n);
    else
        publish(w);
}

/* The replica of node n goes to the node that has none. That may still have its earlier folder. */
static void move(struct world *w, int n)
{
    int to = 0;
    while (hosts(w, to))
        to++;
    trace(w, "the replica of node %d moves to node %d", n, to);
    if (w->nodes[n].partition != NULL)
        crash(w, n);
    FOR_EACH (id, w->state.replicas, w->state.replicas_count)
        *id = *id == n ? to : *id;
    w->counters[MOVES]++;
    publish(w);
}

static void fault(struct world *w)
{
    int n = w->state.replicas[draw(w, w->state.replicas_count)], kind = draw(w, 8);
    bool up = w->nodes[n].partition != NULL;
    if (kind < 2 && up) {
        crash(w, n);
    } else if (kind == 2 && up) {
        disk_stop_after(w->nodes[n].disk, draw(w, 40));
        w->counters[INSIDE]++;
    } else if (kind == 3 && n != w->last_leader) {
        move(w, n);
    } else if (kind > 3 && w->state.leader >= 0 && may_lead(w, n)) {
        elect(w, n);
    }
}

/* --- The main loop --- */

static void crash_stopped(struct world *w)
{
    for (int n = 0; n < NODES; n++)
        if (w->nodes[n].partition != NULL && disk_stopped(w->nodes[n].disk))
            crash(w, n);
}

static void node_step(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    if (node->partition == NULL && w->now_ms >= node->back_ms)
        start(w, n);
    else if (node->partition != NULL && draw(w, 3) == 0)
        node_compact(w, n);
    else if (node->partition != NULL && draw(w, in_isr(w, n) || w->healing ? 1 : 2) == 0)
        node_fetch(w, n);
    crash_stopped(w);
    if (node->partition != NULL && !partition_invariant(node->partition))
        fail(w, "node %d has an offset above the end of its log", n);
    if (node->partition != NULL && in_isr(w, n) && draw(w, 40) == 0)
        check_replica(w, n);
}

static void step(struct world *w)
{
    w->now_ms += STEP_MS;
    w->healing = w->now_ms >= FAULTS_UNTIL_MS;
    if (!w->healing && draw(w, w->fault_ms) < STEP_MS)
        fault(w);
    crash_stopped(w);
    if (w->state.leader >= 0 && draw(w, 3) == 0)
        write_one(w);
    crash_stopped(w);
    for (int n = 0; n < NODES; n++)
        if (hosts(w, n))
            node_step(w, n);
}

static bool run(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    struct world w = {.counters = counters, .failure = failure};
    failure[0] = '\0';
    plan_draw(&w, seed);
    w.state = (struct partition_state){
        .leader = -1, .replicas = {0, 1, 2}, .replicas_count = 3, .isr_count = 1};
    FOR_EACH (node, w.nodes, NODES)
        node->disk = disk_new();
    while (w.now_ms < END_MS && failure[0] == '\0' && !(w.healing && w.state.isr_count == 3))
        step(&w);
    if (w.state.isr_count < 3)
        fail(&w, "a replica has not caught up");
    counters[SIMULATED_MS] += w.now_ms;
    for (int n = 0; n < NODES; n++) {
        if (w.nodes[n].partition != NULL && failure[0] == '\0')
            check_replica(&w, n);
        if (w.nodes[n].partition != NULL)
            node_close(&w, n);
        disk_free(w.nodes[n].disk);
        if (w.nodes[n].old_disk != NULL)
            disk_free(w.nodes[n].old_disk);
    }
    vec_deinit(&w.entries);
    return failure[0] == '\0';
}

int main(int argc, char **argv)
{
    return cli_main(&(struct simulation){names, COUNTERS, run, print_plan}, argc, argv);
}
