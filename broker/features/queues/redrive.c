/* Makes finished records available again. A BACKGROUND thread first looks for them in the log,
 * because compaction leaves no other sign of what it has removed. */
#include "broker/features/queues/dead_letters/letters_batch.h"
#include "broker/features/queues/queue_internal.h"
#include "broker/features/queues/state/folder_work.h"
#include "proto/base/clock.h"

/* A shorter turn would end while a step waits for a leader. A longer one would keep the next
 * redrive out for longer after a command was killed. */
constexpr int TURN_MS = 30000;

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
    err =
        r != nullptr ? letters_seek(r, in->offsets, in->offsets_count) : ERR_NOT_LEADER_OR_FOLLOWER;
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
        img ? image_find_share(img, in->group, in->topic_id, in->partition) : nullptr;
    struct redriving *r = mem_alloc(sizeof(*r));
    *r = (struct redriving){
        .wait = {.done = redriven}, .in = *in, .queue = row ? queues_find(s, row) : nullptr};
    if (r->queue != nullptr)
        work_queue_run(folder_work(&s->parts, in->topic_id, in->partition), redrive_run, r);
    else
        redriven(&r->wait, row == nullptr ? ERR_GROUP_ID_NOT_FOUND : ERR_NOT_LEADER_OR_FOLLOWER);
    image_unref(img);
}

/* --- Turns --- */

struct turn {
    struct slice group; /* its bytes follow the struct */
    int64_t number, end_ms;
};

static void turns_sweep(struct queues *s, int64_t now_ms) HOLDS(s->lock)
{
    VEC(struct turn *) over = {0};
    MAP_FOR_EACH (entry, &s->turns)
        if (((struct turn *)entry->value)->end_ms <= now_ms)
            vec_push(&over, entry->value);
    FOR_EACH (it, over.items, over.count)
        free(map_remove(&s->turns, (*it)->group));
    vec_deinit(&over);
}

enum error_code queues_redrive_turn(struct queues *s, struct slice group, int64_t turn, bool ends,
                                    bool *had)
{
    struct image *img = quorum_image(s->parts.quorum);
    int64_t now_ms = clock_monotonic_ms();
    int rows = 0;
    if (img != nullptr)
        (void)image_shares_of(img, group, &rows);
    image_unref(img);
    mutex_lock(&s->lock);
    turns_sweep(s, now_ms);
    struct turn *t = map_find(&s->turns, group);
    bool busy = t != nullptr && t->number != turn;
    *had = t != nullptr && !busy;
    /* A group without queues has nothing to redrive, and so cannot fill the table. */
    if (t == nullptr && rows > 0) {
        t = mem_alloc(sizeof(*t) + group.size);
        *t = (struct turn){slice_of(memcpy(t + 1, group.data, group.size), group.size), turn, 0};
        map_put(&s->turns, group, t);
    }
    if (t != nullptr && !busy)
        t->end_ms = ends ? now_ms : now_ms + TURN_MS;
    mutex_unlock(&s->lock);
    return busy ? ERR_OPERATION_NOT_ATTEMPTED : ERR_NONE;
}
