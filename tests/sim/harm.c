#include "tests/sim/harm.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/buffer.h"
#include "proto/base/vec.h"
#include "proto/records.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log.h"
#include "tests/sim/folder.h"

constexpr int TEXT_BYTES_MAX = 1 << 16;
constexpr int ZEROS_MAX = 600;
#define RECOVERY_POINTS "recovery-point-offset-checkpoint"

/* The place of a batch that was synced. */
struct spot {
    int64_t segment;
    int64_t position, size;
};

struct victim {
    const struct fs *fs;
    char path[64];
    int64_t recovery_point;
    bool unnoticed;        /* the damage is to be above the recovery point */
    int64_t first_offset;  /* as recorded with the checkpoints */
    VEC(int64_t) segments; /* base offsets */
    VEC(struct spot) spots;
};

/* Returns the offset above which a starting node cannot tell lost data from data that never
 * existed. Such data was not checkpointed yet, or was written after a truncation with no checkpoint
 * since. */
static int64_t recovery_point(const struct victim *v, const char *line)
{
    char path[96], *text = nullptr;
    int64_t noted = strtoll(line, nullptr, 10), truncated_to = INT64_MAX;
    snprintf(path, sizeof(path), "%s/truncation-checkpoint", v->path);
    if (fs_read_text(v->fs, path, &text, TEXT_BYTES_MAX) == 0)
        CHECK(sscanf(text, "0\n%" SCNd64, &truncated_to) == 1);
    free(text);
    return MIN(noted, truncated_to);
}

/* Returns the text after "\n<topic> <index><ending> " in a checkpoint; NULL: no such line. */
static char *line_of(const struct fs *fs, const char *file, const char *topic, int index,
                     const char *ending)
{
    char path[64], key[32], *text;
    snprintf(path, sizeof(path), FOLDER_PATH "/%s", file);
    int size = snprintf(key, sizeof(key), "\n%s %d%s ", topic, index, ending);
    if (fs_read_text(fs, path, &text, TEXT_BYTES_MAX) != 0)
        return nullptr;
    const char *at = strstr(text, key);
    char *value = at != nullptr ? mem_strdup(at + size) : nullptr;
    free(text);
    return value;
}

static void segment_path(const struct victim *v, int64_t segment, const char *ending,
                         char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/%020" PRId64 "%s", v->path, segment, ending);
}

static int segment_found(void *arg, const char *name)
{
    struct victim *v = arg;
    char *end;
    int64_t offset = strtoll(name, &end, 10);
    if (strcmp(end, ".log") == 0)
        vec_push(&v->segments, offset);
    return 0;
}

static struct fs_file file_open(const struct victim *v, int64_t segment)
{
    char path[FS_PATH_MAX];
    struct fs_file file;
    segment_path(v, segment, ".log", path);
    CHECK(v->fs->open(v->fs->arg, path, FS_WRITE, &file) == 0);
    return file;
}

static void file_close(const struct victim *v, struct fs_file file)
{
    CHECK(v->fs->sync(v->fs->arg, file) == 0);
    v->fs->close(v->fs->arg, file);
}

static void segment_look(struct victim *v, int64_t segment)
{
    struct fs_file file = file_open(v, segment);
    struct buffer bytes = {0};
    size_t size = (size_t)v->fs->size(v->fs->arg, file);
    if (size > 0)
        CHECK(v->fs->read(v->fs->arg, file, buffer_reserve(&bytes, size), size, 0) > 0);
    bytes.size = size;
    struct slice rest = buffer_slice(&bytes), batch;
    struct batch_header h;
    for (int64_t at = 0; batch_next(&rest, &batch, &h) == 1; at += (int64_t)batch.size)
        if ((batch_next_offset(&h) > v->recovery_point) == v->unnoticed)
            vec_push(&v->spots, ((struct spot){segment, at, (int64_t)batch.size}));
    buffer_deinit(&bytes);
    file_close(v, file);
}

/* --- Kinds of damage --- */

static void segment_remove(const struct victim *v, int64_t segment)
{
    static const char *const endings[] = {".log", ".index", ".timeindex", ".txnindex", ".snapshot"};
    char path[FS_PATH_MAX];
    for (size_t i = 0; i < ARRAY_COUNT(endings); i++) {
        segment_path(v, segment, endings[i], path);
        (void)v->fs->remove(v->fs->arg, path);
    }
}

static const char *lose_end(struct victim *v, struct spot spot, struct rng *rng)
{
    struct fs_file file = file_open(v, spot.segment);
    bool torn = rng_below(rng, 2) == 0;
    int64_t size = spot.position + (torn ? (int64_t)rng_below(rng, (uint64_t)spot.size) : 0);
    CHECK(v->fs->truncate(v->fs->arg, file, size) == 0);
    file_close(v, file);
    FOR_EACH (segment, v->segments.items, (ptrdiff_t)v->segments.count)
        if (*segment > spot.segment)
            segment_remove(v, *segment);
    return "its end";
}

static const char *put_zeros(struct victim *v, struct spot spot, struct rng *rng)
{
    static const uint8_t zeros[ZEROS_MAX];
    struct fs_file file = file_open(v, spot.segment);
    int64_t left = v->fs->size(v->fs->arg, file) - spot.position;
    int64_t size = BATCH_HEADER_SIZE + (int64_t)rng_below(rng, ZEROS_MAX - BATCH_HEADER_SIZE);
    size = MIN(size, left);
    CHECK(fs_write_at(v->fs, file, zeros, (size_t)size, spot.position) == 0);
    file_close(v, file);
    return "zeros";
}

static const char *lose_first_segment(struct victim *v)
{
    if (v->segments.count < 2 || v->spots.items[0].segment != v->first_offset ||
        v->segments.items[0] != v->first_offset)
        return nullptr;
    segment_remove(v, v->segments.items[0]);
    return "its first segment";
}

static const char *lose_folder(struct victim *v)
{
    CHECK(partition_folder_remove(v->fs, v->path) == 0);
    return "its folder";
}

static const char *lose_metadata(struct victim *v)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/partition.metadata", v->path);
    CHECK(fs_write_text(v->fs, path, "") == 0);
    return "partition.metadata";
}

static const char *harm_any(struct victim *v, struct rng *rng)
{
    struct spot spot = v->spots.items[rng_below(rng, v->spots.count)];
    switch (rng_below(rng, 5)) {
    case 0:
        return lose_end(v, spot, rng);
    case 1:
        return put_zeros(v, spot, rng);
    case 2:
        return lose_first_segment(v);
    case 3:
        return lose_folder(v);
    default:
        return lose_metadata(v);
    }
}

static const char *flip_bit(struct victim *v, struct spot spot, struct rng *rng)
{
    struct fs_file file = file_open(v, spot.segment);
    int64_t position = spot.position + spot.size - 1;
    uint8_t byte;
    CHECK(v->fs->read(v->fs->arg, file, &byte, 1, position) == 1);
    byte ^= (uint8_t)(1 << rng_below(rng, 8));
    CHECK(fs_write_at(v->fs, file, &byte, 1, position) == 0);
    file_close(v, file);
    return "a bit";
}

/* Damage that the node's next start takes for a write that the crash has torn. */
static const char *harm_newest(struct victim *v, struct rng *rng)
{
    struct spot spot = v->spots.items[rng_below(rng, v->spots.count)];
    return rng_below(rng, 2) == 0 ? lose_end(v, spot, rng) : flip_bit(v, spot, rng);
}

const char *harm(const struct fs *fs, const char *topic, int index, bool crashed, struct rng *rng)
{
    struct victim v = {.fs = fs};
    char *recovery = line_of(fs, RECOVERY_POINTS, topic, index, "");
    char *made = line_of(fs, ".millrace-checkpoint-ids", topic, index, " log");
    const char *done = nullptr;
    snprintf(v.path, sizeof(v.path), FOLDER_PATH "/%s-%d", topic, index);
    v.recovery_point = recovery != nullptr && made != nullptr ? recovery_point(&v, recovery) : 0;
    if (made == nullptr || sscanf(made, "%*d:%" SCNd64, &v.first_offset) != 1)
        v.first_offset = -1;
    v.unnoticed = crashed && rng_below(rng, 2) == 0;
    if (v.recovery_point > 0 || v.unnoticed)
        (void)fs->list(fs->arg, v.path, segment_found, &v);
    for (size_t i = 0; i < v.segments.count; i++)
        segment_look(&v, v.segments.items[i]);
    if (v.spots.count > 0)
        done = v.unnoticed ? harm_newest(&v, rng) : harm_any(&v, rng);
    vec_deinit(&v.segments);
    vec_deinit(&v.spots);
    free(recovery);
    free(made);
    return done;
}

void harm_forget_checkpoint(const struct fs *fs, const char *topic, int index)
{
    static const char path[] = FOLDER_PATH "/" RECOVERY_POINTS;
    char key[32], *text;
    snprintf(key, sizeof(key), "\n%s %d ", topic, index);
    if (fs_read_text(fs, path, &text, TEXT_BYTES_MAX) != 0)
        return;
    char *line = strstr(text, key);
    char *next = line != nullptr ? strchr(line + 1, '\n') : nullptr;
    if (next != nullptr)
        memmove(line, next, strlen(next) + 1);
    CHECK(fs_write_text(fs, path, text) == 0);
    free(text);
}
