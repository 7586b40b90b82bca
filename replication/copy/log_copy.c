/*
 * The node is not told of the copy. This is how each of its changes is dealt with:
 *
 *   append                 the last segment ends before the first batch that is not whole
 *   a write that waits     its batches come from the journal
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

#include "proto/base/crc32c.h"
#include "proto/base/mutant.h"
#include "replication/copy/checksums.h"
#include "replication/copy/journal_ends.h"
#include "replication/log/cleanup/compact.h"
#include "replication/log/files/file_names.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_parts.h"
#include "replication/log/log_start.h"

constexpr int CHUNK_BYTES = 1 << 20;
constexpr int TEXT_BYTES_MAX = 4096;

struct held {
    int64_t base_offset;
    struct fs_file file;
    struct stat status; /* when it was opened */
};

struct listing {
    VEC(struct held) segments;
    bool swapping; /* a compaction is replacing files */
};

struct copying {
    const struct log_copy *c;
    struct log_copied *out;
    int64_t bytes_max;
    struct checksums found;   /* of the files so far */
    struct checksums wanted;  /* of a backup that is read */
    struct checksums earlier; /* of c->earlier */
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

static const char *last_name(const char *path)
{
    return strrchr(path, '/') + 1;
}

/* Notes the first damaged file. */
static int damage_in(const char *name, int err, struct log_copied *out)
{
    if (err != 0 && !out->write_failed && out->damaged_file[0] == '\0')
        snprintf(out->damaged_file, sizeof(out->damaged_file), "%s", name);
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
    return err == -ENOENT && !c->from_backup ? -EAGAIN : err;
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
        if (c->each != nullptr)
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

/* Copies the valid batches at the start of `bytes`, and moves *position behind them. Returns how
 * many bytes they have, or -errno. */
static int64_t put_batches(struct copying *k, struct slice bytes, struct fs_file target,
                           int64_t *position, uint32_t *crc)
{
    size_t size = take_batches(k->c, bytes, k->out);
    int err = size > 0 && k->c->to != nullptr
                  ? of_target(fs_write_at(k->c->fs, target, bytes.data, size, *position), k->out)
                  : 0;
    *crc = crc32c(*crc, bytes.data, size);
    *position += (int64_t)size;
    return err != 0 ? err : (int64_t)size;
}

/* These two copy the next batches, as put_batches(). `left` is what the file has from there on. */
static int64_t next_of_file(struct copying *k, const struct held *seg, struct fs_file target,
                            struct buffer *chunk, int64_t left, int64_t *position, uint32_t *crc)
{
    struct batch_header h;
    int err = read_chunk(k->c->fs, seg, *position, MIN(left, CHUNK_BYTES), chunk);
    if (err == 0 && batch_header_decode(buffer_slice(chunk), &h) == 0 &&
        batch_size(&h) > CHUNK_BYTES && batch_size(&h) <= left)
        err = read_chunk(k->c->fs, seg, *position, batch_size(&h), chunk);
    return err != 0 ? err : put_batches(k, buffer_slice(chunk), target, position, crc);
}

static int64_t next_of_journal(struct copying *k, const struct held *seg, struct fs_file target,
                               int64_t *position, uint32_t *crc)
{
    struct slice bytes;
    if (k->c->ends == nullptr)
        return 0;
    int err = journal_ends_find(k->c->ends, k->c->from, seg->base_offset, *position, &bytes);
    return err != 0 || bytes.size == 0 ? err : put_batches(k, bytes, target, position, crc);
}

/* *whole is true if there was nothing but batches. A power cut can leave holes, so the file may go
 * on behind what the journal has. */
static int copy_batches(struct copying *k, const struct held *seg, struct fs_file target,
                        bool *whole, uint32_t *crc)
{
    struct buffer chunk = {0};
    int64_t position = 0, end = MIN((int64_t)seg->status.st_size, k->bytes_max - k->out->bytes);
    int64_t done = 1;
    while (done > 0) {
        done = next_of_journal(k, seg, target, &position, crc);
        if (done == 0 && position < end)
            done = next_of_file(k, seg, target, &chunk, end - position, &position, crc);
    }
    buffer_deinit(&chunk);
    k->out->bytes += position;
    *whole = position >= end;
    return (int)done;
}

/* Copies the batches to a new file, if there is a target. */
static int copy_to_file(struct copying *k, const struct held *seg, bool *whole, uint32_t *crc)
{
    /* The time stays: it is the age of records without a timestamp, and rsync compares it. */
    const struct timespec times[] = {seg->status.st_atim, seg->status.st_mtim};
    const struct fs *fs = k->c->fs;
    char path[FS_PATH_MAX];
    struct fs_file target = FS_FILE_NONE;
    if (k->c->to == nullptr)
        return copy_batches(k, seg, target, whole, crc);
    name_segment(k->c->to, seg->base_offset, path);
    int err = of_target(fs->open(fs->arg, path, FS_CREATE_NEW, &target), k->out);
    if (err != 0)
        return err;
    err = copy_batches(k, seg, target, whole, crc);
    (void)futimens(target.fd, times);
    if (err == 0)
        err = of_target(SYNC(COPIED_SEGMENT, fs->sync(fs->arg, target)), k->out);
    fs->uncache(fs->arg, target, 0, seg->status.st_size);
    fs->close(fs->arg, target);
    return err;
}

/* The next file that the backup must have; NULL: there is none, or no list. */
static const struct file_checksum *next_wanted(const struct copying *k)
{
    size_t at = k->found.files.count;
    return at < k->wanted.files.count ? &k->wanted.files.items[at] : nullptr;
}

/* `next` is NULL for the last segment. */
static int copy_segment(struct copying *k, const struct held *seg, const struct held *next)
{
    const struct file_checksum *wanted = next_wanted(k);
    struct log_copied *out = k->out;
    char path[FS_PATH_MAX];
    bool whole = false;
    uint32_t crc = 0;
    name_segment(k->c->from, seg->base_offset, path);
    const char *name = last_name(path);
    if (k->wanted.files.count > 0 && (wanted == nullptr || strcmp(wanted->name, name) != 0))
        return damage_in(wanted != nullptr ? wanted->name : name, -EBADMSG, out);
    int64_t records_before = out->records;
    out->end_offset = out->closed_end = seg->base_offset;
    out->written_ms =
        (int64_t)seg->status.st_mtim.tv_sec * 1000 + seg->status.st_mtim.tv_nsec / 1000000;
    int err = copy_to_file(k, seg, &whole, &crc);
    checksums_add(&k->found, name, crc);
    int64_t offsets = (next != nullptr ? next->base_offset : out->end_offset) - seg->base_offset;
    if (out->records - records_before < offsets)
        out->compacted_ms = MAX(out->compacted_ms, out->written_ms);
    bool differs = wanted != nullptr && wanted->crc != crc;
    if (!differs || !whole) /* otherwise any of its batches may be the damaged one */
        out->sound_bytes = out->bytes;
    if (err == 0 && differs)
        err = -EBADMSG;
    if (err == 0 && next != nullptr && out->end_offset != next->base_offset) {
        out->gaps_end = next->base_offset;
        err = whole && out->end_offset < next->base_offset ? 0 : -EBADMSG;
    }
    return damage_in(name, err, out);
}

/* Reads a file of the earlier copy. If that has no checksums, the node's file is the measure. */
static bool is_sound(struct copying *k, const struct held *seg, const char *path, uint32_t *crc)
{
    const struct file_checksum *noted = checksums_find(&k->earlier, last_name(path));
    char live[FS_PATH_MAX];
    uint32_t live_crc;
    if (checksum_of_file(k->c->fs, path, crc) != 0)
        return false;
    if (noted != nullptr)
        return noted->crc == *crc;
    name_segment(k->c->from, seg->base_offset, live);
    return checksum_of_file(k->c->fs, live, &live_crc) == 0 && live_crc == *crc;
}

/* The earlier copy must have the next segment, too. Then this one was closed, and was checked. */
static bool link_segment(struct copying *k, const struct held *seg, const struct held *next)
{
    const struct log_copy *c = k->c;
    char from[FS_PATH_MAX], to[FS_PATH_MAX];
    struct stat old;
    uint32_t crc;
    name_segment(c->earlier, next->base_offset, from);
    if (access(from, F_OK) != 0)
        return false;
    name_segment(c->earlier, seg->base_offset, from);
    name_segment(c->to, seg->base_offset, to);
    if (stat(from, &old) != 0 || old.st_ino == seg->status.st_ino ||
        old.st_size != seg->status.st_size || old.st_mtim.tv_sec != seg->status.st_mtim.tv_sec ||
        old.st_mtim.tv_nsec != seg->status.st_mtim.tv_nsec)
        return false;
    if (!is_sound(k, seg, from, &crc)) {
        k->out->earlier_is_damaged = true;
        return false;
    }
    if (link(from, to) != 0)
        return false;
    checksums_add(&k->found, last_name(to), crc);
    k->out->bytes += seg->status.st_size;
    return true;
}

static int copy_segments(struct copying *k, bool links)
{
    struct listing l = {0};
    int err = listing_open(k->c, &l);
    for (size_t i = 0; err == 0 && i < l.segments.count; i++) {
        const struct held *seg = &l.segments.items[i];
        int64_t left = k->bytes_max - k->out->bytes;
        bool last = i + 1 == l.segments.count || left <= seg->status.st_size;
        const struct held *next = last ? nullptr : seg + 1;
        if (!links || last || !link_segment(k, seg, next))
            err = copy_segment(k, seg, next);
        if (last)
            break;
    }
    listing_close(k->c->fs, &l);
    if (err == 0 && next_wanted(k) != nullptr)
        err = damage_in(next_wanted(k)->name, -EBADMSG, k->out);
    return err;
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
    int32_t epoch = epochs_load(&epochs) == 0 ? epochs_latest(&epochs, nullptr) : -1;
    epochs_deinit(&epochs);
    return epoch;
}

static int put_text(const struct log_copy *c, const char *name, const char *text,
                    struct log_copied *out)
{
    char path[FS_PATH_MAX];
    if (c->to == nullptr)
        return 0;
    snprintf(path, sizeof(path), "%s/%s", c->to, name);
    return of_target(fs_put_synced_text(c->fs, path, text), out);
}

/* A file that is missing has the checksum of an empty one. */
static int copy_text(struct copying *k, const char *name)
{
    const struct file_checksum *wanted = checksums_find(&k->wanted, name);
    char path[FS_PATH_MAX], *text;
    snprintf(path, sizeof(path), "%s/%s", k->c->from, name);
    int err = fs_read_text(k->c->fs, path, &text, TEXT_BYTES_MAX);
    uint32_t crc = err == 0 ? crc32c(0, text, strlen(text)) : 0;
    checksums_add(&k->found, name, crc);
    if (err == 0) {
        err = put_text(k->c, name, text, k->out);
        free(text);
    }
    err = err == -ENOENT && !k->out->write_failed ? 0 : err;
    return damage_in(name, err == 0 && wanted != nullptr && wanted->crc != crc ? -EBADMSG : err,
                     k->out);
}

/* Goes on after damage in the small files, to find out how many batches are sound. */
static int copy_from_backup(struct copying *k)
{
    const struct log_copy *c = k->c;
    int errors[5];
    errors[0] = damage_in(CHECKSUMS_FILE, checksums_read(c->fs, c->from, &k->wanted), k->out);
    errors[1] = damage_in(LOG_METADATA_FILE, check_topic(c, c->from), k->out);
    errors[2] = copy_text(k, LOG_METADATA_FILE);
    errors[3] = copy_text(k, LOG_START_FILE);
    errors[4] = copy_segments(k, false);
    k->out->start_is_damaged = errors[3] != 0;
    for (size_t i = ARRAY_COUNT(errors); i-- > 0;)
        if (errors[i] != 0)
            return errors[i];
    return 0;
}

static int copy_from_node(struct copying *k)
{
    const struct log_copy *c = k->c;
    int32_t epoch = newest_epoch(c);
    bool links = c->earlier != nullptr && check_topic(c, c->earlier) == 0;
    if (links && checksums_read(c->fs, c->earlier, &k->earlier) != 0)
        k->out->earlier_is_damaged = true;
    int err = copy_text(k, LOG_METADATA_FILE);
    if (err == 0)
        err = copy_text(k, LOG_START_FILE);
    if (err == 0)
        err = copy_segments(k, links);
    if (err == 0 && (newest_epoch(c) != epoch || check_topic(c, c->from) != 0))
        err = -EAGAIN;
    if (err == 0 && c->to_backup)
        err = of_target(checksums_write(c->fs, c->to, &k->found), k->out);
    return err;
}

/* Makes the copy durable, or removes it after an error. */
static int copying_end(struct copying *k, int err)
{
    const struct log_copy *c = k->c;
    checksums_deinit(&k->found);
    checksums_deinit(&k->wanted);
    checksums_deinit(&k->earlier);
    if (c->to == nullptr)
        return err;
    if (err == 0)
        err = of_target(SYNC(COPIED_NAMES, c->fs->sync_dir(c->fs->arg, c->to)), k->out);
    int left = err != 0 ? of_target(partition_folder_remove(c->fs, c->to), k->out) : 0;
    return left != 0 ? left : err;
}

int log_copy(const struct log_copy *c, struct log_copied *out)
{
    struct copying k = {.c = c, .out = out, .bytes_max = INT64_MAX};
    *out = (struct log_copied){0};
    int err = c->from_backup ? 0 : check_topic(c, c->from);
    if (err == 0 && c->to != nullptr && mkdir(c->to, 0755) != 0)
        err = of_target(-errno, out);
    if (err != 0)
        return err;
    return copying_end(&k, c->from_backup ? copy_from_backup(&k) : copy_from_node(&k));
}

int log_copy_beginning(const struct log_copy *c, int64_t bytes, bool with_start,
                       struct log_copied *out)
{
    struct copying k = {.c = c, .out = out, .bytes_max = bytes};
    char path[FS_PATH_MAX];
    *out = (struct log_copied){0};
    int err = of_target(partition_folder_remove(c->fs, c->to), out);
    if (err == 0 && mkdir(c->to, 0755) != 0)
        err = of_target(-errno, out);
    if (err != 0)
        return err;
    snprintf(path, sizeof(path), "%s/" LOG_METADATA_FILE, c->to);
    err = partition_metadata_put(c->fs, c->to, c->topic_id, 0);
    err = of_target(err == 0 ? SYNC(COPIED_ID, fs_sync_path(c->fs, path)) : err, out);
    if (err == 0 && with_start)
        err = copy_text(&k, LOG_START_FILE);
    if (err == 0 && bytes > 0)
        err = copy_segments(&k, false);
    return copying_end(&k, err);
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
            err = truncate(path, bytes) == 0 ? SYNC(SHORTENED_SEGMENT, fs_sync_path(fs, path))
                                             : -errno;
        bytes -= status.st_size;
    }
    listing_close(fs, &l);
    return err == 0 ? SYNC(SHORTENED_NAMES, fs->sync_dir(fs->arg, dir)) : err;
}

int log_copy_first_offset(const struct fs *fs, const char *dir, int64_t *offset)
{
    struct listing l = {0};
    int err = fs->list(fs->arg, dir, listing_add, &l);
    *offset = l.segments.count > 0 ? l.segments.items[0].base_offset : 0;
    listing_close(fs, &l);
    return err;
}

int log_copy_begin_at(const struct fs *fs, const char *dir, int64_t offset)
{
    char path[FS_PATH_MAX];
    struct listing l = {0};
    snprintf(path, sizeof(path), "%s/" LOG_START_FILE, dir);
    int err = fs->remove(fs->arg, path);
    if (err == 0 || err == -ENOENT)
        err = fs->list(fs->arg, dir, listing_add, &l);
    FOR_EACH (seg, l.segments.items, l.segments.count) {
        name_segment(dir, seg->base_offset, path);
        if (err == 0 && seg->base_offset < offset)
            err = fs->remove(fs->arg, path);
    }
    listing_close(fs, &l);
    return err == 0 ? SYNC(COPY_BEGINS_LATER, fs->sync_dir(fs->arg, dir)) : err;
}

int log_copy_set_start(const struct fs *fs, const char *dir, int64_t offset)
{
    return log_write_number(fs, dir, LOG_START_FILE, offset);
}
