/* See pieces.h. */
#include "replication/disk/pieces.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/mutant.h"
#include "replication/disk/disk.h"

/* Nobody waits longer for one piece. The scrubber and the mover serve other disks as well, and a
 * disk whose writes hang may still be read. */
constexpr int STUCK_US = 1000000;

void pieces_init(struct pieces *p)
{
    *p = (struct pieces){0};
    mutex_init(&p->lock);
    list_init(&p->turns);
}

void pieces_deinit(struct pieces *p)
{
    mutex_deinit(&p->lock);
}

static struct disk_budget_commits commits_of(struct disk *d)
{
    return (struct disk_budget_commits){meter_quickest_us(&d->meter, clock_monotonic_us()),
                                        atomic_load(&d->pieces.commit_us)};
}

/* --- Turns --- */

void pieces_turn_begin(struct disk *d, struct pieces_turn *turn)
{
    struct pieces *p = &d->pieces;
    *turn = (struct pieces_turn){0};
    rest_init(&turn->rest);
    mutex_lock(&p->lock);
    if (list_is_empty(&p->turns))
        p->began_us = clock_monotonic_us();
    list_push_back(&p->turns, &turn->link);
    for (;;) {
        int64_t until_us =
            p->turns.next == &turn->link ? p->budget.next_us : p->began_us + STUCK_US;
        turn->began_us = clock_monotonic_us();
        if (turn->began_us >= until_us || !atomic_load(&p->on))
            break;
        mutex_unlock(&p->lock);
        (void)rest_until(&turn->rest, until_us);
        mutex_lock(&p->lock);
    }
    turn->write_bytes = disk_budget_write_bytes(&p->budget, turn->began_us);
    mutex_unlock(&p->lock);
}

void pieces_turn_end(struct disk *d, struct pieces_turn *turn, int64_t written_bytes)
{
    struct pieces *p = &d->pieces;
    struct disk_budget_commits commits = commits_of(d);
    struct disk_budget_piece piece = {turn->began_us, clock_monotonic_us(), written_bytes};
    mutex_lock(&p->lock);
    bool first = p->turns.next == &turn->link;
    list_remove(&turn->link);
    if (first) {
        disk_budget_piece_ended(&p->budget, piece, commits);
        p->began_us = piece.ended_us;
    }
    if (first && !list_is_empty(&p->turns))
        rest_cut(&CONTAINER_OF(p->turns.next, struct pieces_turn, link)->rest);
    mutex_unlock(&p->lock);
    rest_deinit(&turn->rest);
}

/* --- Reading and writing --- */

/* A small remainder would cost an operation of its own. */
static int64_t piece_of(const struct pieces_turn *turn, int64_t size)
{
    return size < turn->write_bytes + turn->write_bytes / 4 ? size : turn->write_bytes;
}

int64_t pieces_read(struct disk *d, struct fs_file file, uint8_t *out, int64_t size,
                    int64_t position)
{
    int64_t done = 0;
    for (int64_t got = 0, bytes = 0; got == bytes && done < size; done += got) {
        struct pieces_turn turn;
        pieces_turn_begin(d, &turn);
        bytes = piece_of(&turn, size - done);
        got = d->below->read(d->below->arg, file, out + done, (size_t)bytes, position + done);
        pieces_turn_end(d, &turn, 0);
        if (got < 0)
            return got;
    }
    return done;
}

void pieces_write_out(struct disk *d, struct fs_file file, int64_t position, int64_t size)
{
    while (size > 0 && d->below->write_out != nullptr && atomic_load(&d->pieces.on)) {
        struct pieces_turn turn;
        pieces_turn_begin(d, &turn);
        int64_t bytes = piece_of(&turn, size);
        struct meter_call *call = meter_begin(&d->meter, turn.began_us);
        d->below->write_out(d->below->arg, file, position, bytes);
        meter_end(call);
        pieces_turn_end(d, &turn, bytes);
        position += bytes;
        size -= bytes;
    }
}

void pieces_wrote(struct disk *d, struct fs_file file, int64_t position, int64_t size)
{
    static thread_local struct {
        int fd;
        int64_t from, to;
    } piled;
    if (piled.fd != file.fd || piled.to != position)
        piled.from = position;
    piled.fd = file.fd;
    piled.to = position + size;
    mutex_lock(&d->pieces.lock);
    int64_t piece_bytes = disk_budget_write_bytes(&d->pieces.budget, clock_monotonic_us());
    mutex_unlock(&d->pieces.lock);
    if (piled.to - piled.from < piece_bytes)
        return;
    pieces_write_out(d, file, piled.from, piled.to - piled.from);
    piled.from = piled.to;
}

/* --- Freeing --- */

static enum disk_budget_freeing freeing_of(struct disk *d, int64_t bytes)
{
    struct pieces *p = &d->pieces;
    if (!atomic_load(&p->on))
        return DISK_BUDGET_FREE_ALL;
    int64_t now_us = clock_monotonic_us();
    struct disk_budget_space space = {.free_bytes = d->below->free_bytes(d->below->arg, d->path),
                                      .full = meter_read(&d->meter, now_us).full};
    mutex_lock(&p->lock);
    space.written_bytes = atomic_load(&p->written_bytes);
    enum disk_budget_freeing how = disk_budget_free(&p->budget, bytes, space, now_us);
    mutex_unlock(&p->lock);
    return how;
}

bool pieces_paces_freeing(struct disk *d)
{
    return freeing_of(d, 0) != DISK_BUDGET_FREE_ALL;
}

/* A file system tells the disk of freed blocks only when it commits its own journal. Without a sync
 * now and then, the pieces would pile up there, and reach the disk together. */
static void await_freed(struct disk *d, int64_t bytes)
{
    struct pieces *p = &d->pieces;
    int64_t piece_bytes = disk_budget_free_bytes(commits_of(d));
    mutex_lock(&p->lock);
    p->unsynced_bytes += bytes;
    bool due = p->unsynced_bytes >= piece_bytes;
    p->unsynced_bytes = due ? 0 : p->unsynced_bytes;
    mutex_unlock(&p->lock);
    if (due && d->below->touch != nullptr)
        d->below->touch(d->below->arg, d->path);
    if (due)
        (void)SYNC(FREED_PIECES, d->fs.sync_dir(d, d->path));
}

/* Frees `bytes` by cutting the file to `size`. With 0 it closes the file. Returns false if the file
 * has to go as it is. */
static bool free_piece(struct disk *d, struct fs_file file, int64_t size, int64_t bytes)
{
    struct pieces_turn turn;
    enum disk_budget_freeing how = freeing_of(d, bytes);
    int err = 0;
    if (how == DISK_BUDGET_FREE_ALL)
        return false;
    if (how == DISK_BUDGET_FREE_IN_TURN)
        pieces_turn_begin(d, &turn);
    if (size > 0)
        err = d->below->truncate(d->below->arg, file, size);
    else
        d->below->close(d->below->arg, file);
    if (how == DISK_BUDGET_FREE_IN_TURN) {
        await_freed(d, bytes);
        pieces_turn_end(d, &turn, 0);
    }
    mutex_lock(&d->pieces.lock);
    d->pieces.budget.freed_us = clock_monotonic_us();
    mutex_unlock(&d->pieces.lock);
    return err == 0;
}

/* After a power cut, the file must not be back under its name with only a part of its bytes. Its
 * folder may be gone, too. */
static int sync_removal(struct disk *d, char *path)
{
    int err = -ENOENT;
    for (char *slash; err == -ENOENT && (slash = strrchr(path, '/')) != nullptr && slash > path;) {
        *slash = '\0';
        err = SYNC(REMOVAL_BEFORE_PIECES, d->fs.sync_dir(d, path));
    }
    return err;
}

/* A socket may still have pages of the file, from sendfile(). They keep their bytes unless a cut
 * goes through one. This is the size of a huge page, the largest that the page cache uses. */
static int64_t cut_unit(void)
{
    int64_t page = sysconf(_SC_PAGESIZE);
    return page / (int64_t)sizeof(int64_t) * page;
}

void pieces_free(struct disk *d, struct fs_file file, int64_t bytes)
{
    char path[FS_PATH_MAX];
    int64_t unit = cut_unit(),
            piece = (disk_budget_free_bytes(commits_of(d)) + unit - 1) / unit * unit;
    int64_t size = MIN(d->below->size(d->below->arg, file), bytes);
    bool goes_on = pieces_paces_freeing(d);
    if (goes_on && size > piece)
        goes_on = d->below->take_unlinked != nullptr &&
                  d->below->take_unlinked(d->below->arg, &file, path) == 0 &&
                  sync_removal(d, path) == 0;
    while (goes_on && size > piece) {
        int64_t left = (size - 1) / piece * piece;
        goes_on = free_piece(d, file, left, size - left);
        bytes = size = left;
    }
    if (!goes_on || !free_piece(d, file, 0, bytes))
        d->below->close(d->below->arg, file);
}
