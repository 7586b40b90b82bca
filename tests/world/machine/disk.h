/*
 * The time and the space of the disks. The files themselves are real, and in memory.
 *
 * A sync writes the pages that were changed in its file. A cloud disk or an NVMe has two budgets,
 * bytes and operations, and keeps a little of what it left unused. A sync waits for both, and then
 * for its own time. Other disks do one thing at a time.
 *
 * A read waits likewise, but only for blocks that the driver has taken out of the page cache.
 * Freeing does not wait. It keeps the disk from all else afterwards, as `discard` does.
 */
#pragma once

#include <sys/stat.h>

#include "tests/world/machine/shared.h"

constexpr int PAGE_BYTES = 4096;

#pragma GCC visibility push(hidden)

/* Returns the disk that has this absolute path, or NULL. */
struct disk *disk_at(const char *path);
struct disk *disk_of(const struct file *file);

/* Returns the entry of a file on this disk. With no disk, it only looks for one. */
struct file *disk_file(struct disk *disk, const struct stat64 *st);

/* Waits while the disk hangs in calls of this kind. */
void disk_await(const struct disk *disk, enum hang kind);

/* The file gets room for this size, or -ENOSPC. */
int disk_grow(struct file *file, int64_t size);
void disk_shrink(struct file *file, int64_t size);

void disk_dirty(struct file *file, int64_t position, int64_t size);

/* Starts to write the changed pages of a range; size 0: of the whole file. Returns when they will
 * be on the disk, or 0 if there are none. */
int64_t disk_write_back(struct file *file, int64_t position, int64_t size);

bool disk_is_cached(const struct file *file, int64_t position, int64_t size);
/* Starts to read what the page cache lacks of a range. Returns when it will be there. */
int64_t disk_load(struct file *file, int64_t position, int64_t size);

/* The file has lost a name or a descriptor. */
void disk_release(struct file *file);

/* Waits until the file is on the disk. Returns 0 or -EIO. */
int disk_sync(struct file *file, bool is_folder);

#pragma GCC visibility pop
