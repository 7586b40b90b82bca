/* Builds one log from a store: from pieces of tails, and from objects. The log of a node's backup
 * may need such objects in front of it. */
#pragma once

#include "broker/features/backup/downloads.h"
#include "coord/database/backup_file.h"
#include "proto/records.h"

/* Batches in a store. */
struct rebuild_source {
    struct stored *stored;
    const struct restore_object *tail; /* NULL: `object` has them */
    const struct tier_entry *object;
    struct piece piece; /* of an object, too, but without a checksum */
    bool is_named;      /* by the metadata, so no other source is better */
    bool is_wanted, is_used;
};

struct rebuild {
    struct point_log *log; /* gets its log_end_offset, and maybe a later start */
    VEC(struct rebuild_source) sources;
    bool has_records;   /* else it comes back empty, or with its head alone */
    bool keeps_offsets; /* damage that is accepted leaves a gap, and does not end the log */
    int64_t needed_end; /* the metadata refers to nothing beyond it; -1: no piece tells */
    int64_t newest_end, newest_start; /* that any source names */
    int64_t bytes, read_end;          /* what was kept; the end before the cut */
};

struct rebuild_parts {
    struct stored *stored; /* the tier's */
    int64_t generation;    /* of the metadata */
    const struct backup_file *metadata;
    struct downloads *downloads;
    bool skip_damaged, uncut;
    VEC(const struct txn *) ending; /* the metadata's transactions that are ending */
    /* Sees each batch, also those that are cut. It may be NULL. An error ends the work. */
    int (*each)(void *arg, struct slice batch, const struct batch_header *h);
    void *arg;
};

void rebuild_add(struct rebuild *r, const struct rebuild_source *source);
void rebuild_add_object(struct rebuild *r, struct stored *s, const struct tier_entry *e,
                        bool is_named);
/* Adds the listed objects that this generation has uploaded after the head. */
void rebuild_add_newer(struct rebuild *r, struct stored *s, int64_t generation);

/* Finds out from the sources' offsets how far the log reaches. It begins at the head's end, unless
 * that is dropped. If it `will_run`, its downloads are announced. Both functions print why they
 * fail. -EBADMSG: records are missing or damaged. */
[[nodiscard]] int rebuild_plan(struct rebuild *r, const struct rebuild_parts *parts, bool will_run);
/* Reads the batches, and writes the log's folder unless `dir` is NULL. The caller syncs it. */
[[nodiscard]] int rebuild_run(struct rebuild *r, const struct rebuild_parts *parts,
                              const char *dir);

/* For the log of a node's backup, in `dir`: adds the records that left the disk after the metadata
 * was taken, durably, so that the cut sees them, too. r->bytes is their size. */
[[nodiscard]] int rebuild_front(struct rebuild *r, const struct rebuild_parts *parts,
                                const char *dir);

/* Appends a batch without records for these offsets. */
constexpr int FILLER_OFFSETS_MAX = 1 << 30;
void rebuild_filler(struct buffer *out, int64_t offset, int64_t end_offset, int32_t leader_epoch);
