/*
 * Measures units (for example bytes) per second over sliding windows, as Apache Kafka does with the
 * defaults of quota.window.num and quota.window.size.seconds, 11 and 1. So a client may use about
 * ten seconds of its quota at once before it is throttled.
 *
 * Pure. All times must come from one clock that never goes back.
 */
#pragma once

#include <stdint.h>

constexpr int QUOTA_WINDOWS = 11;
constexpr int QUOTA_WINDOW_MS = 1000;

struct quota_rate {
    int64_t window_ms[QUOTA_WINDOWS]; /* the start of each window; 0: unused */
    double units[QUOTA_WINDOWS];
    int current;
};

void quota_rate_record(struct quota_rate *r, double units, int64_t now_ms);
/* Returns how long to wait until the rate is at most `limit` units per second, 0: no wait. */
int64_t quota_rate_throttle_ms(struct quota_rate *r, double limit, int64_t now_ms);
/* Returns true if everything in it is too old to count. */
bool quota_rate_is_idle(const struct quota_rate *r, int64_t now_ms);

/* For units that come in large numbers at once, like the partitions of a new topic (KIP-599). A
 * client that has not used up the units of QUOTA_WINDOWS windows may take any number at once, and
 * has to wait afterwards. */
struct quota_tokens {
    double full_ms; /* the time when everything that was taken has expired */
    double limit;   /* the units per second by which full_ms was computed */
};

void quota_tokens_take(struct quota_tokens *t, double units, double limit, int64_t now_ms);
/* Returns how long to wait until more may be taken, 0: no wait. */
int64_t quota_tokens_wait_ms(struct quota_tokens *t, double limit, int64_t now_ms);
