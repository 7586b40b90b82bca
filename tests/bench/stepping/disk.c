/* The disk of a node. The files are in memory. A sync takes the time that the model gives it. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "tests/bench/stepping/shared.h"

#define PAGE_BYTES      4096
#define OPERATION_BYTES (256 << 10)
#define BURST_NS        (SECOND_NS / 10) /* so much of an unused budget is kept */
#define DISK_BYTES      (INT64_C(1) << 40)
#define FILES_MAX       (1 << 20)

/* What a file has that is not on the disk yet. */
struct dirty {
    int64_t pages;
    int64_t last_page;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct dirty files[FILES_MAX]; /* by inode, because a file may be closed before its sync */

static struct dirty *dirty_of(int fd)
{
    struct stat st;
    return &files[fstat(fd, &st) == 0 ? st.st_ino % FILES_MAX : 0];
}

static ssize_t note_write(int fd, off64_t position, ssize_t size)
{
    if (size <= 0)
        return size;
    struct dirty *file = dirty_of(fd);
    int64_t first = position / PAGE_BYTES, last = (position + size - 1) / PAGE_BYTES;
    REAL(pthread_mutex_lock)(&lock);
    file->pages += last - first + (file->pages > 0 && file->last_page == first ? 0 : 1);
    file->last_page = last;
    pthread_mutex_unlock(&lock);
    return size;
}

ssize_t pwrite64(int fd, const void *bytes, size_t size, off64_t position)
{
    return note_write(fd, position, REAL(pwrite64)(fd, bytes, size, position));
}

ssize_t pwritev64(int fd, const struct iovec *parts, int count, off64_t position)
{
    return note_write(fd, position, REAL(pwritev64)(fd, parts, count, position));
}

/* Takes a write from the disk's budgets. Returns when it is durable. */
static int64_t disk_take(struct disk *d, int64_t bytes, int64_t now_ns)
{
    if (d->sync_ns == 0)
        return now_ns;
    int64_t transfer_ns = bytes * 1000 / d->mb_s;
    if (d->is_serial) {
        d->operations_until_ns = MAX(d->operations_until_ns, now_ns) + d->sync_ns + transfer_ns;
        return d->operations_until_ns;
    }
    int64_t operations = MAX(1, howmany(bytes, OPERATION_BYTES));
    d->operations_until_ns =
        MAX(d->operations_until_ns, now_ns - BURST_NS) + operations * d->operation_ns;
    d->bytes_until_ns = MAX(d->bytes_until_ns, now_ns - BURST_NS) + transfer_ns;
    return MAX(now_ns, MAX(d->operations_until_ns, d->bytes_until_ns)) + d->sync_ns;
}

int fsync(int fd)
{
    struct dirty *file = dirty_of(fd);
    REAL(pthread_mutex_lock)(&lock);
    int64_t done_ns = disk_take(own_disk, file->pages * PAGE_BYTES, shared->now_ns);
    own_disk->syncs++;
    own_disk->bytes += file->pages * PAGE_BYTES;
    file->pages = 0;
    pthread_mutex_unlock(&lock);
    /* A few microseconds must not cost a whole step. The budgets keep the exact time. */
    sleep_until(done_ns - done_ns % shared->step_ns);
    return 0;
}

int fdatasync(int fd)
{
    return fsync(fd);
}

/* It starts to write the whole file, and does not wait. */
int sync_file_range(int fd, off64_t position, off64_t size, unsigned flags)
{
    (void)position, (void)size, (void)flags;
    struct dirty *file = dirty_of(fd);
    REAL(pthread_mutex_lock)(&lock);
    if (file->pages > 0)
        disk_take(own_disk, file->pages * PAGE_BYTES, shared->now_ns);
    own_disk->bytes += file->pages * PAGE_BYTES;
    file->pages = 0;
    pthread_mutex_unlock(&lock);
    return 0;
}

/* Reserved space would take real memory. */
int fallocate64(int fd, int mode, off64_t position, off64_t size)
{
    if (mode == 0)
        return REAL(fallocate64)(fd, mode, position + size - 1, 1);
    return mode == FALLOC_FL_KEEP_SIZE ? 0 : REAL(fallocate64)(fd, mode, position, size);
}

int posix_fallocate64(int fd, off64_t position, off64_t size)
{
    return REAL(posix_fallocate64)(fd, position + size - 1, 1);
}

/* The journal's size follows the free space, which must not depend on this machine. */
int statvfs64(const char *path, struct statvfs64 *out)
{
    int rc = REAL(statvfs64)(path, out);
    if (rc == 0)
        out->f_blocks = out->f_bfree = out->f_bavail = DISK_BYTES / out->f_frsize;
    return rc;
}

/* Without Linux AIO the quorum syncs its log with fdatasync(). */
long syscall(long number, ...)
{
    long a[6];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < 6; i++)
        a[i] = va_arg(list, long);
    va_end(list);
    if (number != SYS_io_setup)
        return REAL(syscall)(number, a[0], a[1], a[2], a[3], a[4], a[5]);
    errno = ENOSYS;
    return -1;
}
