/* The simulation of replication; sim_txn is the same with transactions. See README.md. */
#include <stdlib.h>

#include "tests/sim/cli.h"
#include "tests/sim/sim.h"

static const char *const names[] = {
    "acked",          "duplicates",     "truncations",    "shrinks",
    "expansions",     "elections",      "crashes",        "inside",
    "power_losses",   "wipes",          "lost_bytes",     "refused_under_min",
    "refused_append", "fenced_fetches", "stale_fetches",  "refused_proposals",
    "eligible",       "clean_stops",    "committed",      "reads",
    "sync_failures",  "full_disks",     "controllers",    "deletes",
    "slow_nodes",     "moved",          "clock_jumps",    "old_disks",
    "offline",        "harmed",         "anew",           "put_back",
    "errors",         "by_logs",        "outsiders",      "journaled",
    "drains",         "simulated_ms",   "committed_txns", "aborted_txns",
    "timed_out_txns", "txn_offsets",    "wide_txns",      "copies",
    "renewed_ids",    "late_decisions",
};

static_assert(sizeof(names) / sizeof(*names) == sizeof(struct counters) / sizeof(int64_t), "names");

static bool run(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    struct sim *s = mem_zalloc(sizeof(*s));
    struct plan plan;
    plan_draw(&plan, seed, SIM_TXN);
    bool good = sim_run(s, seed, &plan);
    const int64_t *seen = (const int64_t *)&s->seen;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        counters[i] += seen[i];
    memcpy(failure, s->failure, FAILURE_SIZE);
    free(s);
    return good;
}

static void print_plan(uint64_t seed)
{
    struct plan plan;
    plan_draw(&plan, seed, SIM_TXN);
    plan_print(&plan);
}

int main(int argc, char **argv)
{
    int names_count = ARRAY_COUNT(names) - (SIM_TXN ? 0 : 8);
    return cli_main(&(struct simulation){names, names_count, run, print_plan}, argc, argv);
}
