/*
 * Decides how a connection answers a gap in a producer's sequence. After
 * OUT_OF_ORDER_SEQUENCE_NUMBER librdkafka takes its state for lost. It starts with a new epoch and
 * sends the unacknowledged batches of all partitions again. Those that were already in a log are
 * then there twice.
 *
 * In two cases the producer has not caused the gap. The answer is then NOT_LEADER_OR_FOLLOWER for a
 * while, and the producer sends the missing batches in order.
 *
 *   - An earlier batch was refused with a temporary error, and its cause ended before this batch
 *     came. For example, the node has its lease again, or the ISR has grown.
 *   - The leader changed. Batches that were under way to the former leader may be queued for a
 *     retry shortly after the first batch went to the new one (a race between librdkafka's
 *     threads).
 *
 * The while ends when both GAP_GRACE_MS and GAP_GRACE_REQUESTS have passed. Time alone is not
 * enough: a refusal may wait for seconds behind the answer to an earlier request.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/errors.h"

#define GAP_GRACE_MS       1000
#define GAP_GRACE_REQUESTS 10    /* idempotent producers have five in flight, and some prepared */
#define GAP_FORGET_MS      10000 /* a gap this long after the last one is a new one */

struct gap_grace {
    int64_t until_ms;
    int requests_left;
};

/* All zero at first. */
struct sequence_gaps {
    struct gap_grace refusal; /* since the last temporary refusal */
    struct gap_grace change;  /* since the first gap after a leader change */
    int64_t forget_ms;        /* from when on a gap after a leader change is a first one */
};

/* Call it once for each Produce request, before its batches are looked at. */
void sequence_gaps_request(struct sequence_gaps *g);
/* Takes the result for a batch, and returns the one that the client gets. `leader_changed`: the
 * producer has written nothing here under this leader. */
enum error_code sequence_gaps_answer(struct sequence_gaps *g, enum error_code err,
                                     bool leader_changed, int64_t now_ms);
