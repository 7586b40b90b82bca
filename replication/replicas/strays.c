/* Sets unknown folders aside, measures them, and deletes those of deleted topics. */
#include "replication/replicas/strays.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/logging.h"
#include "proto/base/rng.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/replicas/remover.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/shelf.h"

#define STRAY_FOLDER "-stray"

struct sorting {
    enum folder_fate (*fate)(void *arg, struct uuid topic_id, int32_t index);
    void *arg;
    int removed;
    struct map deleted; /* topic id -> any pointer */
};

static void sort_out(void *arg, struct replica *r)
{
    struct sorting *s = arg;
    enum folder_fate fate = s->fate(s->arg, r->topic_id, r->index);
    if (fate == FOLDER_SERVED)
        return;
    if (fate == FOLDER_KEPT && !ENTRY(r)->brought) {
        shelf_put(ENTRY(r)->owner, r->topic_id, r->index);
        return;
    }
    bool kept = fate == FOLDER_UNKNOWN || ENTRY(r)->brought;
    mutex_lock(&r->lock);
    ENTRY(r)->kept_aside |= kept;
    mutex_unlock(&r->lock);
    s->removed += !kept;
    if (!kept && fate == FOLDER_DELETED)
        (void)map_put(&s->deleted, MAP_KEY(r->topic_id), s);
    (void)replica_remove(ENTRY(r));
}

static enum folder_fate fate_on_shelf(void *arg, struct uuid topic_id, int32_t index)
{
    struct sorting *s = arg;
    enum folder_fate fate = s->fate(s->arg, topic_id, index);
    if (fate == FOLDER_DELETED)
        (void)map_put(&s->deleted, MAP_KEY(topic_id), s);
    return fate;
}

static bool was_deleted(void *arg, struct uuid topic_id)
{
    return map_find(&((struct sorting *)arg)->deleted, MAP_KEY(topic_id)) != nullptr;
}

void strays_sort_out(struct replicas *rs,
                     enum folder_fate (*fate)(void *arg, struct uuid topic_id, int32_t index),
                     void *arg)
{
    struct sorting s = {.fate = fate, .arg = arg};
    shelf_sort_out(rs, fate_on_shelf, &s);
    replicas_each(rs, sort_out, &s);
    strays_delete(rs, was_deleted, &s);
    map_deinit(&s.deleted);
    if (s.removed > 0)
        LOG_INFO("deleting replicas that were removed while this node was down", "replicas=%d",
                 s.removed);
}

/* --- Folders that are set aside --- */

struct listing {
    const char *dir;
    VEC(char *) paths;
};

static int stray_found(void *arg, const char *name)
{
    struct listing *l = arg;
    char path[FS_PATH_MAX];
    size_t size = strlen(name), suffix = strlen(STRAY_FOLDER);
    if (size <= suffix || strcmp(name + size - suffix, STRAY_FOLDER) != 0)
        return 0;
    snprintf(path, sizeof(path), "%s/%s", l->dir, name);
    vec_push(&l->paths, mem_strdup(path));
    return 0;
}

/* The caller frees the paths. A log folder that cannot be listed is left out. */
static struct listing strays_list(struct replicas *rs)
{
    struct listing l = {0};
    FOR_EACH (dir, rs->dirs, rs->dirs_count) {
        l.dir = dir->path;
        if (!dir->failed)
            (void)rs->fs->list(rs->fs->arg, dir->path, stray_found, &l);
    }
    return l;
}

/* A whole folder has its partition.metadata. Records that were cut off a log have none, but the
 * topic's id stands after the last dot of their folder's name. */
static bool topic_of(const struct fs *fs, const char *path, struct uuid *id)
{
    int64_t made_ms;
    const char *dot = strrchr(path, '.');
    const size_t size = UUID_TEXT_SIZE - 1;
    return partition_metadata_read(fs, path, id, &made_ms) == 0 ||
           (dot != nullptr && strlen(dot + 1) > size &&
            uuid_from_text(slice_of(dot + 1, size), id) == 0);
}

/* With its new name, the folder is deleted also if the process ends meanwhile. */
static void stray_delete(struct replicas *rs, const char *path)
{
    char name[FS_PATH_MAX];
    partition_folder_name(path, rng_system_uuid(), "-delete", name);
    int err = rs->fs->rename(rs->fs->arg, path, name);
    if (err != 0) {
        LOG_WARN("could not delete what was set aside of a deleted topic", "dir=%s error=\"%s\"",
                 path, strerror(-err));
        return;
    }
    LOG_INFO("deleting what was set aside of a deleted topic", "dir=%s", path);
    remover_add(rs, mem_strdup(name));
}

void strays_delete(struct replicas *rs, bool (*deleted)(void *arg, struct uuid topic_id), void *arg)
{
    struct listing l = strays_list(rs);
    FOR_EACH (path, l.paths.items, (ptrdiff_t)l.paths.count) {
        struct uuid id;
        if (topic_of(rs->fs, *path, &id) && deleted(arg, id))
            stray_delete(rs, *path);
        free(*path);
    }
    if (l.paths.count > 0)
        strays_measure(rs);
    vec_deinit(&l.paths);
}

void strays_measure(struct replicas *rs)
{
    struct listing l = strays_list(rs);
    int64_t bytes = 0;
    FOR_EACH (path, l.paths.items, (ptrdiff_t)l.paths.count) {
        bytes += MAX(partition_folder_log_bytes(rs->fs, *path), 0);
        free(*path);
    }
    atomic_store(&rs->stray_bytes, bytes);
    atomic_store(&rs->stray_folders, (int64_t)l.paths.count);
    vec_deinit(&l.paths);
}

struct strays_size strays_size(const struct replicas *rs)
{
    return (struct strays_size){atomic_load(&rs->stray_folders), atomic_load(&rs->stray_bytes)};
}
