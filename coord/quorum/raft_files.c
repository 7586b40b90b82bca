/* Replacements for three of libraft's file functions. Two run in its thread pool. */
#include "coord/quorum/raft_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <raft.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/mutant.h"

static atomic_int snapshot_error;

int raft_files_snapshot_error(void)
{
    return atomic_load(&snapshot_error);
}

/* A snapshot has two files, and libraft writes one snapshot at a time. At each start it removes the
 * files whose names begin with "tmp-". */
static void temporary_path(const char *dir, bool is_meta, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/tmp-snapshot%s", dir, is_meta ? ".meta" : "");
}

/* libraft gives both files up when one fails. They must not keep a full disk full. */
static int give_up(const char *dir, int err, char *errmsg)
{
    char path[PATH_MAX];
    for (int is_meta = 0; is_meta <= 1; is_meta++) {
        temporary_path(dir, is_meta, path);
        (void)unlink(path);
    }
    snprintf(errmsg, RAFT_ERRMSG_BUF_SIZE, "%s", strerror(-err));
    return err == -ENOSPC ? RAFT_NOSPACE : RAFT_IOERR;
}

static int write_and_sync(int fd, const struct raft_buffer *bufs, unsigned count)
{
    off_t size = 0;
    for (unsigned i = 0; i < count; i++)
        size += (off_t)bufs[i].len;
    /* A disk that is too small is noticed before the snapshot has filled it. */
    int err = posix_fallocate(fd, 0, size);
    if (err != 0 && err != EOPNOTSUPP)
        return -err;
    for (unsigned i = 0; i < count; i++) {
        for (size_t at = 0; at < bufs[i].len;) {
            ssize_t written =
                TEMP_FAILURE_RETRY(write(fd, (const char *)bufs[i].base + at, bufs[i].len - at));
            if (written <= 0)
                return written < 0 ? -errno : -EIO;
            at += (size_t)written;
        }
    }
    return TEMP_FAILURE_RETRY(SYNC(RAFT_SNAPSHOT, fsync(fd))) != 0 ? -errno : 0;
}

/* The .meta file comes in two buffers, and the state in one. */
int __wrap_UvFsCreateTempFile(const char *dir, struct raft_buffer *bufs, unsigned count, int *fd,
                              char *errmsg)
{
    char path[PATH_MAX];
    CHECK(count == 1 || count == 2);
    temporary_path(dir, count == 2, path);
    *fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int err = *fd < 0 ? -errno : write_and_sync(*fd, bufs, count);
    atomic_store(&snapshot_error, err);
    if (err != 0 && *fd >= 0)
        close(*fd);
    return err != 0 ? give_up(dir, err, errmsg) : 0;
}

/* libraft syncs the folder afterwards. */
int __wrap_UvFsFinalizeTempFile(int fd, const char *dir, const char *name, char *errmsg)
{
    char from[PATH_MAX], to[PATH_MAX];
    temporary_path(dir, strstr(name, ".meta") != nullptr, from);
    snprintf(to, sizeof(to), "%s/%s", dir, name);
    return close(fd) != 0 || rename(from, to) != 0 ? give_up(dir, -errno, errmsg) : 0;
}

/* It is weak, because a shared libraft does not export it. */
__attribute__((weak)) int __real_UvFsProbeCapabilities(const char *dir, size_t *direct, bool *async,
                                                       char *errmsg);

/* Without O_DIRECT the log is written as libraft does it on ZFS: through the page cache, in the
 * thread pool, and each write is synced. */
int __wrap_UvFsProbeCapabilities(const char *dir, size_t *direct, bool *async, char *errmsg)
{
    int rv = __real_UvFsProbeCapabilities(dir, direct, async, errmsg);
    if (rv == 0 || strstr(errmsg, "unsupported file system") == nullptr)
        return rv;
    *direct = 0;
    *async = false;
    errmsg[0] = '\0';
    return 0;
}
