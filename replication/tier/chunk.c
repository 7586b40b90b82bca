/* Walks over the batches of a chunk, from its marks on. */
#include "replication/tier/chunk.h"

#include <errno.h>

#include "proto/base/crc32c.h"
#include "proto/base/logging.h"
#include "replication/log/log_parts.h"

constexpr int BLOCK_BYTES = 256 << 10;

struct opened {
    const struct fs *fs;
    struct fs_file file;
    struct tier_mark from, to; /* enclose all that a walk has seen; from.position < 0: nothing */
    char *path;
};

struct walk {
    const struct tier_piece *piece;
    struct opened opened;
    struct tier_mark at; /* the place of `header` */
    struct batch_header header;
    int64_t window_position, window_size;
    uint8_t window[TIER_MARK_BYTES + BATCH_HEADER_SIZE];
};

static int64_t size_of(const struct tier_piece *piece)
{
    return piece->chunk.end_position - piece->chunk.position;
}

static int walk_open(const struct tier_piece *piece, struct walk **walk)
{
    struct opened opened = {.from.position = -1};
    char path[FS_PATH_MAX];
    int err = tier_piece_open(piece, &opened.fs, &opened.file);
    *walk = nullptr;
    if (err != 0)
        return err;
    tier_piece_path(piece, path);
    opened.path = mem_strdup(path);
    *walk = mem_alloc(sizeof(**walk));
    (*walk)->piece = piece;
    (*walk)->opened = opened;
    (*walk)->window_position = (*walk)->window_size = 0;
    return 0;
}

static void opened_close(const struct opened *opened)
{
    opened->fs->close(opened->fs->arg, opened->file);
    free(opened->path);
}

static int opened_check(const struct opened *o)
{
    uint8_t *block = mem_alloc(BLOCK_BYTES);
    uint32_t crc = o->from.crc;
    int64_t got = 1;
    for (int64_t at = o->from.position; got > 0 && at < o->to.position; at += got) {
        size_t size = (size_t)MIN(o->to.position - at, (int64_t)BLOCK_BYTES);
        got = o->fs->read(o->fs->arg, o->file, block, size, at);
        crc = crc32c(crc, block, (size_t)MAX(got, (int64_t)0));
    }
    free(block);
    int err = got < 0 ? (int)got : got == 0 || crc != o->to.crc ? -EBADMSG : 0;
    if ((err == -EBADMSG || err == -EIO) && o->fs->remove(o->fs->arg, o->path) == 0)
        LOG_WARN("a file of the tier's cache is damaged", "path=%s next=\"it is loaded again\"",
                 o->path);
    return err;
}

/* Sets the first mark after `position` as the end of what has to be checked. */
static void walk_enclose(struct walk *w, int64_t position)
{
    const struct tier_piece *piece = w->piece;
    w->opened.to = (struct tier_mark){.position = size_of(piece), .crc = piece->chunk.crc};
    for (size_t i = piece->marks.count; i > 0 && piece->marks.items[i - 1].position > position; i--)
        w->opened.to = piece->marks.items[i - 1];
}

/* For a walk that returns no range: damage may have misled it. `err` is its own result. */
static int walk_check(struct walk *w, int err)
{
    if (fs_is_short(err))
        return err;
    walk_enclose(w, MAX(w->at.position, w->opened.from.position));
    int damage = opened_check(&w->opened);
    return damage != 0 ? damage : err;
}

/* Reads the header at w->at. Returns 1, 0 at the chunk's end, or -errno. */
static int walk_look(struct walk *w)
{
    int64_t at = w->at.position - w->window_position;
    if (w->at.position >= size_of(w->piece))
        return 0;
    if (at < 0 || at + BATCH_HEADER_SIZE > w->window_size) {
        size_t size = (size_t)MIN((int64_t)sizeof(w->window), size_of(w->piece) - w->at.position);
        w->window_position = w->at.position;
        w->window_size =
            w->opened.fs->read(w->opened.fs->arg, w->opened.file, w->window, size, w->at.position);
        at = 0;
    }
    if (w->window_size < 0)
        return (int)w->window_size;
    struct slice rest = slice_of(w->window + at, (size_t)(w->window_size - at));
    return batch_header_decode(rest, &w->header) == 0 ? 1 : -EBADMSG;
}

static int walk_step(struct walk *w)
{
    w->at.position += batch_size(&w->header);
    w->at.offset = batch_next_offset(&w->header);
    return walk_look(w);
}

/* Goes to the first batch that has `offset`, or that ends after `position`. */
static int walk_seek(struct walk *w, int64_t offset, int64_t position)
{
    w->at = w->piece->marks.items[0];
    FOR_EACH (mark, w->piece->marks.items, w->piece->marks.count)
        if (mark->offset <= offset && mark->position <= position)
            w->at = *mark;
    if (w->opened.from.position < 0)
        w->opened.from = w->at;
    int found = walk_look(w);
    while (found > 0 && batch_last_offset(&w->header) < offset &&
           w->at.position + batch_size(&w->header) <= position)
        found = walk_step(w);
    return found;
}

static int find_range(struct walk *w, int64_t offset, const struct log_read_limits *limits,
                      struct log_read *out)
{
    int found = walk_seek(w, offset, INT64_MAX);
    if (found <= 0)
        return found;
    int64_t start = w->at.position;
    int64_t most = MAX(limits->bytes_max, limits->at_least_one ? batch_size(&w->header) : 0);
    out->first_offset = w->header.base_offset;
    if (start + most >= size_of(w->piece) && limits->end_offset >= w->piece->chunk.end_offset)
        w->at = (struct tier_mark){w->piece->chunk.end_offset, size_of(w->piece), -1, 0};
    else
        found = walk_seek(w, limits->end_offset, start + most);
    if (found < 0 || w->at.position <= start)
        return MIN(found, 0);
    out->range.position = start;
    out->range.size = (int32_t)(w->at.position - start);
    out->tiered_end = w->at.offset;
    return 0;
}

static void range_release(void *owner)
{
    opened_close(owner);
    free(owner);
}

int chunk_read(const struct tier_piece *piece, int64_t offset, const struct log_read_limits *limits,
               struct log_read *out)
{
    struct walk *w;
    *out = (struct log_read){.first_offset = offset, .range = {.fd = -1}};
    int err = walk_open(piece, &w);
    if (err != 0)
        return err;
    err = find_range(w, offset, limits, out);
    if (out->range.size > 0) {
        walk_enclose(w, w->at.position);
        out->unchecked_size = out->range.size;
        struct opened *owner = mem_alloc(sizeof(*owner));
        *owner = w->opened;
        out->range.fd = owner->file.fd;
        out->range.owner = owner;
        out->range.release = range_release;
    } else {
        err = walk_check(w, err);
        opened_close(&w->opened);
    }
    free(w);
    return err;
}

int chunk_check(const struct file_range *range)
{
    return opened_check(range->owner);
}

/* Returns 1 if the batch has the record, 0, or -errno. */
static int search_batch(struct walk *w, struct chunk_search *search)
{
    if (search->raises && w->header.base_offset >= search->from) {
        search->timestamp = w->header.max_timestamp;
        return 0;
    }
    size_t size = (size_t)batch_size(&w->header);
    uint8_t *bytes = mem_alloc(size);
    int64_t offset = -1, time = -1;
    int64_t got =
        w->opened.fs->read(w->opened.fs->arg, w->opened.file, bytes, size, w->at.position);
    int found = got < 0 ? (int)got : (size_t)got < size ? -EBADMSG : 0;
    if (found == 0 && search->raises) {
        time = log_newest_in_batch(slice_of(bytes, size), &w->header, search->from);
        search->timestamp = MAX(search->timestamp, time);
    } else if (found == 0) {
        found = log_find_in_batch(slice_of(bytes, size), &w->header, search->timestamp,
                                  search->from, &offset, &time);
    }
    free(bytes);
    if (found > 0 && offset < search->end_offset) {
        search->offset = offset;
        search->record_time = time;
        search->leader_epoch = w->header.leader_epoch;
    }
    return found;
}

int chunk_find_time(const struct tier_piece *piece, struct chunk_search *search)
{
    struct walk *w;
    size_t first = 0;
    while (first + 1 < piece->marks.count &&
           piece->marks.items[first].max_timestamp < search->timestamp)
        first++;
    int err = walk_open(piece, &w);
    if (err != 0)
        return err;
    int found = walk_seek(w, MAX(search->from, piece->marks.items[first].offset), INT64_MAX);
    while (found > 0 && w->header.base_offset < search->end_offset) {
        err = w->header.max_timestamp >= search->timestamp ? search_batch(w, search) : 0;
        found = err != 0 ? MIN(err, 0) : walk_step(w);
    }
    err = walk_check(w, MIN(found, 0));
    opened_close(&w->opened);
    free(w);
    return err;
}
