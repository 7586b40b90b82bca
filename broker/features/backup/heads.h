/* Checks that the tier's store has the objects that a snapshot of the metadata names. */
#pragma once

#include "broker/features/backup/stored.h"

struct heads {
    /* The caller sets these, and zeroes the others. */
    struct stored *stored; /* after stored_list_objects() */
    bool reads_all;        /* objects are downloaded, and their checksums compared */
    bool trusts_pages;     /* it does not look for the objects that a page names */
    bool is_quiet;
    struct stored_entries *found; /* gets the objects; may be NULL */
    /* Of all logs so far: */
    int64_t partitions, objects, bytes, unnamed, faults;
    /* Of the present one: */
    const struct point_log *log;
    struct tier_place place;
    struct stored_entries listed;
};

/* Prints and counts what is missing or damaged. Returns an error only if the store fails. */
[[nodiscard]] int heads_check(struct heads *w, const struct point_log *log);
