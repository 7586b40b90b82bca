/* See remover.h. */
#include "replication/replicas/remover.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/writer.h"

constexpr int STOP_MS = 2000;

struct removal {
    struct log_dir *dir;
    char *folder;
};

bool remover_has_time(const struct replicas *rs)
{
    int64_t until_ms = atomic_load(&rs->removes_until_ms);
    return until_ms == 0 || clock_monotonic_ms() < until_ms;
}

/* A power cut must not bring the old name back, with some files gone. If the sync fails, the disk
 * may be full, and only deleting helps. */
static int folder_remove(struct log_dir *dir, const char *folder)
{
    if (atomic_exchange(&dir->has_retired, false))
        (void)SYNC(RETIRED_NAMES, dir->fs->sync_dir(dir->fs->arg, dir->path));
    return partition_folder_remove(dir->fs, folder);
}

static void removal_run(void *arg)
{
    struct removal *r = arg;
    int err = remover_has_time(r->dir->owner) ? folder_remove(r->dir, r->folder) : 0;
    if (err != 0)
        LOG_WARN("could not delete a log folder",
                 "dir=%s error=\"%s\" next=\"it is deleted at the next start\"", r->folder,
                 strerror(-err));
    if (atomic_load(&r->dir->owner->loaded) && atomic_load(&r->dir->owner->removes_until_ms) == 0)
        writer_erase(r->dir->writer);
    free(r->folder);
    free(r);
}

void remover_add(struct replicas *rs, char *folder)
{
    char parent[FS_PATH_MAX];
    struct removal *r = mem_alloc(sizeof(*r));
    *r = (struct removal){rs->dirs, folder};
    fs_folder_of(folder, parent);
    FOR_EACH (dir, rs->dirs, rs->dirs_count)
        if (strcmp(dir->path, parent) == 0)
            r->dir = dir;
    atomic_store(&r->dir->has_retired, true);
    if (atomic_load(&rs->loaded))
        work_queue_add(r->dir->remover, removal_run, r);
    else
        removal_run(r);
}

void remover_stop(struct replicas *rs)
{
    atomic_store(&rs->removes_until_ms, clock_monotonic_ms() + STOP_MS);
}
