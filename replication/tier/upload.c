/* Decides what is uploaded, and makes objects of it. An object is a range of offsets, not a
 * segment, because replicas begin their segments at different places. */
#include <errno.h>
#include <stdio.h>

#include "proto/base/mutant.h"
#include "replication/partition/partition_tier.h"
#include "replication/tier/footer.h"
#include "replication/tier/job_internal.h"

#define RANGES_MAX  32 /* segments in one object; each is an open file */
#define BLOCK_BYTES (256 << 10)

/* --- What is uploaded --- */

struct plan {
    int64_t from;
    int64_t due_end; /* records below it go now, also in a small object */
    int64_t end;     /* records below it go if they fill an object */
};

/* The end of the closed segments that remote.copy.lag.* does not hold back. */
static int64_t closed_end(const struct log *log, int64_t from, int64_t end, struct age age)
{
    const struct log_tier_config *c = &log->config.tier;
    int64_t rest_bytes = 0;
    size_t first = log_segment_floor(log, from);
    for (size_t i = first; i < log->segments.count; i++)
        rest_bytes += log->segments.items[i]->size;
    for (size_t i = first; i + 1 < log->segments.count; i++) {
        const struct segment *seg = log->segments.items[i];
        rest_bytes -= seg->size;
        bool goes = c->lag_ms == 0 || (c->lag_bytes >= 0 && rest_bytes >= c->lag_bytes) ||
                    (c->lag_ms > 0 && llabs(age.ms - segment_newest_ms(seg)) >= c->lag_ms);
        if (!goes || seg->end_offset > end)
            break;
        from = MAX(from, seg->end_offset);
    }
    return from;
}

static struct plan plan_of(const struct tier_work *work, struct partition *p,
                           const struct tier_options *options, int64_t now_ms)
{
    const struct log_tier_config *c = &p->config.log.tier;
    struct plan plan = {.from = MAX(p->tier.end_offset, log_start_offset(p->log)),
                        .end = MUTANT(MUTANT_TIER_UNSTABLE_UPLOADED)
                                   ? p->high_watermark
                                   : log_last_stable_offset(p->log, p->high_watermark)};
    if (c->copy_disabled || !c->enabled)
        plan.end = plan.from;
    plan.due_end = closed_end(p->log, plan.from, plan.end, options->age);
    if (partition_tier_is_first_copy(p))
        plan.due_end =
            MAX(plan.due_end, MIN(plan.end, partition_tier_compaction(p).first_end_offset));
    if (c->lag_ms != 0 && c->lag_bytes != 0)
        plan.end = plan.due_end;
    if (work->waiting_bytes > 0 && now_ms - work->waiting_since_ms >= options->upload_ms)
        plan.due_end = plan.end;
    return plan;
}

/* Restored metadata may also be from before the first upload. */
static bool has_hole(const struct partition *p, const struct tier_options *options)
{
    return (partition_tier_has_records(p) || options->generation > 0) &&
           p->tier.end_offset < log_start_offset(p->log);
}

bool upload_is_due(struct tier_work *work, struct partition *p, const struct tier_options *options,
                   int64_t now_ms)
{
    struct plan plan = plan_of(work, p, options, now_ms);
    if (plan.from != work->waiting_from || work->waiting_bytes == 0)
        work->waiting_since_ms = now_ms;
    if (plan.from != work->waiting_from || plan.end != work->waiting_end)
        work->waiting_bytes = log_bytes_between(p->log, plan.from, plan.end);
    work->waiting_from = plan.from;
    work->waiting_end = plan.end;
    plan = plan_of(work, p, options, now_ms);
    return plan.due_end > plan.from || work->waiting_bytes >= options->object_bytes ||
           has_hole(p, options);
}

/* --- One object --- */

struct object {
    struct footer_builder builder;
    struct file_range ranges[RANGES_MAX];
    int ranges_count;
    struct store_part parts[RANGES_MAX + 1];
    struct buffer footer;
    struct tier_entry entry;
};

static void object_deinit(struct object *o)
{
    FOR_EACH (range, o->ranges, o->ranges_count)
        range->release(range->owner);
    footer_builder_deinit(&o->builder);
    buffer_deinit(&o->footer);
}

/* Checks and adds the whole batches of a block. *size becomes what to read next. */
static int add_block(struct footer_builder *b, struct slice *rest, int64_t end, int64_t *size)
{
    struct slice batch;
    struct batch_header h;
    int found;
    while ((found = batch_next(rest, &batch, &h)) > 0) {
        /* Only the log start may lie inside a batch. */
        int64_t first = footer_builder_bytes(b) == 0 ? batch_last_offset(&h) : h.base_offset;
        if (!batch_crc_matches(batch) || first < footer_builder_end(b) ||
            batch_last_offset(&h) >= end)
            return -EBADMSG;
        footer_builder_add(b, batch, &h);
    }
    bool begun = rest->size >= BATCH_HEADER_SIZE && batch_header_decode(*rest, &h) == 0;
    *size = MAX(begun ? batch_size(&h) : 0, (int64_t)BLOCK_BYTES);
    return found;
}

static int add_range(struct footer_builder *b, const struct file_range *range, int64_t end)
{
    const struct fs *fs = ((const struct segment *)range->owner)->fs;
    struct buffer block = {0};
    int err = 0;
    for (int64_t at = 0, size = BLOCK_BYTES; err == 0 && at < range->size;) {
        int64_t wanted = MIN(size, range->size - at);
        int64_t got =
            fs->read(fs->arg, (struct fs_file){range->fd}, buffer_reserve(&block, (size_t)wanted),
                     (size_t)wanted, range->position + at);
        struct slice rest = slice_of(block.data, (size_t)MAX(got, (int64_t)0));
        err = got < 0 ? (int)got : got < wanted ? -EBADMSG : add_block(b, &rest, end, &size);
        if (err == 0 && (int64_t)rest.size == got && MIN(size, range->size - at) <= got)
            err = -EBADMSG; /* a batch reaches beyond the range */
        at += got - (int64_t)rest.size;
    }
    buffer_deinit(&block);
    return err;
}

static int read_range(struct job *job, const struct footer_builder *b, int64_t end,
                      struct log_read *read)
{
    int64_t bytes = footer_builder_bytes(b);
    struct log_read_limits limits = {.end_offset = end,
                                     .bytes_max = (int32_t)(job->options->object_bytes - bytes),
                                     .at_least_one = bytes == 0};
    *read = (struct log_read){0};
    mutex_lock(&job->r->lock);
    struct partition *p = job_partition(job);
    enum error_code err = p == NULL ? ERR_NOT_LEADER_OR_FOLLOWER
                          : p->log->doubted
                              ? ERR_KAFKA_STORAGE_ERROR
                              : log_read(p->log, footer_builder_end(b), &limits, read);
    mutex_unlock(&job->r->lock);
    if (err == ERR_NONE && read->unread && job->hands->check != NULL)
        err = job->hands->check(job->r, read);
    if (err == ERR_NOT_LEADER_OR_FOLLOWER || err == ERR_OFFSET_OUT_OF_RANGE)
        return -ESTALE;
    return err == ERR_NONE ? 0 : -EIO;
}

static int add_aborted(struct job *job, struct footer_builder *b)
{
    int64_t end = footer_builder_end(b);
    mutex_lock(&job->r->lock);
    const struct partition *p = job_partition(job);
    const struct log *log = p != NULL ? p->log : NULL;
    int err = log == NULL || log_start_offset(log) > b->base_offset ? -ESTALE : 0;
    for (size_t i = err == 0 ? log_segment_floor(log, b->base_offset) : 0;
         err == 0 && i < log->segments.count; i++) {
        const struct txn_index *ix = &log->segments.items[i]->txns;
        FOR_EACH (txn, ix->entries.items, ix->entries.count)
            if (txn->last_offset >= b->base_offset && txn->first_offset < end)
                vec_push(&b->aborted, *txn);
    }
    mutex_unlock(&job->r->lock);
    return err;
}

/* The object has no ranges if the log has no batch below `end`. */
static int object_make(struct job *job, struct object *o, int64_t end)
{
    struct footer_builder *b = &o->builder;
    int err = 0;
    while (err == 0 && o->ranges_count < RANGES_MAX && footer_builder_end(b) < end &&
           footer_builder_bytes(b) < job->options->object_bytes) {
        struct log_read read;
        err = read_range(job, b, end, &read);
        if (err != 0 || read.range.size == 0)
            break;
        err = add_range(b, &read.range, end);
        if (err == -EBADMSG && job->hands->check != NULL)
            (void)job->hands->check(job->r, &read);
        if (read.range.size == 0) /* the check has released it */
            break;
        o->parts[o->ranges_count] = (struct store_part){
            .fd = read.range.fd, .position = read.range.position, .size = read.range.size};
        o->ranges[o->ranges_count++] = read.range;
    }
    if (err != 0 && err != -ESTALE)
        snprintf(job->outcome->reason, STORE_REASON_SIZE, "the log cannot be read at offset %lld",
                 (long long)footer_builder_end(b));
    if (err != 0 || o->ranges_count == 0 || (err = add_aborted(job, b)) != 0)
        return err;
    o->entry = footer_builder_finish(b, job->options->age.ms, &o->footer);
    o->parts[o->ranges_count] =
        (struct store_part){.bytes = o->footer.data, .size = (int64_t)o->footer.size};
    job_sign(job, &o->entry);
    return 0;
}

/* --- The job --- */

struct upload {
    struct object objects[TIER_UPLOADS_MAX];
    struct store_call calls[TIER_UPLOADS_MAX];
    int count;
};

static int upload_make(struct job *job, struct upload *u, struct plan plan)
{
    int most = job->work->failures > 0 ? 1 : job->options->uploads_max;
    int64_t waiting_bytes = job->work->waiting_bytes;
    for (int64_t from = plan.from; u->count < most;) {
        int64_t end = waiting_bytes >= job->options->object_bytes ? plan.end : plan.due_end;
        struct object *o = &u->objects[u->count];
        if (from >= end)
            break;
        o->builder =
            (struct footer_builder){.chunk_bytes = job->options->chunk_bytes, .base_offset = from};
        int err = object_make(job, o, end);
        if (err != 0 || o->ranges_count == 0)
            return err;
        struct store_call *call = &u->calls[u->count++];
        call->parts = o->parts;
        call->parts_count = o->ranges_count + 1;
        tier_entry_key(&job->place, &o->entry, call->key);
        waiting_bytes -= o->entry.bytes;
        from = o->entry.end_offset;
    }
    return 0;
}

/* Commits the objects before the first one that has failed. */
static int upload_send(struct job *job, struct upload *u)
{
    struct buffer entries = {0};
    int err = 0, sent = 0;
    job->hands->call(job->hands->arg, STORE_PUT, u->calls, u->count);
    while (sent < u->count && (err = job_store_error(&u->calls[sent], job->outcome)) == 0)
        tier_entry_append(&entries, &u->objects[sent++].entry);
    int committed =
        sent > 0 ? job_append(job, buffer_slice(&entries), u->objects[sent - 1].entry.end_offset)
                 : 0;
    buffer_deinit(&entries);
    return err != 0 ? err : committed;
}

int upload_run(struct job *job)
{
    struct plan plan = {0};
    mutex_lock(&job->r->lock);
    struct partition *p = job_partition(job);
    bool same = p != NULL && p->tier.version == job->head.version,
         hole = same && has_hole(p, job->options);
    int64_t high_watermark = same ? p->high_watermark : 0;
    if (same)
        plan = plan_of(job->work, p, job->options, job->hands->now_ms(job->hands->arg));
    mutex_unlock(&job->r->lock);
    if (!same)
        return -ESTALE;
    int taken = hole ? saved_take(job) : 0;
    if (taken != 0)
        return MIN(taken, 0);
    if (hole)
        return adopt_run(job, plan.from, high_watermark);
    struct upload *u = mem_zalloc(sizeof(*u));
    int err = upload_make(job, u, plan);
    /* Without a batch there is only a gap. Waiting for the next batch ends that. */
    int sent = u->count > 0 ? upload_send(job, u) : err == 0 ? -ESTALE : 0;
    for (int i = 0; i < TIER_UPLOADS_MAX; i++) {
        store_call_deinit(&u->calls[i]);
        object_deinit(&u->objects[i]);
    }
    free(u);
    return sent != 0 ? sent : err;
}
