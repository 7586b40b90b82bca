/* Preloaded into a node. Its file system has no O_TMPFILE, no O_DIRECT and no hard links. While the
 * file $FAILING exists, each new file whose path contains that file's text fails with EDQUOT. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <linux/fcntl.h>
#include <linux/magic.h>
#include <sys/syscall.h>

int open64(const char *path, int flags, int mode);
int fcntl64(int fd, int command, long argument);
int fstatfs64(int fd, long *info);

static int refuse(int error)
{
    errno = error;
    return -1;
}

int open64(const char *path, int flags, int mode)
{
    char part[64] = "";
    if ((flags & O_TMPFILE) == O_TMPFILE)
        return refuse(EOPNOTSUPP);
    if (flags & O_DIRECT)
        return refuse(EINVAL);
    int fd = flags & O_CREAT ? (int)syscall(SYS_openat, AT_FDCWD, getenv("FAILING"), 0) : -1;
    if (fd >= 0) {
        ssize_t size = read(fd, part, sizeof(part) - 1);
        close(fd);
        if (size > 0 && strstr(path, part) != nullptr)
            return refuse(EDQUOT);
    }
    return (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}

int fcntl64(int fd, int command, long argument)
{
    if (command == F_SETFL && (argument & O_DIRECT))
        return refuse(EINVAL);
    return (int)syscall(SYS_fcntl, fd, command, argument);
}

/* libraft excuses some file systems by their type, which is the first field. */
int fstatfs64(int fd, long *info)
{
    int result = (int)syscall(SYS_fstatfs, fd, info);
    if (result == 0)
        info[0] = FUSE_SUPER_MAGIC;
    return result;
}

int linkat(int from_dir, const char *from, int to_dir, const char *to, int flags)
{
    (void)from_dir, (void)from, (void)to_dir, (void)to, (void)flags;
    return refuse(EPERM);
}
