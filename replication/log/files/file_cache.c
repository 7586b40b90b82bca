/* The node's open log files. */
#include "replication/log/files/file_cache.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "proto/base/mutant.h"
#include "proto/base/thread.h"
#include "proto/base/vec.h"
#include "proto/base/waiting.h"

struct file_cache {
    struct fs fs; /* constant; a copy, because files may live longer than the log's table */
    int open_max; /* constant */
    atomic_int refs;
    struct mutex lock;
    pthread_cond_t synced;           /* a sync of a file has ended */
    struct list kept;                /* guarded by lock; the oldest first */
    struct list idle_dirty;          /* guarded by lock; without users, but with unsynced bytes */
    int open_count;                  /* guarded by lock */
    uint64_t closes;                 /* guarded by lock */
    VEC(const struct fs *) evictors; /* guarded by lock; the tables that have an eviction to do */
};

struct running_sync {
    bool orphaned; /* the file's owner is gone, so the syncing thread closes it */
};

struct eviction {
    struct file_cache *cache; /* with a reference */
    const struct fs *fs;
};

struct file_cache *file_cache_new(const struct fs *fs, int open_max)
{
    struct file_cache *cache = mem_zalloc(sizeof(*cache));
    cache->fs = *fs;
    cache->open_max = open_max;
    atomic_init(&cache->refs, 1);
    mutex_init_brief(&cache->lock);
    pthread_cond_init(&cache->synced, nullptr);
    list_init(&cache->kept);
    list_init(&cache->idle_dirty);
    return cache;
}

struct file_cache *file_cache_ref(struct file_cache *cache)
{
    atomic_fetch_add_explicit(&cache->refs, 1, memory_order_relaxed);
    return cache;
}

void file_cache_unref(struct file_cache *cache)
{
    if (cache == nullptr || atomic_fetch_sub_explicit(&cache->refs, 1, memory_order_acq_rel) > 1)
        return;
    mutex_deinit(&cache->lock);
    pthread_cond_destroy(&cache->synced);
    vec_deinit(&cache->evictors);
    free(cache);
}

int file_cache_open_count(struct file_cache *cache)
{
    mutex_lock(&cache->lock);
    int count = cache->open_count;
    mutex_unlock(&cache->lock);
    return count;
}

static const struct fs *fs_of(const struct file_cache *cache, const struct cached_file *f)
{
    return f->fs != nullptr ? f->fs : &cache->fs;
}

static void close_unlocked(struct file_cache *cache, const struct fs *fs, struct fs_file file)
    HOLDS(cache->lock)
{
    cache->open_count--;
    cache->closes++;
    mutex_unlock(&cache->lock);
    fs->close(fs->arg, file);
    mutex_lock(&cache->lock);
}

/* The lock is released meanwhile. */
static void close_file(struct file_cache *cache, struct cached_file *f) HOLDS(cache->lock)
{
    struct fs_file file = f->file;
    f->users = 0;
    f->file = FS_FILE_NONE;
    close_unlocked(cache, fs_of(cache, f), file);
}

static void note_error(struct cached_file *f, int err)
{
    if (f->error == 0)
        f->error = fs_error_final(err);
}

/* Returns false, and changes nothing, unless the file has more than `bound` users. */
static bool users_add_above(struct cached_file *f, int bound, int more)
{
    int users = atomic_load(&f->users);
    while (users > bound && !atomic_compare_exchange_weak(&f->users, &users, users + more))
        continue;
    return users > bound;
}

static bool use_if_open(struct file_cache *cache, struct cached_file *f) HOLDS(cache->lock)
{
    (void)cache;
    if (f->file.fd >= 0 && f->users++ == 0)
        list_remove(&f->link);
    return f->file.fd >= 0;
}

static void keep(struct file_cache *cache, struct cached_file *f) HOLDS(cache->lock)
{
    f->used = false;
    list_push_back(&cache->kept, &f->link);
}

/* Syncs a file without the lock. The file counts as in use meanwhile. */
static void sync_unlocked(struct file_cache *cache, struct cached_file *f) HOLDS(cache->lock)
{
    struct running_sync *sync = mem_zalloc(sizeof(*sync));
    const struct fs *fs = fs_of(cache, f);
    struct fs_file file = f->file;
    CHECK(use_if_open(cache, f));
    f->syncing = sync;
    f->dirty = false;
    mutex_unlock(&cache->lock);
    int err = SYNC(SEGMENT, fs->sync(fs->arg, file));
    mutex_lock(&cache->lock);
    bool orphaned = sync->orphaned;
    free(sync);
    if (orphaned) {
        close_unlocked(cache, fs, file);
        return;
    }
    f->syncing = nullptr;
    pthread_cond_broadcast(&cache->synced);
    note_error(f, err);
    if (!users_add_above(f, 1, -1))
        list_push_front(&cache->kept, &f->link);
}

/* Closes idle files that need no sync. Returns whether too many are still open. */
static bool close_clean(struct file_cache *cache, int open_max) HOLDS(cache->lock)
{
    int chances = cache->open_count;
    while (cache->open_count > open_max && !list_is_empty(&cache->kept)) {
        struct cached_file *f =
            CONTAINER_OF(list_pop_front(&cache->kept), struct cached_file, link);
        if (f->used && chances-- > 0)
            keep(cache, f);
        else if (--f->users > 0)
            continue; /* its last user brings it back */
        else if (f->dirty)
            list_push_back(&cache->idle_dirty, &f->link);
        else
            close_file(cache, f);
    }
    return cache->open_count > open_max;
}

static struct cached_file *dirty_find(struct file_cache *cache, const struct fs *fs)
    HOLDS(cache->lock)
{
    LIST_FOR_EACH (f, &cache->idle_dirty, struct cached_file, link)
        if (fs_of(cache, f) == fs)
            return f;
    return nullptr;
}

/* Syncs only files of `fs`, because another disk may hang. */
static void evict_now(struct file_cache *cache, const struct fs *fs, int open_max)
    HOLDS(cache->lock)
{
    for (struct cached_file *f;
         close_clean(cache, open_max) && (f = dirty_find(cache, fs)) != nullptr;)
        sync_unlocked(cache, f);
}

static size_t evictor_find(struct file_cache *cache, const struct fs *fs) HOLDS(cache->lock)
{
    size_t i = 0;
    while (i < cache->evictors.count && cache->evictors.items[i] != fs)
        i++;
    return i;
}

static void eviction_run(void *arg)
{
    struct eviction *e = arg;
    mutex_lock(&e->cache->lock);
    evict_now(e->cache, e->fs, e->cache->open_max);
    size_t at = evictor_find(e->cache, e->fs);
    vec_remove(&e->cache->evictors, at);
    mutex_unlock(&e->cache->lock);
    file_cache_unref(e->cache);
    free(e);
}

static void evict_later(struct file_cache *cache, const struct fs *fs) HOLDS(cache->lock)
{
    if (fs->later == nullptr || evictor_find(cache, fs) < cache->evictors.count)
        return;
    struct eviction *e = mem_alloc(sizeof(*e));
    *e = (struct eviction){file_cache_ref(cache), fs};
    vec_push(&cache->evictors, fs);
    fs->later(fs->arg, eviction_run, e);
}

/* `fs` is the table that the caller works with. */
static void evict(struct file_cache *cache, const struct fs *fs, int open_max) HOLDS(cache->lock)
{
    if (!close_clean(cache, open_max) || list_is_empty(&cache->idle_dirty))
        return;
    evict_later(cache,
                fs_of(cache, CONTAINER_OF(cache->idle_dirty.next, struct cached_file, link)));
    evict_later(cache, fs);
    waiting_allow_begin();
    evict_now(cache, fs, fs->later != nullptr ? open_max + open_max / 2 : open_max);
    waiting_allow_end();
}

bool file_cache_spare(struct file_cache *cache)
{
    mutex_lock(&cache->lock);
    uint64_t before = cache->closes;
    (void)close_clean(cache, cache->open_count / 2);
    bool any = cache->closes != before;
    mutex_unlock(&cache->lock);
    return any;
}

void file_cache_add(struct file_cache *cache, struct cached_file *f, struct fs_file file)
{
    mutex_lock(&cache->lock);
    evict(cache, fs_of(cache, f), cache->open_max - 1);
    f->file = file;
    cache->open_count++;
    f->users = 1;
    keep(cache, f);
    mutex_unlock(&cache->lock);
}

bool file_cache_acquire_open(struct file_cache *cache, struct cached_file *f)
{
    atomic_store_explicit(&f->used, true, memory_order_relaxed);
    if (users_add_above(f, 0, 1))
        return true;
    mutex_lock(&cache->lock);
    bool is_open = use_if_open(cache, f);
    mutex_unlock(&cache->lock);
    return is_open;
}

int file_cache_acquire(struct file_cache *cache, struct cached_file *f, const char *path)
{
    if (file_cache_acquire_open(cache, f))
        return 0;
    mutex_lock(&cache->lock);
    evict(cache, fs_of(cache, f), cache->open_max - 1);
    cache->open_count++;
    mutex_unlock(&cache->lock);

    const struct fs *fs = fs_of(cache, f);
    struct fs_file file;
    int err = fs->open(fs->arg, path, FS_WRITE, &file);
    if ((err == -EMFILE || err == -ENFILE) && file_cache_spare(cache))
        err = fs->open(fs->arg, path, FS_WRITE, &file);
    mutex_lock(&cache->lock);
    if (err == 0 && f->file.fd < 0) {
        f->file = file;
        f->users++;
    } else {
        cache->open_count--;
        if (err == 0) { /* another thread has opened it meanwhile */
            cache->fs.close(cache->fs.arg, file);
            CHECK(use_if_open(cache, f));
        }
    }
    mutex_unlock(&cache->lock);
    return err;
}

void file_cache_release(struct file_cache *cache, struct cached_file *f)
{
    if (users_add_above(f, 1, -1))
        return;
    mutex_lock(&cache->lock);
    keep(cache, f); /* the last use becomes that of the cache */
    evict(cache, fs_of(cache, f), cache->open_max);
    mutex_unlock(&cache->lock);
}

void file_cache_remove(struct file_cache *cache, struct cached_file *f)
{
    mutex_lock(&cache->lock);
    list_remove(&f->link);
    if (f->syncing != nullptr)
        f->syncing->orphaned = true;
    else if (f->file.fd >= 0)
        close_file(cache, f);
    mutex_unlock(&cache->lock);
}

void file_cache_wrote(struct file_cache *cache, struct cached_file *f)
{
    (void)cache;
    f->dirty = true;
}

/* The kernel reports an error to only one sync. So they take turns, and the error is kept. */
int file_cache_settle(struct file_cache *cache, struct cached_file *f)
{
    bool unlocked = waiting_begin(WAITING_SURELY);
    mutex_lock(&cache->lock);
    while (f->syncing != nullptr)
        pthread_cond_wait(&cache->synced, &cache->lock.m);
    if (f->dirty) /* then it is open */
        sync_unlocked(cache, f);
    int err = f->error;
    mutex_unlock(&cache->lock);
    waiting_end(unlocked);
    return err;
}

void file_cache_write_back(struct file_cache *cache, struct cached_file *f)
{
    if (!f->dirty || !file_cache_acquire_open(cache, f))
        return;
    cache->fs.write_back(cache->fs.arg, f->file);
    file_cache_release(cache, f);
}

void file_cache_fail(struct file_cache *cache, struct cached_file *f, int err)
{
    mutex_lock(&cache->lock);
    note_error(f, err);
    mutex_unlock(&cache->lock);
}

int file_cache_error(struct file_cache *cache, const struct cached_file *f)
{
    mutex_lock(&cache->lock);
    int err = f->error;
    mutex_unlock(&cache->lock);
    return err;
}
