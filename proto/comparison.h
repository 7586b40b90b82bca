/*
 * Compares the replicas of one partition by checksums over ranges of offsets. It is pure: its owner
 * (`millrace cluster verify`, or a broker in the background) sends the questions.
 *
 *   while (comparison_next(&c, now_ms)) {
 *       wait for c.pause_ms
 *       for each replica with `asked`: send c.question; comparison_answer() or comparison_drop()
 *   }
 *
 * 1. A survey finds the range: from the leader's log start to the largest committed offset. Later
 *    records do not count, so producers may go on.
 * 2. Each replica sums up as much of the range as one step allows. If the sums are equal, the next
 *    step begins where this one ended. A replica whose log begins later joins there.
 * 3. If they differ, the range is halved until one offset is left. A second survey and search have
 *    to confirm the difference. The replicas that disagree with most others then leave the
 *    comparison, and the rest goes on. In a tie the first replica, the leader, stays.
 *
 * Replicas are compacted independently. So in a compacted log only the newest committed value of
 * each key counts, and a deleted key counts as absent.
 */
#pragma once

#include "proto/base/vec.h"
#include "proto/errors.h"
#include "proto/messages.h"

enum comparison_step {
    COMPARISON_SURVEY, /* with `newest`, it also pauses compaction and reserves memory */
    COMPARISON_SUM,
    COMPARISON_RELEASE /* undoes a survey with `newest` */
};

enum comparison_verdict {
    VERDICT_EQUAL,
    VERDICT_DIFFERS,
    VERDICT_DAMAGED,
    /* It could not be compared: */
    VERDICT_DOWN,
    VERDICT_BEHIND,
    VERDICT_OFFLINE,
    VERDICT_BUSY,
    VERDICT_REFUSED
};

struct compared {
    int32_t node_id;
    bool in_sync; /* it is worth waiting for */
    bool asked;
    enum comparison_verdict verdict;
    /* The first offset that differs or is damaged; where a replica that is behind ends. */
    int64_t offset;
    int32_t other;        /* the broker from which it differs */
    bool answered;        /* `answer` is complete, and belongs to the present question */
    bool surveyed;        /* it may have something to release */
    int32_t leader_epoch; /* at the survey */
    struct checksum_replica_response answer;
};

struct comparison {
    VEC(struct compared) replicas;
    struct checksum_replica_request question;
    int64_t pause_ms;   /* before the question is sent */
    int64_t start, end; /* the range; -1 before the survey */
    int64_t position;   /* everything below it was compared */
    int64_t read_bytes; /* by all replicas */

    bool begun;
    bool ended;              /* only a release may be left */
    int64_t differs_below;   /* a difference is being searched below this offset; -1: none */
    bool confirming;         /* the search runs for the second time */
    int surveys;             /* repeated ones */
    int64_t patient_till_ms; /* how long replicas are waited for; 0: none is */
    /* The caller may set it: the replicas are from old metadata, so one that is not there may have
     * moved, and is not waited for. */
    bool may_have_moved;
};

/* `id` is random. Add the replicas next, the leader first. */
void comparison_init(struct comparison *c, struct uuid id, struct uuid topic_id, int32_t partition,
                     bool background);
void comparison_add(struct comparison *c, int32_t node_id, bool in_sync);
void comparison_deinit(struct comparison *c);

/* Prepares the next question. Returns false when the verdicts are final. */
bool comparison_next(struct comparison *c, int64_t now_ms);
void comparison_answer(struct comparison *c, struct compared *r,
                       const struct checksum_replica_response *answer);
/* Call it for a replica that could not be asked. */
void comparison_drop(struct comparison *c, struct compared *r, enum comparison_verdict why);
/* Ends it early, without verdicts. comparison_next() may still have a release to send. */
void comparison_cancel(struct comparison *c);

static inline bool verdict_is_difference(enum comparison_verdict v)
{
    return v == VERDICT_DIFFERS || v == VERDICT_DAMAGED;
}

/* One word, for programs. */
const char *verdict_name(enum comparison_verdict v);
