/* The plan, a controller that decides at once, faults, and the main loop. */
#include <stdio.h>

#include "coord/image/image_resources.h"
#include "coord/image/level.h"
#include "proto/base/ids.h"
#include "replication/log/log_txn.h"
#include "tests/sim/tier/world.h"

#define STEP_MS         20
#define FAULTS_UNTIL_MS 20000
#define WRITES_UNTIL_MS 22000
#define END_MS          300000

static const char *const names[COUNTERS] = {
    "writes",    "elections",       "unclean",      "crashes",       "freezes",      "moves",
    "switches",  "commits",         "fenced",       "late_puts",     "pages",        "expired",
    "deleted",   "tails",           "remote_reads", "remote_aborts", "remote_times", "read_errors",
    "compacted", "tombstones_gone", "markers_gone", "copied_anew",   "simulated_ms"};

void fail(struct world *w, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    journal_fail(w->failure, w->now_ms, fmt, args);
    va_end(args);
}

void trace(const struct world *w, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    journal_line(w->now_ms, fmt, args);
    va_end(args);
}

int draw(struct world *w, int below)
{
    return (int)rng_below(&w->rng, (uint64_t)below);
}

static void plan_compaction(struct world *w, bool late)
{
    struct log_config *c = &w->config.log;
    w->compacts = c->compact_enabled = true;
    w->fault_ms *= late ? 1 : 2;
    w->store_ms = 21 + w->store_ms / 8; /* so that several rounds run between the faults */
    w->map_bytes = 500 << draw(w, 4);
    w->late_ms = late ? 8000 + draw(w, 8000) : 0;
    w->point_ms = w->away_ms == 1000 && !late && !w->switches ? 3000 : 0;
    w->wrong_node = w->away_ms == 2000 ? 0 : -1;
    c->tier.enabled = !late;
    c->retention_bytes = -1;
    c->retention_ms = late ? -1 : c->retention_ms;
    c->delete_enabled = c->retention_ms >= 0;
    c->delete_retention_ms = 200 << draw(w, 4);
    c->min_compaction_lag_ms = draw(w, 3) == 0 ? 1500 : 0;
    c->min_cleanable_dirty_ratio = draw(w, 3) * 0.25;
    c->max_compaction_lag_ms = c->min_cleanable_dirty_ratio > 0 ? 4000 : INT64_MAX;
}

static void plan_draw(struct world *w, uint64_t seed)
{
    rng_init(&w->rng, seed);
    w->fault_ms = 300 << draw(w, 3);
    w->away_ms = 1000 << draw(w, 3);
    w->store_ms = 20 << draw(w, 4);
    int kind = draw(w, 4);
    w->unclean = kind == 0;
    w->switches = kind == 1;
    w->config = (struct partition_config){.log = log_config_default(),
                                          .min_insync_replicas = 1,
                                          .unclean_elections = w->unclean,
                                          .replica_lag_time_max_ms = INT32_MAX};
    struct log_config *c = &w->config.log;
    c->segment_bytes = 1000;
    c->file_delete_delay_ms = 0;
    c->retention_ms = draw(w, 4) == 0 ? 4000 + draw(w, 8000) : -1;
    c->retention_bytes = draw(w, 4) == 0 ? 3000 + draw(w, 10000) : -1;
    c->tier = (struct log_tier_config){.enabled = true,
                                       .local_ms = draw(w, 2) == 0 ? 500 : 4000,
                                       .local_bytes = draw(w, 2) == 0 ? 0 : 3000};
    if (seed % 3 == 0)
        plan_compaction(w, kind == 2);
}

static void print_plan(uint64_t seed)
{
    struct world w = {0};
    plan_draw(&w, seed);
    printf("plan: fault_ms=%d away_ms=%d store_ms=%d unclean=%d switches=%d retention_ms=%lld "
           "retention_bytes=%lld compacts=%d late_ms=%lld map_bytes=%d\n",
           w.fault_ms, w.away_ms, w.store_ms, w.unclean, w.switches,
           (long long)w.config.log.retention_ms, (long long)w.config.log.retention_bytes,
           w.compacts, (long long)w.late_ms, w.map_bytes);
}

/* --- The metadata. Only the head goes through the real state machine. --- */

static struct image_topic *topic_of(struct world *w)
{
    return image_edit_topic(w->metadata->img, TOPIC_ID);
}

static void metadata_make(struct world *w)
{
    struct image_topic *topic = image_topic_new(SLICE("t"), TOPIC_ID, 1);
    image_partition_init(&topic->partitions[0], (int32_t[]){0}, 1);
    configs_put(&topic->configs, &topic->configs_count, TIER_ENABLE,
                w->config.log.tier.enabled ? SLICE("true") : SLICE("false"));
    w->metadata = metadata_new();
    image_put_topic(w->metadata->img, topic);
    metadata_load_resource(w->metadata, RESOURCE_TIER, TIER_RESOURCE,
                           (struct image_config){SLICE(TIER_STORES), SLICE("id")});
    metadata_load_resource(
        w->metadata, RESOURCE_FEATURE, FEATURES_RESOURCE,
        (struct image_config){SLICE(LEVEL_FEATURE), w->fault_ms == 600 ? SLICE("4") : SLICE("5")});
}

struct partition_tier head_now(const struct world *w)
{
    const struct image_tier *t = w->metadata->img->topics[0]->partitions[0].tier;
    return t == NULL
               ? (struct partition_tier){0}
               : (struct partition_tier){t->version,    t->life,  t->start_offset, t->end_offset,
                                         t->last_epoch, t->index, false,           0};
}

enum error_code metadata_commit(struct world *w, const struct tier_commit *c)
{
    struct changes changes = {0};
    topic_of(w)->partitions[0].leader_epoch = w->state.leader_epoch;
    if (w->compacts)
        check_named(w); /* notes what was named until now */
    enum error_code err =
        apply_tier_commit(&(struct apply){.m = w->metadata, .changes = &changes}, c);
    vec_deinit(&changes.list);
    trace(w, "commit in epoch %d on version %lld: %lld to %lld, %s", c->leader_epoch,
          (long long)c->version, (long long)c->start_offset, (long long)c->end_offset,
          error_name(err));
    if (err == ERR_NONE && c->leader_epoch < w->state.leader_epoch)
        fail(w, "a replaced leader has changed the head");
    w->counters[COMMITS] += err == ERR_NONE;
    w->counters[FENCED] += err == ERR_FENCED_LEADER_EPOCH;
    w->counters[COPIED_ANEW] += err == ERR_NONE && c->end_offset < 0 && w->config.log.tier.enabled;
    bool left = err == ERR_NONE && c->end_offset < 0 && !w->config.log.tier.enabled;
    FOR_EACH (n, w->state.isr, left ? w->state.isr_count : 0) {
        const struct partition *p = w->nodes[*n].r.partition;
        if (p != NULL && log_start_offset(p->log) > head_now(w).start_offset)
            fail(w, "the store is given up, and node %d lacks some of its records", *n);
    }
    check_named(w);
    if (w->compacts && err == ERR_NONE)
        keys_check_store(w, false);
    return err;
}

static void switch_tier(struct world *w)
{
    struct changes changes = {0};
    struct image_topic *topic = topic_of(w);
    bool on = w->config.log.tier.enabled = !w->config.log.tier.enabled;
    trace(w, "the tier is switched %s", on ? "on" : "off");
    configs_put(&topic->configs, &topic->configs_count, TIER_ENABLE,
                on ? SLICE("true") : SLICE_NULL);
    if (w->late_ms == 0)
        w->local_only_until = on ? (int64_t)w->truth.count : INT64_MAX;
    topic->partitions[0].leader = w->state.leader;
    topic->partitions[0].leader_epoch = w->state.leader_epoch;
    tier_switch(&(struct apply){.m = w->metadata, .changes = &changes}, TOPIC_ID, on);
    w->state.partition_epoch += topic_of(w)->partitions[0].leader_epoch - w->state.leader_epoch;
    w->state.leader_epoch = topic_of(w)->partitions[0].leader_epoch;
    vec_deinit(&changes.list);
    w->counters[SWITCHES]++;
}

/* --- The controller --- */

bool in_isr(const struct world *w, int n)
{
    return ids_contain(w->state.isr, w->state.isr_count, n);
}

static bool hosts(const struct world *w, int n)
{
    return ids_contain(w->state.replicas, w->state.replicas_count, n);
}

static bool runs(const struct world *w, int n)
{
    return w->nodes[n].r.partition != NULL && w->now_ms >= w->nodes[n].frozen_until_ms;
}

void leader_react(struct world *w, int n, const struct partition_effects *fx)
{
    const struct isr_proposal *to = &fx->proposal;
    truth_learn(w, n);
    if (!fx->propose || to->partition_epoch != w->state.partition_epoch)
        return;
    memcpy(w->state.isr, to->isr, sizeof(w->state.isr));
    w->state.isr_count = to->isr_count;
    w->state.partition_epoch++;
    trace(w, "node %d joins the ISR", to->isr[to->isr_count - 1]);
    check_producer(w, to->isr[to->isr_count - 1]);
}

static void elect(struct world *w, int n)
{
    w->state.leader = n;
    w->state.leader_epoch++;
    w->state.partition_epoch++;
    w->last_leader = n >= 0 ? n : w->last_leader;
    w->counters[ELECTIONS] += n >= 0;
    trace(w, "node %d leads in epoch %d", n, w->state.leader_epoch);
}

/* The last member stays in the ISR. */
static void fence(struct world *w, int n)
{
    int kept = 0, next = -1;
    for (int other = 0; other < NODES; other++)
        next = other != n && in_isr(w, other) && runs(w, other) ? other : next;
    for (int i = 0; i < w->state.isr_count; i++)
        if (w->state.isr[i] != n || w->state.isr_count == 1)
            w->state.isr[kept++] = w->state.isr[i];
    w->state.isr_count = kept;
    w->state.partition_epoch++;
    if (n == w->state.leader)
        elect(w, next);
}

/* --- Faults --- */

static void crash(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    trace(w, "node %d crashes", n);
    disk_stop_after(node->disk, 0);
    node_close(w, n);
    disk_crash(node->disk, &w->rng);
    node->back_ms = w->now_ms + draw(w, w->away_ms);
    node->never_crashed = false;
    w->counters[CRASHES]++;
    fence(w, n);
}

static void start(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    if (node->disk == NULL || (!in_isr(w, n) && draw(w, 3) == 0)) {
        if (node->disk != NULL)
            disk_free(node->disk);
        node->disk = disk_new();
        node->never_crashed = true;
    }
    trace(w, "node %d starts%s", n, node->never_crashed ? " empty" : "");
    node_open(w, n);
}

static void move(struct world *w, int n)
{
    int to = 0;
    while (hosts(w, to))
        to++;
    trace(w, "the replica of node %d moves to node %d", n, to);
    if (w->nodes[n].r.partition != NULL)
        crash(w, n);
    FOR_EACH (id, w->state.replicas, w->state.replicas_count)
        *id = *id == n ? to : *id;
    w->state.partition_epoch++;
    w->counters[MOVES]++;
}

static void elect_unclean(struct world *w, int n)
{
    w->state.isr[0] = n;
    w->state.isr_count = 1;
    elect(w, n);
    node_apply(w, n);
    truth_cut(w, n);
    w->counters[UNCLEAN]++;
}

static void delete_records(struct world *w, int n)
{
    struct partition *p = w->nodes[n].r.partition;
    struct tier_commit c = {
        .topic_id = TOPIC_ID, .leader_epoch = p->state.leader_epoch, .version = TIER_RAISE_START};
    int64_t offset = draw(w, (int)p->high_watermark + 1);
    if (partition_delete_records(p, offset, &c.start_offset) == ERR_NONE && partition_is_tiered(p))
        (void)metadata_commit(w, &c);
}

static void fault(struct world *w)
{
    int n = w->state.replicas[draw(w, w->state.replicas_count)], kind = draw(w, 20);
    if (kind < 2) {
        w->outage_until_ms = w->now_ms + draw(w, 2000);
    } else if (kind == 2 && w->switches) {
        switch_tier(w);
    } else if (kind == 3 && (!in_isr(w, n) || w->state.isr_count > 1)) {
        move(w, n);
    } else if (!runs(w, n)) {
        return;
    } else if (kind == 4 || kind == 5) {
        crash(w, n);
    } else if (kind == 6) {
        disk_stop_after(w->nodes[n].disk, draw(w, 40));
    } else if (kind > 6 && kind < 11) {
        trace(w, "node %d freezes", n);
        w->nodes[n].frozen_until_ms = w->now_ms + draw(w, w->away_ms);
        w->counters[FREEZES]++;
        fence(w, n);
    } else if (kind == 11 && n == w->state.leader &&
               w->now_ms >= w->late_ms + 1000 * (w->late_ms > 0) && draw(w, 2) == 0) {
        delete_records(w, n);
    } else if (kind > 11 && in_isr(w, n) && n != w->state.leader) {
        elect(w, n);
    } else if (kind > 11 && !in_isr(w, n) && w->unclean && !disk_is_faulty(w->nodes[n].disk)) {
        elect_unclean(w, n);
    }
}

/* --- The main loop --- */

/* A first copy waits for open transactions, and compaction waits for it. A real coordinator ends
 * them after their timeout. Here the producers go on until they have ended them. */
static bool producers_write(const struct world *w, const struct partition *p)
{
    bool open = false;
    for (int producer = 0; producer < PRODUCERS; producer++)
        open = open || log_txn_is_open(p->log, producer, 0);
    return w->now_ms < WRITES_UNTIL_MS || (open && partition_tier_is_first_copy(p));
}

static void node_step(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    if (node->r.partition == NULL && w->now_ms >= node->back_ms)
        start(w, n);
    if (!runs(w, n))
        return;
    if (!partition_invariant(node->r.partition))
        fail(w, "node %d has an offset above the end of its log", n);
    if (w->state.leader < 0 && in_isr(w, n))
        elect(w, n);
    if (draw(w, 4) == 0) /* the metadata reaches each node late */
        node_apply(w, n);
    truth_learn(w, n);
    if (partition_role(node->r.partition) != PARTITION_LEADER)
        node_fetch(w, n);
    else if (producers_write(w, node->r.partition) && draw(w, 2) == 0)
        write_one(w, n);
    node_work(w, n);
    check_read(w, n);
    if (draw(w, 5) == 0)
        check_time(w, n);
}

static void step(struct world *w)
{
    w->now_ms += STEP_MS;
    if (!w->healing && w->now_ms >= FAULTS_UNTIL_MS) {
        w->healing = true;
        FOR_EACH (node, w->nodes, NODES)
            node->reading = 0;
        if (!w->config.log.tier.enabled)
            switch_tier(w);
    }
    if (w->late_ms > 0 && w->now_ms >= w->late_ms && !w->config.log.tier.enabled)
        switch_tier(w);
    if (!w->healing && draw(w, w->fault_ms) < STEP_MS)
        fault(w);
    store_step(w);
    for (int n = 0; n < NODES; n++) {
        if (hosts(w, n))
            node_step(w, n);
        for (int k = 0; k < NODES; k++)
            if (w->nodes[k].r.partition != NULL && disk_stopped(w->nodes[k].disk))
                crash(w, k);
    }
}

/* Returns NULL once everything is uploaded and read, and the store has nothing else. */
static const char *unfinished(struct world *w)
{
    int64_t end = (int64_t)w->truth.count;
    if (w->now_ms < WRITES_UNTIL_MS + 1000 || w->state.isr_count < 3 || w->state.leader < 0)
        return "a replica has not caught up";
    struct partition *leader = w->nodes[w->state.leader].r.partition;
    if (MAX(head_now(w).end_offset, log_start_offset(leader->log)) <
        log_last_stable_offset(leader->log, end))
        return "records were not uploaded";
    struct partition_tier head = head_now(w);
    if (w->compacts && head.start_offset < head.end_offset &&
        tier_compaction_decode(&head.index).cleaned_offset < head.end_offset)
        return "records were not compacted";
    for (int n = 0; n < NODES; n++)
        if (hosts(w, n) && w->nodes[n].reading < end && (!w->unclean || n == w->state.leader))
            return "a consumer has not read all";
    size_t saved = 0;
    FOR_EACH (object, w->objects.items, w->objects.count)
        saved += strstr(object->key, ".head") != NULL;
    return w->events.count > 0 || saved > 1 || check_named(w) + saved != w->objects.count
               ? "the store has garbage"
               : NULL;
}

static bool run(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    struct world w = {.counters = counters, .failure = failure};
    failure[0] = '\0';
    plan_draw(&w, seed);
    metadata_make(&w);
    w.state = (struct partition_state){
        .leader = -1, .replicas = {0, 1, 2}, .replicas_count = 3, .isr_count = 1};
    for (int n = 0; n < NODES; n++)
        w.nodes[n] = (struct node){.w = &w, .id = n};
    const char *missing;
    while ((missing = unfinished(&w)) != NULL && w.now_ms < END_MS && failure[0] == '\0')
        step(&w);
    if (missing != NULL)
        fail(&w, "%s", missing);
    if (w.compacts)
        keys_check_store(&w, true);
    counters[SIMULATED_MS] += w.now_ms;
    for (int n = 0; n < NODES; n++) {
        if (w.nodes[n].r.partition != NULL)
            node_close(&w, n);
        if (w.nodes[n].disk != NULL)
            disk_free(w.nodes[n].disk);
    }
    store_deinit(&w);
    metadata_free(w.metadata);
    vec_deinit(&w.truth);
    return failure[0] == '\0';
}

int main(int argc, char **argv)
{
    return cli_main(&(struct simulation){names, COUNTERS, run, print_plan}, argc, argv);
}
