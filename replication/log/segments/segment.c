/* The files of a segment. segment_walk.c finds batches in them. */
#include "replication/log/segments/segment.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/crc32c.h"
#include "proto/base/mutant.h"

static const char *const suffixes[] = {".log", ".index", ".timeindex", ".txnindex", ".summary"};

static void name_indexes(struct segment *seg)
{
    char path[FS_PATH_MAX];
    segment_path(seg, ".index", path);
    index_rename(&seg->offsets, path);
    segment_path(seg, ".timeindex", path);
    index_rename(&seg->times, path);
    segment_path(seg, ".txnindex", path);
    txn_index_rename(&seg->txns, path);
}

struct segment *segment_new_with(const struct fs *fs, const char *folder, int64_t base_offset,
                                 const char *ending)
{
    char path[FS_PATH_MAX];
    struct segment *seg = mem_zalloc(sizeof(*seg));
    snprintf(path, sizeof(path), "%s/%020" PRId64, folder, base_offset);
    seg->fs = fs;
    seg->path = mem_strdup(path);
    seg->ending = ending;
    seg->base_offset = seg->end_offset = base_offset;
    seg->files = fs->files != nullptr ? file_cache_ref(fs->files) : file_cache_new(fs, 1);
    seg->log.file = FS_FILE_NONE;
    seg->log.fs = fs->files != nullptr ? fs : nullptr;
    seg->max_timestamp = seg->max_timestamp_offset = seg->first_timestamp = -1;
    mutex_init_brief(&seg->lock);
    atomic_init(&seg->refs, 1);
    atomic_init(&seg->named, false);
    atomic_init(&seg->sealed, false);
    atomic_init(&seg->indexed, false);
    index_init(&seg->offsets, fs, path, INDEX_OFFSET_KEY_SIZE);
    index_init(&seg->times, fs, path, INDEX_TIME_KEY_SIZE);
    txn_index_init(&seg->txns, fs, path);
    name_indexes(seg);
    return seg;
}

struct segment *segment_new(const struct fs *fs, const char *folder, int64_t base_offset)
{
    return segment_new_with(fs, folder, base_offset, "");
}

void segment_renamed(struct segment *seg)
{
    seg->ending = "";
    name_indexes(seg);
}

void segment_folder_renamed(struct segment *seg, const char *folder)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%020" PRId64, folder, seg->base_offset);
    free(seg->path);
    seg->path = mem_strdup(path);
    name_indexes(seg);
}

void segment_ref(struct segment *seg)
{
    atomic_fetch_add_explicit(&seg->refs, 1, memory_order_relaxed);
}

void segment_unref(struct segment *seg)
{
    if (seg == nullptr || atomic_fetch_sub_explicit(&seg->refs, 1, memory_order_acq_rel) > 1)
        return;
    held_drop(seg);
    mutex_deinit(&seg->lock);
    file_cache_remove(seg->files, &seg->log);
    file_cache_unref(seg->files);
    index_deinit(&seg->offsets);
    index_deinit(&seg->times);
    txn_index_deinit(&seg->txns);
    free(seg->path);
    free(seg);
}

int segment_keep_open(struct segment *seg)
{
    char path[FS_PATH_MAX];
    if (file_cache_acquire_open(seg->files, &seg->log))
        return 0;
    segment_path(seg, ".log", path);
    return file_cache_acquire(seg->files, &seg->log, path);
}

int segment_acquire(struct segment *seg)
{
    int err = held_write(seg);
    return err == 0 ? segment_keep_open(seg) : err;
}

/* For a change of the file, after which held batches would not fit it. */
static int acquire_for_change(struct segment *seg)
{
    int err = held_end(seg);
    return err == 0 ? segment_keep_open(seg) : err;
}

void segment_release(struct segment *seg)
{
    file_cache_release(seg->files, &seg->log);
}

int segment_pin(struct segment *seg)
{
    int err = segment_acquire(seg);
    if (err == 0)
        segment_ref(seg);
    return err;
}

void segment_unpin(void *owner)
{
    struct segment *seg = owner;
    segment_release(seg);
    segment_unref(seg);
}

int64_t segment_newest_ms(const struct segment *seg)
{
    return seg->max_timestamp >= 0 ? seg->max_timestamp : segment_written_ms(seg);
}

int64_t segment_written_ms(const struct segment *seg)
{
    char path[FS_PATH_MAX];
    segment_path(seg, ".log", path);
    int64_t written_ms = seg->fs->written_ms(seg->fs->arg, path);
    return written_ms >= 0 ? written_ms : seg->created_ms;
}

void segment_path(const struct segment *seg, const char *suffix, char path[FS_PATH_MAX])
{
    const char *parts[] = {seg->path, suffix, seg->ending};
    char *at = path;
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++)
        at = mempcpy(at, parts[i], strnlen(parts[i], (size_t)(path + FS_PATH_MAX - 1 - at)));
    *at = '\0';
}

int segment_create(struct segment *seg)
{
    char path[FS_PATH_MAX];
    segment_path(seg, ".log", path);
    struct fs_file file;
    int err = seg->fs->open(seg->fs->arg, path, FS_CREATE_NEW, &file);
    if (err != 0)
        return err;
    file_cache_add(seg->files, &seg->log, file);
    err = index_forget(&seg->offsets);
    if (err == 0)
        err = index_forget(&seg->times);
    if (err != 0 && segment_remove(seg) != 0)
        return err; /* the file is empty, and later counts as an empty segment */
    return err;
}

/* Needs no write of held batches, so it also works on a full disk. */
static int64_t header_read(struct segment *seg, int64_t position, uint8_t out[BATCH_HEADER_SIZE])
{
    struct file_range held;
    if (held_read(seg, position, BATCH_HEADER_SIZE, &held)) {
        memcpy(out, held.bytes, BATCH_HEADER_SIZE);
        held.release(held.owner);
        return BATCH_HEADER_SIZE;
    }
    int err = segment_keep_open(seg);
    if (err != 0)
        return err;
    int64_t got = seg->fs->read(seg->fs->arg, seg->log.file, out, BATCH_HEADER_SIZE, position);
    segment_release(seg);
    return got;
}

static int header_at(struct segment *seg, int64_t position, int64_t size, struct batch_header *h)
{
    uint8_t bytes[BATCH_HEADER_SIZE];
    if (position >= size)
        return 0;
    int64_t got = header_read(seg, position, bytes);
    if (got < 0)
        return (int)got;
    int err = batch_header_decode(slice_of(bytes, (size_t)got), h);
    if (err != 0)
        return err;
    /* Sums of offsets must not overflow. */
    bool possible =
        h->base_offset >= 0 && h->base_offset < INT64_MAX - INT32_MAX && h->last_offset_delta >= 0;
    return possible && position + batch_size(h) <= size ? 1 : -EBADMSG;
}

int segment_header_at(struct segment *seg, int64_t position, struct batch_header *h)
{
    return header_at(seg, position, seg->size, h);
}

int segment_check_crc(const struct segment *seg, int64_t position, const struct batch_header *h,
                      uint8_t *chunk)
{
    uint32_t crc = 0;
    int64_t end = position + batch_size(h);
    for (int64_t at = position + SEGMENT_CRC_FROM; at < end;) {
        size_t size = (size_t)MIN(end - at, (int64_t)SEGMENT_CRC_CHUNK);
        int64_t got = seg->fs->read(seg->fs->arg, seg->log.file, chunk, size, at);
        if (got < 0)
            return (int)got;
        if ((size_t)got != size)
            return -EBADMSG;
        crc = crc32c(crc, chunk, size);
        at += got;
    }
    return crc == h->crc ? 0 : -EBADMSG;
}

int segment_check_batch(struct segment *seg, int64_t position, const struct batch_header *h)
{
    int err = segment_acquire(seg);
    if (err != 0)
        return err;
    uint8_t *chunk = mem_alloc(SEGMENT_CRC_CHUNK);
    err = segment_check_crc(seg, position, h, chunk);
    free(chunk);
    segment_release(seg);
    return err;
}

int segment_check_offsets(struct segment *seg, int64_t position, const struct batch_header *h,
                          const struct segment_bounds *bounds)
{
    struct batch_header next;
    if (h->base_offset < bounds->offset || h->last_offset_delta < 0 ||
        h->base_offset - seg->base_offset > INT32_MAX - h->last_offset_delta)
        return -EBADMSG;
    if (h->base_offset == bounds->offset)
        return 0;
    position += batch_size(h);
    int found = header_at(seg, position, bounds->size, &next);
    if (found > 0 && next.base_offset >= batch_next_offset(h))
        return 0;
    /* The next header counts only if it belongs to a batch, and is no torn write. */
    int err = found > 0 ? segment_check_batch(seg, position, &next) : found;
    if (err != 0 && err != -EBADMSG)
        return err;
    return (found > 0 && err == 0) || batch_next_offset(h) > bounds->end_offset_max ? -EBADMSG : 0;
}

static int write_through(struct segment *seg, const uint8_t *bytes, size_t size)
{
    int err = held_end(seg);
    if (err == 0)
        err = fs_write_at(seg->fs, seg->log.file, bytes, size, seg->size);
    file_cache_wrote(seg->files, &seg->log);
    return err;
}

/* Takes off what a write that failed has left behind the last batch. While batches are held, the
 * file may end before that. */
static int excess_cut(struct segment *seg)
{
    int64_t size = seg->fs->size(seg->fs->arg, seg->log.file);
    if (size >= 0 && size <= seg->size)
        return 0;
    int err = seg->fs->truncate(seg->fs->arg, seg->log.file, seg->size);
    file_cache_wrote(seg->files, &seg->log);
    return err;
}

int segment_write(struct segment *seg, const uint8_t *bytes, size_t size, int *cut_error)
{
    *cut_error = 0;
    int err = segment_keep_open(seg);
    if (err != 0)
        return err;
    err = seg->holds ? held_append(seg, bytes, size) : 0;
    if (err == 0)
        err = write_through(seg, bytes, size);
    if (err < 0)
        *cut_error = excess_cut(seg);
    segment_release(seg);
    return MIN(err, 0);
}

int segment_reserve(struct segment *seg, int64_t size)
{
    int err = segment_acquire(seg);
    if (err != 0)
        return err;
    err = seg->fs->reserve(seg->fs->arg, seg->log.file, size);
    if (err != 0) /* frees what the call has taken */
        (void)!seg->fs->truncate(seg->fs->arg, seg->log.file, seg->size);
    segment_release(seg);
    return err;
}

int segment_trim(struct segment *seg)
{
    int err = segment_acquire(seg);
    if (err != 0)
        return err;
    err = seg->fs->truncate(seg->fs->arg, seg->log.file, seg->size);
    file_cache_wrote(seg->files, &seg->log);
    segment_release(seg);
    return err;
}

static int index_time(struct segment *seg)
{
    if (seg->max_timestamp < 0)
        return 0;
    return index_append(
        &seg->times,
        (struct index_entry){seg->max_timestamp, seg->max_timestamp_offset - seg->base_offset});
}

static int index_batch(struct segment *seg, const struct batch_header *h, int64_t position)
{
    int err = index_time(seg);
    int offset_err = index_append(
        &seg->offsets, (struct index_entry){batch_last_offset(h) - seg->base_offset, position});
    return err != 0 ? err : offset_err;
}

int segment_note(struct segment *seg, const struct batch_header *h, int64_t position,
                 int32_t index_interval_bytes)
{
    int err = 0;
    if (h->max_timestamp > seg->max_timestamp) {
        seg->max_timestamp = h->max_timestamp;
        seg->max_timestamp_offset = batch_last_offset(h);
    }
    if (position == 0)
        seg->first_timestamp = h->max_timestamp;
    if (seg->bytes_since_index > index_interval_bytes) {
        err = index_batch(seg, h, position);
        seg->bytes_since_index = 0;
    }
    seg->bytes_since_index += batch_size(h);
    seg->size = position + batch_size(h);
    seg->end_offset = batch_next_offset(h);
    seg->snapshot_crc = 0;
    return err;
}

/* Takes the largest timestamp from the time index. The batches that it covers are not read. */
static void load_times(struct segment *seg)
{
    seg->max_timestamp = seg->max_timestamp_offset = -1;
    if (seg->times.count == 0)
        return;
    seg->max_timestamp = seg->times.last.key;
    seg->max_timestamp_offset = seg->base_offset + seg->times.last.value;
}

int segment_load_tail(struct segment *seg)
{
    struct batch_header h;
    int64_t position = seg->offsets.count > 0 ? seg->offsets.last.value : 0;
    load_times(seg);
    seg->end_offset = seg->base_offset;
    seg->bytes_since_index = 0;
    seg->first_timestamp = -1;
    int found = segment_header_at(seg, 0, &h);
    if (found > 0)
        seg->first_timestamp = h.max_timestamp;
    while ((found = segment_header_at(seg, position, &h)) > 0) {
        if (h.base_offset < seg->end_offset || h.last_offset_delta < 0)
            return -EBADMSG;
        if (h.max_timestamp > seg->max_timestamp) {
            seg->max_timestamp = h.max_timestamp;
            seg->max_timestamp_offset = batch_last_offset(&h);
        }
        seg->end_offset = batch_next_offset(&h);
        seg->bytes_since_index += batch_size(&h);
        position += batch_size(&h);
    }
    if (found == 0 && position != seg->size)
        return -EBADMSG; /* the index goes beyond the log file */
    return found;
}

int segment_cut(struct segment *seg, int64_t size)
{
    int err = acquire_for_change(seg);
    if (err != 0)
        return err;
    err = seg->fs->truncate(seg->fs->arg, seg->log.file, size);
    file_cache_wrote(seg->files, &seg->log);
    segment_release(seg);
    if (err == 0)
        err = index_truncate(&seg->offsets, size);
    if (err != 0)
        return err;
    seg->size = size;
    seg->snapshot_crc = 0;
    seg->flushed_size = MIN(seg->flushed_size, size);
    seg->written_size = MIN(seg->written_size, size);
    err = segment_load_tail(seg); /* finds the end offset, which the time index needs */
    if (err == 0)
        err = index_truncate(&seg->times, seg->end_offset - seg->base_offset);
    if (err == 0)
        err = txn_index_truncate(&seg->txns, seg->end_offset);
    return err != 0 ? err : segment_load_tail(seg);
}

int segment_store_indexes(struct segment *seg)
{
    int err = index_time(seg);
    if (err == 0)
        err = index_store(&seg->offsets);
    if (err == 0)
        err = index_store(&seg->times);
    if (err == 0)
        err = txn_index_store(&seg->txns);
    return err;
}

bool segment_indexes_are_stored(const struct segment *seg)
{
    return seg->offsets.count_stored == seg->offsets.count &&
           seg->times.count_stored == seg->times.count &&
           seg->txns.count_stored == seg->txns.entries.count;
}

int segment_sync_indexes(struct segment *seg)
{
    int err = SYNC(OFFSET_INDEX, index_sync(&seg->offsets));
    if (err == 0)
        err = SYNC(TIME_INDEX, index_sync(&seg->times));
    return err == 0 ? txn_index_sync(&seg->txns) : err;
}

int segment_sync_batches(struct segment *seg)
{
    int err = held_end(seg);
    return err == 0 ? SYNC(FLUSH_BATCHES, file_cache_settle(seg->files, &seg->log)) : err;
}

int segment_settle(struct segment *seg)
{
    int err = MUTANT(MUTANT_HELD_STAYS_UNWRITTEN) ? 0 : held_end(seg);
    if (fs_is_full(err)) /* memory still has the batches */
        return err;
    if (err != 0)
        file_cache_fail(seg->files, &seg->log, fs_error_final(err));
    return fs_error_final(SYNC(SETTLED_BATCHES, file_cache_settle(seg->files, &seg->log)));
}

int segment_rename_deleted(struct segment *seg)
{
    int err = 0;
    for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++) {
        char from[FS_PATH_MAX], to[FS_PATH_MAX + 16];
        segment_path(seg, suffixes[i], from);
        snprintf(to, sizeof(to), "%s.deleted", from);
        int rc = seg->fs->rename(seg->fs->arg, from, to);
        if (rc != 0 && rc != -ENOENT && err == 0)
            err = rc;
    }
    return err;
}

static int remove_files(struct segment *seg, const char *ending)
{
    int err = 0;
    for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++) {
        char path[FS_PATH_MAX], full[FS_PATH_MAX + 16];
        segment_path(seg, suffixes[i], path);
        snprintf(full, sizeof(full), "%s%s", path, ending);
        int rc = seg->fs->remove(seg->fs->arg, full);
        if (rc != 0 && rc != -ENOENT && err == 0)
            err = rc;
    }
    return err;
}

int segment_remove(struct segment *seg)
{
    return remove_files(seg, "");
}

int segment_remove_deleted(struct segment *seg)
{
    return remove_files(seg, ".deleted");
}
