/* A simulated node: what broker/ does around its replicas, without threads. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/harm.h"
#include "tests/sim/harm_indexes.h"
#include "tests/sim/journaling.h"
#include "tests/sim/node.h"
#include "tests/sim/sessions.h"

/* --- Start and stop --- */

constexpr int CHECKPOINT_MS = 250;

uint64_t node_connection(const struct sim *s, int n)
{
    return (uint64_t)s->nodes[n].incarnation * ENDPOINTS + (uint64_t)n + 1;
}

void node_mark_crash(struct sim *s, int n)
{
    s->nodes[n].lossy = s->nodes[n].lossy || s->plan.write_caching;
}

static void folder_close(struct node *node)
{
    FOR_EACH (r, node->replicas, PARTITIONS_MAX) {
        r->partition = nullptr;
        vec_clear(&r->parked);
    }
    sessions_free(node);
    journaling_free(node);
    folder_free(node->folder);
    node->folder = nullptr;
}

/* The node died during its start, or could not read its disk. */
static void start_failed(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    folder_close(node);
    s->seen.inside++;
    node_mark_crash(s, n); /* the mark of a clean stop, if there was one, is gone */
    (void)disk_crash(node->disk, &s->faults);
    node->start_ms = s->now_ms + 20;
}

void node_start(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    bool trust = MUTANT(MUTANT_TRUST_STALE_MARKER) && node->sequence > 0;
    bool excused = disk_is_faulty(node->disk);
    node->incarnation++;
    clock_start(s, n);
    node->folder = folder_open(&node->fs, n, trust, node_wall_ms(s, n));
    if (node->folder == nullptr && !excused)
        fail(s, "node %d cannot read its log folder", n);
    for (int i = 0; node->folder != nullptr && i < s->plan.partitions; i++) {
        node->replicas[i].hosts = true; /* assumed until it has metadata */
        memset(node->replicas[i].fetch_id, 0, sizeof(node->replicas[i].fetch_id));
        replica_load(s, &node->replicas[i]);
    }
    if (node->folder == nullptr || disk_stopped(node->disk)) {
        start_failed(s, n);
        return;
    }
    node->clean_epoch = node->stop_epoch = folder_clean_epoch(node->folder);
    node->former_epoch = MAX(node->former_epoch, node->broker_epoch);
    node->broker_epoch = -1;
    node->up = true;
    node->up_ms = s->now_ms;
    node->paused = node->stopping = node->reported = false;
    node->hello_ms = 0;
    node->next_producer_id = node->producer_ids_end = 0;
    quorum_catch_up(s, n);
}

/* Sometimes an operator keeps a copy of the disk of a node that is down. */
static void image_keep(struct sim *s, struct node *node, bool clean)
{
    if (rng_below(&s->txn, clean ? 2 : 8) != 0)
        return;
    FOR_EACH (r, node->replicas, PARTITIONS_MAX)
        if (r->before != nullptr || r->renewed || node->new_disk)
            return; /* only intact disks are copied */
    disk_free(node->image);
    node->image = disk_copy(node->disk);
}

/* The disk is replaced, so the copies from before its damage are not needed any more. */
static void harm_forget(struct node *node)
{
    FOR_EACH (r, node->replicas, PARTITIONS_MAX) {
        disk_free(r->before);
        r->before = nullptr;
    }
}

/* Sometimes the operator restores that copy, in place of a lost disk or of a good one. */
static bool image_restore(struct sim *s, struct node *node)
{
    if (node->image == nullptr || rng_below(&s->txn, 2) == 0)
        return false;
    node->new_disk = false; /* the copy has a folder id that the metadata knows */
    disk_free(node->disk);
    node->disk = node->image;
    node->fs = disk_fs(node->disk);
    node->image = nullptr;
    s->seen.old_disks++;
    trace(s, "an older copy of the disk takes its place");
    return true;
}

/* Only one replica of a partition is damaged at a time. Either another replica has all acknowledged
 * records, or this one is restored in the end. */
static bool may_harm(const struct sim *s, int n, int index)
{
    for (int i = 0; i < s->plan.nodes; i++)
        if (s->nodes[i].replicas[index].before != nullptr)
            return false;
    bool lossy = s->plan.write_caching || s->plan.every_ms[FAULT_WIPE] > 0;
    return !lossy || may_lose(s, n);
}

/* While the node is down, its disk may lose a part of one partition. */
static void harm_step(struct sim *s, int n, bool crashed)
{
    struct node *node = &s->nodes[n];
    int one_in = s->plan.every_ms[FAULT_HARM];
    int index = (int)rng_below(&s->faults, (uint64_t)s->plan.partitions);
    if (one_in > 0 && harm_indexes(&node->fs, TOPIC, index, s->seed + (uint64_t)s->now_ms))
        trace(s, "the disk of node %d damages an index of partition %d", n, index);
    disk_settle_names(node->disk);
    if (s->healing || one_in == 0 || rng_below(&s->faults, (uint64_t)one_in) != 0 ||
        node->replicas[index].renewed || !may_harm(s, n, index))
        return;
    struct disk *before = disk_copy(node->disk);
    bool full = node->full;
    disk_set_full(node->disk, false);
    const char *what = harm(&node->fs, TOPIC, index, crashed, &s->faults);
    disk_set_full(node->disk, full);
    disk_settle_names(node->disk);
    if (what == nullptr) {
        disk_free(before);
        return;
    }
    journaling_replay(before);
    node->replicas[index].before = before;
    node->lossy = true;
    s->seen.harmed++;
    trace(s, "the disk of node %d loses %s of partition %d", n, what, index);
}

void node_put_back(struct sim *s, struct replica *r)
{
    struct node *node = &s->nodes[r->node];
    char folder[32];
    node_crash(s, r->node, false);
    s->seen.put_back++;
    trace(s, "node %d gets back what its disk lost of partition %d", r->node, r->index);
    if (r->before == nullptr) { /* it started over, but its checkpoint describes the old log */
        harm_forget_checkpoint(&node->fs, TOPIC, r->index);
        return;
    }
    (void)snprintf(folder, sizeof(folder), FOLDER_PATH "/" TOPIC "-%d", r->index);
    disk_put_back(node->disk, r->before, folder);
    disk_free(r->before);
    r->before = nullptr;
}

/* Drops the node's state in memory. */
static void node_forget(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    uint64_t connection = node_connection(s, n);
    folder_close(node);
    node->up = node->paused = false;
    submit_clear(node);
    txn_coordinator_clear(node);
    image_unref(node->applied);
    image_unref(node->wired);
    node->applied = node->wired = nullptr;
    node->applied_index = 0;
    bool quick = rng_below(&s->faults, 3) == 0;
    node->start_ms = s->now_ms + 3 + (int64_t)rng_below(&s->faults, quick ? 40 : 1500);
    quorum_node_died(s, n, connection);
}

void node_crash(struct sim *s, int n, bool wipe)
{
    struct node *node = &s->nodes[n];
    if (!node->up)
        return;
    trace(s, "node %d dies%s", n, wipe ? ", disk lost" : "");
    FOR_EACH (r, node->replicas, s->plan.partitions) {
        struct log *log = r->partition != nullptr ? partition_log(r->partition) : nullptr;
        if (log != nullptr)
            trace(s, "partition %d had end=%lld flushed=%lld watermark=%lld", r->index,
                  (long long)log_end_offset(log), (long long)log_flushed_end_offset(log),
                  (long long)partition_high_watermark(r->partition));
    }
    FOR_EACH (r, node->replicas, s->plan.partitions) {
        struct message *m = r->partition != nullptr ? replica_flush(s, r) : nullptr;
        if (m != nullptr &&
            log_flush_end(partition_log(r->partition), &m->flush, -EIO) == ERR_NONE &&
            !MUTANT(MUTANT_SYNC_ERROR_IGNORED))
            fail(s, "a failed flush succeeded");
    }
    int64_t flushed[PARTITIONS_MAX];
    journaling_note(s, node, flushed);
    node_mark_crash(s, n);
    node_forget(s, n);
    s->seen.crashes++;
    s->seen.lost_bytes += disk_crash(node->disk, &s->faults);
    journaling_check(s, n, flushed);
    image_keep(s, node, false);
    if (!wipe) {
        harm_step(s, n, true);
        return;
    }
    s->seen.wipes++;
    node->lossy = true;
    harm_forget(node);
    if (image_restore(s, node))
        return;
    disk_free(node->disk);
    node->disk = disk_new();
    node->fs = disk_fs(node->disk);
    node->new_disk = true;
}

/* A clean stop: flushes all logs and writes the clean shutdown marker. */
static void node_stop(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    enum error_code err = journaling_close(node) ? ERR_NONE : ERR_KAFKA_STORAGE_ERROR;
    int64_t flushed[PARTITIONS_MAX];
    journaling_note(s, node, flushed);
    journaling_check(s, n, flushed); /* there may be no time to close the logs */
    for (int i = 0; i < s->plan.partitions && err == ERR_NONE; i++)
        err = replica_close(s, &node->replicas[i]);
    if (err != ERR_NONE) {
        node_crash(s, n, false);
        return;
    }
    trace(s, "node %d stops", n);
    folder_note_clean(node->folder, node->stop_epoch);
    node_forget(s, n);
    s->seen.clean_stops++;
    (void)disk_crash(node->disk, &s->faults); /* only synced data survives */
    if (s->plan.every_ms[FAULT_WIPE] > 0 && may_lose(s, n) && image_restore(s, node)) {
        harm_forget(node);
        node->lossy = true;
    } else {
        image_keep(s, node, true);
        harm_step(s, n, false);
    }
}

/* --- The metadata --- */

static struct uuid incarnation_of(const struct sim *s, int n)
{
    struct uuid id = {{(uint8_t)n + 1}};
    memcpy(id.bytes + 8, &s->nodes[n].incarnation, sizeof(int64_t));
    return id;
}

bool node_registered(const struct sim *s, int n, const struct image *img)
{
    const struct image_broker *b = image_find_broker(img, n);
    return b != nullptr && uuid_equal(b->incarnation, incarnation_of(s, n));
}

static void image_take(struct sim *s, int n, struct message *m)
{
    struct node *node = &s->nodes[n];
    bool ours = node_registered(s, n, m->img) || MUTANT(MUTANT_OLD_IMAGE_GIVES_ROLES);
    if (!ours || m->img == node->wired ||
        (node->wired != nullptr && m->img->index < node->wired->index))
        return;
    for (int i = 0; node->wired == nullptr && i < s->plan.partitions; i++)
        replica_expect(s, &node->replicas[i], m->img);
    node->new_disk = node->new_disk && folder_misses_any(node->folder);
    image_unref(node->wired);
    node->wired = m->img;
    m->img = nullptr;
    if (node_registered(s, n, node->wired))
        node->stop_epoch = image_find_broker(node->wired, n)->epoch;
    for (int i = 0; i < s->plan.partitions && node->up; i++)
        replica_apply(s, &node->replicas[i], node->wired);
}

static void entry_take(struct sim *s, int n, struct message *m)
{
    struct node *node = &s->nodes[n];
    struct message *image = message_new(MSG_IMAGE, n, n);
    node->applied_index = m->id;
    memcpy(node->txns, m->txns, sizeof(node->txns));
    node->committed = m->committed;
    image_unref(node->applied);
    node->applied = image_ref(m->img);
    image->img = image_ref(m->img);
    post(s, image);
    submit_results(s, n, &m->results);
}

static void hello_send(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    struct message *m = message_new(MSG_HELLO, n, CONTROLLER);
    bool trusted = MUTANT(MUTANT_TRUST_STALE_MARKER) && node->former_epoch >= 0;
    const struct image_broker *former =
        node->applied != nullptr ? image_find_broker(node->applied, n) : nullptr;
    node->hello_ms = s->now_ms;
    m->time.wall_ms = node_wall_ms(s, n);
    m->endpoint =
        (struct image_endpoint){SLICE("PLAINTEXT"), SLICE("host"), (int32_t)(9000 + n), 0};
    m->hello = (struct controller_hello){
        .broker = {.node_id = n,
                   .incarnation = incarnation_of(s, n),
                   .clean_epoch = trusted ? node->former_epoch : node->clean_epoch,
                   .level = LEVEL_NOW,
                   .former_epoch = former != nullptr ? former->epoch : 0,
                   .new_disk = node->new_disk},
        .want_shutdown = node->stopping && node_has_handed_over(s, n),
        .applied_index = node->reported ? node->applied_index : -1,
        .connection = node_connection(s, n)};
    if (s->plan.measure != nullptr)
        s->plan.measure(s, n, m);
    post(s, m);
}

static void welcome_take(struct sim *s, int n, const struct message *m)
{
    struct node *node = &s->nodes[n];
    if (m->answer.error_code != ERR_NONE || m->answer.broker_epoch < 0)
        return;
    node->broker_epoch = node->stop_epoch = m->answer.broker_epoch;
    node->recall = m->answer.advice.recall;
    if (node->stopping && m->answer.should_shutdown)
        node->stop_by_ms = s->now_ms;
}

/* --- Steps --- */

static void take(struct sim *s, int n, struct message *m)
{
    struct replica *r = &s->nodes[n].replicas[m->index];
    bool of_replica = m->kind == MSG_FETCH || m->kind == MSG_FETCHED || m->kind == MSG_PRODUCE ||
                      m->kind == MSG_TXN_PRODUCE || m->kind == MSG_MARKER;
    if (r->offline && of_replica)
        return;
    switch (m->kind) {
    case MSG_FETCH:
        post(s, fetch_answer(s, r, m, nullptr, true));
        break;
    case MSG_FETCHED:
        fetch_take(s, r, m);
        break;
    case MSG_SESSION_FETCH:
    case MSG_SESSION_FETCHED:
        sessions_take(s, n, m);
        break;
    case MSG_PRODUCE:
        produce_take(s, n, m);
        break;
    case MSG_FLUSH:
        replica_flushed(s, r, m);
        break;
    case MSG_WELCOME:
        clock_welcome(s, n, m->time);
        welcome_take(s, n, m);
        break;
    case MSG_ENTRY:
        entry_take(s, n, m);
        break;
    case MSG_IMAGE:
        image_take(s, n, m);
        break;
    case MSG_COMMIT:
        commit_take(s, n, m);
        break;
    case MSG_PRODUCER_ID:
        producer_id_take(s, n, m);
        break;
    case MSG_TXN_ASK:
        txn_ask_take(s, n, m);
        break;
    case MSG_TXN_PRODUCE:
        txn_produce_take(s, n, m);
        break;
    case MSG_MARKER:
        txn_marker_take(s, n, m);
        break;
    case MSG_MARKED:
        txn_marked(s, n, m);
        break;
    default:
        CHECK(false);
    }
}

/* If the disk stopped in the middle of an event, the node died at that point. The messages that it
 * posted during the event are not sent. */
static void die_inside(struct sim *s, int n, uint64_t order)
{
    if (!s->nodes[n].up || !disk_stopped(s->nodes[n].disk))
        return;
    s->seen.inside++;
    unsend(s, n, order);
    node_crash(s, n, false);
}

void node_take(struct sim *s, int n, struct message *m)
{
    uint64_t order = s->order;
    take(s, n, m);
    if (s->nodes[n].up && !s->nodes[n].replicas[m->index].offline)
        produce_check(s, &s->nodes[n].replicas[m->index]);
    die_inside(s, n, order);
}

static void node_down_step(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    if (s->now_ms < node->start_ms && !s->healing)
        return;
    if (!s->healing && s->plan.every_ms[FAULT_CRASH_INSIDE] > 0 && may_crash(s, n) &&
        rng_below(&s->faults, 5) == 0) {
        node_mark_crash(s, n); /* even if its last stop was clean */
        disk_stop_after(node->disk, (int)rng_below(&s->faults, 12));
    }
    node_start(s, n);
}

/* A node that never learned its broker epoch cannot record it when it stops. Such a stop counts as
 * a crash. */
static bool may_stop(struct sim *s, int n)
{
    const struct image_broker *b = image_find_broker(s->img, n);
    if (b == nullptr || b->epoch == s->nodes[n].stop_epoch)
        return true;
    bool may = may_crash(s, n);
    if (may)
        node_mark_crash(s, n);
    return may;
}

static void checkpoint(struct sim *s, struct node *node)
{
    folder_checkpoint(node->folder);
    if (node->full || disk_has_failed(node->disk) || disk_stopped(node->disk))
        return;
    FOR_EACH (r, node->replicas, s->plan.partitions) {
        r->renewed = r->renewed && r->offline;
        replica_remove_deleted(s, r);
    }
}

void node_step(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    uint64_t order = s->order;
    s->seen.errors += disk_has_failed(node->disk);
    disk_forget_failure(node->disk);
    if (node->full && (s->healing || s->now_ms >= node->full_until_ms)) {
        node->full = false;
        disk_set_full(node->disk, false);
    }
    if (!node->up) {
        node_down_step(s, n);
        return;
    }
    if (node->paused && (s->healing || s->now_ms >= node->resume_ms))
        node->paused = false;
    if (node->paused)
        return;
    if (node->stopping && s->now_ms >= node->stop_by_ms && may_stop(s, n)) {
        node_stop(s, n);
        return;
    }
    journaling_step(s, n);
    for (int i = 0; i < s->plan.partitions; i++) {
        replica_step(s, &node->replicas[i]);
        if (!node->up)
            return;
    }
    sessions_step(s, n);
    reports_step(s, n);
    if (s->now_ms - node->hello_ms >= 40)
        hello_send(s, n);
    if (s->now_ms % CHECKPOINT_MS == n)
        checkpoint(s, node);
    if (s->now_ms % 200 == n)
        group_expire(s, n);
    submit_step(s, n);
    die_inside(s, n, order);
}
