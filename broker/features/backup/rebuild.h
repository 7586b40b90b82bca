/* Builds the end of one log from the store: all that follows the head in a restore point. It comes
 * from pieces of tails, and from objects that are newer than the point. The log of a backup may
 * need such objects in front of it. */
#pragma once

#include "broker/features/backup/stored.h"
#include "coord/database/backup_file.h"
#include "coord/database/point_file.h"

/* Batches in the store. */
struct rebuild_source {
    const struct restore_object *tail; /* NULL: `object` has them */
    struct tier_entry object;
    struct piece piece; /* of an object, too, but without a checksum */
};

struct rebuild {
    struct point_log *log; /* gets its log_end_offset, and maybe a later start */
    VEC(struct rebuild_source) sources;
    int64_t needed_end; /* the metadata refers to nothing beyond it; -1: no piece tells */
    int64_t newest_end, newest_start; /* that any piece names */
    bool left_out;
    int64_t bytes; /* set by rebuild_run() */
};

struct rebuild_parts {
    struct stored *stored;
    const struct restore_object *point;
    const struct backup_file *metadata;
    bool skip_damaged;
    VEC(const struct txn *) ending; /* the metadata's transactions that are ending */
};

void rebuild_see(struct rebuild *r, const struct restore_object *point,
                 const struct restore_object *tail, const struct piece *piece);
/* Writes the log's folder, durably. Prints why it fails.
 * -EBADMSG: records are missing or damaged. */
int rebuild_run(struct rebuild *r, const struct rebuild_parts *parts, const char *dir) MUST_CHECK;

/* For the log of a backup, in `dir`: adds the records that left the disk after the metadata was
 * taken, so that the cut sees them, too. r->bytes is their size. Errors are as above. */
int rebuild_front(struct rebuild *r, const struct rebuild_parts *parts, const char *dir) MUST_CHECK;
