/*
 * A backup is a restore point (replication/tier/restore_points.h) whose tails have all records:
 *
 *   CLUSTER/backups/points/….point   its index is the backup's number
 *   CLUSTER/backups/points/….tail    its needs_index is a random id
 *
 * Later backups share the tails of earlier ones. So the point has a manifest for each log:
 *
 *   last CRC uint32, last leader epoch int32, whole bytes int64, { tail's id int64, piece }*
 */
#pragma once

#include "replication/tier/restore_points.h"

struct manifest_piece {
    int64_t tail_id;
    struct piece piece;
};

struct manifest {
    uint32_t last_crc; /* these two are of the last batch */
    int32_t last_epoch;
    int64_t whole_bytes;               /* the log's size when it was last copied from its start */
    VEC(struct manifest_piece) pieces; /* each begins where the one before it ends */
};

/* The caller frees the pieces. */
struct manifest manifest_decode(struct slice bytes);
void manifest_encode(const struct manifest *m, struct buffer *out);
int64_t manifest_bytes(const struct manifest *m);
/* Maps the id of each tail that has its whole size to its struct restore_object. */
struct map manifest_tails(const struct restore_objects *all);
