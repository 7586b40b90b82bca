/*
 * Reads for Fetch that do not wait for a disk. A read is cold if the page cache lacks an index
 * entry, a batch's header or the records. It then returns offsets but no records, and notes what is
 * missing. Another thread loads that without the replica's lock, and the caller reads again.
 *
 * If loading does not help, because the disk fails or memory is short, the replica's reads wait for
 * the disk for a while. So they always get their records or their error.
 */
#pragma once

#include "replication/replicas/reads/reads.h"

/* What some reads have found missing. */
struct cold_reads;

struct cold_terms {
    bool is_new; /* the records were written a moment ago, so they are not looked for */
    bool polls;  /* the caller asks again before the load has ended; one load at a time is enough */
};

/* Works like replica_read(). If it sets *is_cold, the aborted transactions that it has named do not
 * count. *cold is NULL at first, and is created when there is something to load. */
enum error_code cold_reads_try(struct cold_reads **cold, struct replica *r,
                               const struct replica_read *in, struct cold_terms terms,
                               struct partition_read *out, int32_t *better, bool *is_cold);
/* Returns the size of the records that are to be loaded. NULL is allowed. */
int64_t cold_reads_bytes(const struct cold_reads *cold);
/* Waits for the disk, and frees `cold`. NULL is allowed. Any thread. */
void cold_reads_load(struct cold_reads *cold);
/* The log folder of all its reads; -1: there are several. `cold` is not NULL. */
int cold_reads_dir(const struct cold_reads *cold);
