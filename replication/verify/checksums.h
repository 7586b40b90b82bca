/*
 * A broker's part in comparisons of replicas (proto/comparison.h): checksums over ranges of
 * offsets, from the bytes on disk.
 *
 * One thread uses a struct checksums. An answer takes about a second at most. All answers together
 * keep to the rate.
 *
 * For a compacted log, an answer needs everything up to the bound. So the work is kept between
 * questions, and the log is not compacted meanwhile. Both end with the release, or when the
 * questions stop. Errors are those of walk.h, and:
 *   ERR_OFFSET_NOT_AVAILABLE        the replica has not committed up to the bound
 *   ERR_FETCH_SESSION_ID_NOT_FOUND  the survey was forgotten, or the log was compacted since
 *   ERR_THROTTLING_QUOTA_EXCEEDED   other comparisons have the memory, or the log needs compaction
 */
#pragma once

#include "proto/messages.h"

constexpr int CHECKSUMS_JOBS_MAX = 3;         /* comparisons of compacted logs at a time */
constexpr int CHECKSUMS_JOB_BYTES = 32 << 20; /* memory for the keys of each */

struct checksums;
struct replicas;

/* bytes_per_second > 0. */
struct checksums *checksums_new(struct replicas *rs, int64_t bytes_per_second, size_t job_bytes);
void checksums_free(struct checksums *cs); /* `cs` may be NULL */

void checksums_answer(struct checksums *cs, const struct checksum_replica_request *in,
                      struct checksum_replica_response *out);
