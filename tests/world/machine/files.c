/* The C library's calls that change or sync what is in a file. */
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "tests/world/machine/changes.h"
#include "tests/world/machine/clock.h"
#include "tests/world/machine/descriptors.h"
#include "tests/world/machine/disk.h"
#include "tests/world/machine/turns.h"

constexpr int64_t CACHED_NS = 100 * MS_NS; /* a file stays in the page cache at least so long */

/* Returns the file of a descriptor, also if fopen() or opendir() has made it. */
static struct file *file_of(int fd, struct stat64 *st)
{
    if (own_thread == nullptr || REAL(fstat64)(fd, st) != 0 || st->st_dev != shared->device)
        return nullptr;
    struct file *file = descriptor_of(fd)->file;
    return file != nullptr ? file : disk_file(nullptr, st);
}

/* Likewise, but first it waits while the disk hangs. */
static struct file *file_to_change(int fd, struct stat64 *st)
{
    struct file *file = file_of(fd, st);
    if (file == nullptr || disk_of(file)->hangs < HANGS_IN_CHANGES)
        return file;
    disk_await(disk_of(file), HANGS_IN_CHANGES);
    return file_of(fd, st);
}

/* A file without a name counts as free, although a real disk waits for its last descriptor. */
static int grow(struct file *file, int64_t size)
{
    return file->is_removed ? 0 : disk_grow(file, size);
}

/* On a full disk, a write may be short before it fails. */
ssize_t file_write(int fd, const struct iovec *parts, int count, off64_t position)
{
    struct stat64 st;
    struct file *file = file_to_change(fd, &st);
    if (file == nullptr)
        return REAL(pwritev64v2)(fd, parts, count, position, 0);
    int flags = descriptor_of(fd)->flags;
    int64_t at = flags & O_APPEND              ? st.st_size
                 : position != AT_OWN_POSITION ? position
                                               : lseek64(fd, 0, SEEK_CUR);
    int64_t size = 0;
    for (int i = 0; i < count; i++)
        size += (int64_t)parts[i].iov_len;
    struct iovec first = parts[0];
    if (grow(file, at + size) != 0) {
        size = MIN((int64_t)first.iov_len, file->allocated_bytes - at);
        if (size <= 0)
            return with_errno(-ENOSPC);
        first.iov_len = (size_t)size;
        parts = &first;
        count = 1;
    }
    struct change change = {CHANGE_WRITE, (int64_t)file->inode, at, size, st.st_size, 0};
    changes_note_bytes(disk_of(file), change, fd, size);
    ssize_t written = REAL(pwritev64v2)(fd, parts, count, position, 0);
    if (written > 0)
        disk_dirty(file, at, written);
    return written > 0 && (flags & O_DSYNC) && fdatasync(fd) != 0 ? -1 : written;
}

ssize_t pwritev64(int fd, const struct iovec *parts, int count, off64_t position)
{
    return descriptor_of(fd)->file != nullptr ? file_write(fd, parts, count, position)
                                              : REAL(pwritev64)(fd, parts, count, position);
}
ALSO_NAMED(pwritev, pwritev64);

ssize_t pwrite64(int fd, const void *bytes, size_t size, off64_t position)
{
    return pwritev64(fd, &(struct iovec){(void *)bytes, size}, 1, position);
}
ALSO_NAMED(pwrite, pwrite64);

/* It costs the disk's time, but neither takes space nor is lost in a power cut. */
ssize_t file_send(int fd, int from, off64_t *position, size_t size)
{
    struct file *file = descriptor_of(fd)->file;
    ssize_t sent = REAL(sendfile64)(fd, from, position, size);
    if (file != nullptr && sent > 0)
        disk_dirty(file, lseek64(fd, 0, SEEK_CUR) - sent, sent);
    return sent;
}

/* Files in memory are always cached. So the model decides now and then whether a file has left the
 * page cache. As in Linux, a read that misses starts to load it. */
static bool is_cached(struct file *file)
{
    const struct disk *disk = disk_of(file);
    int64_t now_ns = shared->model.now_ns;
    if (now_ns >= file->cached_at_ns + CACHED_NS)
        file->cached_at_ns = now_ns + (chance_one_in(disk->cold_one_in) ? disk->sync_ns : 0);
    return now_ns >= file->cached_at_ns;
}

ssize_t preadv64v2(int fd, const struct iovec *parts, int count, off64_t position, int flags)
{
    struct file *file = descriptor_of(fd)->file;
    if (file != nullptr && (flags & RWF_NOWAIT) &&
        (!is_cached(file) || !disk_is_cached(file, position, (int64_t)parts->iov_len)))
        return with_errno(-EAGAIN);
    return REAL(preadv64v2)(fd, parts, count, position,
                            file != nullptr ? flags & ~RWF_NOWAIT : flags);
}
ALSO_NAMED(preadv2, preadv64v2);

ssize_t pread64(int fd, void *out, size_t size, off64_t position)
{
    struct stat64 st;
    struct file *file = descriptor_of(fd)->file ?: file_of(fd, &st);
    int64_t done_ns = file != nullptr ? disk_load(file, position, (int64_t)size) : 0;
    if (done_ns != 0)
        turn_wait(nullptr, done_ns);
    return REAL(pread64)(fd, out, size, position);
}
ALSO_NAMED(pread, pread64);

/* A program that asks for cached pages has just mapped them. */
static thread_local __attribute__((tls_model("initial-exec"))) struct {
    const struct file *file;
    char *address;
    int64_t position;
} mapped;

void *mmap64(void *address, size_t size, int protection, int flags, int fd, off64_t position)
{
    mapped.file = descriptor_of(fd)->file;
    mapped.position = position;
    return mapped.address = REAL(mmap64)(address, size, protection, flags, fd, position);
}
ALSO_NAMED(mmap, mmap64);

int mincore(void *address, size_t size, unsigned char *pages)
{
    int rc = REAL(mincore)(address, size, pages);
    int64_t position = mapped.position + ((char *)address - mapped.address);
    if (rc == 0 && mapped.file != nullptr && !disk_is_cached(mapped.file, position, (int64_t)size))
        memset(pages, 0, howmany(size, PAGE_BYTES));
    return rc;
}

static int resize(struct file *file, int fd, int64_t old_size, int64_t size)
{
    struct change change = {CHANGE_RESIZE, (int64_t)file->inode, size, 0, old_size, 0};
    changes_note_bytes(disk_of(file), change, fd, old_size - size);
    file->modified_ns = clock_wall_ns();
    return REAL(ftruncate64)(fd, size);
}

/* A file that grows this way has a hole, which takes no space. */
int ftruncate64(int fd, off64_t size)
{
    struct stat64 st;
    struct file *file = file_to_change(fd, &st);
    if (file == nullptr)
        return REAL(ftruncate64)(fd, size);
    if (size <= st.st_size) {
        file->reserved_bytes = 0;
        disk_shrink(file, size);
    }
    return resize(file, fd, st.st_size, size);
}
ALSO_NAMED(ftruncate, ftruncate64);

int truncate64(const char *path, off64_t size)
{
    int fd = open64(path, O_WRONLY | O_CLOEXEC);
    int rc = fd < 0 ? -1 : ftruncate64(fd, size);
    return fd < 0 || close(fd) != 0 ? -1 : rc;
}
ALSO_NAMED(truncate, truncate64);

/* Reserved space is only counted, because it would take real memory. */
int fallocate64(int fd, int mode, off64_t position, off64_t size)
{
    struct stat64 st;
    struct file *file = file_to_change(fd, &st);
    if (file == nullptr)
        return REAL(fallocate64)(fd, mode, position, size);
    if ((mode & ~FALLOC_FL_KEEP_SIZE) != 0)
        return (int)with_errno(-EOPNOTSUPP);
    int rc = grow(file, position + size);
    if (rc == 0 && mode == FALLOC_FL_KEEP_SIZE)
        file->reserved_bytes = MAX(file->reserved_bytes, position + size);
    if (rc != 0 || mode == FALLOC_FL_KEEP_SIZE || position + size <= st.st_size)
        return (int)with_errno(rc);
    return resize(file, fd, st.st_size, position + size);
}
ALSO_NAMED(fallocate, fallocate64);

int posix_fallocate64(int fd, off64_t position, off64_t size)
{
    return fallocate64(fd, 0, position, size) == 0 ? 0 : errno;
}
ALSO_NAMED(posix_fallocate, posix_fallocate64);

void file_note_stream(int fd)
{
    struct descriptor *d = descriptor_of(fd);
    int64_t from = d->noted_bytes, size = d->is_stream ? lseek64(fd, 0, SEEK_CUR) - from : 0;
    if (size <= 0)
        return;
    struct change change = {CHANGE_WRITE, (int64_t)d->file->inode, from, size, from, 0};
    changes_note(disk_of(d->file), change, nullptr, nullptr);
    disk_dirty(d->file, from, size);
    d->noted_bytes += size;
}

int fsync(int fd)
{
    struct stat64 st;
    file_note_stream(fd);
    struct file *file = file_of(fd, &st);
    return file != nullptr ? (int)with_errno(disk_sync(file, S_ISDIR(st.st_mode)))
                           : REAL(fsync)(fd);
}
ALSO_NAMED(fdatasync, fsync);

int syncfs(int fd)
{
    struct stat64 st;
    const struct file *file = file_of(fd, &st);
    if (file == nullptr)
        return REAL(syncfs)(fd);
    return disk_sync(&(struct file){.host = file->host, .disk = file->disk}, true);
}

/* It makes nothing safe. */
int sync_file_range(int fd, off64_t position, off64_t size, unsigned flags)
{
    struct file *file = descriptor_of(fd)->file;
    if (file == nullptr)
        return REAL(sync_file_range)(fd, position, size, flags);
    int64_t done_ns = disk_write_back(file, position, size);
    if (done_ns != 0 && (flags & SYNC_FILE_RANGE_WAIT_AFTER)) {
        turn_wait(nullptr, done_ns);
        disk_await(disk_of(file), HANGS_IN_SYNCS);
    }
    return 0;
}
