/*
 * A segment's newest batches, which wait in memory for one larger write.
 *
 * Under many small appends, the write to the segment costs more than all else. The journal makes
 * such batches durable without it, and followers and consumers get them from here. Whoever acquires
 * the segment's file finds it whole, because held_write() comes first.
 *
 * Any thread, unless the comment names the log's lock. Locks: the log's, then the segment's.
 */
#pragma once

#include "proto/wire.h"

constexpr int HELD_PIECE_BYTES = 16 << 10; /* of one piece; a segment has one at most */
constexpr int HELD_PIECES_MAX = 1536;      /* of the process */

struct segment;
struct held_piece;

/* Takes batches for the segment's end, in place of a write. Returns false if they are too large,
 * or if there is no memory for them. The log's lock is held. */
[[nodiscard]] bool held_append(struct segment *seg, const uint8_t *bytes, size_t size);
/* Returns false unless memory has these bytes of the segment. The caller releases `out`. */
[[nodiscard]] bool held_read(struct segment *seg, int64_t position, int32_t size,
                             struct file_range *out);

/* Returns the position from which the file lacks batches; INT64_MAX: it has all. */
int64_t held_unwritten_from(struct segment *seg);

/* Writes what the file lacks. held_end() also frees the piece. After an -errno the batches are
 * still held. */
[[nodiscard]] int held_write(struct segment *seg);
[[nodiscard]] int held_end(struct segment *seg);
/* Frees the piece without a write, because nobody will read the segment again. */
void held_drop(struct segment *seg);
