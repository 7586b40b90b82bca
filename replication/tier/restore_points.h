/*
 * Restore points: what a cluster needs to come back from its store alone.
 *
 *   CLUSTER/points/….point   the metadata, encrypted
 *   CLUSTER/points/….tail    one broker's records that no object had yet, then a list of pieces
 *
 * A tail has a piece for each tiered partition that the broker leads, also if nothing is new. The
 * metadata is uploaded only once the tails cover it: each such partition has a piece that reaches a
 * high watermark from after the metadata. So no restored log is older than the metadata, as in a
 * backup. Indexes of the metadata log tell "after". No clock does.
 */
#pragma once

#include "proto/base/map.h"
#include "replication/tier/job.h"

/* All of this is in its key. */
struct restore_object {
    int64_t generation;
    int64_t index; /* of the metadata log. A tail's watermarks were read after it was applied */
    int64_t needs_index; /* a tail builds on those from this index on */
    int64_t written_ms, node_id;
    int64_t bytes;
    int64_t list_size, list_crc; /* of a tail's list, which follows its bytes */
    bool is_tail;
    int64_t owner; /* restore_points_owner(); 0: an older version wrote it */
    bool is_cut;   /* not in the key: the store lists it with another size */
};

struct restore_objects {
    VEC(struct restore_object) list; /* the oldest first */
};

enum piece_kind {
    PIECE_WHOLE,   /* it ends at the high watermark */
    PIECE_PART,    /* more follows in the next tail */
    PIECE_LEFT_OUT /* the topic uploads nothing */
};

struct piece_key {
    struct uuid topic_id;
    int32_t partition;
};

struct piece {
    struct piece_key key;
    int32_t leader_epoch;
    int64_t start_offset;            /* of the whole log */
    int64_t base_offset, end_offset; /* of this piece */
    int64_t position, size;          /* in the tail */
    uint32_t crc;
    enum piece_kind kind;
};

constexpr int PIECE_SIZE = 69;

/* Tells apart clusters that have one cluster.id. */
int64_t restore_points_owner(struct slice store_id);
/* Removes the objects of other owners. Returns the newest generation among them, or -1. */
int64_t restore_points_keep_own(struct restore_objects *all, int64_t owner);
void restore_object_key(const char *prefix, const struct restore_object *o,
                        char key[STORE_KEY_SIZE]);
void restore_piece_append(struct buffer *list, const struct piece *piece);
struct piece restore_piece_at(const uint8_t at[PIECE_SIZE]);
/* Whether the piece shows how far a log must reach for metadata with this index and epoch. */
bool restore_piece_covers(const struct restore_object *tail, const struct piece *piece,
                          int64_t index, int32_t leader_epoch);
/* The tails below this index are not needed for this point, or for later ones. */
int64_t restore_points_floor(const struct restore_objects *all, const struct restore_object *point);

/* These wait for the store. They return 0, or -errno with the reason in the outcome. */
[[nodiscard]] int restore_points_list(const struct tier_hands *hands, const char *prefix,
                                      struct restore_objects *out, struct tier_outcome *outcome);
[[nodiscard]] int restore_points_put(const struct tier_hands *hands, const char *prefix,
                                     const struct restore_object *o,
                                     const struct store_part parts[2],
                                     struct tier_outcome *outcome);

/* Shows the pieces of a generation's tails from an index on. A tail that is gone is left out. So is
 * a damaged one, and the result is -EBADMSG then. */
struct piece_reader {
    int64_t generation, index;
    void (*each)(void *arg, const struct restore_object *tail, const struct piece *piece);
    void *arg;
};
[[nodiscard]] int restore_points_read_pieces(const struct tier_hands *hands, const char *prefix,
                                             const struct restore_objects *all,
                                             const struct piece_reader *reader,
                                             struct tier_outcome *outcome);
