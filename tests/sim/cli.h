/* The command line that all simulations share: seeds, mutants, replay. See README.md. */
#pragma once

#include <stdint.h>

#include "tests/sim/journal.h"

constexpr int COUNTERS_MAX = 48;

struct simulation {
    /* The names of the counters. A run of 100 seeds or more fails if a counter stays 0, because it
     * did not test that case. One counter is the simulated time. */
    const char *const *names;
    int names_count;
    /* Runs a seed and adds to the counters. false: an invariant broke; `failure` says which. */
    bool (*run)(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE]);
    void (*print_plan)(uint64_t seed);
};

int cli_main(const struct simulation *s, int argc, char **argv);
