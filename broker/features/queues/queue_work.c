/* What a queue does on a BACKGROUND thread: it finds its start, and reads keys and due times. */
#include "broker/features/queues/batches.h"
#include "broker/features/queues/queue_internal.h"
#include "proto/base/logging.h"
#include "replication/replicas/read_check.h"

constexpr int LOOK_BYTES = 1 << 20;
constexpr int NOTES_MAX = 8 * SHARE_LOOK_RECORDS; /* a larger batch is read in parts */

bool queue_has_work(const struct queue *q)
{
    struct share_look look;
    if (q->phase != QUEUE_SERVING || q->working || q->retry_ms != 0)
        return false;
    if (!q->started)
        return q->asked_ms != 0;
    return share_look_wanted(&q->sp, &look) && queue_log_has(q, look.first_offset);
}

/* --- share.auto.offset.reset --- */

static enum error_code start_find(struct queue *q, struct replica *r) HOLDS(q->lock)
{
    struct replica_offset found = {.offset = -1};
    enum error_code err = ERR_NONE;
    enum share_reset reset = q->settings.reset;
    int32_t leader_epoch = q->leader_epoch;
    int64_t end = q->asked_end;
    int64_t since_ms = MAX(queue_time(q).wall_ms - q->settings.reset_duration_ms, (int64_t)0);
    mutex_unlock(&q->lock);
    if (end < 0) { /* before the search, which would not see what comes after it */
        err = replica_list_offset(r, leader_epoch, -1, READ_TO_HIGH_WATERMARK, &found);
        end = found.offset;
        found.offset = -1;
    }
    if (err == ERR_NONE && reset != SHARE_RESET_LATEST)
        err = replica_list_offset(r, leader_epoch, reset == SHARE_RESET_EARLIEST ? -2 : since_ms,
                                  READ_TO_HIGH_WATERMARK, &found);
    if (err == ERR_NONE && found.tier_pending)
        err = ERR_OFFSET_NOT_AVAILABLE;
    mutex_lock(&q->lock);
    if (err == ERR_NONE && q->phase == QUEUE_SERVING)
        queue_start(q, found.offset >= 0 ? found.offset : end);
    return err;
}

/* --- Keys and due times --- */

struct looking {
    struct share_look look;
    struct slice header; /* owned */
    size_t inflated_max;
    struct buffer batch, inflated;
};

/* As in Kafka's clients, the last header with the name counts. */
static int64_t due_of(struct slice headers, struct slice name)
{
    struct slice key, value;
    int64_t due_ms = SHARE_DUE_NONE;
    while (name.size > 0 && record_header_next(&headers, &key, &value) > 0)
        if (slice_equal(key, name))
            due_ms = share_due_read(value);
    return due_ms;
}

/* Returns false, and lowers the look's end, if there is no room for the note. */
static bool note_add(struct share_look *look, struct share_note note)
{
    int64_t lowest = look->notes.count > 0 ? look->notes.items[look->notes.count - 1].offset + 1
                                           : look->first_offset;
    if (note.offset >= lowest && look->notes.count >= NOTES_MAX)
        look->end_offset = MIN(look->end_offset, note.offset);
    if (note.offset >= lowest && note.offset < look->end_offset)
        vec_push(&look->notes, note);
    return note.offset < look->end_offset;
}

/* A whole batch that cannot be decoded goes out at once. Its consumer decides about it. */
static void notes_add(struct looking *l, const struct batch_header *h)
{
    struct share_look *look = &l->look;
    size_t before = look->notes.count;
    struct slice body;
    struct record r;
    int found =
        batch_body_in_turn(buffer_slice(&l->batch), h, l->inflated_max, &l->inflated, &body);
    struct record_iter it = record_iter(found == 0 ? body : SLICE(""));
    while (found >= 0 && (found = record_next(&it, &r)) > 0) {
        struct share_note note = {h->base_offset + r.offset_delta, record_timestamp(h, &r),
                                  due_of(r.headers, l->header), keys_hash(r.key)};
        if (!note_add(look, note))
            return;
    }
    if (found == 0)
        return;
    look->notes.count = before;
    for (int64_t offset = MAX(h->base_offset, look->first_offset); offset < batch_next_offset(h);)
        if (!note_add(look, (struct share_note){offset++, h->max_timestamp, SHARE_DUE_BAD, 0}))
            return;
}

static int notes_read(struct looking *l, struct batches *b)
{
    struct share_look *look = &l->look;
    struct share_batch batch;
    int64_t end = look->first_offset;
    int err = 0;
    while (end < MIN(look->needed_end, look->end_offset) &&
           look->notes.count < SHARE_LOOK_RECORDS && (err = batches_next(b, &batch)) > 0) {
        bool wanted = !batch.skipped && batch.first_offset < look->end_offset;
        if (wanted && (err = batches_load(b, &l->batch)) != 0)
            break;
        if (wanted)
            notes_add(l, &b->header);
        batch_turn_end(&l->inflated);
        look->saw_gaps |=
            batch.first_offset > end ||
            (wanted && b->header.records_count < batch.end_offset - batch.first_offset);
        end = batch.end_offset;
    }
    look->end_offset = MIN(look->end_offset, end);
    return end > look->first_offset ? 0 : MIN(err, 0);
}

static enum error_code look_read(struct looking *l, struct replica *r, struct replica_read *in,
                                 struct partition_read *read)
{
    struct validate_rules rules;
    struct batches b;
    int32_t better;
    replica_rules(r, &rules);
    l->inflated_max = rules.decompressed_batch_bytes_max;
    in->bytes_max = LOOK_BYTES;
    in->at_least_one = true;
    batches_init(&b, in, in->upto == READ_TO_LAST_STABLE);
    enum error_code err = replica_read(r, in, read, &better);
    if (err == ERR_NONE)
        err = read_check(r, &read->log);
    batches_begin(&b, read);
    if (notes_read(l, &b) != 0)
        err = ERR_KAFKA_STORAGE_ERROR;
    if (read->log.range.size > 0)
        read->log.range.release(read->log.range.owner);
    batches_deinit(&b);
    return err == ERR_OFFSET_OUT_OF_RANGE ? ERR_NONE : err;
}

static void flaws_log(const struct queue *q, const struct replica *r, struct share_counts before)
    HOLDS(q->lock)
{
    if (before.bad_due == 0 && q->sp.counts.bad_due > 0)
        LOG_WARN("a record's due time cannot be read, delivering it at once",
                 "group=\"" SLICE_FMT "\" topic=" SLICE_FMT " partition=%d header=\"" SLICE_FMT
                 "\"",
                 SLICE_ARG(q->row.group), SLICE_ARG(r->topic), r->index,
                 SLICE_ARG(q->settings.delay_header));
    if (before.late_due == 0 && q->sp.counts.late_due > 0)
        LOG_WARN("a record is due only after retention may have deleted it",
                 "group=\"" SLICE_FMT "\" topic=" SLICE_FMT " partition=%d retention_ms=%ld",
                 SLICE_ARG(q->row.group), SLICE_ARG(r->topic), r->index,
                 (long)q->settings.rules.retention_ms);
}

static enum error_code look_once(struct queue *q, struct replica *r) HOLDS(q->lock)
{
    struct looking l = {0};
    struct partition_read read = {0};
    if (!share_look_wanted(&q->sp, &l.look))
        return ERR_NONE;
    struct replica_read in = queue_read_at(q, l.look.first_offset);
    l.header = slice_of(slice_to_text(q->settings.delay_header), q->settings.delay_header.size);
    mutex_unlock(&q->lock);
    enum error_code err = look_read(&l, r, &in, &read);
    mutex_lock(&q->lock);
    if (err == ERR_NONE) {
        struct share_counts before = q->sp.counts;
        queue_saw_log(q, &read);
        share_looked(&q->sp, &l.look, queue_time(q));
        flaws_log(q, r, before);
    }
    if (err == ERR_NONE && read.log.range.size == 0)
        queue_saw_nothing(q, in.offset, &read);
    free((void *)l.header.data);
    vec_deinit(&l.look.notes);
    buffer_deinit(&l.batch);
    buffer_deinit(&l.inflated);
    return err;
}

void queue_work(void *queue)
{
    struct queue *q = queue;
    mutex_lock(&q->lock);
    struct replica *r = q->phase == QUEUE_SERVING ? queue_replica(q) : nullptr;
    enum error_code err = r == nullptr ? ERR_NOT_LEADER_OR_FOLLOWER
                          : q->started ? look_once(q, r)
                                       : start_find(q, r);
    if (err != ERR_NONE)
        queue_log_failed(q, err);
    q->working = false;
    queue_settle(q);
    mutex_unlock(&q->lock);
    replica_unref(r);
    queue_unref(q);
}
