/*
 * Makes a restored log fit the restored metadata.
 *
 * A backup stops no writes, so it has no single moment: it takes the metadata first, and the logs
 * afterwards. That order keeps every committed offset within its log, and gives each transaction
 * that the metadata has decided all of its records. The other order would need records that nobody
 * has copied. The price is that logs have transactions which the metadata does not know (cut.h).
 *
 * A restore could abort those with markers. But one of them may have its commit marker in this log
 * already, and nothing in another log that was copied earlier. And replicas that are restored one
 * by one would differ within a leader epoch, which no follower notices. So the log is cut. A cut
 * leaves a log that the partition once had.
 *
 * The log may end at any offset where all its open transactions are open in the metadata, too. That
 * was true when the metadata was taken, so the last such offset is never before that moment.
 * cut_see() walks the batches and remembers that offset, until it meets a transaction that is later
 * than the metadata. What goes was written after the backup began, also the plain records behind
 * the cut.
 *
 * What can go wrong:
 *
 * - It is not clear whether a batch is later. Producer ids, epochs and the number in a marker
 *   decide where they can. Clocks are asked only about the markers of older software, and in doubt
 *   the marker stays, because a wrong cut loses all later records.
 * - Compaction has removed older values in favor of records that are cut. Those keys would have no
 *   value left. So a backup pauses compaction on all brokers before it takes the metadata. For
 *   logs that had no such pause, no later transaction ends the walk below the cleaned offset, and
 *   cut_loses_keys() tells the caller of what remains.
 * - The state of a queue says that a job is finished, and the job's result is in no log. So that
 *   state is cut the other way, to what is surely older than the metadata.
 */
#include "broker/features/backup/cut.h"

#include "coord/image/image_mirrors.h"
#include "coord/image/topic_name.h"

constexpr int CLOCKS_APART_MS = 60000; /* the metadata may be from another machine than the log */
constexpr int FILE_TIME_LAG_MS = 10;   /* the kernel takes the times of files from a coarse clock */

/*
 * A marker of older software does not name its transaction, so only times can tell. A wrong cut
 * loses all later records. So the marker counts as later only if every witness says so.
 */
static bool seems_later(const struct backup_cut *cut, const struct txn *t,
                        const struct batch_header *h, int64_t written_ms)
{
    int64_t taken_ms = cut->metadata->taken_ms;
    if (h->base_offset < cut->end_before)
        return false;
    if (written_ms + (cut->same_node ? FILE_TIME_LAG_MS : CLOCKS_APART_MS) < taken_ms)
        return false;
    if (h->max_timestamp > written_ms + CLOCKS_APART_MS)
        return false; /* the leader's clock was wrong */
    return h->max_timestamp >= taken_ms && (t == nullptr || h->max_timestamp > t->updated_ms);
}

/* Whether a batch of a transaction was written after the metadata was taken. */
static bool is_later(const struct backup_cut *cut, const struct txn *t,
                     const struct batch_header *h, int64_t written_ms)
{
    /* Its producer's epoch may be from a history that an earlier restore has abandoned. */
    if (h->leader_epoch < cut->next_leader_epoch && h->base_offset < cut->end_before)
        return false;
    /* Ids of other ranges came through a mirror. */
    int64_t next = cut->metadata->next_producer_id;
    bool is_new = h->producer_id >= next &&
                  h->producer_id >> PRODUCER_RANGE_BITS == next >> PRODUCER_RANGE_BITS;
    if (t != nullptr ? h->producer_epoch > t->epoch : is_new)
        return true;
    if (!batch_is_control(h) || (t != nullptr && h->producer_epoch < t->epoch))
        return false;
    /* Here start_ms is a number that grows with each transaction of an epoch. A producer that is
     * not in the metadata was forgotten before. */
    int64_t start_ms = batch_txn_start_ms(h);
    if (start_ms >= 0)
        return t != nullptr &&
               (start_ms > t->start_ms || (start_ms == t->start_ms && t->state == TXN_ONGOING));
    /* From version 2 on, each transaction has its own epoch. */
    return (t == nullptr || t->version < 2) && seems_later(cut, t, h, written_ms);
}

/* txn_has_partition() knows only transactions that are not decided yet. */
static bool will_be_ended(const struct txn *t, const struct backup_log *log)
{
    if (t == nullptr || (t->state != TXN_ONGOING && !txn_is_ending(t->state)))
        return false;
    FOR_EACH (p, t->partitions.items, t->partitions.count)
        if (p->partition == log->partition && uuid_equal(p->topic_id, log->topic_id))
            return true;
    return false;
}

int64_t cut_looks_back_to_ms(const struct txn *t, const struct backup_log *log)
{
    return txn_is_ending(t->state) && t->version < 2 && will_be_ended(t, log)
               ? t->updated_ms - CLOCKS_APART_MS
               : INT64_MAX;
}

void cut_see_earlier(struct backup_cut *cut, const struct batch_header *h)
{
    const struct txn *t =
        batch_is_control(h) ? map_find(&cut->metadata->txns, MAP_KEY(h->producer_id)) : nullptr;
    if (t == nullptr || !txn_is_ending(t->state) || h->producer_epoch != t->epoch)
        return;
    int64_t start_ms = batch_txn_start_ms(h);
    if (start_ms >= 0 ? start_ms == t->start_ms : h->max_timestamp >= t->updated_ms)
        map_put(&cut->ended, MAP_KEY(h->producer_id), cut);
}

static void see_transactional(struct backup_cut *cut, const struct batch_header *h,
                              int64_t written_ms)
{
    const struct txn *t = map_find(&cut->metadata->txns, MAP_KEY(h->producer_id));
    /* Compacted records stay, because the older values of their keys are gone. */
    bool later = is_later(cut, t, h, written_ms);
    bool stays = cut->end_offset < cut->log->cleaned_offset;
    cut->keeps_later |= later && stays && !cut->was_paused && h->base_offset >= cut->end_before;
    if (later && !stays) {
        cut->decided = true;
    } else if (batch_is_control(h)) {
        map_remove(&cut->unknown, MAP_KEY(h->producer_id));
        cut_see_earlier(cut, h);
    } else if (h->records_count > 0) {
        /* A transaction of version 2 that is ending has raised the epoch already. Records with that
         * epoch belong to the next one. In version 1, those after its marker do. */
        bool is_next =
            t != nullptr && txn_is_ending(t->state) &&
            (t->version >= 2 ? h->producer_epoch == t->epoch
                             : map_find(&cut->ended, MAP_KEY(h->producer_id)) != nullptr);
        if (is_next || !will_be_ended(t, cut->log))
            map_put(&cut->unknown, MAP_KEY(h->producer_id), cut);
    }
}

/* The producers of a mirror's source are not those of the metadata, even with the same id. A
 * failover ends their open transactions in its own epoch, before anything else is written. Their
 * records may be before the log's first batch. Returns false for any other batch. */
static bool see_mirrored(struct backup_cut *cut, const struct batch_header *h)
{
    void *of_source = &cut->unknown;
    bool ends =
        batch_is_control(h) && (map_find(&cut->unknown, MAP_KEY(h->producer_id)) == of_source ||
                                (!cut->has_own && batch_txn_start_ms(h) < 0));
    if (cut->log->own_epoch == 0 || (h->leader_epoch >= cut->log->own_epoch && !ends))
        return false;
    if (batch_is_control(h))
        map_remove(&cut->unknown, MAP_KEY(h->producer_id));
    else if (h->records_count > 0)
        map_put(&cut->unknown, MAP_KEY(h->producer_id), of_source);
    return true;
}

struct backup_cut cut_of(const struct backup_file *first, const struct backup_file *own,
                         const struct backup_log *log)
{
    const struct backup_log *same = backup_file_find(first, log->topic, log->partition);
    bool known = same != nullptr && uuid_equal(same->topic_id, log->topic_id);
    int64_t pause = backup_file_pause(own, own->node_id);
    return (struct backup_cut){.metadata = first,
                               .log = log,
                               .end_before = known ? same->end_before : 0,
                               .same_node = own->node_id == first->node_id,
                               .was_paused =
                                   pause != 0 && pause == backup_file_pause(first, own->node_id)};
}

bool cut_is_of_queues(const struct backup_log *log)
{
    return slice_equal(slice_from_text(log->topic), QUEUES_TOPIC);
}

/* end_before is exact if the metadata's node has this log, except in backups of older versions. */
static bool is_surely_older(const struct backup_cut *cut, const struct batch_header *h,
                            int64_t written_ms)
{
    int64_t taken_ms = cut->metadata->taken_ms;
    if (batch_next_offset(h) <= cut->end_before)
        return true;
    if (cut->same_node && written_ms + FILE_TIME_LAG_MS < taken_ms && h->max_timestamp < taken_ms)
        return true;
    return cut->end_before == 0 && h->max_timestamp < taken_ms - CLOCKS_APART_MS;
}

void cut_see(struct backup_cut *cut, const struct batch_header *h, int64_t written_ms)
{
    if (cut->seen_bytes == 0)
        cut->end_offset = h->base_offset;
    cut->seen_bytes += batch_size(h);
    cut->has_own = cut->has_own || (h->leader_epoch >= cut->log->own_epoch && !batch_is_control(h));
    if (!cut->decided && batch_is_transactional(h) && !see_mirrored(cut, h))
        see_transactional(cut, h, written_ms);
    if (cut_is_of_queues(cut->log) && !is_surely_older(cut, h, written_ms))
        cut->decided = true;
    if (!cut->decided && cut->unknown.count == 0) {
        cut->bytes = cut->seen_bytes;
        cut->end_offset = batch_next_offset(h);
    }
}

bool cut_loses_keys(const struct backup_cut *cut, const struct log_copied *copied)
{
    /* The checkpoint shows a round of compaction only after the round has ended. A round may use
     * all closed segments. */
    bool ran_meanwhile = !cut->was_paused && copied->compacted_ms > 0 &&
                         copied->compacted_ms + CLOCKS_APART_MS >= cut->metadata->taken_ms;
    int64_t used_end = MAX(cut->log->cleaned_offset, ran_meanwhile ? copied->closed_end : 0);
    return cut->bytes < cut->seen_bytes && cut->end_offset < used_end;
}

void cut_deinit(struct backup_cut *cut)
{
    map_deinit(&cut->unknown);
    map_deinit(&cut->ended);
}
