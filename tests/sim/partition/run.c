/* The plan, faults, and the main loop. */
#include <fnmatch.h>
#include <stdio.h>

#include "coord/image/level.h"
#include "replication/log/log_owner.h"
#include "tests/sim/partition/world.h"

constexpr int END_MS = START_MS + 300000;

#define COUNTER_NAME(name) #name,
static const char *const names[COUNTERS] = {COUNTED(COUNTER_NAME)};

void fail(struct world *w, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    journal_fail(w->failure, w->now_ms - START_MS, fmt, args);
    va_end(args);
}

void trace(const struct world *w, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    journal_line(w->now_ms - START_MS, fmt, args);
    va_end(args);
}

int draw(struct world *w, int below)
{
    return (int)rng_below(&w->rng, (uint64_t)below);
}

static void plan_draw(struct world *w, uint64_t seed)
{
    struct plan *plan = &w->plan;
    rng_init(&w->rng, seed);
    *plan = (struct plan){.level = LEVEL_NOW, .wrong_node = -1};
    plan->mirrors = draw(w, 2) == 0;
    plan->compacts = draw(w, 2) == 0;
    bool tiers = draw(w, plan->mirrors ? 4 : 2) == 0;
    plan->fault_ms = (plan->mirrors ? 200 : 300) << draw(w, 3);
    plan->away_ms = 500 << draw(w, 4);
    plan->unclean = draw(w, 4) == 0;
    plan->deletes = draw(w, plan->compacts ? 4 : 2) == 0;
    plan->tombstones = draw(w, 3) == 0 ? 100 : 3;
    plan->config = (struct partition_config){.log = log_config_default(),
                                             .min_insync_replicas = 1,
                                             .unclean_elections = plan->unclean,
                                             .replica_lag_time_max_ms = 3000};
    plan->config.log.segment_bytes = 900;
    plan->config.log.file_delete_delay_ms = 0;
    plan->config.log.retention_ms = -1;
    plan->config.log.producer_id_expiration_ms = INT32_MAX;
    if (plan->compacts)
        compaction_plan(w);
    if (tiers)
        tier_plan(w);
    if (plan->mirrors)
        mirror_plan(w);
}

static const char *plan_text(const struct plan *p)
{
    static char text[400];
    const struct log_config *c = &p->config.log;
    int at = sprintf(text, "fault_ms=%d away_ms=%d level=%d unclean=%d deletes=%d", p->fault_ms,
                     p->away_ms, p->level, p->unclean, p->deletes);
    if (p->compacts)
        at += sprintf(text + at, "; compaction: heeds_isr=%d wait_ms=%d delete_retention_ms=%lld",
                      p->heeds_isr, p->wait_ms, (long long)c->delete_retention_ms);
    if (p->stores[0] || p->stores[1])
        at += sprintf(text + at, "; tier: stores=%d,%d switches=%d late_ms=%d retention=%lld,%lld",
                      p->stores[0], p->stores[1], p->switches, p->late_ms,
                      (long long)c->retention_ms, (long long)c->retention_bytes);
    if (p->mirrors)
        sprintf(text + at, "; mirror: change_ms=%d keeps_longer=%d old_followers=%d", p->change_ms,
                p->keeps_longer, p->old_followers);
    return text;
}

static void print_plan(uint64_t seed)
{
    struct world w = {0};
    plan_draw(&w, seed);
    printf("plan: %s\n", plan_text(&w.plan));
}

/* --- Faults --- */

static void freeze(struct node *node)
{
    trace(node->w, "%s freezes", node->name);
    node->frozen_until_ms = node->w->now_ms + 1 + draw(node->w, node->w->plan.away_ms);
    (void)SUBMIT(node->c, fence_broker, broker_change, node->id, -1);
    COUNT(node->w, freezes, 1);
}

/* `first` becomes the preferred replica. It replaces the last one if it has none. */
static void reassign(struct node *first)
{
    const struct image_partition *state = state_of(first->c);
    int32_t replicas[REPLICAS] = {first->id};
    int count = 1;
    if (state->replicas_count > REPLICAS)
        return;
    FOR_EACH (id, state->replicas, REPLICAS)
        if (*id != first->id && count < REPLICAS)
            replicas[count++] = *id;
    COUNT(first->w, moves, !hosts(first));
    (void)SUBMIT(first->c, alter_reassignment, alter_reassignment, SLICE("t"), 0, replicas,
                 REPLICAS, false);
}

static void elect(struct cluster *c, bool unclean)
{
    (void)SUBMIT(c, elect_leaders, elect_leaders, unclean,
                 &(struct command_partition){SLICE("t"), 0}, 1);
}

/* So many elections that the mirror's leader epoch is passed. */
static void epochs_race(struct cluster *c)
{
    for (int i = 0; i < MIRROR_EPOCHS_AHEAD / 2 + 10 && state_of(c)->leader >= 0; i++) {
        int leader = state_of(c)->leader;
        (void)SUBMIT(c, fence_broker, broker_change, leader, -1);
        (void)SUBMIT(c, unfence_broker, broker_change, leader, -1);
    }
}

static void records_delete(struct node *leader)
{
    struct world *w = leader->w;
    struct tier_commit commit = {TOPIC_ID, 0, partition_leader_epoch(leader->p), TIER_RAISE_START,
                                 .index = SLICE("")};
    int64_t end = leader->p->high_watermark;
    int64_t offset = end - draw(w, 2) * draw(w, draw(w, 2) == 0 ? 10 : (int)end + 1);
    history_learn(leader);
    if (partition_delete_records(leader->p, MAX(offset, (int64_t)0), &commit.start_offset) != 0)
        return;
    trace(w, "%s deletes below %lld", leader->name, (long long)commit.start_offset);
    w->deleted_offset = MAX(w->deleted_offset, commit.start_offset);
    if (partition_is_tiered(leader->p))
        (void)tier_commit(leader->c, &commit);
}

/* Faults of the cluster that is written to. */
static void fault_of_source(struct cluster *c, struct node *leader)
{
    struct world *w = c->w;
    int kind = draw(w, 8);
    if (kind < 4 && w->plan.deletes && (w->plan.mirrors || draw(w, 3) == 0)) {
        records_delete(leader);
    } else if (kind >= 4 && kind < 7 && w->plan.unclean && state_of(c)->isr_count < REPLICAS) {
        FOR_EACH (node, c->nodes, NODES)
            if (in_isr(node) && runs(node))
                freeze(node);
    } else if (kind == 7 && w->plan.mirrors && draw(w, 4) == 0) {
        epochs_race(c);
    }
}

static void fault(struct world *w)
{
    struct cluster *c = &w->clusters[w->plan.mirrors ? draw(w, 2) : 0];
    struct node *leader = leader_of(c), *node = &c->nodes[draw(w, NODES)];
    int kind = draw(w, 24);
    if (kind < 9 && leader != nullptr && draw(w, 3) == 0)
        node = leader;
    if (kind < 3 && runs(node)) {
        node_crash(node);
    } else if (kind >= 3 && kind < 5 && runs(node)) {
        disk_stop_after(node->disk, draw(w, 40));
    } else if (kind >= 5 && kind < 9 && runs(node)) {
        freeze(node);
    } else if (kind >= 9 && kind < 14 && (hosts(node) || draw(w, 2) == 0)) {
        reassign(node);
        elect(c, false);
    } else if (kind == 14) {
        c->outage_until_ms = w->now_ms + draw(w, 2000);
    } else if (kind == 15 && w->plan.switches && c->has_store) {
        tier_toggle(c);
    } else if (kind == 16 && w->plan.mirrors && draw(w, 2) == 0) {
        w->line_cut_until_ms = w->now_ms + draw(w, w->plan.compacts ? 12000 : 4000);
        trace(w, "the line is cut for %lld ms", (long long)(w->line_cut_until_ms - w->now_ms));
    } else if (kind > 16 && c == w->active && leader != nullptr && runs(leader)) {
        fault_of_source(c, leader);
    }
}

static void elect_unclean(struct cluster *c)
{
    elect(c, true);
    if (state_of(c)->leader < 0)
        return;
    trace(c->w, "%c has an unclean election", c->name);
    int32_t own_epoch = topic_mirror_partition(topic_of(c), 0).own_epoch;
    c->w->orphans_may_stay |=
        c->nodes[state_of(c)->leader].agreed_epoch < MAX(c->cut_epoch, own_epoch);
    history_allow_cut(c);
    c->unclean_step = (int16_t)((c->w->now_ms - START_MS) / STEP_MS);
    c->w->promised_end = 0;
    COUNT(c->w, unclean, 1);
}

/* --- The main loop --- */

static void node_step(struct node *node)
{
    struct world *w = node->w;
    struct partition_effects fx = {0};
    if (node->p == nullptr && w->now_ms >= node->back_ms && hosts(node))
        node_start(node);
    if (!runs(node))
        return;
    if (node->frozen_until_ms > 0)
        (void)SUBMIT(node->c, unfence_broker, broker_change, node->id, -1);
    node->frozen_until_ms = 0;
    if (draw(w, 3) == 0) /* the metadata reaches each node late */
        node_apply(node);
    if (node->p == nullptr)
        return;
    follower_step(node);
    if (w->plan.mirrors)
        mirror_step(node);
    producers_step(node);
    if (draw(w, 3) > 0)
        node_flush(node);
    if (w->plan.compacts)
        compaction_step(node);
    if (node->c->has_store)
        tier_step(node);
    bool checkpoints = w->now_ms % 2000 == 0;
    if (checkpoints || node->p->high_watermark < node->high_watermark)
        node->high_watermark = node->p->high_watermark;
    if (checkpoints) {
        (void)log_tell_recovery_point(node->p->log);
        node->cleaned_offset = log_cleaned_offset(node->p->log);
        log_recovery_point_stored(node->p->log);
    }
    partition_tick(node->p, w->now_ms, &fx);
    node_react(node, &fx);
    check_step(node);
}

static void step(struct world *w)
{
    w->now_ms += STEP_MS;
    w->healing = w->now_ms >= FAULTS_UNTIL_MS;
    /* The replicas have to catch up while writes and compaction go on. */
    w->quiet = w->quiet || (w->now_ms >= FAULTS_UNTIL_MS + 1000 &&
                            state_of(w->active)->isr_count == state_of(w->active)->replicas_count);
    if (!w->healing && draw(w, w->plan.fault_ms) < STEP_MS)
        fault(w);
    if (!w->healing && w->plan.unclean && state_of(w->active)->leader < 0)
        elect_unclean(w->active);
    if (w->plan.mirrors)
        mirror_operate(w);
    FOR_EACH (c, w->clusters, 1 + w->plan.mirrors) {
        if (c->has_store)
            tier_operate(c);
        FOR_EACH (node, c->nodes, NODES) {
            node_step(node);
            if (node->p != nullptr && disk_stopped(node->disk))
                node_crash(node);
        }
    }
}

static const char *cluster_unfinished(struct cluster *c)
{
    struct node *leader = leader_of(c);
    if (leader == nullptr || state_of(c)->replicas_count > REPLICAS ||
        state_of(c)->isr_count < REPLICAS)
        return "a replica has not caught up";
    int64_t end = log_end_offset(leader->p->log);
    FOR_EACH (node, c->nodes, NODES) {
        if (!hosts(node))
            continue;
        if (node->img != c->img || !is_asked(node) || log_end_offset(node->p->log) != end ||
            node->p->high_watermark != end)
            return "a replica ends elsewhere";
        if (log_last_stable_offset(node->p->log, end) != end)
            return "a replica has an open transaction";
        if (node->reading < history_end(c))
            return "a consumer has not read all";
    }
    return c->has_store ? tier_unfinished(c) : nullptr;
}

static const char *unfinished(struct world *w)
{
    const char *what = w->quiet ? cluster_unfinished(w->active) : "a replica has not caught up";
    return what != nullptr || !w->plan.mirrors        ? what
           : (what = mirror_unfinished(w)) != nullptr ? what
                                                      : cluster_unfinished(w->passive);
}

static void check_end(struct world *w)
{
    FOR_EACH (c, w->clusters, 1 + w->plan.mirrors) {
        FOR_EACH (node, c->nodes, NODES)
            if (hosts(node))
                check_replica(node, c, partition_start_offset(node->p));
        tier_check_objects(c, COPY_FINAL_STORE);
    }
    if (w->plan.mirrors)
        mirror_check_end(w);
}

static bool run(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    struct world w = {.counters = counters, .failure = failure, .now_ms = START_MS};
    const char *missing, *wanted = getenv("SIM_PLAN");
    failure[0] = '\0';
    plan_draw(&w, seed);
    if (wanted != nullptr && fnmatch(wanted, plan_text(&w.plan), 0) != 0)
        return true;
    cluster_init(w.active = &w.clusters[0], &w, 'A', nullptr);
    if (w.plan.mirrors)
        cluster_init(w.passive = &w.clusters[1], &w, 'B', w.active);
    while (failure[0] == '\0' && (missing = unfinished(&w)) != nullptr) {
        if (w.now_ms >= END_MS)
            fail(&w, "%s", missing);
        for (int i = 0; i < 25 && failure[0] == '\0'; i++)
            step(&w);
    }
    if (failure[0] == '\0')
        check_end(&w);
    COUNT(&w, mirrors, w.plan.mirrors);
    COUNT(&w, all_three, w.plan.mirrors && w.plan.compacts && w.plan.stores[0] && w.plan.stores[1]);
    COUNT(&w, simulated_ms, w.now_ms - START_MS);
    FOR_EACH (c, w.clusters, 1 + w.plan.mirrors)
        cluster_deinit(c);
    vec_deinit(&w.lost_causes);
    return failure[0] == '\0';
}

int main(int argc, char **argv)
{
    return cli_main(&(struct simulation){names, COUNTERS, run, print_plan}, argc, argv);
}
