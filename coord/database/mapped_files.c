/* See mapped_files.h. */
#include "coord/database/mapped_files.h"

#include <errno.h>
#include <fcntl.h>
#include <sqlite3.h>
#include <sys/mman.h>

/* A file system that cannot allocate is mapped all the same. */
static void *allocate_and_map(void *at, size_t size, int rights, int flags, int fd, off_t position)
{
    if ((rights & PROT_WRITE) != 0 &&
        fallocate(fd, FALLOC_FL_KEEP_SIZE, position, (off_t)size) != 0 &&
        (errno == ENOSPC || errno == EDQUOT))
        return MAP_FAILED;
    return mmap(at, size, rights, flags, fd, position);
}

void mapped_files_allocate(void)
{
    sqlite3_vfs *vfs = sqlite3_vfs_find("unix");
    (void)vfs->xSetSystemCall(vfs, "mmap", (sqlite3_syscall_ptr)allocate_and_map);
}
