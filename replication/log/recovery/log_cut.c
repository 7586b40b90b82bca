/* Tells a torn end from damage, and keeps the latter: see log_cut.h. */
#include "replication/log/recovery/log_cut.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/crc32c.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/log/cleanup/compact_internal.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_doubt.h"
#include "replication/log/log_internal.h"
#include "replication/log/recovery/log_aside.h"

struct cut {
    struct log *log;
    const struct log_place *at;
    struct fs_file file; /* of at->segment */
    int64_t size;
    VEC(char *) later; /* names of the files with later records, ascending */
    bool later_records;
    bool name_is_taken; /* a later segment begins at the offset of the cut */
    char aside[FS_PATH_MAX];
};

/* --- What follows --- */

static int64_t read_chunk(const struct cut *c, uint8_t *chunk, int64_t position)
{
    return c->log->fs->read(c->log->fs->arg, c->file, chunk, SEGMENT_CRC_CHUNK, position);
}

/* Whether the file has only zeros from `position` on. 1, 0 or -errno. */
static int is_zeros(const struct cut *c, uint8_t *chunk, int64_t position)
{
    int64_t got;
    for (; (got = read_chunk(c, chunk, position)) > 0; position += got)
        if (chunk[0] != 0 || memcmp(chunk, chunk + 1, (size_t)got - 1) != 0)
            return 0;
    return got < 0 ? (int)got : 1;
}

/* Whether the checksum fits no length. If it fits one, only the batch's length is damaged. */
static int is_incomplete(const struct cut *c, uint8_t *chunk, const struct batch_header *h)
{
    uint32_t crc = 0;
    int64_t got, position = c->at->position + SEGMENT_CRC_FROM;
    for (; (got = read_chunk(c, chunk, position)) > 0; position += got)
        for (int64_t i = 0; i < got; i++)
            if ((crc = crc32c(crc, chunk + i, 1)) == h->crc)
                return 0;
    return got < 0 ? (int)got : 1;
}

/* Whether the rest of the segment is at most the beginning of one batch. 1, 0 or -errno. */
static int is_torn(const struct cut *c, uint8_t *chunk)
{
    struct batch_header h;
    int zeros = is_zeros(c, chunk, c->at->position + BATCH_HEADER_SIZE);
    int64_t got = zeros < 0 ? zeros : read_chunk(c, chunk, c->at->position);
    if (got < 0)
        return (int)got;
    if (batch_header_decode(slice_of(chunk, (size_t)got), &h) != 0)
        return zeros;
    if (c->at->position + batch_size(&h) <= c->size)
        return zeros && batch_size(&h) > BATCH_HEADER_SIZE;
    return h.base_offset == c->at->end_offset ? is_incomplete(c, chunk, &h) : zeros;
}

static int note_later(void *arg, const char *name)
{
    struct cut *c = arg;
    const struct fs *fs = c->log->fs;
    char path[FS_PATH_MAX];
    struct fs_file file;
    int64_t base;
    /* After a compaction that cannot be finished, its file may have the only copy of records. */
    if (!log_parse_name(name, ".log" COMPACT_CLEANED, &base) &&
        (!log_parse_name(name, ".log", &base) || base <= c->at->segment))
        return 0;
    log_path(c->log, name, path);
    int err = fs->open(fs->arg, path, FS_READ, &file);
    if (err != 0)
        return err;
    c->later_records |= fs->size(fs->arg, file) != 0;
    fs->close(fs->arg, file);
    c->name_is_taken |= base == c->at->end_offset;
    vec_push(&c->later, mem_strdup(name));
    return 0;
}

/* --- Cutting --- */

static int copy_rest(struct cut *c)
{
    const struct fs *fs = c->log->fs;
    char path[FS_PATH_MAX + 32], parent[FS_PATH_MAX];
    int err = log_aside_make_at(c->log, c->at->end_offset, c->aside);
    if (err != 0)
        return err;
    snprintf(path, sizeof(path), "%s/%020" PRId64 "%s", c->aside, c->at->end_offset,
             c->name_is_taken ? ".rest" : ".log");
    if (c->size > c->at->position)
        err = log_copy_bytes(fs, c->file, c->at->position, c->size, path);
    if (err != 0 && partition_folder_remove(fs, c->aside) != 0)
        LOG_WARN("could not remove a half-made copy", "dir=%s", c->aside);
    fs_folder_of(c->log->dir, parent);
    return err == 0 ? SYNC(CUT_ASIDE_FOLDER, fs->sync_dir(fs->arg, parent)) : err;
}

/* Moves a later file aside, or removes it if nothing is set aside. */
static int take_later(const struct cut *c, const char *name)
{
    const struct fs *fs = c->log->fs;
    char from[FS_PATH_MAX], to[FS_PATH_MAX + 64];
    int64_t base;
    log_path(c->log, name, from);
    snprintf(to, sizeof(to), "%s/%s", c->aside, name);
    int err = c->aside[0] != '\0' ? fs->rename(fs->arg, from, to) : 0;
    if (err != 0 || !log_parse_name(name, ".log", &base))
        return err;
    struct segment *seg = segment_new(fs, c->log->dir, base);
    err = segment_remove(seg);
    segment_unref(seg);
    return err;
}

/* The later segments go first, from the last one on, and durably. So the damage is still there if
 * the process stops, and a power cut cannot bring old records back after new ones. */
static int cut_off(struct cut *c)
{
    const struct fs *fs = c->log->fs;
    int err = 0;
    for (size_t i = c->later.count; err == 0 && i > 0; i--)
        err = take_later(c, c->later.items[i - 1]);
    if (err == 0 && c->aside[0] != '\0') { /* a torn end that returns is only cut again */
        err = SYNC(CUT_ASIDE_NAMES, fs->sync_dir(fs->arg, c->aside));
        if (err == 0)
            err = log_cutting_begin(c->log);
    }
    if (err == 0)
        err = SYNC(CUT_NAMES, fs->sync_dir(fs->arg, c->log->dir));
    if (err == 0)
        err = fs->truncate(fs->arg, c->file, c->at->position);
    if (err == 0)
        err = SYNC(CUT_SEGMENT, fs->sync(fs->arg, c->file));
    if (err == 0)
        log_cutting_end(c->log);
    return err;
}

static int cut_open(struct cut *c, const char *path)
{
    uint8_t *chunk = mem_alloc(SEGMENT_CRC_CHUNK);
    int zeros = is_zeros(c, chunk, c->at->position);
    int torn = zeros != 0 ? zeros : is_torn(c, chunk);
    free(chunk);
    int err = torn < 0 ? torn : c->log->fs->list(c->log->fs->arg, c->log->dir, note_later, c);
    if (err == 0 && (!torn || c->later_records))
        err = copy_rest(c);
    if (err == 0 && c->aside[0] != '\0')
        err = log_note_loss(c->log); /* cut_off() syncs the folder before it cuts */
    if (err == 0)
        err = cut_off(c);
    if (err == 0 && c->aside[0] != '\0')
        LOG_WARN("a log is damaged, its end is set aside",
                 "segment=%s offset=%" PRId64 " bytes=%" PRId64 " later_segments=%zu kept=%s", path,
                 c->at->end_offset, c->size - c->at->position, c->later.count, c->aside);
    else if (err == 0 && (!zeros || c->later.count > 0))
        LOG_WARN("cut torn tail",
                 "segment=%s offset=%" PRId64 " bytes=%" PRId64 " later_segments=%zu", path,
                 c->at->end_offset, c->size - c->at->position, c->later.count);
    return err;
}

int log_cut_files(struct log *log, const struct log_place *at)
{
    const struct fs *fs = log->fs;
    struct cut c = {.log = log, .at = at};
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%020" PRId64 ".log", log->dir, at->segment);
    int err = fs->open(fs->arg, path, FS_WRITE, &c.file);
    if (err != 0)
        return err;
    c.size = fs->size(fs->arg, c.file);
    err = c.size < 0 ? (int)c.size : cut_open(&c, path);
    fs->close(fs->arg, c.file);
    FOR_EACH (name, c.later.items, (ptrdiff_t)c.later.count)
        free(*name);
    vec_deinit(&c.later);
    return err;
}
