/*
 * Uploads records again whose object or page the store has lost.
 *
 * Any replica may put the very same bytes under the same key. That is not possible for a page, or
 * if the object comes out differently. Then the leader commits new objects in its place, as
 * compaction does. It commits only when all are stored, because the old ones may be intact.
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
    return err != 0
               ? err
               : read_back_check_objects(job, &(struct read_back_check){{*entry}, 1, 0, INT64_MAX});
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

/* Puts the last entries into pages, so that the head stays short. */
static int fold(struct job *job, struct buffer *entries)
{
    int fanout = job->options->fanout;
    for (;;) {
        struct tier_index index = {.entries = buffer_slice(entries)};
        struct tier_entry page;
        int first = tier_index_full_run(&index, fanout);
        if (first < 0)
            return 0;
        int err = job_put_page(job, tier_entries_part(index.entries, first, fanout), &page);
        if (err != 0)
            return err;
        entries->size = (size_t)first * TIER_ENTRY_SIZE;
        tier_entry_append(entries, &page);
    }
}

/* Stores `o` and further objects up to `end`, and appends their entries. */
static int put_all(struct job *job, struct object *o, int64_t end, struct buffer *entries)
{
    for (;;) {
        int64_t next = o->entry.end_offset;
        o->entry.compacted = true;
        tier_entry_append(entries, &o->entry);
        int err = put_as(job, o, &o->entry);
        if (err != 0 || (err = fold(job, entries)) != 0 || next >= end)
            return err;
        object_deinit(o);
        *o = (struct object){0};
        if ((err = object_make(job, o, next, end)) != 0)
            return err;
        if (o->ranges_count == 0)
            return -ENODATA;
    }
}

static int replace(struct job *job, struct object *o, const struct tier_entry *lost)
{
    struct buffer others = {0}, entries = {0};
    struct tier_index index = job->index;
    int err = put_all(job, o, lost->end_offset, &others);
    if (err == 0)
        err = exchange(job, index.entries, lost, buffer_slice(&others), &entries);
    index.entries = buffer_slice(&entries);
    index.compaction.replaced_version = job->head.version + 1;
    if (lost->base_offset < job->head.start_offset)
        index.dropped_bytes = index.dropped_objects = 0;
    job->work->oldest_at = -1;
    compact_drop(job->work);
    if (err == 0)
        err = job_commit(job, &index, &job->head);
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
        p != nullptr && log_start_offset(p->log) <= from && p->high_watermark >= lost->end_offset;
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
    if (made && stays_lost && leads)
        err = replace(job, &o, lost);
    if (err == 0)
        LOG_INFO("uploaded records again", "topic=" SLICE_FMT " partition=%d offset=%lld end=%lld",
                 SLICE_ARG(job->r->topic), job->r->index, (long long)from,
                 (long long)o.entry.end_offset);
    object_deinit(&o);
    return err;
}
