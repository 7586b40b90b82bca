/* Paces the load, and measures the time of each batch. */
#include "tests/bench/steps.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

constexpr int NS_PER_S = 1000000000;

struct run {
    const struct system *system;
    struct load load;
    int64_t batches;
    _Atomic int64_t *due_ns;
    int64_t *took_ns;
    sem_t room;
};

void die(const char *what, const char *why)
{
    fprintf(stderr, "%s: %s\n", what, why);
    exit(1);
}

static int64_t now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * NS_PER_S + t.tv_nsec;
}

/* Returns the time at which the next step begins. Ends the program if there is none. */
static int64_t step_end(void)
{
    fflush(stdout);
    if (getchar() == EOF)
        _Exit(0);
    return now_ns();
}

static void *await_all(void *arg)
{
    struct run *run = arg;
    for (int64_t i = 0; i < run->batches; i++) {
        run->system->await(&run->load);
        run->took_ns[i] = now_ns() - run->due_ns[i];
        sem_post(&run->room);
    }
    return nullptr;
}

static void produce(struct run *run)
{
    const struct load *load = &run->load;
    pthread_t thread;
    sem_init(&run->room, 0, (unsigned)load->window);
    pthread_create(&thread, nullptr, await_all, run);
    for (int64_t i = 0, began_ns = now_ns(); i < run->batches; i++) {
        sem_wait(&run->room);
        int64_t due_ns = load->rate ? began_ns + i * load->batch * NS_PER_S / load->rate : now_ns();
        struct timespec due = {due_ns / NS_PER_S, due_ns % NS_PER_S};
        if (due_ns > now_ns())
            clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, nullptr);
        run->due_ns[i] = due_ns;
        run->system->send(load);
    }
    pthread_join(thread, nullptr);
}

static int by_value(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

int steps_run(const struct system *system, int argc, char **argv)
{
    if (argc != 7 || atoll(argv[4]) <= 0 || atoll(argv[3]) < atoll(argv[4]))
        die("arguments", "ADDRESSES NAME COUNT BATCH WINDOW RATE");
    struct run run = {
        .system = system,
        .load = {argv[1], argv[2], atoll(argv[3]), atoll(argv[4]), atoll(argv[5]), atoll(argv[6])}};
    run.batches = run.load.count / run.load.batch;
    run.due_ns = calloc((size_t)run.batches, sizeof(*run.due_ns));
    run.took_ns = calloc((size_t)run.batches, sizeof(*run.took_ns));
    system->open(&run.load);
    system->send(&run.load);
    system->await(&run.load);
    printf("ready\n");

    int64_t began_ns = step_end();
    produce(&run);
    double seconds = (double)(now_ns() - began_ns) / NS_PER_S;
    qsort(run.took_ns, (size_t)run.batches, sizeof(*run.took_ns), by_value);
    printf("produced %f %f %f\n", seconds, (double)run.took_ns[run.batches / 2] / 1e6,
           (double)run.took_ns[run.batches * 99 / 100] / 1e6);

    began_ns = step_end();
    system->consume(&run.load);
    printf("consumed %f\n", (double)(now_ns() - began_ns) / NS_PER_S);
    step_end();
    return 0;
}
