/*
 * The records of a state partition's log. Leaders of share-partitions send them in this format,
 * too.
 *
 *   key    topic id, partition, group
 *   value  kind, state epoch, ticket, after, number, stamp, update*
 *   update start offset, count, range*
 *   range  first offset, end offset, deliveries, state, cause, whether a due time follows;
 *          an acquired one ends with its holder
 *
 * Numbers are big-endian. The format is stored and never changes; a new one needs a new kind.
 */
#pragma once

#include "proto/base/buffer.h"
#include "replication/queues/ranges.h"

struct state_key {
    struct uuid topic_id;
    int32_t partition;
    struct slice group;
};

void state_key_encode(struct buffer *out, const struct state_key *key);
/* 0 or -EBADMSG. The group points into `bytes`. */
[[nodiscard]] int state_key_decode(struct slice bytes, struct state_key *out);

/* The leader epoch of the highest offset that a state knows, and where that epoch began. By it a
 * later leader finds out whether its log has the same records. */
struct state_partition_stamp {
    int32_t leader_epoch; /* -1: not known */
    int64_t start_offset; /* INT64_MAX: not known */
};

enum state_kind {
    STATE_CLAIM = 1,   /* its place in the log is the ticket; state of another epoch is dropped */
    STATE_UPDATE = 2,  /* counts only with the newest ticket */
    STATE_SNAPSHOT = 3 /* all of the state, in one update or none */
};

struct state_value {
    int8_t kind; /* enum state_kind */
    int64_t state_epoch;
    int64_t ticket;
    int64_t after;  /* the updates follow the one with this number */
    int64_t number; /* of the last of them */
    struct state_partition_stamp stamp;
    struct slice updates; /* encoded */
};

void state_value_encode(struct buffer *out, const struct state_value *value);
/* 0 or -EBADMSG. It checks the updates, too. They point into `bytes`. */
[[nodiscard]] int state_value_decode(struct slice bytes, struct state_value *out);

void state_update_encode(struct buffer *out, const struct share_update *update);
/* Encodes a whole state as one update. */
void state_stored_encode(struct buffer *out, int64_t start_offset, const struct ranges *rs);

/* Walks over updates that are well formed. */
struct state_walk {
    struct slice rest;
    int64_t start_offset; /* of the current update */
    int32_t ranges_left;
};
/* Moves to the next update, after all ranges of the current one were taken. */
bool state_walk_update(struct state_walk *w);
bool state_walk_range(struct state_walk *w, struct share_range *out);
