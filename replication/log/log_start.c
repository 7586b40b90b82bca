/* Finds out why a log begins later than it did. One of the reasons is damage. */
#include "replication/log/log_start.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/logging.h"
#include "replication/log/log_internal.h"

#define TEXT_BYTES_MAX 4096

int log_read_number(const struct fs *fs, const char *dir, const char *name, int64_t missing,
                    int64_t *number)
{
    char path[FS_PATH_MAX], *text;
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    *number = missing;
    int err = fs_read_text(fs, path, &text, TEXT_BYTES_MAX);
    if (err == 0 && sscanf(text, "0\n%" SCNd64, number) != 1) {
        LOG_WARN("ignoring unreadable checkpoint", "dir=%s file=%s", dir, name);
        *number = missing;
    }
    free(text);
    return err == -ENOENT ? 0 : err;
}

int log_write_number(const struct fs *fs, const char *dir, const char *name, int64_t number)
{
    char path[FS_PATH_MAX], text[64];
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    snprintf(text, sizeof(text), "0\n%" PRId64 "\n", number);
    return fs_write_text(fs, path, text);
}

struct first {
    int64_t kept;
    /* The last segment that retention deleted, or -1. Its file is removed only after the
     * checkpoints were written again. */
    int64_t deleted;
};

static int note_segment(void *arg, const char *name)
{
    struct first *first = arg;
    int64_t offset;
    if (log_parse_name(name, ".log", &offset))
        first->kept = MIN(first->kept, offset);
    else if (log_parse_name(name, ".log.deleted", &offset))
        first->deleted = MAX(first->deleted, offset);
    return 0;
}

int log_start_is_whole(const struct fs *fs, const char *dir, int64_t noted)
{
    struct first first = {INT64_MAX, -1};
    char path[FS_PATH_MAX];
    int64_t start, cut_to;
    struct fs_file file;
    snprintf(path, sizeof(path), "%s/%020" PRId64 ".log", dir, noted);
    if (fs->open(fs->arg, path, FS_READ, &file) == 0) {
        fs->close(fs->arg, file);
        return 1;
    }
    int err = fs->list(fs->arg, dir, note_segment, &first);
    if (err != 0 || first.kept <= noted || first.kept == INT64_MAX)
        return err != 0 ? err : 1; /* without any segment, the log's end shows the loss */
    err = log_read_number(fs, dir, LOG_START_FILE, 0, &start);
    if (err == 0)
        err = log_read_number(fs, dir, LOG_TRUNCATION_FILE, INT64_MAX, &cut_to);
    if (err != 0 || start >= first.kept)
        return err != 0 ? err : 1;
    if (first.deleted < noted && cut_to > noted)
        return 0;
    /* Opening the log removes the files that show this, so the log start is stored first. */
    err = log_write_number(fs, dir, LOG_START_FILE, first.kept);
    return err != 0 ? err : 1;
}
