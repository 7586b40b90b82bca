/* Injects faults and advances the simulated time. */
#include "tests/sim/sim.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "coord/image/best_log.h"

constexpr int HEALTHY_MS = 700; /* the run ends once the cluster was healthy for this long */
constexpr int AFTER_FAULTS_MS = 1200;

void fail(struct sim *s, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    journal_fail(s->failure, s->now_ms, fmt, args);
    va_end(args);
}

void trace(const struct sim *s, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    journal_line(s->now_ms, fmt, args);
    va_end(args);
}

/* --- Faults --- */

static bool due(struct sim *s, enum fault kind)
{
    int every_ms = s->plan.every_ms[kind];
    return every_ms > 0 && rng_below(&s->faults, (uint64_t)every_ms) == 0;
}

static int any_node(struct sim *s)
{
    return (int)rng_below(&s->faults, (uint64_t)s->plan.nodes);
}

bool may_lose(const struct sim *s, int n)
{
    for (int i = 0; i < s->plan.nodes; i++)
        if (i != n && s->nodes[i].lossy)
            return false;
    return committed_topic(s) != nullptr;
}

bool may_crash(const struct sim *s, int n)
{
    return !s->plan.write_caching || may_lose(s, n);
}

static void crash_step(struct sim *s)
{
    int n = any_node(s);
    if (due(s, FAULT_CRASH) && may_crash(s, n))
        node_crash(s, n, false);
    n = any_node(s);
    if (due(s, FAULT_CRASH_INSIDE) && s->nodes[n].up && may_crash(s, n)) {
        node_mark_crash(s, n); /* from now on no other node may lose data */
        disk_stop_after(s->nodes[n].disk, (int)rng_below(&s->faults, 12));
    }
    n = any_node(s);
    if (due(s, FAULT_WIPE) && may_lose(s, n))
        node_crash(s, n, true);
    if (due(s, FAULT_POWER)) {
        s->seen.power_losses++;
        quorum_replace_controller(s);
        for (int i = 0; i < s->plan.nodes; i++)
            node_crash(s, i, false);
    }
    n = any_node(s);
    if (due(s, FAULT_STOP) && s->nodes[n].up) {
        s->nodes[n].stopping = true;
        s->nodes[n].stop_by_ms = s->now_ms + 1500;
    }
}

static void clock_step(struct sim *s)
{
    if (due(s, FAULT_CLOCK))
        clock_jump(s, any_node(s));
}

static void pause_step(struct sim *s)
{
    struct node *node = &s->nodes[any_node(s)];
    if (due(s, FAULT_PAUSE) && node->up) {
        node->paused = true;
        node->resume_ms = s->now_ms + 50 + (int64_t)rng_below(&s->faults, 2000);
        trace(s, "node %d pauses until %lld", (int)(node - s->nodes), (long long)node->resume_ms);
    }
    node = &s->nodes[any_node(s)];
    if (due(s, FAULT_FULL)) {
        s->seen.full_disks++;
        node->full = true;
        node->full_until_ms = s->now_ms + 50 + (int64_t)rng_below(&s->faults, 1500);
        trace(s, "node %d: disk full until %lld", (int)(node - s->nodes),
              (long long)node->full_until_ms);
        disk_set_full(node->disk, true);
    }
    node = &s->nodes[any_node(s)];
    if (due(s, FAULT_SLOW)) {
        s->seen.slow_nodes++;
        node->slow_until_ms = s->now_ms + 100 + (int64_t)rng_below(&s->faults, 3000);
        trace(s, "node %d is slow until %lld", (int)(node - s->nodes),
              (long long)node->slow_until_ms);
    }
    node = &s->nodes[any_node(s)];
    if (due(s, FAULT_SYNC))
        disk_fail_sync(node->disk);
    node = &s->nodes[any_node(s)];
    if (due(s, FAULT_ERROR)) {
        int err = rng_below(&s->faults, 2) == 0 ? -EIO : -EMFILE;
        disk_fail_after(node->disk, (int)rng_below(&s->faults, 30), err);
    }
}

static void cut(struct sim *s, int from, int to, int64_t until_ms)
{
    trace(s, "link %d -> %d is cut until %lld", from, to, (long long)until_ms);
    s->cut_until[from + 2][to + 2] = until_ms;
}

static void stall(struct sim *s, int from, int to, int64_t until_ms)
{
    trace(s, "link %d -> %d stalls until %lld", from, to, (long long)until_ms);
    s->stalled_until[from + 2][to + 2] = until_ms;
}

static void net_step(struct sim *s)
{
    int n = any_node(s), other = (int)rng_below(&s->faults, (uint64_t)s->plan.nodes + 1) - 1;
    int64_t until_ms = s->now_ms + 80 + (int64_t)rng_below(&s->faults, 2500);
    int ways = (int)rng_below(&s->faults, 4);
    if (due(s, FAULT_CUT) && n != other) {
        if (ways != 1)
            cut(s, n, other, until_ms);
        if (ways != 2)
            cut(s, other, n, until_ms);
        for (int i = CONTROLLER; ways == 3 && i < s->plan.nodes; i++) { /* from all others */
            s->cut_until[n + 2][i + 2] = s->cut_until[i + 2][n + 2] = until_ms;
        }
    }
    int from = (int)rng_below(&s->faults, (uint64_t)s->plan.nodes + 2) - 2;
    if (due(s, FAULT_STALL) && from != n)
        stall(s, from, n, until_ms);
}

static int any_partition(struct sim *s)
{
    return (int)rng_below(&s->faults, (uint64_t)s->plan.partitions);
}

static void reassign(struct sim *s, int index, const int32_t ids[REPLICAS])
{
    struct buffer move = {0};
    struct alter_reassignment to = {.topic = SLICE(TOPIC),
                                    .partition = index,
                                    .replicas = (int32_t *)ids,
                                    .replicas_count = REPLICAS,
                                    .allow_factor_change = true};
    command_encode_alter_reassignment(&move, &to);
    quorum_command(s, &move);
}

/* Reorders the replicas, and elects the preferred leader. */
static void operator_elect(struct sim *s)
{
    int index = any_partition(s);
    const struct image_partition *p = committed_partition(s, index);
    struct buffer command = {0};
    struct command_partition which = {SLICE(TOPIC), index};
    struct elect_leaders elect = {.partitions = &which, .partitions_count = 1};
    int32_t ids[REPLICAS];
    int k = (int)rng_below(&s->faults, REPLICAS);
    memcpy(ids, p->replicas, sizeof(ids)); /* the target replicas, if a move is under way */
    ids[0] = p->replicas[k];
    ids[k] = p->replicas[0];
    reassign(s, index, ids);
    command_encode_elect_leaders(&command, &elect);
    quorum_command(s, &command);
}

/* Drains one node. Another node takes its replica, at a random position in the list. */
static void operator_move(struct sim *s)
{
    int32_t ids[REPLICAS];
    int without = any_node(s), first = any_node(s), count = 0, index = any_partition(s);
    if (s->plan.nodes <= REPLICAS)
        return;
    for (int i = 0; i < s->plan.nodes; i++) {
        int n = (first + i) % s->plan.nodes;
        if (n != without)
            ids[count++] = n;
    }
    trace(s, "partition %d moves to %d,%d,%d", index, ids[0], ids[1], ids[2]);
    reassign(s, index, ids);
}

void operator_undo(struct sim *s, const struct replica *r)
{
    const struct image_partition *p = committed_partition(s, r->index);
    int32_t ids[REPLICAS];
    if (s->healing || p->replicas_count != REPLICAS || rng_below(&s->faults, 2) == 0)
        return;
    memcpy(ids, p->replicas, sizeof(ids));
    size_t k = rng_below(&s->faults, REPLICAS);
    k = ids[k] == p->leader ? (k + 1) % REPLICAS : k;
    ids[k] = r->node;
    trace(s, "partition %d moves back to %d,%d,%d", r->index, ids[0], ids[1], ids[2]);
    reassign(s, r->index, ids);
    /* The last fetch of the old replica may arrive after the new replica exists. */
    if (s->plan.every_ms[FAULT_STALL] > 0 && p->leader >= 0)
        stall(s, r->node, p->leader, s->now_ms + 30 + (int64_t)rng_below(&s->faults, 200));
}

static void operator_min_isr(struct sim *s)
{
    struct buffer command = {0};
    struct command_config_op op = {SLICE("min.insync.replicas"), CONFIG_SET,
                                   rng_below(&s->faults, 2) ? SLICE("2") : SLICE("1")};
    struct alter_configs c = {.topic = SLICE(TOPIC), .ops = &op, .ops_count = 1};
    command_encode_alter_configs(&command, &c);
    quorum_command(s, &command);
}

static void operator_delete(struct sim *s)
{
    int index = any_partition(s);
    const struct replica *r = leading_replica(s, index);
    struct promises *promises = &s->promises[index];
    if (r == nullptr || s->nodes[r->node].paused || s->nodes[r->node].full)
        return;
    int64_t start = log_start_offset(partition_log(r->partition)), now_start;
    int64_t watermark = partition_high_watermark(r->partition);
    int64_t offset = start + (int64_t)rng_below(&s->faults, (uint64_t)(watermark - start) + 1);
    promises->delete_offset = MAX(promises->delete_offset, offset); /* even if the deletion fails */
    if (partition_delete_records(r->partition, offset, &now_start) == ERR_NONE) {
        s->seen.deletes++;
        trace(s, "partition %d: records below %lld are deleted", index, (long long)offset);
    }
}

static void operator_step(struct sim *s)
{
    if (committed_topic(s) == nullptr)
        return;
    if (due(s, FAULT_ELECT))
        operator_elect(s);
    if (due(s, FAULT_MOVE))
        operator_move(s);
    if (due(s, FAULT_MIN_ISR))
        operator_min_isr(s);
    if (due(s, FAULT_DELETE))
        operator_delete(s);
    if (due(s, FAULT_CONTROLLER))
        quorum_replace_controller(s);
}

void provoke(struct sim *s, int n, int other)
{
    if (s->healing || (int)rng_below(&s->faults, 100) >= s->plan.provoke_percent)
        return;
    vec_push(&s->provoked, n);
    vec_push(&s->provoked, other);
}

static const enum fault provoked_kinds[] = {FAULT_CRASH, FAULT_WIPE,       FAULT_PAUSE, FAULT_CUT,
                                            FAULT_STALL, FAULT_CONTROLLER, FAULT_ELECT};

static void provoked_crash(struct sim *s, int victim, int other, bool wipe, int64_t until_ms)
{
    if (wipe ? !may_lose(s, victim) : !may_crash(s, victim))
        return;
    node_crash(s, victim, wipe);
    if (s->plan.every_ms[FAULT_STALL] > 0 && rng_below(&s->faults, 2) == 0)
        stall(s, victim, other, until_ms);
}

/* Injects one of this seed's faults on one of the two nodes, or sometimes on a random node. */
static void provoked_fault(struct sim *s, int n, int other)
{
    bool swap = rng_below(&s->faults, 3) == 0;
    int victim = swap ? n : other, witness = swap ? other : n;
    enum fault kind = provoked_kinds[rng_below(&s->faults, ARRAY_COUNT(provoked_kinds))];
    int64_t until_ms = s->now_ms + 50 + (int64_t)rng_below(&s->faults, 1500);
    if (rng_below(&s->faults, 5) == 0)
        victim = (int)rng_below(&s->faults, REPLICAS);
    struct node *node = &s->nodes[victim];
    if (s->plan.every_ms[kind] == 0 || !node->up)
        return;
    trace(s, "provoked: fault %d on node %d", kind, victim);
    if (kind == FAULT_CRASH || kind == FAULT_WIPE) {
        provoked_crash(s, victim, witness, kind == FAULT_WIPE, until_ms);
    } else if (kind == FAULT_PAUSE) {
        node->paused = true;
        node->resume_ms = until_ms;
    } else if (kind == FAULT_CUT) {
        cut(s, victim, CONTROLLER, until_ms);
        if (rng_below(&s->faults, 2) == 0)
            cut(s, CONTROLLER, victim, until_ms);
    } else if (kind == FAULT_STALL) {
        stall(s, rng_below(&s->faults, 2) ? witness : CONTROLLER, victim, until_ms);
    } else if (kind == FAULT_CONTROLLER) {
        quorum_replace_controller(s);
    } else {
        operator_elect(s);
    }
}

static void provoked_step(struct sim *s)
{
    while (s->provoked.count > 0) {
        int other = s->provoked.items[--s->provoked.count];
        provoked_fault(s, s->provoked.items[--s->provoked.count], other);
    }
}

static void heal(struct sim *s)
{
    s->healing = true;
    s->healing_ms = s->now_ms;
    memset(s->cut_until, 0, sizeof(s->cut_until));
    memset(s->stalled_until, 0, sizeof(s->stalled_until));
    trace(s, "faults end");
}

/* --- Steps --- */

/* Whether a replica's loss is repaired: it is in the ISR again, or it moved away and other replicas
 * have the data. An offline replica is not repaired, although it stays in the ISR until the
 * controller learns of it. */
static bool is_whole(const struct image_partition *p, const struct replica *r)
{
    int n = r->node;
    bool replica = false;
    if (r->offline)
        return false;
    for (int i = 0; i < p->replicas_count; i++)
        replica = replica || p->replicas[i] == n;
    for (int i = 0; i < p->isr_count; i++)
        if (p->isr[i] == n)
            return p->leader >= 0 && partition_is_sure_of(p, n);
    return !replica && p->isr_count >= 2 && p->leader >= 0;
}

/* A node stops being lossy once all its replicas are repaired under its new registration. */
static void lossy_step(struct sim *s)
{
    for (int n = 0; committed_topic(s) != nullptr && n < s->plan.nodes; n++) {
        struct node *node = &s->nodes[n];
        if (!node->lossy || !node->up || disk_is_faulty(node->disk) ||
            !node_registered(s, n, s->img))
            continue;
        node->lossy = false;
        for (int i = 0; i < s->plan.partitions; i++)
            node->lossy = node->lossy || !is_whole(committed_partition(s, i), &node->replicas[i]);
    }
}

static void deliver(struct sim *s, struct message *m)
{
    if (m->to == CLIENT) {
        client_take(s, m);
    } else if (m->to != CONTROLLER) {
        if (s->nodes[m->to].up && m->incarnation == s->nodes[m->to].incarnation)
            node_take(s, m->to, m);
    } else if (m->kind == MSG_HELLO) {
        quorum_hello(s, m);
    } else {
        quorum_batch(s, m);
    }
}

static void step(struct sim *s)
{
    struct message *m;
    if (!s->healing &&
        (s->plan.script != nullptr ? s->plan.script(s) : s->now_ms >= FAULTS_UNTIL_MS))
        heal(s);
    if (!s->healing && s->now_ms > 400) {
        crash_step(s);
        pause_step(s);
        clock_step(s);
        net_step(s);
        operator_step(s);
    }
    if (!s->healing && s->plan.step != nullptr)
        s->plan.step(s);
    quorum_step(s);
    if (s->beyond_promise)
        return;
    for (int n = 0; n < s->plan.nodes; n++)
        node_step(s, n);
    client_step(s);
    txn_step(s);
    while (s->failure[0] == 0 && !s->beyond_promise && (m = next_message(s)) != nullptr) {
        deliver(s, m);
        message_free(m);
        for (int i = 0; i < s->plan.partitions; i++)
            check_always(s, i);
        provoked_step(s);
    }
    lossy_step(s);
    if (s->now_ms % 50 == 0 && !s->beyond_promise)
        check_replicas(s, (int)(s->now_ms / 50 % s->plan.partitions));
}

static void sim_init(struct sim *s, uint64_t seed, const struct plan *plan)
{
    memset(s, 0, sizeof(*s));
    folder_init();
    s->seed = seed;
    s->plan = *plan;
    rng_init(&s->net, seed * 3 + 1);
    rng_init(&s->faults, seed * 3 + 2);
    rng_init(&s->load, seed * 3 + 3);
    rng_init(&s->txn, seed * 3 + 4);
    FOR_EACH (promises, s->promises, PARTITIONS_MAX)
        memset(promises->leader_of_epoch, 0xff, sizeof(promises->leader_of_epoch));
    quorum_init(s);
    client_init(s);
    txn_init(s);
    for (int n = 0; n < s->plan.nodes; n++) {
        s->nodes[n].disk = disk_new();
        s->nodes[n].fs = disk_fs(s->nodes[n].disk);
        for (int i = 0; i < PARTITIONS_MAX; i++)
            s->nodes[n].replicas[i].node = n, s->nodes[n].replicas[i].index = i;
        s->nodes[n].broker_epoch = s->nodes[n].former_epoch = -1;
        node_start(s, n);
    }
}

static void sim_deinit(struct sim *s)
{
    struct counters seen = s->seen;
    for (int n = 0; n < s->plan.nodes; n++)
        node_crash(s, n, false);
    s->seen = seen;
    for (size_t i = 0; i < s->messages.count; i++)
        message_free(s->messages.items[i]);
    vec_deinit(&s->messages);
    vec_deinit(&s->provoked);
    for (int n = 0; n < s->plan.nodes; n++) {
        disk_free(s->nodes[n].disk);
        disk_free(s->nodes[n].image);
        vec_deinit(&s->nodes[n].queue);
        FOR_EACH (r, s->nodes[n].replicas, PARTITIONS_MAX) {
            vec_deinit(&r->parked);
            disk_free(r->before);
        }
    }
    quorum_deinit(s);
    vec_deinit(&s->acked);
    FOR_EACH (promises, s->promises, PARTITIONS_MAX)
        vec_deinit(&promises->truth);
    vec_deinit(&s->producer_ids);
    vec_deinit(&s->txn_records);
    vec_deinit(&s->decisions);
    vec_deinit(&s->txn_commits);
}

bool sim_run(struct sim *s, uint64_t seed, const struct plan *plan)
{
    bool over = false;
    sim_init(s, seed, plan);
    for (s->now_ms = 1; s->now_ms < END_MS + plan->more_ms && s->failure[0] == 0 && !over;
         s->now_ms++) {
        step(s);
        if (!s->healing || !is_healthy(s))
            s->healthy_since_ms = s->now_ms;
        over = s->beyond_promise || (s->now_ms > s->healing_ms + AFTER_FAULTS_MS &&
                                     s->now_ms - s->healthy_since_ms > HEALTHY_MS);
    }
    if (s->failure[0] == 0 && !over)
        fail(s, "the cluster is not well again: %s", s->ill);
    if (s->failure[0] == 0 && !s->beyond_promise)
        for (int i = 0; i < s->plan.partitions; i++)
            check_end(s, i);
    if (s->failure[0] == 0 && !s->beyond_promise && plan->txns)
        check_txn_copies(s);
    s->seen.simulated_ms = s->now_ms;
    sim_deinit(s);
    return s->failure[0] == 0;
}
