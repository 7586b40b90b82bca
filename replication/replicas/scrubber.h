/*
 * The scrubber thread reads the node's segments again and again, slowly, and compares the indexes
 * with them. A segment in which a reader has met something wrong is read at once. It rebuilds wrong
 * indexes, and has damaged batches repaired (scrub.h).
 *
 * It reads through the page cache, but does not leave the data there. Lock: it takes only a
 * partition's lock, and does not hold it while it reads.
 */
#pragma once

#include <stdint.h>

struct replica;
struct replicas;
struct scrubber;

struct scrubber_options {
    int64_t bytes_per_second; /* log.scrub.bytes.per.second, 0: only suspects are read */
    int64_t interval_ms;      /* log.scrub.interval.ms: time between two readings of a segment */
};

/* Starts the thread. The caller passes the result to scrubber_stop(). Returns NULL without an
 * interval. */
struct scrubber *scrubber_start(struct replicas *rs, const struct scrubber_options *options);
/* `s` may be NULL. */
void scrubber_stop(struct scrubber *s);

/* Writes the leader's records over a damaged batch, once they have arrived. The scrubber reads the
 * segment again soon, because it may have more damage. After an error the replica is still damaged,
 * and the leader is asked again. */
void replica_mend(struct replica *r);
