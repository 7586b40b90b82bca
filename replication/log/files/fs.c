/* The operating system's files for the table of fs.h, and functions for small files that work with
 * any such table. */
#include "replication/log/files/fs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/mutant.h"
#include "proto/base/vec.h"
#include "replication/log/files/file_cache.h"
#include "replication/log/files/page_cache.h"

bool fs_is_full(int err)
{
    return err == -ENOSPC || err == -EDQUOT;
}

bool fs_is_short(int err)
{
    return err == -EMFILE || err == -ENFILE || err == -ENOMEM || err == -EAGAIN;
}

bool fs_error_passes(int err)
{
    return fs_is_full(err) || fs_is_short(err);
}

bool fs_is_denied(int err)
{
    return err == -EACCES || err == -EPERM || err == -EROFS;
}

int fs_error_final(int err)
{
    return fs_error_passes(err) ? -EIO : err;
}

/* Calls open(2). Returns a file descriptor or -errno. */
static int open_fd(struct file_cache *files, const char *path, int flags)
{
    int fd = open(path, flags | O_CLOEXEC, 0644);
    if (fd < 0 && (errno == EMFILE || errno == ENFILE) && files != nullptr &&
        file_cache_spare(files))
        fd = open(path, flags | O_CLOEXEC, 0644);
    return fd >= 0 ? fd : -errno;
}

static int real_open(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    static const int flags[] = {
        [FS_READ] = O_RDONLY,
        [FS_WRITE] = O_RDWR,
        [FS_CREATE] = O_RDWR | O_CREAT,
        [FS_CREATE_NEW] = O_RDWR | O_CREAT | O_EXCL,
    };
    *file = FS_FILE_NONE;
    /* Otherwise each read after an append would change the inode. Only the owner may ask for it. */
    int fd = open_fd(arg, path, flags[mode] | O_NOATIME);
    if (fd == -EPERM)
        fd = open_fd(arg, path, flags[mode]);
    if (fd < 0)
        return fd;
    file->fd = fd;
    return 0;
}

static void real_close(void *arg, struct fs_file file)
{
    (void)arg;
    if (file.fd >= 0)
        close(file.fd);
}

static int64_t real_read(void *arg, struct fs_file file, void *out, size_t size, int64_t position)
{
    (void)arg;
    size_t done = 0;
    while (done < size) {
        ssize_t n =
            page_cache_read(file.fd, (char *)out + done, size - done, position + (int64_t)done);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return -errno;
        if (n == 0)
            break;
        done += (size_t)n;
    }
    return (int64_t)done;
}

static int real_write(void *arg, struct fs_file file, const struct iovec *parts, int count,
                      int64_t position)
{
    (void)arg;
    CHECK(count <= FS_PARTS_MAX);
    struct iovec left[FS_PARTS_MAX];
    memcpy(left, parts, (size_t)count * sizeof(*parts));
    int at = 0;
    while (at < count) {
        ssize_t n = count - at == 1 ? pwrite(file.fd, left[at].iov_base, left[at].iov_len, position)
                                    : pwritev(file.fd, left + at, count - at, position);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return -errno;
        position += n;
        while (at < count && (size_t)n >= left[at].iov_len)
            n -= (ssize_t)left[at++].iov_len;
        if (at < count) {
            left[at].iov_base = (char *)left[at].iov_base + n;
            left[at].iov_len -= (size_t)n;
        }
    }
    return 0;
}

static int real_truncate(void *arg, struct fs_file file, int64_t size)
{
    struct stat st;
    (void)arg;
    /* ext4 writes a file at its close if it was truncated to 0, even if it was new. */
    if (size == 0 && fstat(file.fd, &st) == 0 && st.st_size == 0 && st.st_blocks == 0)
        return 0;
    return ftruncate(file.fd, size) == 0 ? 0 : -errno;
}

static void real_uncache(void *arg, struct fs_file file, int64_t position, int64_t size)
{
    (void)arg;
    (void)posix_fadvise(file.fd, position, size, POSIX_FADV_DONTNEED);
}

static void real_write_back(void *arg, struct fs_file file)
{
    (void)arg;
    (void)sync_file_range(file.fd, 0, 0, SYNC_FILE_RANGE_WRITE);
}

constexpr int OWN_NAME_SIZE = 32;

/* Opening this name is no dup(): the new descriptor shares no state with the first. */
static const char *own_name(struct fs_file file, char name[OWN_NAME_SIZE])
{
    snprintf(name, OWN_NAME_SIZE, "/proc/self/fd/%d", file.fd);
    return name;
}

/* A wait takes a write's error from its descriptor, whose next sync would then succeed. So it waits
 * on another one, or not at all. */
static void real_write_out(void *arg, struct fs_file file, int64_t position, int64_t size)
{
    char name[OWN_NAME_SIZE];
    int fd = open_fd(arg, own_name(file, name), O_RDONLY);
    unsigned waits = fd >= 0 ? SYNC_FILE_RANGE_WAIT_AFTER : 0;
    (void)sync_file_range(fd >= 0 ? fd : file.fd, position, size, SYNC_FILE_RANGE_WRITE | waits);
    if (fd >= 0)
        close(fd);
}

static int real_direct(void *arg, struct fs_file file, bool on)
{
    (void)arg;
    return fcntl(file.fd, F_SETFL, on ? O_DIRECT : 0) == 0 ? 0 : -errno;
}

/* If ext4 has too few blocks, it gives the file all that it has, and the disk is full for everyone
 * else. So the room is checked first, where the file system tells its size. */
static int real_reserve(void *arg, struct fs_file file, int64_t size)
{
    struct stat st;
    struct statvfs disk;
    (void)arg;
    if (fstat(file.fd, &st) != 0 || fstatvfs(file.fd, &disk) != 0)
        return -errno;
    int64_t lacking_bytes = size - st.st_blocks * S_BLKSIZE;
    if (disk.f_blocks > 0 && lacking_bytes > (int64_t)(disk.f_bavail * disk.f_frsize))
        return -ENOSPC;
    return fallocate(file.fd, FALLOC_FL_KEEP_SIZE, 0, size) == 0 ? 0 : -errno;
}

/* A shortage of memory becomes -EIO here. If it counted as an error that may pass, pages that were
 * not written could be taken for written. */
static int sync_result(int rc)
{
    int err = rc == 0 ? 0 : -errno;
    return fs_is_short(err) ? -EIO : err;
}

static int real_sync(void *arg, struct fs_file file)
{
    (void)arg;
    return sync_result(fdatasync(file.fd));
}

static int64_t real_size(void *arg, struct fs_file file)
{
    struct stat st;
    (void)arg;
    return fstat(file.fd, &st) == 0 ? st.st_size : -errno;
}

static int real_rename(void *arg, const char *from, const char *to)
{
    (void)arg;
    return rename(from, to) == 0 ? 0 : -errno;
}

static int real_remove(void *arg, const char *path)
{
    (void)arg;
    return remove(path) == 0 ? 0 : -errno;
}

static int real_make_dir(void *arg, const char *path)
{
    (void)arg;
    if (mkdir(path, 0755) == 0)
        return 0;
    if (errno != EEXIST)
        return -errno;
    struct stat st;
    if (stat(path, &st) != 0)
        return -errno;
    return S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
}

static int real_sync_dir(void *arg, const char *path)
{
    int fd = open_fd(arg, path, O_RDONLY | O_DIRECTORY);
    if (fd < 0)
        return fd;
    int err = sync_result(fsync(fd));
    close(fd);
    return err;
}

static int name_compare(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static int real_list(void *arg, const char *path, int (*each)(void *each_arg, const char *name),
                     void *each_arg)
{
    VEC(char *) names = {0};
    int fd = open_fd(arg, path, O_RDONLY | O_DIRECTORY);
    if (fd < 0)
        return fd;
    DIR *dir = fdopendir(fd);
    if (dir == nullptr) {
        int err = -errno;
        close(fd);
        return err;
    }

    /* Only errno tells an error from the end, and the loop's body may set it. */
    struct dirent *entry;
    while (errno = 0, (entry = readdir(dir)) != nullptr)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            vec_push(&names, mem_strdup(entry->d_name));
    int err = -errno;
    closedir(dir);

    vec_sort(&names, name_compare);
    for (size_t i = 0; i < names.count; i++) {
        if (err == 0)
            err = each(each_arg, names.items[i]);
        free(names.items[i]);
    }
    vec_deinit(&names);
    return err;
}

static int64_t real_written_ms(void *arg, const char *path)
{
    struct stat st;
    (void)arg;
    if (stat(path, &st) != 0)
        return -errno;
    return (int64_t)st.st_mtim.tv_sec * 1000 + st.st_mtim.tv_nsec / 1000000;
}

static void real_touch(void *arg, const char *path)
{
    (void)arg;
    (void)utimensat(AT_FDCWD, path, nullptr, 0);
}

static int64_t real_free_bytes(void *arg, const char *path)
{
    struct statvfs st;
    (void)arg;
    return statvfs(path, &st) == 0 ? (int64_t)st.f_bavail * (int64_t)st.f_frsize : -errno;
}

static int64_t real_unlinked_bytes(void *arg, struct fs_file file)
{
    struct stat st;
    (void)arg;
    return fstat(file.fd, &st) == 0 && st.st_nlink == 0 ? (int64_t)st.st_blocks * S_BLKSIZE : 0;
}

/* The kernel grants a write lease only if nobody else has opened the file. It does not count copies
 * of the descriptor that asks, so a new one does. */
static int real_take_unlinked(void *arg, struct fs_file *file, char path[FS_PATH_MAX])
{
    char name[OWN_NAME_SIZE];
    if (real_unlinked_bytes(arg, *file) == 0)
        return -EBUSY;
    int fd = open_fd(arg, own_name(*file, name), O_RDWR);
    if (fd < 0)
        return fd;
    close(file->fd);
    file->fd = fd;
    /* The usual signal for a broken lease would end the process. This one is ignored. */
    if (fcntl(fd, F_SETSIG, SIGURG) != 0 || fcntl(fd, F_SETLEASE, F_WRLCK) != 0 ||
        fcntl(fd, F_SETLEASE, F_UNLCK) != 0)
        return -errno;
    ssize_t size = readlink(own_name(*file, name), path, FS_PATH_MAX - 1);
    if (size < 0)
        return -errno;
    path[size] = '\0';
    return 0;
}

const struct fs fs_real = {
    .open = real_open,
    .close = real_close,
    .read = real_read,
    .write = real_write,
    .uncache = real_uncache,
    .write_back = real_write_back,
    .write_out = real_write_out,
    .direct = real_direct,
    .reserve = real_reserve,
    .truncate = real_truncate,
    .sync = real_sync,
    .size = real_size,
    .rename = real_rename,
    .remove = real_remove,
    .make_dir = real_make_dir,
    .sync_dir = real_sync_dir,
    .list = real_list,
    .free_bytes = real_free_bytes,
    .written_ms = real_written_ms,
    .touch = real_touch,
    .unlinked_bytes = real_unlinked_bytes,
    .take_unlinked = real_take_unlinked,
};

int fs_read_text(const struct fs *fs, const char *path, char **text, size_t size_max)
{
    struct fs_file file;
    *text = nullptr;
    int err = fs->open(fs->arg, path, FS_READ, &file);
    if (err != 0)
        return err;

    char *content = nullptr;
    int64_t size = fs->size(fs->arg, file);
    if (size < 0) {
        err = (int)size;
    } else if ((uint64_t)size > size_max) {
        err = -EFBIG;
    } else {
        content = mem_alloc((size_t)size + 1);
        int64_t got = fs->read(fs->arg, file, content, (size_t)size, 0);
        if (got < 0)
            err = (int)got;
        else
            content[got] = '\0';
    }
    fs->close(fs->arg, file);
    if (err != 0) {
        free(content);
        return err;
    }
    *text = content;
    return 0;
}

static int write_whole(const struct fs *fs, const char *path, const char *text, bool synced)
{
    struct fs_file file;
    int err = fs->open(fs->arg, path, FS_CREATE, &file);
    if (err != 0)
        return err;
    struct iovec part = {.iov_base = (void *)text, .iov_len = strlen(text)};
    err = fs->truncate(fs->arg, file, 0);
    if (err == 0 && part.iov_len > 0)
        err = fs->write(fs->arg, file, &part, 1, 0);
    if (err == 0 && synced)
        err = SYNC(TEXT, fs->sync(fs->arg, file));
    fs->close(fs->arg, file);
    return err;
}

int fs_put_text(const struct fs *fs, const char *path, const char *text)
{
    return write_whole(fs, path, text, false);
}

int fs_put_synced_text(const struct fs *fs, const char *path, const char *text)
{
    return write_whole(fs, path, text, true);
}

int fs_sync_path(const struct fs *fs, const char *path)
{
    struct fs_file file;
    int err = fs->open(fs->arg, path, FS_WRITE, &file);
    if (err != 0)
        return err;
    err = fs->sync(fs->arg, file);
    fs->close(fs->arg, file);
    return err;
}

static int replace(const struct fs *fs, const char *path, const char *text, bool durably)
{
    char temporary[FS_PATH_MAX];
    int length = snprintf(temporary, sizeof(temporary), "%s.tmp", path);
    if (length < 0 || (size_t)length >= sizeof(temporary))
        return -ENAMETOOLONG;
    int err = write_whole(fs, temporary, text, durably);
    if (err == 0)
        err = fs->rename(fs->arg, temporary, path);
    if (err != 0)
        (void)fs->remove(fs->arg, temporary); /* the old content is still there */
    return err;
}

int fs_write_text(const struct fs *fs, const char *path, const char *text)
{
    char folder[FS_PATH_MAX];
    fs_folder_of(path, folder);
    int err = replace(fs, path, text, true);
    return err == 0 ? SYNC(TEXT_NAME, fs->sync_dir(fs->arg, folder)) : err;
}

int fs_replace_text(const struct fs *fs, const char *path, const char *text)
{
    return replace(fs, path, text, false);
}

static int refuse_any(void *arg, const char *name)
{
    (void)arg, (void)name;
    return -ENOTEMPTY;
}

/* An empty folder may be one that a killed process has just made. But if somebody else has made it,
 * the folder above may be closed to us, or on a file system that has no syncs. */
int fs_make_path(const char *dir, unsigned mode)
{
    char path[FS_PATH_MAX], parent[FS_PATH_MAX];
    int err = 0;
    for (size_t size = 0; err == 0 && dir[size] != '\0';) {
        size += 1 + strcspn(dir + size + 1, "/");
        snprintf(path, sizeof(path), "%.*s", (int)size, dir);
        fs_folder_of(path, parent);
        bool made = mkdir(path, mode) == 0;
        if (!made && errno != EEXIST)
            return -errno;
        if (made || fs_real.list(nullptr, path, refuse_any, nullptr) == 0)
            err = SYNC(NEW_FOLDER, fs_real.sync_dir(nullptr, parent));
        if (!made && (err == -EACCES || err == -EINVAL))
            err = 0;
    }
    return err;
}

void fs_folder_of(const char *path, char folder[FS_PATH_MAX])
{
    const char *slash = strrchr(path, '/');
    if (slash == nullptr)
        snprintf(folder, FS_PATH_MAX, ".");
    else
        snprintf(folder, FS_PATH_MAX, "%.*s", slash == path ? 1 : (int)(slash - path), path);
}

int fs_write_at(const struct fs *fs, struct fs_file file, const void *data, size_t size,
                int64_t position)
{
    struct iovec part = {.iov_base = (void *)data, .iov_len = size};
    return fs->write(fs->arg, file, &part, 1, position);
}

void fs_write_out(const struct fs *fs, struct fs_file file, int64_t position, int64_t size)
{
    if (fs->write_out != nullptr && size > 0)
        fs->write_out(fs->arg, file, position, size);
}

int fs_find_file(const struct fs *fs, const char *path)
{
    struct fs_file file;
    int err = fs->open(fs->arg, path, FS_READ, &file);
    if (err == 0)
        fs->close(fs->arg, file);
    return err;
}
