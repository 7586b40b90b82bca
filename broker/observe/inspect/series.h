/*
 * The values of one measure over the last hour. Pure. Time is counted in steps.
 *
 * Most topics and groups are idle, so a series has a ring only while its value changes. Rings are
 * limited: without one, a series knows its value since the last change.
 */
#pragma once

#include <stdint.h>

constexpr int SERIES_STEPS = 360;
constexpr int SERIES_STEP_S = 10;
constexpr int SERIES_UNKNOWN = -1;

/* All zero at first. */
struct series {
    float *ring;   /* the steps before `since`; NULL: they are not known, or too old */
    float value;   /* from `since` on */
    int32_t since; /* 0: there is no value yet */
};

/* Sets the value from this step on. Steps begin at 1, and grow. *rings_left is the number of rings
 * that may still be allocated. */
void series_set(struct series *s, int32_t step, float value, int *rings_left);
/* `step` is one of the last SERIES_STEPS. */
float series_at(const struct series *s, int32_t step);
void series_deinit(struct series *s, int *rings_left);
