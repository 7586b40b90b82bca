/* Preloaded into a node. While the file $STALE_MOUNT exists, the files below a folder named "store"
 * fail as they do on a stale mount of NFS. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <linux/fcntl.h>
#include <sys/syscall.h>

int open64(const char *path, int flags, int mode);

int open64(const char *path, int flags, int mode)
{
    if (strstr(path, "/store/") == nullptr || access(getenv("STALE_MOUNT"), F_OK) != 0)
        return (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
    errno = ESTALE;
    return -1;
}
