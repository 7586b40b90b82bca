/*
 * When a log folder fails, only its own replicas go offline.
 *
 * Any thread that meets an error in a log folder marks the folder as suspect. Its keeper also does
 * so when it can no longer open a file in it for writing. It then tries to write to the suspect
 * folder. If that fails as well, the folder has failed. All its replicas go offline at once, even
 * idle ones, so that other nodes can lead them before a client asks.
 *
 * If access was only denied, the folder is tried again, with growing pauses. So is one in which the
 * start had no room for the journal's records. After any other error the page cache may be wrong,
 * and the folder stays failed until the process starts again.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"
#include "proto/base/troubles.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/replicas/folder_health.h"
#include "replication/replicas/remover.h"
#include "replication/replicas/replicas_internal.h"

#define PROBE_NAME ".millrace-probe"

constexpr int PAUSE_MIN_MS = 500;
constexpr int PAUSE_MAX_MS = 8000;
constexpr int WELL_MS = 60000; /* after so long without a failure, the pauses begin anew */
constexpr int META_BYTES_MAX = 65536;

struct left_behind {
    struct list link;
    char *path;
    bool kept;
};

static int probe(const struct log_dir *dir)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/" PROBE_NAME, dir->path);
    int err = fs_write_text(dir->fs, path, "it works\n");
    if (err == 0)
        err = dir->fs->remove(dir->fs->arg, path);
    return fs_error_passes(err) ? 0 : err;
}

/* This does not touch the disk. A file system that is read-only or shut down refuses to open a file
 * for writing. */
static int glance(const struct log_dir *dir)
{
    char path[FS_PATH_MAX];
    struct fs_file file;
    snprintf(path, sizeof(path), "%s/meta.properties", dir->path);
    int err = dir->fs->open(dir->fs->arg, path, FS_WRITE, &file);
    if (err == 0)
        dir->fs->close(dir->fs->arg, file);
    return fs_error_passes(err) ? 0 : err;
}

/* --- Failing --- */

static void take_offline(void *reason, struct replica_entry *e)
{
    if (e->base.partition != nullptr)
        replica_offline(e, reason);
}

static void pause_begin(struct outage *o)
{
    o->pause_ms = backoff_next_ms(PAUSE_MIN_MS, PAUSE_MAX_MS, o->pause_ms);
    o->retry_ms = clock_monotonic_ms() + o->pause_ms;
}

static void fail(struct log_dir *dir, int err)
{
    struct outage *o = &dir->outage;
    LOG_ERROR("a log folder failed", "dir=%s error=\"%s\" next=\"its replicas go offline\"",
              dir->path, strerror(-err));
    o->error = err;
    o->retry_ms = 0;
    dir->failed = true;
    replicas_each_in(dir, take_offline, (char[]){"its log folder failed"});
    if (clock_monotonic_ms() - o->ended_ms > WELL_MS)
        o->pause_ms = 0;
    if (fs_is_denied(err))
        pause_begin(o);
}

void dirs_suspect(struct replicas *rs, int dir, int err)
{
    if (!fs_error_passes(err))
        atomic_store(&rs->dirs[dir].suspect, true);
}

void dirs_glance(struct log_dir *dir)
{
    if (!dir->failed && glance(dir) != 0)
        atomic_store(&dir->suspect, true);
}

/* --- Returning --- */

bool dirs_leave_behind(struct log_dir *dir, const char *path, bool kept)
{
    mutex_lock(&dir->outage.lock);
    bool failed = dir->failed;
    if (failed) {
        struct left_behind *left = mem_alloc(sizeof(*left));
        *left = (struct left_behind){.path = mem_strdup(path), .kept = kept};
        list_push_back(&dir->outage.left_behind, &left->link);
    }
    mutex_unlock(&dir->outage.lock);
    return failed;
}

static void left_free(struct left_behind *left)
{
    free(left->path);
    free(left);
}

void dirs_deinit(struct log_dir *dir)
{
    LIST_FOR_EACH (left, &dir->outage.left_behind, struct left_behind, link)
        left_free(left);
    mutex_deinit(&dir->outage.lock);
}

static bool left_retire(struct log_dir *dir, const struct left_behind *left)
{
    char name[FS_PATH_MAX];
    partition_folder_name(left->path, rng_system_uuid(), left->kept ? "-stray" : "-delete", name);
    int err = dir->fs->rename(dir->fs->arg, left->path, name);
    if (err == 0 && !left->kept)
        remover_add(dir->owner, mem_strdup(name));
    return err == 0 || err == -ENOENT || !dirs_leave_behind(dir, left->path, left->kept);
}

/* Frees the names of the replicas that were removed meanwhile, and then ends the failure. */
static bool failure_end(struct log_dir *dir)
{
    for (bool freed = true; freed;) {
        mutex_lock(&dir->outage.lock);
        struct list *link = list_pop_front(&dir->outage.left_behind);
        dir->failed = link != nullptr;
        mutex_unlock(&dir->outage.lock);
        if (link == nullptr)
            return true;
        struct left_behind *left = CONTAINER_OF(link, struct left_behind, link);
        freed = left_retire(dir, left);
        left_free(left);
    }
    return false;
}

/* Another disk may have been mounted there, or none. */
static bool is_same_disk(const struct log_dir *dir)
{
    char path[FS_PATH_MAX], *text;
    snprintf(path, sizeof(path), "%s/meta.properties", dir->path);
    bool same =
        fs_read_text(dir->fs, path, &text, META_BYTES_MAX) == 0 && strstr(text, dir->id) != nullptr;
    free(text);
    return same;
}

/* Its open files would keep the operator from unmounting the disk. */
static void give_up(void *arg, struct replica_entry *e)
{
    (void)arg;
    loan_await_shown(e);
    if (replica_awaits_opening(e))
        replica_enter(e, REPLICA_FAILED);
    replica_drop_unsynced(e);
}

void dirs_await_room(struct log_dir *dir, int err)
{
    dir->outage.awaits_room = true;
    dir->outage.free_bytes = err == -ENOSPC ? dir->fs->free_bytes(dir->fs->arg, dir->path) : -1;
    dir->outage.tried_ms = clock_monotonic_ms();
    pause_begin(&dir->outage);
}

static void load_late(struct log_dir *dir)
{
    struct outage *o = &dir->outage;
    struct loading *late;
    int64_t free_bytes = dir->fs->free_bytes(dir->fs->arg, dir->path);
    /* The room may have come just after the last try, or inodes may have been the cause. */
    bool is_as_full = free_bytes >= 0 && free_bytes <= o->free_bytes &&
                      clock_monotonic_ms() - o->tried_ms < WELL_MS;
    if (is_as_full || !is_same_disk(dir)) {
        o->retry_ms = clock_monotonic_ms() + PAUSE_MIN_MS;
        return;
    }
    int err = loading_late(dir, &late);
    if (fs_error_passes(err)) {
        dirs_await_room(dir, err);
    } else if (err == 0) {
        o->awaits_room = false;
        atomic_store(&o->late, late);
        pause_begin(o); /* in case that its failure does not end with the merge */
        replicas_roles_due(dir->owner);
    } else if (err != -ECANCELED) {
        LOG_ERROR("cannot read a log folder", "dir=%s error=\"%s\"", dir->path, strerror(-err));
        o->error = err;
    }
}

bool replicas_add_late(struct replicas *rs)
{
    bool any = false;
    FOR_EACH (dir, rs->dirs, rs->dirs_count) {
        struct loading *late = atomic_load(&dir->outage.late);
        if (late == nullptr)
            continue;
        loading_merge(late);
        if (failure_end(dir)) {
            dir->outage.error = 0;
            LOG_INFO("a log folder works again", "dir=%s replicas=%d", dir->path,
                     dir->replicas_count);
        }
        reserve_open(dir);
        loading_free(atomic_exchange(&dir->outage.late, nullptr));
        any = true;
    }
    return any;
}

static void retry(struct log_dir *dir)
{
    struct outage *o = &dir->outage;
    o->retry_ms = 0;
    bool is_merged = atomic_load(&o->late) == nullptr;
    if (!dir->failed)
        return;
    if (dir->disk.broken) {
        replicas_each_in(dir, give_up, nullptr);
    } else if (o->awaits_room) {
        load_late(dir);
    } else if (is_merged && is_same_disk(dir) && probe(dir) == 0 && failure_end(dir)) {
        LOG_INFO("a log folder works again", "dir=%s next=\"its logs are recovered\"", dir->path);
        o->ended_ms = clock_monotonic_ms();
        replicas_roles_due(dir->owner);
    } else {
        pause_begin(o);
    }
}

/* --- Telling --- */

struct cause {
    int error; /* -errno; 0: none */
    char file[FS_PATH_MAX];
};

static void cause_find(void *arg, struct replica_entry *e)
{
    struct cause *cause = arg;
    if (cause->error != 0 || e->disk_error == 0)
        return;
    cause->error = e->disk_error;
    if (e->refused_path != nullptr)
        snprintf(cause->file, sizeof(cause->file), " for %s", e->refused_path);
}

static void tell(struct log_dir *dir)
{
    struct troubles *troubles = dir->owner->options.troubles;
    struct outage *o = &dir->outage;
    bool full = replicas_folder_health(dir->owner, (int)(dir - dir->owner->dirs)).full;
    struct cause cause = {.error = dir->failed ? o->error : full ? -ENOSPC : 0};
    if (atomic_exchange(&o->troubled, false) && cause.error == 0)
        replicas_each_in(dir, cause_find, &cause);
    if (cause.error != 0) {
        char text[FS_PATH_MAX + 100];
        snprintf(text, sizeof(text), "%s%s", strerror(-cause.error), cause.file);
        atomic_store(&o->troubled, true);
        troubles_set(troubles, TROUBLE_FOLDER, -1, dir->path, text);
    } else if (o->told != 0) {
        troubles_clear(troubles, TROUBLE_FOLDER, -1, dir->path);
    }
    o->told = cause.error;
}

void dirs_check(struct log_dir *dir)
{
    int err = atomic_exchange(&dir->suspect, false) && !dir->failed ? probe(dir) : 0;
    if (err != 0)
        fail(dir, err);
    else if (dir->outage.retry_ms != 0 && clock_monotonic_ms() >= dir->outage.retry_ms)
        retry(dir);
    tell(dir);
}
