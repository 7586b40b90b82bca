/* Leader, ISR and eligible leader replicas (ELR) when brokers come and go. */
#include "metadata_kit.h"

TEST(fencing_the_leader_elects_the_first_in_sync)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 3);
    assert_int_equal(kit_topic_on(&k, "t", "2", IDS(2, 3, 1), 3), ERR_NONE);
    assert_int_equal(kit_partition(&k, "t", 0)->leader, 2);
    assert_ids(kit_partition(&k, "t", 0)->isr, kit_partition(&k, "t", 0)->isr_count, 2, 3, 1);

    assert_int_equal(KIT_FENCE(&k, 2), ERR_NONE);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_int_equal(p->leader, 3);
    assert_int_equal(p->leader_epoch, 1);
    assert_int_equal(p->partition_epoch, 1);
    assert_ids(p->isr, p->isr_count, 3, 1);
    assert_int_equal(p->elr_count, 0);

    /* A follower leaves without a new leader: only the partition epoch grows. */
    assert_int_equal(KIT_FENCE(&k, 1), ERR_NONE);
    p = kit_partition(&k, "t", 0);
    assert_int_equal(p->leader, 3);
    assert_int_equal(p->leader_epoch, 1);
    assert_int_equal(p->partition_epoch, 2);
    assert_ids(p->isr, p->isr_count, 3);
    assert_ids(p->elr, p->elr_count, 1); /* below min.insync.replicas: eligible */
    kit_deinit(&k);
}

TEST(the_minimum_of_a_new_cluster_counts_for_topics_without_their_own)
{
    struct kit k;
    kit_init(&k);
    struct image_config config = {SLICE("min.insync.replicas"), SLICE("2")};
    struct form_cluster form = {SLICE("ours"), 1, &config, 1, LEVEL_NOW};
    assert_int_equal(KIT_RUN(&k, form_cluster, &form), ERR_NONE);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic(&k, "t", 1, 2), ERR_NONE);
    KIT_FENCE(&k, 1);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_ids(p->elr, p->elr_count, 1);
    KIT_FENCE(&k, 2);
    KIT_UNFENCE(&k, 1);
    assert_int_equal(kit_partition(&k, "t", 0)->leader, 1);
    kit_deinit(&k);
}

TEST(the_last_member_stays_in_sync_without_a_leader)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1, 2), 2), ERR_NONE);
    KIT_FENCE(&k, 2);
    KIT_FENCE(&k, 1);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_int_equal(p->leader, -1);
    assert_int_equal(p->leader_epoch, 1);
    assert_ids(p->isr, p->isr_count, 1);
    KIT_UNFENCE(&k, 2); /* not in sync: must not lead */
    assert_int_equal(kit_partition(&k, "t", 0)->leader, -1);
    KIT_UNFENCE(&k, 1);
    assert_int_equal(kit_partition(&k, "t", 0)->leader, 1);
    assert_int_equal(kit_partition(&k, "t", 0)->leader_epoch, 2);
    kit_deinit(&k);
}

/* C07: followers die one by one, then the leader dies uncleanly. An eligible replica leads. */
TEST(an_eligible_replica_leads_after_the_last_leader_lost_its_tail)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 3);
    assert_int_equal(kit_topic_on(&k, "t", "2", IDS(1, 2, 3), 3), ERR_NONE);
    KIT_FENCE(&k, 2);
    KIT_FENCE(&k, 3);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_ids(p->isr, p->isr_count, 1);
    assert_ids(p->elr, p->elr_count, 3); /* 2 left while the ISR stayed large enough */
    KIT_FENCE(&k, 1);
    int32_t epoch = kit_partition(&k, "t", 0)->leader_epoch;
    assert_int_equal(kit_register(&k, 1, 2, -1, nullptr), ERR_NONE); /* unclean */
    p = kit_partition(&k, "t", 0);
    assert_int_equal(p->leader_epoch, epoch + 1);
    assert_false(ids_contain(p->isr, p->isr_count, 1));
    assert_false(ids_contain(p->elr, p->elr_count, 1));
    KIT_UNFENCE(&k, 1);
    assert_int_equal(kit_partition(&k, "t", 0)->leader, -1);
    KIT_UNFENCE(&k, 3);
    p = kit_partition(&k, "t", 0);
    assert_int_equal(p->leader, 3);
    assert_ids(p->isr, p->isr_count, 3);
    kit_deinit(&k);
}

/* All brokers lose power, in a cluster that does not remember last leaders yet. The last candidate
 * is never dropped, and it leads without an unclean election. */
TEST(after_unclean_restarts_of_all_the_last_candidate_leads)
{
    for (int min_isr = 1; min_isr <= 2; min_isr++) {
        struct kit k;
        int32_t last = min_isr == 1 ? 1 : 2; /* 1: the last leader; 2: the eligible replica */
        kit_init(&k);
        kit_brokers(&k, 3);
        assert_int_equal(kit_topic_on(&k, "t", min_isr == 1 ? "1" : "2", IDS(1, 2, 3), 3),
                         ERR_NONE);
        for (int32_t id = 3; id >= 1; id--)
            KIT_FENCE(&k, id);
        for (int32_t id = 1; id <= 3; id++)
            assert_int_equal(kit_register(&k, id, 2, -1, nullptr), ERR_NONE);
        const struct image_partition *p = kit_partition(&k, "t", 0);
        assert_ids(p->isr, p->isr_count, last);
        assert_int_equal(p->elr_count, 0);
        KIT_UNFENCE(&k, 3); /* 3 fell behind while the others still accepted writes */
        KIT_UNFENCE(&k, 3 - last);
        assert_int_equal(kit_partition(&k, "t", 0)->leader, -1);
        KIT_UNFENCE(&k, last);
        assert_int_equal(kit_partition(&k, "t", 0)->leader, last);
        kit_deinit(&k);
    }
}

enum last_leader { LAST_RETURNS, LAST_HAS_A_NEW_DISK, LAST_IS_UNREGISTERED };

/* All brokers lose power. Broker 1 was the last leader and broker 2 was eligible. Checks that
 * broker `right` leads afterwards, as in Apache Kafka. */
static void all_restart_uncleanly(int level, enum last_leader last, int32_t right)
{
    struct kit k;
    kit_init(&k);
    kit_level(&k, level);
    kit_brokers(&k, 3);
    assert_int_equal(kit_topic_on(&k, "t", "2", IDS(1, 2, 3), 3), ERR_NONE);
    KIT_FENCE(&k, 3), KIT_FENCE(&k, 2);
    assert_int_equal(kit_partition(&k, "t", 0)->last_known_leader, -1); /* there is a leader */
    KIT_FENCE(&k, 1);
    assert_int_equal(kit_partition(&k, "t", 0)->last_known_leader, 1);
    assert_int_equal(
        kit_register_as(&k, (struct register_broker){.node_id = 1,
                                                     .incarnation = kit_uuid('b', 2001),
                                                     .clean_epoch = -1,
                                                     .new_disk = last == LAST_HAS_A_NEW_DISK}),
        ERR_NONE);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_ids(p->isr, p->isr_count, 2); /* 2 stays as long as it may have all records */
    assert_int_equal(p->last_known_leader, last == LAST_HAS_A_NEW_DISK ? -1 : 1);
    int32_t epoch = p->leader_epoch;
    if (last == LAST_IS_UNREGISTERED)
        KIT_RUN(&k, unregister_broker, &(struct broker_change){1, -1});
    assert_int_equal(kit_register(&k, 3, 2, -1, nullptr), ERR_NONE);
    assert_int_equal(kit_register(&k, 2, 2, -1, nullptr), ERR_NONE);
    p = kit_partition(&k, "t", 0);
    assert_ids(p->isr, p->isr_count, right);
    if (level >= LEVEL_OFFLINE_REPLICAS && last == LAST_RETURNS)
        assert_ids(p->elr, p->elr_count, 2); /* 2 stays eligible in case 1 cannot lead */
    else
        assert_int_equal(p->elr_count, 0);
    assert_true(p->leader_epoch > epoch);
    KIT_UNFENCE(&k, 3);
    KIT_UNFENCE(&k, 3 - right);
    assert_int_equal(kit_partition(&k, "t", 0)->leader, -1);
    KIT_UNFENCE(&k, right);
    assert_int_equal(kit_partition(&k, "t", 0)->leader, right);
    assert_int_equal(kit_partition(&k, "t", 0)->last_known_leader, -1);
    kit_deinit(&k);
}

TEST(after_unclean_restarts_of_all_the_last_leader_leads_again)
{
    for (int level = LEVEL_FIRST; level < LEVEL_LOGS_COMPARED; level++)
        all_restart_uncleanly(level, LAST_RETURNS, 1);
}

TEST(a_last_leader_that_lost_its_disk_or_is_gone_gives_way_to_the_last_candidate)
{
    for (int level = LEVEL_FIRST; level < LEVEL_LOGS_COMPARED; level++) {
        all_restart_uncleanly(level, LAST_HAS_A_NEW_DISK, 2);
        all_restart_uncleanly(level, LAST_IS_UNREGISTERED, 2);
    }
}

TEST(a_clean_restart_keeps_eligibility)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic_on(&k, "t", "2", IDS(1, 2), 2), ERR_NONE);
    int64_t epoch = image_find_broker(kit_image(&k), 2)->epoch;
    KIT_FENCE(&k, 2);
    assert_ids(kit_partition(&k, "t", 0)->elr, kit_partition(&k, "t", 0)->elr_count, 2);
    assert_int_equal(kit_register(&k, 2, 2, epoch, nullptr), ERR_NONE);
    assert_ids(kit_partition(&k, "t", 0)->elr, kit_partition(&k, "t", 0)->elr_count, 2);
    KIT_UNFENCE(&k, 2);
    KIT_FENCE(&k, 1); /* 2 is eligible: leads */
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_int_equal(p->leader, 2);
    assert_ids(p->isr, p->isr_count, 2);
    assert_ids(p->elr, p->elr_count, 1);
    kit_deinit(&k);
}

TEST(enough_members_in_sync_forget_the_eligible)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 3);
    assert_int_equal(kit_topic_on(&k, "t", "2", IDS(1, 2, 3), 3), ERR_NONE);
    assert_int_equal(kit_isr(&k, "t", IDS(1), 1), ERR_NONE);
    assert_ids(kit_partition(&k, "t", 0)->elr, kit_partition(&k, "t", 0)->elr_count, 2, 3);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 3), 2), ERR_NONE);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_int_equal(p->elr_count, 0);
    assert_int_equal(p->leader_epoch, 0);
    assert_int_equal(p->partition_epoch, 2);
    kit_deinit(&k);
}

TEST(controlled_shutdown_hands_over_what_it_can)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1, 2), 2), ERR_NONE);
    assert_int_equal(kit_topic_on(&k, "alone", "1", IDS(1), 1), ERR_NONE);
    assert_int_equal(KIT_SHUTDOWN(&k, 1), ERR_NONE);
    assert_int_equal(kit_partition(&k, "t", 0)->leader, 2);
    assert_int_equal(kit_partition(&k, "alone", 0)->leader, 1); /* until broker 1 is fenced */
    assert_int_equal(kit_isr(&k, "t", IDS(2, 1), 2), ERR_INELIGIBLE_REPLICA);
    FOR_EACH (slot, kit_image(&k)->slots, COORDINATOR_SLOTS)
        assert_int_equal(slot->node_id, 2);
    assert_int_equal(KIT_FENCE(&k, 1), ERR_NONE);
    assert_int_equal(kit_partition(&k, "alone", 0)->leader, -1);
    assert_int_not_equal(KIT_UNFENCE(&k, 1), ERR_NONE);
    kit_deinit(&k);
}

TEST(alter_partition_compares_before_it_sets)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 3);
    assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1, 2, 3), 3), ERR_NONE);
    const struct image_topic *t = image_find_topic(kit_image(&k), SLICE("t"));
    struct command_isr_member isr[3] = {{1, -1}, {2, -1}, {3, -1}};
    struct alter_partition good = {.node_id = 1,
                                   .broker_epoch = image_find_broker(kit_image(&k), 1)->epoch,
                                   .topic_id = t->id,
                                   .isr = isr,
                                   .isr_count = 2};
    struct alter_partition c = good;
    c.topic_id = kit_uuid('x', 1);
    assert_int_equal(KIT_RUN(&k, alter_partition, &c), ERR_UNKNOWN_TOPIC_ID);
    c = good, c.partition = 1;
    assert_int_equal(KIT_RUN(&k, alter_partition, &c), ERR_UNKNOWN_TOPIC_OR_PARTITION);
    c = good, c.broker_epoch++;
    assert_int_equal(KIT_RUN(&k, alter_partition, &c), ERR_STALE_BROKER_EPOCH);
    c = good, c.leader_epoch = -1;
    assert_int_equal(KIT_RUN(&k, alter_partition, &c), ERR_FENCED_LEADER_EPOCH);
    c = good, c.leader_epoch = 1;
    assert_int_equal(KIT_RUN(&k, alter_partition, &c), ERR_NOT_CONTROLLER);
    c = good, c.partition_epoch = -1;
    assert_int_equal(KIT_RUN(&k, alter_partition, &c), ERR_INVALID_UPDATE_VERSION);
    c = good, c.isr = isr + 1;
    /* The proposed ISR lacks the leader. */
    assert_int_equal(KIT_RUN(&k, alter_partition, &c), ERR_INVALID_REQUEST);
    c = good, c.isr_count = 0;
    assert_int_equal(KIT_RUN(&k, alter_partition, &c), ERR_INVALID_REQUEST);
    isr[1].broker_epoch = 77; /* KIP-903 */
    assert_int_equal(KIT_RUN(&k, alter_partition, &good), ERR_INELIGIBLE_REPLICA);
    isr[1].broker_epoch = image_find_broker(kit_image(&k), 2)->epoch;
    assert_int_equal(kit_partition(&k, "t", 0)->partition_epoch, 0);
    assert_int_equal(KIT_RUN(&k, alter_partition, &good), ERR_NONE);
    assert_int_equal(KIT_RUN(&k, alter_partition, &good), ERR_INVALID_UPDATE_VERSION);
    kit_deinit(&k);
}

TEST(preferred_leaders_come_back_on_demand)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1, 2), 2), ERR_NONE);
    KIT_FENCE(&k, 1);
    KIT_UNFENCE(&k, 1);
    assert_int_equal(kit_partition(&k, "t", 0)->leader, 2);
    struct command_partition which[2] = {{SLICE("t"), 0}, {SLICE("u"), 0}};
    struct elect_leaders elect = {.partitions = which, .partitions_count = 2};
    assert_int_equal(KIT_RUN(&k, elect_leaders, &elect), ERR_NONE);
    assert_int_equal(command_value_error(kit_value(&k), 0), ERR_PREFERRED_LEADER_NOT_AVAILABLE);
    assert_int_equal(command_value_error(kit_value(&k), 1), ERR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(kit_isr(&k, "t", IDS(2, 1), 2), ERR_NONE);
    KIT_RUN(&k, elect_leaders, &elect);
    assert_int_equal(command_value_error(kit_value(&k), 0), ERR_NONE);
    assert_int_equal(kit_partition(&k, "t", 0)->leader, 1);
    KIT_RUN(&k, elect_leaders, &elect);
    assert_int_equal(command_value_error(kit_value(&k), 0), ERR_ELECTION_NOT_NEEDED);
    kit_deinit(&k);
}

TEST(unclean_election_only_where_allowed)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1, 2), 2), ERR_NONE);
    assert_int_equal(kit_isr(&k, "t", IDS(1), 1), ERR_NONE);
    KIT_FENCE(&k, 1);
    assert_int_equal(kit_partition(&k, "t", 0)->leader, -1);
    struct command_config_op two = {SLICE("min.insync.replicas"), CONFIG_SET, SLICE("2")};
    struct alter_configs raise = {.topic = SLICE("t"), .ops = &two, .ops_count = 1};
    assert_int_equal(KIT_RUN(&k, alter_configs, &raise), ERR_NONE);
    struct command_config_op op = {SLICE("unclean.leader.election.enable"), CONFIG_SET,
                                   SLICE("true")};
    struct alter_configs alter = {.topic = SLICE("t"), .ops = &op, .ops_count = 1};
    assert_int_equal(KIT_RUN(&k, alter_configs, &alter), ERR_NONE);
    const struct image_partition *p = kit_partition(&k, "t", 0);
    assert_int_equal(p->leader, 2);
    assert_ids(p->isr, p->isr_count, 2);
    assert_int_equal(p->elr_count, 0); /* records that only 1 has are given up */
    kit_deinit(&k);
}

/* A node that stopped cleanly keeps its place, even if a registration from one of its dead former
 * processes arrives late. */
TEST(a_late_registration_of_a_former_process_is_refused)
{
    struct kit k;
    kit_init(&k);
    struct form_cluster form = {.cluster_id = SLICE("c"), .level = LEVEL_FIRST};
    assert_int_equal(KIT_RUN(&k, form_cluster, &form), ERR_NONE);
    kit_brokers(&k, 1);
    struct image_endpoint endpoint = {SLICE("PLAINTEXT"), SLICE("localhost"), 9091, 0};
    struct register_broker r = {.node_id = 1,
                                .incarnation = kit_uuid('b', 2001),
                                .clean_epoch = -1,
                                .endpoints = &endpoint,
                                .endpoints_count = 1,
                                .level = LEVEL_NOW};
    KIT_FENCE(&k, 1);
    assert_int_equal(KIT_RUN(&k, register_broker, &r), ERR_STALE_BROKER_EPOCH);
    r.former_epoch = image_find_broker(kit_image(&k), 1)->epoch;
    assert_int_equal(KIT_RUN(&k, register_broker, &r), ERR_NONE);
    r.incarnation = kit_uuid('b', 3001); /* another process with the same former epoch */
    assert_int_equal(KIT_RUN(&k, register_broker, &r), ERR_STALE_BROKER_EPOCH);
    kit_deinit(&k);
}

TEST(a_live_incarnation_guards_its_id)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 1);
    int64_t epoch = image_find_broker(kit_image(&k), 1)->epoch;
    assert_int_equal(kit_register(&k, 1, 2, -1, nullptr), ERR_DUPLICATE_BROKER_REGISTRATION);
    assert_int_equal(kit_register(&k, 1, 1, -1, nullptr), ERR_NONE); /* the same incarnation */
    assert_int_equal(command_value_int64(kit_value(&k)), epoch);
    KIT_FENCE(&k, 1);
    assert_int_equal(kit_register(&k, 1, 2, -1, nullptr), ERR_NONE);
    assert_true(command_value_int64(kit_value(&k)) > epoch);
    struct broker_change stale = {1, epoch};
    assert_int_equal(KIT_RUN(&k, unfence_broker, &stale), ERR_STALE_BROKER_EPOCH);
    kit_deinit(&k);
}

TEST(slots_are_shared_evenly_and_move_as_little_as_possible)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 2);
    struct image_slot before[COORDINATOR_SLOTS];
    memcpy(before, kit_image(&k)->slots, sizeof(before));
    assert_int_equal(kit_register(&k, 3, 1, -1, nullptr), ERR_NONE);
    KIT_UNFENCE(&k, 3);
    int counts[4] = {0};
    int moved = 0;
    for (int i = 0; i < COORDINATOR_SLOTS; i++) {
        const struct image_slot *now = &kit_image(&k)->slots[i];
        counts[now->node_id]++;
        moved += now->node_id != before[i].node_id;
        assert_int_equal(now->epoch - before[i].epoch, now->node_id != before[i].node_id);
    }
    assert_int_equal(moved, 21);
    for (int id = 1; id <= 3; id++)
        assert_in_range(counts[id], 21, 22);
    KIT_FENCE(&k, 1), KIT_FENCE(&k, 2), KIT_FENCE(&k, 3);
    FOR_EACH (slot, kit_image(&k)->slots, COORDINATOR_SLOTS)
        assert_int_equal(slot->node_id, -1);
    KIT_UNFENCE(&k, 2);
    FOR_EACH (slot, kit_image(&k)->slots, COORDINATOR_SLOTS)
        assert_int_equal(slot->node_id, 2);
    kit_deinit(&k);
}
