/*
 * Finds, names and removes files of the Raft log: see quorum_segments.h.
 *
 *     open file = format int64 | batch* | zeros
 *     batch     = crc32c int32, twice | count int64 | description* | data
 *     description = term int64 | type int32 | size int32
 */
#include "coord/quorum/quorum_segments.h"

#include <dirent.h>
#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coord/quorum/quorum_internal.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/base/order.h"

constexpr int CHECKSUMS = 8;
constexpr int COUNT = 8;
constexpr int DESCRIPTION = 16;
constexpr int LIST_TRIES = 8;

struct closed_file {
    uint64_t first, last;
};

struct files {
    VEC(struct closed_file) closed; /* the oldest first */
    VEC(uint64_t) open;             /* numbers of those with entries, the oldest first */
};

static void path_of(const char *dir, uint64_t number, char path[4096])
{
    snprintf(path, 4096, "%s/open-%" PRIu64, dir, number);
}

static uint64_t read_number(FILE *file)
{
    uint64_t number;
    return fread(&number, sizeof(number), 1, file) == 1 ? le64toh(number) : 0;
}

static void closed_path(const char *dir, struct closed_file f, char path[4096])
{
    snprintf(path, 4096, "%s/%016" PRIu64 "-%016" PRIu64, dir, f.first, f.last);
}

/* Files that have no entries yet are empty at first, then full of zeros. Returns 1, 0 or -errno. */
static int has_entries(const char *path)
{
    FILE *file = fopen(path, "re");
    if (file == nullptr)
        return -errno;
    int has = read_number(file) != 0;
    if (ferror(file))
        has = -EIO;
    fclose(file);
    return has;
}

/* The batches of an open file. */
struct extent {
    uint64_t entries;
    off_t size;
    bool cut; /* the file ends inside a further batch */
};

static struct extent measure(const char *path)
{
    struct extent out = {0};
    struct stat s;
    FILE *file = fopen(path, "re");
    if (file == nullptr || fstat(fileno(file), &s) != 0 || read_number(file) != 1)
        goto out;
    out.size = COUNT;
    while (out.size < s.st_size && fseeko(file, out.size + CHECKSUMS, SEEK_SET) == 0) {
        uint64_t count = read_number(file);
        off_t end = out.size + CHECKSUMS + COUNT;
        for (uint64_t i = 0; i < count && end <= s.st_size; i++) {
            (void)read_number(file); /* skip the term */
            end += DESCRIPTION + (off_t)(read_number(file) >> 32);
        }
        out.cut = end > s.st_size && !ferror(file);
        if (count == 0 || end > s.st_size)
            break;
        out.size = end;
        out.entries += count;
    }
out:
    if (file != nullptr)
        fclose(file);
    return out;
}

ORDER_BY(by_first, struct closed_file, first)

ORDER_BY_VALUE(by_number, uint64_t)

static void files_deinit(struct files *f)
{
    vec_deinit(&f->closed);
    vec_deinit(&f->open);
    *f = (struct files){0};
}

static int files_read(const char *dir, struct files *out)
{
    struct closed_file f;
    uint64_t number;
    char path[4096];
    const struct dirent *entry;
    DIR *folder = opendir(dir);
    if (folder == nullptr)
        return -errno;
    int has = 0;
    while (has >= 0 && (entry = readdir(folder)) != nullptr) {
        if (sscanf(entry->d_name, "%16" SCNu64 "-%16" SCNu64, &f.first, &f.last) == 2)
            vec_push(&out->closed, f);
        if (sscanf(entry->d_name, "open-%" SCNu64, &number) != 1)
            continue;
        path_of(dir, number, path);
        has = has_entries(path);
        if (has > 0)
            vec_push(&out->open, number);
    }
    closedir(folder);
    return has == -ENOENT ? -EAGAIN : MIN(has, 0); /* another thread has just closed that file */
}

/* After an -errno the lists are empty. */
static int files_list(const char *dir, struct files *out)
{
    int err = -EAGAIN;
    *out = (struct files){0};
    for (int i = 0; i < LIST_TRIES && err == -EAGAIN; i++) {
        err = files_read(dir, out);
        if (err != 0)
            files_deinit(out);
    }
    vec_sort(&out->closed, by_first);
    vec_sort(&out->open, by_number);
    return err;
}

/* Closes the open file as the one that begins at `first`. */
static bool name_give(const char *dir, uint64_t number, uint64_t first)
{
    char path[4096], name[4096];
    path_of(dir, number, path);
    struct extent found = measure(path);
    if (found.entries == 0)
        return false;
    closed_path(dir, (struct closed_file){first, first + found.entries - 1}, name);
    int err = truncate(path, found.size) == 0 ? file_replace(path, name) : -errno;
    LOG_WARN("a file of the raft log had not been closed", "file=%s result=\"%s\"", name,
             err == 0 ? "it is now" : strerror(-err));
    return err == 0;
}

/* True if the oldest open files have exactly the entries from `first` to below `end`. A gap can
 * have other reasons, such as a lost file, and the newest open file must never go into it. */
static bool open_ones_fill(const char *dir, const struct files *f, uint64_t first, uint64_t end)
{
    char path[4096];
    for (size_t i = 0; i < f->open.count && first < end; i++) {
        path_of(dir, f->open.items[i], path);
        first += measure(path).entries;
        if (first == end)
            return true;
    }
    return false;
}

/* libraft closes its files in order. So the oldest open file belongs into the first gap. Returns
 * true if it was closed. *whole is the result of segments_mend(). */
static bool mend_one(const char *dir, uint64_t first, uint64_t last, uint64_t *whole)
{
    struct files f;
    (void)files_list(dir, &f);
    const struct closed_file *closed = f.closed.items;
    size_t at = 0;
    uint64_t next = first;
    if (f.closed.count > 0 && (first == 0 || closed[0].first < first))
        next = closed[0].first;
    while (at < f.closed.count && closed[at].first == next)
        next = closed[at++].last + 1;
    *whole = at > 0 ? next - 1 : 0;
    bool given_up = at < f.closed.count ? open_ones_fill(dir, &f, next, closed[at].first)
                                        : f.open.count > 0 && next != 0 && next <= last;
    bool mended = given_up && name_give(dir, f.open.items[0], next);
    files_deinit(&f);
    return mended;
}

uint64_t segments_mend(const char *dir, uint64_t first, uint64_t last)
{
    uint64_t whole;
    while (mend_one(dir, first, last, &whole))
        ;
    return whole;
}

int segments_trim_open(const char *dir)
{
    struct files f;
    char path[4096];
    int err = files_list(dir, &f);
    for (size_t i = 0; err == 0 && i < f.open.count; i++) {
        path_of(dir, f.open.items[i], path);
        struct extent found = measure(path);
        if (!found.cut)
            continue;
        LOG_WARN("a file of the raft log ends inside a batch, removing that batch",
                 "file=%s position=%lld", path, (long long)found.size);
        err = truncate(path, found.entries > 0 ? found.size : 0) == 0 ? 0 : -errno;
    }
    files_deinit(&f);
    return err;
}

bool segments_has_open(const char *dir)
{
    struct files f;
    bool has = files_list(dir, &f) != 0 || f.open.count > 0;
    files_deinit(&f);
    return has;
}

int segments_check_cut(const char *dir, uint64_t index)
{
    struct files f;
    int err = files_list(dir, &f);
    bool left = f.open.count > 1; /* one has the new entries */
    FOR_EACH (closed, f.closed.items, f.closed.count)
        left = left || closed->last >= index;
    files_deinit(&f);
    return left ? -EEXIST : err;
}

static int file_remove(const char *dir, const char *path)
{
    int err = unlink(path) == 0 ? SYNC(RAFT_FILE_REMOVED, folder_sync(dir)) : -errno;
    LOG_WARN("removing a file of the raft log that a snapshot has replaced",
             "file=%s result=\"%s\"", path, err == 0 ? "removed" : strerror(-err));
    return err;
}

int segments_remove_below(const char *dir, uint64_t index)
{
    struct files f;
    char path[4096];
    int err = files_list(dir, &f);
    for (size_t i = f.closed.count; err == 0 && i-- > 0;) {
        closed_path(dir, f.closed.items[i], path);
        if (f.closed.items[i].last < index)
            err = file_remove(dir, path);
    }
    files_deinit(&f);
    return err;
}

int segments_remove_open(const char *dir)
{
    struct files f;
    char path[4096];
    int err = files_list(dir, &f);
    for (size_t i = 0; err == 0 && i < f.open.count; i++) {
        path_of(dir, f.open.items[i], path);
        err = file_remove(dir, path);
    }
    files_deinit(&f);
    return err;
}
