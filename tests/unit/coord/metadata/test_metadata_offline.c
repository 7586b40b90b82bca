/* A replica whose disk failed gives up its leadership and its place in the ISR. */
#include "metadata_kit.h"

static enum error_code failed(struct kit *k, int32_t node_id, int64_t epoch_more)
{
    const struct image *img = kit_image(k);
    const struct image_topic *t = image_find_topic(img, SLICE("t"));
    struct replica_failed c = {.node_id = node_id,
                               .broker_epoch = image_find_broker(img, node_id)->epoch + epoch_more,
                               .topic_id = t->id};
    return KIT_RUN(k, replica_failed, &c);
}

static enum error_code damaged(struct kit *k, int32_t node_id)
{
    const struct image *img = kit_image(k);
    struct replica_failed c = {.node_id = node_id,
                               .broker_epoch = image_find_broker(img, node_id)->epoch,
                               .topic_id = image_find_topic(img, SLICE("t"))->id,
                               .serves = true};
    return KIT_RUN(k, replica_failed, &c);
}

static const struct image_partition *partition(struct kit *k)
{
    return &image_find_topic(kit_image(k), SLICE("t"))->partitions[0];
}

static void begin(struct kit *k, const char *min_isr)
{
    kit_init(k);
    kit_brokers(k, 3);
    assert_int_equal(kit_topic_on(k, "t", min_isr, IDS(1, 2, 3), 3), ERR_NONE);
}

TEST(another_in_sync_leads_when_the_leader_lost_its_disk)
{
    struct kit k;
    begin(&k, "2");
    int32_t epoch = partition(&k)->leader_epoch;
    assert_int_equal(failed(&k, 1, 0), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 2);
    assert_int_equal(partition(&k)->leader_epoch, epoch + 1);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 2, 3);
    int32_t seen = partition(&k)->partition_epoch;
    assert_int_equal(failed(&k, 1, 0), ERR_NONE); /* a repeated report changes nothing */
    assert_int_equal(partition(&k)->partition_epoch, seen);
    kit_deinit(&k);
}

TEST(it_is_not_eligible_below_the_minimum)
{
    struct kit k;
    begin(&k, "2");
    assert_int_equal(failed(&k, 1, 0), ERR_NONE);
    assert_int_equal(failed(&k, 2, 0), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 3);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 3);
    assert_int_equal(partition(&k)->elr_count, 0);
    kit_deinit(&k);
}

TEST(a_damaged_one_leaves_while_another_is_in_sync)
{
    struct kit k;
    begin(&k, "1");
    int32_t epoch = partition(&k)->leader_epoch;
    assert_int_equal(damaged(&k, 1), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 2);
    assert_true(partition(&k)->leader_epoch > epoch);
    epoch = partition(&k)->leader_epoch;
    /* Damage on a follower also raises the leader epoch, which ends every fetch in progress. */
    assert_int_equal(damaged(&k, 3), ERR_NONE);
    assert_true(partition(&k)->leader_epoch > epoch);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 2);
    assert_int_equal(damaged(&k, 2), ERR_INELIGIBLE_REPLICA);
    assert_int_equal(partition(&k)->leader, 2);
    kit_deinit(&k);
}

TEST(the_last_in_sync_stays_without_leading)
{
    struct kit k;
    begin(&k, "1");
    for (int32_t id = 1; id <= 3; id++)
        assert_int_equal(failed(&k, id, 0), ERR_NONE);
    assert_int_equal(partition(&k)->leader, -1);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 3);
    /* Broker 3 restarts with a repaired disk, and leads. */
    assert_int_equal(KIT_FENCE(&k, 3), ERR_NONE);
    assert_int_equal(kit_register(&k, 3, 2, -1, nullptr), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(&k, 3), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 3);
    kit_deinit(&k);
}

/* A failed replica is not elected again just because it was the last leader. */
TEST(who_failed_is_not_remembered_as_the_last_leader)
{
    struct kit k;
    kit_init(&k);
    kit_level(&k, LEVEL_FIRST);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic_on(&k, "t", "2", IDS(1, 2), 2), ERR_NONE);
    assert_int_equal(KIT_FENCE(&k, 2), ERR_NONE);
    assert_int_equal(failed(&k, 1, 0), ERR_NONE);
    assert_int_equal(partition(&k)->last_known_leader, -1);
    assert_int_equal(kit_register(&k, 2, 2, -1, nullptr), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(&k, 2), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 2);
    kit_deinit(&k);
}

TEST(an_unclean_election_takes_another_than_the_one_that_failed)
{
    struct kit k;
    begin(&k, "1");
    assert_int_equal(failed(&k, 2, 0), ERR_NONE);
    assert_int_equal(failed(&k, 3, 0), ERR_NONE);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 1);
    struct command_config_op op = {SLICE("unclean.leader.election.enable"), CONFIG_SET,
                                   SLICE("true")};
    struct alter_configs c = {.topic = SLICE("t"), .ops = &op, .ops_count = 1};
    assert_int_equal(KIT_RUN(&k, alter_configs, &c), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 1);
    assert_int_equal(k.changes.unclean_elections, 0);
    assert_int_equal(failed(&k, 1, 0), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 2);
    assert_int_equal(k.changes.unclean_elections, 1);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 2);
    kit_deinit(&k);
}

/* --- From LEVEL_OFFLINE_REPLICAS on --- */

static enum error_code returned(struct kit *k, int32_t node_id)
{
    const struct image *img = kit_image(k);
    struct replica_failed c = {.node_id = node_id,
                               .broker_epoch = image_find_broker(img, node_id)->epoch,
                               .topic_id = image_find_topic(img, SLICE("t"))->id,
                               .returned = 1};
    return KIT_RUN(k, replica_failed, &c);
}

static enum error_code elect_uncleanly(struct kit *k)
{
    struct command_partition p = {SLICE("t"), 0};
    struct elect_leaders c = {.unclean = true, .partitions = &p, .partitions_count = 1};
    assert_int_equal(KIT_RUN(k, elect_leaders, &c), ERR_NONE);
    return command_value_error(kit_value(k), 0);
}

static void begin_today(struct kit *k, const char *min_isr)
{
    kit_init(k);
    kit_level(k, LEVEL_OFFLINE_REPLICAS);
    kit_brokers(k, 3);
    assert_int_equal(kit_topic_on(k, "t", min_isr, IDS(1, 3, 2), 3), ERR_NONE);
}

/* Replicas 1 and 2 lose power, 1 led last. Both restart uncleanly, and the log of 1 is damaged. */
static void lose_power(struct kit *k)
{
    begin_today(k, "2");
    assert_int_equal(KIT_FENCE(k, 3), ERR_NONE);
    assert_int_equal(KIT_FENCE(k, 2), ERR_NONE);
    assert_int_equal(KIT_FENCE(k, 1), ERR_NONE);
    assert_int_equal(kit_register(k, 3, 2, -1, nullptr), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(k, 3), ERR_NONE); /* 3 was behind, so it must not lead */
    assert_int_equal(kit_register(k, 1, 2, -1, nullptr), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(k, 1), ERR_NONE);
    assert_int_equal(partition(k)->leader, -1);
    assert_ids(partition(k)->isr, partition(k)->isr_count, 2);
}

TEST(the_last_in_sync_leads_when_the_last_leader_cannot)
{
    for (int early = 0; early < 2; early++) {
        struct kit k;
        lose_power(&k);
        if (early)
            assert_int_equal(failed(&k, 1, 0), ERR_NONE);
        assert_int_equal(kit_register(&k, 2, 2, -1, nullptr), ERR_NONE);
        assert_int_equal(partition(&k)->leader, early ? -1 : 1);
        assert_int_equal(failed(&k, 1, 0), ERR_NONE);
        assert_int_equal(partition(&k)->leader, -1);
        assert_ids(partition(&k)->isr, partition(&k)->isr_count, 2);
        assert_int_equal(KIT_UNFENCE(&k, 2), ERR_NONE);
        assert_int_equal(partition(&k)->leader, 2);
        kit_deinit(&k);
    }
}

TEST(the_last_in_sync_waits_for_the_last_leader)
{
    for (int crash = 0; crash < 2; crash++) {
        struct kit k;
        lose_power(&k);
        assert_int_equal(KIT_FENCE(&k, 1), ERR_NONE);
        assert_int_equal(kit_register(&k, 1, 3, -1, nullptr), ERR_NONE);
        assert_int_equal(kit_register(&k, 2, 2, -1, nullptr), ERR_NONE);
        assert_int_equal(KIT_UNFENCE(&k, 2), ERR_NONE);
        assert_int_equal(partition(&k)->leader, -1);
        if (crash) /* broker 1 crashes again, so the partition stops waiting for it */
            assert_int_equal(kit_register(&k, 1, 4, -1, nullptr), ERR_NONE);
        else
            assert_int_equal(KIT_UNFENCE(&k, 1), ERR_NONE);
        assert_int_equal(partition(&k)->leader, crash ? 2 : 1);
        kit_deinit(&k);
    }
}

/* A manual election makes the replica the leader at once. It has all committed records. */
TEST(a_replica_that_waits_may_be_elected_by_hand)
{
    struct kit k;
    lose_power(&k);
    assert_int_equal(KIT_FENCE(&k, 1), ERR_NONE);
    assert_int_equal(kit_register(&k, 2, 2, -1, nullptr), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(&k, 2), ERR_NONE);
    assert_int_equal(partition(&k)->leader, -1);
    assert_int_equal(elect_uncleanly(&k), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 2);
    assert_int_equal(k.changes.unclean_elections, 0);
    kit_deinit(&k);
}

/* The last leader comes up first and leads. When its ISR is large enough again, the ELR is
 * cleared. */
TEST(the_last_leader_takes_over_with_the_last_in_sync_beside_it)
{
    struct kit k;
    lose_power(&k);
    assert_int_equal(kit_register(&k, 2, 2, -1, nullptr), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 1);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 1);
    assert_ids(partition(&k)->elr, partition(&k)->elr_count, 2);
    assert_int_equal(KIT_UNFENCE(&k, 2), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 1);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 2), 2), ERR_NONE);
    assert_int_equal(partition(&k)->elr_count, 0);
    kit_deinit(&k);
}

static void the_last_in_sync_fails(struct kit *k)
{
    begin_today(k, "1");
    assert_int_equal(failed(k, 2, 0), ERR_NONE);
    assert_int_equal(KIT_FENCE(k, 3), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(k, 3), ERR_NONE);
    assert_ids(partition(k)->isr, partition(k)->isr_count, 1);
    assert_int_equal(failed(k, 1, 0), ERR_NONE);
    assert_int_equal(partition(k)->leader, -1);
    assert_ids(partition(k)->isr, partition(k)->isr_count, 1);
    assert_ids(partition(k)->offline, partition(k)->offline_count, 2, 1);
}

TEST(an_unclean_election_by_hand_passes_over_failed_replicas)
{
    struct kit k;
    the_last_in_sync_fails(&k);
    assert_int_equal(elect_uncleanly(&k), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 3);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 3);
    assert_int_equal(failed(&k, 3, 0), ERR_NONE);
    assert_int_equal(elect_uncleanly(&k), ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE);
    assert_int_equal(partition(&k)->leader, -1);
    kit_deinit(&k);
}

/* The failed replica is not elected again each time another broker is fenced or unfenced. */
TEST(a_failed_replica_does_not_lead_before_its_broker_registers_again)
{
    struct kit k;
    the_last_in_sync_fails(&k);
    int32_t epoch = partition(&k)->partition_epoch;
    assert_int_equal(KIT_FENCE(&k, 3), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(&k, 3), ERR_NONE);
    assert_int_equal(failed(&k, 1, 0), ERR_NONE); /* a repeated report changes nothing */
    assert_int_equal(partition(&k)->leader, -1);
    assert_int_equal(partition(&k)->partition_epoch, epoch);
    int64_t clean = image_find_broker(kit_image(&k), 1)->epoch;
    assert_int_equal(KIT_FENCE(&k, 1), ERR_NONE);
    assert_int_equal(kit_register(&k, 1, 2, clean, nullptr), ERR_NONE);
    assert_ids(partition(&k)->offline, partition(&k)->offline_count, 2);
    assert_int_equal(KIT_UNFENCE(&k, 1), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 1);
    kit_deinit(&k);
}

/* A replica outside the ISR is marked offline, too, so that clients learn of it. */
TEST(a_failed_replica_joins_no_isr_before_it_works_again)
{
    struct kit k;
    begin_today(&k, "1");
    assert_int_equal(kit_isr(&k, "t", IDS(1, 3), 2), ERR_NONE);
    assert_int_equal(failed(&k, 2, 0), ERR_NONE);
    assert_ids(partition(&k)->offline, partition(&k)->offline_count, 2);
    assert_int_equal(partition(&k)->leader, 1);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 3, 2), 3), ERR_INELIGIBLE_REPLICA);
    assert_int_equal(returned(&k, 2), ERR_NONE);
    assert_int_equal(partition(&k)->offline_count, 0);
    int32_t epoch = partition(&k)->partition_epoch;
    assert_int_equal(returned(&k, 2), ERR_NONE); /* a repeated report changes nothing */
    assert_int_equal(partition(&k)->partition_epoch, epoch);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 3, 2), 3), ERR_NONE);
    kit_deinit(&k);
}

TEST(a_report_of_an_earlier_life_is_refused)
{
    struct kit k;
    begin(&k, "2");
    assert_int_equal(failed(&k, 1, -1), ERR_STALE_BROKER_EPOCH);
    assert_int_equal(partition(&k)->leader, 1);
    kit_deinit(&k);
}
