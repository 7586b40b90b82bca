/* See folder_health.h. The measurements come from disk/meter.h. */
#include "replication/replicas/folder_health.h"

#include <stdio.h>

#include "proto/base/clock.h"
#include "replication/replicas/replicas_internal.h"

#define PROBE_NAME ".millrace-sync"

struct folder_health replicas_folder_health(struct replicas *rs, int index)
{
    struct log_dir *dir = &rs->dirs[index];
    struct folder_health health = meter_read(&dir->disk.meter, clock_monotonic_us());
    health.path = dir->path;
    health.failed = dir->failed;
    if (rs->options.reserve_bytes > 0) /* without a reserve, only a failed write tells */
        health.full = dir->full;
    return health;
}

int64_t replicas_slowest_sync_us(struct replicas *rs)
{
    int64_t slowest_us = 0, now_us = clock_monotonic_us();
    FOR_EACH (dir, rs->dirs, rs->dirs_count) {
        int64_t us = dir->failed ? 0 : meter_recent_us(&dir->disk.meter, now_us);
        slowest_us = MAX(slowest_us, us);
    }
    return slowest_us;
}

struct folder_syncs replicas_folder_syncs(struct replicas *rs, int index)
{
    return meter_syncs(&rs->dirs[index].disk.meter);
}

const struct fs *replicas_folder_fs(struct replicas *rs, int index)
{
    return rs->dirs[index].fs;
}

static void probe_run(void *arg)
{
    struct log_dir *dir = arg;
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/" PROBE_NAME, dir->path);
    int err = fs_put_synced_text(dir->fs, path, "it works\n");
    (void)dir->fs->remove(dir->fs->arg, path);
    if (err != 0)
        dirs_suspect(dir->owner, (int)(dir - dir->owner->dirs), err);
    atomic_store(&dir->probing, false);
}

void replicas_folder_probe(struct replicas *rs, int index)
{
    struct log_dir *dir = &rs->dirs[index];
    if (!dir->failed && !atomic_exchange(&dir->probing, true))
        work_queue_add(dir->prober, probe_run, dir);
}

void replicas_folder_avoid(struct replicas *rs, int index, bool avoided)
{
    rs->dirs[index].avoided = avoided;
}

void replicas_yield(struct replicas *rs, bool yields)
{
    atomic_store(&rs->yields, yields);
}

void replicas_end_pacing(struct replicas *rs)
{
    FOR_EACH (dir, rs->dirs, rs->dirs_count)
        atomic_store(&dir->disk.pieces.on, false);
}

void replicas_folder_each(struct replicas *rs, int index,
                          void (*each)(void *arg, struct uuid topic_id, int32_t partition),
                          void *arg)
{
    VEC(struct replica_key) keys = {0};
    mutex_lock(&rs->lock);
    MAP_FOR_EACH (entry, &rs->table) {
        const struct replica_entry *e = entry->value;
        if (e->log_dir == index)
            vec_push(&keys, replica_key(e->base.topic_id, e->base.index));
    }
    mutex_unlock(&rs->lock);
    FOR_EACH (key, keys.items, (ptrdiff_t)keys.count)
        each(arg, key->topic_id, key->index);
    vec_deinit(&keys);
}
