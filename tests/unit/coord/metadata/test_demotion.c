/* What a demotion does to leaders, ISRs and coordinators. */
#include "coord/image/demotion.h"
#include "proto/handover.h"
#include "tests/unit/coord/metadata/metadata_kit.h"

static int level; /* all tests run at both levels that have demotions */

static void begin(struct kit *k, const char *min_isr)
{
    kit_init(k);
    kit_level(k, level);
    kit_brokers(k, 3);
    assert_int_equal(kit_topic_on(k, "t", min_isr, IDS(1, 2, 3), 3), ERR_NONE);
}

static enum error_code demote_some(struct kit *k, int32_t id, int8_t kind, struct slice partitions)
{
    struct demote_broker c = {kit_broker(id), {kind, 1, SLICE("a cause"), partitions, 0}};
    c.demotion.fails_over = kind > DEMOTION_SLOW && level >= LEVEL_MILD_DEMOTIONS;
    return KIT_RUN(k, demote_broker, &c);
}

static void hand_all_over(struct kit *k)
{
    for (int32_t i = 0; i < kit_image(k)->topics_count; i++) {
        const struct image *img = kit_image(k);
        const struct image_partition *p = img->topics[i]->partitions;
        if (p->successor < 0)
            continue;
        struct alter_partition c = {.node_id = p->leader,
                                    .broker_epoch = image_find_broker(img, p->leader)->epoch,
                                    .topic_id = img->topics[i]->id,
                                    .leader_epoch = p->leader_epoch,
                                    .partition_epoch = p->partition_epoch,
                                    .verdict = HANDOVER_READY};
        assert_int_equal(KIT_RUN(k, alter_partition, &c), ERR_NONE);
    }
}

static void demote(struct kit *k, int32_t id, int8_t kind)
{
    assert_int_equal(demote_some(k, id, kind, SLICE_NULL), ERR_NONE);
    hand_all_over(k);
}

static uint32_t absent(struct kit *k)
{
    return partition_absent(kit_image(k), image_find_topic(kit_image(k), SLICE("t")), 0);
}

static uint32_t in_reserve(struct kit *k)
{
    const struct image_topic *t = image_find_topic(kit_image(k), SLICE("t"));
    uint32_t reserve = 0;
    for (int i = 0; i < t->partitions->replicas_count; i++)
        reserve |= (uint32_t)replica_is_in_reserve(kit_image(k), t, 0, t->partitions->replicas[i])
                   << i;
    return reserve;
}

static int slots_of(struct kit *k, int32_t id)
{
    int count = 0;
    FOR_EACH (slot, kit_image(k)->slots, COORDINATOR_SLOTS)
        count += slot->node_id == id;
    return count;
}

#define EXPECT(k, topic, leader_id, ...)                                                           \
    do {                                                                                           \
        const struct image_partition *p_ = kit_partition(k, topic, 0);                             \
        assert_int_equal(p_->leader, leader_id);                                                   \
        assert_ids(p_->isr, p_->isr_count, __VA_ARGS__);                                           \
    } while (0)

TEST(a_stuck_broker_gives_up_all_roles_until_it_is_well)
{
    struct kit k;
    begin(&k, "2");
    demote(&k, 1, DEMOTION_STUCK);
    EXPECT(&k, "t", 2, 2, 3);
    assert_int_equal(slots_of(&k, 1), 0);
    assert_int_equal(absent(&k), 1);
    assert_int_equal(kit_isr(&k, "t", IDS(2, 3, 1), 3), ERR_NONE); /* a late proposal */
    EXPECT(&k, "t", 2, 2, 3);
    assert_int_equal(kit_topic_on(&k, "new", "2", IDS(1, 2, 3), 3), ERR_NONE);
    EXPECT(&k, "new", 2, 2, 3);

    demote(&k, 1, DEMOTION_NONE);
    assert_int_equal(absent(&k), 0);
    assert_int_equal(slots_of(&k, 1), COORDINATOR_SLOTS / 3);
    assert_int_equal(kit_isr(&k, "t", IDS(2, 3, 1), 3), ERR_NONE);
    EXPECT(&k, "t", 2, 2, 3, 1);
    kit_deinit(&k);
}

TEST(slowness_leaves_two_in_sync_and_nothing_goes_below_the_minimum)
{
    struct kit k;
    begin(&k, "3");
    assert_int_equal(kit_topic_on(&k, "pair", "1", IDS(1, 2), 2), ERR_NONE);
    assert_int_equal(kit_topic_on(&k, "lone", "1", IDS(1), 1), ERR_NONE);
    demote(&k, 1, DEMOTION_SLOW);
    EXPECT(&k, "t", 2, 1, 2, 3);
    EXPECT(&k, "pair", 2, 1, 2);
    demote(&k, 1, DEMOTION_STUCK);
    EXPECT(&k, "t", 2, 1, 2, 3);
    EXPECT(&k, "pair", 2, 2);
    EXPECT(&k, "lone", 1, 1);
    kit_deinit(&k);
}

TEST(a_slow_replica_helps_out_while_another_is_down)
{
    struct kit k;
    begin(&k, "2");
    demote(&k, 1, DEMOTION_SLOW);
    assert_int_equal(KIT_FENCE(&k, 3), ERR_NONE);
    assert_int_equal(absent(&k), 4);
    assert_int_equal(kit_isr(&k, "t", IDS(2, 1), 2), ERR_NONE);
    EXPECT(&k, "t", 2, 2, 1);
    assert_int_equal(KIT_UNFENCE(&k, 3), ERR_NONE);
    assert_int_equal(kit_isr(&k, "t", IDS(2, 1, 3), 3), ERR_NONE);
    EXPECT(&k, "t", 2, 2, 3);
    kit_deinit(&k);
}

TEST(a_slow_replica_takes_the_place_of_a_stuck_one)
{
    struct kit k;
    begin(&k, "2");
    demote(&k, 1, DEMOTION_SLOW);
    demote(&k, 3, DEMOTION_STUCK);
    EXPECT(&k, "t", 2, 2, 3);
    assert_int_equal(absent(&k), 0);
    assert_int_equal(kit_isr(&k, "t", IDS(2, 3, 1), 3), ERR_NONE);
    EXPECT(&k, "t", 2, 2, 1);
    assert_int_equal(absent(&k), 4);
    kit_deinit(&k);
}

TEST(an_unreached_broker_follows_and_leads_only_as_the_last)
{
    struct kit k;
    begin(&k, "1");
    demote(&k, 1, DEMOTION_UNREACHED);
    struct command_partition named = {SLICE("t"), 0};
    struct elect_leaders elect = {.partitions = &named, .partitions_count = 1};
    assert_int_equal(KIT_RUN(&k, elect_leaders, &elect), ERR_NONE);
    assert_int_equal(command_value_error(kit_value(&k), 0), ERR_PREFERRED_LEADER_NOT_AVAILABLE);
    EXPECT(&k, "t", 2, 1, 2, 3);
    assert_int_equal(KIT_FENCE(&k, 2), ERR_NONE);
    EXPECT(&k, "t", 3, 1, 3);
    assert_int_equal(KIT_FENCE(&k, 3), ERR_NONE);
    EXPECT(&k, "t", 1, 1);
    assert_int_equal(slots_of(&k, 1), COORDINATOR_SLOTS);
    kit_deinit(&k);
}

TEST(one_of_two_disks_demotes_only_its_replicas)
{
    struct kit k;
    struct buffer list = {0};
    begin(&k, "2");
    assert_int_equal(kit_topic_on(&k, "other", "2", IDS(1, 2, 3), 3), ERR_NONE);
    demotion_partitions_add(&list, kit_uuid('Z', 1), 7);
    demotion_partitions_add(&list, image_find_topic(kit_image(&k), SLICE("t"))->id, 0);
    assert_int_equal(demote_some(&k, 1, DEMOTION_STUCK, buffer_slice(&list)), ERR_INVALID_REQUEST);
    demotion_partitions_sort(&list);
    assert_int_equal(demote_some(&k, 1, DEMOTION_STUCK, buffer_slice(&list)), ERR_NONE);
    EXPECT(&k, "t", 2, 2, 3);
    EXPECT(&k, "other", 1, 1, 2, 3);
    buffer_deinit(&list);
    kit_deinit(&k);
}

/* This and the next two show that the older level still decides as older software does. */
TEST(a_slow_leader_stays_until_it_has_handed_over)
{
    struct kit k;
    begin(&k, "2");
    assert_int_equal(demote_some(&k, 1, DEMOTION_SLOW, SLICE_NULL), ERR_NONE);
    if (level >= LEVEL_MILD_DEMOTIONS) {
        EXPECT(&k, "t", 1, 1, 2, 3);
        hand_all_over(&k);
    }
    EXPECT(&k, "t", 2, 2, 3);
    kit_deinit(&k);
}

TEST(an_eligible_replica_replaces_an_unreached_leader)
{
    struct kit k;
    begin(&k, "2");
    demote(&k, 1, DEMOTION_UNREACHED);
    assert_int_equal(KIT_FENCE(&k, 2), ERR_NONE);
    assert_int_equal(KIT_FENCE(&k, 3), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(&k, 2), ERR_NONE);
    EXPECT(&k, "t", 1, 1);
    assert_int_equal(KIT_UNFENCE(&k, 3), ERR_NONE);
    int32_t leader = level >= LEVEL_MILD_DEMOTIONS ? 3 : 1;
    EXPECT(&k, "t", leader, leader);
    kit_deinit(&k);
}

/* A cancel of a move asks that, so the lower level must keep its answer. */
TEST(of_the_replicas_that_are_kept_out_only_a_slow_one_is_not_behind)
{
    struct kit k;
    begin(&k, "2");
    demote(&k, 3, DEMOTION_SLOW);
    assert_int_equal(in_reserve(&k), 4);
    assert_int_equal(replica_is_behind(kit_image(&k), kit_image(&k)->topics[0], 0, 3),
                     level < LEVEL_MILD_DEMOTIONS);
    demote(&k, 3, DEMOTION_STUCK);
    assert_int_equal(in_reserve(&k), 0);
    assert_true(replica_is_behind(kit_image(&k), kit_image(&k)->topics[0], 0, 3));
    kit_deinit(&k);
}

TEST(a_move_lets_a_slow_replica_in_only_for_its_end)
{
    struct kit k;
    begin(&k, "2");
    assert_int_equal(kit_register(&k, 4, 1, -1, nullptr), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(&k, 4), ERR_NONE);
    assert_int_equal(kit_register(&k, 5, 1, -1, nullptr), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(&k, 5), ERR_NONE);
    demote(&k, 5, DEMOTION_SLOW);
    struct alter_reassignment c = {
        .topic = SLICE("t"), .replicas = (int32_t[]){1, 4, 5}, .replicas_count = 3};
    assert_int_equal(KIT_RUN(&k, alter_reassignment, &c), ERR_NONE);
    assert_int_equal(absent(&k), 4);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 2, 4), 3), ERR_NONE);
    assert_int_equal(absent(&k), level >= LEVEL_MILD_DEMOTIONS ? 0 : 4);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 2, 4, 5), 4), ERR_NONE);
    if (level >= LEVEL_MILD_DEMOTIONS)
        EXPECT(&k, "t", 1, 1, 4);
    else
        EXPECT(&k, "t", 1, 1, 2, 4);
    kit_deinit(&k);
}

TEST(a_move_lets_all_slow_replicas_in_unless_one_of_them_is_down)
{
    struct kit k;
    kit_init(&k);
    kit_level(&k, LEVEL_NOW);
    kit_brokers(&k, 5);
    assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1, 2, 3), 3), ERR_NONE);
    assert_int_equal(KIT_FENCE(&k, 3), ERR_NONE); /* the move does not wait for what it removes */
    demote(&k, 4, DEMOTION_SLOW);
    demote(&k, 5, DEMOTION_SLOW);
    struct alter_reassignment c = {
        .topic = SLICE("t"), .replicas = (int32_t[]){1, 4, 5}, .replicas_count = 3};
    assert_int_equal(KIT_RUN(&k, alter_reassignment, &c), ERR_NONE);
    assert_ids(kit_partition(&k, "t", 0)->replicas, 5, 1, 4, 5, 2, 3);
    assert_int_equal(absent(&k), 16);
    assert_int_equal(in_reserve(&k), 0);
    assert_int_equal(KIT_FENCE(&k, 5), ERR_NONE);
    assert_int_equal(absent(&k), 16 + 4 + 2);
    assert_int_equal(in_reserve(&k), 2);
    kit_deinit(&k);
}

TEST(an_unreached_replica_leads_before_a_full_one_only_if_it_can_commit_alone)
{
    struct kit k;
    kit_init(&k);
    kit_level(&k, LEVEL_NOW);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic_on(&k, "one", "1", IDS(1, 2), 2), ERR_NONE);
    assert_int_equal(kit_topic_on(&k, "two", "2", IDS(1, 2), 2), ERR_NONE);
    struct demote_broker unreached = {kit_broker(1), {DEMOTION_UNREACHED, 1, .fails_over = 1}};
    assert_int_equal(KIT_RUN(&k, demote_broker, &unreached), ERR_NONE);
    struct demote_broker full = {kit_broker(2), {DEMOTION_STUCK, 1, .fails_over = 0}};
    assert_int_equal(KIT_RUN(&k, demote_broker, &full), ERR_NONE);
    hand_all_over(&k);
    assert_int_equal(kit_partition(&k, "one", 0)->leader, 1);
    assert_int_equal(kit_partition(&k, "two", 0)->leader, 2);
    kit_deinit(&k);
}

TEST(a_malformed_demotion_is_refused)
{
    static const uint8_t bytes[DEMOTION_CAUSE_SIZE];
    const struct image_demotion malformed[] = {{.kind = -1},
                                               {.kind = DEMOTION_KINDS},
                                               {.count = -1},
                                               {.fails_over = 2},
                                               {.cause = slice_of(bytes, sizeof(bytes))},
                                               {.partitions = slice_of(bytes, 19)}};
    assert_true(demotion_is_valid(&(struct image_demotion){0}));
    FOR_EACH (d, malformed, ARRAY_COUNT(malformed))
        assert_false(demotion_is_valid(d));
}

static int replicas_on(struct kit *k, const char *topic, int32_t id)
{
    const struct image_topic *t = image_find_topic(kit_image(k), slice_from_text(topic));
    int count = 0;
    FOR_EACH (p, t->partitions, t->partitions_count)
        count += ids_contain(p->replicas, p->replicas_count, id);
    return count;
}

TEST(new_partitions_avoid_a_demoted_broker_while_others_can_take_them)
{
    struct kit k;
    begin(&k, "2");
    demote(&k, 3, DEMOTION_STUCK);
    assert_int_equal(kit_topic(&k, "lone", 6, 1), ERR_NONE);
    assert_int_equal(kit_topic(&k, "pair", 6, 2), ERR_NONE);
    assert_int_equal(kit_topic(&k, "all", 6, 3), ERR_NONE);
    assert_int_equal(replicas_on(&k, "lone", 3), 0);
    assert_int_equal(replicas_on(&k, "pair", 3), 0);
    assert_int_equal(replicas_on(&k, "all", 3), 6);
    demote(&k, 1, DEMOTION_STUCK);
    demote(&k, 2, DEMOTION_SLOW);
    assert_int_equal(kit_topic(&k, "last", 6, 1), ERR_NONE);
    assert_int_equal(replicas_on(&k, "last", 2), 6);
    kit_deinit(&k);
}

int main(void)
{
    level = LEVEL_DEMOTIONS;
    int failed = unit_run(nullptr, nullptr);
    level = LEVEL_NOW;
    return failed + unit_run(nullptr, nullptr);
}
