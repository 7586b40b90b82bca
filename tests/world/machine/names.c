/* The C library's calls that create, remove, rename and describe files. Programs name their files
 * on the world's disks by absolute paths, or from an open folder. */
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "tests/world/machine/changes.h"
#include "tests/world/machine/clock.h"
#include "tests/world/machine/descriptors.h"
#include "tests/world/machine/disk.h"

constexpr int FIRST_DEVICE = 1000;

static const char *absolute(int folder_fd, const char *name, char path[PATH_MAX])
{
    if (own_thread == nullptr || name[0] == '/' || folder_fd == AT_FDCWD)
        return name;
    char own_name[64];
    snprintf(own_name, sizeof(own_name), "/proc/self/fd/%d", folder_fd);
    ssize_t size = readlink(own_name, path, PATH_MAX / 2);
    snprintf(path + MAX(size, 0), PATH_MAX / 2, "/%s", name);
    return size > 0 ? path : name;
}

static int64_t folder_of(const char *path)
{
    char folder[PATH_MAX];
    snprintf(folder, sizeof(folder), "%.*s", (int)(strrchr(path, '/') - path), path);
    struct stat64 st;
    return REAL(stat64)(folder, &st) == 0 ? (int64_t)st.st_ino : 0;
}

static void note_created(struct disk *disk, const char *path)
{
    changes_note(disk, (struct change){.kind = CHANGE_CREATE, .inode = folder_of(path)}, path,
                 nullptr);
}

/* Returns the disk of a path that is about to change, when it does not hang. */
static struct disk *disk_to_change(const char *path)
{
    struct disk *disk = disk_at(path);
    if (disk != nullptr)
        disk_await(disk, HANGS_IN_CHANGES);
    return disk;
}

int open64(const char *path, int flags, ...)
{
    va_list list;
    va_start(list, flags);
    mode_t mode = flags & (O_CREAT | __O_TMPFILE) ? va_arg(list, mode_t) : 0;
    va_end(list);
    struct disk *disk = flags & (O_CREAT | O_TRUNC) ? disk_to_change(path) : disk_at(path);
    int same_as;
    if (sscanf(path, "/proc/self/fd/%d", &same_as) == 1 && descriptor_of(same_as)->file != nullptr)
        disk = disk_of(descriptor_of(same_as)->file);
    if (disk == nullptr)
        return REAL(open64)(path, flags, mode);
    bool is_new = (flags & O_CREAT) && access(path, F_OK) != 0;
    int fd = REAL(open64)(path, flags & ~O_TRUNC, mode);
    struct stat64 st;
    if (fd < 0 || REAL(fstat64)(fd, &st) != 0)
        return -1;
    *descriptor_of(fd) = (struct descriptor){.file = disk_file(disk, &st), .flags = flags};
    descriptor_of(fd)->file->opens++;
    if (is_new)
        note_created(disk, path);
    if ((flags & O_TMPFILE) == O_TMPFILE) /* linkat() gives it its first name */
        descriptor_of(fd)->file->more_names = -1;
    if ((flags & O_TRUNC) && st.st_size > 0 && ftruncate64(fd, 0) != 0)
        give_up("a file cannot be emptied");
    return fd;
}
ALSO_NAMED(open, open64);

int __open64_2(const char *path, int flags)
{
    return open64(path, flags);
}

/* The kernel's figures about the process would differ from run to run, so they are missing. */
FILE *fopen64(const char *path, const char *mode)
{
    if (mode[0] != 'r' && disk_at(path) != nullptr) {
        if (mode[0] != 'w')
            give_up("fopen() for appending is not modelled");
        int fd = open64(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
        descriptor_of(fd)->is_stream = fd >= 0;
        return fd >= 0 ? fdopen(fd, mode) : nullptr;
    }
    bool is_figure = strncmp(path, "/proc/self/task/", strlen("/proc/self/task/")) == 0 ||
                     strcmp(path, "/proc/self/statm") == 0 || strcmp(path, "/proc/self/io") == 0;
    return REAL(fopen64)(own_thread != nullptr && is_figure ? "" : path, mode);
}
ALSO_NAMED(fopen, fopen64);

int mkdir(const char *path, mode_t mode)
{
    struct disk *disk = disk_to_change(path);
    if (disk != nullptr && disk->used_bytes >= disk->capacity_bytes && access(path, F_OK) != 0)
        return (int)with_errno(-ENOSPC);
    int rc = REAL(mkdir)(path, mode);
    if (rc == 0 && disk != nullptr)
        note_created(disk, path);
    return rc;
}

int linkat(int from_fd, const char *from, int to_fd, const char *name, int flags)
{
    char buffer[PATH_MAX];
    const char *to = absolute(to_fd, name, buffer);
    struct disk *disk = disk_to_change(to);
    struct stat64 st;
    int rc = REAL(linkat)(from_fd, from, to_fd, name, flags);
    if (rc == 0 && disk != nullptr && REAL(stat64)(to, &st) == 0) {
        struct file *file = disk_file(disk, &st);
        file->more_names += !file->is_removed; /* a power cut may bring its only name back */
        file->is_removed = false;
        note_created(disk, to);
    }
    return rc;
}

int link(const char *from, const char *to)
{
    return linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
}

static void lose_name(struct disk *disk, const struct stat64 *st)
{
    struct file *file = disk_file(disk, st);
    file->is_removed = file->more_names == 0;
    if (file->is_removed)
        disk_release(file);
    else
        file->more_names--;
}

int unlinkat(int folder_fd, const char *name, int flags)
{
    char buffer[PATH_MAX];
    const char *path = absolute(folder_fd, name, buffer);
    struct disk *disk = disk_to_change(path);
    struct stat64 st;
    if (disk == nullptr || REAL(lstat64)(path, &st) != 0)
        return REAL(unlinkat)(folder_fd, name, flags);
    struct change change = {
        .kind = CHANGE_REMOVE, .inode = folder_of(path), .size = changes_keep(disk, path)};
    if (REAL(unlinkat)(folder_fd, name, flags) != 0)
        return -1;
    lose_name(disk, &st);
    changes_note(disk, change, path, nullptr);
    return 0;
}

int unlink(const char *path)
{
    return unlinkat(AT_FDCWD, path, 0);
}

int rmdir(const char *path)
{
    return unlinkat(AT_FDCWD, path, AT_REMOVEDIR);
}

int remove(const char *path)
{
    return unlink(path) == 0 ? 0 : errno == EISDIR ? rmdir(path) : -1;
}

int rename(const char *from, const char *to)
{
    struct disk *disk = disk_to_change(from);
    if (disk != disk_at(to) && own_process != 0)
        return (int)with_errno(-EXDEV);
    if (disk == nullptr)
        return REAL(rename)(from, to);
    struct stat64 replaced;
    bool replaces = REAL(lstat64)(to, &replaced) == 0;
    struct change change = {.kind = CHANGE_RENAME,
                            .inode = folder_of(from),
                            .position = folder_of(to),
                            .size = replaces ? changes_keep(disk, to) : 0};
    if (REAL(rename)(from, to) != 0)
        return -1;
    if (replaces)
        lose_name(disk, &replaced);
    changes_note(disk, change, from, to);
    return 0;
}

/* Each disk is a device of its own, and times are those of the host's clock. */
static int describe(int rc, struct disk *disk, struct stat64 *st)
{
    if (rc != 0 || own_thread == nullptr || st->st_dev != shared->device)
        return rc;
    const struct file *file = disk_file(disk, st);
    if (file == nullptr)
        return 0;
    st->st_dev = FIRST_DEVICE + (dev_t)file->disk;
    st->st_mtim = st->st_ctim = st->st_atim = clock_timespec(file->modified_ns);
    if (S_ISREG(st->st_mode)) {
        st->st_nlink = file->is_removed ? 0 : 1 + (nlink_t)file->more_names;
        st->st_blocks = (file->allocated_bytes + file->kept_bytes) / 512;
    }
    return 0;
}

int fstat64(int fd, struct stat64 *st)
{
    return describe(REAL(fstat64)(fd, st), nullptr, st);
}

int fstatat64(int folder_fd, const char *name, struct stat64 *st, int flags)
{
    return describe(REAL(fstatat64)(folder_fd, name, st, flags), disk_at(name), st);
}

int stat64(const char *path, struct stat64 *st)
{
    return fstatat64(AT_FDCWD, path, st, 0);
}

int lstat64(const char *path, struct stat64 *st)
{
    return fstatat64(AT_FDCWD, path, st, AT_SYMLINK_NOFOLLOW);
}

/* A program that was built for a glibc before 2.33 calls these, as conda-forge's Python does. */
int __fxstat64(int version, int fd, struct stat64 *st)
{
    (void)version;
    return fstat64(fd, st);
}

int __fxstatat64(int version, int folder_fd, const char *name, struct stat64 *st, int flags)
{
    (void)version;
    return fstatat64(folder_fd, name, st, flags);
}

int __xstat64(int version, const char *path, struct stat64 *st)
{
    return __fxstatat64(version, AT_FDCWD, path, st, 0);
}

int __lxstat64(int version, const char *path, struct stat64 *st)
{
    return __fxstatat64(version, AT_FDCWD, path, st, AT_SYMLINK_NOFOLLOW);
}

static int touch(int rc, const struct stat64 *st, const struct timespec times[2])
{
    struct file *file = rc == 0 && own_thread != nullptr ? disk_file(nullptr, st) : nullptr;
    if (file != nullptr && (times == nullptr || times[1].tv_nsec == UTIME_NOW))
        file->modified_ns = clock_wall_ns();
    else if (file != nullptr && times[1].tv_nsec != UTIME_OMIT)
        file->modified_ns = clock_ns(&times[1]);
    return rc;
}

int futimens(int fd, const struct timespec times[2])
{
    struct stat64 st;
    return touch(REAL(futimens)(fd, times) != 0 ? -1 : REAL(fstat64)(fd, &st), &st, times);
}

int utimensat(int folder_fd, const char *name, const struct timespec times[2], int flags)
{
    struct stat64 st;
    int rc = REAL(utimensat)(folder_fd, name, times, flags);
    return touch(rc != 0 ? -1 : REAL(fstatat64)(folder_fd, name, &st, flags), &st, times);
}

static int describe_room(int rc, const struct disk *disk, struct statvfs64 *out)
{
    if (rc != 0 || disk == nullptr)
        return rc;
    out->f_bsize = out->f_frsize = PAGE_BYTES;
    out->f_blocks = (fsblkcnt64_t)disk->capacity_bytes / PAGE_BYTES;
    out->f_bfree = out->f_bavail =
        (fsblkcnt64_t)MAX(0, disk->capacity_bytes - disk->used_bytes) / PAGE_BYTES;
    out->f_files = out->f_ffree = out->f_favail = FILES_MAX;
    return 0;
}

int statvfs64(const char *path, struct statvfs64 *out)
{
    const struct disk *disk = disk_at(path);
    return describe_room(REAL(statvfs64)(path, out), disk, out);
}

int fstatvfs64(int fd, struct statvfs64 *out)
{
    const struct file *file = descriptor_of(fd)->file;
    return describe_room(REAL(fstatvfs64)(fd, out), file != nullptr ? disk_of(file) : nullptr, out);
}
