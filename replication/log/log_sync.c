/*
 * The syncs of a flush. A new segment or a new log needs up to five of them. None depends on
 * another, because nothing counts before all have ended. So they run side by side, if there are
 * threads.
 *
 * No lock is held: this uses the flush's own segments, and only constant fields of the log.
 */
#include "proto/base/mutant.h"
#include "replication/log/log_internal.h"

#define SEGMENTS_MAX ARRAY_COUNT(((struct log_flush *)0)->segments)
#define SYNCS_MAX    ((int)SEGMENTS_MAX * 4 + 4) /* for each segment of a flush, and for the log */

enum sync_kind { BATCHES, OFFSETS, TIMES, TXNS, FOLDER, METADATA, EPOCHS, PARENT };

struct sync {
    enum sync_kind kind;
    const struct syncs *all;
    struct segment *seg;
    pthread_t thread;
    bool started;
    int err;
};

struct syncs {
    const struct log *log;
    struct sync of[SYNCS_MAX];
    int count;
    struct segment *unnamed[SEGMENTS_MAX]; /* one sync of the folder serves them all */
    int unnamed_count;
};

static int sync_do(enum sync_kind kind, const struct log *log, struct segment *seg)
{
    char path[FS_PATH_MAX];
    const struct fs *fs = seg != nullptr ? seg->fs : log->fs;
    switch (kind) {
    case BATCHES:
        return segment_sync_batches(seg);
    case OFFSETS:
        return SYNC(FLUSH_OFFSETS, index_sync(&seg->offsets));
    case TIMES:
        return SYNC(FLUSH_TIMES, index_sync(&seg->times));
    case TXNS:
        return SYNC(FLUSH_TXNS, txn_index_sync(&seg->txns));
    case FOLDER:
        fs_folder_of(seg != nullptr ? seg->path : log->epochs.path, path);
        return SYNC(FLUSH_NAMES, fs->sync_dir(fs->arg, path));
    case METADATA:
        log_path(log, LOG_METADATA_FILE, path);
        return SYNC(FLUSH_ID, fs_sync_path(fs, path));
    case EPOCHS:
        return SYNC(FLUSH_EPOCHS, fs_sync_path(fs, log->epochs.path));
    case PARENT:
        break;
    }
    fs_folder_of(log->dir, path);
    return SYNC(FLUSH_PARENT, fs->sync_dir(fs->arg, path));
}

static void sync_run(void *arg)
{
    struct sync *s = arg;
    s->err = sync_do(s->kind, s->all->log, s->seg);
    if (s->err == 0 && s->kind == FOLDER)
        FOR_EACH (seg, s->all->unnamed, s->all->unnamed_count)
            atomic_store(&(*seg)->named, true);
}

static void add(struct syncs *all, enum sync_kind first, enum sync_kind last, struct segment *seg)
{
    for (enum sync_kind kind = first; kind <= last; kind++) {
        CHECK(all->count < SYNCS_MAX);
        all->of[all->count++] = (struct sync){.kind = kind, .all = all, .seg = seg};
    }
}

static int run_all(struct syncs *all, int helpers)
{
    int err = 0;
    if (all->count <= helpers) {
        FOR_EACH (s, all->of + 1, MAX(all->count - 1, 0))
            s->started = thread_start(&s->thread, &FLUSH, "flush", sync_run, s) == 0;
    }
    if (all->count > 0)
        sync_run(&all->of[0]);
    FOR_EACH (s, all->of, all->count)
        if (s->started)
            pthread_join(s->thread, nullptr);
    FOR_EACH (s, all->of, all->count) {
        /* One at a time, they need fewer descriptors. */
        if (err == 0 && s > all->of && (!s->started || fs_is_short(s->err)))
            sync_run(s);
        if (s->started && MUTANT(MUTANT_HELPERS_ERROR_LOST))
            s->err = 0;
        if (s->err != 0 && (err == 0 || fs_is_short(err))) /* a shortage must hide no failure */
            err = s->err;
    }
    FOR_EACH (s, all->of, all->count)
        if (err == 0 && s->kind == TXNS) /* their names are on disk, too */
            atomic_store(&s->seg->indexed, true);
    return err;
}

static int sync_files(const struct log *log, const struct log_flush *flush)
{
    struct syncs all = {.log = log};
    struct segment *seg = nullptr;
    bool sealed = false;
    for (int i = 0; i < flush->segments_count; i++) {
        seg = flush->segments[i];
        /* If it is sealed later, its last batches may need another flush. */
        sealed = atomic_load(&seg->sealed);
        add(&all, BATCHES, sealed ? TXNS : BATCHES, seg);
        if (!atomic_load(&seg->named))
            all.unnamed[all.unnamed_count++] = seg;
    }
    if (flush->first)
        add(&all, METADATA, PARENT, nullptr);
    else if (flush->epochs)
        add(&all, EPOCHS, EPOCHS, nullptr);
    /* After a sealed one, the next may come through the journal, and the indexes need names. */
    if (all.unnamed_count > 0 || sealed || flush->epochs)
        add(&all, FOLDER, FOLDER, seg);
    return run_all(&all, flush->helpers);
}

int log_flush_sync(struct log *log, struct log_flush *flush)
{
    int err = sync_files(log, flush);
    flush->mark = 0;
    if (err == 0 && flush->start)
        flush->start_error = log_store_start(log, flush->start_offset, flush->lives);
    return err;
}

int log_sync_segment(struct segment *seg)
{
    int err = segment_acquire(seg);
    if (err != 0)
        return err;
    file_cache_wrote(seg->files, &seg->log); /* it may be new, or cut by an earlier process */
    err = sync_files(nullptr, &(struct log_flush){.segments = {seg}, .segments_count = 1});
    segment_release(seg);
    return err;
}

int log_sync_folder(const struct log *log)
{
    return sync_files(log, &(struct log_flush){.first = true});
}
