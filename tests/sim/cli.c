/* Seeds, mutants, replay. */
#include "tests/sim/cli.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"

int mutant_active;

static const struct simulation *simulation;
static const char *program, *sync_left_out;
static uint64_t seed_now;

bool sync_is_left_out(const char *place)
{
    return sync_left_out != nullptr && strcmp(place, sync_left_out) == 0;
}

static void print_failed(uint64_t seed, const char *failure)
{
    printf("seed %llu failed: %s\n", (unsigned long long)seed, failure);
    if (mutant_active)
        return;
    if (!trace_enabled)
        journal_print();
    simulation->print_plan(seed);
    printf("replay: %s --trace --seeds %llu 1\n", program, (unsigned long long)seed);
    fflush(stdout);
}

/* A seed also fails if the real code aborts or crashes, or if it uses this many seconds of CPU
 * time. */
constexpr int SEED_S = 60;

static void aborted(int signal_number)
{
    print_failed(seed_now, signal_number == SIGVTALRM ? "it does not come to an end"
                           : signal_number == SIGABRT ? "the code stopped the process"
                                                      : "the process died");
    _exit(mutant_active ? 0 : 1);
}

/* Exists only in builds with a sanitizer, which prints its own report first. */
void __sanitizer_set_death_callback(void (*died)(void)) __attribute__((weak));

static void sanitizer_died(void)
{
    print_failed(seed_now, "a sanitizer stopped the process");
}

static void watch_death(void)
{
    signal(SIGABRT, aborted);
    signal(SIGVTALRM, aborted);
    if (__sanitizer_set_death_callback != nullptr) {
        __sanitizer_set_death_callback(sanitizer_died);
        return;
    }
    signal(SIGSEGV, aborted);
    signal(SIGBUS, aborted);
    signal(SIGFPE, aborted);
}

static bool run_one(uint64_t seed, int64_t counters[COUNTERS_MAX])
{
    char failure[FAILURE_SIZE];
    struct itimerval limit = {.it_value = {.tv_sec = SEED_S}};
    seed_now = seed;
    journal_begin();
    setitimer(ITIMER_VIRTUAL, &limit, nullptr);
    if (simulation->run(seed, counters, failure))
        return true;
    print_failed(seed, failure);
    return false;
}

static int report(const int64_t counters[COUNTERS_MAX], bool all)
{
    int missing = 0;
    for (int i = 0; i < simulation->names_count; i++)
        printf("%s%s=%lld", i ? " " : "", simulation->names[i], (long long)counters[i]);
    printf("\n");
    for (int i = 0; all && i < simulation->names_count; i++) {
        if (counters[i] == 0) {
            printf("void: %s never happened\n", simulation->names[i]);
            missing++;
        }
    }
    return missing;
}

static int run(uint64_t first, uint64_t count)
{
    int64_t counters[COUNTERS_MAX] = {0};
    int failed = 0;
    for (uint64_t seed = first; seed < first + count; seed++)
        failed += !run_one(seed, counters);
    return report(counters, count >= 100) + failed > 0;
}

/* Runs seeds until one finds the mutant. */
static int search(uint64_t try_first, uint64_t first, uint64_t count)
{
    int64_t counters[COUNTERS_MAX] = {0};
    bool found = try_first > 0 && !run_one(try_first, counters);
    for (uint64_t seed = first; seed < first + count && !found; seed++)
        found = !run_one(seed, counters);
    printf("mutant %d %s\n", mutant_active, found ? "found" : "NOT found");
    return found ? 0 : 1;
}

/* The first seed comes from the current time, so that every run tries new seeds. */
static uint64_t fresh_seed(void)
{
    return (uint64_t)time(nullptr) * 1000;
}

static int usage(void)
{
    fprintf(stderr,
            "usage: %s [--mutant N [--try SEED]] [--trace] --seeds FIRST COUNT | --fresh COUNT\n"
            "  --seeds    run these seeds; the first failure of each is printed\n"
            "  --fresh    seeds that nobody ran before; prints which\n"
            "  --mutant   break a rule; succeeds when a seed notices\n"
            "  --without-sync PLACE   likewise, for a place of tests/syncs/places.toml\n"
            "  --try      this seed before the others\n"
            "  --trace    what happens, line by line (SIM_LOG=1: the nodes' log lines, too)\n",
            program);
    return 2;
}

int cli_main(const struct simulation *s, int argc, char **argv)
{
    uint64_t first = 0, count = 0, try_first = 0;
    simulation = s;
    program = argv[0];
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--mutant") == 0 && i + 1 < argc) {
            mutant_active = atoi(argv[++i]);
        } else if (strcmp(argv[i], "--without-sync") == 0 && i + 1 < argc) {
            sync_left_out = argv[++i];
            mutant_active = -1;
        } else if (strcmp(argv[i], "--try") == 0 && i + 1 < argc) {
            try_first = strtoull(argv[++i], nullptr, 10);
        } else if (strcmp(argv[i], "--trace") == 0) {
            trace_enabled = true;
        } else if (strcmp(argv[i], "--seeds") == 0 && i + 2 < argc) {
            first = strtoull(argv[++i], nullptr, 10);
            count = strtoull(argv[++i], nullptr, 10);
        } else if (strcmp(argv[i], "--fresh") == 0 && i + 1 < argc) {
            first = fresh_seed();
            count = strtoull(argv[++i], nullptr, 10);
            printf("%s --seeds %llu %llu\n", program, (unsigned long long)first,
                   (unsigned long long)count);
        } else {
            return usage();
        }
    }
    if (count == 0)
        return usage();
    setenv("MILLRACE_TEST_INVARIANTS", "1", 0);
    watch_death();
    setvbuf(stdout, nullptr, _IOLBF, 0);
    log_set_level(getenv("SIM_LOG") ? LOG_LEVEL_INFO : LOG_LEVEL_OFF);
    return mutant_active ? search(try_first, first, count) : run(first, count);
}
