/* Submits a command from a thread that may wait for its result: not NET, and not QUORUM. */
#pragma once

#include "coord/quorum/quorum.h"
#include "proto/base/thread.h"
#include "proto/reason.h"

struct quorum_pending {
    sem_t ended;
    enum error_code err;
    struct reason reason; /* for people; set only with an error */
};

/* Like quorum_submit(). Several commands may be pending. Each needs one quorum_wait(), and `p` must
 * not move until then. */
void quorum_begin(struct quorum *q, struct buffer *command, int64_t timeout_ms,
                  struct quorum_pending *p);
enum error_code quorum_wait(struct quorum_pending *p);
