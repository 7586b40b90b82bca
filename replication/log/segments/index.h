/*
 * A segment's sparse index: entries of a fixed size, with ascending keys.
 *
 *   <base>.index      8 bytes  offset - base (4), position of its batch in the log (4)
 *   <base>.timeindex 12 bytes  largest timestamp so far (8), last offset - base of its batch (4)
 *
 * All numbers are big-endian, as in Apache Kafka. An offset entry has the *last* offset of the
 * batch at that position. New entries are collected in memory and written a page at a time. If the
 * last ones are lost in a crash, searching takes longer until recovery restores them.
 *
 * A search reads the file: a binary search, whose last step reads one block. The file is not mapped
 * into memory, for three reasons. Speed does not need it: a search takes 6 us, a fetch of 1 MiB
 * takes 320. There are too many files: 20,000 partitions with two segments each have 80,000
 * indexes, but Linux allows a process 65,530 maps. And if a mapped file is truncated or its disk
 * fails, the process gets a SIGBUS.
 *
 * Lock: the log's.
 */
#pragma once

#include <stdatomic.h>

#include "proto/base/buffer.h"
#include "replication/log/files/fs.h"

struct index_entry {
    int64_t key;   /* offset - base, or timestamp */
    int64_t value; /* position, or offset - base */
};

struct index {
    const struct fs *fs;
    char *path;
    atomic_bool hidden;   /* see index_set_hidden(); any thread reads it */
    int key_size;         /* 4: offset index, 8: time index; a value has 4 */
    int64_t count;        /* all entries */
    int64_t count_stored; /* entries that are in the file; the others are in `pending` */
    struct buffer pending;
    struct index_entry last; /* valid when count > 0 */
};

constexpr int INDEX_OFFSET_KEY_SIZE = 4;
constexpr int INDEX_TIME_KEY_SIZE = 8;

/* Begins with an empty index, and does not touch the file. `path` is copied. */
void index_init(struct index *ix, const struct fs *fs, const char *path, int key_size);
void index_deinit(struct index *ix);
/* Call this when the file was renamed. No other thread uses the index yet. */
void index_rename(struct index *ix, const char *path);
/* A hidden index works as before, but its file's name ends with ".tmp", so a start removes it. This
 * renames the file and does not sync. A call without the lock may miss the file at that moment. */
[[nodiscard]] int index_set_hidden(struct index *ix, bool hidden);

/* Reads what the file has. -ENOENT; -EBADMSG if it cannot be an index, because its size is no
 * multiple of an entry or its last entry is wrong. With `thorough`, all entries are read and their
 * order is checked. */
[[nodiscard]] int index_load(struct index *ix, bool thorough);

/* Adds an entry. It is ignored unless its key and value are both larger than the last ones (in a
 * time index, the value may be equal). 0, or -errno if a full page could not be written: the entry
 * then stays in memory. */
[[nodiscard]] int index_append(struct index *ix, struct index_entry entry);

/* Writes the entries that are in memory; does not sync. */
[[nodiscard]] int index_store(struct index *ix);
/* Syncs the file. Call index_store() before. Takes no lock, because path and fs are constant. */
[[nodiscard]] int index_sync(const struct index *ix);

/* Finds the last entry with key <= `key`, or with value <= `value`. Returns 1 if there is one, 0,
 * or -errno. */
[[nodiscard]] int index_floor(const struct index *ix, int64_t key, struct index_entry *found);
[[nodiscard]] int index_floor_value(const struct index *ix, int64_t value,
                                    struct index_entry *found);

/* Reads the file's first `count` entries. index_entry_at() decodes one of them. These take no lock,
 * because they use only what is constant. */
[[nodiscard]] int index_read(const struct index *ix, int64_t count, uint8_t *bytes);
struct index_entry index_entry_at(const struct index *ix, const uint8_t *bytes, int64_t i);
/* Takes over the file of `by`, whose entries are all stored. */
[[nodiscard]] int index_replace(struct index *ix, const struct index *by);

/* Keeps only the entries with a value below `value_end`, in memory and in the file. The value is a
 * position in an offset index, and an offset in a time index. */
[[nodiscard]] int index_truncate(struct index *ix, int64_t value_end);
/* Removes all entries and the file. The file is created again when something is stored. */
[[nodiscard]] int index_forget(struct index *ix);

int64_t index_size_bytes(const struct index *ix);
