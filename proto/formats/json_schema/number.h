/* JSON's numbers, without rounding: a double cannot tell the bounds of 64-bit integers apart. */
#pragma once

#include "proto/base/slice.h"

/* Each takes valid numbers as JSON writes them. */
int js_number_compare(struct slice a, struct slice b);
bool js_number_is_whole(struct slice number);
/* Whether the exponent is small enough for the other functions. */
bool js_number_fits(struct slice number);

enum js_answer { JS_NO, JS_MAYBE, JS_YES }; /* MIN is "and", and MAX is "or" */

/* The factor is above zero. If it has more than 18 digits, the answer may be JS_MAYBE. */
enum js_answer js_number_is_multiple(struct slice number, struct slice factor);
