/* Checks records that are served for the first time. */
#include "replication/replicas/reads/first_read.h"

#include <errno.h>

#include "replication/log/log_parts.h"
#include "replication/replicas/mending.h"
#include "replication/replicas/replicas_internal.h"

/* Remembers one range of checked bytes. That is enough, because consumers continue where they
 * stopped. */
static void note_read(struct segment *seg, int64_t from, int64_t to)
{
    if (from <= seg->read_to && to >= seg->read_from) {
        from = MIN(from, seg->read_from);
        to = MAX(to, seg->read_to);
    }
    seg->read_from = from;
    seg->read_to = to;
}

/* Whether the log was truncated since it was read. The bytes may then be gone, or others. */
static bool was_cut(struct replica *r, const struct log_read *read) HOLDS(r->lock)
{
    const struct log *log = replica_log(r);
    return log != NULL ? log_truncations(log) != read->truncations : loan_hides(ENTRY(r));
}

/* Later reads of the damaged batch are checked as well, also if it was whole before. */
static void note_bad(struct segment *seg, int64_t position)
{
    seg->unread_size = MAX(seg->unread_size, position + 1);
    seg->read_from = seg->read_to = 0;
}

enum error_code first_read_check(struct replica *r, struct log_read *read)
{
    struct segment *seg = read->range.owner;
    struct scrub_reading reading = {.position = read->range.position,
                                    .expected_offset = read->first_offset};
    int64_t end = read->range.position + read->range.size;
    int rc;
    mutex_lock(&r->lock);
    scrub_begin(&reading, replica_log(r), seg);
    mutex_unlock(&r->lock);
    do
        rc = scrub_step(seg, &reading, end);
    while (rc > 0);

    mutex_lock(&r->lock);
    bool cut = was_cut(r, read);
    if (rc == 0 && !cut)
        note_read(seg, read->range.position, end);
    else if (!cut)
        note_bad(seg, reading.position);
    mutex_unlock(&r->lock);
    if (rc != 0 && !cut && !fs_is_short(rc))
        replica_found_damage(r, seg, &reading, rc);
    scrub_reading_deinit(&reading);
    if (rc == 0)
        return ERR_NONE;
    read->range.size = (int32_t)(reading.position - read->range.position);
    if (read->range.size > 0)
        return ERR_NONE;
    read->range.release(read->range.owner);
    read->range = (struct file_range){.fd = -1};
    return cut ? ERR_NONE : ERR_KAFKA_STORAGE_ERROR;
}
