/*
 * Scrubbing checks whether the batches of a segment are still what was written. This module
 * makes the decisions. It is pure, except that it reads segments.
 *
 * A damaged follower asks its leader for the records of the bad batch, and replaces it (repair.h).
 * A damaged leader keeps serving what it has until another replica can lead. It asks to leave the
 * ISR, which hands its leadership over, and is then a damaged follower. A replica whose batches
 * cannot be repaired also leaves the ISR. When the metadata says that it has left, its folder is
 * set aside and everything is fetched anew (recovering.h).
 *
 * So damage is only repaired while another member of the ISR has a copy. Until then it is logged,
 * and the data is kept.
 */
#pragma once

#include "replication/log/log_parts.h"

struct index_audit;

struct scrub_view {
    int32_t node_id;
    int32_t leader; /* -1: none */
    const int32_t *isr;
    int isr_count;
    int replicas_count;
    int min_insync_replicas;
    bool hopeless;           /* the leader's records do not fit (repair.h) */
    bool recent;             /* the damage was found a short while ago */
    int64_t since_report_ms; /* since it last asked to leave the ISR; INT64_MAX: never */
    int64_t since_asked_ms;  /* since it last asked for the leader's records; INT64_MAX: never */
};

enum scrub_next {
    SCRUB_WAIT,
    SCRUB_ASK,  /* ask the leader for the records */
    SCRUB_MEND, /* write the records, which have arrived; scrub_decide() never returns it */
    SCRUB_LEAVE /* ask to leave the ISR */
};

/* Decides what a damaged replica does next, while it does not have the leader's records. */
enum scrub_next scrub_decide(const struct scrub_view *view);

/* Whether a damaged replica should ask to leave the ISR now. It must not while it is the only
 * member. If it would leave fewer members than min.insync.replicas, it waits until all replicas are
 * in the ISR. A leader that can be repaired does not wait: it is back in a moment, and the others
 * may be unable to catch up because of its damage. */
bool scrub_may_leave(const struct scrub_view *view);

/* Microseconds to pause after reading `bytes`, to keep to the rate. */
int64_t scrub_pause_us(int64_t bytes, int64_t elapsed_us, int64_t bytes_per_second);

struct scrub_reading {
    int64_t position;          /* of the next batch; with -EBADMSG, of the damaged one */
    int64_t expected_offset;   /* that batch begins at this offset or above it */
    struct index_audit *audit; /* gets each good batch; may be NULL */
    /* The segment and its log as they were at scrub_begin(). */
    int64_t size, end_offset, start_offset, truncations;
    struct epochs epochs;
    struct buffer chunk;
};

/* Fills in what the steps need of the segment and its log, which may be NULL. The log's lock is
 * held. */
void scrub_begin(struct scrub_reading *reading, const struct log *log, const struct segment *seg);
void scrub_reading_deinit(struct scrub_reading *reading);
/* Whether the log still has this segment, and was not truncated. Otherwise the result of the
 * reading means nothing. `log` may be NULL. Its lock is held. */
bool scrub_is_current(const struct log *log, const struct segment *seg,
                      const struct scrub_reading *reading);

/* Checks the batches of [reading->position, end) in a pinned segment, about as many as fit into one
 * chunk. Returns 1 if there is more to read, 0 at the end, -EBADMSG if a batch is damaged, or
 * another -errno. Takes no lock. */
[[nodiscard]] int scrub_step(struct segment *seg, struct scrub_reading *reading, int64_t end);
