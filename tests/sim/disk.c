#include "tests/sim/disk.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/buffer.h"
#include "proto/base/vec.h"
#include "replication/journal/format.h"
#include "tests/sim/names.h"

struct file {
    struct name name; /* a removed file that is open stays readable */
    bool folder;
    struct buffer now;
    struct buffer synced;
    bool deaf; /* a sync failed: dirty data is not synced any more */
    int users;
};

struct disk {
    bool full, sync_fails, stopping, stopped;
    int operations;         /* operations left until the disk stops */
    int error, error_after; /* the pending error (0: none); operations left before it */
    bool watched, has_failed, keeps_names;
    int64_t changes;          /* of names */
    VEC(struct file *) files; /* the index is the descriptor; not reused while the file is open */
};

static int find(struct disk *d, const char *path)
{
    for (size_t i = 0; i < d->files.count; i++) {
        const char *name = d->files.items[i]->name.path;
        if (name != nullptr && strcmp(name, path) == 0)
            return (int)i;
    }
    return -1;
}

/* Returns a slot whose file is removed and closed, or -1. */
static int find_free(const struct disk *d)
{
    for (size_t i = 0; i < d->files.count; i++)
        if (d->files.items[i]->name.path == nullptr && d->files.items[i]->users == 0 &&
            d->files.items[i]->name.changed_at == 0)
            return (int)i;
    return -1;
}

/* `path` is NULL for a removal. */
static void name_change(struct disk *d, struct file *f, const char *path)
{
    char folder[FS_PATH_MAX];
    name_will_change(&f->name, ++d->changes);
    free(f->name.path);
    f->name.path = nullptr;
    if (path != nullptr) {
        fs_folder_of(path, folder);
        int parent = find(d, folder);
        f->name.parent = parent >= 0 ? d->files.items[parent]->name.id : 0;
        f->name.path = mem_strdup(path);
    }
    if (d->keeps_names || f->name.parent == 0)
        name_settle(&f->name);
}

static int add_nameless(struct disk *d, bool folder)
{
    int i = find_free(d);
    if (i < 0) {
        vec_push(&d->files, mem_zalloc(sizeof(struct file)));
        i = (int)d->files.count - 1;
    }
    struct file *f = d->files.items[i];
    buffer_deinit(&f->now);
    buffer_deinit(&f->synced);
    *f = (struct file){.name.id = ++d->changes, .folder = folder};
    return i;
}

static int add(struct disk *d, const char *path, bool folder)
{
    int i = add_nameless(d, folder);
    name_change(d, d->files.items[i], path);
    return i;
}

/* Called before every operation. Returns 0, or the error that the operation fails with. */
static int meet_error(struct disk *d, bool needs_descriptor)
{
    int err = d->error;
    if (err == 0 || d->watched || d->stopped || (err == -EMFILE && !needs_descriptor) ||
        d->error_after-- > 0)
        return 0;
    d->error = 0;
    d->has_failed = true;
    return err;
}

static bool is_stopped_now(struct disk *d)
{
    if (d->stopping && d->operations-- <= 0)
        d->stopped = true;
    return d->stopped;
}

/* Called before every operation that changes something. Returns 0 or -EIO. */
static int step(struct disk *d)
{
    return is_stopped_now(d) ? -EIO : meet_error(d, false);
}

static int disk_open(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    struct disk *d = arg;
    int i = find(d, path), err = meet_error(d, true);
    *file = FS_FILE_NONE;
    if (err != 0)
        return err;
    if (i >= 0 && mode == FS_CREATE_NEW)
        return -EEXIST;
    if (i < 0 && (mode == FS_READ || mode == FS_WRITE))
        return -ENOENT;
    if (i < 0 && (err = step(d)) != 0)
        return err;
    file->fd = i >= 0 ? i : add(d, path, false);
    d->files.items[file->fd]->users++;
    return 0;
}

static void disk_close(void *arg, struct fs_file file)
{
    struct disk *d = arg;
    if (file.fd >= 0)
        d->files.items[file.fd]->users--;
}

static void copy_bytes(struct file *to, const struct file *f)
{
    buffer_append_slice(&to->now, buffer_slice(&f->now));
    buffer_append_slice(&to->synced, buffer_slice(&f->synced));
}

struct disk *disk_copy(const struct disk *d)
{
    struct disk *copy = disk_new();
    FOR_EACH (f, d->files.items, (ptrdiff_t)d->files.count) {
        if ((*f)->name.path == nullptr && (*f)->name.changed_at == 0)
            continue;
        int i = add_nameless(copy, (*f)->folder);
        name_copy(&copy->files.items[i]->name, &(*f)->name);
        copy_bytes(copy->files.items[i], *f);
    }
    copy->changes = d->changes;
    return copy;
}

static bool is_in(const struct file *f, const char *folder)
{
    size_t size = strlen(folder);
    return f->name.path != nullptr && strncmp(f->name.path, folder, size) == 0 &&
           (f->name.path[size] == 0 || f->name.path[size] == '/');
}

void disk_settle_names(struct disk *d)
{
    char folder[FS_PATH_MAX];
    FOR_EACH (f, d->files.items, (ptrdiff_t)d->files.count) {
        name_settle(&(*f)->name);
        if ((*f)->name.path == nullptr)
            continue;
        fs_folder_of((*f)->name.path, folder); /* a file may have been put back before its folder */
        int parent = find(d, folder);
        (*f)->name.parent = parent >= 0 ? d->files.items[parent]->name.id : 0;
    }
}

void disk_put_back(struct disk *d, const struct disk *copy, const char *folder)
{
    FOR_EACH (f, d->files.items, (ptrdiff_t)d->files.count)
        if (is_in(*f, folder))
            name_change(d, *f, nullptr);
    FOR_EACH (f, copy->files.items, (ptrdiff_t)copy->files.count) {
        if (!is_in(*f, folder))
            continue;
        int i = add(d, (*f)->name.path, (*f)->folder);
        copy_bytes(d->files.items[i], *f);
    }
    disk_settle_names(d);
}

static struct file *get(void *arg, struct fs_file file)
{
    struct disk *d = arg;
    CHECK(file.fd >= 0 && (size_t)file.fd < d->files.count);
    return d->files.items[file.fd];
}

static int64_t disk_read(void *arg, struct fs_file file, void *out, size_t size, int64_t position)
{
    const struct file *f = get(arg, file);
    int err = meet_error(arg, false);
    if (err != 0)
        return err;
    if (position >= (int64_t)f->now.size)
        return 0;
    size_t n = MIN(size, f->now.size - (size_t)position);
    memcpy(out, f->now.data + position, n);
    return (int64_t)n;
}

static void resize(struct buffer *b, size_t size)
{
    if (size > b->size)
        memset(buffer_reserve(b, size - b->size), 0, size - b->size);
    b->size = size;
}

static int disk_write(void *arg, struct fs_file file, const struct iovec *parts, int count,
                      int64_t position)
{
    struct file *f = get(arg, file);
    struct disk *d = arg;
    int err = step(d);
    for (int i = 0; i < count && err == 0; i++) {
        size_t size = parts[i].iov_len;
        if (d->full && i == count - 1) {
            size /= 2;
            err = -ENOSPC;
        }
        size_t end = (size_t)position + size;
        if (end > f->now.size)
            resize(&f->now, end);
        if (size > 0)
            memcpy(f->now.data + position, parts[i].iov_base, size);
        position = (int64_t)end;
    }
    return err;
}

static int disk_truncate(void *arg, struct fs_file file, int64_t size)
{
    int err = step(arg);
    if (err != 0)
        return err;
    resize(&get(arg, file)->now, (size_t)size);
    return 0;
}

static void disk_uncache(void *arg, struct fs_file file, int64_t position, int64_t size)
{
    (void)arg;
    (void)file;
    (void)position;
    (void)size;
}

static void disk_write_back(void *arg, struct fs_file file)
{
    (void)arg;
    (void)file;
}

static int disk_direct(void *arg, struct fs_file file, bool on)
{
    (void)arg;
    (void)file;
    (void)on;
    return -EINVAL;
}

static int disk_reserve(void *arg, struct fs_file file, int64_t size)
{
    (void)arg;
    (void)file;
    (void)size;
    return 0;
}

static void make_durable(struct file *f)
{
    f->synced.size = 0;
    buffer_append(&f->synced, f->now.data, f->now.size);
}

static int disk_sync(void *arg, struct fs_file file)
{
    struct disk *d = arg;
    struct file *f = get(arg, file);
    int err = step(d);
    if (d->stopped)
        return err;
    if (d->sync_fails || err != 0) {
        d->sync_fails = false;
        d->has_failed = true;
        f->deaf = true;
        return -EIO;
    }
    if (!f->deaf)
        make_durable(f);
    return 0;
}

static int64_t disk_size(void *arg, struct fs_file file)
{
    return (int64_t)get(arg, file)->now.size;
}

static int disk_remove(void *arg, const char *path)
{
    struct disk *d = arg;
    int i = find(d, path);
    if (i < 0)
        return -ENOENT;
    int err = step(d);
    if (err != 0)
        return err;
    name_change(d, d->files.items[i], nullptr);
    return 0;
}

static int disk_rename(void *arg, const char *from, const char *to)
{
    struct disk *d = arg;
    size_t size = strlen(from);
    int i = find(d, from);
    if (i < 0)
        return -ENOENT;
    int err = step(d);
    if (err != 0)
        return err;
    int old = find(d, to);
    if (old >= 0) {
        name_change(d, d->files.items[old], nullptr);
        d->changes--; /* both happen at once */
    }
    for (size_t k = 0; k < d->files.count; k++) {
        char **path = &d->files.items[k]->name.path, text[FS_PATH_MAX];
        if (*path == nullptr || strncmp(*path, from, size) != 0 || (*path)[size] != '/')
            continue;
        snprintf(text, sizeof(text), "%s%s", to, *path + size);
        free(*path);
        *path = mem_strdup(text);
    }
    name_change(d, d->files.items[i], to);
    return 0;
}

static int disk_make_dir(void *arg, const char *path)
{
    if (find(arg, path) >= 0)
        return 0;
    int err = step(arg);
    if (err != 0)
        return err;
    add(arg, path, true);
    return 0;
}

static int disk_sync_dir(void *arg, const char *path)
{
    struct disk *d = arg;
    int i = find(d, path), err = meet_error(d, true);
    if (err != 0 || d->keeps_names)
        return err;
    if (i < 0)
        return -ENOENT;
    if (is_stopped_now(d))
        return -EIO;
    FOR_EACH (f, d->files.items, (ptrdiff_t)d->files.count)
        name_synced(&(*f)->name, d->files.items[i]->name.id);
    return 0;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static int disk_list(void *arg, const char *path, int (*each)(void *each_arg, const char *name),
                     void *each_arg)
{
    struct disk *d = arg;
    size_t size = strlen(path);
    VEC(char *) names = {0};
    int rc = find(d, path) < 0 ? -ENOENT : meet_error(d, true);
    for (size_t i = 0; i < d->files.count; i++) {
        const char *name = d->files.items[i]->name.path;
        if (name != nullptr && strncmp(name, path, size) == 0 && name[size] == '/' &&
            strchr(name + size + 1, '/') == nullptr)
            vec_push(&names, mem_strdup(name + size + 1));
    }
    if (names.count > 0)
        qsort(names.items, names.count, sizeof(char *), compare_names);
    for (size_t i = 0; i < names.count; i++) {
        if (rc == 0)
            rc = each(each_arg, names.items[i]);
        free(names.items[i]);
    }
    vec_deinit(&names);
    return rc;
}

static int64_t disk_free_bytes(void *arg, const char *path)
{
    (void)arg;
    (void)path;
    return INT64_MAX / 2;
}

struct disk *disk_new(void)
{
    struct disk *d = mem_zalloc(sizeof(*d));
    d->keeps_names = getenv("SIM_KEEP_NAMES") != nullptr;
    return d;
}

void disk_free(struct disk *d)
{
    if (d == nullptr)
        return;
    for (size_t i = 0; i < d->files.count; i++) {
        struct file *f = d->files.items[i];
        name_deinit(&f->name);
        buffer_deinit(&f->now);
        buffer_deinit(&f->synced);
        free(f);
    }
    vec_deinit(&d->files);
    free(d);
}

/* Files have no times, so a segment without timestamps is as old as its creation in this
 * process. */
static int64_t disk_written_ms(void *arg, const char *path)
{
    (void)arg, (void)path;
    return -ENOTSUP;
}

struct fs disk_fs(struct disk *d)
{
    return (struct fs){.arg = d,
                       .open = disk_open,
                       .close = disk_close,
                       .read = disk_read,
                       .write = disk_write,
                       .uncache = disk_uncache,
                       .write_back = disk_write_back,
                       .direct = disk_direct,
                       .reserve = disk_reserve,
                       .truncate = disk_truncate,
                       .sync = disk_sync,
                       .size = disk_size,
                       .rename = disk_rename,
                       .remove = disk_remove,
                       .make_dir = disk_make_dir,
                       .sync_dir = disk_sync_dir,
                       .list = disk_list,
                       .written_ms = disk_written_ms,
                       .free_bytes = disk_free_bytes};
}

void disk_set_full(struct disk *d, bool full)
{
    d->full = full;
}

void disk_fail_sync(struct disk *d)
{
    d->sync_fails = true;
}

void disk_fail_after(struct disk *d, int operations, int err)
{
    d->error = err;
    d->error_after = operations;
}

void disk_set_watched(struct disk *d, bool watched)
{
    d->watched = watched;
}

bool disk_has_failed(const struct disk *d)
{
    return d->has_failed;
}

void disk_forget_failure(struct disk *d)
{
    d->has_failed = false;
}

void disk_stop_after(struct disk *d, int operations)
{
    d->stopping = true;
    d->operations = operations;
}

void disk_resume(struct disk *d)
{
    d->stopping = d->stopped = false;
}

bool disk_stopped(const struct disk *d)
{
    return d->stopped;
}

bool disk_is_faulty(const struct disk *d)
{
    return d->stopped || d->stopping || d->sync_fails || d->full || d->error != 0;
}

/* Where the journal was written over, any subset of its sectors may have reached the disk. */
static void keep_some_sectors(struct file *f, struct rng *rng)
{
    enum { SECTOR = 64 };
    size_t size = MIN(f->now.size, f->synced.size);
    if (f->deaf || f->name.path == nullptr || strstr(f->name.path, JOURNAL_FILE) == nullptr)
        return;
    for (size_t at = 0; at < size; at += SECTOR) {
        size_t n = MIN(size - at, (size_t)SECTOR);
        if (memcmp(f->now.data + at, f->synced.data + at, n) != 0 && rng_below(rng, 2) == 0)
            memcpy(f->synced.data + at, f->now.data + at, n);
    }
}

static void lose_names(struct disk *d, struct rng rng)
{
    VEC(struct name *) names = {0};
    FOR_EACH (f, d->files.items, (ptrdiff_t)d->files.count)
        vec_push(&names, &(*f)->name);
    names_crash(names.items, names.count, &rng);
    vec_deinit(&names);
}

int64_t disk_crash(struct disk *d, struct rng *rng)
{
    int64_t lost = 0;
    d->sync_fails = d->stopping = d->stopped = false;
    d->error = 0;
    lose_names(d, *rng);
    for (size_t i = 0; i < d->files.count; i++) {
        struct file *f = d->files.items[i];
        size_t keep = f->synced.size;
        bool grew = !f->deaf && f->now.size > keep &&
                    (keep == 0 || memcmp(f->now.data, f->synced.data, keep) == 0);
        if (grew && rng_below(rng, 2) == 0)
            keep += rng_below(rng, f->now.size - keep + 1);
        lost += f->now.size > keep ? (int64_t)(f->now.size - keep) : 0;
        if (grew) {
            resize(&f->now, keep);
            make_durable(f);
        } else {
            keep_some_sectors(f, rng);
            f->now.size = 0;
            buffer_append(&f->now, f->synced.data, f->synced.size);
        }
        f->deaf = false;
        f->users = 0;
    }
    return lost;
}
