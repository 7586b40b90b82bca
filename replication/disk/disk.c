/* See disk.h. */
#include "replication/disk/disk.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/vec.h"
#include "proto/base/waiting.h"

constexpr int SMALL_BYTES = 64 << 10; /* to free so much takes no longer than to change a name */
constexpr int PIECE_BYTES_MIN = 32 << 10; /* a smaller read or write, as of an index, is no piece */
constexpr int FILES_TO_FREE_MAX = 64;     /* each keeps a descriptor */

static thread_local bool in_background;
static thread_local int64_t writing_us;

int64_t disk_writing_us(void)
{
    return writing_us;
}

void disk_background_begin(void)
{
    in_background = true;
}

void disk_background_end(void)
{
    in_background = false;
}

/* Also where waiting for the disk is allowed as an exception, waiting for a turn is not. */
static bool may_await_turn(void)
{
    return !thread_has_role(&NET) && !thread_has_role(&FLUSH) && thread_brief_locks() == 0;
}

static bool is_piece(const struct disk *d, size_t size)
{
    return in_background && size >= PIECE_BYTES_MIN && may_await_turn() &&
           atomic_load(&d->pieces.on);
}

static struct meter_call *begin(struct disk *d)
{
    return meter_begin(&d->meter, clock_monotonic_us());
}

static int note(struct disk *d, int err)
{
    if (err == 0)
        return err;
    if (fs_is_full(err))
        atomic_store(&d->meter.full_us, clock_monotonic_us());
    if (fs_is_denied(err))
        atomic_fetch_add(&d->denials, 1);
    if (err == -EIO)
        atomic_store(&d->broken, true);
    return err;
}

struct disk_refusal *disk_last_refusal(void)
{
    static thread_local struct disk_refusal last;
    return &last;
}

/* Logs look for files that need not exist. */
static int refusal_note(const char *path, int err)
{
    struct disk_refusal *last = disk_last_refusal();
    if (err < 0 && err != -ENOENT && err != -EEXIST) {
        last->error = err;
        snprintf(last->path, sizeof(last->path), "%s", path);
    }
    return err;
}

static int end(struct disk *d, struct meter_call *call, int err)
{
    meter_end(call);
    return note(d, err);
}

static int disk_sync(void *arg, struct fs_file file)
{
    struct disk *d = arg;
    bool unlocked = waiting_begin(WAITING_SURELY);
    int64_t began_us = clock_monotonic_us();
    struct meter_call *call = meter_begin(&d->meter, began_us);
    if (thread_has_role(&FLUSH))
        atomic_store_explicit(&d->pieces.commit_us, began_us, memory_order_relaxed);
    int err = end(d, call, d->below->sync(d->below->arg, file));
    int64_t now_us = clock_monotonic_us();
    writing_us += now_us - began_us;
    if (err == 0)
        meter_synced(&d->meter, began_us, now_us);
    else
        atomic_store(&d->broken, true);
    waiting_end(unlocked);
    return err;
}

static int disk_sync_dir(void *arg, const char *path)
{
    struct disk *d = arg;
    bool unlocked = waiting_begin(WAITING_SURELY);
    struct meter_call *call = begin(d);
    int err = end(d, call, d->below->sync_dir(d->below->arg, path));
    waiting_end(unlocked);
    return err;
}

/* --- Calls that free a file --- */

struct last_close {
    struct disk *disk;
    struct fs_file file;
    int64_t bytes;
};

static void last_close_run(void *arg)
{
    struct last_close *c = arg;
    pieces_free(c->disk, c->file, c->bytes);
    atomic_fetch_sub(&c->disk->files_to_free, 1);
    free(c);
}

static void disk_later(void *arg, void (*run)(void *job), void *job)
{
    struct disk *d = arg;
    work_queue_add(d->closer, run, job);
}

/* A thread with a hook has borrowed a replica, whose commits may wait for its return. */
static bool leaves_freeing(struct disk *d)
{
    return !may_await_turn() ||
           (waiting_has_hook() && atomic_load(&d->files_to_free) < FILES_TO_FREE_MAX &&
            pieces_paces_freeing(d));
}

static void disk_close(void *arg, struct fs_file file)
{
    struct disk *d = arg;
    int64_t bytes =
        d->below->unlinked_bytes != nullptr ? d->below->unlinked_bytes(d->below->arg, file) : 0;
    if (bytes <= SMALL_BYTES) {
        d->below->close(d->below->arg, file);
    } else if (!leaves_freeing(d)) {
        pieces_free(d, file, bytes);
    } else {
        struct last_close *c = mem_alloc(sizeof(*c));
        *c = (struct last_close){d, file, bytes};
        atomic_fetch_add(&d->files_to_free, 1);
        work_queue_add(d->freer, last_close_run, c);
    }
}

/* Opens a file that is about to lose its name, so that disk_close() frees it. */
static bool keep(const struct disk *d, const char *path, struct fs_file *file)
{
    return d->below->unlinked_bytes != nullptr &&
           d->below->open(d->below->arg, path, FS_READ, file) == 0;
}

static int disk_remove(void *arg, const char *path)
{
    struct disk *d = arg;
    struct fs_file file;
    bool unlocked = waiting_begin(WAITING_MAYBE), kept = keep(d, path, &file);
    int err = note(d, d->below->remove(d->below->arg, path));
    if (kept)
        disk_close(d, file);
    waiting_end(unlocked);
    return err;
}

static int disk_rename(void *arg, const char *from, const char *to)
{
    struct disk *d = arg;
    struct fs_file file;
    bool unlocked = waiting_begin(WAITING_MAYBE);
    bool kept = !may_await_turn() && keep(d, to, &file); /* a large one is open anyway */
    struct meter_call *call = begin(d);
    int err = end(d, call, d->below->rename(d->below->arg, from, to));
    if (kept)
        disk_close(d, file);
    waiting_end(unlocked);
    return err;
}

/* --- Other calls --- */

static int disk_open(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file)
{
    struct disk *d = arg;
    struct meter_call *call = begin(d);
    return refusal_note(path, end(d, call, d->below->open(d->below->arg, path, mode, file)));
}

static int disk_write(void *arg, struct fs_file file, const struct iovec *parts, int count,
                      int64_t position)
{
    struct disk *d = arg;
    int64_t began_us = clock_monotonic_us();
    struct meter_call *call = meter_begin(&d->meter, began_us);
    int err = end(d, call, d->below->write(d->below->arg, file, parts, count, position));
    writing_us += clock_monotonic_us() - began_us;
    size_t size = 0;
    FOR_EACH (part, parts, count)
        size += part->iov_len;
    atomic_fetch_add_explicit(&d->pieces.written_bytes, (int64_t)size, memory_order_relaxed);
    if (err == 0 && is_piece(d, size))
        pieces_wrote(d, file, position, (int64_t)size);
    return err;
}

static int disk_truncate(void *arg, struct fs_file file, int64_t size)
{
    struct disk *d = arg;
    bool unlocked = waiting_begin(WAITING_MAYBE);
    struct meter_call *call = begin(d);
    int err = end(d, call, d->below->truncate(d->below->arg, file, size));
    waiting_end(unlocked);
    return err;
}

static int disk_make_dir(void *arg, const char *path)
{
    struct disk *d = arg;
    struct meter_call *call = begin(d);
    return end(d, call, d->below->make_dir(d->below->arg, path));
}

static int64_t disk_read(void *arg, struct fs_file file, void *out, size_t size, int64_t position)
{
    struct disk *d = arg;
    if (is_piece(d, size))
        return pieces_read(d, file, out, (int64_t)size, position);
    bool unlocked = waiting_begin(WAITING_MAYBE);
    int64_t got = d->below->read(d->below->arg, file, out, size, position);
    waiting_end(unlocked);
    return got;
}

static void disk_uncache(void *arg, struct fs_file file, int64_t position, int64_t size)
{
    struct disk *d = arg;
    d->below->uncache(d->below->arg, file, position, size);
}

static void disk_write_back(void *arg, struct fs_file file)
{
    struct disk *d = arg;
    int64_t began_us = clock_monotonic_us();
    d->below->write_back(d->below->arg, file);
    writing_us += clock_monotonic_us() - began_us;
}

static void disk_write_out(void *arg, struct fs_file file, int64_t position, int64_t size)
{
    pieces_write_out(arg, file, position, size);
}

static int disk_direct(void *arg, struct fs_file file, bool on)
{
    struct disk *d = arg;
    return d->below->direct(d->below->arg, file, on);
}

static int disk_reserve(void *arg, struct fs_file file, int64_t size)
{
    struct disk *d = arg;
    int err = d->below->reserve(d->below->arg, file, size);
    if (fs_is_full(err)) /* not for the meter: there may be much room, only less than `size` */
        atomic_store(&d->lacked_room, true);
    return err;
}

static int64_t disk_size(void *arg, struct fs_file file)
{
    struct disk *d = arg;
    return d->below->size(d->below->arg, file);
}

static int disk_list(void *arg, const char *path, int (*each)(void *each_arg, const char *name),
                     void *each_arg)
{
    struct disk *d = arg;
    int result = d->below->list(d->below->arg, path, each, each_arg);
    if (!fs_is_denied(result))
        return result;
    if (disk_last_refusal()->error != result) /* else each() has passed on that of a file */
        refusal_note(path, result);
    return note(d, result);
}

static int64_t disk_free_bytes(void *arg, const char *path)
{
    struct disk *d = arg;
    return d->below->free_bytes(d->below->arg, path);
}

static int64_t disk_written_ms(void *arg, const char *path)
{
    struct disk *d = arg;
    return d->below->written_ms(d->below->arg, path);
}

void disk_init(struct disk *d, const struct fs *below, const char *path)
{
    d->fs = (struct fs){.arg = d,
                        .files = below->files,
                        .sync = disk_sync,
                        .open = disk_open,
                        .write = disk_write,
                        .truncate = disk_truncate,
                        .rename = disk_rename,
                        .make_dir = disk_make_dir,
                        .sync_dir = disk_sync_dir,
                        .close = disk_close,
                        .remove = disk_remove,
                        .read = disk_read,
                        .uncache = disk_uncache,
                        .write_back = disk_write_back,
                        .write_out = disk_write_out,
                        .direct = disk_direct,
                        .reserve = disk_reserve,
                        .size = disk_size,
                        .list = disk_list,
                        .free_bytes = disk_free_bytes,
                        .written_ms = disk_written_ms,
                        .later = disk_later};
    d->below = below;
    d->path = path;
    pieces_init(&d->pieces);
    d->closer = work_queue_new("closer", 1);
    d->freer = work_queue_new("freer", 1);
    atomic_init(&d->files_to_free, 0);
    meter_init(&d->meter, clock_monotonic_us());
}

void disk_deinit(struct disk *d)
{
    work_queue_free(d->closer);
    work_queue_free(d->freer);
    pieces_deinit(&d->pieces);
    meter_deinit(&d->meter);
}
