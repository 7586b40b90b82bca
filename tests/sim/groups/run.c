/* Runs one seed: its faults, its steps and the final check. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/cli.h"
#include "tests/sim/groups/world.h"

constexpr int WELL_MS = 1500;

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

bool strikes(struct world *w, int every_ms)
{
    return every_ms > 0 && rng_below(&w->rng, (uint64_t)every_ms) == 0;
}

/* --- The network --- */

static int chance(struct world *w, int percent)
{
    return !w->healing && (int)rng_below(&w->rng, 100) < percent;
}

void letter_send(struct world *w, struct letter *l)
{
    l->at_ms = w->now_ms + 1 + (int64_t)rng_below(&w->rng, 5);
    if (!l->answer)
        l->node_life = w->nodes[l->node].life;
    if (chance(w, w->plan.loss_percent)) {
        free(l);
        return;
    }
    if (chance(w, w->plan.late_percent))
        l->at_ms += (int64_t)rng_below(&w->rng, (uint64_t)w->plan.late_ms);
    vec_push(&w->letters, l);
}

static void deliver(struct world *w, struct letter *l)
{
    const struct node *node = &w->nodes[l->node];
    const struct member *m = &w->members[l->member];
    if (!l->answer && node->up && node->life == l->node_life) {
        node_take(w, l);
        return;
    }
    if (l->answer && m->up && m->life == l->life && w->now_ms >= m->still_until_ms)
        member_take(w, l);
    free(l);
}

static void deliver_due(struct world *w)
{
    for (size_t i = 0; i < w->letters.count;) {
        struct letter *l = w->letters.items[i];
        if (l->at_ms > w->now_ms) {
            i++;
            continue;
        }
        vec_remove(&w->letters, i);
        deliver(w, l);
    }
}

/* --- Nodes --- */

static void nodes_step(struct world *w)
{
    for (int n = 0; n < NODES; n++) {
        struct node *node = &w->nodes[n];
        if (node->up && !w->healing && strikes(w, w->plan.crash_ms)) {
            node_die(w, n);
            log_fence(w, n, true);
        } else if (!node->up && w->now_ms >= node->start_ms) {
            node->up = true;
            node->life++;
            node->applied = (int64_t)w->log.count - 1;
            log_fence(w, n, false);
        }
        /* The node is fenced by mistake, and carries on until it learns of that. */
        if (node->up && !w->healing && strikes(w, w->plan.fence_ms)) {
            log_fence(w, n, true);
            log_fence(w, n, false);
        }
        if (node->up)
            node_step(w, n);
    }
}

/* --- A seed --- */

static void plan_draw(struct group_plan *p, uint64_t seed)
{
    struct rng r;
    rng_init(&r, seed * 7901 + 5);
    *p = (struct group_plan){.loss_percent = (int)rng_below(&r, 12),
                             .late_percent = (int)rng_below(&r, 12),
                             .late_ms = 50 + (int)rng_below(&r, 1500),
                             .lag_ms = 2 + (int)rng_below(&r, 120),
                             .crash_ms = rng_below(&r, 3) ? 500 + (int)rng_below(&r, 4000) : 0,
                             .leave_ms = rng_below(&r, 4) ? 500 + (int)rng_below(&r, 6000) : 0,
                             .still_ms = rng_below(&r, 3) ? 500 + (int)rng_below(&r, 6000) : 0,
                             .fence_ms = rng_below(&r, 3) ? 500 + (int)rng_below(&r, 4000) : 0,
                             .classic = rng_below(&r, 2) == 0};
}

static void print_plan(uint64_t seed)
{
    struct group_plan p;
    plan_draw(&p, seed);
    printf("plan: loss=%d%% late=%d%% late_ms=%d lag=%d crash=%d leave=%d still=%d fence=%d "
           "classic=%d\n",
           p.loss_percent, p.late_percent, p.late_ms, p.lag_ms, p.crash_ms, p.leave_ms, p.still_ms,
           p.fence_ms, p.classic);
}

/* Every partition has exactly one reader. */
static bool is_well(const struct world *w)
{
    uint32_t all = 0;
    for (int i = 0; i < MEMBERS; i++) {
        const struct member *m = &w->members[i];
        if (!m->up || m->has != m->wanted || (all & m->has) != 0)
            return false;
        all |= m->has;
    }
    return all == (1U << PARTITIONS) - 1;
}

static void world_free(struct world *w)
{
    for (int n = 0; n < NODES; n++)
        if (w->nodes[n].up)
            node_die(w, n);
    FOR_EACH (l, w->letters.items, w->letters.count)
        free(*l);
    vec_deinit(&w->letters);
    log_end(w);
    free(w);
}

static bool run(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    struct world *w = mem_zalloc(sizeof(*w));
    int64_t well_since_ms = 0;
    plan_draw(&w->plan, seed);
    rng_init(&w->rng, seed * 3 + 1);
    log_begin(w);
    for (int n = 0; n < NODES; n++)
        w->nodes[n].slot_epoch = -1;
    for (w->now_ms = 1; w->now_ms < END_MS && w->failure[0] == '\0'; w->now_ms++) {
        w->healing = w->now_ms >= FAULTS_UNTIL_MS;
        nodes_step(w);
        log_step(w);
        for (int i = 0; i < MEMBERS; i++)
            member_step(w, i);
        deliver_due(w);
        if (!w->healing || !is_well(w))
            well_since_ms = w->now_ms;
        if (w->now_ms - well_since_ms > WELL_MS)
            break;
    }
    if (w->now_ms >= END_MS)
        fail(w, "the group does not come to rest");
    w->seen.simulated_ms = w->now_ms;
    const int64_t *seen = (const int64_t *)&w->seen;
    for (size_t i = 0; i < sizeof(w->seen) / sizeof(int64_t); i++)
        counters[i] += seen[i];
    memcpy(failure, w->failure, FAILURE_SIZE);
    world_free(w);
    return failure[0] == '\0';
}

static const char *const names[] = {
    "beats",   "taken",  "revoked", "commits",     "refused",      "moves",
    "crashes", "fenced", "stills",  "generations", "simulated_ms",
};

static_assert(sizeof(names) / sizeof(*names) == sizeof(struct group_counters) / sizeof(int64_t),
              "names");

int main(int argc, char **argv)
{
    return cli_main(&(struct simulation){names, ARRAY_COUNT(names), run, print_plan}, argc, argv);
}
