/* Compares the records of one partition on both sides. */
#pragma once

#include "cli/mirror/cursor.h"

struct comparing {
    struct lead source, here;
    struct bounds at_source, at_here;
    int64_t from;       /* the first offset to look at */
    int64_t mirror_end; /* from here on only the content counts: Kafka has numbered it anew */
    bool compacted;     /* the newest record of each key counts */
    int64_t expired_ms; /* retention may have deleted batches here that are older */
    int64_t read_ms;    /* when that was so */
    /* results */
    int16_t error_code; /* why a side could not be read */
    int64_t bytes;
    int64_t expired_to;     /* records below it are missing here, which retention may explain */
    int64_t offset;         /* of the first difference */
    const char *difference; /* NULL: there is none */
};

/* Sets `compacted` and `expired_ms` from the topic's settings. Returns an exit status. */
[[nodiscard]] int compare_rules_read(struct cluster *c, struct slice topic, struct comparing *w);
/* Returns an exit status. A difference is no error. */
[[nodiscard]] int compare_partition(struct comparing *w);

/* --- verify.c --- */

/* Refuses a value of --accept that names no difference. Returns an exit status. */
[[nodiscard]] int accepts_check(const struct args *a);
