/* A partition's high watermark, its ISR, who may be read, and the handover. */
#include "tests/unit/replication/partition_fixture.h"

#include "replication/partition/partition_handover.h"
#include "tests/unit/invariants.h"

static enum error_code produce(struct partition *p, int16_t acks)
{
    struct buffer bytes = {0};
    struct partition_append_result out;
    struct partition_effects fx = {0};
    struct batch_header h;
    build_batch(&bytes, (struct batch_spec){.records = 1, .value_size = 10, .timestamp = 1000});
    assert_int_equal(batch_header_decode(buffer_slice(&bytes), &h), 0);
    enum error_code err = partition_append(p, bytes.data, bytes.size, &h, acks, 1, &out, &fx);
    buffer_deinit(&bytes);
    return err;
}

static enum error_code fetched(struct partition *p, int32_t replica, int32_t epoch, int64_t offset,
                               struct partition_effects *fx)
{
    struct follower_fetch f = {.replica = replica,
                               .broker_epoch = 5,
                               .leader_epoch = epoch,
                               .fetch_offset = offset,
                               .last_fetched_epoch = -1};
    return partition_follower_fetched(p, &f, 10, fx);
}

LOG_TEST(watermark_waits_for_every_member_and_for_the_disk)
{
    struct partition *p = partition_open(2);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 3);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 1, &fx), ERR_NONE);
    assert_int_equal(partition_high_watermark(p), 0);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    partition_flushed(p, 11, &fx);
    assert_int_equal(partition_high_watermark(p), 1);
    partition_free(p);
}

LOG_TEST(the_invariant_has_the_rules_of_the_isr)
{
    struct partition *p = partition_open(2);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(p->log), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 1, &fx), ERR_NONE);
    assert_true(p->high_watermark == 1 && p->proposed);
    ASSERT_BREAKS(partition_invariant(p), p->log->flushed_end_offset, 0);
    ASSERT_BREAKS(partition_invariant(p), p->followers[1].confirmed_offset, 0);
    ASSERT_BREAKS(partition_invariant(p), p->followers[2].confirmed_offset, 0); /* it joins */
    ASSERT_BREAKS(partition_invariant(p), p->config.min_insync_replicas, 3);
    ASSERT_BREAKS(partition_invariant(p), p->proposal.broker_epochs[2], -1);
    ASSERT_BREAKS(partition_invariant(p), p->proposal.partition_epoch, 0);
    assert_int_equal(produce(p, -1), ERR_NONE);
    ASSERT_BREAKS(partition_invariant(p), p->epoch_start_offset, 2);
    partition_free(p);
}

LOG_TEST(no_follower_setting_or_image_breaks_the_invariant)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    struct partition_config config = p->config;
    config.write_caching = true;
    partition_configure(p, &config);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 0, &fx), ERR_NONE); /* it has lost the record */
    assert_true(p->high_watermark == 1 && partition_invariant(p));
    config.write_caching = false;
    partition_configure(p, &config);
    assert_true(partition_invariant(p));
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(p->log), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 2, &fx), ERR_NONE);
    s = state_of(1, 3, 2, 3); /* node 3 has never fetched */
    assert_int_equal(partition_apply(p, &s, 11, &fx), ERR_NONE);
    assert_true(p->high_watermark == 2 && partition_invariant(p));
    partition_free(p);
}

/* Node 1 leads, and has three records that it has not flushed. Node 2 has confirmed all of them,
 * and node 3 two. Returns the watermark after node 2 has taken over. */
static int64_t watermark_of_replaced(int isr_before, int32_t changes, int isr_after,
                                     int32_t min_isr)
{
    struct partition *p = partition_open(min_isr);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, isr_before);
    struct partition_state next = state_of(2, 4, 1 + changes, isr_after);
    memcpy(next.isr, (int32_t[]){2, 3, 1}, 3 * sizeof(int32_t));
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    for (int i = 0; i < 3; i++)
        assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 3, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 2, &fx), ERR_NONE);
    assert_int_equal(partition_apply(p, &next, 11, &fx), ERR_NONE);
    int64_t watermark = partition_high_watermark(p);
    assert_int_equal(fx.watermark_advanced, watermark > 0);
    partition_free(p);
    return watermark;
}

LOG_TEST(a_replaced_leader_outside_the_isr_does_not_wait_for_its_disk)
{
    assert_int_equal(watermark_of_replaced(3, 1, 2, 2), 2);
}

LOG_TEST(a_replaced_leader_within_the_isr_waits_for_its_disk)
{
    assert_int_equal(watermark_of_replaced(3, 1, 3, 2), 0);
}

LOG_TEST(a_replaced_leader_commits_nothing_with_too_few_members)
{
    assert_int_equal(watermark_of_replaced(3, 1, 1, 2), 0);
}

LOG_TEST(a_replaced_leader_commits_nothing_if_it_has_missed_a_change)
{
    assert_int_equal(watermark_of_replaced(3, 2, 2, 2), 0);
}

LOG_TEST(a_replaced_leader_commits_nothing_after_an_unclean_election)
{
    assert_int_equal(watermark_of_replaced(1, 1, 1, 1), 0);
}

/* Without a leader, replicas stay eligible although min.insync.replicas was lowered. */
LOG_TEST(a_leader_that_nobody_replaces_commits_nothing)
{
    struct partition *p = partition_open(2);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 1), next = state_of(-1, 4, 2, 1);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    p->config.min_insync_replicas = 1;
    assert_int_equal(partition_apply(p, &next, 11, &fx), ERR_NONE);
    assert_int_equal(partition_high_watermark(p), 0);
    partition_free(p);
}

LOG_TEST(a_fetch_of_another_epoch_proves_nothing)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 2, 1, &fx), ERR_FENCED_LEADER_EPOCH);
    assert_int_equal(fetched(p, 2, 4, 1, &fx), ERR_UNKNOWN_LEADER_EPOCH);
    assert_int_equal(fetched(p, 2, 3, 2, &fx), ERR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(partition_high_watermark(p), 0);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(partition_high_watermark(p), 1);
    partition_free(p);
}

/* The leader's first epoch begins where the deleted records end. A follower with an older epoch has
 * another history, and is told to start over. */
LOG_TEST(a_follower_whose_epoch_is_not_known_any_more_is_not_in_sync)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state before = state_of(2, 3, 1, 2), s = state_of(1, 4, 2, 2);
    assert_int_equal(partition_apply(p, &before, 1, &fx), ERR_NONE);
    append_as_follower(p, 2, 0, 8);
    assert_int_equal(log_raise_start(partition_log(p), 6), ERR_NONE);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    struct follower_fetch f = {.replica = 3,
                               .broker_epoch = 5,
                               .leader_epoch = 4,
                               .fetch_offset = 8,
                               .last_fetched_epoch = 1,
                               .log_start_offset = 6};
    assert_int_equal(partition_follower_fetched(p, &f, 10, &fx), ERR_OFFSET_OUT_OF_RANGE);
    assert_false(fx.propose);
    struct partition_read read;
    assert_int_equal(partition_read(p, 8, 1, READ_TO_LOG_END, 1000, true, &read),
                     ERR_OFFSET_OUT_OF_RANGE);
    f.last_fetched_epoch = 2;
    assert_int_equal(partition_follower_fetched(p, &f, 10, &fx), ERR_NONE);
    assert_true(fx.propose);
    partition_free(p);
}

LOG_TEST(a_follower_with_more_converted_records_than_the_promoted_leader_is_refused)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state before = state_of(2, 3, 1, 2), s = state_of(1, 4, 2, 2);
    assert_int_equal(partition_apply(p, &before, 1, &fx), ERR_NONE);
    append_as_follower(p, -1, 0, 8);
    s.mirror = (struct partition_mirroring){.own_epoch = 4, .end_epoch = -1, .end_offset = -1};
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(fetched(p, 3, 4, 9, &fx), ERR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(fetched(p, 3, 4, 8, &fx), ERR_NONE);
    partition_free(p);
}

/* The records below offset 8 are deleted, and the epoch of a later leader begins there. */
LOG_TEST(an_epoch_older_than_the_log_ended_where_the_log_begins)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state before = state_of(2, 3, 1, 2), s = state_of(1, 4, 2, 2);
    assert_int_equal(partition_apply(p, &before, 1, &fx), ERR_NONE);
    append_as_follower(p, 2, 0, 8);
    assert_int_equal(log_raise_start(partition_log(p), 8), ERR_NONE);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    static const struct {
        int32_t asked, epoch;
        int64_t end;
    } cases[] = {{2, 2, 8}, {0, 0, 8}, {4, 4, 8}, {5, -1, -1}, {-1, -1, -1}};
    FOR_EACH (c, cases, 5) {
        int32_t epoch;
        int64_t end;
        assert_int_equal(partition_epoch_end(p, c->asked, &epoch, &end), ERR_NONE);
        assert_int_equal(epoch, c->epoch);
        assert_int_equal(end, c->end);
    }
    partition_free(p);
}

/* Fetching from a follower (KIP-392). */
LOG_TEST(a_near_member_of_the_isr_that_has_the_offset_is_preferred)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2); /* 3 is not in the ISR */
    const int32_t near[] = {2, 3, 7}, far[] = {3, 7}, leader_too[] = {2, 1};
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(partition_preferred_replica(p, 0, near, 3), 1); /* 2 has not fetched yet */
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 2, &fx), ERR_NONE);
    assert_int_equal(partition_preferred_replica(p, 0, near, 3), 2);
    assert_int_equal(partition_preferred_replica(p, 1, near, 3), 2);
    assert_int_equal(partition_preferred_replica(p, 2, near, 3), 1); /* 2 lacks that offset */
    assert_int_equal(partition_preferred_replica(p, 0, far, 2), 1);
    assert_int_equal(partition_preferred_replica(p, 0, leader_too, 2), 1);
    assert_int_equal(partition_preferred_replica(p, 0, nullptr, 0), 1);
    partition_free(p);
}

LOG_TEST(a_follower_can_be_read_in_its_own_epoch)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(2, 3, 1, 2);
    assert_int_equal(partition_check_readable(p, -1), ERR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(partition_check_readable(p, -1), ERR_NONE);
    assert_int_equal(partition_check_readable(p, 3), ERR_NONE);
    assert_int_equal(partition_check_readable(p, 2), ERR_FENCED_LEADER_EPOCH);
    assert_int_equal(partition_check_readable(p, 4), ERR_UNKNOWN_LEADER_EPOCH);
    assert_int_equal(partition_check_leader(p, 3), ERR_NOT_LEADER_OR_FOLLOWER);
    partition_free(p);
}

/* DeleteRecords is complete when no member of the ISR serves the records any more. */
LOG_TEST(the_low_watermark_is_that_of_the_slowest_in_sync)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    int64_t log_start;
    assert_int_equal(partition_delete_records(p, 2, &log_start), ERR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(partition_delete_records(p, -1, &log_start), ERR_NONE);
    assert_int_equal(log_start, 1);
    assert_int_equal(partition_low_watermark(p), 0);
    struct follower_fetch f = {.replica = 2,
                               .broker_epoch = 5,
                               .leader_epoch = 3,
                               .fetch_offset = 1,
                               .last_fetched_epoch = -1,
                               .log_start_offset = 1};
    assert_int_equal(partition_follower_fetched(p, &f, 10, &fx), ERR_NONE);
    assert_int_equal(partition_low_watermark(p), 0); /* a crash would bring the records back */
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(partition_low_watermark(p), 1); /* replica 3 is not in sync */
    partition_free(p);
}

LOG_TEST(under_min_isr_acks_all_is_refused_and_the_watermark_stands)
{
    struct partition *p = partition_open(2);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 1);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    partition_flushed(p, 2, &fx);
    assert_int_equal(partition_high_watermark(p), 0);
    partition_free(p);
}

LOG_TEST(a_proposed_member_is_waited_for_until_the_answer)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 0, &fx), ERR_NONE);
    assert_true(fx.propose);
    assert_int_equal(fx.proposal.isr_count, 3);
    assert_int_equal(fx.proposal.broker_epochs[2], 5);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(partition_high_watermark(p), 0);
    struct isr_proposal older = fx.proposal;
    older.number--;
    partition_proposal_failed(p, &older, ERR_INELIGIBLE_REPLICA, 20);
    partition_tick(p, 21, &fx);
    assert_int_equal(partition_high_watermark(p), 0); /* an older proposal was refused */
    partition_proposal_failed(p, &fx.proposal, ERR_INELIGIBLE_REPLICA, 20);
    partition_tick(p, 21, &fx);
    assert_int_equal(partition_high_watermark(p), 1);
    partition_free(p);
}

LOG_TEST(a_refused_copy_of_a_proposal_settles_nothing_while_another_is_out)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 0, &fx), ERR_NONE);
    struct isr_proposal first = fx.proposal;
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    fx = (struct partition_effects){0};
    partition_tick(p, 3000, &fx); /* there was no answer */
    assert_true(fx.propose);
    partition_proposal_failed(p, &first, ERR_INELIGIBLE_REPLICA, 3001);
    partition_tick(p, 3002, &fx);
    assert_int_equal(partition_high_watermark(p), 0); /* the second copy may be accepted */
    partition_proposal_failed(p, &fx.proposal, ERR_INELIGIBLE_REPLICA, 3003);
    partition_tick(p, 3004, &fx);
    assert_int_equal(partition_high_watermark(p), 1);
    partition_free(p);
}

/* Each proposal is an entry of the metadata log. */
LOG_TEST(a_follower_that_is_refused_again_and_again_is_proposed_ever_more_rarely)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    int proposals = 0;
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    struct follower_fetch f = {.broker_epoch = 5, .leader_epoch = 3, .last_fetched_epoch = -1};
    for (int64_t now_ms = 100; now_ms <= 60000; now_ms += 100) {
        f.replica = 2;
        assert_int_equal(partition_follower_fetched(p, &f, now_ms, &fx), ERR_NONE);
        fx = (struct partition_effects){0};
        f.replica = 3;
        assert_int_equal(partition_follower_fetched(p, &f, now_ms, &fx), ERR_NONE);
        if (!fx.propose)
            continue;
        proposals++;
        partition_proposal_failed(p, &fx.proposal, ERR_INELIGIBLE_REPLICA, now_ms);
    }
    assert_in_range(proposals, 5, 10);
    partition_free(p);
}

static enum error_code end_told(struct partition *p)
{
    int64_t offset, timestamp;
    int32_t epoch;
    return partition_list_offset(p, -1, READ_TO_HIGH_WATERMARK, &offset, &timestamp, &epoch);
}

LOG_TEST(a_sealed_leader_tells_its_end_only_when_all_its_records_are_committed)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(end_told(p), ERR_NONE);
    s.partition_epoch++;
    s.mirror.writers = WRITERS_TRANSACTIONS;
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(end_told(p), ERR_OFFSET_NOT_AVAILABLE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(end_told(p), ERR_NONE);
    partition_free(p);
}

/* The successor fetches one record each second, up to `reach`. Returns when the verdict came. */
static int64_t verdict_ms(int records, int reach, bool needed, enum handover_verdict expected)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 3);
    assert_int_equal(partition_apply(p, &s, 0, &fx), ERR_NONE);
    for (int i = 0; i < records; i++)
        assert_int_equal(produce(p, 1), ERR_NONE);
    s.partition_epoch++;
    s.successor = (struct partition_successor){true, needed, 2};
    assert_int_equal(partition_apply(p, &s, 0, &fx), ERR_NONE);
    int64_t seconds = 0;
    while (!fx.propose && seconds++ < 100) {
        struct follower_fetch f = {.replica = 2,
                                   .leader_epoch = 3,
                                   .fetch_offset = MIN(seconds, (int64_t)reach),
                                   .last_fetched_epoch = -1};
        assert_int_equal(partition_follower_fetched(p, &f, seconds * 1000, &fx), ERR_NONE);
    }
    assert_int_equal(fx.proposal.verdict, expected);
    assert_int_equal(produce(p, 1), ERR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(end_told(p), ERR_OFFSET_NOT_AVAILABLE); /* the successor may lead already */
    s = state_of(1, 3, 3, 3);                                /* it is called off */
    assert_int_equal(partition_apply(p, &s, seconds * 1000, &fx), ERR_NONE);
    assert_int_equal(end_told(p), ERR_NONE);
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_int_equal(log_truncate_fully(partition_log(p), 0), ERR_NONE); /* for the next call */
    partition_free(p);
    return seconds * 1000;
}

LOG_TEST(a_handover_waits_while_the_successor_makes_progress)
{
    assert_int_equal(verdict_ms(0, 0, false, HANDOVER_READY), 0);
    assert_int_equal(verdict_ms(20, 20, false, HANDOVER_READY), 20000);
    assert_int_equal(verdict_ms(20, 2, false, HANDOVER_STALLED), 2000 + HANDOVER_STALL_MS);
    assert_int_equal(verdict_ms(20, 2, true, HANDOVER_STALLED), 2000 + HANDOVER_NEEDED_STALL_MS);
    assert_int_equal(verdict_ms(40, 40, true, HANDOVER_STALLED), HANDOVER_MAX_MS);
}

LOG_TEST(a_leader_that_stops_waits_for_all_and_lets_nobody_join_with_less)
{
    struct partition *p = partition_open(3);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_int_equal(partition_leave(p, 2), HANDOVER_WAITS);
    assert_int_equal(produce(p, 1), ERR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(end_told(p), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(partition_leave(p, 10), HANDOVER_READY);
    assert_int_equal(end_told(p), ERR_OFFSET_NOT_AVAILABLE);
    assert_int_equal(fetched(p, 3, 3, 0, &fx), ERR_NONE);
    assert_false(fx.propose);
    assert_int_equal(fetched(p, 3, 3, 1, &fx), ERR_NONE);
    assert_true(fx.propose);
    partition_free(p);
}

/* C11 in tests/cases.md: what a leader that accepted acks=1 writes must wait for before it
 * stops. */
LOG_TEST(c11_a_leader_may_leave_when_all_in_sync_have_all_that_it_took)
{
    struct partition *p = partition_open(3);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2); /* below min ISR: the watermark stays */
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_false(partition_is_replicated(p));
    assert_int_equal(fetched(p, 2, 3, 0, &fx), ERR_NONE);
    assert_false(partition_is_replicated(p));
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_true(partition_is_replicated(p)); /* 3 is not in sync */
    assert_int_equal(produce(p, 1), ERR_NONE);
    assert_false(partition_is_replicated(p));
    s = state_of(2, 4, 2, 2);
    assert_int_equal(partition_apply(p, &s, 2, &fx), ERR_NONE);
    assert_true(partition_is_replicated(p)); /* a follower may stop at any time */
    partition_free(p);
}

/* A stopping broker fetches until it exits. The controller would refuse to add it to the ISR, so
 * the high watermark must not wait for it. */
LOG_TEST(a_replica_whose_broker_is_absent_is_neither_proposed_nor_waited_for)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    s.absent = 1u << 2; /* replica 3 */
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 0, &fx), ERR_NONE);
    assert_false(fx.propose);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(partition_high_watermark(p), 1);
    s.absent = 0; /* the broker is back; the epochs are unchanged */
    assert_int_equal(partition_apply(p, &s, 2, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 1, &fx), ERR_NONE);
    assert_true(fx.propose);
    partition_free(p);
}

LOG_TEST(the_watermark_waits_only_briefly_for_a_follower_that_returns_behind)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    p->config.replica_lag_time_max_ms = 30000;
    s.absent = 1u << 2;
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 0, &fx), ERR_NONE);
    for (int i = 0; i < 2; i++)
        assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    s.absent = 0;
    assert_int_equal(partition_apply(p, &s, 10, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 2, &fx), ERR_NONE);
    struct follower_fetch behind = {
        .replica = 3, .broker_epoch = 6, .leader_epoch = 3, .last_fetched_epoch = -1};
    for (int64_t now_ms = 500; now_ms <= 5000; now_ms += 500) {
        assert_int_equal(partition_follower_fetched(p, &behind, now_ms, &fx), ERR_NONE);
        assert_int_equal(partition_high_watermark(p), now_ms <= 4000 ? 1 : 2);
    }
    partition_free(p);
}

/* The late fetch comes from an earlier process that had the data. The current process started with
 * an empty disk. */
LOG_TEST(a_fetch_without_registration_does_not_count_under_a_later_one)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 2);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(produce(p, -1), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 3, 3, 0, &fx), ERR_NONE);
    struct follower_fetch late = {.replica = 3,
                                  .broker_epoch = -1,
                                  .leader_epoch = 3,
                                  .fetch_offset = 1,
                                  .last_fetched_epoch = -1};
    assert_int_equal(partition_follower_fetched(p, &late, 10, &fx), ERR_NONE);
    assert_false(fx.propose);
    assert_int_equal(fetched(p, 3, 3, 1, &fx), ERR_NONE);
    assert_true(fx.propose);
    partition_free(p);
}

/* Both followers are always three records behind. Only 3 is sent each record at once. */
LOG_TEST(a_stream_under_a_steady_load_keeps_its_follower_in_sync)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 3);
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    for (int64_t end = 1; !fx.propose && end < 100; end++) {
        assert_int_equal(produce(p, -1), ERR_NONE);
        for (int32_t replica = 2; replica <= 3; replica++) {
            struct follower_fetch f = {.replica = replica,
                                       .broker_epoch = 5,
                                       .leader_epoch = 3,
                                       .fetch_offset = MAX(end - 3, (int64_t)0),
                                       .sent_offset = replica == 3 ? end : 0,
                                       .last_fetched_epoch = -1};
            assert_int_equal(partition_follower_fetched(p, &f, 100 * end, &fx), ERR_NONE);
        }
        partition_tick(p, 100 * end, &fx);
    }
    assert_true(fx.propose);
    assert_int_equal(fx.proposal.isr_count, 2);
    assert_int_equal(fx.proposal.isr[1], 3);
    partition_free(p);
}

LOG_TEST(a_leader_that_fails_over_tells_its_end_only_while_no_other_replica_could_lead)
{
    struct partition *p = partition_open(1);
    struct partition_effects fx = {0};
    struct partition_state s = state_of(1, 3, 1, 1);
    s.fails_over = true;
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(end_told(p), ERR_NONE);
    s.has_eligible = true;
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(end_told(p), ERR_OFFSET_NOT_AVAILABLE);
    s.has_eligible = false;
    assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
    assert_int_equal(fetched(p, 2, 3, 0, &fx), ERR_NONE);
    assert_true(fx.propose);
    assert_int_equal(end_told(p), ERR_OFFSET_NOT_AVAILABLE);
    s = state_of(1, 3, 2, 2);
    for (int fails_over = 1; fails_over >= 0; fails_over--) {
        s.fails_over = fails_over;
        assert_int_equal(partition_apply(p, &s, 1, &fx), ERR_NONE);
        assert_int_equal(end_told(p), fails_over ? ERR_OFFSET_NOT_AVAILABLE : ERR_NONE);
    }
    partition_free(p);
}
