/*
 * Slows down the guessing of passwords. Pure.
 *
 * Failures count for the user at that address, for the address, and for the user. The last two
 * allow more, so that one person's mistakes do not keep others out.
 */
#pragma once

#include "proto/base/slice.h"

#define ATTEMPTS_KINDS 3
#define ATTEMPTS_SLOTS 4096

/* All zero at first. Names share slots, so the memory does not grow with them. */
struct attempts {
    int64_t forgotten_ms[ATTEMPTS_KINDS][ATTEMPTS_SLOTS]; /* when no failure counts any more */
};

/* Returns how long the next attempt has to wait; 0: it may be made. */
int64_t attempts_wait_ms(const struct attempts *a, struct slice address, struct slice user,
                         int64_t now_ms);
void attempts_failed(struct attempts *a, struct slice address, struct slice user, int64_t now_ms);
