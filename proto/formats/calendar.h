/* Dates and times of records, as in RFC 3339, for the years 1 to 9999. */
#pragma once

#include "proto/base/buffer.h"

constexpr int CALENDAR_DAY_S = 86400;

enum calendar_form {
    CALENDAR_DATE,    /* 2024-02-29 */
    CALENDAR_TIME,    /* 13:05:00.250, on the first day of 1970 */
    CALENDAR_LOCAL,   /* 2024-02-29T13:05:00.250 */
    CALENDAR_INSTANT, /* 2024-02-29T13:05:00.250Z; it is also read with a zone such as +01:00 */
};

struct calendar_time {
    int64_t seconds; /* since 1970 */
    int32_t nanos;   /* 0 to 999999999 */
};

/* Writes a JSON string with 0 to 9 `digits` behind the seconds. If the form has no text for this
 * time, it writes nothing and returns false. */
bool calendar_write(struct buffer *json, enum calendar_form form, struct calendar_time t,
                    int digits);
bool calendar_read(struct slice text, enum calendar_form form, struct calendar_time *out);
