/*
 * The nodes' wall clocks, and their faults.
 *
 * A clock is wrong by hours, days or years, after a jump or from a start on. Two wrong clocks never
 * agree, because a wrong majority may delete. There is one exception: once in a run, all clocks may
 * jump together, as with a bad time server. Running nodes ignore that for an hour.
 */
#include <stdlib.h>

#include "tests/sim/node.h"

constexpr int64_t HOUR_MS = INT64_C(3600) * 1000;
constexpr int64_t YEARS_MS = 10 * 365 * 24 * HOUR_MS;

int64_t node_wall_ms(const struct sim *s, int n)
{
    return WALL_MS + s->now_ms + s->nodes[n].wall_ahead_ms;
}

int64_t node_stamp_ms(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    int64_t stamp_ms = node_clock_stamp_ms(&node->clock, s->now_ms, node_wall_ms(s, n));
    if (!node->heard_true_time && stamp_ms > WALL_MS + s->now_ms + YEARS_MS / 2)
        s->stamps_may_be_late = true;
    return stamp_ms;
}

struct age node_age(struct sim *s, int n)
{
    return node_clock_age(&s->nodes[n].clock, s->now_ms, node_wall_ms(s, n));
}

/* The first broker of a new cluster is a majority by itself. */
static bool may_be_wrong(const struct sim *s)
{
    return s->plan.every_ms[FAULT_CLOCK] > 0 && s->img != nullptr &&
           s->img->brokers_count == s->plan.nodes;
}

static void clock_set(struct sim *s, int n, int64_t ahead_ms)
{
    s->nodes[n].wall_ahead_ms = ahead_ms;
    trace(s, "node %d: the wall clock is %lld ms ahead", n, (long long)ahead_ms);
}

static void clock_set_alone(struct sim *s, int n, int64_t ahead_ms)
{
    clock_set(s, n, ahead_ms == 0 ? 0 : ahead_ms + (n + 1) * 10 * CLOCK_FAR_MS);
}

/* It never starts years behind. Without a majority, it would store times that are long past. */
void clock_start(struct sim *s, int n)
{
    static const int64_t errors_ms[] = {0, 0, 0, 3 * HOUR_MS, -30 * HOUR_MS, YEARS_MS};
    struct node *node = &s->nodes[n];
    node->wall_ahead_ms = 0;
    node->clock = (struct node_clock){0};
    node->heard_true_time = false;
    if (may_be_wrong(s))
        clock_set_alone(s, n, errors_ms[rng_below(&s->txn, ARRAY_COUNT(errors_ms))]);
    (void)node_stamp_ms(s, n);
}

static bool all_heard_true_time(const struct sim *s)
{
    FOR_EACH (node, s->nodes, s->plan.nodes)
        if (!node->heard_true_time)
            return false;
    return true;
}

void clock_jump(struct sim *s, int n)
{
    static const int64_t errors_ms[] = {0, 0, 3 * HOUR_MS, 30 * HOUR_MS, YEARS_MS};
    int64_t ms = errors_ms[rng_below(&s->faults, ARRAY_COUNT(errors_ms))];
    if (!may_be_wrong(s))
        return;
    s->seen.clock_jumps++;
    if (ms == YEARS_MS && !s->all_clocks_jumped && all_heard_true_time(s)) {
        s->all_clocks_jumped = true;
        for (int i = 0; i < s->plan.nodes; i++)
            clock_set(s, i, ms);
    } else {
        clock_set_alone(s, n, rng_below(&s->faults, 2) == 0 ? ms : -ms);
    }
}

struct clock_vote clock_hello(struct sim *s, const struct message *hello)
{
    clocks_hear(&s->clocks, hello->from, hello->time.wall_ms, s->now_ms);
    return clocks_vote(&s->clocks, s->img, s->now_ms);
}

void clock_welcome(struct sim *s, int n, struct clock_vote vote)
{
    struct node *node = &s->nodes[n];
    if (node->clock.best != CLOCK_COMPARED && vote.clocks > 1)
        node->heard_true_time = llabs(vote.wall_ms - WALL_MS - s->now_ms) <= CLOCK_FAR_MS;
    node_clock_hear(&node->clock, vote, s->now_ms, node_wall_ms(s, n));
}
