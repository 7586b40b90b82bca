/* The arithmetic of a run. */
#include "cli/bench/plan.h"

#include "proto/records.h"
#include "proto/text/names.h"

constexpr int RATE_MB_MAX = 100000;
constexpr int KEPT_UP_PERCENT = 90;
constexpr int BUSY_PERCENT = 80;

/* Reads MB with up to three decimals. Returns bytes, or 0. */
static int64_t rate_read(struct slice text)
{
    int64_t bytes = 0, unit = 0; /* the unit is that of the last decimal; 0: before the point */
    for (size_t i = 0; i < text.size; i++) {
        int64_t digit = text.data[i] - '0';
        if (text.data[i] == '.' && unit == 0) {
            unit = PLAN_MB;
            continue;
        }
        if (digit < 0 || digit > 9 || unit == PLAN_MB / 1000)
            return 0;
        unit /= 10;
        bytes = unit == 0 ? bytes * 10 + digit * PLAN_MB : bytes + digit * unit;
        if (bytes > (int64_t)RATE_MB_MAX * PLAN_MB)
            return 0;
    }
    return bytes;
}

const char *plan_rates_read(struct plan *p, const char *list)
{
    int64_t before = 0;
    p->rates_count = 0;
    for (struct slice rest = slice_from_text(list), entry; names_next(&rest, &entry);) {
        int64_t rate = rate_read(entry);
        if (rate == 0)
            return "needs numbers of MB/s from 0.001 to 100000, as in 0.5,10,100";
        if (rate <= before)
            return "needs rates that rise";
        if (p->rates_count == PLAN_RATES_MAX)
            return "takes at most 32 rates";
        p->rates[p->rates_count++] = before = rate;
    }
    return nullptr;
}

static int64_t warm_up_records(const struct plan *p, int64_t rate)
{
    return (rate * PLAN_WARM_UP_S + p->record_bytes - 1) / p->record_bytes;
}

static int64_t all_records(const struct plan *p, int64_t rate)
{
    return rate == 0 ? p->partitions
                     : warm_up_records(p, rate) + rate * p->seconds / p->record_bytes;
}

/* At worst, each record is a batch of its own. */
double plan_bytes(const struct plan *p, int count)
{
    int64_t records = all_records(p, 0);
    for (int i = 0; i < count; i++)
        records += all_records(p, p->rates[i]);
    int64_t each = p->record_bytes + PLAN_RECORD_OVERHEAD + BATCH_HEADER_SIZE;
    return (double)records * (double)(each * p->replicas);
}

void step_init(struct step *s, const struct plan *p, int64_t rate)
{
    memset(s, 0, sizeof(*s));
    s->rate = rate;
    s->records = all_records(p, rate);
    s->first = rate > 0 ? warm_up_records(p, rate) : s->records;
    s->interval_us = rate > 0 ? 1e6 * (double)p->record_bytes / (double)rate : 0;
}

int64_t step_due_us(const struct step *s, int64_t record)
{
    return (int64_t)((double)record * s->interval_us);
}

int64_t step_reached(const struct step *s)
{
    return (int64_t)((double)s->rate * (double)s->in_time / (double)(s->records - s->first));
}

int step_busy_percent(const struct step *s)
{
    return (int)(100 * s->busy_us / MAX(s->elapsed_us, 1));
}

enum plan_verdict step_judge(const struct step *s)
{
    int64_t measured = s->records - s->first;
    /* One answer may just miss the end. That matters where there are only a few. */
    if ((s->in_time + 1) * 100 >= measured * KEPT_UP_PERCENT && s->acknowledged == s->records)
        return VERDICT_KEPT_UP;
    if (s->throttled)
        return VERDICT_QUOTA;
    /* One stall of the command is the cause if it explains half of what is missing. */
    bool stalled = s->stall_us >= step_due_us(s, measured - s->in_time) / 2;
    bool answered = s->acknowledged == s->records;
    return step_busy_percent(s) >= BUSY_PERCENT || (stalled && answered) ? VERDICT_COMMAND
                                                                         : VERDICT_CLUSTER;
}
