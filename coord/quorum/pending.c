/* See pending.h. */
#include "coord/quorum/pending.h"

#include <stdio.h>

static void ended(void *arg, enum error_code err, struct slice value)
{
    struct quorum_pending *p = arg;
    struct slice reason = value.size > 0 ? value : slice_from_text(error_name(err));
    p->err = err;
    if (err != ERR_NONE)
        reason_set(&p->reason, SLICE_FMT, SLICE_ARG(reason));
    sem_post(&p->ended);
}

void quorum_begin(struct quorum *q, struct buffer *command, int64_t timeout_ms,
                  struct quorum_pending *p)
{
    CHECK(sem_init(&p->ended, 0, 0) == 0);
    quorum_submit(q, command, timeout_ms, ended, p);
}

enum error_code quorum_wait(struct quorum_pending *p)
{
    semaphore_wait(&p->ended, 1);
    sem_destroy(&p->ended);
    return p->err;
}
