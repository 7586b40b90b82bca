/* Finds out why a log begins later than it did. One of the reasons is damage. */
#include "replication/log/log_start.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/crc32c.h"
#include "proto/base/logging.h"
#include "replication/log/log_internal.h"

constexpr int TEXT_BYTES_MAX = 4096;

void log_print_number(int64_t number, char text[LOG_NUMBER_SIZE])
{
    size_t size = (size_t)snprintf(text, LOG_NUMBER_SIZE, "0\n%" PRId64 "\n", number);
    snprintf(text + size, LOG_NUMBER_SIZE - size, "%08" PRIx32 "\n", crc32c(0, text, size));
}

static bool parse_number(const char *text, int64_t *number)
{
    char right[LOG_NUMBER_SIZE];
    if (sscanf(text, "0\n%" SCNd64, number) != 1)
        return false;
    log_print_number(*number, right);
    /* Earlier versions wrote no checksum. */
    size_t size = strlen(text), before_crc = (size_t)(strchr(right + 2, '\n') + 1 - right);
    return size >= before_crc && strncmp(text, right, size) == 0;
}

int log_read_number(const struct fs *fs, const char *dir, const char *name, int64_t missing,
                    int64_t *number)
{
    char path[FS_PATH_MAX], *text;
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    *number = missing;
    int err = fs_read_text(fs, path, &text, TEXT_BYTES_MAX);
    if (err == 0 && !parse_number(text, number)) {
        LOG_WARN("ignoring unreadable checkpoint", "dir=%s file=%s", dir, name);
        *number = missing;
    }
    free(text);
    return err == -ENOENT ? 0 : err;
}

int log_write_number(const struct fs *fs, const char *dir, const char *name, int64_t number)
{
    char path[FS_PATH_MAX], text[LOG_NUMBER_SIZE];
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    log_print_number(number, text);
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
