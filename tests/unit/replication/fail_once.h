/*
 * Makes one operation of a `struct fs` fail, while the next one works again: a transient I/O error,
 * a disk that is full for a moment, a lack of descriptors. A test lets each operation of its
 * scenario fail in turn, until it has passed the last one.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "tests/unit/replication/log/log_fixture.h"

static struct fail_once {
    struct fs below;
    atomic_int left;     /* operations before the one that fails; below 0: none fails */
    atomic_bool failed;  /* an operation has failed */
    atomic_int error;    /* -errno */
    atomic_bool lasting; /* all later changes fail too, as if the process had died */
    bool alone;          /* only the operations of `thread` count */
    pthread_t thread;
} fail_once;

/* What an operation does. This decides which errors it can get. */
enum fail_kind {
    FAIL_READS = 1,
    FAIL_CHANGES = 2, /* it may need disk space */
    FAIL_OPENS = 4,   /* it may need a descriptor */
};

static const int FAIL_ERRORS[] = {-EIO, -ENOSPC, -EMFILE};

/* Returns 0, or the error that this operation must return. */
static int fail_step(int kinds)
{
    if (fail_once.lasting && (kinds & FAIL_CHANGES) == 0)
        return 0;
    if (fail_once.alone && !pthread_equal(fail_once.thread, pthread_self()))
        return 0;
    if ((fail_once.error == -ENOSPC && (kinds & FAIL_CHANGES) == 0) ||
        (fail_once.error == -EMFILE && (kinds & FAIL_OPENS) == 0))
        return 0;
    if (fail_once.lasting && atomic_load(&fail_once.failed))
        return fail_once.error;
    if (atomic_load(&fail_once.left) < 0 || atomic_fetch_sub(&fail_once.left, 1) != 0)
        return 0;
    atomic_store(&fail_once.failed, true);
    return fail_once.error;
}

static int fail_open(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    bool creates = mode == FS_CREATE || mode == FS_CREATE_NEW;
    int err = fail_step(FAIL_OPENS | (creates ? FAIL_CHANGES : FAIL_READS));
    *file = FS_FILE_NONE;
    return err != 0 ? err : fail_once.below.open(arg, path, mode, file);
}

static int64_t fail_read(void *arg, struct fs_file file, void *out, size_t size, int64_t position)
{
    int err = fail_step(FAIL_READS);
    return err != 0 ? err : fail_once.below.read(arg, file, out, size, position);
}

/* A failing write still writes a part of the bytes, unless `lasting` is set. */
static int fail_write(void *arg, struct fs_file file, const struct iovec *parts, int count,
                      int64_t position)
{
    int err = fail_step(FAIL_CHANGES);
    struct iovec half = {parts[0].iov_base, parts[0].iov_len / 2};
    if (err != 0 && !fail_once.lasting)
        (void)fail_once.below.write(arg, file, &half, 1, position);
    return err != 0 ? err : fail_once.below.write(arg, file, parts, count, position);
}

static int fail_reserve(void *arg, struct fs_file file, int64_t size)
{
    int err = fail_step(FAIL_CHANGES);
    return err != 0 ? err : fail_once.below.reserve(arg, file, size);
}

static int fail_truncate(void *arg, struct fs_file file, int64_t size)
{
    int err = fail_step(FAIL_CHANGES);
    return err != 0 ? err : fail_once.below.truncate(arg, file, size);
}

static int fail_sync(void *arg, struct fs_file file)
{
    int err = fail_step(FAIL_CHANGES);
    return err != 0 ? err : fail_once.below.sync(arg, file);
}

static int64_t fail_size(void *arg, struct fs_file file)
{
    int err = fail_step(FAIL_READS);
    return err != 0 ? err : fail_once.below.size(arg, file);
}

static int fail_rename(void *arg, const char *from, const char *to)
{
    int err = fail_step(FAIL_CHANGES);
    return err != 0 ? err : fail_once.below.rename(arg, from, to);
}

static int fail_remove(void *arg, const char *path)
{
    int err = fail_step(FAIL_CHANGES);
    return err != 0 ? err : fail_once.below.remove(arg, path);
}

static int fail_make_dir(void *arg, const char *path)
{
    int err = fail_step(FAIL_CHANGES);
    return err != 0 ? err : fail_once.below.make_dir(arg, path);
}

/* Skips the real sync: it is slow, and none of these tests simulates a power cut. */
static int fail_sync_dir(void *arg, const char *path)
{
    (void)arg;
    (void)path;
    return fail_step(FAIL_CHANGES | FAIL_OPENS);
}

static int fail_list(void *arg, const char *path, int (*each)(void *each_arg, const char *name),
                     void *each_arg)
{
    int err = fail_step(FAIL_READS | FAIL_OPENS);
    return err != 0 ? err : fail_once.below.list(arg, path, each, each_arg);
}

/* Wraps the operations of `fs` so that they can fail on demand. */
static inline void fail_once_over(struct fs *fs)
{
    memset(&fail_once, 0, sizeof(fail_once));
    atomic_store(&fail_once.left, -1);
    fail_once.below = *fs;
    fs->open = fail_open;
    fs->read = fail_read;
    fs->write = fail_write;
    fs->reserve = fail_reserve;
    fs->truncate = fail_truncate;
    fs->sync = fail_sync;
    fs->size = fail_size;
    fs->rename = fail_rename;
    fs->remove = fail_remove;
    fs->make_dir = fail_make_dir;
    fs->sync_dir = fail_sync_dir;
    fs->list = fail_list;
}

/* Moves the test folder to memory if possible, which makes the many rounds faster. */
static inline void folder_in_memory(void)
{
    const char *parent = access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp";
    assert_int_equal(rmdir(test_folder), 0);
    snprintf(test_folder, sizeof(test_folder), "%s/millrace-log-XXXXXX", parent);
    assert_non_null(mkdtemp(test_folder));
}

static inline int fail_once_setup(void **state)
{
    int rc = folder_setup(state);
    folder_in_memory();
    fail_once_over(&faults.fs);
    file_cache_unref(faults.fs.files);
    faults.fs.files = file_cache_new(&faults.fs, OPEN_MAX);
    return rc;
}

/* For the tests of one log. */
#define FAIL_ONCE_TEST(name) TEST_WITH(name, fail_once_setup, folder_teardown)

/* Empties the folder for the next round. */
static inline void fail_once_begin(void)
{
    assert_int_equal(partition_folder_remove(&fs_real, test_folder), 0);
    assert_int_equal(fs_real.make_dir(nullptr, test_folder), 0);
    faults.synced_count = 0;
}

/* Of the operations that can get `error`, the first `after` succeed and the next one fails. */
static inline void fail_once_at(int after, int error)
{
    fail_once.error = error;
    atomic_store(&fail_once.failed, false);
    atomic_store(&fail_once.left, after);
}

/* Disarms the failure. Returns true if an operation failed. */
static inline bool fail_once_end(void)
{
    atomic_store(&fail_once.left, -1);
    return atomic_exchange(&fail_once.failed, false);
}
