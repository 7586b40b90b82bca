/* A simulated replica: its log, its role, ISR proposals, flushes and deletions. */
#include <errno.h>
#include <stdio.h>

#include "coord/image/best_log.h"
#include "coord/image/demotion.h"
#include "coord/image/min_isr.h"
#include "coord/image/topic_config.h"
#include "tests/sim/journaling.h"
#include "tests/sim/node.h"
#include "tests/sim/sessions.h"

constexpr int RETRY_MS = 100;   /* between two attempts to open a log */
constexpr int RESTART_MS = 500; /* uptime after which a node with an offline replica is restarted */
constexpr int PUT_BACK_MS = 2000; /* lost data is restored this long after the faults end */
constexpr int64_t DAY_MS = INT64_C(24) * 3600 * 1000;

static void propose(struct sim *s, int n, const struct isr_proposal *isr)
{
    struct node *node = &s->nodes[n];
    struct command_isr_member members[REPLICAS_MAX];
    struct buffer command = {0};
    for (int i = 0; i < isr->isr_count; i++)
        members[i] = (struct command_isr_member){isr->isr[i], isr->broker_epochs[i]};
    struct alter_partition c = {.node_id = n,
                                .broker_epoch = node->broker_epoch,
                                .topic_id = isr->topic_id,
                                .partition = isr->partition,
                                .leader_epoch = isr->leader_epoch,
                                .partition_epoch = isr->partition_epoch,
                                .isr = members,
                                .isr_count = isr->isr_count,
                                .verdict = isr->verdict};
    command_encode_alter_partition(&command, &c);
    node_submit(s, n, COMMAND_ALTER_PARTITION, &command)->proposal = *isr;
    provoke(s, n, isr->isr[isr->isr_count - 1]);
}

static void flush_start(struct sim *s, struct replica *r)
{
    const struct node *node = &s->nodes[r->node];
    bool ends = node->stopping && s->now_ms >= node->stop_by_ms; /* a stop flushes everything */
    if (r->flushing || ends)
        return;
    struct message *m = message_new(MSG_FLUSH, r->node, r->node);
    if (!log_flush_begin(partition_log(r->partition), &m->flush)) {
        message_free(m);
        return;
    }
    journaling_offer(s, r, &m->flush);
    r->flushing = true;
    m->index = r->index;
    m->incarnation = s->nodes[r->node].incarnation;
    post(s, m);
}

void replica_react(struct sim *s, struct replica *r, const struct partition_effects *fx)
{
    r->settled = false;
    /* A mutant has to be found by the harm that it does, which proves the other checks. */
    if (mutant_active == 0 && !partition_invariant(r->partition))
        fail(s, "node %d: the invariant of partition %d is broken", r->node, r->index);
    if (fx->appended)
        flush_start(s, r);
    if (fx->propose)
        propose(s, r->node, &fx->proposal);
}

/* A failed log either ends the process, as it does when the same disk holds the metadata, or takes
 * the replica offline until the process ends. */
static void log_failed(struct sim *s, struct replica *r)
{
    struct node *node = &s->nodes[r->node];
    if (r->offline)
        return;
    if (s->healing || (s->now_ms / 8 + r->node) % 4 == 0) {
        node_crash(s, r->node, false);
        return;
    }
    r->offline = node->lossy = true;
    r->told_ms = 0;
    s->seen.offline++;
    trace(s, "node %d: partition %d is offline", r->node, r->index);
}

/* Handles a storage error. The seed fails if no injected fault explains it. */
void replica_storage(struct sim *s, struct replica *r, enum error_code err, const char *doing)
{
    struct node *node = &s->nodes[r->node];
    if (err != ERR_KAFKA_STORAGE_ERROR || disk_stopped(node->disk))
        return;
    if (log_is_failed(partition_log(r->partition)))
        log_failed(s, r);
    else if (!node->full && !disk_has_failed(node->disk))
        fail(s, "node %d: the disk refuses %s", r->node, doing);
}

void replica_flushed(struct sim *s, struct replica *r, struct message *m)
{
    struct partition_effects fx = {0};
    struct log *log = partition_log(r->partition);
    int err = journaling_sync(s, r, &m->flush);
    r->flushing = false;
    enum error_code code = log_flush_end(log, &m->flush, err);
    bool failed = log_is_failed(log);
    s->seen.sync_failures += failed && !disk_stopped(s->nodes[r->node].disk);
    replica_storage(s, r, code, "a sync");
    if (failed)
        return;
    partition_flushed(r->partition, s->now_ms, &fx);
    replica_react(s, r, &fx);
    if (code == ERR_NONE)
        flush_start(s, r);
}

struct message *replica_flush(const struct sim *s, const struct replica *r)
{
    for (size_t i = 0; r->flushing && i < s->messages.count; i++) {
        struct message *m = s->messages.items[i];
        if (m->kind == MSG_FLUSH && m->to == r->node && m->index == r->index &&
            m->incarnation == s->nodes[r->node].incarnation)
            return m;
    }
    return nullptr;
}

/* --- Its log --- */

static struct partition_config config_of(const struct sim *s, const struct image *img)
{
    struct partition_config c = {.log = log_config_default(),
                                 .min_insync_replicas = 1,
                                 .write_caching = s->plan.write_caching,
                                 .replica_lag_time_max_ms = s->plan.lag_ms};
    const struct image_topic *topic = img ? image_find_topic(img, SLICE(TOPIC)) : nullptr;
    c.log.segment_bytes = 1024;
    c.log.file_delete_delay_ms = 200;
    /* Timestamps are the records' numbers, so the records seem to be from 1970. */
    c.log.segment_ms = c.log.retention_ms = WALL_MS + 100 * DAY_MS;
    if (topic != nullptr)
        c.min_insync_replicas =
            (int32_t)topic_config_number(img, topic, "min.insync.replicas", nullptr);
    return c;
}

static struct folder_replica place_of(const struct replica *r, const struct partition_config *c)
{
    return (struct folder_replica){SLICE(TOPIC), {{9}}, r->index, c};
}

/* Takes the result of opening a log. Opening may only fail if the disk lost data or returned an
 * error. */
static void take_partition(struct sim *s, struct replica *r, enum error_code err)
{
    const struct node *node = &s->nodes[r->node];
    r->offline = r->partition == nullptr;
    r->tried_ms = s->now_ms;
    if (disk_stopped(node->disk))
        return;
    if (!r->offline) {
        const struct log *log = partition_log(r->partition);
        trace(s, "node %d opens partition %d: clean=%d start=%lld end=%lld", r->node, r->index,
              folder_is_clean(node->folder), (long long)log_start_offset(log),
              (long long)log_end_offset(log));
        return;
    }
    trace(s, "node %d cannot open partition %d: %s", r->node, r->index, error_name(err));
    if (r->before == nullptr && !r->renewed && !disk_has_failed(node->disk) && !node->full)
        fail(s, "node %d cannot open its log: %s", r->node, error_name(err));
}

void replica_open(struct sim *s, struct replica *r)
{
    struct node *node = &s->nodes[r->node];
    struct partition_config config = config_of(s, node->wired);
    struct folder_replica place = place_of(r, &config);
    r->flushing = r->leaving = false;
    sessions_leave(s, r);
    r->told_ms = 0;
    take_partition(s, r, folder_get(node->folder, &place, node_wall_ms(s, r->node), &r->partition));
    s->seen.offline += r->offline;
    node->lossy = node->lossy || r->offline;
}

void replica_load(struct sim *s, struct replica *r)
{
    struct folder_replica place = place_of(r, nullptr);
    if (folder_has(s->nodes[r->node].folder, &place)) {
        folder_scrub(s->nodes[r->node].folder, &place, s->nodes[r->node].scrubs);
        replica_open(s, r);
        return;
    }
    r->flushing = r->leaving = false;
    sessions_leave(s, r);
    r->offline = true;
    r->told_ms = 0;
}

/* A replica that the metadata does not count on gets an empty log, whether the node hosts it or
 * not. */
void replica_expect(struct sim *s, struct replica *r, const struct image *img)
{
    struct node *node = &s->nodes[r->node];
    const struct image_topic *topic = image_find_topic(img, SLICE(TOPIC));
    struct folder_replica place = place_of(r, nullptr);
    folder_sort_out(node->folder, place.topic_id);
    if (topic != nullptr && partition_has_member(&topic->partitions[r->index], r->node))
        folder_expect(node->folder, &place, node->new_disk);
    if (!folder_has(node->folder, &place))
        replica_open(s, r);
}

/* Tries to open an offline replica before it gets a role. */
static void open_again(struct sim *s, struct replica *r, const struct partition_config *config,
                       const struct partition_state *state)
{
    struct node *node = &s->nodes[r->node];
    struct folder_replica place = place_of(r, config);
    bool was_open = r->partition != nullptr;
    enum error_code err =
        folder_retry(node->folder, &place, state, node_wall_ms(s, r->node), &r->partition);
    if (was_open)
        return;
    r->tried_ms = s->now_ms;
    /* After a disk error, the old folder may be set aside while the new one is missing. */
    r->renewed =
        r->renewed || node->full || disk_stopped(node->disk) || disk_has_failed(node->disk);
    if (r->partition == nullptr)
        return;
    take_partition(s, r, err);
    s->seen.anew++;
    r->renewed = true;
    r->told_ms = 0;
}

enum error_code replica_close(const struct sim *s, struct replica *r)
{
    if (r->offline)
        return ERR_KAFKA_STORAGE_ERROR;
    struct log *log = partition_log(r->partition);
    struct message *m = replica_flush(s, r);
    struct log_flush flush = {0};
    enum error_code err =
        m != nullptr ? log_flush_end(log, &m->flush, log_flush_sync(log, &m->flush)) : ERR_NONE;
    while (err == ERR_NONE && log_flush_begin(log, &flush))
        err = log_flush_end(log, &flush, log_flush_sync(log, &flush));
    return err == ERR_NONE ? log_checkpoint(log) : err;
}

/* --- Its role --- */

static bool contains(const int32_t *ids, int count, int n)
{
    for (int i = 0; i < count; i++)
        if (ids[i] == n)
            return true;
    return false;
}

static void state_of(const struct image_partition *p, int self, struct partition_state *out)
{
    *out = (struct partition_state){.leader = p->leader,
                                    .leader_epoch = p->leader_epoch,
                                    .partition_epoch = p->partition_epoch,
                                    .replicas_count = p->replicas_count,
                                    .isr_count = p->isr_count,
                                    .eligible = contains(p->elr, p->elr_count, self),
                                    .sure = partition_is_sure_of(p, self)};
    out->successor =
        (struct partition_successor){p->successor >= 0, image_leader_moves_away(p), p->successor};
    memcpy(out->replicas, p->replicas, (size_t)p->replicas_count * sizeof(int32_t));
    memcpy(out->isr, p->isr, (size_t)p->isr_count * sizeof(int32_t));
}

void replica_apply(struct sim *s, struct replica *r, const struct image *img)
{
    int n = r->node;
    const struct image_topic *topic = image_find_topic(img, SLICE(TOPIC));
    const struct image_partition *p = image_find_partition(topic, r->index);
    struct partition_config config = config_of(s, img);
    struct partition_effects fx = {0};
    struct partition_state state;
    if (p == nullptr || r->leaving)
        return;
    if (!contains(p->replicas, p->replicas_count, n)) {
        r->leaving = r->hosts;
        return;
    }
    r->hosts = true;
    state_of(p, n, &state);
    state.absent = partition_absent(img, topic, r->index);
    config.min_insync_replicas =
        min_isr_of(img, config.min_insync_replicas, p->replicas_count, p->adding_count);
    open_again(s, r, &config, &state);
    if (r->offline || disk_stopped(s->nodes[n].disk))
        return;
    partition_configure(r->partition, &config);
    enum error_code err = partition_apply(r->partition, &state, s->now_ms, &fx);
    if (disk_stopped(s->nodes[n].disk))
        return;
    replica_react(s, r, &fx);
    if (fx.role_changed) {
        trace(s, "node %d %s partition %d in epoch %d (leader %d): end=%lld watermark=%lld", n,
              state.leader == n ? "leads" : "follows", r->index, state.leader_epoch, state.leader,
              (long long)log_end_offset(partition_log(r->partition)),
              (long long)partition_high_watermark(r->partition));
        provoke(s, n, state.leader >= 0 ? state.leader : n);
    }
    if (partition_role(r->partition) == PARTITION_LEADER)
        check_leads(s, r);
    replica_storage(s, r, err, "a role");
}

/* Deletes the log of a partition that moved away. If it moves back, it starts with an empty log. */
static void leave(struct sim *s, struct replica *r)
{
    struct node *node = &s->nodes[r->node];
    trace(s, "node %d deletes its replica of partition %d", r->node, r->index);
    struct folder_replica place = place_of(r, nullptr);
    r->partition = nullptr;
    r->hosts = false;
    r->renewed = true; /* if its folder cannot be renamed now, that is tried again */
    if (!folder_remove(node->folder, &place)) {
        if (!disk_is_faulty(node->disk) && !disk_has_failed(node->disk))
            fail(s, "node %d cannot delete its replica", r->node);
        node_crash(s, r->node, false);
        return;
    }
    disk_free(r->before);
    r->before = nullptr;
    replica_open(s, r);
    s->seen.moved++;
    operator_undo(s, r);
    replica_apply(s, r, node->wired);
}

/* --- Steps --- */

static void tick(struct sim *s, struct replica *r)
{
    struct partition_effects fx = {0};
    bool settled = r->settled;
    partition_tick(r->partition, s->now_ms, &fx);
    if (settled && (fx.propose || fx.watermark_advanced))
        fail(s, "node %d: partition %d was settled, and needed a tick", r->node, r->index);
    settled = settled || partition_is_settled(r->partition, s->now_ms);
    replica_react(s, r, &fx);
    r->settled = settled;
    flush_start(s, r);
}

void replica_remove_deleted(struct sim *s, struct replica *r)
{
    if (!r->offline)
        log_remove_deleted(partition_log(r->partition), node_age(s, r->node).ms);
}

static void elect_uncleanly(struct sim *s, int index)
{
    struct buffer command = {0};
    struct command_partition which = {SLICE(TOPIC), index};
    command_encode_elect_leaders(&command, &(struct elect_leaders){true, &which, 1});
    quorum_command(s, &command);
}

/* The last replica in sync is damaged. The operator restores what its disk lost. If the whole disk
 * is gone, an unclean election has to find another replica with all records. */
static void operator_help(struct sim *s, struct replica *r)
{
    if (r->before != nullptr || !s->nodes[r->node].new_disk)
        node_put_back(s, r);
    else if (s->now_ms % RETRY_MS == 0)
        elect_uncleanly(s, r->index);
}

/* After the faults end, the node of an offline replica is restarted. If the replica is damaged and
 * no replica can lead, the operator helps. */
static void offline_heal(struct sim *s, struct replica *r)
{
    const struct image_partition *p = committed_partition(s, r->index);
    const struct node *node = &s->nodes[r->node];
    struct folder_replica place = place_of(r, nullptr);
    bool damaged = folder_is_damaged(node->folder, &place);
    if (!folder_has(node->folder, &place) && node->wired == nullptr)
        return; /* it waits for the metadata */
    if (!damaged && s->now_ms - node->up_ms > RESTART_MS &&
        !folder_awaits_doubt(node->folder, &place))
        node_crash(s, r->node, false);
    else if (damaged && p != nullptr && p->leader < 0 && s->plan.script == nullptr &&
             s->now_ms > s->healing_ms + PUT_BACK_MS)
        operator_help(s, r);
}

static void offline_step(struct sim *s, struct replica *r)
{
    struct node *node = &s->nodes[r->node];
    if (r->partition != nullptr && !r->flushing) {
        struct folder_replica place = place_of(r, nullptr);
        folder_take_offline(node->folder, &place);
        r->partition = nullptr;
    }
    if (r->partition == nullptr && node->wired != nullptr && s->now_ms - r->tried_ms > RETRY_MS)
        replica_apply(s, r, node->wired);
    if (r->offline && s->healing)
        offline_heal(s, r);
}

/* A damaged replica that is in the ISR again has all its data, so the saved copy is dropped. */
static void harm_step(struct sim *s, struct replica *r)
{
    const struct image_partition *p = committed_partition(s, r->index);
    if (r->before == nullptr || p == nullptr || !node_registered(s, r->node, s->img))
        return;
    for (int i = 0; i < p->isr_count && r->before != nullptr; i++)
        if (p->isr[i] == r->node && p->leader >= 0 && partition_is_sure_of(p, r->node) &&
            partition_role(r->partition) != PARTITION_NONE) {
            disk_free(r->before);
            r->before = nullptr;
        }
}

void replica_step(struct sim *s, struct replica *r)
{
    struct node *node = &s->nodes[r->node];
    if (!r->offline && log_is_failed(partition_log(r->partition)) && !disk_stopped(node->disk))
        log_failed(s, r); /* an operation whose error is ignored may have failed it */
    if (!node->up)
        return;
    if (r->leaving && !r->flushing) {
        leave(s, r);
        if (!node->up)
            return;
    }
    if (r->offline)
        offline_step(s, r);
    if (!node->up || r->offline)
        return;
    harm_step(s, r);
    if (s->plan.fetching == FETCH_SINGLY)
        fetch_send(s, r);
    if (s->now_ms % 50 == r->node)
        tick(s, r);
    if (s->now_ms % 250 == r->node)
        (void)partition_apply_retention(r->partition, node_age(s, r->node));
    produce_check(s, r);
}
