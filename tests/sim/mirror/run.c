/* The plan, faults, the changes of sides, and the main loop. */
#include <stdio.h>

#include "broker/features/mirror/task/bounds.h"
#include "coord/image/image_tier.h"
#include "replication/partition/tier_compaction.h"
#include "tests/sim/mirror/world.h"

#define STEP_MS         20
#define START_MS        1000000
#define FAULTS_UNTIL_MS (START_MS + 20000)
#define END_MS          (START_MS + 80000)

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
    rng_init(&w->rng, seed);
    w->fault_ms = 200 << draw(w, 3);
    w->away_ms = 500 << draw(w, 4);
    w->change_ms = 2000 << 2 * draw(w, 3);
    w->compacts = draw(w, 3) == 0;
    w->deletes = !w->compacts && draw(w, 2) == 0;
    w->loses = !w->compacts && !w->deletes && draw(w, 2) == 0;
    w->keeps_longer = w->deletes && draw(w, 2) == 0;
    w->tiers = seed % 5 == 3;
    w->loses = w->loses && !w->tiers;
}

static void print_plan(uint64_t seed)
{
    struct world w = {0};
    plan_draw(&w, seed);
    printf("plan: fault_ms=%d away_ms=%d change_ms=%d compacts=%d deletes=%d loses=%d "
           "keeps_longer=%d tiers=%d\n",
           w.fault_ms, w.away_ms, w.change_ms, w.compacts, w.deletes, w.loses, w.keeps_longer,
           w.tiers);
}

/* --- The operator --- */

static void mirror_create(struct world *w, struct cluster *c, const struct cluster *source)
{
    struct image_config configs[] = {
        {SLICE(MIRROR_CLUSTER_ID), slice_of(&source->name, 1)},
        {SLICE(MIRROR_KEEP_LONGER), w->keeps_longer ? SLICE("true") : SLICE("false")}};
    if (SUBMIT(c, create_mirror, create_mirror, MIRROR, configs, 2) != ERR_NONE)
        return;
    command_encode_allocate_producer_ids(&c->command, &(struct allocate_producer_ids){0});
    CHECK(submit(c, &c->command, &c->first_id) == ERR_NONE);
    if (c->first_id >> PRODUCER_RANGE_BITS ==
        metadata_next_producer_id(source->m) >> PRODUCER_RANGE_BITS)
        fail(w, "both clusters give out the same producer ids");
}

static void state_change(struct cluster *c, enum mirror_state state, struct command_mirror_end *end)
{
    struct command_mirrored topic = {TOPIC_ID, TOPIC_ID, end, end != NULL};
    trace(c->w, "%c is %s", c->name, mirror_state_name(state));
    enum error_code err = SUBMIT(c, change_mirrored, change_mirrored, MIRROR, -1, (int8_t)state,
                                 .topics = &topic, .topics_count = 1);
    if (err != ERR_NONE)
        fail(c->w, "%c cannot be %s: %s", c->name, mirror_state_name(state), error_name(err));
}

static void sides_swap(struct world *w)
{
    struct cluster *was_active = w->active;
    w->active = w->passive;
    w->passive = was_active;
    w->promised_end = 0;
}

/* The former source follows, once the mirror end is known. */
static void failback(struct world *w)
{
    struct mirror_partition end = topic_mirror_partition(topic_of(w->active), 0);
    if (end.end_offset < 0)
        return;
    struct partition_tier head = head_of(topic_of(w->passive)->partitions);
    /* The metadata lets a topic with records in its store follow only if it was sealed. */
    w->stored_end = head.start_offset < head.end_offset &&
                    topic_mirror_state(topic_of(w->passive)) != MIRROR_SEALED;
    if (w->stored_end)
        return;
    mirror_create(w, w->passive, w->active);
    state_change(
        w->passive, MIRROR_FOLLOWING,
        &(struct command_mirror_end){end.end_offset, end.end_epoch, end.own_epoch, SLICE_NULL});
    w->passive->was_cut = true;
    COUNT(w, failbacks);
}

static bool is_all_equal(struct world *w, struct cluster *c, const char **what)
{
    *what = "it has no leader, or a replica is not in sync";
    if (leader_of(w->active) < 0 || leader_of(c) < 0 || topic_of(c)->partitions->isr_count < NODES)
        return false;
    for (int n = 0; n < NODES; n++)
        if (c->nodes[n].img != c->img || (*what = difference(w, c, n)) != NULL) {
            snprintf(w->differs, sizeof(w->differs), "%c%d", c->name, n);
            return false;
        }
    return true;
}

/* Whether all nodes of the mirror follow. A copy that ends within compacted records lacks the
 * values that later ones have replaced, so it does not take over here. */
static bool all_follow(const struct cluster *c)
{
    int64_t cleaned = 0;
    FOR_EACH (node, c->w->active->nodes, NODES)
        cleaned = MAX(cleaned, node->partition != NULL
                                   ? log_cleaned_offset(partition_log(node->partition))
                                   : node->cleaned_offset);
    struct slice index = head_of(topic_of(c->w->active)->partitions).index;
    cleaned = MAX(cleaned, tier_compaction_decode(&index).cleaned_offset);
    FOR_EACH (node, c->nodes, NODES)
        if (node->partition == NULL || !partition_is_mirrored(node->partition) ||
            (cleaned > 0 &&
             log_last_stable_offset(partition_log(node->partition),
                                    partition_high_watermark(node->partition)) < cleaned))
            return false;
    return true;
}

/* Promotes the mirror of a sealed source, if it is ready. Its leader may die right then. */
static void reverse(struct world *w)
{
    int from = leader_of(w->active), to = leader_of(w->passive);
    if (from < 0 || to < 0 || w->active->nodes[from].img != w->active->img)
        return;
    struct partition *source = w->active->nodes[from].partition;
    struct partition *copy = w->passive->nodes[to].partition;
    int64_t end = log_end_offset(partition_log(source));
    int64_t committed = partition_high_watermark(source);
    struct both_ends ends = {log_last_stable_offset(partition_log(source), committed),
                             committed == end ? end : -1, partition_mirror_committed(copy),
                             log_end_offset(partition_log(copy))};
    if (bounds_promotion_wait(ends) != WAIT_NOTHING)
        return;
    state_change(w->passive, MIRROR_PROMOTED, NULL);
    sides_swap(w);
    w->promised_end = end;
    COUNT(w, reversals);
    if (!w->healing && draw(w, 2) == 0)
        node_crash(w->active, to);
}

static void operate(struct world *w)
{
    bool follows = topic_is_mirrored(topic_of(w->passive));
    bool sealed = topic_mirror_state(topic_of(w->active)) == MIRROR_SEALED;
    if (!follows && (w->healing || draw(w, 3000) < STEP_MS)) {
        failback(w);
    } else if (sealed) {
        reverse(w);
    } else if (!follows || w->healing || !all_follow(w->passive) ||
               draw(w, w->change_ms) >= STEP_MS) {
        return;
    } else if (w->tiers ? w->now_ms < FAULTS_UNTIL_MS - 2000 : draw(w, 4) == 0) {
        /* A store allows no failback, so such a seed fails over only near its end. */
        mirror_create(w, w->active, w->passive);
        state_change(w->active, MIRROR_SEALED, NULL);
    } else {
        state_change(w->passive, MIRROR_PROMOTED, NULL);
        sides_swap(w);
        COUNT(w, failovers);
    }
}

/* --- Faults --- */

/* So many elections that the mirror's leader epoch is passed. */
static void epochs_race(struct cluster *c)
{
    for (int i = 0; i < MIRROR_EPOCHS_AHEAD / 2 + 10 && topic_of(c)->partitions->leader >= 0; i++) {
        int leader = topic_of(c)->partitions->leader;
        SUBMIT(c, fence_broker, broker_change, leader, -1);
        SUBMIT(c, unfence_broker, broker_change, leader, -1);
    }
}

static void records_delete(struct world *w, struct cluster *c, int leader)
{
    struct partition *p = c->nodes[leader].partition;
    int64_t start, offset = partition_high_watermark(p) - draw(w, 2) * draw(w, 10);
    if (partition_delete_records(p, MAX(offset, (int64_t)0), &start) != ERR_NONE)
        return;
    if (w->tiers && SUBMIT(c, tier_commit, tier_commit, TOPIC_ID, 0, partition_leader_epoch(p),
                           TIER_RAISE_START, .start_offset = start, .index = SLICE("")) != ERR_NONE)
        return;
    trace(w, "%c%d deletes below %lld", c->name, leader, (long long)start);
    w->deleted_offset = MAX(w->deleted_offset, start);
}

static void fault(struct world *w)
{
    struct cluster *c = &w->clusters[draw(w, 2)];
    int n = draw(w, NODES), kind = draw(w, 16), leader = leader_of(c);
    struct command_partition partition = {SLICE("t"), 0};
    n = leader >= 0 && draw(w, 2) == 0 ? leader : n;
    bool up = c->nodes[n].partition != NULL;
    if (kind < 4 && up) {
        node_crash(c, n);
    } else if (kind < 6 && up) {
        disk_stop_after(c->nodes[n].disk, draw(w, 40));
    } else if (kind < 9) {
        SUBMIT(c, elect_leaders, elect_leaders, false, &partition, 1);
    } else if (kind == 9 && draw(w, 2) == 0) {
        w->cut_until_ms = w->now_ms + draw(w, w->compacts ? 12000 : 4000);
        trace(w, "the line is cut for %lld ms", (long long)(w->cut_until_ms - w->now_ms));
    } else if (kind == 10 && c == w->active && draw(w, 8) == 0) {
        epochs_race(c);
    } else if (kind > 10 && c == w->active && w->deletes && leader >= 0) {
        records_delete(w, c, leader);
    }
}

static void elect_unclean(struct world *w)
{
    struct cluster *c = w->active;
    struct command_partition partition = {SLICE("t"), 0};
    if (!w->loses || topic_of(c)->partitions->leader >= 0)
        return;
    SUBMIT(c, elect_leaders, elect_leaders, true, &partition, 1);
    if (topic_of(c)->partitions->leader < 0)
        return;
    trace(w, "%c has an unclean election", c->name);
    c->was_cut = true;
    w->promised_end = 0;
    COUNT(w, unclean);
}

/* --- The main loop --- */

static void node_step(struct world *w, struct cluster *c, int n)
{
    struct node *node = &c->nodes[n];
    struct partition_effects fx = {0};
    if (node->partition != NULL && !partition_invariant(node->partition))
        fail(w, "node %d has an offset above the end of its log", n);
    if (node->partition == NULL && w->now_ms >= node->back_ms)
        node_start(c, n);
    if (node->partition == NULL)
        return;
    if (node->img == NULL || draw(w, 3) == 0)
        node_apply(c, n);
    follower_step(c, n);
    mirror_step(c, n, c == w->active ? w->passive : w->active);
    c->orphaned = c != w->active && topic_mirror_partition(topic_of(w->active), 0).end_offset >= 0;
    bool sealed = topic_mirror_state(topic_of(c)) == MIRROR_SEALED;
    if (partition_role(node->partition) == PARTITION_LEADER &&
        (w->healing || (sealed && draw(w, 2) == 0)))
        transactions_end(c, n);
    else if (partition_role(node->partition) == PARTITION_LEADER && !sealed && draw(w, 4) == 0)
        write_one(c, n);
    if (draw(w, 3) > 0)
        node_flush(c, n);
    if (w->tiers && draw(w, 4) == 0)
        tier_step(c, n);
    else if (!w->tiers && w->compacts && draw(w, 20) == 0)
        node_compact(c, n);
    if (w->now_ms % 2000 == 0 || partition_high_watermark(node->partition) < node->high_watermark)
        node->high_watermark = partition_high_watermark(node->partition);
    partition_tick(node->partition, w->now_ms, &fx);
    node_react(c, n, &fx);
    if (disk_stopped(node->disk))
        node_crash(c, n);
}

static void step(struct world *w)
{
    w->now_ms += STEP_MS;
    w->healing = w->now_ms >= FAULTS_UNTIL_MS;
    if (!w->healing && draw(w, w->fault_ms) < STEP_MS)
        fault(w);
    if (!w->healing)
        elect_unclean(w);
    operate(w);
    check_group_offset(w);
    for (int i = 0; i < 2 * NODES; i++)
        node_step(w, &w->clusters[i / NODES], i % NODES);
}

static void world_begin(struct world *w)
{
    struct image_config tiered = {TIER_ENABLE, SLICE("true")};
    struct create_topic topic = {SLICE("t"), TOPIC_ID, 1, NODES, NULL, 0, &tiered, w->tiers};
    w->active = &w->clusters[0];
    w->passive = &w->clusters[1];
    cluster_init(w->active, w, 'A');
    cluster_init(w->passive, w, 'B');
    command_encode_create_topic(&w->active->command, &topic);
    CHECK(submit(w->active, &w->active->command, NULL) == ERR_NONE);
    mirror_create(w, w->passive, w->active);
    CHECK(SUBMIT(w->passive, mirror_topic, mirror_topic, MIRROR, TOPIC_ID, 0, 0, topic) ==
          ERR_NONE);
    w->cut_until_ms = w->now_ms + draw(w, 2) * draw(w, 4000);
}

static bool is_healed(struct world *w, const char **what)
{
    *what = "the sides have not changed";
    return w->healing && w->now_ms % 500 == 0 && topic_is_mirrored(topic_of(w->passive)) &&
           is_all_equal(w, w->active, what) && is_all_equal(w, w->passive, what);
}

static bool run(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    struct world w = {.counters = counters, .failure = failure, .now_ms = START_MS};
    const char *what;
    failure[0] = '\0';
    plan_draw(&w, seed);
    world_begin(&w);
    while (failure[0] == '\0' && !w.stored_end && !is_healed(&w, &what)) {
        if (w.now_ms >= END_MS)
            fail(&w, "replica %s differs in the end: %s", w.differs, what);
        step(&w);
    }
    counters[COUNTER_stored_ends] += w.stored_end;
    counters[COUNTER_simulated_ms] += w.now_ms - START_MS;
    FOR_EACH (c, w.clusters, 2)
        cluster_deinit(c);
    return failure[0] == '\0';
}

int main(int argc, char **argv)
{
    return cli_main(&(struct simulation){names, COUNTERS, run, print_plan}, argc, argv);
}
