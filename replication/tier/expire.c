/* Applies retention.ms and retention.bytes to a tiered partition: raises its start. Each byte
 * counts once, whether it is in the store, on the disk or in both. */
#include <errno.h>
#include <inttypes.h>

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/mirror/partition_mirror.h"
#include "replication/tier/job_internal.h"

struct walk {
    struct job *job;
    struct log_limits limits;
    int64_t start_offset;
    int64_t total_bytes; /* of what was not passed yet */
    int64_t dropped_bytes, dropped_objects;
    bool stopped;
    struct tier_entry oldest; /* at which it has stopped */
};

static bool is_past(const struct walk *w, int64_t end_offset, int64_t newest_ms, int64_t bytes)
{
    struct age age = w->job->options->age;
    bool is_old = age.expires && w->limits.ms >= 0 && age.ms - newest_ms > w->limits.ms &&
                  (w->limits.is_local || log_may_expire(&w->job->config, end_offset, age.ms));
    bool is_surplus = w->limits.bytes >= 0 && w->total_bytes - bytes >= w->limits.bytes;
    return end_offset <= w->job->held_offset && (is_old || is_surplus);
}

static int pass_entries(struct walk *w, struct slice entries);

/* Goes past what is deleted or due. A page that is due as a whole is not read. */
static int pass_entry(struct walk *w, const struct tier_entry *e)
{
    if (e->end_offset <= w->start_offset || is_past(w, e->end_offset, e->newest_ms, e->bytes)) {
        w->start_offset = MAX(w->start_offset, e->end_offset);
        w->total_bytes -= e->bytes;
        w->dropped_bytes += e->bytes;
        w->dropped_objects += e->objects;
        return 0;
    }
    if (e->level == 0) {
        w->oldest = *e;
        w->stopped = true;
        return 0;
    }
    struct slice entries;
    int err = job_page(w->job, e, &entries);
    return err != 0 ? err : pass_entries(w, entries);
}

static int pass_entries(struct walk *w, struct slice entries)
{
    int err = 0;
    for (int i = 0; err == 0 && !w->stopped && i < tier_entries_count(entries); i++) {
        struct tier_entry e = tier_entry_at(entries, i);
        err = pass_entry(w, &e);
    }
    return err;
}

/* The bytes that are only on the disk. */
static int64_t bytes_from(struct log *log, int64_t offset)
{
    struct batch_header h;
    struct log_segments from = log_segments_from(log, offset);
    struct segment *seg = from.items[0];
    int64_t position;
    bool found = offset < seg->end_offset && segment_find(seg, offset, &position, &h) > 0;
    return from.size_bytes - (found ? position : seg->size);
}

/* Records that are past retention go also if they were never uploaded. */
static void pass_segments(struct walk *w)
{
    mutex_lock(&w->job->r->lock);
    const struct partition *p = job_partition(w->job);
    w->start_offset = MAX(w->start_offset, w->job->head.end_offset);
    struct log_segments from =
        p != nullptr ? log_segments_from(p->log, w->start_offset) : (struct log_segments){0};
    w->total_bytes = from.size_bytes;
    for (size_t i = 0; i + 1 < from.count; i++) {
        const struct segment *seg = from.items[i];
        if (!is_past(w, seg->end_offset, segment_newest_ms(seg), seg->size))
            break;
        w->start_offset = MAX(w->start_offset, seg->end_offset);
        w->total_bytes -= seg->size;
    }
    mutex_unlock(&w->job->r->lock);
}

static struct walk walk_begin(struct job *job, struct log_limits limits)
{
    struct walk w = {.job = job, .limits = limits, .start_offset = job->head.start_offset};
    tier_index_size(&job->index, &w.total_bytes, &(int64_t){0});
    w.total_bytes += job->index.dropped_bytes;
    mutex_lock(&job->r->lock);
    struct partition *p = job_partition(job);
    if (p != nullptr)
        w.start_offset = MAX(w.start_offset, MIN(partition_mirror_start(p), job->held_offset));
    if (p != nullptr && limits.bytes >= 0)
        w.total_bytes += bytes_from(p->log, MAX(job->head.end_offset, job->start_offset));
    mutex_unlock(&job->r->lock);
    return w;
}

/* If the first object is known to stay, no page has to be read. */
static bool nothing_is_due(const struct walk *w)
{
    const struct job *job = w->job;
    const struct tier_entry *e = &job->work->oldest;
    return job->work->oldest_at == w->start_offset && job->index.entries.size > 0 &&
           e->version >= job->head.life &&
           !is_past(w, e->end_offset, e->newest_ms, job->index.dropped_bytes + e->bytes);
}

int expire_first_kept(struct job *job, struct log_limits limits, int64_t *end_offset)
{
    struct walk w = walk_begin(job, limits);
    int err = pass_entries(&w, job->index.entries);
    *end_offset = err != 0 ? w.start_offset : w.stopped ? w.oldest.end_offset : INT64_MAX;
    return err;
}

static int commit(struct job *job, const struct walk *w, const struct tier_index *index)
{
    struct partition_tier next = job->head;
    next.start_offset = w->start_offset;
    if (MUTANT(MUTANT_TIER_START_RAISED_LATE) &&
        sweep_run(job, (struct tier_floor){next.start_offset, 0}, false) != 0)
        return -EIO;
    int err = job_commit(job, index, &next);
    if (err == 0 && w->start_offset > job->start_offset)
        LOG_INFO("deleted tiered records", "topic=" SLICE_FMT " partition=%d start=%" PRId64,
                 SLICE_ARG(job->r->topic), job->r->index, w->start_offset);
    return err;
}

int expire_run(struct job *job)
{
    const struct log_config *c = &job->config;
    struct log_limits whole = {c->retention_ms, c->retention_bytes, false}, none = {-1, -1, false};
    struct walk w = walk_begin(job, c->delete_enabled ? whole : none);
    struct tier_index index = job->index;
    int err = 0, first = 0, count = tier_entries_count(index.entries);
    if (nothing_is_due(&w))
        return 0;
    while (first < count) {
        struct tier_entry e = tier_entry_at(index.entries, first);
        w.dropped_bytes = w.dropped_objects = 0;
        err = pass_entry(&w, &e);
        if (err != 0 || w.stopped)
            break;
        first++;
    }
    if (first == count) {
        w.dropped_bytes = w.dropped_objects = 0;
        pass_segments(&w);
    }
    index.entries = tier_entries_part(index.entries, first, count - first);
    index.dropped_bytes = w.dropped_bytes;
    index.dropped_objects = w.dropped_objects;
    bool changed = w.start_offset > job->start_offset ||
                   (w.stopped && w.dropped_objects != job->index.dropped_objects);
    int committed = changed ? commit(job, &w, &index) : 0;
    job->work->oldest = w.oldest;
    job->work->oldest_at = w.stopped && committed == 0 ? w.start_offset : -1;
    return err != 0 ? err : committed;
}
