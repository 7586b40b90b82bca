/* Checks and rebuilds the indexes of an open log: see index_audit.h. */
#include "replication/log/recovery/index_audit.h"

#include <errno.h>

#include "proto/base/mutant.h"
#include "proto/base/waiting.h"
#include "replication/log/log_internal.h"
#include "replication/log/recovery/hidden_indexes.h"
#include "replication/log/summary.h"

/* --- Checking --- */

static void take_index(struct audited_index *to, const struct index *ix)
{
    size_t stored = (size_t)index_size_bytes(ix) - ix->pending.size;
    *to = (struct audited_index){.count_stored = ix->count_stored, .count = ix->count};
    (void)buffer_reserve(&to->bytes, stored + 1);
    to->bytes.size = stored;
    buffer_append_slice(&to->bytes, buffer_slice(&ix->pending));
}

void index_audit_init(struct index_audit *a, struct segment *seg)
{
    *a = (struct index_audit){
        .seg = seg, .max_timestamp = -1, .noted_timestamp = seg->max_timestamp};
    take_index(&a->offsets, &seg->offsets);
    take_index(&a->times, &seg->times);
    FOR_EACH (txn, seg->txns.entries.items, (ptrdiff_t)seg->txns.entries.count)
        vec_push(&a->aborted, *txn);
}

void index_audit_deinit(struct index_audit *a)
{
    buffer_deinit(&a->offsets.bytes);
    buffer_deinit(&a->times.bytes);
    vec_deinit(&a->aborted);
    map_deinit(&a->open);
}

int index_audit_load(struct index_audit *a)
{
    int err = index_read(&a->seg->offsets, a->offsets.count_stored, a->offsets.bytes.data);
    if (err == 0)
        err = index_read(&a->seg->times, a->times.count_stored, a->times.bytes.data);
    a->wrong = err != 0;
    return fs_is_short(err) ? err : 0;
}

/* Takes the next entry if its value is at most `value`. */
static bool take_entry(struct audited_index *from, const struct index *ix, int64_t value,
                       struct index_entry *entry)
{
    if (from->next == from->count)
        return false;
    *entry = index_entry_at(ix, from->bytes.data, from->next);
    from->next += entry->value <= value;
    return entry->value <= value;
}

/* A transaction may have begun in an earlier segment, and one without records has no entry. So an
 * entry is only required for one that has records here. */
static void audit_txns(struct index_audit *a, const struct batch_header *h, struct slice batch)
{
    struct control_record marker;
    int64_t id = h->producer_id;
    const struct aborted_txn *txn =
        a->next_aborted < a->aborted.count ? &a->aborted.items[a->next_aborted] : nullptr;
    if (!batch_is_control(h)) {
        if (batch_is_transactional(h) && map_find(&a->open, MAP_KEY(id)) == nullptr)
            map_put(&a->open, MAP_KEY(id),
                    (void *)(intptr_t)(h->base_offset - a->seg->base_offset + 1));
        return;
    }
    int64_t first = (intptr_t)map_remove(&a->open, MAP_KEY(id)) - 1; /* -1: none */
    bool aborts = batch_control_decode(batch, &marker) == 0 && marker.type == CONTROL_ABORT;
    bool listed = txn != nullptr && txn->last_offset == h->base_offset;
    a->next_aborted += listed;
    if (listed)
        a->txns_wrong |= !aborts || txn->producer_id != id ||
                         (first >= 0 && txn->first_offset > a->seg->base_offset + first);
    else
        a->txns_wrong |= aborts && first >= 0;
}

void index_audit_batch(struct index_audit *a, int64_t position, const struct batch_header *h,
                       struct slice batch)
{
    struct index_entry entry;
    int64_t last = batch_last_offset(h) - a->seg->base_offset;
    a->max_timestamp = MAX(a->max_timestamp, h->max_timestamp);
    while (!a->wrong && take_entry(&a->offsets, &a->seg->offsets, position, &entry))
        a->wrong = entry.value != position || entry.key != last;
    while (!a->wrong && take_entry(&a->times, &a->seg->times, last, &entry))
        a->wrong = entry.key != a->max_timestamp || entry.key != h->max_timestamp;
    audit_txns(a, h, batch);
}

void index_audit_end(struct index_audit *a)
{
    a->wrong |= a->offsets.next < a->offsets.count || a->times.next < a->times.count ||
                a->max_timestamp != a->noted_timestamp;
    a->txns_wrong |= a->next_aborted < a->aborted.count;
}

/* --- Rebuilding --- */

int index_rebuild(const struct segment *seg, int64_t size, int32_t interval_bytes,
                  struct segment **made)
{
    char folder[FS_PATH_MAX];
    uint8_t bytes[BATCH_HEADER_SIZE];
    struct batch_header h;
    fs_folder_of(seg->path, folder);
    struct segment *to = *made = segment_new_with(seg->fs, folder, seg->base_offset, ".new.tmp");
    int err = index_forget(&to->offsets);
    if (err == 0)
        err = index_forget(&to->times);
    while (err == 0 && to->size < size) {
        int64_t got = seg->fs->read(seg->fs->arg, seg->log.file, bytes, sizeof(bytes), to->size);
        err = got < 0 ? (int)got : batch_header_decode(slice_of(bytes, (size_t)got), &h);
        if (err == 0)
            err = segment_note(to, &h, to->size, interval_bytes);
    }
    if (err == 0)
        err = segment_store_indexes(to);
    return err == 0 ? SYNC(REBUILT_INDEXES, segment_sync_indexes(to)) : err;
}

int index_rebuild_swap(struct log *log, struct segment *seg, const struct segment *made)
{
    int err = index_replace(&seg->offsets, &made->offsets);
    if (err == 0)
        err = index_replace(&seg->times, &made->times);
    if (err != 0)
        return err;
    seg->max_timestamp = made->max_timestamp;
    seg->max_timestamp_offset = made->max_timestamp_offset;
    seg->first_timestamp = made->first_timestamp;
    seg->bytes_since_index = made->bytes_since_index;
    summary_store(log, seg);
    return 0;
}

enum error_code log_replay_from(struct log *log, const struct segment *seg, int64_t now_ms)
{
    log->compaction = nullptr; /* it was planned with the old state */
    size_t first = log_segment_floor(log, seg->base_offset), end = log->segments.count;
    waiting_allow_begin(); /* this is rare, and reads all these segments with the lock anyway */
    int err = hidden_indexes_hide(log, first, end);
    if (err == 0)
        err = log_rebuild_producers(log, seg->base_offset, now_ms);
    for (size_t i = first; err == 0 && i < end; i++) {
        log->segments.items[i]->snapshot_crc = 0;
        atomic_store(&log->segments.items[i]->indexed, false);
    }
    if (err == 0)
        err = hidden_indexes_store(log, first, end);
    if (err == 0)
        err = hidden_indexes_show(log, first, end);
    waiting_allow_end();
    return err == 0 ? ERR_NONE : log_half_done(log, "rebuild producer state", err);
}

enum error_code log_finish_indexes(struct log *log, const struct segment *seg)
{
    size_t at = log_segment_floor(log, seg->base_offset);
    waiting_allow_begin(); /* this is rare */
    int err = hidden_indexes_store(log, at, at + 1);
    if (err == 0 && segment_indexes_are_stored(seg))
        err = hidden_indexes_show(log, at, at + 1);
    waiting_allow_end();
    return err == 0 || fs_is_short(err) ? ERR_NONE : log_half_done(log, "store index", err);
}
