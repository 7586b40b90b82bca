/* The parameters of a seed. Every seed leaves some faults out and draws the rates of the others
 * (swarm testing), because a constant fault hides bugs that need a quiet moment. */
#include <stdio.h>

#include "proto/base/mutant.h"
#include "tests/sim/sim.h"

static const struct {
    const char *name;
    int often_ms, seldom_ms; /* range of plan.every_ms */
    int percent;             /* share of the seeds that have this fault */
} faults[FAULT_KINDS] = {
    [FAULT_CRASH] = {"crash", 300, 2500, 70},
    [FAULT_CRASH_INSIDE] = {"crash_inside", 300, 2500, 60},
    [FAULT_POWER] = {"power", 1500, 5000, 40},
    [FAULT_WIPE] = {"wipe", 400, 2500, 35},
    [FAULT_PAUSE] = {"pause", 400, 2500, 60},
    [FAULT_STOP] = {"stop", 500, 3000, 40},
    [FAULT_CUT] = {"cut", 200, 2000, 65},
    [FAULT_STALL] = {"stall", 200, 2000, 60},
    [FAULT_FULL] = {"full", 800, 4000, 25},
    [FAULT_SYNC] = {"sync", 600, 4000, 35},
    [FAULT_ERROR] = {"error", 300, 3000, 30},
    [FAULT_HARM] = {"harm", 1, 2, 50},
    [FAULT_CONTROLLER] = {"controller", 600, 3000, 50},
    [FAULT_SLOW] = {"slow", 400, 3000, 40},
    [FAULT_MOVE] = {"move", 300, 3000, 60},
    [FAULT_ELECT] = {"elect", 120, 1500, 70},
    [FAULT_MIN_ISR] = {"min_isr", 500, 3000, 25},
    [FAULT_DELETE] = {"delete", 500, 3000, 30},
    [FAULT_CLOCK] = {"clock", 300, 3000, 40},
};

static int between(struct rng *r, int low, int high)
{
    return low + (int)rng_below(r, (uint64_t)(high - low + 1));
}

static bool percent(struct rng *r, int chance)
{
    return (int)rng_below(r, 100) < chance;
}

/* Where replicas can lose data, the guarantee covers only min.insync.replicas - 1 such losses
 * until those replicas are in sync again. With write.caching, a crash is one. Such seeds
 * have no full or failing disks either: a full disk ends a process that has to truncate, even while
 * another node is down. */
static void settle(struct plan *p)
{
    bool lossy = p->write_caching || p->every_ms[FAULT_WIPE] > 0;
    if (!lossy)
        return;
    p->min_isr = 2;
    if (p->write_caching)
        p->every_ms[FAULT_POWER] = 0;
    p->every_ms[FAULT_MIN_ISR] = p->every_ms[FAULT_SYNC] = p->every_ms[FAULT_ERROR] =
        p->every_ms[FAULT_FULL] = 0;
}

/* These regression seeds (CMakeLists.txt) show their faults with single fetches. */
static const uint64_t SINGLY[] = {1797499950043, 1797502297097, 1797502237121, 1797509775501,
                                  1797510919494, 1798140619502, 1798141313179};

/* Streams show these mutants too seldom for a search in CI. */
static const int SINGLY_MUTANTS[] = {2, 3, 4, 5, 6, 8, 17, 19, 36, 38, 48, 56, 60};

/* The other programs count through their cases with the seed. None has a multiple of 11. */
void plan_draw_fetching(struct plan *p, uint64_t seed)
{
    p->fetching = seed % 11 == 0 ? FETCH_SINGLY : seed % 11 == 1 ? FETCH_SESSIONS : FETCH_STREAMS;
    FOR_EACH (pinned, SINGLY, ARRAY_COUNT(SINGLY))
        if (seed == *pinned)
            p->fetching = FETCH_SINGLY;
    FOR_EACH (mutant, SINGLY_MUTANTS, ARRAY_COUNT(SINGLY_MUTANTS))
        if (MUTANT(*mutant))
            p->fetching = FETCH_SINGLY;
    p->late_repeats = seed % 1000 >= 500;
}

void plan_draw(struct plan *p, uint64_t seed, bool txns)
{
    struct rng r;
    rng_init(&r, seed * 7919 + 17);
    *p = (struct plan){.nodes = percent(&r, 65) ? 3 : 4,
                       .min_isr = percent(&r, 70) ? 2 : 1,
                       .window = between(&r, 1, WINDOW_MAX),
                       .write_caching = percent(&r, 15),
                       .session_ms = between(&r, 300, 1800),
                       .lag_ms = between(&r, 150, 900),
                       .flush_ms = percent(&r, 70) ? 4 : between(&r, 10, 120),
                       .provoke_percent = percent(&r, 60) ? between(&r, 2, 15) : 0,
                       .loss_percent = percent(&r, 60) ? between(&r, 1, 8) : 0,
                       .late_percent = percent(&r, 70) ? between(&r, 1, 10) : 0,
                       .late_ms = between(&r, 100, 2000)};
    for (int i = 0; i < FAULT_KINDS; i++) {
        if (percent(&r, faults[i].percent))
            p->every_ms[i] = between(&r, faults[i].often_ms, faults[i].seldom_ms);
    }
    /* If one flush were enough to drop out of the ISR, a follower would leave and rejoin
     * forever. */
    p->lag_ms = MAX(p->lag_ms, 3 * p->flush_ms);
    plan_draw_fetching(p, seed);
    p->txns = txns;
    p->batches_overlap = txns && seed % 8 == 7; /* in the others, one batch is out at a time */
    p->partitions = percent(&r, txns ? 20 : 60) ? 1 : between(&r, 2, PARTITIONS_MAX);
    p->txn_timeout_ms = between(&r, 300, 1500);
    settle(p);
    if (percent(&r, 30))
        p->quiet_ms = between(&r, 200, 1500);
    if (txns && percent(&r, 50))
        p->txn_epoch = (int16_t)between(&r, INT16_MAX - 12, INT16_MAX - 2);
}

void plan_print(const struct plan *p)
{
    printf("plan: nodes=%d partitions=%d min_isr=%d window=%d quiet_ms=%d write_caching=%d "
           "session_ms=%lld "
           "lag_ms=%lld "
           "flush_ms=%lld provoke=%d%% loss=%d%% late=%d%% late_ms=%d",
           p->nodes, p->partitions, p->min_isr, p->window, p->quiet_ms, p->write_caching,
           (long long)p->session_ms, (long long)p->lag_ms, (long long)p->flush_ms,
           p->provoke_percent, p->loss_percent, p->late_percent, p->late_ms);
    printf(" fetching=%s", (const char *[]){"streams", "sessions", "singly"}[p->fetching]);
    for (int i = 0; i < FAULT_KINDS; i++)
        if (p->every_ms[i] > 0)
            printf(" %s=%d", faults[i].name, p->every_ms[i]);
    printf("\n");
}
