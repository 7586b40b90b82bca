/* The topic to which a folder belongs, and folders that are set aside. */
#include "replication/log/files/partition_metadata.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mutant.h"
#include "proto/base/rng.h"

#define FILE_NAME "partition.metadata"
constexpr int FILE_BYTES_MAX = 4096;
#define KEY          "topic_id: "
#define KEY_MADE     "\nmade: "
#define LINE_FOREIGN "foreign: true\n"
constexpr int STRAYS_MAX = 2; /* how many folders of one partition are kept aside */

static int load(const struct fs *fs, const char *dir, struct uuid *topic_id, int64_t *made_ms,
                bool *foreign)
{
    char path[FS_PATH_MAX], *text;
    *made_ms = 0;
    snprintf(path, sizeof(path), "%s/" FILE_NAME, dir);
    int err = fs_read_text(fs, path, &text, FILE_BYTES_MAX);
    if (err != 0)
        return err;
    const char *at = strstr(text, KEY);
    const size_t size = UUID_TEXT_SIZE - 1;
    if (at == nullptr || strlen(at + strlen(KEY)) < size ||
        uuid_from_text(slice_of(at + strlen(KEY), size), topic_id) != 0)
        err = -EBADMSG;
    const char *made = err == 0 ? strstr(at, KEY_MADE) : nullptr;
    if (made != nullptr)
        *made_ms = strtoll(made + strlen(KEY_MADE), nullptr, 10);
    *foreign = *made_ms == 0 || strstr(text, LINE_FOREIGN) != nullptr;
    free(text);
    return err;
}

int partition_metadata_read(const struct fs *fs, const char *dir, struct uuid *topic_id,
                            int64_t *made_ms)
{
    bool foreign;
    return load(fs, dir, topic_id, made_ms, &foreign);
}

int partition_folder_is_foreign(const struct fs *fs, const char *dir)
{
    struct uuid id;
    int64_t made_ms;
    bool foreign = false;
    int err = load(fs, dir, &id, &made_ms, &foreign);
    return err == -ENOENT || err == -EBADMSG ? 0 : err != 0 ? err : foreign;
}

static int store(const struct fs *fs, const char *dir, struct uuid topic_id, int64_t made_ms,
                 bool foreign, bool durably)
{
    char path[FS_PATH_MAX], id[UUID_TEXT_SIZE], text[128];
    uuid_to_text(topic_id, id);
    snprintf(path, sizeof(path), "%s/" FILE_NAME, dir);
    int size = snprintf(text, sizeof(text), "version: 0\n" KEY "%s", id);
    if (made_ms > 0)
        snprintf(text + size, sizeof(text) - (size_t)size, KEY_MADE "%" PRId64 "\n%s", made_ms,
                 foreign ? LINE_FOREIGN : "");
    return durably ? fs_write_text(fs, path, text) : fs_put_text(fs, path, text);
}

int partition_metadata_put(const struct fs *fs, const char *dir, struct uuid topic_id,
                           int64_t made_ms)
{
    return store(fs, dir, topic_id, made_ms, false, false);
}

int partition_metadata_replace(const struct fs *fs, const char *dir, struct uuid topic_id,
                               int64_t made_ms)
{
    int foreign = partition_folder_is_foreign(fs, dir);
    return store(fs, dir, topic_id, made_ms, foreign > 0, true);
}

struct folder {
    const struct fs *fs;
    const char *dir;
    int64_t log_bytes; /* for add_log_bytes() */
};

static int64_t file_bytes(const struct folder *folder, const char *name)
{
    char path[FS_PATH_MAX];
    struct fs_file file;
    snprintf(path, sizeof(path), "%s/%s", folder->dir, name);
    int err = folder->fs->open(folder->fs->arg, path, FS_READ, &file);
    if (err != 0)
        return err;
    int64_t bytes = folder->fs->size(folder->fs->arg, file);
    folder->fs->close(folder->fs->arg, file);
    return bytes;
}

/* Returns 1 for a log file that is not empty, and for any file that a new folder does not have. */
static int is_content(void *arg, const char *name)
{
    const struct folder *folder = arg;
    if (file_name_ends_with(name, ".index") || file_name_ends_with(name, ".timeindex") ||
        strcmp(name, FILE_NAME) == 0 || strcmp(name, "leader-epoch-checkpoint") == 0)
        return 0;
    if (!file_name_ends_with(name, ".log"))
        return 1;
    int64_t bytes = file_bytes(folder, name);
    return bytes < 0 ? (int)bytes : bytes > 0;
}

int partition_folder_has_content(const struct fs *fs, const char *dir)
{
    struct folder folder = {fs, dir, 0};
    return fs->list(fs->arg, dir, is_content, &folder);
}

void partition_folder_name(const char *dir, struct uuid topic_id, const char *ending,
                           char name[FS_PATH_MAX])
{
    char id[UUID_TEXT_SIZE];
    uuid_to_text(topic_id, id);
    const char *slash = strrchr(dir, '/');
    const char *topic = slash ? slash + 1 : dir;
    const char *dash = strrchr(topic, '-');
    if (dash == nullptr)
        dash = topic + strlen(topic);
    size_t room = NAME_MAX - strlen(dash) - strlen(".") - strlen(id) - strlen(ending);
    size_t topic_size = MIN((size_t)(dash - topic), room);
    int size = snprintf(name, FS_PATH_MAX, "%.*s%s.%s%s",
                        (int)(topic - dir + (ptrdiff_t)topic_size), dir, dash, id, ending);
    /* Paths of files in the folder are longer, and they fit. */
    CHECK(size > 0 && size < FS_PATH_MAX);
}

static int remove_named(void *arg, const char *name)
{
    const struct folder *folder = arg;
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", folder->dir, name);
    int err = folder->fs->remove(folder->fs->arg, path);
    return err == -ENOENT ? 0 : err;
}

int partition_folder_remove(const struct fs *fs, const char *dir)
{
    struct folder folder = {.fs = fs, .dir = dir};
    int err = fs->list(fs->arg, dir, remove_named, &folder);
    if (err == 0)
        err = fs->remove(fs->arg, dir);
    return err == -ENOENT ? 0 : err;
}

static int add_log_bytes(void *arg, const char *name)
{
    struct folder *folder = arg;
    int64_t bytes = file_name_ends_with(name, ".log") ? file_bytes(folder, name) : 0;
    folder->log_bytes += MAX(bytes, 0);
    return 0;
}

int64_t partition_folder_log_bytes(const struct fs *fs, const char *dir)
{
    struct folder folder = {fs, dir, 0};
    int err = fs->list(fs->arg, dir, add_log_bytes, &folder);
    return err != 0 ? err : folder.log_bytes;
}

int partition_folder_stray(const struct fs *fs, const char *dir, struct uuid topic_id,
                           char aside[FS_PATH_MAX])
{
    int64_t least = INT64_MAX;
    for (int i = 1; i <= STRAYS_MAX; i++) {
        char name[FS_PATH_MAX], ending[16] = "-stray";
        if (i > 1)
            snprintf(ending, sizeof(ending), "-%d-stray", i);
        partition_folder_name(dir, topic_id, ending, name);
        int64_t bytes = partition_folder_log_bytes(fs, name);
        if (bytes < 0 && bytes != -ENOENT)
            return (int)bytes;
        if (bytes >= least)
            continue;
        snprintf(aside, FS_PATH_MAX, "%s", name);
        if (bytes == -ENOENT)
            return 0;
        least = bytes;
    }
    return partition_folder_remove(fs, aside);
}

static int nothing(void *arg, const char *name)
{
    (void)arg;
    (void)name;
    return 0;
}

int partition_folder_set_aside(const struct fs *fs, const char *dir, struct uuid topic_id,
                               char aside[FS_PATH_MAX])
{
    char parent[FS_PATH_MAX];
    aside[0] = '\0';
    int err = fs->list(fs->arg, dir, nothing, nullptr);
    if (err == -ENOENT)
        return 0;
    if (err == 0)
        err = partition_folder_stray(fs, dir, topic_id, aside);
    if (err == 0)
        err = fs->rename(fs->arg, dir, aside);
    fs_folder_of(dir, parent);
    return err == 0 ? SYNC(STRAY_NAME, fs->sync_dir(fs->arg, parent)) : err;
}

int partition_folder_keep(const struct fs *fs, const char *dir, char aside[FS_PATH_MAX])
{
    partition_folder_name(dir, rng_system_uuid(), "-stray", aside);
    int err = fs->rename(fs->arg, dir, aside);
    if (err == -ENOENT)
        aside[0] = '\0';
    return err == -ENOENT ? 0 : err;
}
