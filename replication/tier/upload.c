/* Decides what is uploaded, and makes objects of it. An object is a range of offsets, not a
 * segment, because replicas begin their segments at different places. */
#include <errno.h>

#include "proto/base/mutant.h"
#include "replication/mirror/partition_mirror.h"
#include "replication/partition/partition_tier.h"
#include "replication/tier/object.h"

/* --- What is uploaded --- */

struct plan {
    int64_t from;
    int64_t due_end; /* records below it go now, also in a small object */
    int64_t end;     /* records below it go if they fill an object */
};

/* The end of the closed segments that remote.copy.lag.* does not hold back. */
static int64_t closed_end(const struct partition *p, int64_t from, int64_t end, struct age age)
{
    const struct log_tier_config *c = &p->config.log.tier;
    struct log_segments rest = log_segments_from(p->log, from);
    int64_t rest_bytes = rest.size_bytes;
    for (size_t i = 0; i + 1 < rest.count; i++) {
        const struct segment *seg = rest.items[i];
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
    plan.end = partition_mirror_lasting(p, plan.from, plan.end);
    if (c->copy_disabled || !c->enabled)
        plan.end = plan.from;
    plan.due_end = closed_end(p, plan.from, plan.end, options->age);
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
        int err = object_make(job, o, from, end);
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

/* Commits the objects before the first one that has failed, or that cannot be read. */
static int upload_send(struct job *job, struct upload *u)
{
    struct buffer entries = {0};
    struct read_back_check sent = {0};
    job->hands->call(job->hands->arg, STORE_PUT, u->calls, u->count);
    for (int i = 0; i < u->count && u->calls[i].err == 0; i++)
        sent.objects[sent.count++] = u->objects[i].entry;
    int err = read_back_check_objects(job, &sent), committed = 0;
    if (sent.count < u->count && u->calls[sent.count].err != 0)
        err = job_store_error(&u->calls[sent.count], job->outcome);
    FOR_EACH (object, sent.objects, sent.count)
        tier_entry_append(&entries, object);
    int64_t end = sent.count > 0 ? sent.objects[sent.count - 1].end_offset : 0;
    if (sent.count > 0 && (committed = job_append(job, buffer_slice(&entries), end)) == 0)
        read_back_seen(job, sent.objects[0].base_offset, end);
    buffer_deinit(&entries);
    return err != 0 ? err : committed;
}

int upload_run(struct job *job)
{
    struct plan plan = {0};
    mutex_lock(&job->r->lock);
    struct partition *p = job_partition(job);
    bool same = p != nullptr && p->tier.version == job->head.version,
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
