/* The clients, and the comparison of logs. */
#include <stdio.h>

#include "broker/features/mirror/task/bounds.h"
#include "replication/log/log_internal.h"
#include "replication/log/log_txn.h"
#include "replication/partition/partition_tier.h"
#include "tests/sim/mirror/world.h"

#define ORPHAN 'x' /* the value of a record that was written after the other cluster failed over */

struct batch {
    struct batch_header header;
    struct slice bytes;
};

/* What a consumer can read from a replica, be it on its disk or in the store. */
struct batches {
    struct log *log;
    int64_t start_offset;
    struct buffer bytes, one;
    VEC(struct batch) list;
};

static int batch_note(void *arg, const struct log_found *found)
{
    struct batches *b = arg;
    int err = log_load_batch(b->log, found, &b->one);
    buffer_append_slice(&b->bytes, buffer_slice(&b->one));
    return err;
}

static struct batches batches_of(const struct cluster *c, struct partition *p)
{
    struct batches b = {.log = partition_log(p), .start_offset = partition_start_offset(p)};
    int64_t local = MAX(log_start_offset(b.log), partition_tier_compaction(p).cleaned_offset);
    struct batch next;
    store_read(c, p, b.start_offset, local, &b.bytes);
    if (log_each_header(b.log, MAX(local, b.start_offset), batch_note, &b) != 0)
        buffer_clear(&b.bytes); /* its disk has stopped */
    buffer_deinit(&b.one);
    for (struct slice rest = buffer_slice(&b.bytes);
         batch_next(&rest, &next.bytes, &next.header) > 0;)
        vec_push(&b.list, next);
    return b;
}

static void batches_deinit(struct batches *b)
{
    buffer_deinit(&b->bytes);
    vec_deinit(&b->list);
}

/* --- Writes --- */

static enum error_code append(struct cluster *c, int n, struct buffer *batch,
                              struct partition_append_result *out)
{
    struct partition_effects fx = {0};
    struct batch_header h;
    CHECK(batch_header_decode(buffer_slice(batch), &h) == 0);
    enum error_code err = partition_append(c->nodes[n].partition, batch->data, batch->size, &h, -1,
                                           c->w->now_ms, out, &fx);
    buffer_deinit(batch);
    return err;
}

struct producer_search {
    int64_t id; /* -1: any with an open transaction */
    struct log_producer found;
};

static void producer_see(void *arg, const struct log_producer *p)
{
    struct producer_search *s = arg;
    if (s->id >= 0 ? p->id == s->id : p->txn_first_offset >= 0)
        s->found = *p;
}

static struct log_producer producer_find(struct partition *p, int64_t id)
{
    struct producer_search s = {id, {.id = id, .last_sequence = -1, .txn_first_offset = -1}};
    log_each_producer(partition_log(p), producer_see, &s);
    return s.found;
}

static enum error_code marker_write(struct cluster *c, int n, const struct log_producer *p)
{
    struct control_record marker = {.type = draw(c->w, 2) == 0 ? CONTROL_COMMIT : CONTROL_ABORT};
    struct partition_append_result result;
    struct buffer batch = {0};
    batch_build_control(&batch, p->id, p->epoch, &marker, c->w->now_ms);
    return append(c, n, &batch, &result);
}

/* A real coordinator ends every transaction that it has begun, also if the source deleted its
 * records before this leader had them. The clients here know only what a log knows, so they ask
 * the followers. Otherwise such a transaction would stay open by a fault of theirs. Only this
 * cluster's own transactions are ended. The id is -1 if no follower knows one. */
static struct log_producer deleted_transaction(struct cluster *c, struct log *leader)
{
    FOR_EACH (node, c->nodes, NODES) {
        struct partition *p = node->partition;
        if (p == NULL || log_end_offset(partition_log(p)) != log_end_offset(leader))
            continue;
        struct log_producer open = producer_find(p, -1);
        if (open.id >= 0 &&
            open.txn_first_offset >= topic_mirror_partition(topic_of(c), 0).end_offset &&
            log_producer_last_offset(partition_log(p), open.id) < log_start_offset(leader))
            return open;
    }
    return (struct log_producer){.id = -1};
}

void transactions_end(struct cluster *c, int n)
{
    struct log_producer open = producer_find(c->nodes[n].partition, -1);
    if (open.id < 0 && c == c->w->active)
        open = deleted_transaction(c, partition_log(c->nodes[n].partition));
    if (open.id >= 0)
        (void)marker_write(c, n, &open);
}

static void records_write(struct cluster *c, int n, const struct log_producer *p,
                          bool transactional)
{
    struct world *w = c->w;
    struct batch_builder b;
    struct buffer batch = {0};
    struct partition_append_result result;
    uint8_t value = c->orphaned ? ORPHAN : 'v';
    batch_builder_init(&b);
    b.header.attributes |= transactional ? BATCH_TRANSACTIONAL : 0;
    b.header.producer_id = p->id;
    b.header.producer_epoch = p->epoch;
    b.header.base_sequence = p->last_sequence + 1;
    for (int count = w->compacts ? 1 : 1 + draw(w, 3); count > 0; count--) {
        uint8_t key = (uint8_t)draw(w, draw(w, 4) == 0 ? KEYS : 3); /* some keys are rare */
        batch_builder_append(&b, w->now_ms, slice_of(&key, 1),
                             draw(w, 3) == 0 ? SLICE_NULL : slice_of(&value, 1), SLICE(""), 0);
    }
    CHECK(batch_builder_finish(&b, CODEC_NONE, 0, &batch) == 0);
    batch_builder_deinit(&b);
    enum error_code err = append(c, n, &batch, &result);
    const struct image_topic *topic = image_find_topic_by_id(c->nodes[n].img, TOPIC_ID);
    if (topic_is_mirrored(topic) && err == ERR_NONE)
        fail(w, "%c%d has taken a client's batch into a mirror", c->name, n);
    /* Not every duplicate is a fault. These producers take their sequence numbers from the leader.
     * Unlike real ones, they count from 0 again if it never had their deleted batches, and the
     * next leader may remember those. So a duplicate of a deleted batch is right. */
    if (result.duplicate && (p->last_sequence < 0 || result.end_offset > w->deleted_offset))
        fail(w, "%c%d has taken a new batch for a duplicate", c->name, n);
    if (err == ERR_POLICY_VIOLATION || err == ERR_NOT_ENOUGH_REPLICAS)
        COUNT(w, refusals);
    else if (err != ERR_NOT_LEADER_OR_FOLLOWER)
        node_expect(c, n, err, "appends a client's batch");
    w->counters[COUNTER_writes] += err == ERR_NONE;
}

/* A producer has moved here, and sends its last batch again. That batch is still on the disk. */
static void retry(struct cluster *c, int n, int64_t own_offset)
{
    struct partition *p = c->nodes[n].partition;
    struct batches all = batches_of(c, p);
    struct batch *last = NULL;
    struct partition_append_result result;
    struct buffer batch = {0};
    FOR_EACH (b, all.list.items, all.list.count)
        if (batch_has_producer(&b->header) && !batch_is_transactional(&b->header) &&
            b->header.base_offset < own_offset && b->header.records_count > 0 &&
            batch_last_offset(&b->header) >= log_start_offset(all.log) &&
            log_producer_last_offset(all.log, b->header.producer_id) ==
                batch_last_offset(&b->header))
            last = b;
    if (last != NULL)
        buffer_append_slice(&batch, last->bytes);
    if (last != NULL && append(c, n, &batch, &result) == ERR_NONE) {
        if ((!result.duplicate || result.base_offset != last->header.base_offset) &&
            !disk_stopped(c->nodes[n].disk))
            fail(c->w, "%c%d has written a repeated batch twice", c->name, n);
        COUNT(c->w, retries);
    }
    buffer_deinit(&batch);
    batches_deinit(&all);
}

void write_one(struct cluster *c, int n)
{
    struct partition *p = c->nodes[n].partition;
    struct mirror_position end;
    int number = draw(c->w, PRODUCERS);
    bool promoted = partition_mirror_end(p, &end) && !partition_is_mirrored(p);
    if (promoted && draw(c->w, 20) == 0)
        retry(c, n, end.offset);
    /* A producer from before this cluster had a mirror. The other cluster has its id, too. */
    int64_t last = log_producer_last_offset(partition_log(p), c->old_id);
    if (promoted && last >= 0 && last < end.offset && draw(c->w, 20) == 0) {
        records_write(c, n, &(struct log_producer){.id = c->old_id, .last_sequence = -1}, false);
        COUNT(c->w, same_ids);
        return;
    }
    struct log_producer producer = producer_find(p, c->first_id + number);
    if (producer.txn_first_offset >= 0 && draw(c->w, 3) == 0)
        (void)marker_write(c, n, &producer);
    else
        records_write(c, n, &producer, number > 0);
}

/* --- Checks --- */

void check_node(struct cluster *c, int n)
{
    struct partition *p = c->nodes[n].partition;
    struct log *log = partition_log(p);
    struct mirror_partition m =
        topic_mirror_partition(image_find_topic_by_id(c->nodes[n].img, TOPIC_ID), 0);
    int32_t latest = log_epoch_at(log, log_end_offset(log) - 1);
    if (partition_role(p) != PARTITION_LEADER || disk_stopped(c->nodes[n].disk))
        return;
    if (partition_is_mirrored(p) && latest >= partition_leader_epoch(p))
        fail(c->w, "%c%d leads in epoch %d, and has records of epoch %d", c->name, n,
             partition_leader_epoch(p), latest);
    if (c == c->w->active && leader_of(c) == n && log_end_offset(log) < c->w->promised_end)
        fail(c->w, "%c%d is promoted, and lacks the source's records from %lld to %lld", c->name, n,
             (long long)log_end_offset(log), (long long)c->w->promised_end);
    int64_t open = producers_first_open(&log->producers);
    if (!partition_is_mirrored(p) && open >= log_start_offset(log) && open < INT64_MAX &&
        log_epoch_at(log, open) < m.own_epoch)
        fail(c->w, "%c%d is promoted, and the source's transaction at %lld is open", c->name, n,
             (long long)open);
}

void check_gap(struct cluster *c, int n, int64_t offset)
{
    struct log *log = partition_log(c->nodes[n].partition);
    int64_t open = producers_first_open(&log->producers);
    if (open < offset && log_end_offset(log) > offset)
        fail(c->w, "%c%d has left out records, and the transaction at %lld is open", c->name, n,
             (long long)open);
}

/* Any replica in sync may lead next. If it ends below the offset, the group starts anew. */
void check_group_offset(struct world *w)
{
    struct cluster *c = w->passive;
    const struct image_partition *state = topic_of(c)->partitions;
    int from = leader_of(w->active), to = leader_of(c);
    if (from < 0 || to < 0 || !topic_is_mirrored(topic_of(c)) || c->was_cut || w->compacts)
        return;
    int64_t offset = bounds_group_offset(topic_of(c), 0,
                                         partition_high_watermark(w->active->nodes[from].partition),
                                         partition_mirror_committed(c->nodes[to].partition));
    FOR_EACH (n, state->isr, state->isr_count) {
        struct partition *p = c->nodes[*n].partition;
        /* A log may go back for a moment among offsets that the source has deleted. */
        int64_t needed = offset <= w->deleted_offset ? MIN(offset, (int64_t)1) : offset;
        if (p != NULL && log_end_offset(partition_log(p)) < needed)
            fail(w, "%c%d is in sync, and ends below the copied offset %lld", c->name, *n,
                 (long long)offset);
    }
}

/* What a consumer with read_committed has in the end: the offset of each key's value, or -1. */
struct view {
    int64_t offsets[KEYS];
    bool orphans;
};

static struct view view_of(const struct batches *all)
{
    struct view view = {0};
    struct map committed = {0}; /* producers whose next marker is a commit */
    bool seen[KEYS] = {false};
    memset(view.offsets, -1, sizeof(view.offsets));
    for (size_t i = all->list.count; i > 0; i--) {
        const struct batch_header *h = &all->list.items[i - 1].header;
        struct slice batch = all->list.items[i - 1].bytes;
        struct control_record marker;
        struct record r;
        if (h->records_count == 0)
            continue;
        struct record_iter it =
            record_iter(slice_of(batch.data + BATCH_HEADER_SIZE, batch.size - BATCH_HEADER_SIZE));
        if (batch_is_control(h)) {
            map_remove(&committed, MAP_KEY(h->producer_id));
            if (batch_control_decode(batch, &marker) == 0 && marker.type == CONTROL_COMMIT)
                map_put(&committed, MAP_KEY(h->producer_id), &view);
            continue;
        }
        CHECK(record_next(&it, &r) > 0);
        view.orphans = view.orphans || (r.value.size > 0 && r.value.data[0] == ORPHAN);
        if (seen[r.key.data[0]] ||
            (batch_is_transactional(h) && map_find(&committed, MAP_KEY(h->producer_id)) == NULL))
            continue;
        seen[r.key.data[0]] = true;
        view.offsets[r.key.data[0]] = slice_is_null(r.value) ? -1 : h->base_offset;
    }
    map_deinit(&committed);
    return view;
}

static bool has_batches(const struct batches *copy, const struct batches *source, int64_t from)
{
    size_t at = 0;
    FOR_EACH (b, source->list.items, source->list.count) {
        if (b->header.base_offset < from)
            continue;
        while (at < copy->list.count &&
               copy->list.items[at].header.base_offset < b->header.base_offset)
            at++;
        const struct batch_header *h = at < copy->list.count ? &copy->list.items[at].header : NULL;
        if (h == NULL || h->base_offset != b->header.base_offset || h->crc != b->header.crc ||
            h->leader_epoch != b->header.leader_epoch)
            return false;
    }
    return true;
}

/* Also where the source has deleted the records, and a mirror has filled the offsets. */
static bool is_like_its_leader(struct cluster *c, const struct batches *copy)
{
    struct batches leader = batches_of(c, c->nodes[leader_of(c)].partition);
    bool like = has_batches(copy, &leader, copy->start_offset);
    batches_deinit(&leader);
    return like;
}

const char *difference(struct world *w, struct cluster *c, int n)
{
    struct partition *leader = w->active->nodes[leader_of(w->active)].partition;
    struct partition *p = c->nodes[n].partition;
    int64_t end = log_end_offset(partition_log(leader));
    if (log_end_offset(partition_log(p)) != end || partition_high_watermark(p) != end)
        return "it ends elsewhere";
    if (log_last_stable_offset(partition_log(p), end) != end)
        return "it has an open transaction";
    struct batches source = batches_of(w->active, leader), copy = batches_of(c, p);
    struct view wanted = view_of(&source), view = view_of(&copy);
    int64_t start = source.start_offset;
    const char *what = NULL;
    if (view.orphans)
        what = "it has records that were written after a failover";
    else if (w->compacts && memcmp(view.offsets, wanted.offsets, sizeof(view.offsets)) != 0)
        what = "a key has another value";
    else if (!w->compacts && !has_batches(&copy, &source, MAX(start, w->deleted_offset)))
        what = "it lacks a batch, or has another one";
    else if (!w->compacts && !is_like_its_leader(c, &copy))
        what = "it has another batch than its leader";
    else if (!w->keeps_longer && topic_mirror_partition(topic_of(c), 0).lost_end_offset == 0 &&
             copy.start_offset < start)
        what = "it has deleted records";
    batches_deinit(&source);
    batches_deinit(&copy);
    return what;
}
