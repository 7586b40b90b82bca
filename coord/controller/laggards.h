/*
 * Finds partitions that are stuck. Pure.
 *
 * Balancing waits for a partition whose replicas are not all in sync, because a broker may come
 * back or a copy may end. But it must not wait for ever. Otherwise one replica that cannot catch
 * up, one dead log folder or one broker that never returns would stop all balancing.
 *
 * A partition is stuck when it stayed behind for a given time. A partition that moves must also
 * have made no progress in that time: its new replicas came no nearer to the leader, because
 * nothing was copied, or no more than was written meanwhile.
 */
#pragma once

#include "coord/controller/balance.h"
#include "coord/image/image.h"
#include "coord/metadata/partition_set.h"

struct laggard {
    struct uuid topic_id;
    int32_t partition;
    int32_t to;         /* its first new replica; -1: the partition does not move */
    int64_t copied;     /* while it moves: bytes on replicas that are behind */
    int64_t arrived_ms; /* when `copied` last changed, or all new replicas were in sync */
    int64_t missing;    /* fewest bytes that these replicas lacked so far; INT64_MAX: not known */
    int64_t since_ms;   /* since when it is behind without progress */
};

/* A zeroed struct is valid: no partition is behind. */
struct laggards {
    VEC(struct laggard) list;   /* all partitions that are behind, sorted by topic id and number */
    struct partition_set stuck; /* each with the epoch STUCK_COPIES or STUCK_DEAD (balance.h) */
};

/* Whether a replica is not in sync, other than a slow one that a move would let into the ISR. */
bool laggards_is_behind(const struct image *img, const struct image_topic *topic, int32_t index);
void laggards_deinit(struct laggards *l);
/* Call it whenever there are new sizes. A partition is stuck after patience_ms without progress. */
void laggards_look(struct laggards *l, const struct image *img, const struct balance_sizes *sizes,
                   int64_t patience_ms, int64_t now_ms);
/* Call it before `stuck` is used. A move that began after the last look is not stuck, even if its
 * partition was. */
void laggards_excuse_new_moves(struct laggards *l, const struct image *img);
/* This node was not the active controller for away_ms. Nothing is stuck until the next look. */
void laggards_postpone(struct laggards *l, int64_t away_ms);
