#include "tests/sim/harm_indexes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/log/log_internal.h"
#include "tests/sim/folder.h"

constexpr int TEXT_BYTES_MAX = 256;

struct victim {
    const struct fs *fs;
    char dir[64];
    uint64_t chance;
};

static int64_t size_of(const struct fs *fs, const char *path)
{
    struct fs_file file;
    if (fs->open(fs->arg, path, FS_READ, &file) != 0)
        return -1;
    int64_t size = fs->size(fs->arg, file);
    fs->close(fs->arg, file);
    return size;
}

/* A power cut may take a new summary. The loss of an index would be a second fault then. */
static bool keep_summary(const struct victim *v, int64_t base)
{
    char path[FS_PATH_MAX], *text;
    int64_t noted = -2;
    int lines = 0;
    snprintf(path, sizeof(path), "%s/%020" PRId64 ".summary", v->dir, base);
    if (fs_read_text(v->fs, path, &text, TEXT_BYTES_MAX) != 0)
        return false;
    for (const char *at = text; *at != '\0'; at++)
        lines += *at == '\n';
    bool kept = lines == 5 && sscanf(text, "0\n%" SCNd64, &noted) == 1 &&
                fs_sync_path(v->fs, path) == 0 && v->fs->sync_dir(v->fs->arg, v->dir) == 0;
    free(text);
    snprintf(path, sizeof(path), "%s/%020" PRId64 ".log", v->dir, base);
    return kept && noted == size_of(v->fs, path);
}

static int flip_a_bit(const struct victim *v, struct fs_file file, int64_t size)
{
    uint8_t byte;
    int64_t position = (int64_t)(v->chance / 24 % (uint64_t)size);
    if (v->fs->read(v->fs->arg, file, &byte, 1, position) != 1)
        return -1;
    byte ^= (uint8_t)(1 << v->chance / 3 % 8);
    return fs_write_at(v->fs, file, &byte, 1, position);
}

static int harm_first(void *arg, const char *name)
{
    const struct victim *v = arg;
    char path[FS_PATH_MAX];
    struct fs_file file;
    int64_t base;
    snprintf(path, sizeof(path), "%s/%s", v->dir, name);
    int64_t size = log_parse_name(name, ".txnindex", &base) ? size_of(v->fs, path) : 0;
    if (size <= 0 || !keep_summary(v, base))
        return 0;
    if (v->chance % 3 == 0)
        return v->fs->remove(v->fs->arg, path) == 0;
    if (v->fs->open(v->fs->arg, path, FS_WRITE, &file) != 0)
        return 0;
    int err = v->chance % 3 == 1 ? v->fs->truncate(v->fs->arg, file, 0) : flip_a_bit(v, file, size);
    v->fs->close(v->fs->arg, file);
    return err == 0;
}

bool harm_indexes(const struct fs *fs, const char *topic, int index, uint64_t chance)
{
    struct victim v = {.fs = fs, .chance = chance};
    snprintf(v.dir, sizeof(v.dir), FOLDER_PATH "/%s-%d", topic, index);
    return fs->list(fs->arg, v.dir, harm_first, &v) > 0;
}
