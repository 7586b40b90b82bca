/*
 * What the load programs of `run` have in common. Their arguments are
 *
 *   ADDRESSES NAME COUNT BATCH WINDOW RATE
 *
 * They send COUNT records to a new stream NAME, BATCH per request, with at most WINDOW requests in
 * flight, as fast as they can or at RATE records a second. Then they read the records back. After
 * each step they print a line and wait for one, so that the caller can read the servers' CPU time:
 *
 *   ready
 *   produced SECONDS P50_MS P99_MS      a batch's time begins when it was due
 *   consumed SECONDS
 */
#pragma once

#include <stdint.h>

constexpr int RECORD_BYTES = 1024;

struct load {
    const char *addresses;
    const char *name;
    int64_t count, batch, window, rate;
};

struct system {
    void (*open)(const struct load *load);
    void (*send)(const struct load *load);  /* sends one batch, without waiting for the answer */
    void (*await)(const struct load *load); /* awaits the oldest batch; runs on another thread */
    void (*consume)(const struct load *load);
};

int steps_run(const struct system *system, int argc, char **argv);
[[noreturn]] void die(const char *what, const char *why);
