/* Reads a replica chunk by chunk, while it is written, compacted and deleted. */
#include "replication/verify/walk.h"

#include <errno.h>

#include "replication/log/log_parts.h"
#include "replication/replicas/mending.h"

#define CHANGED ERR_FETCH_SESSION_ID_NOT_FOUND

/* The segment of one step, as it was when the step began. */
struct place {
    struct segment *segment; /* pinned; NULL: the log has no more batches */
    int64_t size;
    bool closed;
};

/* If the index leads to no batch, the segment is read from its beginning. */
static void enter(struct walk *w, const struct log *log, struct segment *seg)
{
    struct batch_header h;
    int64_t position;
    bool found = segment_find(seg, w->offset, &position, &h) > 0;
    segment_ref(seg);
    segment_unref(w->segment);
    w->segment = seg;
    w->truncations = log_truncations(log);
    w->reading.position = found ? position : 0;
    w->reading.expected_offset = found ? h.base_offset : seg->base_offset;
}

static enum error_code place_find(struct walk *w, struct log *log, struct place *out)
{
    if (log == nullptr)
        return ERR_KAFKA_STORAGE_ERROR;
    if (w->offset < log_start_offset(log))
        return ERR_OFFSET_OUT_OF_RANGE;
    for (struct segment *seg = log_segment_at(log, w->offset); seg != nullptr;
         seg = log_segment_after(log, seg)) {
        bool stays = seg == w->segment && log_truncations(log) == w->truncations;
        if (seg->end_offset <= w->offset || (stays ? w->reading.position : 0) >= seg->size)
            continue;
        int err = segment_pin(seg);
        if (err != 0)
            return fs_is_short(err) ? ERR_REPLICA_NOT_AVAILABLE : ERR_KAFKA_STORAGE_ERROR;
        if (!stays)
            enter(w, log, seg);
        scrub_begin(&w->reading, log, seg);
        *out = (struct place){seg, seg->size, seg != log_active_segment(log)};
        break;
    }
    return ERR_NONE;
}

/* Reads the good batches of one chunk into w->batches. Returns the -errno of a bad one. */
static int read_chunk(struct walk *w, const struct place *at)
{
    struct segment *seg = at->segment;
    const struct fs *fs = seg->fs;
    int64_t from = w->reading.position;
    if (at->closed && from == 0)
        fs->uncache(fs->arg, seg->log.file, 0, at->size); /* so that the disk is read */
    int rc = scrub_step(seg, &w->reading, at->size);
    int64_t size = w->reading.position - from;
    buffer_clear(&w->batches);
    uint8_t *to = buffer_reserve(&w->batches, (size_t)size);
    int64_t got = size > 0 ? fs->read(fs->arg, seg->log.file, to, (size_t)size, from) : 0;
    if (got != size)
        return got < 0 ? (int)got : -EBADMSG;
    if (at->closed && size > 0)
        fs->uncache(fs->arg, seg->log.file, from, size);
    w->batches.size = (size_t)size;
    w->read_bytes += size;
    return MIN(rc, 0);
}

/* Notes the aborted transactions among the batches that were read. */
static enum error_code note_aborted(struct walk *w, const struct log *log)
{
    int64_t end = w->reading.expected_offset;
    if (log == nullptr)
        return ERR_KAFKA_STORAGE_ERROR;
    if (w->offset < log_start_offset(log))
        return ERR_OFFSET_OUT_OF_RANGE;
    if (log_truncations(log) != w->truncations)
        return CHANGED;
    vec_clear(&w->aborted);
    for (struct segment *seg = log_segment_at(log, w->offset); seg != nullptr;
         seg = log_segment_after(log, seg)) {
        const struct txn_index *ix = &seg->txns;
        FOR_EACH (txn, ix->entries.items, (ptrdiff_t)ix->entries.count) {
            if (txn->last_offset >= w->markers_below)
                return ERR_NONE;
            if (txn->last_offset >= w->offset && txn->first_offset < end)
                vec_push(&w->aborted, *txn);
            if (txn->last_offset >= w->offset && txn->last_stable_offset >= end)
                return ERR_NONE;
        }
    }
    return ERR_NONE;
}

static bool is_aborted(const struct walk *w, const struct batch_header *h)
{
    if (!batch_is_transactional(h) || batch_is_control(h))
        return false;
    FOR_EACH (txn, w->aborted.items, (ptrdiff_t)w->aborted.count)
        if (txn->producer_id == h->producer_id && txn->first_offset <= batch_last_offset(h) &&
            txn->last_offset > h->base_offset)
            return true;
    return false;
}

/* Returns 0 if all batches were visited, 1 if it stopped earlier, or -EBADMSG. */
static int visit_all(struct walk *w, int64_t to, walk_visit *visit, void *arg)
{
    struct slice batch, rest = buffer_slice(&w->batches);
    struct batch_header h;
    while (w->offset < to && batch_next(&rest, &batch, &h) > 0) {
        if (batch_next_offset(&h) <= w->offset)
            continue;
        int rc = h.base_offset < to ? visit(arg, batch, &h, is_aborted(w, &h)) : 0;
        if (rc >= 0)
            w->offset = MIN(batch_next_offset(&h), to);
        if (rc != 0)
            return rc;
    }
    return w->offset >= to;
}

static enum error_code damaged(struct walk *w, struct replica *r, const struct place *at, int err)
{
    if (err != -EBADMSG && err != -EIO)
        return ERR_KAFKA_STORAGE_ERROR;
    w->offset = w->reading.expected_offset;
    replica_found_damage(r, at->segment, &w->reading, err);
    return ERR_CORRUPT_MESSAGE;
}

enum error_code walk_step(struct walk *w, struct replica *r, int64_t to, walk_visit *visit,
                          void *arg)
{
    struct place at = {0};
    mutex_lock(&r->lock);
    enum error_code err = place_find(w, replica_log(r), &at);
    mutex_unlock(&r->lock);
    if (err == ERR_NONE && at.segment == nullptr)
        w->offset = to;
    if (at.segment == nullptr)
        return err;
    int bad = read_chunk(w, &at);
    mutex_lock(&r->lock);
    err = note_aborted(w, replica_log(r));
    mutex_unlock(&r->lock);
    int stopped = err == ERR_NONE ? visit_all(w, to, visit, arg) : 1;
    if (stopped < 0)
        err = ERR_CORRUPT_MESSAGE; /* its checksum is right, so there is nothing to repair */
    if (stopped == 0 && bad != 0)
        err = damaged(w, r, &at, bad);
    if (stopped != 0) { /* `reading` is ahead of the offset */
        segment_unref(w->segment);
        w->segment = nullptr;
    }
    segment_unpin(at.segment);
    return err;
}

void walk_deinit(struct walk *w)
{
    segment_unref(w->segment);
    scrub_reading_deinit(&w->reading);
    buffer_deinit(&w->batches);
    vec_deinit(&w->aborted);
    *w = (struct walk){0};
}
