/* See held.h. A piece only grows, so a reader with a reference needs no lock. While a segment has a
 * piece, its file stays acquired: the file may lose its name before the write. */
#include "replication/log/segments/held.h"

#include <stdlib.h>
#include <string.h>

#include "replication/log/segments/segment.h"

constexpr int FIRST_BYTES_MAX = HELD_PIECE_BYTES / 4; /* larger appends would save too few writes */

struct held_piece {
    atomic_int refs;
    int64_t position;      /* in the segment */
    int32_t size, written; /* guarded by the segment's lock */
    uint8_t bytes[HELD_PIECE_BYTES];
};

static atomic_int pieces_count;

static void piece_unref(void *arg)
{
    struct held_piece *piece = arg;
    if (atomic_fetch_sub(&piece->refs, 1) > 1)
        return;
    free(piece);
    atomic_fetch_sub(&pieces_count, 1);
}

static bool piece_extend(struct segment *seg, const uint8_t *bytes, size_t size)
{
    mutex_lock(&seg->lock);
    struct held_piece *piece = seg->held;
    bool fits = piece != nullptr && size <= (size_t)(HELD_PIECE_BYTES - piece->size);
    if (fits) {
        memcpy(piece->bytes + piece->size, bytes, size);
        piece->size += (int32_t)size;
    }
    mutex_unlock(&seg->lock);
    return fits;
}

bool held_append(struct segment *seg, const uint8_t *bytes, size_t size)
{
    if (piece_extend(seg, bytes, size))
        return true;
    if (size > FIRST_BYTES_MAX || held_end(seg) != 0)
        return false;
    if (atomic_fetch_add(&pieces_count, 1) >= HELD_PIECES_MAX || segment_keep_open(seg) != 0) {
        atomic_fetch_sub(&pieces_count, 1);
        return false;
    }
    struct held_piece *piece = mem_alloc(sizeof(*piece));
    atomic_init(&piece->refs, 1);
    piece->position = seg->size;
    piece->size = (int32_t)size;
    piece->written = 0;
    memcpy(piece->bytes, bytes, size);
    mutex_lock(&seg->lock); /* or held_end() could take it for the piece that it has written */
    atomic_store(&seg->held, piece);
    mutex_unlock(&seg->lock);
    return true;
}

bool held_read(struct segment *seg, int64_t position, int32_t size, struct file_range *out)
{
    if (atomic_load(&seg->held) == nullptr)
        return false;
    mutex_lock(&seg->lock);
    struct held_piece *piece = seg->held;
    bool has = piece != nullptr && position >= piece->position &&
               position + size <= piece->position + piece->size;
    if (has) {
        atomic_fetch_add(&piece->refs, 1);
        *out = (struct file_range){.fd = -1,
                                   .bytes = piece->bytes + (position - piece->position),
                                   .position = position,
                                   .size = size,
                                   .owner = piece,
                                   .release = piece_unref};
    }
    mutex_unlock(&seg->lock);
    return has;
}

int64_t held_unwritten_from(struct segment *seg)
{
    if (atomic_load(&seg->held) == nullptr)
        return INT64_MAX;
    mutex_lock(&seg->lock);
    const struct held_piece *piece = seg->held;
    bool lacks = piece != nullptr && piece->written < piece->size;
    int64_t from = lacks ? piece->position + piece->written : INT64_MAX;
    mutex_unlock(&seg->lock);
    return from;
}

/* A write that fails half way leaves a torn end, which the next write or a replay completes. */
static int piece_write(struct segment *seg, struct held_piece *piece) HOLDS(seg->lock)
{
    if (piece == nullptr || piece->written == piece->size)
        return 0;
    int err = fs_write_at(seg->fs, seg->log.file, piece->bytes + piece->written,
                          (size_t)(piece->size - piece->written), piece->position + piece->written);
    file_cache_wrote(seg->files, &seg->log);
    if (err == 0)
        piece->written = piece->size;
    return err;
}

static int piece_settle(struct segment *seg, bool writes, bool ends)
{
    if (atomic_load(&seg->held) == nullptr)
        return 0;
    mutex_lock(&seg->lock);
    int err = writes ? piece_write(seg, seg->held) : 0;
    struct held_piece *ended = ends && err == 0 ? atomic_exchange(&seg->held, nullptr) : nullptr;
    mutex_unlock(&seg->lock);
    if (ended != nullptr) {
        piece_unref(ended);
        segment_release(seg);
    }
    return err;
}

int held_write(struct segment *seg)
{
    return piece_settle(seg, true, false);
}

int held_end(struct segment *seg)
{
    return piece_settle(seg, true, true);
}

void held_drop(struct segment *seg)
{
    (void)piece_settle(seg, false, true);
}
