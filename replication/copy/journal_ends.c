/* See journal_ends.h. */
#include "replication/copy/journal_ends.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/arena.h"
#include "proto/base/map.h"
#include "proto/base/order.h"
#include "proto/base/search.h"
#include "proto/base/vec.h"
#include "replication/journal/replay.h"
#include "replication/log/log_journal.h"

constexpr int KEY_SIZE = 320;

struct piece {
    int64_t mark, position;
    struct slice batches;
};

struct pieces {
    VEC(struct piece) of; /* by position */
};

struct journal_ends {
    struct map segments; /* folder and base offset -> struct pieces */
    struct arena arena;
    size_t bytes;
};

static struct slice key_of(struct slice folder, int64_t base_offset, char key[KEY_SIZE])
{
    snprintf(key, KEY_SIZE, SLICE_FMT "/%" PRId64, SLICE_ARG(folder), base_offset);
    return slice_from_text(key);
}

static int add(void *arg, const struct journal_entry *entry)
{
    struct journal_ends *ends = arg;
    char text[KEY_SIZE];
    struct slice key = key_of(entry->folder, entry->segment, text);
    ends->bytes += entry->batches.size + sizeof(struct piece);
    if (ends->bytes > JOURNAL_ENDS_BYTES_MAX)
        return -EFBIG;
    struct pieces *pieces = map_find(&ends->segments, key);
    if (pieces == nullptr) {
        pieces = arena_need(&ends->arena, sizeof(*pieces));
        map_put(&ends->segments, key, pieces);
    }
    struct piece piece = {entry->mark, entry->position, arena_copy(&ends->arena, entry->batches)};
    vec_push(&pieces->of, piece);
    return 0;
}

ORDER_BY(by_position, struct piece, position)

int journal_ends_read(const struct fs *fs, const char *dir, struct journal_ends **out)
{
    *out = mem_zalloc(sizeof(**out));
    int err = journal_each_lacking(fs, dir, add, *out);
    MAP_FOR_EACH (entry, &(*out)->segments) {
        struct pieces *pieces = entry->value;
        qsort(pieces->of.items, pieces->of.count, sizeof(struct piece), by_position);
    }
    return err;
}

void journal_ends_free(struct journal_ends *ends)
{
    if (ends == nullptr)
        return;
    MAP_FOR_EACH (entry, &ends->segments)
        vec_deinit(&((struct pieces *)entry->value)->of);
    map_deinit(&ends->segments);
    arena_deinit(&ends->arena);
    free(ends);
}

/* Returns the last piece that begins at or before `position`, or NULL. */
static const struct piece *piece_floor(const struct pieces *pieces, int64_t position)
{
    if (pieces == nullptr)
        return nullptr;
    size_t above = SEARCH(i, pieces->of.count, pieces->of.items[i].position <= position);
    return above > 0 ? &pieces->of.items[above - 1] : nullptr;
}

static void forget_mark(struct pieces *pieces, int64_t mark)
{
    size_t kept = 0;
    FOR_EACH (piece, pieces->of.items, (ptrdiff_t)pieces->of.count)
        if (piece->mark != mark)
            pieces->of.items[kept++] = *piece;
    pieces->of.count = kept;
}

int journal_ends_find(struct journal_ends *ends, const char *log_dir, int64_t base_offset,
                      int64_t position, struct slice *out)
{
    char text[KEY_SIZE], path[FS_PATH_MAX];
    struct slice folder = slice_from_text(strrchr(log_dir, '/') + 1);
    struct pieces *pieces = map_find(&ends->segments, key_of(folder, base_offset, text));
    const struct piece *piece = piece_floor(pieces, position);
    *out = SLICE("");
    if (piece == nullptr || (size_t)(position - piece->position) >= piece->batches.size)
        return 0;
    log_mark_path(log_dir, piece->mark, path);
    if (access(path, F_OK) != 0) {
        forget_mark(pieces, piece->mark);
        return -EAGAIN;
    }
    size_t skipped = (size_t)(position - piece->position);
    *out = slice_of(piece->batches.data + skipped, piece->batches.size - skipped);
    return 0;
}
