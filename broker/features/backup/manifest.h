/*
 * A backup is a restore point (replication/tier/restore_points.h) whose tails have all records:
 *
 *   CLUSTER/backups/points/….point   its index is the backup's number, and its needs_index that
 *                                    of the first backup of its history (catalog.h), or 0
 *   CLUSTER/backups/points/….tail    its needs_index is a random id
 *
 * Later backups share the tails of earlier ones. So the point has a manifest for each log:
 *
 *   last CRC uint32, last leader epoch int32, whole bytes int64, { tail's id int64, piece }*,
 *   and one byte with an enum manifest_lack, unless that is LACK_NONE
 *
 * The first version with such backups skips that byte. So a log that lacks records is stored with
 * an end one beyond its real end, and that version refuses it as damaged.
 *
 * The start_offset of a piece is manifest_link() of the piece before it, or MANIFEST_NO_LINK. Older
 * versions wrote 0.
 */
#pragma once

#include "coord/database/point_file.h"
#include "replication/tier/restore_points.h"

struct manifest_piece {
    int64_t tail_id;
    struct piece piece;
};

/* Why a log lacks records that the metadata may refer to. The numbers are stored. */
enum manifest_lack {
    LACK_NONE,
    LACK_OFFLINE,
    LACK_UNREADABLE,
    LACK_HIDDEN,
    LACK_OVERTAKEN,
    LACK_COMPACTED,
    LACK_UNFINISHED
};

struct manifest {
    enum manifest_lack lack;
    uint32_t last_crc; /* these two are of the last batch */
    int32_t last_epoch;
    int64_t whole_bytes;               /* the log's size when it was last copied from its start */
    VEC(struct manifest_piece) pieces; /* each begins where the one before it ends */
};

/* The caller frees the pieces. */
struct manifest manifest_decode(struct slice bytes);
void manifest_encode(const struct manifest *m, struct buffer *out);
int64_t manifest_bytes(const struct manifest *m);
enum manifest_lack manifest_lack_of(struct slice bytes);
/* Where the log's pieces end. */
int64_t manifest_end_of(const struct point_log *log);
/* Such as "had no leader". */
const char *manifest_lack_text(enum manifest_lack lack);
/* A number that names the piece. */
constexpr int MANIFEST_NO_LINK = 1;
int64_t manifest_link(const struct manifest_piece *p);
int64_t manifest_last_link(const struct manifest *m);
/* `tails` is from manifest_tails(). */
bool manifest_has_tails(const struct manifest *m, const struct map *tails);
/* Maps the id of each tail that has its whole size to its struct restore_object. */
struct map manifest_tails(const struct restore_objects *all);
