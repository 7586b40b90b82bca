/*
 * Decides what a leader sends to one follower. This is the pure part of a stream; fetcher.h has the
 * other side.
 *
 *   log:   [ on the follower's disk | sent | not sent yet ]
 *                            durable_offset  offset
 *
 * The follower tells the first position, and only that one moves the high watermark. The leader
 * reads on from the second one, with the checks that a Fetch from there would get. So it does not
 * wait for a round trip or a sync before it sends more.
 *
 * A window limits the bytes of all partitions that are sent and not durable. When it is full, only
 * partitions that have nothing on its way get records. So a flooded partition, or one on a disk
 * that hangs, does not hold up the others.
 */
#pragma once

#include "replication/partition/fetcher.h"
#include "replication/partition/partition.h"

/* Both begin zeroed. */
struct sender {
    int64_t window_bytes;
    int64_t bytes; /* of all its partitions */
};

struct sender_part {
    int64_t offset; /* where the next read begins */
    int32_t epoch;  /* of the record before it; -1: not known */
    bool streams;
    int64_t durable_offset;
    int64_t bytes; /* between the two offsets; an estimate, but 0 only if they are equal */
};

/* The follower has named the partition. */
void sender_told(struct sender *s, struct sender_part *p, enum stream_wish wish,
                 int64_t fetch_offset, int32_t last_fetched_epoch);
/* False: the partition gets no records before the follower has named it again. */
bool sender_may_send(const struct sender *s, const struct sender_part *p);
/* An answer has `bytes` of records, which end at `end`. */
void sender_sent(struct sender *s, struct sender_part *p, int64_t bytes, struct read_end end);
void sender_forget(struct sender *s, struct sender_part *p);
