/* Partition reassignments, and the settings of brokers, groups and clients. */
#include "metadata_kit.h"

#include "coord/image/cordon.h"
#include "coord/image/image_resources.h"
#include "coord/image/resource_config.h"

static enum error_code reassign(struct kit *k, const int32_t *replicas, int count, bool factor)
{
    int32_t ids[8];
    for (int i = 0; i < count; i++)
        ids[i] = replicas[i];
    struct alter_reassignment c = {.topic = SLICE("t"),
                                   .replicas = ids,
                                   .replicas_count = count,
                                   .allow_factor_change = factor};
    return KIT_RUN(k, alter_reassignment, &c);
}

static void begin(struct kit *k, int32_t brokers)
{
    kit_init(k);
    kit_brokers(k, brokers);
    assert_int_equal(kit_topic_on(k, "t", "1", IDS(1, 2), 2), ERR_NONE);
}

TEST(a_move_ends_when_all_that_are_added_are_in_sync)
{
    struct kit k;
    begin(&k, 4);
    assert_int_equal(reassign(&k, IDS(3, 4), 2, false), ERR_NONE);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_ids(p->replicas, p->replicas_count, 3, 4, 1, 2);
    assert_ids(p->adding, p->adding_count, 3, 4);
    assert_ids(p->removing, p->removing_count, 1, 2);
    assert_ids(p->isr, p->isr_count, 1, 2);
    assert_int_equal(p->leader, 1);
    assert_int_equal(p->leader_epoch, 0);

    assert_int_equal(kit_isr(&k, "t", IDS(1, 2, 3), 3), ERR_NONE);
    assert_int_equal(kit_partition(&k, "t", 0)->adding_count, 2);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 2, 3, 4), 4), ERR_NONE);
    p = kit_partition(&k, "t", 0);
    assert_ids(p->replicas, p->replicas_count, 3, 4);
    assert_ids(p->isr, p->isr_count, 3, 4);
    assert_int_equal(p->adding_count + p->removing_count + p->elr_count, 0);
    assert_int_equal(p->leader, 3);
    assert_int_equal(p->leader_epoch, 1);
    kit_deinit(&k);
}

TEST(partitions_that_are_added_during_a_move_get_no_extra_replicas)
{
    for (int level = LEVEL_RESTING_FACTOR - 1; level <= LEVEL_RESTING_FACTOR; level++) {
        struct kit k;
        kit_init(&k);
        kit_level(&k, level);
        kit_brokers(&k, 4);
        assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1, 2), 2), ERR_NONE);
        assert_int_equal(reassign(&k, IDS(1, 3), 2, false), ERR_NONE);
        struct create_partitions c = {SLICE("t"), 2, nullptr, -1};
        assert_int_equal(KIT_RUN(&k, create_partitions, &c), ERR_NONE);
        /* At a lower level, all nodes must decide as the older ones do. */
        assert_int_equal(kit_partition(&k, "t", 1)->replicas_count,
                         level == LEVEL_RESTING_FACTOR ? 2 : 3);
        kit_deinit(&k);
    }
}

TEST(new_partitions_do_not_follow_a_move_to_fewer_replicas_which_may_be_canceled)
{
    struct kit k;
    begin(&k, 4);
    kit_level(&k, LEVEL_RESTING_FACTOR);
    assert_int_equal(reassign(&k, IDS(3), 1, true), ERR_NONE);
    struct create_partitions c = {SLICE("t"), 2, nullptr, -1};
    assert_int_equal(KIT_RUN(&k, create_partitions, &c), ERR_NONE);
    assert_int_equal(kit_partition(&k, "t", 1)->replicas_count, 2);
    kit_deinit(&k);
}

TEST(an_assignment_during_a_move_may_also_have_as_many_replicas_as_the_metadata_shows)
{
    struct kit k;
    begin(&k, 4);
    kit_level(&k, LEVEL_RESTING_FACTOR);
    assert_int_equal(reassign(&k, IDS(1, 3), 2, false), ERR_NONE);
    for (int32_t count = 4, index = 1; count >= 1; count--) {
        struct command_assignment assignment = {index, (int32_t[]){1, 2, 3, 4}, count};
        struct create_partitions c = {SLICE("t"), index + 1, &assignment, 1};
        bool fits = count == 2 || count == 3;
        assert_int_equal(KIT_RUN(&k, create_partitions, &c),
                         fits ? ERR_NONE : ERR_INVALID_REPLICA_ASSIGNMENT);
        if (fits)
            assert_int_equal(kit_partition(&k, "t", index++)->replicas_count, count);
    }
    kit_deinit(&k);
}

TEST(a_new_order_or_fewer_replicas_need_no_copying)
{
    struct kit k;
    begin(&k, 2);
    assert_int_equal(reassign(&k, IDS(2, 1), 2, false), ERR_NONE);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_ids(p->replicas, p->replicas_count, 2, 1);
    assert_int_equal(p->leader, 1); /* until a preferred election */
    assert_int_equal(p->leader_epoch, 0);
    assert_int_equal(reassign(&k, IDS(2), 1, true), ERR_NONE);
    p = kit_partition(&k, "t", 0);
    assert_ids(p->replicas, p->replicas_count, 2);
    assert_int_equal(p->leader, 2);
    assert_int_equal(p->leader_epoch, 1);
    kit_deinit(&k);
}

TEST(cancelling_goes_back)
{
    struct kit k;
    begin(&k, 4);
    assert_int_equal(reassign(&k, nullptr, -1, false), ERR_NO_REASSIGNMENT_IN_PROGRESS);
    assert_int_equal(reassign(&k, IDS(3, 4), 2, false), ERR_NONE);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 3), 2), ERR_NONE);
    assert_int_equal(reassign(&k, nullptr, -1, false), ERR_NONE);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_ids(p->replicas, p->replicas_count, 1, 2);
    assert_ids(p->isr, p->isr_count, 1);
    assert_int_equal(p->adding_count + p->removing_count, 0);
    assert_int_equal(p->leader_epoch, 1); /* 3 must not count any more */
    kit_deinit(&k);
}

TEST(a_move_that_is_asked_for_twice_stays_the_same)
{
    for (int level = LEVEL_REPEATED_MOVES - 1; level <= LEVEL_REPEATED_MOVES; level++) {
        struct kit k;
        begin(&k, 3);
        kit_level(&k, level);
        for (int times = 0; times < 2; times++)
            assert_int_equal(reassign(&k, IDS(1, 2, 3), 3, true), ERR_NONE);
        /* At a lower level, all nodes must decide as the older ones do. */
        assert_int_equal(kit_partition(&k, "t", 0)->adding_count, level == LEVEL_REPEATED_MOVES);
        kit_deinit(&k);
    }
}

TEST(a_target_without_a_further_replica_goes_on_adding_what_it_names)
{
    struct kit k;
    begin(&k, 4);
    kit_level(&k, LEVEL_REPEATED_MOVES);
    for (int times = 0; times < 2; times++)
        assert_int_equal(reassign(&k, IDS(3, 4), 2, false), ERR_NONE);
    struct create_partitions c = {SLICE("t"), 2, nullptr, -1};
    assert_int_equal(KIT_RUN(&k, create_partitions, &c), ERR_NONE);
    assert_int_equal(kit_partition(&k, "t", 1)->replicas_count, 2);
    assert_int_equal(reassign(&k, IDS(3, 2), 2, false), ERR_NONE);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_ids(p->adding, p->adding_count, 3);
    assert_ids(p->removing, p->removing_count, 4, 1);
    kit_deinit(&k);
}

static void drain(struct kit *k, const char *node_id)
{
    struct command_config_op op = {
        .name = BROKER_DRAIN, .operation = CONFIG_SET, .value = SLICE("true")};
    struct alter_resource c = {
        .kind = RESOURCE_BROKER, .name = slice_from_text(node_id), .ops = &op, .ops_count = 1};
    assert_int_equal(KIT_RUN(k, alter_resource, &c), ERR_NONE);
}

TEST(a_new_replica_on_a_drained_broker_goes_at_once)
{
    struct kit k;
    begin(&k, 4);
    kit_level(&k, LEVEL_REPEATED_MOVES);
    assert_int_equal(reassign(&k, IDS(1, 3), 2, false), ERR_NONE);
    drain(&k, "3");
    assert_int_equal(reassign(&k, IDS(1, 4), 2, false), ERR_NONE);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_ids(p->replicas, p->replicas_count, 1, 4, 2);
    struct create_partitions c = {SLICE("t"), 2, nullptr, -1};
    assert_int_equal(KIT_RUN(&k, create_partitions, &c), ERR_NONE);
    assert_int_equal(kit_partition(&k, "t", 1)->replicas_count, 2);
    assert_int_equal(reassign(&k, nullptr, -1, false), ERR_NONE);
    p = kit_partition(&k, "t", 0);
    assert_ids(p->replicas, p->replicas_count, 1, 2);
    kit_deinit(&k);
}

/* It may have records that are nowhere else, or a drain must know that it has tried this broker. At
 * a lower level, all nodes must decide as the older ones do. */
TEST(any_other_new_replica_that_is_dropped_stays_until_the_end)
{
    enum { IN_SYNC, NO_LEADER, NOT_DRAINED, LOWER_LEVEL, CASES };
    for (int why = 0; why < CASES; why++) {
        struct kit k;
        begin(&k, 5);
        kit_level(&k, LEVEL_REPEATED_MOVES - (why == LOWER_LEVEL));
        assert_int_equal(reassign(&k, IDS(3, 4), 2, false), ERR_NONE);
        if (why == IN_SYNC)
            assert_int_equal(kit_isr(&k, "t", IDS(1, 2, 3), 3), ERR_NONE);
        for (int32_t id = 1; why == NO_LEADER && id <= 2; id++)
            assert_int_equal(KIT_FENCE(&k, id), ERR_NONE);
        if (why != NOT_DRAINED)
            drain(&k, "3");
        assert_int_equal(reassign(&k, IDS(5, 4), 2, false), ERR_NONE);
        const struct image_partition *p = kit_partition(&k, "t", 0);
        assert_ids(p->removing, p->removing_count, 3, 1, 2);
        kit_deinit(&k);
    }
}

/* Broker 3 may be one of the last copies by then. */
TEST(a_cancel_keeps_what_was_in_sync_before_the_move_got_a_further_replica)
{
    struct kit k;
    begin(&k, 5);
    kit_level(&k, LEVEL_REPEATED_MOVES);
    assert_int_equal(reassign(&k, IDS(3, 5), 2, false), ERR_NONE);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 3), 2), ERR_NONE);
    assert_int_equal(reassign(&k, IDS(3, 4), 2, false), ERR_NONE);
    assert_int_equal(reassign(&k, nullptr, -1, false), ERR_NONE);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_ids(p->replicas, p->replicas_count, 3, 5, 1, 2);
    kit_deinit(&k);
}

TEST(a_replica_that_is_still_being_copied_stays_new_beside_a_further_one)
{
    struct kit k;
    begin(&k, 4);
    kit_level(&k, LEVEL_REPEATED_MOVES);
    assert_int_equal(reassign(&k, IDS(3, 2), 2, false), ERR_NONE);
    assert_int_equal(reassign(&k, IDS(3, 4), 2, false), ERR_NONE);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_ids(p->adding, p->adding_count, 4, 3);
    assert_int_equal(reassign(&k, nullptr, -1, false), ERR_NONE);
    p = kit_partition(&k, "t", 0);
    assert_ids(p->replicas, p->replicas_count, 2, 1);
    kit_deinit(&k);
}

/* Only an added replica is in sync, so the old replicas cannot take over without losing records. */
TEST(a_move_is_not_cancelled_onto_replicas_out_of_sync)
{
    struct kit k;
    begin(&k, 4);
    assert_int_equal(reassign(&k, IDS(3, 4), 2, false), ERR_NONE);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 3), 2), ERR_NONE);
    assert_int_equal(KIT_FENCE(&k, 1), ERR_NONE);
    assert_int_equal(reassign(&k, nullptr, -1, false), ERR_INVALID_REPLICA_ASSIGNMENT);
    kit_deinit(&k);
}

TEST(wrong_targets_are_refused)
{
    struct kit k;
    begin(&k, 3);
    assert_int_equal(reassign(&k, IDS(1, 9), 2, true), ERR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(reassign(&k, IDS(1, 1), 2, true), ERR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(reassign(&k, nullptr, 0, true), ERR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(reassign(&k, IDS(1, 2, 3), 3, false), ERR_INVALID_REPLICATION_FACTOR);
    struct alter_reassignment c = {.topic = SLICE("none"), .replicas_count = -1};
    assert_int_equal(KIT_RUN(&k, alter_reassignment, &c), ERR_UNKNOWN_TOPIC_OR_PARTITION);
    c = (struct alter_reassignment){.topic = SLICE("t"), .partition = 1, .replicas_count = -1};
    assert_int_equal(KIT_RUN(&k, alter_reassignment, &c), ERR_UNKNOWN_TOPIC_OR_PARTITION);
    kit_deinit(&k);
}

TEST(another_target_replaces_the_first)
{
    struct kit k;
    begin(&k, 4);
    assert_int_equal(reassign(&k, IDS(1, 3), 2, false), ERR_NONE);
    assert_int_equal(reassign(&k, IDS(1, 4), 2, false), ERR_NONE);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_ids(p->replicas, p->replicas_count, 1, 4, 3, 2);
    assert_ids(p->adding, p->adding_count, 4);
    assert_ids(p->removing, p->removing_count, 3, 2);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 4), 2), ERR_NONE);
    p = kit_partition(&k, "t", 0);
    assert_ids(p->replicas, p->replicas_count, 1, 4);
    kit_deinit(&k);
}

/* Broker 3 is not a new replica in the second move, but it has no records yet. Broker 2 has all
 * records, so it must stay until 3 is in sync. */
TEST(a_move_that_replaces_another_waits_for_its_replicas)
{
    struct kit k;
    kit_init(&k);
    struct form_cluster form = {.cluster_id = SLICE("c"), .level = LEVEL_FIRST};
    assert_int_equal(KIT_RUN(&k, form_cluster, &form), ERR_NONE);
    kit_brokers(&k, 4);
    assert_int_equal(kit_topic_on(&k, "t", "2", IDS(1, 2), 2), ERR_NONE);
    assert_int_equal(reassign(&k, IDS(3, 4), 2, false), ERR_NONE);
    assert_int_equal(reassign(&k, IDS(1, 3), 2, false), ERR_NONE);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_ids(p->replicas, p->replicas_count, 1, 3, 4, 2);
    assert_ids(p->isr, p->isr_count, 1, 2);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 2, 3), 3), ERR_NONE);
    p = kit_partition(&k, "t", 0);
    assert_ids(p->replicas, p->replicas_count, 1, 3);
    assert_ids(p->isr, p->isr_count, 1, 3);
    kit_deinit(&k);
}

static enum error_code set(struct kit *k, int8_t kind, const char *name, struct slice config,
                           struct slice value)
{
    struct command_config_op op = {config, slice_is_null(value) ? CONFIG_DELETE : CONFIG_SET,
                                   value};
    struct alter_resource c = {
        .kind = kind, .name = slice_from_text(name), .ops = &op, .ops_count = 1};
    struct reason reason;
    enum error_code err = metadata_check_alter_resource(kit_image(k), &c, &reason);
    return err == ERR_NONE ? KIT_RUN(k, alter_resource, &c) : err;
}

TEST(resources_keep_what_is_set_on_them)
{
    struct kit k;
    begin(&k, 2);
    assert_null(kit_image(&k)->resources);
    assert_int_equal(set(&k, RESOURCE_BROKER, "1", SLICE("log.retention.ms"), SLICE("7")),
                     ERR_NONE);
    assert_int_equal(set(&k, RESOURCE_QUOTA, "g", SLICE("anything"), SLICE("x")), ERR_NONE);
    assert_int_equal(set(&k, RESOURCE_BROKER, "1", SLICE("log.retention.ms"), SLICE("seven")),
                     ERR_INVALID_CONFIG);
    struct slice name = SLICE("consumer.heartbeat.interval.ms");
    assert_int_equal(set(&k, RESOURCE_GROUP, "g", name, SLICE("6000")), ERR_NONE);
    assert_int_equal(
        group_config_number(kit_image(&k), SLICE("g"), "consumer.heartbeat.interval.ms", nullptr),
        6000);
    assert_int_equal(
        group_config_number(kit_image(&k), SLICE("h"), "consumer.heartbeat.interval.ms", nullptr),
        5000);
    assert_int_equal(set(&k, RESOURCE_GROUP, "g", name, SLICE("0")), ERR_INVALID_CONFIG);
    assert_int_equal(set(&k, RESOURCE_GROUP, "g", SLICE("x"), SLICE("1")), ERR_INVALID_CONFIG);
    assert_int_equal(set(&k, RESOURCE_CLIENT_METRICS, "m", SLICE("x"), SLICE("1")),
                     ERR_INVALID_REQUEST);
    assert_int_equal(set(&k, RESOURCE_QUOTA, "", SLICE("anything"), SLICE("x")),
                     ERR_INVALID_REQUEST);
    struct slice value = image_broker_config(kit_image(&k), 1, SLICE("log.retention.ms"));
    assert_true(slice_equals_text(value, "7"));
    assert_true(slice_is_null(image_broker_config(kit_image(&k), 2, SLICE("log.retention.ms"))));
    assert_int_equal(KIT_RUN(&k, alter_resource, &(struct alter_resource){.kind = RESOURCE_QUOTA}),
                     ERR_INVALID_REQUEST);
    assert_int_equal(k.changes.list.count, 1); /* only the row of the command's stream */

    assert_int_equal(set(&k, RESOURCE_QUOTA, "g", SLICE("anything"), SLICE_NULL), ERR_NONE);
    assert_null(image_find_resource(kit_image(&k), RESOURCE_QUOTA, SLICE("g")));
    assert_int_equal(kit_image(&k)->resources->count, 2);
    kit_deinit(&k);
}

TEST(a_held_image_keeps_its_resources)
{
    struct kit k;
    begin(&k, 2);
    assert_int_equal(set(&k, RESOURCE_QUOTA, "g", SLICE("a"), SLICE("1")), ERR_NONE);
    struct image *held = metadata_image(k.m);
    assert_int_equal(set(&k, RESOURCE_QUOTA, "g", SLICE("a"), SLICE("2")), ERR_NONE);
    assert_true(slice_equals_text(
        image_resource_config(held, RESOURCE_QUOTA, SLICE("g"), SLICE("a")), "1"));
    assert_true(slice_equals_text(
        image_resource_config(kit_image(&k), RESOURCE_QUOTA, SLICE("g"), SLICE("a")), "2"));
    image_unref(held);
    kit_deinit(&k);
}
