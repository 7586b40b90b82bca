/* Which batches of clients a mirrored, sealed or promoted leader takes, and which end it tells
 * them. The numbered rules are in partition_mirror.h. */
#include "proto/base/mutant.h"
#include "proto/records.h"
#include "replication/log/log_parts.h"
#include "replication/log/log_txn.h"
#include "replication/mirror/mirror_internal.h"

/* The other site takes over at the end that a sealed leader tells it. Records above that would be
 * set aside, though they are acknowledged with acks=1, or soon will be with acks=all. */
bool mirror_is_sealing(const struct partition *p)
{
    return p->state.mirror.writers == WRITERS_TRANSACTIONS &&
           p->high_watermark < log_end_offset(p->log);
}

enum error_code mirror_check_append(const struct partition *p, const struct batch_header *h)
{
    enum partition_writers writers = p->state.mirror.writers;
    if (writers == WRITERS_SOURCE)
        return ERR_POLICY_VIOLATION;
    bool soon = writers == WRITERS_SOURCE_LAST ||
                (writers == WRITERS_TRANSACTIONS && !batch_is_transactional(h));
    return soon ? ERR_NOT_ENOUGH_REPLICAS : ERR_NONE; /* clients try again after this one */
}

/* The producers' state has the newest time of a batch, also if only the store has that batch. After
 * a compaction, that may be the time of any of its records. With LogAppendTime, a batch's times
 * reach from its making until now. Both still tell it from one that was made later. */
static bool has_its_time(const struct partition *p, const struct batch_header *h, int64_t offset)
{
    const struct producer *of = map_find(&log_producers(p->log)->by_id, MAP_KEY(h->producer_id));
    bool exact = !p->config.log.compact_enabled && !batch_is_log_append_time(h);
    FOR_EACH (known, of->batches, of->batches_count)
        if (known->base_offset == offset)
            return known->timestamp >= (exact ? h->max_timestamp : h->base_timestamp) &&
                   known->timestamp <= h->max_timestamp;
    return false;
}

/* Whether `h` repeats the batch at `offset`. Its header tells best, while the log has that. */
static bool repeats(const struct partition *p, const struct batch_header *h, int64_t offset)
{
    struct batch_header found;
    if (offset < log_first_base_offset(p->log) || log_find_header(p->log, offset, &found) <= 0 ||
        found.base_offset != offset)
        return has_its_time(p, h, offset);
    /* A delete horizon stands in place of the base timestamp, and tells nothing of the batch. */
    bool begins_alike =
        !batch_has_delete_horizon(&found) && found.base_timestamp == h->base_timestamp;
    if (batch_is_log_append_time(h))
        return begins_alike;
    if (found.records_count <= found.last_offset_delta || batch_has_delete_horizon(&found))
        return begins_alike || has_its_time(p, h, offset);
    return begins_alike && found.max_timestamp == h->max_timestamp;
}

/* Rule 5. A producer's first batch for a partition has sequence number 0. One that has moved here
 * from the source goes on with its numbers, or repeats a batch that is in the log. */
bool mirror_is_other_producer(struct partition *p, const struct batch_header *h,
                              enum log_producer_check check, int64_t duplicate_offset)
{
    int64_t own = p->state.mirror.own_epoch > 0 ? p->mirror->own_offset : -1;
    if (own <= 0 || check == PRODUCER_OK || h->base_sequence != 0 ||
        MUTANT(MUTANT_MIRROR_TRUSTS_STATE))
        return false;
    if (check == PRODUCER_DUPLICATE)
        return duplicate_offset < own && !repeats(p, h, duplicate_offset);
    return log_producer_last_offset(p->log, h->producer_id) < own &&
           log_txn_marker(p->log, h->producer_id) < own;
}
