/* Compaction: the cleaner of a replica's own log, and what any copy of the log may lack. */
#include "replication/log/log_purges.h"
#include "replication/partition/partition_holds.h"
#include "replication/partition/partition_purges.h"
#include "tests/sim/partition/world.h"

void compaction_plan(struct world *w)
{
    struct log_config *c = &w->plan.config.log;
    w->plan.heeds_isr = draw(w, 2) == 0;
    w->plan.wait_ms = 2000 * draw(w, 3);
    w->plan.map_bytes = 500 << draw(w, 4);
    c->compact_enabled = true;
    c->delete_enabled = false;
    c->delete_retention_ms = (w->plan.mirrors ? 400 : 200) << draw(w, 4);
    c->min_compaction_lag_ms = draw(w, 3) == 0 ? 1500 : 0;
    c->min_cleanable_dirty_ratio = draw(w, 2) * draw(w, 3) * 0.25;
    c->max_compaction_lag_ms = c->min_cleanable_dirty_ratio > 0 ? 4000 : INT64_MAX;
}

/* --- The cleaner --- */

void compaction_stop(struct node *node)
{
    if (node->compaction != nullptr)
        compaction_end(node->compaction, node->p->log, &(struct compact_stats){0});
    node->compaction = nullptr;
}

static void round_begin(struct node *node, bool may_purge)
{
    struct world *w = node->w;
    struct log *log = node->p->log;
    struct compact_options options = {.map_bytes_max = 4096, .map_load_max = 0.9};
    int64_t end = partition_compactable_end(node->p);
    options.keeps_tombstones = !may_purge && (w->plan.heeds_isr || w->healing);
    /* The history learns late what a replaced leader commits. A round waits for that, because even
     * with a lower end it would use the markers up to the high watermark. */
    if (node->p->high_watermark > history_end(node->c) || log_dirty_ratio(log, w->now_ms, end) < 0)
        return;
    node->compaction = compaction_begin(log, &options, w->now_ms, end);
    COUNT(w, held, node->compaction != nullptr && options.keeps_tombstones);
    if (node->compaction != nullptr && compaction_map(node->compaction) != 0)
        compaction_stop(node);
}

/* One step of a round, so that fetches and faults come between its swaps. */
void compaction_step(struct node *node)
{
    struct log *log = node->p->log;
    bool may_purge = partition_may_purge(node->p, node->w->now_ms, node->w->plan.wait_ms);
    int32_t purges = log_purges(log).count;
    if (draw(node->w, node->compaction == nullptr ? node->cleaner_pace : 2) > 0)
        return;
    if (node->compaction == nullptr)
        round_begin(node, may_purge);
    else if (compaction_clean(node->compaction) <= 0 || compaction_swap(node->compaction, log) != 0)
        compaction_stop(node);
    if (log_purges(log).count != purges) {
        trace(node->w, "%s has purged below %lld", node->name,
              (long long)log_purges(log).end_offset);
        COUNT(node->w, purges, 1);
    }
}

/* --- What may be missing --- */

/* The next record with the same key that is committed, or has the other fate; NULL: none. */
static const struct entry *next_of_key(const struct cluster *c, int64_t offset, int64_t end,
                                       enum fate other)
{
    for (int64_t at = offset + 1; at < end; at++) {
        const struct entry *e = &c->history.items[at];
        if (e->kind == UNKNOWN ? other == EITHER
                               : e->kind == RECORD && e->key == c->history.items[offset].key &&
                                     (fate_of(c, at) == COMMITTED || fate_of(c, at) == other))
            return e;
    }
    return nullptr;
}

/* The same, once min.compaction.lag.ms has passed. */
static const struct entry *successor(const struct cluster *c, int64_t offset, int64_t end,
                                     enum fate other)
{
    const struct entry *e = next_of_key(c, offset, end, other);
    int64_t lag_ms = c->w->plan.config.log.min_compaction_lag_ms;
    return e != nullptr && e->timestamp <= c->w->now_ms - lag_ms ? e : nullptr;
}

/* A replica goes on compacting by the lost records until it hears of their loss. */
void compaction_note_loss(struct cluster *c, int64_t end)
{
    for (int64_t at = 0; at < history_end(c); at++) {
        const struct entry *e = &c->history.items[at];
        const struct entry *next =
            e->kind == RECORD ? next_of_key(c, at, history_end(c), EITHER) : nullptr;
        bool by_lost = (next != nullptr && next >= &c->history.items[end]) ||
                       (e->kind == RECORD && fate_of(c, at) >= ABORTED);
        struct lost_cause cause = {at, e->header.leader_epoch, e->replaced || by_lost};
        if (e->kind != UNKNOWN && (e->may_lack || by_lost))
            vec_push(&c->w->lost_causes, cause);
    }
}

void compaction_note_failover(struct cluster *c)
{
    for (int64_t at = 0; at < history_end(c); at++) {
        const struct entry *e = &c->history.items[at];
        struct lost_cause cause = {at, e->header.leader_epoch, e->replaced};
        if (e->kind != UNKNOWN && e->never_copied)
            vec_push(&c->w->lost_causes, cause);
    }
}

static bool has_lost_cause(const struct cluster *c, int64_t offset, bool replaced)
{
    int32_t epoch = c->history.items[offset].header.leader_epoch;
    FOR_EACH (lost, c->w->lost_causes.items, c->w->lost_causes.count)
        if (lost->offset == offset && lost->epoch == epoch && (lost->replaced || !replaced))
            return true;
    return false;
}

bool compaction_may_replace(const struct cluster *c, int64_t offset)
{
    struct entry *e = &c->history.items[offset];
    e->replaced = e->replaced ||
                  (e->kind == RECORD && (successor(c, offset, history_end(c), EITHER) != nullptr ||
                                         has_lost_cause(c, offset, true)));
    return e->replaced;
}

bool compaction_may_remove(struct cluster *c, int64_t offset)
{
    struct entry *e = &c->history.items[offset];
    if (e->may_lack || !c->w->plan.compacts)
        return e->may_lack;
    bool ripe = c->w->now_ms >= e->timestamp + c->w->plan.config.log.delete_retention_ms;
    e->may_lack = entry_is_marker(e) ? ripe
                                     : compaction_may_replace(c, offset) ||
                                           (e->value < 0 && ripe) || fate_of(c, offset) >= ABORTED;
    e->may_lack = e->may_lack || has_lost_cause(c, offset, false);
    /* Replicas of a mirror may have copied it before and after the source compacted it. */
    if (!e->may_lack && c == c->w->passive && offset < history_end(c->w->active) &&
        topic_is_mirrored(topic_of(c)) && compaction_may_remove(c->w->active, offset)) {
        e->may_lack = true;
        e->replaced = c->w->active->history.items[offset].replaced;
    }
    return e->may_lack;
}

static bool has_its_marker(const struct cluster *c, const bool *present, int64_t at, int64_t end)
{
    int64_t id = c->history.items[at].header.producer_id;
    for (; at < end && c->history.items[at].kind != UNKNOWN; at++)
        if (c->history.items[at].header.producer_id == id && entry_is_marker(&c->history.items[at]))
            return present[at];
    return true;
}

/* A tombstone or a marker may be missing only if all that it covers is. With what
 * compaction_may_remove() allows, a consumer of the copy then ends with the right value of each
 * key. */
int64_t compaction_check(struct cluster *c, const char *who, const bool *present, int64_t from,
                         int64_t end, enum copy copy)
{
    const struct plan *plan = &c->w->plan;
    /* A copy of two logs may have an old value from one, and lack its replaced tombstone. */
    bool of_one_log = copy != COPY_REPLICA && !plan->mirrors && !plan->switches && !plan->late_ms;
    int64_t tombstones[KEYS] = {0}; /* missing ones, above `at` */
    int64_t purged_end = 0;
    for (int64_t at = end - 1; at >= from; at--) {
        struct entry *e = &c->history.items[at];
        enum fate fate = e->kind == RECORD ? fate_of(c, at) : EITHER;
        bool purged =
            !present[at] && e->value < 0 && fate == COMMITTED && !compaction_may_replace(c, at);
        if (present[at] && fate != EITHER && batch_is_transactional(&e->header) &&
            !has_its_marker(c, present, at, end))
            fail(c->w, "%s has offset %lld without its marker", who, (long long)at);
        if (present[at] && fate == COMMITTED && tombstones[e->key] > 0)
            fail(c->w, "%s has offset %lld without the tombstone at %lld", who, (long long)at,
                 (long long)tombstones[e->key]);
        purged_end = MAX(purged_end, purged ? at + 1 : 0);
        if (purged || (of_one_log && !present[at] && e->value < 0 && fate == COMMITTED))
            tombstones[e->key] = at;
        const struct entry *next = copy == COPY_FINAL_STORE && present[at] && e->kind == RECORD
                                       ? successor(c, at, end, COMMITTED)
                                       : nullptr;
        if ((copy == COPY_FINAL_STORE && present[at] && fate == ABORTED) ||
            (next != nullptr && (of_one_log || present[next - c->history.items])))
            fail(c->w, "compaction has left offset %lld", (long long)at);
        if (copy == COPY_REPLICA || present[at] || e->was_missed)
            continue;
        e->was_missed = true;
        COUNT(c->w, compacted, 1);
        COUNT(c->w, tombstones_gone, purged);
        COUNT(c->w, markers_gone, entry_is_marker(e));
    }
    return purged_end;
}
