/* What retention.ms deletes of a restored log at once: whole objects and segments, from the
 * front. */
#pragma once

#include "broker/features/backup/stored.h"
#include "proto/records.h"

struct expiry {
    int64_t limit_ms; /* older records are deleted; INT64_MIN: none */
    bool met_younger;
    int64_t records, expired; /* in the store, offsets stand for records */
};

/* `c` has the default for topics without a setting. */
int64_t expiry_limit_ms(const struct point_log *log, const struct config *c);
/* Call these in the order of the log. */
void expiry_see_head(struct expiry *e, const struct point_log *log, struct stored_entries objects);
void expiry_see_batch(struct expiry *e, const struct batch_header *h);
void expiry_end_segment(struct expiry *e);
/* Prints a warning for a topic, if anything expires. `way_out` is the option that prevents it. */
void expiry_tell(const char *topic, int64_t expired, int64_t records, const char *way_out);
