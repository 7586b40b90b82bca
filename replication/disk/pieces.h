/*
 * Gives the background work of one disk its turns, as disk_budget.h decides. The threads that want
 * one wait in a queue, so each kind of work gets its share. These functions wait for the disk.
 */
#pragma once

#include <stdatomic.h>

#include "proto/base/list.h"
#include "proto/base/thread.h"
#include "replication/disk/disk_budget.h"
#include "replication/log/files/fs.h"

struct disk;

struct pieces {
    atomic_bool on;                /* off during a start and a stop, when no client waits */
    _Atomic int64_t commit_us;     /* when the last commit began */
    _Atomic int64_t written_bytes; /* to the page cache, by all work */
    struct mutex lock;             /* taken last */
    /* Guarded by lock. */
    struct disk_budget budget;
    struct list turns;      /* the first one has the disk */
    int64_t began_us;       /* of that turn */
    int64_t unsynced_bytes; /* freed since the last sync for that */
};

/* On the caller's stack. */
struct pieces_turn {
    struct list link;
    struct rest rest;
    int64_t began_us;
    int64_t write_bytes; /* how much it may read or write */
};

void pieces_init(struct pieces *p);
void pieces_deinit(struct pieces *p);

/* These two enclose one piece of work. The first is called without a lock. */
void pieces_turn_begin(struct disk *d, struct pieces_turn *turn);
void pieces_turn_end(struct disk *d, struct pieces_turn *turn, int64_t written_bytes);

/* As fs->read() and fs->write_out(). */
int64_t pieces_read(struct disk *d, struct fs_file file, uint8_t *out, int64_t size,
                    int64_t position);
void pieces_write_out(struct disk *d, struct fs_file file, int64_t position, int64_t size);
/* A background thread has written this range. It is written out once it has grown to a piece. */
void pieces_wrote(struct disk *d, struct fs_file file, int64_t position, int64_t size);
/* Whether freeing goes in pieces now. Otherwise it takes no turns. */
bool pieces_paces_freeing(struct disk *d);
/* Closes a file that has no name any more, and takes `bytes` of the disk. */
void pieces_free(struct disk *d, struct fs_file file, int64_t bytes);
