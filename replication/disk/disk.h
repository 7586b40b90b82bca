/*
 * The file operations of one log folder. They call those of another table, and measure the ones
 * that a commit may need. Freeing a large file takes long on a good disk, and is not measured.
 */
#pragma once

#include "replication/disk/meter.h"
#include "replication/log/fs.h"

struct disk {
    struct fs fs;           /* constant */
    const struct fs *below; /* constant */
    struct meter meter;
};

void disk_init(struct disk *d, const struct fs *below);
void disk_deinit(struct disk *d);
