/*
 * Uploads records again whose object or page the store has lost.
 *
 * Any replica may put the very same bytes under the same key. That is not possible for a page, or
 * if the object comes out differently. Then the leader commits a new object in its place, as
 * compaction does. What does not fit in stays an entry without an object, and is next.
 */
#include <errno.h>

#include "proto/base/logging.h"
#include "replication/tier/object.h"

static int put_as(struct job *job, const struct object *o, const struct tier_entry *entry)
{
    struct store_call call = {.parts = o->parts, .parts_count = o->ranges_count + 1};
    tier_entry_key(&job->place, entry, call.key);
    *job->outcome = (struct tier_outcome){0};
    int err = job_call(job->hands, STORE_PUT, &call, job->outcome);
    store_call_deinit(&call);
    return err != 0 ? err : objects_check(job, &(struct objects_check){{*entry}, 1, 0, INT64_MAX});
}

/* Appends the entries to `out`, with `others` in the place of `lost`. */
static int exchange(struct job *job, struct slice entries, const struct tier_entry *lost,
                    struct slice others, struct buffer *out)
{
    int err = 0, at = tier_entries_find(entries, lost->end_offset - 1);
    struct tier_entry e = tier_entry_at(entries, at);
    buffer_append_slice(out, tier_entries_part(entries, 0, at));
    if (tier_entry_is(&e, lost)) {
        buffer_append_slice(out, others);
    } else {
        struct slice inner;
        struct buffer changed = {0};
        if ((err = job_page(job, &e, &inner)) == 0 &&
            (err = exchange(job, inner, lost, others, &changed)) == 0)
            err = job_put_page(job, buffer_slice(&changed), &e);
        tier_entry_append(out, &e);
        buffer_deinit(&changed);
    }
    buffer_append_slice(out,
                        tier_entries_part(entries, at + 1, tier_entries_count(entries) - at - 1));
    return err;
}

static int replace(struct job *job, struct object *o, const struct tier_entry *lost)
{
    struct buffer others = {0}, entries = {0};
    struct tier_index index = job->index;
    struct tier_entry rest = *lost;
    o->entry.compacted = true;
    rest.base_offset = o->entry.end_offset;
    rest.bytes = MAX(lost->bytes - o->entry.bytes, (int64_t)1);
    rest.objects = 1;
    rest.level = 0;
    tier_entry_append(&others, &o->entry);
    if (rest.base_offset < rest.end_offset)
        tier_entry_append(&others, &rest);
    int err = put_as(job, o, &o->entry);
    if (err == 0)
        err = exchange(job, index.entries, lost, buffer_slice(&others), &entries);
    index.entries = buffer_slice(&entries);
    index.compaction.replaced_version = job->head.version + 1;
    if (lost->base_offset < job->head.start_offset)
        index.dropped_bytes = index.dropped_objects = 0;
    job->work->oldest_at = -1;
    compact_drop(job->work);
    if (err == 0 && (err = job_commit(job, &index, &job->head)) == 0)
        job->work->read_back.suspect = rest;
    buffer_deinit(&others);
    buffer_deinit(&entries);
    return err;
}

int upload_again(struct job *job, const struct tier_entry *lost)
{
    struct object o = {0};
    int64_t from = MAX(lost->base_offset, job->head.start_offset);
    mutex_lock(&job->r->lock);
    const struct partition *p = job_partition(job);
    bool has =
        p != NULL && log_start_offset(p->log) <= from && p->high_watermark >= lost->end_offset;
    bool leads =
        has && job->leader_epoch >= 0 && partition_check_leader(p, job->leader_epoch) == ERR_NONE;
    mutex_unlock(&job->r->lock);
    int err = has ? object_make(job, &o, from, lost->end_offset) : -ENODATA;
    bool made = err == 0 && o.ranges_count > 0;
    if (made && lost->level == 0 && o.entry.bytes == lost->bytes &&
        tier_entry_matches(lost, buffer_slice(&o.footer)))
        err = put_as(job, &o, lost);
    else if (err == 0)
        err = -ENODATA;
    bool stays_lost = err == -ENODATA || err == -EACCES || err == -EBADMSG; /* not overwritten */
    if (made && stays_lost && leads && job->options->may_replace)
        err = replace(job, &o, lost);
    if (err == 0)
        LOG_INFO("uploaded records again", "topic=" SLICE_FMT " partition=%d offset=%lld end=%lld",
                 SLICE_ARG(job->r->topic), job->r->index, (long long)from,
                 (long long)o.entry.end_offset);
    object_deinit(&o);
    return err;
}
