/* See read_check.h. */
#include "replication/replicas/read_check.h"

#include "replication/log/log_parts.h"
#include "replication/replicas/mending.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/tier/chunk.h"

/* Whether the log was truncated since it was read. The bytes may then be gone, or others. */
static bool was_cut(struct replica *r, const struct log_read *read)
{
    mutex_lock(&r->lock);
    const struct log *log = replica_log(r);
    bool cut = log != nullptr ? log_truncations(log) != read->truncations : loan_hides(ENTRY(r));
    mutex_unlock(&r->lock);
    return cut;
}

/* Returns whether anything is left. */
static bool shorten(struct log_read *read, int64_t size)
{
    read->unchecked_size = 0;
    read->range.size = (int32_t)size;
    if (size > 0)
        return true;
    read->range.release(read->range.owner);
    read->range = (struct file_range){.fd = -1};
    return false;
}

static enum error_code check_segment(struct replica *r, struct log_read *read, int64_t bytes)
{
    struct segment *seg = read->range.owner;
    int64_t end = read->range.position + read->range.size, from = end - read->unchecked_size;
    struct scrub_reading reading = {.position = from, .expected_offset = read->unchecked_offset};
    int rc;
    mutex_lock(&r->lock);
    scrub_begin(&reading, replica_log(r), seg);
    mutex_unlock(&r->lock);
    do
        rc = scrub_step(seg, &reading, end);
    while (rc > 0 && reading.position - from < bytes);
    read->unchecked_size = (int32_t)(end - reading.position);
    read->unchecked_offset = reading.expected_offset;

    bool cut = rc < 0 && was_cut(r, read);
    if (rc < 0 && !cut && !fs_is_short(rc))
        replica_found_damage(r, seg, &reading, rc);
    scrub_reading_deinit(&reading);
    bool serves = rc >= 0 || shorten(read, reading.position - read->range.position);
    return serves || cut ? ERR_NONE : ERR_KAFKA_STORAGE_ERROR;
}

enum error_code read_check_part(struct replica *r, struct log_read *read, int64_t bytes)
{
    if (read->unchecked_size == 0)
        return ERR_NONE;
    if (read->tiered_end == 0)
        return check_segment(r, read, bytes);
    bool serves = shorten(read, chunk_check(&read->range) == 0 ? read->range.size : 0);
    return serves ? ERR_NONE : ERR_KAFKA_STORAGE_ERROR;
}

enum error_code read_check(struct replica *r, struct log_read *read)
{
    return read_check_part(r, read, INT64_MAX);
}
