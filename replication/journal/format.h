/*
 * The journal's file. Pure. Numbers are big-endian, checksums are CRC-32C.
 *
 *   file    header, then blocks; each begins at a multiple of the unit, and is padded with zeros
 *   header  checksum 4, version 4, id 8, first number 8, file size 8
 *   block   checksum 4, size 4, id 8, number 8, first of its commit 8, entries
 *   entry   mark 8, segment 8, position 8, size 4, name size 1, name, batches
 *
 * An entry with the position -1 has a layout of the log's folder in the place of batches
 * (../log/layout.h).
 *
 * A checksum covers what follows it, without the padding. The id is random, so nothing that a
 * client writes looks like a block. A commit is one or more blocks and one sync. All blocks before
 * its first one are on disk, so only those of the newest commit can be torn.
 */
#pragma once

#include "proto/base/buffer.h"

#define JOURNAL_FILE ".millrace-journal"
constexpr int JOURNAL_HEADER_SIZE = 32;
constexpr int JOURNAL_BLOCK_HEAD_SIZE = 32;
constexpr int JOURNAL_BLOCK_BYTES_MAX = 10 << 20;
constexpr int JOURNAL_LAYOUT = -1; /* as an entry's position */

struct journal_header {
    int64_t id;
    int64_t first_number; /* of the blocks that count; the segments have all earlier ones */
    int64_t file_size;    /* the file is at least this long */
};

struct journal_numbers {
    int64_t own;
    int64_t commit; /* of the first block that was not synced when this one was written */
};

/* Batches of one log, and their place. */
struct journal_entry {
    struct slice folder; /* the name of the log's folder */
    int64_t mark;        /* log_journal.h */
    int64_t segment;     /* its base offset */
    int64_t position;
    struct slice batches;
};

void journal_header_encode(const struct journal_header *h, uint8_t out[JOURNAL_HEADER_SIZE]);
/* 0, -EBADMSG, or -EPROTO if a later version has written it. */
[[nodiscard]] int journal_header_decode(struct slice bytes, struct journal_header *h);

size_t journal_entry_size(const struct journal_entry *entry);
/* Adds an entry to a block, which may be empty. The caller writes the entry's batches to the place
 * that is returned; only their size is taken from `entry`. */
uint8_t *journal_entry_add(struct buffer *block, const struct journal_entry *entry);
/* Takes the next entry off *rest. 1, 0 at the end, or -EBADMSG. */
[[nodiscard]] int journal_entry_next(struct slice *rest, struct journal_entry *entry);

/* Completes a block with entries, and pads it. */
void journal_block_seal(struct buffer *block, int64_t id, struct journal_numbers n, int32_t unit);
/* Returns the size of the block that begins with `head`, if it may be one that counts. Else 0. */
size_t journal_block_peek(const uint8_t head[JOURNAL_BLOCK_HEAD_SIZE],
                          const struct journal_header *h, struct journal_numbers *n);
/* Returns the block's entries; a null slice if its checksum is wrong. */
struct slice journal_block_entries(struct slice block);

/* Whether no block is missing before the newest commit. Sorts the numbers of the blocks found. */
bool journal_is_whole(int64_t first_number, struct journal_numbers *found, size_t count);
