/*
 * The node is not told of the copy. This is how each of its changes is dealt with:
 *
 *   append                 the last segment ends before the first batch that is not whole
 *   retention, compaction  all segments are opened first, and open files keep their content
 *   truncation             records that replace others have a new leader epoch, so the newest epoch
 *                          must be the same before and after the copy
 */
#include "replication/copy/log_copy.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "replication/log/compact.h"
#include "replication/log/log_internal.h"
#include "replication/log/partition_metadata.h"

#define CHUNK_BYTES    (1 << 20)
#define TEXT_BYTES_MAX 4096

struct held {
    int64_t base_offset;
    struct fs_file file;
    struct stat status; /* when it was opened */
};

struct listing {
    VEC(struct held) segments;
    bool swapping; /* a compaction is replacing files */
};

static void name_segment(const char *dir, int64_t base_offset, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/%020" PRId64 ".log", dir, base_offset);
}

static int of_target(int err, struct log_copied *out)
{
    out->write_failed = out->write_failed || err != 0;
    return err;
}

/* --- The segments of one moment --- */

static int listing_add(void *arg, const char *name)
{
    struct listing *l = arg;
    struct held seg = {.file = FS_FILE_NONE};
    if (log_parse_name(name, ".log", &seg.base_offset))
        vec_push(&l->segments, seg);
    l->swapping = l->swapping || strcmp(name, COMPACT_SWAP_FILE) == 0;
    return 0;
}

static void listing_close(const struct fs *fs, struct listing *l)
{
    FOR_EACH (seg, l->segments.items, l->segments.count)
        if (seg->file.fd >= 0)
            fs->close(fs->arg, seg->file);
    vec_deinit(&l->segments);
}

/* Checks that the folder still begins with the files that were opened. */
static int listing_confirm(const struct log_copy *c, const struct listing *l)
{
    struct listing now = {0};
    int err = c->fs->list(c->fs->arg, c->from, listing_add, &now);
    if (err == 0 && (l->swapping || now.swapping || now.segments.count < l->segments.count))
        err = -EAGAIN;
    for (size_t i = 0; err == 0 && i < l->segments.count; i++) {
        char path[FS_PATH_MAX];
        struct stat status;
        name_segment(c->from, now.segments.items[i].base_offset, path);
        if (stat(path, &status) != 0 || status.st_ino != l->segments.items[i].status.st_ino)
            err = -EAGAIN;
    }
    listing_close(c->fs, &now);
    return err;
}

static int listing_open(const struct log_copy *c, struct listing *l)
{
    int err = c->fs->list(c->fs->arg, c->from, listing_add, l);
    for (size_t i = 0; err == 0 && i < l->segments.count; i++) {
        struct held *seg = &l->segments.items[i];
        char path[FS_PATH_MAX];
        name_segment(c->from, seg->base_offset, path);
        err = c->fs->open(c->fs->arg, path, FS_READ, &seg->file);
        if (err == 0 && fstat(seg->file.fd, &seg->status) != 0)
            err = -errno;
    }
    if (err == 0)
        err = listing_confirm(c, l);
    return err == -ENOENT ? -EAGAIN : err;
}

/* --- One segment --- */

/* Returns the size of the valid batches at the start of `bytes`. */
static size_t take_batches(const struct log_copy *c, struct slice bytes, struct log_copied *out)
{
    struct slice batch;
    struct batch_header h;
    size_t size = 0;
    while (batch_next(&bytes, &batch, &h) > 0 && h.base_offset >= out->end_offset &&
           h.base_offset < INT64_MAX - INT32_MAX && batch_crc_matches(batch)) {
        if (c->each != NULL)
            c->each(c->arg, &h);
        out->end_offset = batch_next_offset(&h);
        out->records += h.records_count;
        size += batch.size;
    }
    return size;
}

static int read_chunk(const struct fs *fs, const struct held *seg, int64_t position, int64_t size,
                      struct buffer *chunk)
{
    buffer_clear(chunk);
    uint8_t *room = buffer_reserve(chunk, (size_t)size);
    int64_t got = fs->read(fs->arg, seg->file, room, (size_t)size, position);
    chunk->size = (size_t)MAX(got, 0);
    return (int)MIN(got, 0);
}

/* *whole is true if the file has nothing but batches. */
static int copy_batches(const struct log_copy *c, const struct held *seg, struct fs_file target,
                        bool *whole, struct log_copied *out)
{
    struct buffer chunk = {0};
    struct batch_header h;
    int64_t position = 0, left = seg->status.st_size;
    int err = 0;
    while (err == 0 && left > 0) {
        err = read_chunk(c->fs, seg, position, MIN(left, CHUNK_BYTES), &chunk);
        if (err == 0 && batch_header_decode(buffer_slice(&chunk), &h) == 0 &&
            batch_size(&h) > CHUNK_BYTES && batch_size(&h) <= left)
            err = read_chunk(c->fs, seg, position, batch_size(&h), &chunk);
        size_t size = take_batches(c, buffer_slice(&chunk), out);
        if (size == 0)
            break;
        err = of_target(fs_write_at(c->fs, target, chunk.data, size, position), out);
        position += (int64_t)size;
        left -= (int64_t)size;
    }
    buffer_deinit(&chunk);
    out->bytes += position;
    *whole = left == 0;
    return err;
}

/* `next` is NULL for the last segment. */
static int copy_segment(const struct log_copy *c, const struct held *seg, const struct held *next,
                        struct log_copied *out)
{
    /* The time stays: it is the age of records without a timestamp, and rsync compares it. */
    const struct timespec times[] = {seg->status.st_atim, seg->status.st_mtim};
    char path[FS_PATH_MAX];
    struct fs_file target;
    bool whole;
    name_segment(c->to, seg->base_offset, path);
    int err = of_target(c->fs->open(c->fs->arg, path, FS_CREATE_NEW, &target), out);
    if (err != 0)
        return err;
    int64_t records_before = out->records;
    out->end_offset = out->closed_end = seg->base_offset;
    err = copy_batches(c, seg, target, &whole, out);
    int64_t offsets = (next != NULL ? next->base_offset : out->end_offset) - seg->base_offset;
    if (out->records - records_before < offsets)
        out->compacted_ms = MAX(out->compacted_ms, (int64_t)seg->status.st_mtim.tv_sec * 1000);
    (void)futimens(target.fd, times);
    if (err == 0)
        err = of_target(c->fs->sync(c->fs->arg, target), out);
    c->fs->uncache(c->fs->arg, target, 0, seg->status.st_size);
    c->fs->close(c->fs->arg, target);
    if (err != 0 || next == NULL || out->end_offset == next->base_offset)
        return err;
    out->gaps_end = next->base_offset;
    return whole && out->end_offset < next->base_offset ? 0 : -EBADMSG;
}

/* The earlier copy must have the next segment, too. Then this one was closed, and was checked. */
static bool link_segment(const struct log_copy *c, const struct held *seg, const struct held *next)
{
    char from[FS_PATH_MAX], to[FS_PATH_MAX];
    struct stat old;
    name_segment(c->earlier, next->base_offset, from);
    if (access(from, F_OK) != 0)
        return false;
    name_segment(c->earlier, seg->base_offset, from);
    name_segment(c->to, seg->base_offset, to);
    return stat(from, &old) == 0 && old.st_ino != seg->status.st_ino &&
           old.st_size == seg->status.st_size && old.st_mtim.tv_sec == seg->status.st_mtim.tv_sec &&
           old.st_mtim.tv_nsec == seg->status.st_mtim.tv_nsec && link(from, to) == 0;
}

/* --- The folder --- */

static int check_topic(const struct log_copy *c, const char *dir)
{
    struct uuid id;
    int64_t made_ms;
    int err = partition_metadata_read(c->fs, dir, &id, &made_ms);
    return err == -EBADMSG || (err == 0 && !uuid_equal(id, c->topic_id)) ? -ENOENT : err;
}

/* Returns -1 if the folder names none. */
static int32_t newest_epoch(const struct log_copy *c)
{
    char path[FS_PATH_MAX];
    struct epochs epochs;
    snprintf(path, sizeof(path), "%s/" LOG_EPOCHS_FILE, c->from);
    epochs_init(&epochs, c->fs, path);
    int32_t epoch = epochs_load(&epochs) == 0 ? epochs_latest(&epochs, NULL) : -1;
    epochs_deinit(&epochs);
    return epoch;
}

static int copy_text(const struct log_copy *c, const char *name, struct log_copied *out)
{
    char path[FS_PATH_MAX], *text;
    snprintf(path, sizeof(path), "%s/%s", c->from, name);
    int err = fs_read_text(c->fs, path, &text, TEXT_BYTES_MAX);
    if (err != 0)
        return err == -ENOENT ? 0 : err;
    snprintf(path, sizeof(path), "%s/%s", c->to, name);
    err = fs_put_text(c->fs, path, text);
    free(text);
    return of_target(err == 0 ? fs_sync_path(c->fs, path) : err, out);
}

static int copy_files(const struct log_copy *c, struct log_copied *out)
{
    struct listing l = {0};
    int32_t epoch = newest_epoch(c);
    bool links = c->earlier != NULL && check_topic(c, c->earlier) == 0;
    int err = copy_text(c, LOG_METADATA_FILE, out);
    if (err == 0)
        err = copy_text(c, LOG_START_FILE, out);
    if (err == 0)
        err = listing_open(c, &l);
    for (size_t i = 0; err == 0 && i < l.segments.count; i++) {
        const struct held *seg = &l.segments.items[i];
        const struct held *next = i + 1 < l.segments.count ? seg + 1 : NULL;
        if (links && next != NULL && link_segment(c, seg, next))
            out->bytes += seg->status.st_size;
        else
            err = copy_segment(c, seg, next, out);
    }
    listing_close(c->fs, &l);
    if (err == 0 && (newest_epoch(c) != epoch || check_topic(c, c->from) != 0))
        err = -EAGAIN;
    return err == 0 ? of_target(c->fs->sync_dir(c->fs->arg, c->to), out) : err;
}

int log_copy(const struct log_copy *c, struct log_copied *out)
{
    *out = (struct log_copied){0};
    int err = check_topic(c, c->from);
    if (err == 0 && mkdir(c->to, 0755) != 0)
        err = of_target(-errno, out);
    if (err != 0)
        return err;
    err = copy_files(c, out);
    int left = err != 0 ? of_target(log_remove_folder(c->fs, c->to), out) : 0;
    return left != 0 ? left : err;
}

int log_copy_shorten(const struct fs *fs, const char *dir, int64_t bytes)
{
    struct listing l = {0};
    int err = fs->list(fs->arg, dir, listing_add, &l);
    for (size_t i = 0; err == 0 && i < l.segments.count; i++) {
        char path[FS_PATH_MAX];
        struct stat status;
        name_segment(dir, l.segments.items[i].base_offset, path);
        if (stat(path, &status) != 0) {
            err = -errno;
            break;
        }
        if (bytes < 0)
            err = fs->remove(fs->arg, path);
        else if (bytes < status.st_size)
            err = truncate(path, bytes) == 0 ? fs_sync_path(fs, path) : -errno;
        bytes -= status.st_size;
    }
    listing_close(fs, &l);
    return err == 0 ? fs->sync_dir(fs->arg, dir) : err;
}
