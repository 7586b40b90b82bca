/* Finds, creates and checks folders. */
#include "broker/features/backup/places.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/core/cluster/folders.h"
#include "proto/base/mutant.h"
#include "proto/base/rng.h"
#include "proto/text/progress.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log.h"

int places_init(struct places *p, const struct config *c)
{
    struct slice rest = slice_from_text(config_text(c, CONFIG_LOG_DIRS)), dir;
    *p = (struct places){0};
    while (slice_next(&rest, ',', &dir))
        vec_push(&p->log_dirs, slice_to_text(dir));
    return place_report(config_quorum_dir(c, p->quorum, sizeof(p->quorum)), "use", "log.dirs");
}

void places_deinit(struct places *p)
{
    FOR_EACH (dir, p->log_dirs.items, p->log_dirs.count)
        free(*dir);
    vec_deinit(&p->log_dirs);
}

void place_of_log(const char *dir, const struct backup_log *log, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/%s-%d", dir, log->topic, log->partition);
}

int place_report(int err, const char *verb, const char *path)
{
    if (err == 0)
        return 0;
    progress_clear();
    fprintf(stderr, "millrace: cannot %s %s: %s\n", verb, path, strerror(-err));
    return err;
}

static int refuse_name(void *arg, const char *name)
{
    (void)arg;
    return strcmp(name, "lost+found") == 0 ? 0 : -ENOTEMPTY;
}

int place_take(const char *dir)
{
    int err = fs_make_path(dir, 0700);
    if (err == 0)
        err = fs_real.list(nullptr, dir, refuse_name, nullptr);
    if (err != -ENOTEMPTY)
        return place_report(err, "write to", dir);
    fprintf(stderr, "millrace: %s must be new or empty. Nothing is ever overwritten\n", dir);
    return err;
}

int places_take(const struct places *p)
{
    if (access(p->quorum, F_OK) == 0) {
        fprintf(stderr,
                "millrace: this node has data (%s). Stop it and empty its folders first. Nothing "
                "is ever overwritten\n",
                p->quorum);
        return -EEXIST;
    }
    int err = 0;
    for (size_t i = 0; err == 0 && i < p->log_dirs.count; i++)
        err = place_take(p->log_dirs.items[i]);
    return err;
}

int places_write(const struct places *p, size_t disk, const char *name, const char *text)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", p->log_dirs.items[disk], name);
    return place_report(fs_write_text(&fs_real, path, text), "write", path);
}

int places_restore_begin(const struct places *p, const char *cluster_id, int32_t node_id)
{
    int err = 0;
    for (size_t i = 0; err == 0 && i < p->log_dirs.count; i++) {
        char id[UUID_TEXT_SIZE], owner[200];
        uuid_to_text(rng_system_uuid(), id);
        snprintf(owner, sizeof(owner), "version=1\ncluster.id=%s\nnode.id=%d\ndirectory.id=%s\n",
                 cluster_id, node_id, id);
        err = places_write(p, i, FOLDER_RESTORING, "millrace restore has not finished.\n");
        if (err == 0)
            err = places_write(p, i, "meta.properties", owner);
    }
    return err;
}

int places_restore_end(const struct places *p)
{
    int err = 0;
    for (size_t i = 0; err == 0 && i < p->log_dirs.count; i++) {
        char path[FS_PATH_MAX];
        const char *dir = p->log_dirs.items[i];
        snprintf(path, sizeof(path), "%s/" FOLDER_RESTORING, dir);
        err = SYNC(RESTORED_NAMES, fs_real.sync_dir(nullptr, dir)); /* the names of the logs */
        if (err == 0)
            err = fs_real.remove(nullptr, path);
        place_report(err = err == 0 ? SYNC(RESTORE_ENDED, fs_real.sync_dir(nullptr, dir)) : err,
                     "remove", path);
    }
    return err;
}

static int remove_restored(void *dir, const char *name)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", (const char *)dir, name);
    if (refuse_name(nullptr, name) == 0 || strcmp(name, FOLDER_RESTORING) == 0 || unlink(path) == 0)
        return 0;
    return partition_folder_remove(&fs_real, path);
}

void places_restore_undo(const struct places *p)
{
    int err = 0;
    FOR_EACH (dir, p->log_dirs.items, p->log_dirs.count)
        err = err != 0 ? err : fs_real.list(nullptr, *dir, remove_restored, *dir);
    if (err != 0 || places_restore_end(p) != 0)
        fprintf(stderr, "millrace: empty this node's folders before you try again\n");
}

int places_sync(const struct places *p)
{
    int err = 0;
    for (size_t i = 0; err == 0 && i < p->log_dirs.count; i++) {
        int fd = open(p->log_dirs.items[i], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        err = place_report(fd < 0 || SYNC(RESTORED_FILES, syncfs(fd)) != 0 ? -errno : 0, "write in",
                           p->log_dirs.items[i]);
        if (fd >= 0)
            close(fd);
    }
    return err;
}

int scratch_make(const char *parent, char dir[SCRATCH_SIZE])
{
    bool is_default = parent == nullptr;
    parent = parent != nullptr ? parent : getenv("TMPDIR");
    snprintf(dir, SCRATCH_SIZE, "%s/millrace.XXXXXX", parent != nullptr ? parent : "/tmp");
    int err = mkdtemp(dir) != nullptr ? 0 : place_report(-errno, "create", dir);
    if (err != 0 && is_default)
        fprintf(stderr, "millrace: set TMPDIR to a folder in which this user may write\n");
    if (err != 0)
        dir[0] = '\0';
    return err;
}

void scratch_remove(char dir[SCRATCH_SIZE])
{
    if (dir[0] != '\0')
        (void)!partition_folder_remove(&fs_real, dir);
    dir[0] = '\0';
}
