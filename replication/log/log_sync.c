/*
 * The syncs of a flush. A new segment or a new log needs five of them. None depends on another,
 * because nothing counts before all have ended. So they run side by side, if there are threads.
 *
 * No lock is held: this uses the flush's own segments, and only constant fields of the log.
 */
#include "proto/base/mutant.h"
#include "replication/log/log_internal.h"

#define SYNCS_MAX 45 /* five for each segment of a flush, and five for the log */

enum sync_kind { BATCHES, OFFSETS, TIMES, TXNS, FOLDER, METADATA, EPOCHS, PARENT };

struct sync {
    enum sync_kind kind;
    const struct log *log;
    struct segment *seg;
    pthread_t thread;
    bool started;
    int err;
};

struct syncs {
    const struct log *log;
    struct sync of[SYNCS_MAX];
    int count;
};

static int sync_do(enum sync_kind kind, const struct log *log, struct segment *seg)
{
    char path[FS_PATH_MAX];
    const struct fs *fs = seg != NULL ? seg->fs : log->fs;
    switch (kind) {
    case BATCHES:
        return segment_sync_batches(seg);
    case OFFSETS:
        return index_sync(&seg->offsets);
    case TIMES:
        return index_sync(&seg->times);
    case TXNS:
        return txn_index_sync(&seg->txns);
    case FOLDER:
        fs_folder_of(seg != NULL ? seg->path : log->epochs.path, path);
        return fs->sync_dir(fs->arg, path);
    case METADATA:
        log_path(log, LOG_METADATA_FILE, path);
        return fs_sync_path(fs, path);
    case EPOCHS:
        return fs_sync_path(fs, log->epochs.path);
    case PARENT:
        break;
    }
    fs_folder_of(log->dir, path);
    return fs->sync_dir(fs->arg, path);
}

static void sync_run(void *arg)
{
    struct sync *s = arg;
    s->err = sync_do(s->kind, s->log, s->seg);
    if (s->err == 0 && s->kind == FOLDER && s->seg != NULL)
        atomic_store(&s->seg->named, true);
}

static void add(struct syncs *all, enum sync_kind first, enum sync_kind last, struct segment *seg)
{
    for (enum sync_kind kind = first; kind <= last; kind++) {
        CHECK(all->count < SYNCS_MAX);
        all->of[all->count++] = (struct sync){.kind = kind, .log = all->log, .seg = seg};
    }
}

static int run_all(struct syncs *all, int helpers)
{
    int err = 0;
    FOR_EACH (s, all->of + 1, all->count <= helpers ? MAX(all->count - 1, 0) : 0)
        s->started = thread_start(&s->thread, &FLUSH, "flush", sync_run, s) == 0;
    if (all->count > 0)
        sync_run(&all->of[0]);
    FOR_EACH (s, all->of, all->count)
        if (s->started)
            pthread_join(s->thread, NULL);
    FOR_EACH (s, all->of, all->count) {
        /* One at a time, they need fewer descriptors. */
        if (err == 0 && s > all->of && (!s->started || fs_is_short(s->err)))
            sync_run(s);
        if (s->started && MUTANT(MUTANT_HELPERS_ERROR_LOST))
            s->err = 0;
        if (s->err != 0 && (err == 0 || fs_is_short(err))) /* a shortage must hide no failure */
            err = s->err;
        if (err == 0 && s->kind == TXNS)
            atomic_store(&s->seg->indexed, true);
    }
    return err;
}

static int sync_files(const struct log *log, const struct log_flush *flush)
{
    struct syncs all = {.log = log};
    for (int i = 0; i < flush->segments_count; i++) {
        struct segment *seg = flush->segments[i];
        /* If it is sealed later, its last batches may need another flush. */
        bool sealed = atomic_load(&seg->sealed);
        add(&all, BATCHES, sealed ? TXNS : BATCHES, seg);
        /* The next segment may come through the journal, and the indexes need their names. */
        if (!atomic_load(&seg->named) || (sealed && i + 1 == flush->segments_count))
            add(&all, FOLDER, FOLDER, seg);
    }
    if (flush->first)
        add(&all, METADATA, PARENT, NULL);
    if (flush->epochs) {
        add(&all, EPOCHS, EPOCHS, NULL);
        add(&all, FOLDER, FOLDER, NULL);
    }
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
    err = sync_files(NULL, &(struct log_flush){.segments = {seg}, .segments_count = 1});
    segment_release(seg);
    return err;
}

int log_sync_folder(const struct log *log)
{
    return sync_files(log, &(struct log_flush){.first = true});
}
