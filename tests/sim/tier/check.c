/* The records, and whether replicas and the store give them back. */
#include "replication/log/log_internal.h"
#include "replication/log/log_txn.h"
#include "tests/sim/tier/world.h"

/* --- Writing --- */

static void batch_make(struct world *w, const struct partition *p, struct buffer *out)
{
    struct batch_builder b;
    int producer = draw(w, PRODUCERS + 1) - 1;
    if (producer >= 0 && log_txn_is_open(p->log, producer, 0) && (w->healing || draw(w, 4) == 0)) {
        struct control_record marker = {.type = draw(w, 2) == 0 ? CONTROL_COMMIT : CONTROL_ABORT};
        batch_build_control(out, producer, 0, &marker, w->now_ms);
        return;
    }
    batch_builder_init(&b);
    if (w->healing)
        producer = -1;
    else if (producer >= 0)
        b.header.attributes |= BATCH_TRANSACTIONAL;
    else if (p->high_watermark == log_end_offset(p->log) && draw(w, 30) == 0)
        producer = RARE;
    b.header.producer_id = producer;
    b.header.producer_epoch = producer >= 0 ? 0 : -1;
    b.header.base_sequence = producer >= 0 ? w->sequence : -1;
    for (int i = draw(w, 3); i >= 0; i--, w->sequence++) {
        if (w->compacts)
            keys_append(w, &b, w->now_ms - i);
        else
            batch_builder_append(&b, w->now_ms - i, SLICE_NULL, MAP_KEY(w->sequence), SLICE(""), 0);
    }
    CHECK(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, out) == 0);
    batch_builder_deinit(&b);
}

void write_one(struct world *w, int n)
{
    struct partition *p = w->nodes[n].r.partition;
    struct partition_effects fx = {0};
    struct buffer batch = {0};
    int64_t offset;
    batch_make(w, p, &batch);
    if (log_append(p->log, batch.data, batch.size, p->state.leader_epoch, w->now_ms, &offset) ==
        ERR_NONE) {
        w->counters[WRITES]++;
        node_flush(w, n);
        partition_flushed(p, w->now_ms, &fx);
        leader_react(w, n, &fx);
    }
    buffer_deinit(&batch);
}

/* --- The truth --- */

static int64_t truth_end(const struct world *w)
{
    return (int64_t)w->truth.count;
}

static bool is_true(const struct world *w, struct slice batch, const struct batch_header *h)
{
    if (h->base_offset < 0 || h->base_offset >= truth_end(w))
        return false;
    const struct batch_header *t = &w->truth.items[h->base_offset].header;
    return t->base_offset == h->base_offset && t->leader_epoch == h->leader_epoch &&
           t->crc == h->crc && batch_crc_matches(batch);
}

/* Reads the batch at `offset` from the node's disk. */
static bool batch_at(struct world *w, int n, int64_t offset, struct buffer *bytes,
                     struct batch_header *h)
{
    struct log_read read;
    struct log_read_limits limits = {.end_offset = INT64_MAX, .bytes_max = 1, .at_least_one = true};
    buffer_clear(bytes);
    if (log_read(w->nodes[n].r.partition->log, offset, &limits, &read) != ERR_NONE)
        return false;
    range_take(&w->nodes[n].fs, &read.range, bytes);
    return batch_header_decode(buffer_slice(bytes), h) == 0;
}

void truth_learn(struct world *w, int n)
{
    const struct partition *p = w->nodes[n].r.partition;
    struct buffer bytes = {0};
    struct truth t = {0};
    struct control_record marker;
    if (n != w->state.leader || p->state.leader_epoch != w->state.leader_epoch)
        return;
    while (truth_end(w) < p->high_watermark && batch_at(w, n, truth_end(w), &bytes, &t.header)) {
        t.aborts = batch_is_control(&t.header) &&
                   batch_control_decode(buffer_slice(&bytes), &marker) == 0 &&
                   marker.type == CONTROL_ABORT;
        for (int i = t.header.last_offset_delta; i >= 0; i--) {
            t.timestamp = t.header.max_timestamp - i;
            vec_push(&w->truth, t);
        }
        if (w->compacts)
            keys_learn(w, buffer_slice(&bytes), &t.header);
    }
    if (!disk_stopped(w->nodes[n].disk) && truth_end(w) < p->high_watermark)
        fail(w, "node %d leads, and lacks offset %lld", n, (long long)truth_end(w));
    if (!disk_stopped(w->nodes[n].disk) && truth_end(w) > log_end_offset(p->log))
        fail(w, "node %d leads, and lacks committed records", n);
    buffer_deinit(&bytes);
}

void truth_cut(struct world *w, int n)
{
    struct buffer bytes = {0};
    struct batch_header h;
    int64_t end = log_start_offset(w->nodes[n].r.partition->log);
    while (batch_at(w, n, end, &bytes, &h) && is_true(w, buffer_slice(&bytes), &h))
        end = batch_next_offset(&h);
    buffer_deinit(&bytes);
    if (end < head_now(w).end_offset)
        fail(w, "node %d leads, and has other records than the store at %lld", n, (long long)end);
    w->truth.count = (size_t)MIN(end, truth_end(w));
    keys_cut(w);
}

/* --- Reading --- */

struct aborts {
    VEC(struct aborted_txn) list;
};

static void aborted_add(void *arg, int64_t producer_id, int64_t first_offset)
{
    struct aborted_txn txn = {.producer_id = producer_id, .first_offset = first_offset};
    vec_push(&((struct aborts *)arg)->list, txn);
}

/* As a consumer decides it. */
static bool seems_aborted(struct aborts *aborts, const struct batch_header *h, bool ends)
{
    bool aborted = false;
    for (size_t i = aborts->list.count; i-- > 0;) {
        const struct aborted_txn *txn = &aborts->list.items[i];
        if (txn->producer_id != h->producer_id || txn->first_offset > batch_last_offset(h))
            continue;
        aborted = true;
        if (ends)
            vec_remove(&aborts->list, i);
    }
    return aborted;
}

static void check_isolation(struct world *w, struct aborts *aborts, const struct batch_header *h)
{
    bool seems = seems_aborted(aborts, h, w->truth.items[h->base_offset].aborts);
    if (!batch_is_transactional(h) || batch_is_control(h) || w->unclean)
        return;
    for (int64_t at = h->base_offset; at < truth_end(w); at++) {
        const struct truth *t = &w->truth.items[at];
        if (t->header.producer_id != h->producer_id || !batch_is_control(&t->header))
            continue;
        if (t->aborts != seems)
            fail(w, "offset %lld is %s, but does not seem so", (long long)h->base_offset,
                 t->aborts ? "aborted" : "committed");
        w->counters[REMOTE_ABORTS] += seems;
        return;
    }
}

static void check_batches(struct world *w, int n, struct slice rest, struct aborts *aborts)
{
    struct node *node = &w->nodes[n];
    struct slice batch;
    struct batch_header h;
    while (node->reading < truth_end(w) && batch_next(&rest, &batch, &h) > 0) {
        if (w->compacts) {
            (void)keys_check_batch(w, node->reading, batch, &h, NULL);
        } else if (!is_true(w, batch, &h) || h.base_offset > node->reading ||
                   batch_last_offset(&h) < node->reading) {
            if (node->reading >= w->local_only_until)
                fail(w, "node %d has a wrong batch at %lld", n, (long long)node->reading);
            node->reading = h.base_offset;
            return;
        }
        if (aborts != NULL && h.records_count > 0 && h.base_offset < truth_end(w))
            check_isolation(w, aborts, &h);
        node->reading = batch_next_offset(&h);
    }
}

/* After an unclean election, only the leader has to be right. */
static bool is_asked(const struct world *w, int n)
{
    const struct partition *p = w->nodes[n].r.partition;
    return p->role != PARTITION_NONE && !disk_stopped(w->nodes[n].disk) &&
           (!w->unclean ||
            (n == w->state.leader && p->state.leader_epoch == w->state.leader_epoch));
}

static void check_refusal(struct world *w, int n, enum error_code err)
{
    struct node *node = &w->nodes[n];
    const struct partition *p = node->r.partition;
    int64_t start = MAX(head_now(w).start_offset, w->local_only_until);
    w->counters[READ_ERRORS] += err == ERR_KAFKA_STORAGE_ERROR;
    if (err != ERR_OFFSET_OUT_OF_RANGE)
        return;
    if (node->reading >= start && node->reading <= log_end_offset(p->log))
        fail(w, "a consumer of node %d would skip offset %lld", n, (long long)node->reading);
    node->reading = MAX(node->reading, start);
}

void check_read(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    struct partition *p = node->r.partition;
    struct partition_read read;
    struct aborts aborts = {0};
    struct buffer bytes = {0};
    if (!w->healing && (node->reading >= truth_end(w) || draw(w, 40) == 0))
        node->reading = draw(w, (int)truth_end(w) + 1);
    if (!is_asked(w, n) || node->reading >= truth_end(w))
        return;
    struct tier_wish wish = {node->reading, READ_TO_LAST_STABLE, draw(w, 400),
                             true,          aborted_add,         &aborts};
    if (w->healing)
        wish.upto = READ_TO_HIGH_WATERMARK;
    enum error_code err =
        partition_read(p, wish.offset, -1, wish.upto, wish.bytes_max, true, &read);
    bool remote = err == ERR_OFFSET_MOVED_TO_TIERED_STORAGE;
    if (remote)
        err = tier_read(&node->reader, p, &wish, &read);
    if (read.log.range.size > 0 && wish.offset < p->tier.start_offset)
        fail(w, "node %d serves the deleted offset %lld", n, (long long)wish.offset);
    if (read.log.range.size > 0 && !remote &&
        wish.offset < partition_tier_compaction(p).cleaned_offset)
        fail(w, "node %d serves its own copy of the compacted offset %lld", n,
             (long long)wish.offset);
    w->counters[REMOTE_READS] += read.log.tiered_end > 0;
    range_take(read.log.tiered_end > 0 ? &node->cache_fs : &node->fs, &read.log.range, &bytes);
    check_batches(w, n, buffer_slice(&bytes), read.log.tiered_end > 0 ? &aborts : NULL);
    check_refusal(w, n, err);
    vec_deinit(&aborts.list);
    buffer_deinit(&bytes);
}

void check_time(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    struct partition *p = node->r.partition;
    struct tier_offset found;
    int64_t start = partition_start_offset(p), end = MIN(truth_end(w), p->high_watermark);
    if (!is_asked(w, n) || p->role != PARTITION_LEADER || start >= end ||
        start < w->local_only_until)
        return;
    int64_t timestamp = w->truth.items[MIN(node->reading + 5, end - 1)].timestamp, wanted = start;
    while (w->truth.items[wanted].timestamp < timestamp)
        wanted++;
    if (tier_list_offset(&node->reader, p, timestamp, READ_TO_HIGH_WATERMARK, &found) != ERR_NONE ||
        found.pending)
        return;
    while (w->compacts && wanted != found.offset &&
           (w->truth.items[wanted].timestamp < timestamp || keys_may_lack(w, wanted)))
        if (++wanted == end)
            return;
    w->counters[REMOTE_TIMES] += wanted < log_start_offset(p->log);
    if (found.offset != wanted || found.leader_epoch != w->truth.items[wanted].header.leader_epoch)
        fail(w, "node %d finds offset %lld by its time, not %lld", n, (long long)found.offset,
             (long long)wanted);
}

void check_producer(struct world *w, int n)
{
    const struct node *node = &w->nodes[n];
    int64_t last = MIN(truth_end(w), log_end_offset(node->r.partition->log)) - 1;
    while (last >= 0 && w->truth.items[last].header.producer_id != RARE)
        last--;
    if (!w->unclean && !w->switches && !disk_stopped(node->disk) &&
        w->config.log.retention_ms < 0 && w->config.log.retention_bytes < 0 &&
        head_now(w).start_offset == 0 &&
        log_producer_last_offset(node->r.partition->log, RARE) < last)
        fail(w, "node %d is in the ISR, and would take offset %lld again", n, (long long)last);
}

/* --- The store --- */

void check_retention(struct world *w, int n, int64_t start_offset)
{
    const struct partition *p = w->nodes[n].r.partition;
    const struct log_config *c = &w->config.log;
    int64_t bytes = log_bytes_between(p->log, truth_end(w), log_end_offset(p->log));
    if (start_offset <= partition_start_offset(p) || !is_asked(w, n) || start_offset > truth_end(w))
        return;
    w->counters[EXPIRED]++;
    for (int64_t at = start_offset; at < truth_end(w); at++)
        if (w->truth.items[at].header.base_offset == at)
            bytes += batch_size(&w->truth.items[at].header);
    int64_t age_ms = w->now_ms - w->truth.items[start_offset - 1].timestamp;
    age_ms += w->compacts ? 2 : 0; /* the last records of its batch may be gone */
    if (partition_tier_is_leaving(p) &&
        (age_ms > c->tier.local_ms || bytes >= c->tier.local_bytes ||
         start_offset <= partition_tier_compaction(p).cleaned_offset))
        return;
    if ((c->retention_ms < 0 || age_ms <= c->retention_ms) &&
        (c->retention_bytes < 0 || bytes < c->retention_bytes))
        fail(w, "retention raises the start to %lld too early", (long long)start_offset);
}

static size_t count_named(struct world *w, struct slice entries, int64_t start_offset)
{
    struct tier_place place = {PREFIX, TOPIC_ID, 0};
    char key[STORE_KEY_SIZE];
    size_t count = 0;
    for (int i = tier_entries_find(entries, start_offset); i < tier_entries_count(entries); i++) {
        struct tier_entry e = tier_entry_at(entries, i);
        tier_entry_key(&place, &e, key);
        struct stored *object = store_find(w, key);
        if (object != NULL)
            object->named_ms = w->now_ms;
        if (object == NULL)
            fail(w, "the head names %s, which the store lacks", key);
        else if (e.level > 0)
            count += count_named(w, tier_page_entries(buffer_slice(&object->bytes)), start_offset);
        count++;
    }
    return count;
}

size_t check_named(struct world *w)
{
    struct partition_tier head = head_now(w);
    return count_named(w, tier_index_decode(head.index, head.start_offset).entries,
                       head.start_offset);
}
