/*
 * A queue that has had members here no longer has the source's start. It is usually further on, so
 * the two starts cannot show that the source has made finished jobs available again, by a redrive
 * or a reset. These jobs would be skipped here. So the ledger has a mark for each share-partition
 * of such a queue: the highest start of the source that the queue here has reached.
 */
#pragma once

#include "broker/features/mirror/task/task.h"
#include "coord/image/image_shares.h"

struct queue_mark {
    int64_t reached; /* -1: there is no mark */
    int64_t back;    /* the source's start, if it has gone back and this queue has not; or -1 */
};
#define QUEUE_MARK_NONE ((struct queue_mark){-1, -1})

/* The mark after the queue was seen to start at `there` at the source, and at `here`. */
struct queue_mark queue_mark_next(struct queue_mark mark, int64_t there, int64_t here);

/* Only the group, the topic and the partition of `place` count. */
struct queue_mark queue_mark_get(struct mirror_task *task, const struct image_share *place);
/* Submits the mark, unless the ledger has it. */
void queue_mark_put(struct mirror_task *task, const struct image_share *place,
                    struct queue_mark mark);

struct marks_scope {
    struct slice group;         /* null: all */
    const struct slice *topics; /* none: all */
    int32_t topics_count;
    struct slice accepted; /* besides what the mirror's settings accept */
};
/* Says which jobs wait at the source, and count as finished here. That is a problem unless it is
 * accepted, and then it returns false. It does not ask the source. */
bool queue_marks_tell(struct mirror_task *task, struct marks_scope scope);
