/*
 * A segment's newest batches, which wait in memory for one large, aligned write.
 *
 * The page cache takes such a write at a third of the cost of many small ones. The journal makes
 * the batches durable without it, and followers and consumers get them from here. Whoever acquires
 * the segment's file finds it whole, because held_write() comes first.
 *
 *   file     ..................|                                   multiples of the stride
 *   piece              | append   | append | append |    room      |
 *
 * The append that crosses a multiple of the stride has all before that place written, and begins
 * the next piece. So the file may end within a batch, and a piece begins with a whole one.
 *
 * Any thread, unless the comment names the log's lock. Locks: the log's, then the segment's.
 */
#pragma once

#include "proto/wire.h"

constexpr int HELD_STRIDE_MAX = 256 << 10;
constexpr int64_t HELD_BYTES_MAX = 64 << 20; /* of all pieces of the process */

struct segment;
struct held_piece;

/* Lowers that budget for the pieces to come. */
void held_limit(int64_t bytes);

/* Takes batches for the segment's end, in place of a write. Returns 1; 0 if they are too large, or
 * if there is no memory for them; or the -errno of a write, which may have left a part of them in
 * the file. The log's lock is held. */
[[nodiscard]] int held_append(struct segment *seg, const uint8_t *bytes, size_t size);
/* Returns false unless memory has these bytes of the segment. The caller releases `out`. */
[[nodiscard]] bool held_read(struct segment *seg, int64_t position, int32_t size,
                             struct file_range *out);
/* Copies as much of the end of these bytes as memory has, to its place in `out`. Returns how many
 * bytes are left at the beginning. They are whole batches of the file. */
size_t held_copy(struct segment *seg, int64_t position, size_t size, uint8_t *out);

struct held_bounds {
    int64_t first;     /* the position of the first batch in memory */
    int64_t unwritten; /* from here on, the file lacks bytes */
};

/* Both are INT64_MAX if the file has all. */
struct held_bounds held_bounds(struct segment *seg);

/* Writes what the file lacks. held_end() also frees the piece. After an -errno the batches are
 * still held. */
[[nodiscard]] int held_write(struct segment *seg);
[[nodiscard]] int held_end(struct segment *seg);
/* Frees the piece without a write, because nobody will read the segment again. */
void held_drop(struct segment *seg);
