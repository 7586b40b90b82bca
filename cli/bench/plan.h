/* What a run will do, and how its steps are judged. All of it is pure. */
#pragma once

#include "cli/bench/latency.h"
#include "proto/base/slice.h"

constexpr int PLAN_RATES_MAX = 32;
constexpr int PLAN_MB = 1000000;
constexpr int PLAN_WARM_UP_S = 1; /* each step begins with this time, which is not measured */
/* What the fields around a record's value take at most. */
constexpr int PLAN_RECORD_OVERHEAD = 16;

struct plan {
    int64_t partitions, replicas, record_bytes, seconds, linger_ms, in_flight;
    int16_t acks;
    int64_t rates[PLAN_RATES_MAX]; /* bytes of values a second; they rise */
    int rates_count;
    int64_t disk_bytes; /* the most that all replicas together may get */
};

/* The load at one rate, and what came of it. Its times count from its start. */
struct step {
    int64_t rate;           /* 0: all records are due at once, and none is measured */
    double interval_us;     /* between two records */
    int64_t first, records; /* the first record that is measured; all records */
    /* set by load_run() */
    int64_t acknowledged;        /* of all records */
    int64_t in_time;             /* acknowledgements that came during the measured time */
    int64_t resent;              /* records that had to be sent again */
    int64_t elapsed_us, busy_us; /* busy: the command was not waiting for anything */
    int64_t stall_us;            /* the longest time for which it was busy without a break */
    bool throttled;              /* a broker has applied a quota */
    struct latencies latencies;
};

enum plan_verdict { VERDICT_KEPT_UP, VERDICT_CLUSTER, VERDICT_QUOTA, VERDICT_COMMAND };

/* Reads a list of MB/s, such as "0.5,10". Returns NULL, or what is wrong. */
const char *plan_rates_read(struct plan *p, const char *list);
/* Returns how much the first `count` steps write at most, to all replicas together. */
double plan_bytes(const struct plan *p, int count);

/* With a rate of 0, the step has one record for each partition. */
void step_init(struct step *s, const struct plan *p, int64_t rate);
int64_t step_due_us(const struct step *s, int64_t record);
/* Bytes a second that were acknowledged during the measured time. */
int64_t step_reached(const struct step *s);
int step_busy_percent(const struct step *s);
/* Says who did not keep up, if anybody. */
enum plan_verdict step_judge(const struct step *s);
