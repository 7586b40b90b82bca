/* What consumers read, and what replicas have, against the history. */
#include "replication/log/log_purges.h"
#include "tests/sim/partition/world.h"

bool is_asked(const struct node *node)
{
    return node->p != nullptr && !disk_stopped(node->disk) &&
           node->agreed_epoch >= node->c->cut_epoch && node->c->epoch >= node->c->cut_epoch;
}

/* --- Batches --- */

/* Goes through batches in their order, as a consumer does. */
struct reader {
    struct cluster *c;
    const char *who;
    int64_t offset, end;
    bool *present; /* by offset; may be NULL */
    /* It is told the aborted transactions among the batches from this offset on. */
    int64_t told_from;
    VEC(struct aborted_txn) aborts;
    int aborted_batches;
    int64_t purged_end; /* see compaction_check() */
};

static void note_aborted(void *arg, int64_t producer_id, int64_t first_offset)
{
    struct aborted_txn txn = {.producer_id = producer_id, .first_offset = first_offset};
    vec_push(&((struct reader *)arg)->aborts, txn);
}

static void check_isolation(struct reader *r, const struct batch_header *h)
{
    const struct entry *e = &r->c->history.items[h->base_offset];
    bool seems = false;
    for (size_t i = r->aborts.count; i-- > 0;) {
        const struct aborted_txn *txn = &r->aborts.items[i];
        if (txn->producer_id != h->producer_id || txn->first_offset > batch_last_offset(h))
            continue;
        seems = true;
        if (batch_is_control(h) && e->kind != COMMIT)
            vec_remove(&r->aborts, i);
    }
    if (!batch_is_transactional(h) || batch_is_control(h) || h->base_offset < r->told_from)
        return;
    enum fate fate = e->kind == RECORD ? fate_of(r->c, h->base_offset) : EITHER;
    if (fate == (seems ? COMMITTED : ABORTED))
        fail(r->c->w, "offset %lld is %s, but does not seem so at %s", (long long)h->base_offset,
             seems ? "committed" : "aborted", r->who);
    r->aborted_batches += seems;
}

static void skip_to(struct reader *r, int64_t offset)
{
    for (; r->offset < MIN(offset, r->end); r->offset++)
        if (!compaction_may_remove(r->c, r->offset))
            fail(r->c->w, "%s lacks offset %lld", r->who, (long long)r->offset);
}

static void read_batches(struct reader *r, struct slice rest)
{
    struct slice batch;
    struct batch_header h;
    struct record record;
    while (batch_next(&rest, &batch, &h) > 0 && batch_next_offset(&h) <= r->end) {
        if (batch_last_offset(&h) < r->offset || !history_has(r->c, batch, &h)) {
            fail(r->c->w, "%s has a wrong batch at %lld", r->who, (long long)h.base_offset);
            return;
        }
        for (struct record_iter it = records_of(batch); record_next(&it, &record) > 0;) {
            int64_t offset = h.base_offset + record.offset_delta;
            skip_to(r, offset);
            r->offset = MAX(r->offset, offset + 1);
            if (r->present != nullptr)
                r->present[offset] = true;
        }
        skip_to(r, batch_next_offset(&h));
        if (h.records_count > 0)
            check_isolation(r, &h);
    }
}

static void read_all(struct reader *r, struct slice batches, enum copy copy)
{
    int64_t from = r->offset;
    r->present = mem_zalloc((size_t)r->end * sizeof(bool) + 1);
    read_batches(r, batches);
    skip_to(r, r->end);
    if (r->c->w->plan.compacts)
        r->purged_end = compaction_check(r->c, r->who, r->present, from, r->end, copy);
    free(r->present);
    vec_deinit(&r->aborts);
}

void check_copy(struct cluster *c, const char *who, struct slice batches, int64_t from, int64_t end,
                enum copy copy)
{
    read_all(&(struct reader){c, who, from, end, .told_from = INT64_MAX}, batches, copy);
}

/* --- Replicas --- */

/* Also a replica that has copied only the tail knows the producers of the records before it. */
static void check_producers(struct node *node, int64_t end)
{
    const struct cluster *c = node->c;
    for (int64_t at = end - 1; at >= node->w->deleted_offset; at--) {
        const struct entry *e = &c->history.items[at];
        int64_t id = e->header.producer_id;
        /* The second producer of an id makes its leader forget the first one. */
        if (id >= c->old_id && id < c->old_id + PRODUCERS && c->w->is_reused[id - c->old_id])
            continue;
        if (e->kind == RECORD && !e->may_lack && !batch_is_transactional(&e->header) && id >= 0 &&
            c->cut_epoch < 0 && log_producer_last_offset(node->p->log, id) < at)
            fail(node->w, "%s is in the ISR, and would take offset %lld again", node->name,
                 (long long)at);
    }
}

void check_replica(struct node *node, struct cluster *c, int64_t from)
{
    struct partition *p = node->p;
    struct buffer bytes = {0};
    if (!is_asked(node) || p->tier.version != head_of(node->c).version)
        return; /* the objects of an older head may be gone */
    int64_t local = partition_tier_served_start(p);
    /* A consumer gets a batch that begins in the store from there, and whole. */
    if (local > from && local < MIN(p->tier.end_offset, history_end(c)))
        local = MAX(local, batch_next_offset(&c->history.items[local - 1].header));
    /* A DeleteRecords that only this replica has carried out may have come before the uploads. */
    int64_t disk_start = log_start_offset(p->log);
    if (disk_start > p->tier.end_offset && disk_start <= c->w->deleted_offset)
        from = MAX(from, disk_start);
    int64_t end = MIN(history_end(c), log_end_offset(p->log));
    struct reader r = {c, node->name, from, end, .told_from = MAX(local, from)};
    struct partition_read read;
    struct batch_header h;
    tier_walk(node->c, from, local, &bytes);
    for (int64_t at = r.told_from; at < end;) { /* a read ends with its segment */
        size_t before = bytes.size;
        struct tier_wish wish = {at, READ_TO_LOG_END, .bytes_max = INT32_MAX};
        node_expect(node, node_read(node, &wish, -1, &read, &bytes), "is read");
        struct slice batch, rest = slice_of(bytes.data + before, bytes.size - before);
        for (at = end; batch_next(&rest, &batch, &h) > 0;)
            at = batch_next_offset(&h);
    }
    if (r.told_from < end)
        log_each_aborted(p->log, r.told_from, end, note_aborted, &r);
    read_all(&r, buffer_slice(&bytes), COPY_REPLICA);
    buffer_deinit(&bytes);
    /* A store or a source does not tell what it has purged, and an unclean leader forgets it. */
    if (!c->w->plan.mirrors && !c->has_store && c->unclean_step == 0 &&
        r.purged_end > log_purges(p->log).end_offset)
        fail(c->w, "%s would not tell a follower that it lacks the tombstone at %lld", node->name,
             (long long)r.purged_end - 1);
    int64_t stable = log_last_stable_offset(p->log, p->high_watermark);
    if (stable < MIN(end, p->high_watermark) && stable > log_start_offset(p->log) &&
        c->history.items[stable].kind == RECORD && !partition_is_mirrored(p) &&
        fate_of(c, stable) != OPEN && fate_of(c, stable) != EITHER &&
        p->high_watermark >= history_end(c))
        fail(c->w, "%s has an open transaction that has ended", node->name);
    if (c == node->c)
        check_producers(node, end);
    COUNT(c->w, checks, 1);
}

/* --- Consumers --- */

static void check_read(struct node *node)
{
    struct world *w = node->w;
    struct partition *p = node->p;
    struct partition_read read;
    struct buffer bytes = {0};
    struct reader r = {node->c, node->name, node->reading, history_end(node->c), .told_from = 0};
    struct tier_wish wish = {r.offset, READ_TO_LAST_STABLE, draw(w, w->healing ? 4000 : 400),
                             true,     note_aborted,        &r};
    enum error_code err = node_read(node, &wish, -1, &read, &bytes);
    bool remote = read.log.tiered_end > 0;
    if (bytes.size > 0 && r.offset < p->tier.start_offset)
        fail(w, "%s serves the deleted offset %lld", node->name, (long long)r.offset);
    if (bytes.size > 0 && !remote && r.offset < partition_tier_compaction(p).cleaned_offset)
        fail(w, "%s serves its own copy of the compacted offset %lld", node->name,
             (long long)r.offset);
    if (bytes.size > 0 && !remote)
        log_each_aborted(p->log, r.offset, read.last_stable_offset, note_aborted, &r);
    read_batches(&r, buffer_slice(&bytes));
    if (err == ERR_OFFSET_OUT_OF_RANGE && r.offset >= w->deleted_offset &&
        r.offset <= log_end_offset(p->log))
        fail(w, "a consumer of %s would skip offset %lld", node->name, (long long)r.offset);
    node->reading = err == ERR_OFFSET_OUT_OF_RANGE ? MAX(r.offset, w->deleted_offset) : r.offset;
    COUNT(w, remote_reads, remote);
    COUNT(w, remote_aborts, remote ? r.aborted_batches : 0);
    COUNT(w, read_errors, err == ERR_KAFKA_STORAGE_ERROR);
    vec_deinit(&r.aborts);
    buffer_deinit(&bytes);
}

static void check_time(struct node *node)
{
    struct cluster *c = node->c;
    const struct entry *all = c->history.items;
    struct tier_offset found;
    int64_t wanted = partition_start_offset(node->p);
    int64_t end = MIN(history_end(c), node->p->high_watermark);
    int64_t timestamp = wanted < end ? all[MIN(node->reading + 5, end - 1)].timestamp : -1;
    if (timestamp < 0 ||
        tier_list_offset(&node->reader, node->p, timestamp, READ_TO_HIGH_WATERMARK, &found) != 0 ||
        found.pending)
        return;
    while (wanted != found.offset &&
           (all[wanted].timestamp < timestamp || compaction_may_remove(c, wanted)))
        if (++wanted == end)
            return;
    COUNT(c->w, remote_times, wanted < log_start_offset(node->p->log));
    if (found.offset != wanted ||
        (all[wanted].kind != UNKNOWN && (all[wanted].timestamp < timestamp ||
                                         found.leader_epoch != all[wanted].header.leader_epoch)))
        fail(c->w, "%s finds offset %lld by its time, not %lld", node->name,
             (long long)found.offset, (long long)wanted);
}

void check_step(struct node *node)
{
    struct world *w = node->w;
    int64_t end = history_end(node->c);
    if (!partition_invariant(node->p))
        fail(w, "%s breaks the invariant of a partition", node->name);
    if (w->now_ms == FAULTS_UNTIL_MS)
        node->reading = 0;
    if (!is_asked(node))
        return;
    /* So no cut takes a committed record from a replica that may lead next. A mirror's log may go
     * back for a moment among offsets that its source has deleted. */
    if (in_isr(node) && log_end_offset(node->p->log) < end &&
        (!w->plan.mirrors || end > w->deleted_offset))
        fail(w, "%s is in the ISR, and lacks the committed offset %lld", node->name,
             (long long)end - 1);
    if (in_isr(node) && !w->quiet && draw(w, w->plan.compacts ? 100 : 500) == 0)
        check_replica(node, node->c, partition_start_offset(node->p));
    if (!w->healing && (node->reading >= end || draw(w, 40) == 0))
        node->reading = draw(w, (int)end + 1);
    if (node->reading < end && (w->healing || draw(w, node->c->has_store ? 2 : 8) == 0))
        check_read(node);
    if (node->p->role == PARTITION_LEADER && draw(w, w->quiet ? 50 : 5) == 0)
        check_time(node);
}
