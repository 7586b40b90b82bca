/* See noted_ends.h. */
#include "replication/copy/noted_ends.h"

#include <dirent.h>
#include <stdio.h>

#include "replication/copy/log_copy.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/replicas/replicas_internal.h"

struct log_end {
    struct uuid topic_id;
    int64_t index, end_offset;
};

struct noted_ends {
    struct log_dir *dirs; /* only their paths and their checkpoints */
    size_t count;
    VEC(struct log_end) read;
};

struct noted_ends *noted_ends_new(char *const *dirs, size_t count)
{
    struct noted_ends *ends = mem_zalloc(sizeof(*ends));
    ends->dirs = mem_zalloc((count + 1) * sizeof(*ends->dirs));
    ends->count = count;
    for (size_t i = 0; i < count; i++) {
        ends->dirs[i].path = dirs[i];
        if (checkpoints_peek(&fs_real, &ends->dirs[i]) != 0)
            checkpoints_forget(&ends->dirs[i]);
    }
    return ends;
}

void noted_ends_free(struct noted_ends *ends)
{
    FOR_EACH (dir, ends->dirs, ends->count)
        checkpoints_forget(dir);
    vec_deinit(&ends->read);
    free(ends->dirs);
    free(ends);
}

static void folder_read(struct noted_ends *ends, const char *dir, const char *name,
                        struct slice topic)
{
    char path[FS_PATH_MAX], *rest;
    struct log_copy copy = {.fs = &fs_real, .from = path};
    struct log_copied copied;
    int64_t made_ms;
    if (strncmp(name, (const char *)topic.data, topic.size) != 0 || name[topic.size] != '-')
        return;
    int64_t index = strtol(name + topic.size + 1, &rest, 10);
    if (*rest == '\0' && snprintf(path, sizeof(path), "%s/%s", dir, name) < (int)sizeof(path) &&
        partition_metadata_read(&fs_real, path, &copy.topic_id, &made_ms) == 0 &&
        log_copy(&copy, &copied) == 0)
        vec_push(&ends->read, ((struct log_end){copy.topic_id, index, copied.end_offset}));
}

void noted_ends_read(struct noted_ends *ends, struct slice topic)
{
    FOR_EACH (dir, ends->dirs, ends->count) {
        DIR *listing = opendir(dir->path);
        if (listing == nullptr)
            continue;
        for (const struct dirent *entry; (entry = readdir(listing)) != nullptr;)
            folder_read(ends, dir->path, entry->d_name, topic);
        closedir(listing);
    }
}

int64_t noted_ends_get(const struct noted_ends *ends, struct slice topic, int32_t index,
                       struct uuid topic_id)
{
    int64_t end_offset = 0;
    FOR_EACH (dir, ends->dirs, ends->count)
        end_offset = MAX(end_offset, checkpoints_of(dir, topic, index, topic_id).high_watermark);
    FOR_EACH (end, ends->read.items, ends->read.count)
        if (end->index == index && uuid_equal(end->topic_id, topic_id))
            end_offset = MAX(end_offset, end->end_offset);
    return end_offset;
}
