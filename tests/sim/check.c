/* The invariants. */
#include <stdlib.h>

#include "coord/image/best_log.h"
#include "coord/image/level_history.h"
#include "coord/image/topic_config.h"
#include "proto/records.h"
#include "tests/sim/sim.h"

/* --- Reading a log --- */

struct copy {
    int64_t start, end, watermark;
    int64_t *ids; /* by offset */
    int32_t *epochs;
};

static int64_t take_batches(struct copy *c, struct slice bytes, int64_t at)
{
    struct slice batch;
    struct batch_header h;
    while (batch_next(&bytes, &batch, &h) == 1) {
        c->ids[h.base_offset] = h.base_timestamp;
        c->epochs[h.base_offset] = h.leader_epoch;
        at = batch_next_offset(&h);
    }
    return at;
}

static bool read_bytes(struct sim *s, const struct replica *r, int64_t offset, int64_t end,
                       struct buffer *bytes)
{
    struct fs *fs = &s->nodes[r->node].fs;
    struct log_read_limits limits = {
        .end_offset = end, .bytes_max = 1 << 20, .at_least_one = true, .from_memory = true};
    struct log_read read;
    bytes->size = 0;
    if (log_read(partition_log(r->partition), offset, &limits, &read) != ERR_NONE ||
        read.range.size <= 0)
        return false;
    size_t size = (size_t)read.range.size;
    struct fs_file file = {read.range.fd};
    uint8_t *to = buffer_reserve(bytes, size);
    int64_t n = read.range.size;
    if (read.range.bytes != nullptr)
        memcpy(to, read.range.bytes, size);
    else
        n = fs->read(fs->arg, file, to, size, read.range.position);
    bytes->size = n > 0 ? (size_t)n : 0;
    read.range.release(read.range.owner);
    return n > 0;
}

bool read_from(struct sim *s, const struct replica *r, int64_t offset, int64_t end,
               struct buffer *bytes)
{
    disk_set_watched(s->nodes[r->node].disk, true);
    bool found = read_bytes(s, r, offset, end, bytes);
    disk_set_watched(s->nodes[r->node].disk, false);
    return found;
}

static struct copy copy_of(struct sim *s, const struct replica *r)
{
    struct log *log = partition_log(r->partition);
    struct copy c = {.start = log_start_offset(log),
                     .end = log_end_offset(log),
                     .watermark = partition_high_watermark(r->partition)};
    size_t count = (size_t)c.end + 1;
    struct buffer bytes = {0};
    c.ids = mem_alloc(count * sizeof(*c.ids));
    c.epochs = mem_alloc(count * sizeof(*c.epochs));
    memset(c.ids, 0xff, count * sizeof(*c.ids));
    memset(c.epochs, 0xff, count * sizeof(*c.epochs));
    for (int64_t at = c.start; at < c.end && read_from(s, r, at, c.end, &bytes);)
        at = take_batches(&c, buffer_slice(&bytes), at);
    buffer_deinit(&bytes);
    return c;
}

static void copy_free(struct copy *c)
{
    free(c->ids);
    free(c->epochs);
}

/* --- Records that were acknowledged or read --- */

/* An offset never has two different records, among all that were acknowledged or read. */
static void learn(struct sim *s, int index, int64_t offset, int64_t id, const char *by)
{
    struct promises *promises = &s->promises[index];
    while ((int64_t)promises->truth.count <= offset)
        vec_push(&promises->truth, -1);
    int64_t *known = &promises->truth.items[offset];
    if (*known >= 0 && *known != id)
        fail(s, "partition %d: offset %lld was record %lld, and is %lld when %s", index,
             (long long)offset, (long long)*known, (long long)id, by);
    *known = id;
}

void check_acked(struct sim *s, int64_t id, int64_t offset)
{
    int64_t *at = &s->acked.items[id].offset;
    int index = s->acked.items[id].index;
    struct promises *promises = &s->promises[index];
    /* The leader forgets a producer whose records were all deleted. Its retry is then appended as a
     * new record. */
    if (*at >= 0 && *at != offset && MIN(*at, offset) >= promises->delete_offset)
        fail(s, "record %lld acknowledged at %lld and at %lld", (long long)id, (long long)*at,
             (long long)offset);
    s->seen.acked += *at < 0;
    *at = MAX(*at, offset);
    promises->acked_ms = s->now_ms;
    learn(s, index, offset, id, "acknowledged");
}

/* A consumer's fetch. */
void check_read(struct sim *s, const struct replica *r)
{
    const struct node *node = &s->nodes[r->node];
    int64_t *at = &s->promises[r->index].read_offset;
    if (!node->up || node->paused || r->offline || partition_role(r->partition) != PARTITION_LEADER)
        return;
    int64_t end = partition_high_watermark(r->partition);
    int64_t start = log_start_offset(partition_log(r->partition));
    if (*at < start || *at >= end)
        *at = MAX(start, end - 1 - (int64_t)rng_below(&s->load, 20));
    struct copy c = {0};
    struct buffer bytes = {0};
    if (end > start && read_from(s, r, *at, end, &bytes)) {
        size_t count = (size_t)log_end_offset(partition_log(r->partition)) + 1;
        c.ids = mem_alloc(count * sizeof(*c.ids));
        c.epochs = mem_alloc(count * sizeof(*c.epochs));
        memset(c.ids, 0xff, count * sizeof(*c.ids));
        int64_t next = take_batches(&c, buffer_slice(&bytes), *at);
        for (int64_t i = *at; i < next; i++)
            if (c.ids[i] >= 0)
                learn(s, r->index, i, c.ids[i], "read");
        *at = next;
        s->seen.reads++;
    }
    buffer_deinit(&bytes);
    copy_free(&c);
}

/* --- Committed state --- */

/* Each leader epoch has one leader. */
void check_leads(struct sim *s, const struct replica *r)
{
    int32_t leader_epoch = partition_leader_epoch(r->partition);
    CHECK(leader_epoch < LEADER_EPOCHS);
    int32_t *leader = &s->promises[r->index].leader_of_epoch[leader_epoch];
    if (*leader >= 0 && *leader != r->node)
        fail(s, "partition %d: two leaders in epoch %d", r->index, leader_epoch);
    *leader = r->node;
}

static bool among(int n, const int32_t *ids, int count)
{
    for (int i = 0; i < count; i++)
        if (ids[i] == n)
            return true;
    return false;
}

static const struct image_partition *partition_in(const struct image *img, int index)
{
    const struct image_topic *t = image_find_topic(img, SLICE(TOPIC));
    return image_find_partition(t, index);
}

/* A replica is given up only when all that remain are in sync, or when a new one that is in sync
 * replaces it, and enough copies remain. */
static void check_removal(struct sim *s, const struct image_partition *old,
                          const struct image_partition *p)
{
    int removed = 0, copies = 0, new_copies = 0;
    FOR_EACH (id, old->replicas, old->replicas_count)
        removed += !among(*id, p->replicas, p->replicas_count);
    FOR_EACH (id, p->replicas, p->replicas_count) {
        if (!among(*id, old->isr, old->isr_count) && !among(*id, p->isr, p->isr_count) &&
            broker_demotion(s->img, *id) != DEMOTION_SLOW) /* it came and left */
            continue;
        copies++;
        new_copies += among(*id, old->adding, old->adding_count);
    }
    if (removed == 0 || copies == p->replicas_count)
        return;
    int64_t min_isr = topic_config_number(s->img, image_find_topic(s->img, SLICE(TOPIC)),
                                          "min.insync.replicas", nullptr);
    /* A join and the end are two changes. The same entry may tell of a failed disk after them. */
    int in_sync = p->isr_count;
    FOR_EACH (id, p->offline, p->offline_count)
        in_sync += p->partition_epoch > old->partition_epoch + 2 &&
                   among(*id, old->isr, old->isr_count) && !among(*id, p->isr, p->isr_count);
    if (level_of(s->img) < LEVEL_REPLACING_MOVES || new_copies < removed ||
        in_sync < MAX(min_isr, (int64_t)2))
        fail(s, "a move has ended with %d of %d replicas in sync", copies, p->replicas_count);
}

/* Epochs only grow. The leader is in the ISR, and the ISR is never empty. The replicas that were in
 * sync are remembered until there is a leader. */
static void check_change(struct sim *s, int index, const struct image_partition *old)
{
    const struct image_partition *p = committed_partition(s, index);
    if (old == nullptr || p == nullptr || old == p || old->partition_epoch == p->partition_epoch)
        return;
    if (p->leader_epoch < old->leader_epoch || p->partition_epoch < old->partition_epoch)
        fail(s, "epochs go back to %d/%d", p->leader_epoch, p->partition_epoch);
    if (p->leader != old->leader && p->leader_epoch == old->leader_epoch)
        fail(s, "another leader in epoch %d", p->leader_epoch);
    if (p->isr_count == 0 || (p->leader >= 0 && !among(p->leader, p->isr, p->isr_count)))
        fail(s, "the leader %d is not in sync", p->leader);
    for (int i = 0; old->leader < 0 && p->leader < 0 && i < p->replicas_count; i++)
        if (partition_has_member(old, p->replicas[i]) && !partition_has_member(p, p->replicas[i]))
            fail(s, "node %d was in sync, and is forgotten", p->replicas[i]);
    check_removal(s, old, p);
    check_handover(s, index, old);
    check_election(s, index, old);
    s->seen.shrinks += p->isr_count < old->isr_count;
    s->seen.expansions += p->isr_count > old->isr_count;
    s->seen.elections += p->leader_epoch > old->leader_epoch;
    s->seen.eligible_leaders +=
        p->leader >= 0 && p->leader != old->leader && !among(p->leader, old->isr, old->isr_count);
    trace(s, "committed: partition=%d leader=%d epoch=%d/%d isr=%d,%d,%d of %d elr=%d,%d of %d",
          index, p->leader, p->leader_epoch, p->partition_epoch, p->isr[0],
          p->isr_count > 1 ? p->isr[1] : -1, p->isr_count > 2 ? p->isr[2] : -1, p->isr_count,
          p->elr_count > 0 ? p->elr[0] : -1, p->elr_count > 1 ? p->elr[1] : -1, p->elr_count);
}

void check_image(struct sim *s, const struct image *before)
{
    for (int i = 0; i < s->plan.partitions; i++)
        check_change(s, i, partition_in(before, i));
}

struct replica *leading_replica(struct sim *s, int index)
{
    const struct image_partition *p = committed_partition(s, index);
    if (p == nullptr || p->leader < 0 || !s->nodes[p->leader].up)
        return nullptr;
    struct replica *r = &s->nodes[p->leader].replicas[index];
    bool leads = !r->offline && partition_role(r->partition) == PARTITION_LEADER &&
                 partition_leader_epoch(r->partition) == p->leader_epoch;
    return leads && partition_watermark_is_known(r->partition) ? r : nullptr;
}

/* The leader of the committed epoch serves a high watermark that never goes back. Deleted records
 * do not come back, and the log start offset passes no other records. */
void check_always(struct sim *s, int index)
{
    const struct replica *r = leading_replica(s, index);
    struct promises *promises = &s->promises[index];
    if (r == nullptr || s->nodes[r->node].paused)
        return;
    int64_t watermark = partition_high_watermark(r->partition);
    if (watermark < promises->served_watermark)
        fail(s, "node %d serves high watermark %lld of partition %d after %lld", r->node,
             (long long)watermark, index, (long long)promises->served_watermark);
    promises->served_watermark = watermark;
    int64_t start = log_start_offset(partition_log(r->partition));
    if (start < promises->deleted_to)
        fail(s, "node %d begins partition %d at %lld, but records up to %lld were deleted", r->node,
             index, (long long)start, (long long)promises->deleted_to);
    if (start > promises->delete_offset)
        fail(s, "node %d begins partition %d at %lld, but only records up to %lld were deleted",
             r->node, index, (long long)start, (long long)promises->delete_offset);
    if (promises->delete_offset > promises->deleted_to &&
        partition_low_watermark(r->partition) >= promises->delete_offset)
        promises->deleted_to = promises->delete_offset;
}

/* --- All replicas --- */

/* Two replicas have the same records below the smaller of their high watermarks. */
static void check_equal(struct sim *s, const struct copy *copies, int a, int b)
{
    const struct copy *x = &copies[a], *y = &copies[b];
    int64_t end = MIN(x->watermark, y->watermark);
    for (int64_t i = MAX(x->start, y->start); i < end; i++)
        if (x->ids[i] != y->ids[i] || x->epochs[i] != y->epochs[i])
            fail(s, "nodes %d (%lld/%d) and %d (%lld/%d) differ at offset %lld below %lld", a,
                 (long long)x->ids[i], x->epochs[i], b, (long long)y->ids[i], y->epochs[i],
                 (long long)i, (long long)end);
}

/* Leader epochs in a log never go back. */
static void check_epochs(struct sim *s, const struct copy *c, int n)
{
    int32_t last = -1;
    for (int64_t i = c->start; i < c->end; i++) {
        if (c->epochs[i] < last)
            fail(s, "node %d: epoch %d at offset %lld follows %d", n, c->epochs[i], (long long)i,
                 last);
        last = c->epochs[i];
    }
}

bool holds_promises(struct sim *s, const struct replica *r)
{
    const struct promises *promises = &s->promises[r->index];
    struct copy c = copy_of(s, r);
    bool all = c.end >= MAX((int64_t)promises->truth.count, promises->served_watermark);
    for (int64_t i = c.start; all && i < (int64_t)promises->truth.count; i++)
        all = promises->truth.items[i] < 0 || promises->truth.items[i] == c.ids[i];
    copy_free(&c);
    return all;
}

/* A start would take a batch for damaged if the list of epochs contradicted it. */
static void check_listed_epochs(struct sim *s, const struct copy *c, const struct replica *r)
{
    for (int64_t i = c->start; i < c->end; i++)
        if (c->epochs[i] >= 0 && c->epochs[i] != log_epoch_at(partition_log(r->partition), i))
            fail(s, "node %d lists a wrong epoch for offset %lld", r->node, (long long)i);
}

/* Every running replica of which the metadata is sure has all records that were acknowledged or
 * read. */
static void check_complete(struct sim *s, int index, const struct copy *c, int n)
{
    const struct image_partition *p = committed_partition(s, index);
    const int64_t *truth = s->promises[index].truth.items;
    if (p == nullptr || !node_registered(s, n, s->img) || !partition_is_sure_of(p, n))
        return;
    for (int64_t i = c->start; i < (int64_t)s->promises[index].truth.count; i++) {
        if (truth[i] < 0)
            continue;
        if (i >= c->end)
            fail(s, "node %d is %s but ends at %lld, record %lld is at %lld", n,
                 among(n, p->isr, p->isr_count) ? "in sync" : "eligible", (long long)c->end,
                 (long long)truth[i], (long long)i);
        else if (c->ids[i] != truth[i])
            fail(s, "node %d has record %lld instead of %lld at %lld", n, (long long)c->ids[i],
                 (long long)truth[i], (long long)i);
    }
}

void check_replicas(struct sim *s, int index)
{
    struct copy copies[NODES_MAX] = {0};
    for (int n = 0; n < s->plan.nodes; n++) {
        /* A failed log cannot be read. In its next step, the node dies or takes it offline. */
        const struct replica *r = &s->nodes[n].replicas[index];
        if (!s->nodes[n].up || r->offline || log_is_failed(partition_log(r->partition)))
            continue;
        copies[n] = copy_of(s, r);
        check_epochs(s, &copies[n], n);
        check_listed_epochs(s, &copies[n], r);
        check_complete(s, index, &copies[n], n);
        for (int b = 0; b < n; b++)
            if (copies[b].ids != nullptr)
                check_equal(s, copies, n, b);
    }
    for (int n = 0; n < s->plan.nodes; n++)
        copy_free(&copies[n]);
    check_txns(s, index);
}

/* --- The end --- */

static bool ill(struct sim *s, const char *what)
{
    s->ill = what;
    return false;
}

static bool partition_is_healthy(struct sim *s, int index)
{
    const struct image_partition *p = committed_partition(s, index);
    if (p == nullptr || p->leader < 0 || p->isr_count != REPLICAS)
        return ill(s, "isr");
    if (p->replicas_count != REPLICAS)
        return ill(s, "the partition still moves");
    if (s->now_ms - s->promises[index].acked_ms > 500)
        return ill(s, "nothing acknowledged");
    return leading_replica(s, index) != nullptr || ill(s, "leader");
}

bool is_healthy(struct sim *s)
{
    for (int i = 0; i < s->plan.partitions; i++)
        if (!partition_is_healthy(s, i))
            return false;
    if (s->controller_down)
        return ill(s, "controller");
    if (s->now_ms - s->commit_acked_ms > 1000)
        return ill(s, "no offset committed");
    /* No transaction stays open. */
    int64_t patience_ms = 2 * s->plan.txn_timeout_ms + 1000;
    for (int i = 0; s->plan.txns && i < s->plan.partitions; i++)
        if (s->now_ms - s->promises[i].stable_ms > patience_ms)
            return ill(s, "the last stable offset stands still");
    for (int i = 0; s->plan.txns && i < TXN_IDS; i++)
        if (s->now_ms - s->decided_ms[i] > patience_ms)
            return ill(s, "a client's transactions do not end");
    for (int n = 0; n < s->plan.nodes; n++) {
        const struct image_broker *b = image_find_broker(s->img, n);
        if (!s->nodes[n].up || b == nullptr || b->fenced)
            return ill(s, "a node is missing");
    }
    return true;
}

/* Every acknowledged record is at its offset, and no record is there twice. */
void check_end(struct sim *s, int index)
{
    check_replicas(s, index);
    int leader = committed_partition(s, index)->leader;
    struct copy c = copy_of(s, &s->nodes[leader].replicas[index]);
    int64_t *times = mem_zalloc(((size_t)s->next_record + 1) * sizeof(*times));
    for (int64_t i = c.start; i < c.watermark; i++)
        if (c.ids[i] >= 0 && c.ids[i] < s->next_record && times[c.ids[i]]++ > 0)
            fail(s, "record %lld is there twice", (long long)c.ids[i]);
    for (size_t id = 0; id < s->acked.count; id++) {
        int64_t offset = s->acked.items[id].offset;
        if (s->acked.items[id].index == index && offset >= c.start &&
            (offset >= c.watermark || c.ids[offset] != (int64_t)id))
            fail(s, "acknowledged record %zu at offset %lld is lost", id, (long long)offset);
    }
    free(times);
    copy_free(&c);
}
