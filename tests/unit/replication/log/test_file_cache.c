#include "log_fixture.h"

static struct cached_file files[6];

static const char *path_of(int i)
{
    static char path[128];
    snprintf(path, sizeof(path), "%s/f%d", test_folder, i);
    return path;
}

static int cache_setup(void **state)
{
    int rc = folder_setup(state);
    for (int i = 0; i < (int)ARRAY_COUNT(files); i++) {
        struct fs_file file;
        files[i] = (struct cached_file){.file = FS_FILE_NONE};
        assert_int_equal(fs_real.open(nullptr, path_of(i), FS_CREATE, &file), 0);
        fs_real.close(nullptr, file);
    }
    return rc;
}

static int cache_teardown(void **state)
{
    for (int i = 0; i < (int)ARRAY_COUNT(files); i++)
        file_cache_remove(faults.fs.files, &files[i]);
    assert_int_equal(file_cache_open_count(faults.fs.files), 0);
    return folder_teardown(state);
}

static void acquire(int i)
{
    assert_int_equal(file_cache_acquire(faults.fs.files, &files[i], path_of(i)), 0);
    assert_true(files[i].file.fd >= 0);
}

static void use(int i)
{
    acquire(i);
    file_cache_release(faults.fs.files, &files[i]);
}

static bool is_open(int i)
{
    return files[i].file.fd >= 0;
}

#define CACHE_TEST(name) TEST_WITH(name, cache_setup, cache_teardown)

CACHE_TEST(the_file_used_least_recently_is_closed)
{
    use(0), use(1), use(2), use(0), use(3);
    assert_true(is_open(0) && !is_open(1) && is_open(2) && is_open(3));
    assert_int_equal(file_cache_open_count(faults.fs.files), OPEN_MAX);
}

CACHE_TEST(files_in_use_stay_open)
{
    for (int i = 0; i < 5; i++)
        acquire(i);
    acquire(0);
    for (int i = 0; i < 5; i++)
        assert_true(is_open(i));
    for (int i = 0; i < 5; i++)
        file_cache_release(faults.fs.files, &files[i]);
    assert_true(is_open(0)); /* it was acquired twice */
    assert_int_equal(file_cache_open_count(faults.fs.files), OPEN_MAX);
    file_cache_release(faults.fs.files, &files[0]);
}

CACHE_TEST(unsynced_bytes_are_synced_before_the_file_is_closed)
{
    acquire(0);
    file_cache_wrote(faults.fs.files, &files[0]);
    file_cache_release(faults.fs.files, &files[0]);
    use(1), use(2), use(3); /* closes file 1, which has no unsynced bytes */
    assert_true(is_open(0) && !is_open(1));
    assert_int_equal(faults.syncs, 0);
    for (int i = 2; i < 4; i++) {
        acquire(i);
        file_cache_wrote(faults.fs.files, &files[i]);
        file_cache_release(faults.fs.files, &files[i]);
    }
    use(4);
    assert_true(!is_open(0));
    assert_int_equal(faults.syncs, 1);
}

CACHE_TEST(an_error_of_that_sync_is_not_lost)
{
    for (int i = 0; i < 3; i++) {
        acquire(i);
        file_cache_wrote(faults.fs.files, &files[i]);
        file_cache_release(faults.fs.files, &files[i]);
    }
    faults.sync_error = -EIO;
    use(3);
    faults.sync_error = 0;
    assert_false(is_open(0));
    acquire(0);
    assert_int_equal(file_cache_settle(faults.fs.files, &files[0]), -EIO);
    file_cache_release(faults.fs.files, &files[0]);
    acquire(1);
    assert_int_equal(file_cache_settle(faults.fs.files, &files[1]), 0);
    file_cache_release(faults.fs.files, &files[1]);
}

CACHE_TEST(a_missing_file_leaves_nothing_behind)
{
    assert_int_equal(file_cache_acquire(faults.fs.files, &files[0], path_of(77)), -ENOENT);
    assert_int_equal(file_cache_open_count(faults.fs.files), 0);
    use(0);
}

/* --- While another thread syncs file 0 --- */

static struct rest began, goes_on;
static _Atomic bool fails_once;
static int64_t sync_ms;

static int slow_sync(void *arg, struct fs_file file)
{
    (void)arg, (void)file;
    if (!atomic_exchange(&fails_once, false))
        return 0; /* the kernel reports an error only once */
    rest_end(&began);
    (void)rest_for(&goes_on, sync_ms); /* ends early only if the test's thread did not wait */
    return -EIO;
}

static void *use_another(void *arg)
{
    use(1);
    return arg;
}

static void *flush_it(void *arg)
{
    acquire(0);
    CHECK(file_cache_settle(faults.fs.files, &files[0]) == -EIO);
    file_cache_release(faults.fs.files, &files[0]);
    return arg;
}

static pthread_t sync_begin(void *(*syncs)(void *), int64_t takes_ms)
{
    pthread_t thread;
    file_cache_unref(faults.fs.files);
    faults.fs.sync = slow_sync;
    faults.fs.files = file_cache_new(&faults.fs, 1);
    rest_init(&began), rest_init(&goes_on);
    fails_once = true;
    sync_ms = takes_ms;
    acquire(0);
    file_cache_wrote(faults.fs.files, &files[0]);
    file_cache_release(faults.fs.files, &files[0]);
    assert_int_equal(pthread_create(&thread, nullptr, syncs, nullptr), 0);
    assert_true(rest_for(&began, 60000));
    return thread;
}

static void hears_of_the_error_of(void *(*syncs)(void *))
{
    pthread_t thread = sync_begin(syncs, 100);
    acquire(0);
    int err = file_cache_settle(faults.fs.files, &files[0]);
    rest_end(&goes_on);
    pthread_join(thread, nullptr);
    file_cache_release(faults.fs.files, &files[0]);
    assert_int_equal(err, -EIO);
}

CACHE_TEST(a_flush_hears_of_the_error_of_an_eviction)
{
    hears_of_the_error_of(use_another);
}

CACHE_TEST(a_truncation_hears_of_the_error_of_a_flush)
{
    hears_of_the_error_of(flush_it);
}

CACHE_TEST(a_removed_file_is_closed_by_the_thread_that_syncs_it)
{
    pthread_t thread = sync_begin(use_another, 60000);
    struct fs_file file = files[0].file;
    file_cache_remove(faults.fs.files, &files[0]);
    files[0] = (struct cached_file){.file = FS_FILE_NONE}; /* as if it were freed */
    bool kept_open = fs_real.size(nullptr, file) >= 0;
    rest_end(&goes_on);
    pthread_join(thread, nullptr);
    assert_true(kept_open);
    assert_int_equal(files[0].error, 0);
    assert_int_equal(file_cache_open_count(faults.fs.files), 1); /* the other file */
}

constexpr int THREADS = 4;

static struct file_cache *small;
static char paths[ARRAY_COUNT(files)][128];

/* A file that was closed during its use would get no byte, or that of another file. */
static void write_and_read(void *first)
{
    for (size_t n = 0; n < 3000; n++) {
        uint8_t i = (uint8_t)(((uintptr_t)first + n / 3) % ARRAY_COUNT(files)), found = 0;
        CHECK(file_cache_acquire(small, &files[i], paths[i]) == 0);
        CHECK(fs_write_at(&fs_real, files[i].file, &i, 1, 0) == 0);
        if (n % 5 == 0)
            file_cache_wrote(small, &files[i]);
        CHECK(fs_real.read(nullptr, files[i].file, &found, 1, 0) == 1 && found == i);
        file_cache_release(small, &files[i]);
    }
}

static int sync_nothing(void *arg, struct fs_file file)
{
    return (int)MIN(fs_real.size(arg, file), (int64_t)0);
}

CACHE_TEST(threads_use_files_while_others_are_evicted)
{
    pthread_t threads[THREADS];
    struct fs fs = fs_real;
    fs.sync = sync_nothing;
    small = file_cache_new(&fs, 2);
    for (int i = 0; i < (int)ARRAY_COUNT(files); i++)
        snprintf(paths[i], sizeof(paths[i]), "%s", path_of(i));
    for (uintptr_t i = 0; i < THREADS; i++)
        assert_int_equal(thread_start(&threads[i], &FLUSH, "user", write_and_read, (void *)i), 0);
    FOR_EACH (thread, threads, THREADS)
        pthread_join(*thread, nullptr);
    assert_in_range(file_cache_open_count(small), 0, 2);
    FOR_EACH (f, files, ARRAY_COUNT(files)) {
        assert_true(f->error == 0 && (f->file.fd >= 0 || !f->dirty));
        file_cache_remove(small, f);
    }
    file_cache_unref(small);
}
