/*
 * Each disk has a list of all changes and syncs since its host got power. A change holds what is
 * needed to take it back. At a power cut, ../power.py takes back some of those that no sync covers.
 */
#pragma once

#include "tests/world/machine/shared.h"

/* A file that loses its name gets another one here, so that the name can come back. */
#define KEPT ROOT "/kept"

enum change_kind {
    CHANGE_WRITE,  /* `size` bytes at `position`; followed by the bytes that were there */
    CHANGE_RESIZE, /* to `position` bytes; followed by the bytes that were cut off */
    CHANGE_SYNC,   /* it covers the list up to `position`; inode 0 means all files */
    CHANGE_FAILED_SYNC,
    CHANGE_CREATE, /* `inode` is the folder; followed by the path */
    CHANGE_REMOVE, /* likewise; `size` names the file in KEPT, or is 0 for a folder */
    CHANGE_RENAME, /* between the folders `inode` and `position`; `size` names what it replaced */
};

struct change {
    int64_t kind, inode, position, size, old_file_size;
    int64_t followed_by; /* so many bytes; zeros at their end are left out */
};

#pragma GCC visibility push(hidden)

void changes_note(struct disk *disk, struct change change, const char *path, const char *to_path);

/* Notes a write or a resize that is about to replace `size` bytes of the file at `position`. */
void changes_note_bytes(struct disk *disk, struct change change, int fd, int64_t size);

/* Gives the file a name in KEPT, and returns its number. Returns 0 if there is no such file. */
int64_t changes_keep(const struct disk *disk, const char *path);

#pragma GCC visibility pop
