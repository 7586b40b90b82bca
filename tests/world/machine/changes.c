/* See changes.h. */
#include "tests/world/machine/changes.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/world/machine/disk.h"

static bool is_noted(const struct disk *disk)
{
    return disk->notes_changes && own_process != 0;
}

/* For the driver too. */
uint8_t *world_changes(const struct disk *disk)
{
    size_t host = (size_t)((char *)disk - (char *)shared->model.hosts) / sizeof(struct host);
    return shared->changes[host][disk - shared->model.hosts[host].disks];
}

/* Returns where the bytes after the next change go. */
static uint8_t *room_for(const struct disk *disk, int64_t size)
{
    int64_t at = disk->changes_bytes + (int64_t)sizeof(struct change);
    if (at + size > CHANGES_BYTES)
        give_up("a disk has too many changes");
    return world_changes(disk) + at;
}

static void append(struct disk *disk, struct change change)
{
    memcpy(world_changes(disk) + disk->changes_bytes, &change, sizeof(change));
    disk->changes_bytes += (int64_t)sizeof(change) + change.followed_by;
}

void changes_note(struct disk *disk, struct change change, const char *path, const char *to_path)
{
    if (!is_noted(disk))
        return;
    char *text = (char *)room_for(disk, 2 * PATH_MAX);
    if (path != nullptr)
        change.followed_by = sprintf(text, "%s%c%s", path, 0, to_path != nullptr ? to_path : "");
    append(disk, change);
}

static ssize_t read_old(int fd, uint8_t *out, int64_t size, int64_t position)
{
    ssize_t got = REAL(pread64)(fd, out, (size_t)size, position);
    if (got >= 0)
        return got;
    char path[64]; /* it is open for writing only, or for O_DIRECT */
    snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    int reader = REAL(open64)(path, O_RDONLY);
    got = REAL(pread64)(reader, out, (size_t)size, position);
    if (got < 0 || REAL(close)(reader) != 0)
        give_up("a file cannot be read before its change");
    return got;
}

void changes_note_bytes(struct disk *disk, struct change change, int fd, int64_t size)
{
    if (!is_noted(disk))
        return;
    size = MAX(0, MIN(size, change.old_file_size - change.position));
    /* Most of these are reserved space, which would only fill the list with zeros. */
    off64_t own_position = size > 16 * PAGE_BYTES ? lseek64(fd, 0, SEEK_CUR) : -1;
    if (own_position >= 0) {
        size = lseek64(fd, change.position, SEEK_DATA) < 0 ? 0 : size;
        lseek64(fd, own_position, SEEK_SET);
    }
    uint8_t *old = room_for(disk, size);
    change.followed_by = size > 0 ? read_old(fd, old, size, change.position) : 0;
    static const uint8_t ZEROS[64];
    while (change.followed_by >= (int64_t)sizeof(ZEROS) &&
           memcmp(old + change.followed_by - sizeof(ZEROS), ZEROS, sizeof(ZEROS)) == 0)
        change.followed_by -= (int64_t)sizeof(ZEROS);
    append(disk, change);
}

int64_t changes_keep(const struct disk *disk, const char *path)
{
    char kept[64];
    int64_t number = ++shared->files_kept;
    snprintf(kept, sizeof(kept), KEPT "/%lld", (long long)number);
    return is_noted(disk) && REAL(link)(path, kept) == 0 ? number : 0;
}
