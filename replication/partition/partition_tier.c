/* Keeps a replica's log in step with the head of its records in the store. */
#include "replication/partition/partition_tier.h"

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/log/log_doubt.h"
#include "replication/log/log_parts.h"
#include "replication/log/log_purges.h"
#include "replication/log/log_tail.h"
#include "replication/partition/partition_internal.h"

bool partition_tier_has_records(const struct partition *p)
{
    return p->tier.start_offset < p->tier.end_offset;
}

bool partition_is_tiered(const struct partition *p)
{
    return p->config.log.tier.enabled || partition_tier_has_records(p);
}

bool partition_tier_is_leaving(const struct partition *p)
{
    return !p->config.log.tier.enabled && partition_tier_has_records(p);
}

struct tier_compaction partition_tier_compaction(const struct partition *p)
{
    struct slice index = p->tier.index;
    return tier_compaction_decode(&index);
}

int64_t partition_tier_newest_ms(const struct partition *p)
{
    struct slice entries = tier_index_decode(p->tier.index, 0).entries;
    int count = tier_entries_count(entries);
    return count > 0 ? tier_entry_at(entries, count - 1).newest_ms : 0;
}

int32_t partition_tier_epoch_at(const struct partition *p, int64_t offset)
{
    struct tier_index index = tier_index_decode(p->tier.index, 0);
    return tier_epoch_at(&index, offset);
}

void partition_tier_epoch_end(const struct partition *p, int32_t asked, int32_t *epoch,
                              int64_t *end_offset)
{
    struct tier_index index = tier_index_decode(p->tier.index, 0);
    int64_t begin = log_first_epoch_start(p->log);
    *end_offset = begin >= 0 ? begin : log_start_offset(p->log);
    tier_epoch_end(&index, asked, epoch, end_offset);
}

bool partition_tier_diverges(const struct partition *p, int32_t asked, int64_t offset,
                             int32_t *epoch, int64_t *end_offset)
{
    if (!partition_tier_has_records(p) || offset <= p->tier.start_offset || p->tier.index.size == 0)
        return false;
    partition_tier_epoch_end(p, asked, epoch, end_offset);
    *end_offset = MAX(*end_offset, p->tier.start_offset);
    /* A restored head may lack the epochs after its end. */
    return *end_offset < offset || (*epoch < asked && offset <= p->tier.end_offset);
}

bool partition_tier_is_first_copy(const struct partition *p)
{
    return p->tier.end_offset < partition_tier_compaction(p).first_end_offset;
}

bool partition_tier_is_unchecked(const struct partition *p)
{
    if (p->tier.generation == 0 || !partition_is_tiered(p) || !partition_tier_has_records(p))
        return false;
    struct tier_compaction c = partition_tier_compaction(p);
    return c.generation < p->tier.generation &&
           (p->config.log.compact_enabled || c.replaced_version > 0);
}

void partition_tier_raise_start(struct partition *p)
{
    int64_t start = MAX(p->tier.start_offset, partition_tier_compaction(p).cleaned_offset);
    /* The start counts without the log's help. So a full disk must not keep the role from it. */
    (void)!log_raise_start(p->log, MIN(start, p->high_watermark));
}

/* Before the tier began, this log may have purged a tombstone or a marker, while the replica that
 * uploaded had not. A consumer that got the older record from the store has to get those there. */
int64_t partition_tier_served_start(const struct partition *p)
{
    int64_t start = log_start_offset(p->log);
    if (start > p->tier.start_offset)
        start = MAX(start, MIN(log_purges(p->log).end_offset, p->tier.end_offset));
    return MAX(start, partition_tier_compaction(p).cleaned_offset);
}

/* Restored metadata may be from before the first upload. Until the leader has looked in the store,
 * the records below the local start do not count as deleted. */
static int64_t start_with(const struct partition *p, int64_t local_start)
{
    bool in_store = partition_tier_has_records(p) || (p->tier.restored && partition_is_tiered(p));
    return in_store ? p->tier.start_offset : MAX(p->tier.start_offset, local_start);
}

int64_t partition_start_offset(const struct partition *p)
{
    return start_with(p, log_start_offset(p->log));
}

int64_t partition_stored_start_offset(const struct partition *p)
{
    if (partition_tier_is_leaving(p) && p->role == PARTITION_FOLLOWER)
        return MAX(p->tier.start_offset, log_start_offset(p->log));
    return start_with(p, log_stored_start_offset(p->log));
}

/* Whether the log has noted another epoch than the store where that ends, for no known reason. */
static bool epochs_differ(const struct partition *p, const struct partition_tier *head)
{
    int64_t end = head->end_offset;
    if (p->fits.version == head->version && p->fits.truncations == log_truncations(p->log))
        return false;
    if (head->last_epoch < 0 || log_sure_epochs(p->log) == nullptr ||
        end <= log_start_offset(p->log) || end > log_end_offset(p->log))
        return false;
    int32_t own = log_epoch_at(p->log, end - 1);
    return own >= 0 && own != head->last_epoch;
}

static const struct partition_tier *newest_head(const struct partition *p,
                                                const struct partition_state *state)
{
    return state->tier.version > p->tier.version ? &state->tier : &p->tier;
}

bool partition_tier_may_start_over(const struct partition *p, const struct partition_state *state)
{
    const struct partition_tier *head = newest_head(p, state);
    bool leads = state->leader == p->node_id;
    return epochs_differ(p, head) || (leads && log_end_offset(p->log) < head->end_offset);
}

/* A log that has copied a gap of compaction notes the epoch of the next batch for all of the gap.
 * So a later epoch than the store's shows another history only if it has a batch below the store's
 * end. Returns 1, 0 or -errno. */
static int must_start_over(struct partition *p, const struct partition_state *state)
{
    const struct partition_tier *head = newest_head(p, state);
    if (!epochs_differ(p, head) || log_epoch_at(p->log, head->end_offset - 1) < head->last_epoch)
        return partition_tier_may_start_over(p, state);
    int64_t later_from;
    struct batch_header later;
    log_epoch_end(p->log, head->last_epoch, &(int32_t){0}, &later_from);
    later_from = MAX(later_from, log_first_epoch_start(p->log));
    int found = log_find_header(p->log, later_from, &later);
    if (found < 0 || (found > 0 && later.base_offset < head->end_offset))
        return found < 0 ? found : 1;
    p->fits.version = head->version;
    p->fits.truncations = log_truncations(p->log);
    return 0;
}

enum error_code tier_apply(struct partition *p, const struct partition_state *state,
                           struct partition_effects *fx)
{
    const struct partition_tier *head = &state->tier;
    int starts_over = must_start_over(p, state);
    if (starts_over < 0) /* it must not go on in its former role */
        return log_half_done(p->log, "compare with the store", starts_over);
    if (head->version > p->tier.version) {
        if (head->life != p->tier.life)
            p->proof = (struct tier_proof){0};
        free((void *)p->tier.index.data);
        p->tier = *head;
        struct buffer index = {0};
        buffer_append_slice(&index, head->index);
        p->tier.index = slice_of(index.data, index.size);
    }
    p->tier.restored = head->restored;
    p->tier.generation = head->generation;
    if (p->tier.version == 0)
        return ERR_NONE;
    /* What the store has was committed. After an unclean election, the leader goes on there. */
    bool leads = state->leader == p->node_id;
    int64_t end = p->tier.end_offset;
    enum error_code err = ERR_NONE;
    if (starts_over > 0 && !MUTANT(MUTANT_TIER_HISTORY_IGNORED)) {
        struct cut cut = {CUT_STORE_HAS_MORE, end, .empties = true, .start_offset = end};
        cut = leads ? cut : cut_to_start_over(p, CUT_STORE_DIFFERS, end);
        err = partition_cut(p, &cut, fx);
    }
    if (err != ERR_NONE)
        return err;
    if (leads)
        partition_raise_watermark(p, MIN(end, log_end_offset(p->log)), fx);
    partition_tier_raise_start(p);
    return log_is_failed(p->log) ? ERR_KAFKA_STORAGE_ERROR : ERR_NONE;
}

/* --- A replica that copies only the tail --- */

/* It leaves out what the leader has seen in the store, and what the leader lacks itself. */
static int64_t tail_offset(const struct partition *p)
{
    int64_t seen_end = partition_tier_is_leaving(p) ? 0 : p->proof.seen_end;
    return MIN(p->tier.end_offset, MAX(seen_end, log_start_offset(p->log)));
}

/* No replica may rely on a first copy, so followers copy the whole log then. If this leader lacks a
 * part of it, they wait until it has ended the first copy (../tier/first_copy.c). */
static bool serves_whole_log(const struct partition *p)
{
    return !partition_tier_has_records(p) ||
           (partition_tier_is_first_copy(p) && log_start_offset(p->log) <= p->tier.start_offset);
}

bool tier_sends_to_tail(const struct partition *p, const struct follower_fetch *fetch)
{
    int32_t epoch;
    int64_t end_offset;
    if (serves_whole_log(p) || fetch->fetch_offset >= tail_offset(p))
        return false;
    log_epoch_end(p->log, fetch->last_fetched_epoch, &epoch, &end_offset);
    return fetch->fetch_offset < log_start_offset(p->log) || epoch < 0; /* also an empty log */
}

int64_t partition_tail(const struct partition *p, struct buffer *producers)
{
    if (!partition_tier_has_records(p) || partition_tier_is_first_copy(p) || log_is_doubted(p->log))
        return -1;
    log_tail_producers(p->log, MUTANT(MUTANT_TIER_PRODUCERS_LOST) ? 0 : tail_offset(p), producers);
    return tail_offset(p);
}

enum error_code tier_follow_tail(struct partition *p, const struct fetched *answer, int64_t now_ms,
                                 struct partition_effects *fx)
{
    /* Until its own head has come that far, its consumers would miss the records below. */
    int64_t offset = answer->tail_offset;
    if (offset <= log_end_offset(p->log) || offset > p->tier.end_offset)
        return ERR_OFFSET_MOVED_TO_TIERED_STORAGE;
    LOG_INFO("copying only the tail, the store has the rest",
             "topic=%s partition=%d end=%lld at=%lld", p->topic, p->index,
             (long long)log_end_offset(p->log), (long long)offset);
    struct cut cut = {CUT_TIER_TAIL, .empties = true, .start_offset = offset,
                      .producers = answer->records, .wall_ms = now_ms};
    return partition_cut(p, &cut, fx);
}
