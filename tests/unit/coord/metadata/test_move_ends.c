/* When a move ends beside replicas that are not in sync. */
#include "coord/image/demotion.h"
#include "coord/image/image_resources.h"
#include "coord/image/min_isr.h"
#include "coord/image/move_end.h"
#include "proto/base/rng.h"
#include "proto/handover.h"
#include "tests/unit/coord/metadata/metadata_kit.h"

constexpr int BROKERS = 5;

static void begin(struct kit *k, int level, const char *min_isr, int replicas)
{
    kit_init(k);
    kit_level(k, level);
    kit_brokers(k, BROKERS);
    assert_int_equal(kit_topic_on(k, "t", min_isr, IDS(1, 2, 3, 4), replicas), ERR_NONE);
}

static const struct image_partition *partition(struct kit *k)
{
    return kit_partition(k, "t", 0);
}

static bool moves(struct kit *k)
{
    return partition(k)->adding_count + partition(k)->removing_count > 0;
}

static void move(struct kit *k, const int32_t *target, int count)
{
    int32_t ids[BROKERS];
    memcpy(ids, target, (size_t)count * sizeof(*ids));
    struct alter_reassignment c = {
        .topic = SLICE("t"), .replicas = ids, .replicas_count = count, .allow_factor_change = true};
    assert_int_equal(KIT_RUN(k, alter_reassignment, &c), ERR_NONE);
}

static void demote(struct kit *k, int32_t id, int8_t kind)
{
    struct demote_broker c = {kit_broker(id), {.kind = kind}};
    assert_int_equal(KIT_RUN(k, demote_broker, &c), ERR_NONE);
}

static void hand_over(struct kit *k)
{
    const struct image_partition *p = partition(k);
    struct alter_partition c = {.node_id = p->leader,
                                .broker_epoch = image_find_broker(kit_image(k), p->leader)->epoch,
                                .topic_id = kit_image(k)->topics[0]->id,
                                .leader_epoch = p->leader_epoch,
                                .partition_epoch = p->partition_epoch,
                                .verdict = HANDOVER_READY};
    assert_int_equal(KIT_RUN(k, alter_partition, &c), ERR_NONE);
}

/* Replica 4 is to replace 3, and has caught up. Replica 2 stays, and is stuck. */
static void replace_beside_a_stuck_one(struct kit *k)
{
    demote(k, 2, DEMOTION_STUCK);
    move(k, IDS(1, 2, 4), 3);
    assert_int_equal(kit_isr(k, "t", IDS(1, 3, 4), 3), ERR_NONE);
}

TEST(a_move_that_waits_for_a_stuck_replica_ends_with_the_upgrade)
{
    struct kit k;
    begin(&k, LEVEL_DEMOTIONS, "2", 3);
    replace_beside_a_stuck_one(&k);
    assert_true(moves(&k));
    struct command_config_op op = {SLICE(LEVEL_FEATURE), CONFIG_SET, SLICE("6")};
    struct alter_resource c = {
        .kind = RESOURCE_FEATURE, .name = FEATURES_RESOURCE, .ops = &op, .ops_count = 1};
    assert_int_equal(KIT_RUN(&k, alter_resource, &c), ERR_NONE);
    assert_ids(partition(&k)->replicas, partition(&k)->replicas_count, 1, 2, 4);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 1, 4);
    kit_deinit(&k);
}

/* The only old replica commits alone, so a new one that has left the ISR lacks records. */
TEST(a_new_replica_is_not_eligible_beside_fewer_old_ones_than_min_insync_replicas)
{
    for (int level = LEVEL_DEMOTIONS; level <= LEVEL_NOW; level++) {
        struct kit k;
        begin(&k, level, "2", 1);
        move(&k, IDS(2, 3), 2);
        assert_int_equal(kit_isr(&k, "t", IDS(1, 2), 2), ERR_NONE);
        assert_int_equal(KIT_FENCE(&k, 2), ERR_NONE);
        assert_int_equal(partition(&k)->elr_count, level < LEVEL_RESTING_MINIMUM);
        char now[] = {'0' + LEVEL_NOW, '\0'};
        struct command_config_op op = {SLICE(LEVEL_FEATURE), CONFIG_SET, slice_from_text(now)};
        struct alter_resource c = {
            .kind = RESOURCE_FEATURE, .name = FEATURES_RESOURCE, .ops = &op, .ops_count = 1};
        assert_int_equal(KIT_RUN(&k, alter_resource, &c), ERR_NONE);
        assert_int_equal(partition(&k)->elr_count, 0);
        kit_deinit(&k);
    }
}

TEST(a_stuck_new_replica_leaves_the_isr_of_an_old_one_that_commits_alone)
{
    struct kit k;
    begin(&k, LEVEL_NOW, "2", 1);
    move(&k, IDS(2, 3), 2);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 2), 2), ERR_NONE);
    demote(&k, 2, DEMOTION_STUCK);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 1);
    kit_deinit(&k);
}

/* The command may be refused. */
static void step_by_chance(struct kit *k, struct rng *r)
{
    const struct image_partition *p = partition(k);
    int32_t id = 1 + (int32_t)rng_below(r, BROKERS), ids[BROKERS];
    int count = 0;
    switch (rng_below(r, 6)) {
    case 0:
        for (int wanted = (int)rng_below(r, 4); count < wanted; count++)
            ids[count] = (id + count) % BROKERS + 1;
        KIT_RUN(k, alter_reassignment,
                (&(struct alter_reassignment){SLICE("t"), 0, ids, count > 0 ? count : -1, true}));
        break;
    case 1:
        (void)(image_broker_active(kit_image(k), id) ? KIT_FENCE(k, id) : KIT_UNFENCE(k, id));
        break;
    case 2:
        demote(k, id, (int8_t)(rng_below(r, 2) * rng_below(r, DEMOTION_KINDS)));
        break;
    default: /* the replica joins the ISR, or leaves it */
        FOR_EACH (each, p->replicas, p->replicas_count)
            if (ids_contain(p->isr, p->isr_count, *each) != (*each == id))
                ids[count++] = *each;
        if (p->successor >= 0)
            hand_over(k);
        else if (p->leader >= 0)
            (void)kit_isr(k, "t", ids, count);
    }
}

TEST(no_replica_is_eligible_while_a_leader_commits_without_it)
{
    int eligible = 0;
    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct kit k;
        struct rng r;
        rng_init(&r, seed);
        int min_isr = 2 + (int)(seed % 2);
        begin(&k, LEVEL_NOW, min_isr == 2 ? "2" : "3", 1);
        for (int step = 0; step < 200; step++) {
            step_by_chance(&k, &r);
            const struct image_partition *p = partition(&k);
            int needed = min_isr_of(kit_image(&k), min_isr, p->replicas_count, p->adding_count);
            eligible += p->elr_count;
            if (needed < 1 || (p->leader >= 0 && p->isr_count >= needed && p->elr_count > 0))
                fail_msg("seed %d, step %d", (int)seed, step);
        }
        kit_deinit(&k);
    }
    assert_true(eligible > 0);
}

TEST(a_move_that_waits_for_min_insync_replicas_ends_when_that_is_lowered)
{
    struct kit k;
    begin(&k, LEVEL_NOW, "3", 3);
    replace_beside_a_stuck_one(&k);
    assert_true(moves(&k));
    struct command_config_op op = {
        .name = SLICE("min.insync.replicas"), .operation = CONFIG_SET, .value = SLICE("2")};
    struct alter_configs c = {.topic = SLICE("t"), .ops = &op, .ops_count = 1};
    assert_int_equal(KIT_RUN(&k, alter_configs, &c), ERR_NONE);
    assert_false(moves(&k));
    kit_deinit(&k);
}

TEST(a_slow_new_replica_may_join_although_an_old_one_is_stuck)
{
    struct kit k;
    begin(&k, LEVEL_NOW, "2", 3);
    demote(&k, 4, DEMOTION_SLOW);
    replace_beside_a_stuck_one(&k);
    assert_false(moves(&k));
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 1, 4);
    kit_deinit(&k);
}

TEST(the_leader_hands_over_to_a_replica_that_is_in_sync)
{
    struct kit k;
    begin(&k, LEVEL_NOW, "2", 3);
    move(&k, IDS(2, 3, 4), 3);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 3, 4), 3), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 1);
    assert_int_equal(partition(&k)->successor, 3);
    hand_over(&k);
    assert_false(moves(&k));
    kit_deinit(&k);
}

TEST(without_a_leader_a_move_waits_for_all_its_replicas)
{
    struct kit k;
    begin(&k, LEVEL_NOW, "3", 3);
    replace_beside_a_stuck_one(&k);
    struct image_partition p = *partition(&k);
    assert_ids(p.replicas, p.replicas_count, 1, 2, 4, 3);
    const uint32_t all = 0xf, without_2 = 0xd;
    assert_true(move_may_end(kit_image(&k), &p, 2, without_2));
    p.leader = -1;
    assert_false(move_may_end(kit_image(&k), &p, 2, without_2));
    assert_true(move_may_end(kit_image(&k), &p, 2, all));
    kit_deinit(&k);
}

/* Sets have the bit 1 << (node id - 1). */
static int ids_of(unsigned set, int32_t *ids)
{
    int count = 0;
    for (int32_t id = 1; id <= BROKERS; id++)
        if (set >> (id - 1) & 1)
            ids[count++] = id;
    return count;
}

/* Only the brokers of `well` catch up. The leader is one of them. */
static void move_check(const char *min_isr, int replicas, unsigned target, unsigned well)
{
    struct kit k;
    int32_t ids[BROKERS];
    unsigned old = (1u << replicas) - 1;
    begin(&k, LEVEL_NOW, min_isr, replicas);
    int copies = ids_of(old & well, ids), least = MAX(min_isr[0] - '0', 2);
    assert_int_equal(kit_isr(&k, "t", ids, copies), ERR_NONE);
    int wanted = ids_of(target, ids);
    move(&k, ids, wanted);
    if (moves(&k))
        assert_int_equal(kit_isr(&k, "t", ids, ids_of((old | target) & well, ids)), ERR_NONE);
    if (partition(&k)->successor >= 0)
        hand_over(&k);

    if ((target & ~well) == 0 || target == old) {
        assert_false(moves(&k));
    } else if ((target & ~old & ~well) != 0 || wanted < replicas) {
        assert_true(moves(&k));
    } else if (moves(&k)) {
        assert_true(__builtin_popcount(target & well) < least);
    } else {
        assert_true(partition(&k)->isr_count >= MAX(copies, least));
        assert_true(well >> (partition(&k)->leader - 1) & 1);
    }
    kit_deinit(&k);
}

TEST(every_move_ends_unless_that_would_leave_too_few_copies)
{
    static const char *const MIN_ISRS[] = {"1", "2", "3"};
    FOR_EACH (min_isr, MIN_ISRS, ARRAY_COUNT(MIN_ISRS))
        for (int replicas = 1; replicas <= 4; replicas++)
            for (unsigned target = 1; target < 1 << BROKERS; target++)
                for (unsigned well = 1; well < 1 << BROKERS; well += 2)
                    move_check(*min_isr, replicas, target, well);
}
