/* See quorum_folder.h. libraft does not pass errno on, so this file asks the file system. */
#include "coord/quorum/quorum_folder.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "coord/quorum/quorum_internal.h"
#include "coord/quorum/raft_files.h"
#include "proto/base/logging.h"
#include "proto/base/troubles.h"

constexpr int LOOK_US = 100000;
constexpr int FULL_BYTES = 1 << 20;
constexpr int SEGMENT_BYTES = 8 << 20; /* libraft allocates so much for each file */

static int refusal(const char *path, int mode)
{
    if (faccessat(AT_FDCWD, path, mode, AT_EACCESS) == 0)
        return 0;
    return errno == EACCES || errno == EPERM || errno == EROFS ? -errno : 0;
}

/* What libraft needs to do with the file of this name. */
static int mode_needed(const char *name)
{
    if (strncmp(name, "metadata", 8) == 0 || strncmp(name, "open-", 5) == 0)
        return R_OK | W_OK;
    return isdigit((unsigned char)name[0]) || strncmp(name, "snapshot-", 9) == 0 ? R_OK : F_OK;
}

/* Returns -errno for the first of the log's paths that this process may not use. */
static int rights_look(const struct quorum *q, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s", q->raft_dir);
    int err = refusal(path, R_OK | W_OK | X_OK);
    DIR *folder = err == 0 ? opendir(path) : nullptr;
    if (folder == nullptr)
        return err;
    const struct dirent *entry;
    while (err == 0 && (entry = readdir(folder)) != nullptr) {
        snprintf(path, PATH_MAX, "%s/%s", q->raft_dir, entry->d_name);
        err = refusal(path, mode_needed(entry->d_name));
    }
    closedir(folder);
    return err;
}

static bool is_short(const char *dir, uint64_t needed_bytes)
{
    struct statvfs disk;
    return statvfs(dir, &disk) == 0 && disk.f_blocks > 0 &&
           disk.f_bavail * disk.f_frsize < needed_bytes;
}

static int look(const struct quorum *q, uint64_t needed_bytes)
{
    char path[PATH_MAX];
    return rights_look(q, path) ?: is_short(q->raft_dir, needed_bytes) ? -ENOSPC : 0;
}

bool folder_has_room(const char *dir)
{
    return !is_short(dir, SEGMENT_BYTES);
}

int folder_check_rights(const struct quorum *q)
{
    char path[PATH_MAX];
    struct stat file;
    int err = rights_look(q, path);
    if (err != 0)
        LOG_ERROR("this user may not use the metadata log",
                  "path=%s error=\"%s\" owner=%ld user=%u way_out=\"%s\"", path, strerror(-err),
                  stat(path, &file) == 0 ? (long)file.st_uid : -1L, geteuid(),
                  err == -EROFS ? "mount the disk for writing"
                                : "give the node's folders to its user, with chown -R");
    return err;
}

void folder_note(const struct quorum *q, int err)
{
    if (err != 0)
        troubles_note(q->options.troubles, TROUBLE_FOLDER, -1, q->dir, strerror(-err));
    else
        troubles_clear(q->options.troubles, TROUBLE_FOLDER, -1, q->dir);
}

void folder_note_retries(const struct quorum *q)
{
    char text[200];
    if (!q->log.segment_fails && !q->log.snapshot_fails) {
        troubles_clear(q->options.troubles, TROUBLE_FOLDER, -1, q->raft_dir);
        return;
    }
    int err = look(q, SEGMENT_BYTES);
    if (err != 0) {
        snprintf(text, sizeof(text), "%s", strerror(-err));
    } else if (q->log.segment_fails) {
        snprintf(text, sizeof(text), "a new file of the metadata log cannot be created");
    } else {
        err = raft_files_snapshot_error();
        snprintf(text, sizeof(text), "a snapshot of the metadata cannot be written%s%s",
                 err != 0 ? ": " : "", err != 0 ? strerror(-err) : "");
    }
    troubles_note(q->options.troubles, TROUBLE_FOLDER, -1, q->raft_dir, text);
}

void folder_note_full(void *arg)
{
    struct quorum *q = arg;
    atomic_store(&q->lacks_room, true);
    folder_note(q, -ENOSPC);
    if (q->options.callbacks.disk_full != nullptr)
        q->options.callbacks.disk_full(q->options.callbacks.arg);
}

bool folder_await(struct quorum *q)
{
    int err = look(q, FULL_BYTES);
    if (err == 0)
        return false;
    LOG_ERROR("could not write the metadata log, waiting until that is possible",
              "dir=%s error=\"%s\"", q->raft_dir, strerror(-err));
    for (; err != 0 && !atomic_load(&q->log.given_up); err = look(q, FULL_BYTES)) {
        if (err == -ENOSPC)
            folder_note_full(q);
        else
            folder_note(q, err);
        usleep(LOOK_US);
    }
    folder_note(q, err);
    return err == 0;
}
