/* Makes finished records available again. A BACKGROUND thread first looks for them in the log,
 * because compaction leaves no other sign of what it has removed. */
#include "broker/features/queues/dead_letters/letters_batch.h"
#include "broker/features/queues/folder_work.h"
#include "broker/features/queues/queue_internal.h"

struct redriving {
    struct queue_wait wait;
    struct queues_redrive in;
    struct queue *queue; /* redrive_run() has the reference */
    int32_t reopened;
};

static void redriven(struct queue_wait *w, enum error_code err)
{
    struct redriving *r = CONTAINER_OF(w, struct redriving, wait);
    r->in.done(r->in.arg, err, r->reopened);
    free(r);
}

static enum error_code bounds_check(struct queue *q, const struct queues_redrive *in) HOLDS(q->lock)
{
    if (q->phase < QUEUE_SERVING)
        return ERR_COORDINATOR_LOAD_IN_PROGRESS;
    if (q->phase > QUEUE_SERVING || queue_see_log(q) != ERR_NONE)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    if (!q->started)
        return ERR_GROUP_ID_NOT_FOUND;
    FOR_EACH (offset, in->offsets, in->offsets_count)
        if (*offset < q->sp.log_start_offset || *offset >= MAX(q->high_watermark, q->sp.handed_end))
            return ERR_OFFSET_OUT_OF_RANGE;
    return ERR_NONE;
}

/* It gives up the lock while it reads. */
static enum error_code records_check(struct queue *q, const struct queues_redrive *in)
    HOLDS(q->lock)
{
    enum error_code err = bounds_check(q, in);
    if (err != ERR_NONE)
        return err;
    mutex_unlock(&q->lock);
    struct replica *r = queue_replica(q);
    err = r != NULL ? letters_seek(r, in->offsets, in->offsets_count) : ERR_NOT_LEADER_OR_FOLLOWER;
    replica_unref(r);
    mutex_lock(&q->lock);
    enum error_code now = bounds_check(q, in);
    return now != ERR_NONE ? now : err;
}

static void redrive_run(void *arg)
{
    struct redriving *r = arg;
    struct queue *q = r->queue;
    mutex_lock(&q->lock);
    enum error_code err = records_check(q, &r->in);
    if (err != ERR_NONE || r->in.only_seeks) {
        redriven(&r->wait, err);
    } else if (!share_may_reopen(&q->sp, r->in.offsets_count)) {
        redriven(&r->wait, ERR_THROTTLING_QUOTA_EXCEEDED);
    } else {
        r->reopened = share_reopen(&q->sp, r->in.offsets, r->in.offsets_count);
        queue_await_stored(q, &r->wait);
    }
    queue_settle(q);
    mutex_unlock(&q->lock);
    queue_unref(q);
}

void queues_redrive(struct queues *s, const struct queues_redrive *in)
{
    struct image *img = quorum_image(s->parts.quorum);
    const struct image_share *row =
        img ? image_find_share(img, in->group, in->topic_id, in->partition) : NULL;
    struct redriving *r = mem_alloc(sizeof(*r));
    *r = (struct redriving){
        .wait = {.done = redriven}, .in = *in, .queue = row ? queues_find(s, row) : NULL};
    if (r->queue != NULL)
        work_queue_run(folder_work(&s->parts, in->topic_id, in->partition), redrive_run, r);
    else
        redriven(&r->wait, row == NULL ? ERR_GROUP_ID_NOT_FOUND : ERR_NOT_LEADER_OR_FOLLOWER);
    image_unref(img);
}
