/*
 * An object is written in the folder "incoming", synced, and renamed to its key. Only the cluster's
 * first mark creates "incoming". So a volume that is not mounted is a failing store, and not an
 * empty one that takes objects. A copy may lack "incoming", as it is empty; then the marks tell.
 */
#include "broker/features/tier/store/folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/features/tier/store/pools.h"
#include "proto/base/mutant.h"
#include "proto/base/order.h"
#include "proto/base/rng.h"
#include "proto/base/thread.h"
#include "replication/log/files/fs.h"
#include "replication/log/files/modes.h"

#define INCOMING "incoming"
constexpr int LEFTOVER_S = 86400; /* a file in INCOMING that is this old was left by a crash */
constexpr int PIECE_BYTES = 8 << 20;
constexpr int RENAMES_MAX = 8;
constexpr int COLLECTED_MAX = 4 * STORE_LIST_MAX;

struct folder {
    char *root;
    struct pools pools;
    atomic_bool tidied;
};

static void path_of(const struct folder *f, const char *key, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/%s", f->root, key);
}

static bool has_path(const char *root, const char *name, const char *below)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s%s", root, name, below);
    return access(path, F_OK) == 0;
}

bool folder_store_exists(const char *root)
{
    bool exists = has_path(root, INCOMING, "");
    DIR *dir = exists ? nullptr : opendir(root);
    for (struct dirent *e; dir != nullptr && !exists && (e = readdir(dir)) != nullptr;)
        exists = e->d_name[0] != '.' && (has_path(root, e->d_name, "/stores") ||
                                         has_path(root, e->d_name, "/backups/stores"));
    if (dir != nullptr)
        closedir(dir);
    return exists;
}

static bool is_there(const struct folder *f)
{
    int before = errno;
    bool exists = folder_store_exists(f->root);
    errno = before;
    return exists;
}

/* -ERANGE: the file is shorter. */
static int copy(const struct folder *f, int to, int from, int64_t position, int64_t size)
{
    off_t at = position;
    while (at < position + size) {
        if (atomic_load(&f->pools.stopped))
            return -ECANCELED;
        ssize_t n =
            sendfile(to, from, &at, (size_t)MIN(position + size - at, (int64_t)PIECE_BYTES));
        if (n == 0 || (n < 0 && errno != EINTR))
            return n == 0 ? -ERANGE : -errno;
    }
    return 0;
}

/* --- Put --- */

/* Creates the folders above a file durably, but for the first `known` bytes of its path. */
static int make_parents(const char *file, size_t known)
{
    char path[FS_PATH_MAX], above[FS_PATH_MAX];
    int err = 0;
    for (const char *end = file + known; err == 0 && (end = strchr(end + 1, '/')) != nullptr;) {
        snprintf(path, sizeof(path), "%.*s", (int)(end - file), file);
        fs_folder_of(path, above);
        if (access(path, F_OK) == 0 && known == 0)
            continue;
        err = fs_real.make_dir(nullptr, path);
        if (err == 0)
            err = SYNC(OBJECT_FOLDER, fs_real.sync_dir(nullptr, above));
    }
    return err;
}

/* Also closes the folder of this key's cluster, but not the root, which others may use too. */
static void tidy(struct folder *f, const char *key, time_t now)
{
    char path[FS_PATH_MAX];
    struct stat st;
    snprintf(path, sizeof(path), "%s/%.*s", f->root, (int)strcspn(key, "/"), key);
    modes_close(path, 0);
    path_of(f, INCOMING, path);
    modes_close(path, 0);
    DIR *dir = opendir(path);
    for (struct dirent *e; dir != nullptr && (e = readdir(dir)) != nullptr;)
        if (fstatat(dirfd(dir), e->d_name, &st, 0) == 0 && st.st_mtime < now - LEFTOVER_S)
            unlinkat(dirfd(dir), e->d_name, 0);
    if (dir != nullptr)
        closedir(dir);
}

static int write_parts(struct folder *f, const struct store_call *call, const char *path)
{
    struct fs_file file;
    struct stat st;
    int64_t size = 0;
    int err = fs_real.open(nullptr, path, FS_CREATE_NEW, &file);
    if (err != 0)
        return err;
    for (int i = 0; err == 0 && i < call->parts_count; size += call->parts[i++].size) {
        const struct store_part *part = &call->parts[i];
        if (part->bytes != nullptr)
            err = fs_write_at(&fs_real, file, part->bytes, (size_t)part->size, size);
        else if (lseek(file.fd, size, SEEK_SET) < 0)
            err = -errno;
        else
            err = copy(f, file.fd, part->fd, part->position, part->size);
    }
    if (err == 0)
        err = SYNC(OBJECT, fs_real.sync(nullptr, file));
    fs_real.uncache(nullptr, file, 0, 0);
    if (err == 0 && !atomic_load(&f->tidied)) {
        /* A killed process may have left folders and objects whose names are not synced. */
        err = SYNC(EARLIER_OBJECTS, syncfs(file.fd)) != 0 ? -errno : 0;
        if (fstat(file.fd, &st) == 0)
            tidy(f, call->key, st.st_mtime);
        atomic_store(&f->tidied, err == 0);
    }
    fs_real.close(nullptr, file);
    return err;
}

static int put(struct folder *f, struct store_call *call)
{
    char id[UUID_TEXT_SIZE], temporary[FS_PATH_MAX], path[FS_PATH_MAX], above[FS_PATH_MAX];
    uuid_to_text(rng_system_uuid(), id);
    snprintf(temporary, sizeof(temporary), "%s/" INCOMING "/%s", f->root, id);
    path_of(f, call->key, path);
    fs_folder_of(path, above);
    int err = strstr(call->key, "/stores/") != nullptr ? make_parents(temporary, 0) : 0;
    if (err == 0 && (err = write_parts(f, call, temporary)) == -ENOENT && is_there(f))
        err = make_parents(temporary, strlen(f->root)) ?: write_parts(f, call, temporary);
    bool written = err == 0;
    /* A deletion may remove an empty folder at any time. */
    for (int i = 0; written && i < RENAMES_MAX; i++) {
        err = fs_real.rename(nullptr, temporary, path);
        if (err != -ENOENT || ((err = make_parents(path, strlen(f->root))) != 0 && err != -ENOENT))
            break;
        err = -ENOENT;
    }
    if (err != 0)
        unlink(temporary);
    return err != 0 ? err : SYNC(OBJECT_NAME, fs_real.sync_dir(nullptr, above));
}

/* --- Get --- */

static int get_into_file(const struct folder *f, const struct store_call *call, int from,
                         int64_t size)
{
    struct fs_file to;
    int err = fs_real.open(nullptr, call->path, FS_CREATE, &to);
    if (err != 0)
        return err == -ENOENT ? -EIO : err;
    err = copy(f, to.fd, from, call->position, size);
    fs_real.close(nullptr, to);
    return err;
}

static int get(struct folder *f, struct store_call *call)
{
    char path[FS_PATH_MAX];
    struct fs_file file;
    path_of(f, call->key, path);
    int err = fs_real.open(nullptr, path, FS_READ, &file);
    if (err != 0)
        return err;
    int64_t has = fs_real.size(nullptr, file), size = call->size >= 0 ? call->size : has;
    if (has < 0 || has < call->position + size) {
        err = has < 0 ? (int)has : -ERANGE;
    } else if (call->path != nullptr) {
        err = get_into_file(f, call, file.fd, size);
    } else {
        uint8_t *to = buffer_reserve(&call->bytes, (size_t)size + 1);
        int64_t got = fs_real.read(nullptr, file, to, (size_t)size, call->position);
        call->bytes.size += (size_t)MAX(got, (int64_t)0);
        err = got < 0 ? (int)got : got < size ? -ERANGE : 0;
    }
    fs_real.close(nullptr, file);
    return err;
}

/* --- List --- */

ORDER_BY(by_text, struct store_key, text)

/* Keeps one key more than a list has, which shows that there are more. */
static void keep_first(struct store_call *call)
{
    vec_sort(&call->keys, by_text);
    call->keys.count = MIN(call->keys.count, (size_t)STORE_LIST_MAX + 1);
}

static bool is_folder(DIR *dir, const struct dirent *e)
{
    struct stat st;
    if (e->d_type != DT_UNKNOWN)
        return e->d_type == DT_DIR;
    return fstatat(dirfd(dir), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(st.st_mode);
}

static int collect(const struct folder *f, const char *prefix, struct store_call *call)
{
    char path[FS_PATH_MAX];
    path_of(f, prefix, path);
    DIR *dir = opendir(path);
    if (dir == nullptr)
        return errno == ENOENT && is_there(f) ? 0 : -errno;
    int err = 0;
    for (struct dirent *e; err == 0 && (errno = 0, e = readdir(dir)) != nullptr;) {
        struct store_key key = {0};
        bool folder = is_folder(dir, e);
        int size =
            snprintf(key.text, sizeof(key.text), "%s%s%s", prefix, e->d_name, folder ? "/" : "");
        if (e->d_name[0] == '.' || size >= STORE_KEY_SIZE)
            continue;
        if (folder && !call->folders)
            err = collect(f, key.text, call);
        else if (slice_compare(slice_from_text(key.text), buffer_slice(&call->more)) > 0)
            vec_push(&call->keys, key);
        if (call->keys.count >= COLLECTED_MAX)
            keep_first(call);
    }
    err = err != 0 ? err : -errno;
    closedir(dir);
    return err;
}

static int list(struct folder *f, struct store_call *call)
{
    char path[FS_PATH_MAX];
    struct stat st;
    vec_clear(&call->keys);
    int err = collect(f, call->key, call);
    keep_first(call);
    buffer_clear(&call->more);
    if (call->keys.count > STORE_LIST_MAX) {
        call->keys.count = STORE_LIST_MAX;
        buffer_append_slice(&call->more,
                            slice_from_text(call->keys.items[STORE_LIST_MAX - 1].text));
    }
    FOR_EACH (key, call->keys.items, call->keys.count) {
        path_of(f, key->text, path);
        key->size = stat(path, &st) == 0 && S_ISREG(st.st_mode) ? st.st_size : 0;
    }
    return err;
}

/* --- Delete --- */

static int delete_keys(struct folder *f, struct store_call *call)
{
    char path[FS_PATH_MAX];
    FOR_EACH (key, call->keys.items, call->keys.count) {
        path_of(f, key->text, path);
        if (unlink(path) != 0 && (errno != ENOENT || !is_there(f)))
            return -errno;
        char *end;
        while ((end = strrchr(path, '/')) > path + strlen(f->root)) {
            *end = '\0';
            if (rmdir(path) != 0)
                break;
        }
    }
    return 0;
}

/* --- The store --- */

static int run(struct pools *pools, enum pools_call kind, struct store_call *call)
{
    static int (*const CALLS[])(struct folder *, struct store_call *) = {put, get, list,
                                                                         delete_keys};
    struct folder *f = CONTAINER_OF(pools, struct folder, pools);
    int err = CALLS[kind](f, call);
    if (err == -ENOENT && !is_there(f)) {
        snprintf(call->reason, sizeof(call->reason),
                 "%.150s is not the cluster's store: it is empty, gone or not mounted", f->root);
        return -ENODEV;
    }
    if (err != 0)
        snprintf(call->reason, sizeof(call->reason), "%.150s: %s", f->root,
                 err == -ENOENT   ? "the object is missing"
                 : err == -ERANGE ? "the object is too short"
                                  : strerror(-err));
    return err == -ESTALE ? -EIO : err; /* from NFS; to the tier it would mean no failure */
}

static void folder_free(struct pools *pools)
{
    struct folder *f = CONTAINER_OF(pools, struct folder, pools);
    free(f->root);
    free(f);
}

void folder_store_open(const char *root, struct store_host *out)
{
    struct folder *f = mem_zalloc(sizeof(*f));
    f->root = mem_strdup(root);
    f->pools.run = run;
    f->pools.free = folder_free;
    pools_start(&f->pools, out);
}
