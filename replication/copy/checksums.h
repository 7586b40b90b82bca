/*
 * The file `checksums` in a folder of a backup. A batch's own checksum leaves out its offset and
 * its leader epoch, and cannot tell that a file is missing.
 *
 *   1c291ca3 partition.metadata          CRC-32C and name, in the order of the copy
 *   9e83486d 00000000000000000000.log
 *   5f0a77b2 checksums                   of the lines above
 */
#pragma once

#include "proto/base/vec.h"
#include "replication/log/files/fs.h"

#define CHECKSUMS_FILE "checksums"

struct file_checksum {
    uint32_t crc;
    char name[40];
};

/* A zeroed struct is an empty list. */
struct checksums {
    VEC(struct file_checksum) files;
};

void checksums_deinit(struct checksums *c);
void checksums_add(struct checksums *c, const char *name, uint32_t crc);
const struct file_checksum *checksums_find(const struct checksums *c, const char *name);

/* The list is empty if the folder has none, because an older version wrote it. It is also empty
 * after an error. -EBADMSG: the file is damaged. */
[[nodiscard]] int checksums_read(const struct fs *fs, const char *dir, struct checksums *out);
/* Syncs the file, but not its name. 0 or -errno. */
[[nodiscard]] int checksums_write(const struct fs *fs, const char *dir, const struct checksums *c);

/* Reads a whole file. 0 or -errno. */
[[nodiscard]] int checksum_of_file(const struct fs *fs, const char *path, uint32_t *crc);
