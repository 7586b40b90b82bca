/* Reads a queue's log on a NET thread: for a fetch, and for its figures. */
#include <unistd.h>

#include "broker/features/queues/batches.h"
#include "broker/features/queues/queue_internal.h"
#include "proto/base/clock.h"
#include "replication/log/files/page_cache.h"
#include "replication/queues/share_trim.h"
#include "replication/replicas/read_check.h"

constexpr int START_WAIT_MS = 3000;
constexpr int READS_MAX = 8;    /* of one take; others get a turn then */
constexpr int READ_FETCHES = 4; /* a read is large enough for about so many */
constexpr int64_t READ_BYTES_MIN = (int64_t)128 << 10;
constexpr int TIER_LOOK_MS = 10;

struct replica *queue_replica(const struct queue *q)
{
    return replicas_find_usable(q->queues->parts.replicas, q->row.topic_id, q->row.partition);
}

struct replica_read queue_read_at(const struct queue *q, int64_t offset)
{
    return (struct replica_read){.current_leader_epoch = q->leader_epoch,
                                 .offset = offset,
                                 .last_fetched_epoch = -1,
                                 .upto = q->settings.read_committed ? READ_TO_LAST_STABLE
                                                                    : READ_TO_HIGH_WATERMARK,
                                 .bytes_max = -1};
}

void queue_saw_log(struct queue *q, const struct partition_read *read)
{
    q->high_watermark = read->high_watermark;
    q->readable_end = q->settings.read_committed ? read->last_stable_offset : read->high_watermark;
    if (q->started)
        share_log_starts(&q->sp, read->log_start_offset);
}

enum error_code queue_see_log(struct queue *q)
{
    struct replica *r = queue_replica(q);
    struct replica_read in = queue_read_at(q, q->high_watermark);
    struct partition_read read;
    int32_t better;
    if (r == nullptr)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    enum error_code err = replica_read(r, &in, &read, &better);
    replica_unref(r);
    if (err != ERR_NONE && err != ERR_OFFSET_OUT_OF_RANGE)
        return err;
    queue_saw_log(q, &read);
    return ERR_NONE;
}

bool queue_log_has(const struct queue *q, int64_t offset)
{
    return offset < q->readable_end &&
           !(offset >= q->hollow_offset && q->readable_end == q->hollow_end);
}

void queue_saw_nothing(struct queue *q, int64_t offset, const struct partition_read *read)
{
    if (offset < read->log_start_offset)
        return;
    q->hollow_offset = offset;
    q->hollow_end = q->readable_end;
    if (read->tier_pending && q->retry_ms == 0)
        q->retry_ms = clock_monotonic_ms() + TIER_LOOK_MS;
}

/* --- The start --- */

static int64_t end_now(const struct queue *q) HOLDS(q->lock)
{
    struct replica *r = queue_replica(q);
    struct replica_offset end;
    bool known = r != nullptr && replica_list_offset(r, q->leader_epoch, -1, READ_TO_HIGH_WATERMARK,
                                                     &end) == ERR_NONE;
    replica_unref(r);
    return known ? end.offset : -1;
}

bool queue_is_starting(struct queue *q, struct queue_seat *seat)
{
    if (atomic_load(&q->start_stored))
        return false;
    int64_t now_ms = clock_monotonic_ms();
    mutex_lock(&q->lock);
    wait_list_come(&q->wait_list, &seat->place);
    if (q->asked_ms == 0)
        q->asked_ms = now_ms;
    if (q->asked_end < 0 && q->phase != QUEUE_GONE)
        q->asked_end = end_now(q);
    bool starting = q->phase < QUEUE_LEAVING && !atomic_load(&q->start_stored) &&
                    now_ms - q->asked_ms < START_WAIT_MS;
    if (starting)
        wait_list_join(&q->wait_list, &seat->place);
    queue_settle(q);
    mutex_unlock(&q->lock);
    return starting;
}

/* --- Taking --- */

struct taking {
    struct replica *replica;
    const struct queue_ask *ask;
    struct queue_got *got;
    int64_t bytes;     /* to read; a guess of what the records need */
    int32_t size_read; /* by the read before, which had too few records */
    bool last;         /* no further read follows */
    bool kept;         /* this read is the rest of an earlier one */
    bool cold;
};

static void range_release(struct file_range *range)
{
    if (range->size > 0)
        range->release(range->owner);
    range->size = 0;
}

/* The log is asked also for a range that was kept, because the role or the start may have
 * changed. */
static enum error_code read_cached(struct queue *q, struct taking *t, struct replica_read in,
                                   struct partition_read *read) HOLDS(q->lock)
{
    struct file_range kept;
    int32_t better;
    t->kept = kept_read_find(&q->kept, in.offset, t->ask->bytes_max, &kept);
    in.bytes_max = t->kept ? -1 : in.bytes_max;
    in.reading_since_ms = t->ask->reading_since_ms;
    enum error_code err = t->kept || t->ask->cold == nullptr
                              ? replica_read(t->replica, &in, read, &better)
                              : cold_reads_try(t->ask->cold, t->replica, &in,
                                               (struct cold_terms){0}, read, &better, &t->cold);
    if (t->kept && err == ERR_NONE)
        read->log.range = kept;
    else if (t->kept)
        range_release(&kept);
    else if (err == ERR_NONE)
        err = read_check(t->replica, &read->log);
    return err;
}

/* Shows the batches to the take. Returns 1 if it wants more than were read, 0, or -errno. */
static int batches_show(struct queue *q, struct batches *b, struct share_take *take) HOLDS(q->lock)
{
    struct share_batch batch = {0};
    int found;
    while ((found = batches_next(b, &batch)) > 0)
        if (!share_take_batch(&q->sp, take, &batch))
            return 0;
    return found < 0 ? found : batch.end_offset < q->readable_end;
}

/* The rest of the range is kept for the next fetch, unless it needs a list of what is aborted. */
static void deliver(struct queue *q, struct taking *t, struct file_range *range, bool has_aborted)
    HOLDS(q->lock)
{
    struct share_take *take = &t->got->take;
    struct share_time time = queue_time(q);
    int32_t end = take->skipped_bytes + take->bytes;
    share_take_end(&q->sp, take, time);
    q->record_bytes = take->bytes / (take->last.end_offset - take->first.first_offset) + 1;
    bool has_rest = end < range->size || take->acquired.items[take->acquired.count - 1].end_offset <
                                             take->last.end_offset;
    if (has_rest && !has_aborted)
        kept_read_put(&q->kept, range, range->position + end - take->last.size, &take->last,
                      time.now_ms);
    else
        kept_read_drop(&q->kept);
    t->got->range = *range;
    t->got->range.position += take->skipped_bytes;
    t->got->range.size = take->bytes;
    range->size = 0;
}

/* Reads once. Sets *again if another read may find records. */
static enum error_code take_from(struct queue *q, struct taking *t, int64_t offset, bool *again)
    HOLDS(q->lock)
{
    struct share_take *take = &t->got->take;
    struct replica_read in = queue_read_at(q, offset);
    struct partition_read read = {0};
    struct batches b;
    in.bytes_max = (int32_t)MIN(t->bytes, (int64_t)t->ask->bytes_max);
    in.at_least_one = t->ask->at_least_one || in.bytes_max < t->ask->bytes_max;
    batches_init(&b, &in, q->settings.read_committed);
    enum error_code err = read_cached(q, t, in, &read);
    struct file_range *range = &read.log.range;
    if (!t->cold && (err == ERR_NONE || err == ERR_OFFSET_OUT_OF_RANGE)) {
        queue_saw_log(q, &read);
        *again = offset < read.log_start_offset;
        err = ERR_NONE;
        if (range->size == 0 && in.at_least_one && !t->kept)
            queue_saw_nothing(q, offset, &read);
    }
    if (range->size > 0 && (t->ask->at_least_one || range->size <= t->ask->bytes_max)) {
        share_take_begin(&q->sp, take, &t->ask->wish, offset);
        batches_begin(&b, &read);
        int more = batches_show(q, &b, take);
        bool guessed_low =
            more > 0 &&
            (t->kept || (in.bytes_max < t->ask->bytes_max && range->size > t->size_read));
        *again = more >= 0 && (take->records == 0 || (guessed_low && !t->last));
        t->size_read = take->records > 0 && !t->kept ? range->size : 0;
        t->bytes *= guessed_low && t->size_read > 0 ? 8 : 1;
        if (*again)
            kept_read_drop(&q->kept);
        if (take->records > 0 && !*again)
            deliver(q, t, range, batches_have_aborted(&b));
        else if (more < 0)
            err = ERR_KAFKA_STORAGE_ERROR;
    }
    range_release(range);
    batches_deinit(&b);
    return err;
}

static bool is_about_role(enum error_code err)
{
    return err == ERR_NOT_LEADER_OR_FOLLOWER || err == ERR_FENCED_LEADER_EPOCH ||
           err == ERR_UNKNOWN_LEADER_EPOCH;
}

/* Acquiring writes nothing, so only the lease and the role keep a former leader from handing out
 * what its successor has seen accepted. */
static enum error_code take_locked(struct queue *q, struct taking *t) HOLDS(q->lock)
{
    enum error_code err = ERR_NONE;
    int64_t offset;
    bool again = true;
    if (q->phase == QUEUE_GONE)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    if (queue_yields(q))
        return ERR_NONE;
    if (t->replica == nullptr || !self_has_lease(q->queues->parts.self))
        return ERR_NOT_LEADER_OR_FOLLOWER;
    if (!q->started)
        return ERR_NONE;
    share_tick(&q->sp, queue_time(q));
    traffic_add(t->replica->traffic, TRAFFIC_FETCHES, 1);
    int32_t records = MIN(t->ask->wish.records_max, q->settings.rules.locks_max);
    t->bytes = MAX(READ_BYTES_MIN, READ_FETCHES * q->record_bytes * records);
    for (int i = 0; again && err == ERR_NONE && share_next(&q->sp, &offset) && i < READS_MAX; i++) {
        again = false;
        t->last = i == READS_MAX - 1;
        err = take_from(q, t, offset, &again);
    }
    return err;
}

static void trim(const struct taking *t)
{
    struct queue_got *got = t->got;
    buffer_clear(&got->trimmed);
    if (got->range.size <= t->ask->trim_bytes_max && share_trim_pays(&got->take) &&
        batches_trim(&got->range, &got->take, &got->trimmed))
        range_release(&got->range);
    traffic_add(t->replica->traffic, TRAFFIC_BYTES_OUT,
                (uint64_t)got->range.size + got->trimmed.size);
}

enum error_code queue_take(struct queue *q, struct queue_seat *seat, const struct queue_ask *ask,
                           struct queue_got *got)
{
    struct taking t = {.replica = queue_replica(q), .ask = ask, .got = got};
    got->range.size = 0;
    mutex_lock(&q->lock);
    wait_list_come(&q->wait_list, &seat->place);
    enum error_code err = take_locked(q, &t);
    if (got->range.size == 0)
        got->take.records = 0;
    if (err == ERR_NONE && got->take.records == 0 && !t.cold && ask->at_least_one)
        wait_list_join(&q->wait_list, &seat->place);
    else
        wait_list_leave(&q->wait_list, &seat->place);
    queue_settle(q);
    mutex_unlock(&q->lock);
    if (got->take.records > 0)
        trim(&t);
    replica_unref(t.replica);
    got->unsure = is_about_role(err);
    return got->unsure ? ERR_NONE : err;
}

/* --- Estimates --- */

struct between {
    int64_t offset, end_offset, bytes;
};

static enum error_code bytes_between(void *arg, struct partition *p)
{
    struct between *b = arg;
    b->bytes = log_bytes_between(partition_log(p), b->offset, b->end_offset);
    return ERR_NONE;
}

int64_t queue_bytes_ready(struct queue *q)
{
    struct between b = {0};
    mutex_lock(&q->lock);
    bool some = q->phase == QUEUE_SERVING && q->started && queue_see_log(q) == ERR_NONE &&
                share_next(&q->sp, &b.offset);
    b.end_offset = q->readable_end;
    queue_settle(q);
    mutex_unlock(&q->lock);
    struct replica *r = some ? queue_replica(q) : nullptr;
    some = r != nullptr && replica_ask(r, bytes_between, &b) == ERR_NONE;
    replica_unref(r);
    return some ? b.bytes : 0;
}

/* If the page cache lacks the batch, it is asked for, and the next call has it. */
int64_t queue_oldest_ms(struct queue *q)
{
    int64_t offset = share_oldest_offset(&q->sp);
    if (offset >= q->high_watermark)
        return -1;
    struct replica *r = offset != q->oldest_offset ? queue_replica(q) : nullptr;
    if (r != nullptr) {
        struct page_miss miss;
        page_cache_only_begin(&miss);
        int64_t ms = replica_time_at(r, offset);
        page_cache_only_end();
        replica_unref(r);
        if (miss.happened) {
            page_cache_ask(miss.fd, miss.position, READ_BYTES_MIN);
            close(miss.fd);
        } else if (ms >= 0) {
            q->oldest_offset = offset;
            q->oldest_ms = ms;
        }
    }
    return q->oldest_offset >= 0 ? q->oldest_ms : -1;
}
