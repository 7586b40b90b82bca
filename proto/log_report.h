/*
 * What a replica says about its log while its partition has no leader. replication/ writes it, and
 * coord/ elects by it. Pure.
 */
#pragma once

#include <stdint.h>

#include "proto/base/buffer.h"
#include "proto/base/check.h"

constexpr int LOG_REPORT_EPOCHS = 8;

/* The numbers are part of the metadata log. */
enum log_condition {
    LOG_WHOLE = 0,      /* no damage was found */
    LOG_DOUBTFUL = 1,   /* there is a sign of damage that a power cut could also have left */
    LOG_UNSYNCED = 2,   /* write.caching: a crash may have taken acknowledged records */
    LOG_DAMAGED = 3,    /* records are missing; the offsets describe what is left */
    LOG_UNREADABLE = 4, /* the disk has failed, and nothing is known */
    LOG_CONDITIONS
};

struct log_report_epoch {
    int32_t epoch;
    int64_t start_offset;
};

struct log_report {
    int32_t node_id;
    int8_t condition; /* enum log_condition */
    int64_t start_offset, end_offset;
    /* The newest leader epochs that have records in the log, the oldest first. */
    struct log_report_epoch epochs[LOG_REPORT_EPOCHS];
    int32_t epochs_count;
};

/* Whether the replica can lead with its log as it is. */
bool log_report_is_usable(const struct log_report *r);
/* The leader epoch of the last record; -1: there is none. */
int32_t log_report_epoch(const struct log_report *r);
/* Orders two logs by their last leader epoch, then by their end. Above 0: `a` goes further. */
int log_report_compare(const struct log_report *a, const struct log_report *b);
/* Whether `a` is known to have every record of `b` that was not deleted, and more. */
bool log_report_extends(const struct log_report *a, const struct log_report *b);

/* Appends text like "2 whole 0-3000 4@0 7@2500": node, condition, offsets, epochs. */
void log_report_print(const struct log_report *r, struct buffer *out);
/* Reads that text, and moves *text behind it. 0 or -EBADMSG. */
[[nodiscard]] int log_report_parse(const char **text, struct log_report *out);
