/*
 * The memory of one request. It is allocated in pieces and freed all at once.
 *
 * Blocks grow up to ARENA_BLOCK_MAX; larger pieces get their own block. The limit restricts how
 * much memory a peer can make the node allocate. Above it arena_alloc() returns NULL, and the
 * decoder refuses the request. An arena is not thread-safe: it belongs to the thread that handles
 * the request.
 */
#pragma once

#include <stdint.h>

#include "proto/base/check.h"
#include "proto/base/slice.h"

struct arena_block;

struct arena {
    struct arena_block *head;
    size_t used_bytes;
    size_t limit_bytes;
};

/* limit_bytes is the most that the arena gives out in total. 0 means no limit, and is only for the
 * node's own data. */
void arena_init(struct arena *a, size_t limit_bytes);
void arena_deinit(struct arena *a);

/* Returns zeroed memory, aligned for any type and valid until arena_deinit(). NULL if the limit is
 * reached. */
[[nodiscard]] void *arena_alloc(struct arena *a, size_t size);

/* Returns a zeroed array of `count` items. NULL if the size overflows or the limit is reached. */
[[nodiscard]] void *arena_alloc_array(struct arena *a, size_t count, size_t item_size);

/* These functions copy into the arena for answers that the node builds. The limit does not apply to
 * them, and they never return NULL. */
struct slice arena_copy(struct arena *a, struct slice s);
struct slice arena_text(struct arena *a, const char *text);
struct slice arena_printf(struct arena *a, const char *fmt, ...) PRINTF(2, 3);

/* Returns zeroed memory for answers that the node builds. The limit does not apply, and it never
 * returns NULL. */
void *arena_need(struct arena *a, size_t size);
