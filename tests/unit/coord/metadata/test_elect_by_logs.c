/* Elections after crashes, from LEVEL_LOGS_COMPARED on. The topic "t" is on brokers 1, 2 and 3. */
#include "coord/image/best_log.h"
#include "coord/image/demotion.h"
#include "coord/image/offline.h"
#include "tests/unit/coord/metadata/metadata_kit.h"

static const struct image_partition *partition(struct kit *k)
{
    return kit_partition(k, "t", 0);
}

static void begin(struct kit *k, const char *min_isr)
{
    kit_init(k);
    kit_level(k, LEVEL_LOGS_COMPARED);
    kit_brokers(k, 3);
    assert_int_equal(kit_topic_on(k, "t", min_isr, IDS(1, 2, 3), 3), ERR_NONE);
}

static int64_t epoch_of(struct kit *k, int32_t node_id)
{
    return image_find_broker(kit_image(k), node_id)->epoch;
}

static void all_die(struct kit *k)
{
    struct broker_change all[] = {{1, epoch_of(k, 1)}, {2, epoch_of(k, 2)}, {3, epoch_of(k, 3)}};
    assert_int_equal(KIT_RUN(k, fence_brokers, &(struct fence_brokers){all, 3}), ERR_NONE);
}

static void starts(struct kit *k, int32_t node_id)
{
    assert_int_equal(kit_register(k, node_id, (int32_t)k->index, -1, nullptr), ERR_NONE);
}

static struct log_report parsed(const char *text)
{
    struct log_report r;
    assert_int_equal(log_report_parse(&text, &r), 0);
    assert_string_equal(text, "");
    return r;
}

static void reports_in(struct kit *k, const char *text, int32_t leader_epoch)
{
    struct command_log log = {.topic_id = image_find_topic(kit_image(k), SLICE("t"))->id,
                              .leader_epoch = leader_epoch,
                              .report = parsed(text)};
    int32_t id = log.report.node_id;
    struct replica_failed failed = {id, epoch_of(k, id), log.topic_id, 0, false, 0};
    if (!log_report_is_usable(&log.report))
        assert_int_equal(KIT_RUN(k, replica_failed, &failed), ERR_NONE);
    struct report_logs c = {id, epoch_of(k, id), &log, 1};
    assert_int_equal(KIT_RUN(k, report_logs, &c), ERR_NONE);
}

static void reports(struct kit *k, const char *text)
{
    reports_in(k, text, partition(k)->leader_epoch);
}

/* The broker starts after a crash, reports this log, and is unfenced. Returns the leader. */
static int32_t returns(struct kit *k, const char *text)
{
    int32_t id = parsed(text).node_id;
    starts(k, id);
    reports(k, text);
    assert_int_equal(KIT_UNFENCE(k, id), ERR_NONE);
    return partition(k)->leader;
}

static int32_t elect_unclean(struct kit *k)
{
    struct command_partition which = {SLICE("t"), 0};
    assert_int_equal(KIT_RUN(k, elect_leaders, &(struct elect_leaders){true, &which, 1}), ERR_NONE);
    return partition(k)->leader;
}

static void expect_reason(struct kit *k, const char *text)
{
    struct buffer said = {0};
    offline_explain(kit_image(k), image_find_topic(kit_image(k), SLICE("t")), 0, &said);
    buffer_append(&said, "", 1);
    assert_string_equal((const char *)said.data, text);
    buffer_deinit(&said);
}

TEST(any_two_of_three_elect_the_longer_log)
{
    for (int first = 1; first <= 3; first++) {
        for (int second = 1; second <= 3; second++) {
            for (int shorter = 0; first != second && shorter < 2; shorter++) {
                struct kit k;
                char text[64];
                begin(&k, "1");
                all_die(&k);
                snprintf(text, sizeof(text), "%d whole 0-%d 0@0", first, shorter ? 1000 : 3000);
                assert_int_equal(returns(&k, text), -1);
                snprintf(text, sizeof(text), "%d whole 0-%d 0@0", second, shorter ? 3000 : 1000);
                assert_int_equal(returns(&k, text), shorter ? second : first);
                assert_int_equal(partition(&k)->isr_count, 1);
                assert_int_equal(partition(&k)->reports_count, 0);
                assert_int_equal(k.changes.unclean_elections, 0);
                kit_deinit(&k);
            }
        }
    }
}

TEST(equal_logs_are_in_sync_at_once_and_the_preferred_one_leads)
{
    struct kit k;
    begin(&k, "2");
    all_die(&k);
    assert_int_equal(returns(&k, "3 whole 0-3000 0@0"), -1);
    expect_reason(&k, "the replicas in sync were on broker 1 (down), 2 (down), 3 (up to offset "
                      "3000): it waits for broker 1, 2; an unclean election continues with broker "
                      "3 at offset 3000, and may lose records");
    assert_int_equal(returns(&k, "2 whole 0-3000 0@0"), 2);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 2, 3);
    assert_int_equal(partition(&k)->unsure_count, 0);
    kit_deinit(&k);
}

TEST(a_later_epoch_beats_a_longer_log)
{
    struct kit k;
    begin(&k, "2");
    all_die(&k);
    assert_int_equal(returns(&k, "1 whole 0-500 0@0"), -1);
    assert_int_equal(returns(&k, "2 whole 0-400 0@0 1@300"), 2);
    kit_deinit(&k);
}

TEST(an_empty_disk_and_one_whole_copy_are_enough)
{
    struct kit k;
    begin(&k, "2");
    all_die(&k);
    assert_int_equal(returns(&k, "1 damaged 0-0"), -1);
    assert_int_equal(returns(&k, "3 whole 0-3000 0@0"), 3);
    assert_ids(partition(&k)->elr, partition(&k)->elr_count, 2); /* 1 may copy the log anew */
    kit_deinit(&k);
}

/* Broker 1 died first. It is no member any more, but may have everything. */
static void first_one_is_dropped(struct kit *k)
{
    begin(k, "2");
    assert_int_equal(KIT_FENCE(k, 1), ERR_NONE);
    all_die(k);
    assert_ids(partition(k)->isr, partition(k)->isr_count, 2, 3);
}

TEST(a_replica_that_is_no_member_leads_only_with_all_that_a_member_has)
{
    static const struct {
        const char *outsider;
        int32_t leader;
    } cases[] = {
        {"1 whole 0-900 0@0", 2},         /* it is behind */
        {"1 whole 0-1000 0@0", 2},        /* equal */
        {"1 whole 0-3000 0@0", 1},        /* the member has lost its end */
        {"1 whole 0-3000 0@0 1@2000", 1}, /* and a whole epoch */
        {"1 whole 2000-3000 4@2000", 1},  /* the member is an old copy */
        {"1 whole 0-3000 0@0 1@900", 2},  /* a leader whose records never counted */
        {"1 damaged 0-3000 0@0", 2},      /* it cannot lead as it is */
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct kit k;
        first_one_is_dropped(&k);
        assert_int_equal(returns(&k, "2 whole 0-1000 0@0"), -1);
        assert_int_equal(returns(&k, cases[i].outsider), cases[i].leader);
        assert_int_equal(k.changes.unclean_elections, 0);
        kit_deinit(&k);
    }
}

TEST(only_a_running_member_with_the_very_same_log_is_in_sync_at_once)
{
    struct kit k;
    first_one_is_dropped(&k);
    assert_int_equal(returns(&k, "2 whole 0-1000 0@0"), -1);
    assert_int_equal(returns(&k, "1 whole 0-1000 0@0"), 2);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 2);
    kit_deinit(&k);

    first_one_is_dropped(&k);
    assert_int_equal(returns(&k, "2 whole 0-1000 0@0"), -1);
    assert_int_equal(returns(&k, "3 whole 500-1000 0@500"), 2);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 2);
    assert_ids(partition(&k)->elr, partition(&k)->elr_count, 3); /* it has lost nothing */
    kit_deinit(&k);
}

static void allow_unclean(struct kit *k)
{
    struct command_config_op op = {SLICE("unclean.leader.election.enable"), CONFIG_SET,
                                   SLICE("true")};
    struct alter_configs c = {.topic = SLICE("t"), .ops = &op, .ops_count = 1};
    assert_int_equal(KIT_RUN(k, alter_configs, &c), ERR_NONE);
}

TEST(an_election_is_unclean_only_if_it_has_to_be_and_then_leaves_nobody_eligible)
{
    for (int both_run = 0; both_run < 2; both_run++) {
        struct kit k;
        begin(&k, "3");
        all_die(&k);
        allow_unclean(&k);
        if (both_run)
            starts(&k, 2);
        assert_int_equal(returns(&k, "1 whole 0-1000 0@0"), both_run ? -1 : 1);
        if (both_run) {
            reports(&k, "2 whole 0-900 0@0");
            assert_int_equal(KIT_UNFENCE(&k, 2), ERR_NONE);
        }
        assert_int_equal(partition(&k)->leader, 1);
        assert_int_equal(partition(&k)->elr_count, both_run ? 2 : 0);
        kit_deinit(&k);
    }
}

TEST(a_longer_log_that_begins_earlier_is_never_cut)
{
    struct kit k;
    first_one_is_dropped(&k);
    assert_int_equal(returns(&k, "2 whole 500-1000 0@500"), -1);
    assert_int_equal(returns(&k, "1 whole 0-3000 0@0"), -1);
    assert_int_equal(returns(&k, "3 damaged 0-0"), 1);
    kit_deinit(&k);
}

TEST(a_member_with_a_sign_of_loss_waits_for_the_other_member)
{
    static const char *const members[] = {"2 doubtful 0-1000 0@0", "2 unsynced 0-1000 0@0",
                                          "2 damaged 0-0", "2 unreadable 0-0"};
    for (size_t i = 0; i < ARRAY_COUNT(members); i++) {
        struct kit k;
        first_one_is_dropped(&k);
        assert_int_equal(returns(&k, members[i]), -1);
        assert_int_equal(returns(&k, "1 whole 0-1000 0@0"), -1);
        assert_int_equal(returns(&k, "3 whole 0-3000 0@0"), 3);
        assert_false(partition_has_member(partition(&k), 2));
        kit_deinit(&k);
    }
}

TEST(two_members_with_signs_of_loss_wait_for_a_running_third)
{
    for (int third_runs = 0; third_runs < 2; third_runs++) {
        struct kit k;
        begin(&k, "2");
        all_die(&k);
        if (third_runs)
            starts(&k, 3);
        assert_int_equal(returns(&k, "1 doubtful 0-1000 0@0"), -1);
        assert_int_equal(returns(&k, "2 doubtful 0-2000 0@0"), third_runs ? -1 : 2);
        if (third_runs) {
            reports(&k, "3 whole 0-3000 0@0");
            assert_int_equal(KIT_UNFENCE(&k, 3), ERR_NONE);
            assert_int_equal(partition(&k)->leader, 3);
        }
        kit_deinit(&k);
    }
}

TEST(the_last_member_with_a_sign_of_loss_waits_for_most_replicas)
{
    struct kit k;
    begin(&k, "1");
    for (int32_t id = 1; id <= 3; id++)
        assert_int_equal(KIT_FENCE(&k, id), ERR_NONE);
    assert_int_equal(returns(&k, "3 doubtful 0-1000 0@0"), -1);
    expect_reason(&k, "the replicas in sync were on broker 3 (may have lost records, up to offset "
                      "1000): it waits for broker 1, 2; an unclean election continues with broker "
                      "3 at offset 1000, and may lose records");
    assert_int_equal(returns(&k, "2 whole 0-3000 0@0"), 2);
    assert_int_equal(k.changes.unclean_elections, 0);
    kit_deinit(&k);
}

TEST(with_write_caching_all_members_are_heard)
{
    struct kit k;
    begin(&k, "2");
    all_die(&k);
    assert_int_equal(returns(&k, "1 unsynced 0-10 0@0"), -1);
    assert_int_equal(returns(&k, "2 unsynced 0-20 0@0"), -1);
    assert_int_equal(returns(&k, "3 unsynced 0-30 0@0"), 3);
    kit_deinit(&k);
}

TEST(nothing_is_decided_without_a_broker_that_is_loading_its_logs)
{
    struct kit k;
    first_one_is_dropped(&k);
    starts(&k, 3);
    assert_int_equal(returns(&k, "1 whole 0-1000 0@0"), -1);
    assert_int_equal(returns(&k, "2 whole 0-1000 0@0"), -1);
    assert_int_equal(elect_unclean(&k), -1);
    expect_reason(&k, "the replicas in sync were on broker 2 (up to offset 1000), 3 (starting): it "
                      "waits for broker 3");
    assert_int_equal(KIT_FENCE(&k, 3), ERR_NONE); /* it died again */
    assert_int_equal(partition(&k)->leader, 2);
    kit_deinit(&k);
}

TEST(an_unclean_election_takes_the_most_complete_log)
{
    static const struct {
        const char *last_in_sync;
        int32_t leader;
    } cases[] = {{"3 damaged 0-0", 2}, {"3 damaged 0-2000 0@0", 2}, {"3 damaged 0-2500 0@0", 3}};
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct kit k;
        begin(&k, "1");
        assert_int_equal(KIT_FENCE(&k, 1), ERR_NONE);
        assert_int_equal(KIT_FENCE(&k, 2), ERR_NONE);
        assert_int_equal(KIT_FENCE(&k, 3), ERR_NONE);
        assert_int_equal(returns(&k, "1 whole 0-1000 0@0"), -1);
        assert_int_equal(returns(&k, "2 whole 0-2000 0@0"), -1);
        assert_int_equal(returns(&k, cases[i].last_in_sync), -1);
        assert_int_equal(elect_unclean(&k), cases[i].leader);
        assert_int_equal(k.changes.unclean_elections, 1);
        assert_ids(partition(&k)->isr, partition(&k)->isr_count, cases[i].leader);
        assert_int_equal(partition(&k)->offline_count, cases[i].leader != 3);
        kit_deinit(&k);
    }
}

TEST(a_clean_stop_needs_no_report)
{
    struct kit k;
    begin(&k, "2");
    all_die(&k);
    assert_int_equal(kit_register(&k, 2, 2, epoch_of(&k, 2), nullptr), ERR_NONE);
    assert_false(offline_wants_report(partition(&k), 2, true));
    assert_int_equal(KIT_UNFENCE(&k, 2), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 2);
    kit_deinit(&k);
}

TEST(a_crash_is_remembered_until_a_leader_takes_the_replica_back)
{
    struct kit k;
    begin(&k, "3");
    assert_int_equal(KIT_FENCE(&k, 2), ERR_NONE);
    starts(&k, 2);
    assert_int_equal(KIT_FENCE(&k, 2), ERR_NONE);
    assert_int_equal(kit_register(&k, 2, 99, epoch_of(&k, 2), nullptr),
                     ERR_NONE); /* a clean stop */
    assert_int_equal(KIT_UNFENCE(&k, 2), ERR_NONE);
    assert_ids(partition(&k)->elr, partition(&k)->elr_count, 2);
    assert_ids(partition(&k)->unsure, partition(&k)->unsure_count, 2);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 2, 3), 3), ERR_NONE);
    assert_ids(partition(&k)->isr, partition(&k)->isr_count, 1, 2, 3);
    assert_int_equal(partition(&k)->unsure_count, 0);
    kit_deinit(&k);
}

TEST(an_outdated_report_does_not_count)
{
    struct kit k;
    begin(&k, "2");
    all_die(&k);
    starts(&k, 1);
    reports_in(&k, "1 whole 0-3000 0@0", partition(&k)->leader_epoch - 1);
    assert_int_equal(partition(&k)->reports_count, 0);
    reports(&k, "1 whole 0-3000 0@0");
    reports(&k, "1 whole 0-3000 0@0");
    assert_int_equal(partition(&k)->reports_count, 1);
    assert_int_equal(KIT_FENCE(&k, 1), ERR_NONE);
    starts(&k, 1); /* its disk may have changed */
    assert_int_equal(partition(&k)->reports_count, 0);
    kit_deinit(&k);
}

TEST(a_move_does_not_end_on_replicas_that_may_have_lost_records)
{
    struct kit k;
    begin(&k, "2");
    all_die(&k);
    starts(&k, 1);
    struct alter_reassignment move = {SLICE("t"), 0, (int32_t[]){1}, 1, true};
    assert_int_equal(KIT_RUN(&k, alter_reassignment, &move), ERR_NONE);
    assert_int_equal(partition(&k)->replicas_count, 3);
    kit_deinit(&k);
}

TEST(no_copy_is_removed_while_the_partition_has_no_leader)
{
    struct kit k;
    begin(&k, "2");
    all_die(&k);
    struct alter_reassignment fewer = {.topic = SLICE("t"),
                                       .replicas = (int32_t[]){1},
                                       .replicas_count = 1,
                                       .allow_factor_change = true};
    assert_int_equal(KIT_RUN(&k, alter_reassignment, &fewer), ERR_INVALID_REPLICA_ASSIGNMENT);
    assert_ids(partition(&k)->replicas, partition(&k)->replicas_count, 1, 2, 3);
    kit_deinit(&k);
}

/* Broker 1 is unreached, and leads alone because the others have crashed. */
static void unreached_one_is_left(struct kit *k, bool together)
{
    kit_init(k);
    kit_level(k, LEVEL_NOW);
    kit_brokers(k, 3);
    assert_int_equal(kit_topic_on(k, "t", "2", IDS(1, 2, 3), 3), ERR_NONE);
    struct demote_broker c = {kit_broker(1), {.kind = DEMOTION_UNREACHED, .fails_over = true}};
    assert_int_equal(KIT_RUN(k, demote_broker, &c), ERR_NONE);
    struct broker_change dead[] = {{2, epoch_of(k, 2)}, {3, epoch_of(k, 3)}};
    assert_int_equal(KIT_RUN(k, fence_brokers, &(struct fence_brokers){dead, 1 + together}),
                     ERR_NONE);
    assert_int_equal(KIT_FENCE(k, 3), ERR_NONE);
    for (int32_t id = 2; id <= 3; id++) {
        assert_int_equal(partition(k)->leader, 1);
        starts(k, id);
    }
    assert_int_equal(KIT_UNFENCE(k, 2), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(k, 3), ERR_NONE);
    assert_int_equal(partition(k)->leader, -1);
}

TEST(an_unreached_leader_counts_as_down)
{
    for (int together = 0; together < 2; together++) {
        struct kit k;
        unreached_one_is_left(&k, together);
        reports(&k, "2 whole 0-1000 0@0");
        if (together)
            expect_reason(&k, "the replicas in sync were on broker 1 (demoted), 2 (up to offset "
                              "1000), 3 (reading its log): it waits for broker 3");
        reports(&k, "3 whole 0-3000 0@0");
        assert_int_equal(partition(&k)->leader, 3);
        assert_int_equal(k.changes.unclean_elections, 0);
        kit_deinit(&k);
    }
}

TEST(no_election_waits_for_the_report_of_a_hung_disk)
{
    struct kit k;
    unreached_one_is_left(&k, false);
    reports(&k, "3 whole 0-3000 0@0");
    assert_int_equal(partition(&k)->leader, -1);
    struct demote_broker c = {{2, epoch_of(&k, 2)}, {.kind = DEMOTION_STUCK, .fails_over = true}};
    assert_int_equal(KIT_RUN(&k, demote_broker, &c), ERR_NONE);
    assert_int_equal(partition(&k)->leader, 1);
    kit_deinit(&k);
}

/* Otherwise an unclean election would give up records whose report is on its way. */
TEST(a_replica_beside_a_hung_folder_is_awaited)
{
    for (int32_t hung = 0; hung < 2; hung++) {
        struct kit k;
        struct buffer list = {0};
        unreached_one_is_left(&k, false);
        reports(&k, "3 whole 0-3000 0@0");
        demotion_partitions_add(&list, image_find_topic(kit_image(&k), SLICE("t"))->id, hung);
        struct demote_broker c = {
            {2, epoch_of(&k, 2)},
            {.kind = DEMOTION_STUCK, .partitions = buffer_slice(&list), .fails_over = true}};
        assert_int_equal(KIT_RUN(&k, demote_broker, &c), ERR_NONE);
        assert_int_equal(partition(&k)->leader, hung == 0 ? 1 : -1);
        buffer_deinit(&list);
        kit_deinit(&k);
    }
}

/* Its report goes to the controller, which it still reaches. */
TEST(an_unreached_replica_that_has_crashed_is_awaited)
{
    struct kit k;
    unreached_one_is_left(&k, false);
    reports(&k, "3 whole 0-3000 0@0");
    struct demote_broker c = {{2, epoch_of(&k, 2)},
                              {.kind = DEMOTION_UNREACHED, .fails_over = true}};
    assert_int_equal(KIT_RUN(&k, demote_broker, &c), ERR_NONE);
    assert_int_equal(partition(&k)->leader, -1);
    reports(&k, "2 whole 0-1000 0@0");
    assert_int_equal(partition(&k)->leader, 3);
    kit_deinit(&k);
}

TEST(a_partition_that_needs_a_hung_member_says_so)
{
    struct kit k;
    kit_init(&k);
    kit_level(&k, LEVEL_NOW);
    kit_brokers(&k, 3);
    assert_int_equal(kit_topic_on(&k, "t", "2", IDS(1, 2, 3), 3), ERR_NONE);
    all_die(&k);
    starts(&k, 1);
    assert_int_equal(KIT_UNFENCE(&k, 1), ERR_NONE);
    struct demote_broker c = {{1, epoch_of(&k, 1)}, {.kind = DEMOTION_STUCK, .fails_over = true}};
    assert_int_equal(KIT_RUN(&k, demote_broker, &c), ERR_NONE);
    assert_int_equal(returns(&k, "2 unsynced 0-1000 0@0"), -1);
    assert_int_equal(returns(&k, "3 unsynced 0-1000 0@0"), -1);
    expect_reason(&k,
                  "the replicas in sync were on broker 1 (demoted), 2 (may have lost records, up "
                  "to offset 1000), 3 (may have lost records, up to offset 1000): it waits for "
                  "broker 1; an unclean election continues with broker 2 at offset 1000, and may "
                  "lose records");
    kit_deinit(&k);
}

TEST(it_leads_again_if_the_other_logs_are_not_enough)
{
    struct kit k;
    unreached_one_is_left(&k, true);
    reports(&k, "2 unsynced 0-1000 0@0");
    reports(&k, "3 unsynced 0-3000 0@0");
    assert_int_equal(partition(&k)->leader, 1);
    kit_deinit(&k);
}
