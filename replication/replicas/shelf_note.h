/*
 * The file `deleted` in a folder on the shelf says how its log was left:
 *
 *   checksum=1c291ca3
 *   0 1 81920 0 3000 3000 0 0     version, clean, bytes, then the offsets of the checkpoints
 *   2 whole 0-3000 4@0 7@2500     its report
 */
#pragma once

#include "replication/replicas/replicas_internal.h"

struct shelf_note {
    bool clean;    /* it needs no recovery */
    int64_t bytes; /* of its segments */
    struct checkpointed checkpointed;
    struct log_report report;
};

/* All return 0 or -errno. The note of a log without records is durable only after
 * shelf_note_sync(), and so is its folder. */
[[nodiscard]] int shelf_note_write(const struct fs *fs, const char *folder,
                                   const struct shelf_note *note);
[[nodiscard]] int shelf_note_read(const struct fs *fs, const char *folder, struct shelf_note *note);
int shelf_note_sync(const struct fs *fs, const char *folder);
int shelf_note_remove(const struct fs *fs, const char *folder);
