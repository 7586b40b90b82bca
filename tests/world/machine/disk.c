/* See disk.h. */
#include "tests/world/machine/disk.h"

#include <errno.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>

#include "tests/world/machine/changes.h"
#include "tests/world/machine/clock.h"
#include "tests/world/machine/turns.h"

constexpr int OPERATION_BYTES = 256 << 10;
constexpr int BLOCK_BYTES = 256 << 10;       /* the kernel reads so much ahead */
constexpr int64_t BURST_NS = SECOND_NS / 10; /* so much of an unused budget is kept */
#define SYNC_OF(host) ((void *)(uintptr_t)(16 + (host)))
constexpr int64_t HANG_LOOK_NS = 20 * MS_NS;

struct disk *disk_at(const char *path)
{
    if (own_thread == nullptr || strncmp(path, ROOT "/", strlen(ROOT "/")) != 0)
        return nullptr;
    char *end;
    long host = strtol(path + strlen(ROOT "/"), &end, 10);
    if (host <= 0 || host >= HOSTS || end[0] != '/' || end[1] < '0' || end[1] >= '0' + DISKS)
        return nullptr;
    return end[2] == '/' || end[2] == '\0' ? &shared->model.hosts[host].disks[end[1] - '0']
                                           : nullptr;
}

struct disk *disk_of(const struct file *file)
{
    return &shared->model.hosts[file->host].disks[file->disk];
}

/* tmpfs does not use an inode's number again, so an entry is never removed. */
struct file *disk_file(struct disk *disk, const struct stat64 *st)
{
    for (uint64_t i = 0; i < FILES_MAX; i++) {
        struct file *file = &shared->files[(st->st_ino + i) % FILES_MAX];
        if (file->inode == st->st_ino)
            return file;
        if (file->inode != 0)
            continue;
        if (disk == nullptr)
            return nullptr;
        int host = (int)(((char *)disk - (char *)shared->model.hosts) / sizeof(struct host));
        *file = (struct file){.inode = st->st_ino,
                              .host = host,
                              .disk = (int)(disk - shared->model.hosts[host].disks),
                              .modified_ns = clock_wall_ns()};
        return file;
    }
    give_up("there are too many files");
}

void disk_await(const struct disk *disk, enum hang kind)
{
    while (own_process != 0 && disk->hangs >= kind)
        turn_wait(nullptr, shared->model.now_ns + HANG_LOOK_NS);
}

int disk_grow(struct file *file, int64_t size)
{
    struct disk *disk = disk_of(file);
    int64_t more = roundup(size, PAGE_BYTES) - file->allocated_bytes;
    if (more <= 0)
        return 0;
    if (own_process != 0 && disk->used_bytes + more > disk->capacity_bytes)
        return -ENOSPC;
    disk->used_bytes += more;
    file->allocated_bytes += more;
    return 0;
}

/* Returns when an operation that begins now will end. */
static int64_t transfer(struct disk *d, int64_t bytes)
{
    int64_t now_ns = shared->model.now_ns;
    if (d->sync_ns == 0)
        return now_ns;
    int64_t transfer_ns = (int64_t)((double)bytes * SECOND_NS / (double)d->bytes_per_s);
    int64_t sync_ns = d->sync_ns + chance_below(d->sync_jitter_ns);
    if (d->operation_ns == 0) {
        d->operations_until_ns = MAX(d->operations_until_ns, now_ns) + sync_ns + transfer_ns;
        return d->operations_until_ns;
    }
    int64_t operations = MAX(1, howmany(bytes, OPERATION_BYTES));
    d->operations_until_ns =
        MAX(d->operations_until_ns, now_ns - BURST_NS) + operations * d->operation_ns;
    d->bytes_until_ns = MAX(d->bytes_until_ns, now_ns - BURST_NS) + transfer_ns;
    return MAX(now_ns, MAX(d->operations_until_ns, d->bytes_until_ns)) + sync_ns;
}

static void free_bytes(struct disk *d, int64_t bytes)
{
    d->freed_bytes += bytes;
    if (d->frees_bytes_per_s == 0 || bytes == 0)
        return;
    int64_t ns = (int64_t)((double)bytes * SECOND_NS / (double)d->frees_bytes_per_s);
    d->operations_until_ns = d->bytes_until_ns =
        MAX(shared->model.now_ns, MAX(d->operations_until_ns, d->bytes_until_ns)) + ns;
}

/* The kernel may have written them meanwhile. */
static int64_t dirty_pages(struct file *file)
{
    if (file->write_backs != disk_of(file)->write_backs)
        file->dirty_pages = 0;
    file->write_backs = disk_of(file)->write_backs;
    return file->dirty_pages;
}

static void add_dirty(struct file *file, int64_t pages)
{
    file->dirty_pages = dirty_pages(file) + pages;
    disk_of(file)->dirty_bytes += pages * PAGE_BYTES;
}

void disk_shrink(struct file *file, int64_t size)
{
    int64_t *bytes = file->is_removed ? &file->kept_bytes : &file->allocated_bytes;
    int64_t less = MAX(0, *bytes - roundup(size, PAGE_BYTES));
    disk_of(file)->used_bytes -= file->is_removed ? 0 : less;
    *bytes -= less;
    free_bytes(disk_of(file), less);
}

/* Its space counts as free at once, because the descriptors of a killed process are not counted
 * down. */
void disk_release(struct file *file)
{
    if (!file->is_removed)
        return;
    disk_of(file)->used_bytes -= file->allocated_bytes;
    file->kept_bytes += file->allocated_bytes;
    file->allocated_bytes = 0;
    if (file->opens > 0)
        return;
    add_dirty(file, -dirty_pages(file));
    disk_shrink(file, 0);
}

void disk_dirty(struct file *file, int64_t position, int64_t size)
{
    struct disk *d = disk_of(file);
    int64_t first = position / PAGE_BYTES, last = (position + size - 1) / PAGE_BYTES;
    bool is_first_dirty = dirty_pages(file) > 0 && file->last_dirty_page == first;
    add_dirty(file, last - first + !is_first_dirty);
    file->last_dirty_page = last;
    file->modified_ns = clock_wall_ns();
    if (d->dirty_bytes_max == 0 || d->dirty_bytes < d->dirty_bytes_max)
        return;
    transfer(d, d->dirty_bytes);
    d->bytes += d->dirty_bytes;
    d->dirty_bytes = 0;
    d->write_backs++;
}

static int64_t write_pages(struct file *file, int64_t pages)
{
    add_dirty(file, -pages);
    disk_of(file)->bytes += pages * PAGE_BYTES;
    return transfer(disk_of(file), pages * PAGE_BYTES);
}

/* The changed pages count as the last ones that were written, which is true of a log. */
int64_t disk_write_back(struct file *file, int64_t position, int64_t size)
{
    int64_t end = file->last_dirty_page + 1, first = end - dirty_pages(file);
    if (size > 0) {
        first = MAX(first, position / PAGE_BYTES);
        end = MIN(end, howmany(position + size, PAGE_BYTES));
    }
    return end > first ? write_pages(file, end - first) : 0;
}

static bool is_cold(const struct file *file, int64_t block)
{
    return block < COLD_WORDS * 64 && (file->cold[block / 64] >> block % 64 & 1);
}

bool disk_is_cached(const struct file *file, int64_t position, int64_t size)
{
    for (int64_t at = position / BLOCK_BYTES; at * BLOCK_BYTES < position + size; at++)
        if (is_cold(file, at))
            return false;
    return true;
}

int64_t disk_load(struct file *file, int64_t position, int64_t size)
{
    int64_t bytes = 0;
    for (int64_t at = position / BLOCK_BYTES; at * BLOCK_BYTES < position + size; at++) {
        if (!is_cold(file, at))
            continue;
        file->cold[at / 64] &= ~(UINT64_C(1) << at % 64);
        bytes += BLOCK_BYTES;
    }
    disk_of(file)->read_bytes += bytes;
    return bytes > 0 ? transfer(disk_of(file), bytes) : 0;
}

/* For the driver. The whole blocks of this file leave the page cache, as far as there are bits. */
void world_evict(const char *path)
{
    struct stat64 st;
    if (REAL(stat64)(path, &st) != 0)
        give_up("a file that shall leave the page cache is missing");
    struct file *file = disk_file(disk_at(path), &st);
    for (int64_t at = 0; at < MIN(st.st_size / BLOCK_BYTES, COLD_WORDS * 64); at++)
        file->cold[at / 64] |= UINT64_C(1) << at % 64;
}

/* A sync covers what was written before it began, and counts only when it has ended. */
int disk_sync(struct file *file, bool is_folder)
{
    struct disk *disk = disk_of(file);
    int64_t covered = disk->changes_bytes;
    bool fails = !is_folder && dirty_pages(file) > 0 && disk->failing_syncs > 0;
    disk->failing_syncs -= fails;
    disk->syncs++;
    turn_wake_all(0, SYNC_OF(file->host));
    turn_wait(nullptr, write_pages(file, dirty_pages(file)));
    disk_await(disk, HANGS_IN_SYNCS);
    changes_note(disk,
                 (struct change){.kind = fails ? CHANGE_FAILED_SYNC : CHANGE_SYNC,
                                 .inode = (int64_t)file->inode,
                                 .position = covered},
                 nullptr, nullptr);
    return fails ? -EIO : 0;
}

/* For the driver. Returns when a sync of this host has just begun, or at that time. */
void world_await_sync(int host, int64_t until_ns)
{
    turn_wait(SYNC_OF(host), until_ns);
}

static int count_file(const char *path, const struct stat64 *st, int kind, struct FTW *where)
{
    (void)where;
    struct file *file = disk_file(disk_at(path), st);
    file->allocated_bytes = file->dirty_pages = file->opens = file->kept_bytes = 0;
    file->is_removed = false;
    return kind == FTW_F ? disk_grow(file, MAX(st->st_size, file->reserved_bytes)) : 0;
}

/* For the driver, after it has changed the files of a disk whose host is off. */
void world_recount(const char *folder)
{
    struct disk *disk = disk_at(folder);
    disk->used_bytes = disk->changes_bytes = disk->dirty_bytes = 0;
    disk->operations_until_ns = disk->bytes_until_ns = 0;
    if (nftw64(folder, count_file, 16, FTW_PHYS) != 0)
        give_up("the files of a disk cannot be counted");
}
