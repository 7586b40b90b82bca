/*
 * What this node has read from the store: pages and footers in memory, chunks in files. Readers of
 * one piece share its GET. Nothing here waits for the store. A piece that is missing is asked for,
 * and loaded() tells when to look again.
 *
 * Any thread. The cache's lock comes after that of a replica.
 */
#pragma once

#include <stdatomic.h>

#include "replication/log/files/fs.h"
#include "replication/tier/footer.h"

constexpr int TIER_MARK_BYTES = 32 << 10;

struct tier_cache;

struct tier_cache_parts {
    const struct store *store;
    const struct fs *fs;
    const char *dir; /* is created, and emptied */
    int64_t bytes_max;
    void *arg;
    int64_t (*now_ms)(void *arg); /* monotonic */
    /* A load has ended, well or not. No lock is held. */
    void (*loaded)(void *arg, struct uuid topic_id, int32_t partition);
};

struct tier_cache_counts {
    int64_t requests, bytes, errors; /* of GETs */
    int64_t hits, misses;            /* looks for a chunk by a reader */
    int64_t file_bytes, memory_bytes;
    int64_t failing_since_ms; /* -1: the last GET worked */
    int64_t failed_ms;        /* this and the next: of the last one that failed */
    char reason[STORE_REASON_SIZE];
};

struct tier_cache *tier_cache_new(const struct tier_cache_parts *parts);
/* The store has ended all calls. NULL is allowed. */
void tier_cache_free(struct tier_cache *cache);
/* Call it every few seconds. It drops what nobody reads, and gives way to the logs. */
void tier_cache_tend(struct tier_cache *cache);
/* Drops the pieces of the topics for which is_gone() is true. It runs with the cache's lock. */
void tier_cache_forget(struct tier_cache *cache, bool (*is_gone)(void *arg, struct uuid topic_id),
                       void *arg);
/* Goes on in another folder, because the disk of the present one has failed. `dir` is created, and
 * emptied. The chunks are loaded again. */
void tier_cache_move(struct tier_cache *cache, const struct fs *fs, const char *dir);
/* A file in the present folder, for the object that compaction is making. The text is valid until
 * tier_cache_free(). */
const char *tier_cache_compacted_path(struct tier_cache *cache);
void tier_cache_set_rate(struct tier_cache *cache, int64_t bytes_per_second);
struct tier_cache_counts tier_cache_counts(struct tier_cache *cache);

/* A batch in a chunk. All batches before the next mark begin within TIER_MARK_BYTES of it. */
struct tier_mark {
    int64_t offset; /* the end offset of the batch before */
    int64_t position;
    int64_t max_timestamp; /* up to the next mark */
    uint32_t crc;          /* of the chunk up to `position`, as it came from the store */
};

/* A page, a footer or a chunk. It stays, and is constant, until tier_piece_release(). */
struct tier_piece {
    struct buffer bytes; /* of a page or a footer */
    struct tier_chunk chunk;
    VEC(struct tier_mark) marks;
    atomic_int reads;      /* these three are hints for reading ahead */
    atomic_int streak;     /* how many chunks before it were read in order */
    atomic_bool looked_on; /* the chunks after it were asked for */
};

struct tier_ask {
    const struct tier_place *place;
    const struct tier_entry *entry;
    const struct tier_chunk *chunk; /* NULL: the entry's page or footer */
    int ahead; /* not 0: nobody needs it yet, and this is its streak; it may be left out */
};

/* Returns 0 with *piece, -EAGAIN while it is not there, or -EIO once for each failed load. */
[[nodiscard]] int tier_cache_find(struct tier_cache *cache, const struct tier_ask *ask,
                                  struct tier_piece **piece);
/* used_up: a reader has reached its end, so it is the first to go. NULL is allowed. */
void tier_piece_release(struct tier_piece *piece, bool used_up);
/* The path of a chunk's file. If the file is removed, the chunk is loaded again. */
void tier_piece_path(const struct tier_piece *piece, char path[FS_PATH_MAX]);
/* Opens a chunk's file, which stays readable also after the chunk was dropped. */
[[nodiscard]] int tier_piece_open(const struct tier_piece *piece, const struct fs **fs,
                                  struct fs_file *file);
