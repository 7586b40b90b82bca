/* See held.h. A piece only grows, so a reader with a reference needs no lock. While a segment has a
 * piece, its file stays acquired: the file may lose its name before the write. */
#include "replication/log/segments/held.h"

#include <stdlib.h>
#include <string.h>

#include "replication/log/segments/segment.h"

constexpr size_t APPEND_BYTES_MAX = 1 << 20; /* a larger one is a large write by itself */
constexpr int STRIDE_APPENDS = 32;           /* more would save little, and take memory */

struct held_piece {
    atomic_int refs;
    int32_t stride, capacity;
    int32_t size, written; /* guarded by the segment's lock */
    int64_t position;      /* in the segment */
    uint8_t bytes[];
};

/* Of the process, with the pieces that only readers still have. */
static _Atomic int64_t pieces_count, pieces_bytes;
static _Atomic int64_t budget_bytes = HELD_BYTES_MAX;

void held_limit(int64_t bytes)
{
    budget_bytes = MIN(bytes, HELD_BYTES_MAX);
}

static void piece_unref(void *arg)
{
    struct held_piece *piece = arg;
    if (atomic_fetch_sub(&piece->refs, 1) > 1)
        return;
    atomic_fetch_sub(&pieces_count, 1);
    atomic_fetch_sub(&pieces_bytes, piece->capacity);
    free(piece);
}

/* A power of two. */
static int32_t stride_for(size_t size)
{
    int64_t share = budget_bytes / (pieces_count + 1);
    int32_t stride = HELD_STRIDE_MAX;
    while (stride > 1 && stride > MIN(STRIDE_APPENDS * (int64_t)size, share))
        stride /= 2;
    return stride;
}

/* last_stride is 0 for the first piece. Returns NULL if memory is short. */
static struct held_piece *piece_new(int32_t last_stride, int64_t position, const uint8_t *bytes,
                                    size_t size)
{
    int32_t stride = stride_for(size);
    int64_t end = position + (int64_t)size, capacity = (int64_t)size + stride - 1 - end % stride;
    if (size > APPEND_BYTES_MAX)
        return nullptr;
    if (atomic_fetch_add(&pieces_bytes, capacity) + capacity > budget_bytes) {
        atomic_fetch_sub(&pieces_bytes, capacity);
        return nullptr;
    }
    atomic_fetch_add(&pieces_count, 1);
    struct held_piece *piece = mem_alloc(sizeof(*piece) + (size_t)capacity);
    atomic_init(&piece->refs, 1);
    piece->stride = stride;
    piece->capacity = (int32_t)capacity;
    piece->size = (int32_t)size;
    piece->written =
        (int32_t)MAX(end - end % (last_stride > 0 ? last_stride : stride) - position, 0);
    piece->position = position;
    memcpy(piece->bytes, bytes, size);
    return piece;
}

/* Writes what the file lacks of the last piece, and what the next one counts as written. */
static int pieces_write(struct segment *seg, struct held_piece *last, struct held_piece *next)
    HOLDS(seg->lock)
{
    struct iovec parts[2];
    int count = 0;
    if (last != nullptr && last->written < last->size)
        parts[count++] =
            (struct iovec){last->bytes + last->written, (size_t)(last->size - last->written)};
    if (next != nullptr && next->written > 0)
        parts[count++] = (struct iovec){next->bytes, (size_t)next->written};
    if (count == 0)
        return 0;
    int64_t position = last != nullptr ? last->position + last->written : next->position;
    int err = seg->fs->write(seg->fs->arg, seg->log.file, parts, count, position);
    file_cache_wrote(seg->files, &seg->log);
    if (err == 0 && last != nullptr)
        last->written = last->size;
    return err;
}

/* Makes `next` the segment's piece. It may be NULL. The file is acquired. */
static int piece_replace(struct segment *seg, struct held_piece *next)
{
    mutex_lock(&seg->lock);
    int err = pieces_write(seg, seg->held, next);
    struct held_piece *last = err == 0 ? atomic_exchange(&seg->held, next) : next;
    mutex_unlock(&seg->lock);
    if (last != nullptr) {
        piece_unref(last);
        segment_release(seg);
    }
    return err;
}

int held_append(struct segment *seg, const uint8_t *bytes, size_t size)
{
    mutex_lock(&seg->lock);
    struct held_piece *piece = seg->held;
    int32_t stride = piece != nullptr ? piece->stride : 0;
    bool fits = piece != nullptr && size <= (size_t)(piece->capacity - piece->size);
    if (fits) {
        memcpy(piece->bytes + piece->size, bytes, size);
        piece->size += (int32_t)size;
    }
    mutex_unlock(&seg->lock);
    if (fits)
        return 1;
    piece = piece_new(stride, seg->size, bytes, size);
    if (piece == nullptr)
        return 0;
    int err = segment_keep_open(seg);
    if (err != 0)
        piece_unref(piece);
    else
        err = piece_replace(seg, piece);
    return err != 0 ? err : 1;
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

size_t held_copy(struct segment *seg, int64_t position, size_t size, uint8_t *out)
{
    if (atomic_load(&seg->held) == nullptr)
        return size;
    mutex_lock(&seg->lock);
    const struct held_piece *piece = seg->held;
    size_t left = size;
    if (piece != nullptr && position + (int64_t)size <= piece->position + piece->size)
        left = MIN((size_t)MAX(piece->position - position, 0), size);
    if (left < size)
        memcpy(out + left, piece->bytes + (position + (int64_t)left - piece->position),
               size - left);
    mutex_unlock(&seg->lock);
    return left;
}

struct held_bounds held_bounds(struct segment *seg)
{
    struct held_bounds bounds = {INT64_MAX, INT64_MAX};
    if (atomic_load(&seg->held) == nullptr)
        return bounds;
    mutex_lock(&seg->lock);
    const struct held_piece *piece = seg->held;
    if (piece != nullptr && piece->written < piece->size)
        bounds = (struct held_bounds){piece->position, piece->position + piece->written};
    mutex_unlock(&seg->lock);
    return bounds;
}

/* A write that fails half way leaves a torn end, which the next write or a replay completes. */
int held_write(struct segment *seg)
{
    if (atomic_load(&seg->held) == nullptr)
        return 0;
    mutex_lock(&seg->lock);
    int err = pieces_write(seg, seg->held, nullptr);
    mutex_unlock(&seg->lock);
    return err;
}

int held_end(struct segment *seg)
{
    return atomic_load(&seg->held) != nullptr ? piece_replace(seg, nullptr) : 0;
}

void held_drop(struct segment *seg)
{
    mutex_lock(&seg->lock);
    struct held_piece *piece = atomic_exchange(&seg->held, nullptr);
    mutex_unlock(&seg->lock);
    if (piece != nullptr) {
        piece_unref(piece);
        segment_release(seg);
    }
}
