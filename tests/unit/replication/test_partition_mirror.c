/* The leaders of a mirror and of its source, when the source lacks records. */
#include "tests/unit/replication/mirror_fixture.h"

#include "replication/log/log_owner.h"

static void follower_reaches(struct partition *p, int32_t replica, int64_t offset)
{
    struct follower_fetch f = {.replica = replica,
                               .leader_epoch = partition_leader_epoch(p),
                               .fetch_offset = offset,
                               .last_fetched_epoch = -1,
                               .log_start_offset = offset};
    assert_int_equal(partition_follower_fetched(p, &f, 1, &(struct partition_effects){0}), 0);
}

LOG_TEST(a_new_start_is_committed_when_all_that_may_lead_have_it)
{
    struct partition *p = leader_open(2);
    assert_int_equal(partition_mirror_committed(p), 0);
    assert_int_equal(partition_mirror_begin(p, 20, &(struct partition_effects){0}), ERR_NONE);
    assert_int_equal(partition_mirror_committed(p), -1);
    follower_reaches(p, 2, 20);
    assert_int_equal(partition_mirror_committed(p), 20);
    lead(p, 1, FOLLOWS);
    assert_int_equal(partition_mirror_committed(p), -1);
    p->tier.end_offset = 20;
    assert_int_equal(partition_mirror_committed(p), 20);
    partition_free(p);
}

/* Without that time, it would have to suppose that it has missed tombstones. */
LOG_TEST(a_leader_whose_records_are_all_in_the_store_knows_how_old_they_are)
{
    struct partition *p = leader_open(1);
    struct buffer entries = {0}, epochs = {0}, head = {0};
    struct partition_mirroring m = {.writers = WRITERS_SOURCE, .wall_ms = 9000};
    assert_int_equal(partition_mirror_begin(p, 20, &(struct partition_effects){0}), ERR_NONE);
    for (int i = 0; i < 2; i++) {
        tier_entry_append(&entries, &(struct tier_entry){10 * i, 10 * i + 10, .newest_ms = 70 + i});
        tier_epochs_add(&epochs, i, 10 * i);
    }
    tier_index_encode(&(struct tier_index){buffer_slice(&entries), buffer_slice(&epochs),
                                           .compaction.cleaned_offset = 10},
                      &head);
    p->tier = (struct partition_tier){.end_offset = 20, .index = buffer_slice(&head)};
    lead(p, 1, m);
    assert_int_equal(p->mirror->current_ms, 71);
    partition_free(p); /* with the head */
    buffer_deinit(&entries);
    buffer_deinit(&epochs);
}

/* Three transactions are open, with two records each. */
static struct partition *leader_with_transactions(void)
{
    struct partition *p = leader_open(3);
    for (int64_t id = 0; id < 3; id++)
        source_sends(p, 2 * id, id, 0, true);
    return p;
}

LOG_TEST(compaction_stops_before_a_transaction_that_was_open_at_the_failover_point)
{
    struct partition *p = leader_open(3);
    struct partition_mirroring m = {
        .writers = WRITERS_SOURCE, .consistent = true, .holds = true, .held_offset = 6};
    struct buffer marker = {0};
    for (int offset = 0; offset < 6; offset += 2)
        source_sends(p, offset, offset == 2 ? 1 : -1, 0, offset == 2);
    lead(p, 3, m);
    p->high_watermark = 6;
    (void)partition_compactable_end(p);
    batch_build_control(&marker, 1, 0, &(struct control_record){CONTROL_COMMIT, 0}, 1);
    batch_set_offset_and_epoch(marker.data, 6, 0);
    assert_int_equal(log_append_as_follower(p->log, buffer_slice(&marker), 1), ERR_NONE);
    p->high_watermark = 7;
    assert_int_equal(partition_hold(p, DELETE_ON_DISK).offset, 6);
    assert_int_equal(partition_compactable_end(p), 2);
    p->state.mirror.held_offset = 7;
    assert_int_equal(partition_compactable_end(p), 7);
    buffer_deinit(&marker);
    partition_free(p);
}

/* A transaction has its marker at offset 2, and a snapshot of the producers follows. */
static struct partition *leader_with_snapshot(void)
{
    struct partition *p = leader_open(3);
    struct buffer marker = {0};
    source_sends(p, 0, 1, 0, true);
    batch_build_control(&marker, 1, 0, &(struct control_record){CONTROL_COMMIT, 0}, 1);
    copy_batch(p, marker, 2, 0);
    assert_int_equal(log_roll(p->log, 3, 1), ERR_NONE);
    source_sends(p, 3, -1, 0, false);
    source_sends(p, 5, -1, 0, false);
    return p;
}

static void assert_lasts_with_its_marker(struct partition *p)
{
    for (int64_t committed = 2; committed <= 3; committed++) {
        int64_t stable = log_last_stable_offset(p->log, committed);
        int64_t lasting = committed == 3 ? 3 : 0;
        p->high_watermark = committed;
        assert_int_equal(partition_compactable_end(p), lasting);
        assert_int_equal(partition_mirror_lasting(p, 0, stable), lasting);
    }
}

LOG_TEST(after_a_truncation_nothing_is_compacted_or_stored_by_a_marker_that_is_not_committed)
{
    struct partition *p = leader_with_snapshot();
    assert_int_equal(log_truncate(p->log, 5, 1), ERR_NONE);
    assert_lasts_with_its_marker(p);
    lead(p, 3, (struct partition_mirroring){.own_epoch = 2, .end_offset = -1}); /* a promotion */
    assert_lasts_with_its_marker(p);
    partition_free(p);
}

LOG_TEST(nor_after_a_start_while_the_replica_has_no_role)
{
    struct partition *p = leader_with_snapshot();
    struct partition_config c = p->config;
    assert_int_equal(flush(p->log), ERR_NONE);
    partition_free(p);
    p = partition_new(1, SLICE("t"), UUID_ZERO, 0, &c, reopen(&c.log, false, 7), 2);
    assert_lasts_with_its_marker(p);
    partition_free(p);
}

LOG_TEST(a_loss_with_an_offset_for_each_marker_cuts_nothing)
{
    struct partition *p = leader_with_transactions();
    lose(p, 6, 9);
    assert_int_equal(source_answers(p, SLICE("")), NEED_NOTHING);
    assert_int_equal(log_last_stable_offset(partition_log(p), 9), 9);
    partition_free(p);
}

LOG_TEST(a_smaller_loss_takes_the_last_batch_with_it)
{
    struct partition *p = leader_with_transactions();
    lose(p, 6, 8);
    assert_int_equal(source_answers(p, SLICE("")), NEED_CUT);
    lose(p, 6, 8); /* the metadata has not noted the cut */
    assert_int_equal(log_end_offset(partition_log(p)), 6);
    assert_int_equal(source_answers(p, SLICE("")), NEED_CUT);
    lead(p, 3, FOLLOWS);
    assert_int_equal(log_end_offset(partition_log(p)), 4);
    assert_int_equal(strays_of(false).count, 1);
    lose(p, 4, 8);
    assert_int_equal(source_answers(p, SLICE("")), NEED_NOTHING);
    assert_int_equal(log_last_stable_offset(partition_log(p), 8), 8);
    partition_free(p);
}

/* The leader that noted the range had more, which was not committed. */
LOG_TEST(a_leader_that_ends_before_the_lost_range_has_that_begin_earlier)
{
    struct partition *p = leader_with_transactions();
    struct partition_mirroring m = {
        .writers = WRITERS_SOURCE, .lost_offset = 8, .lost_end_offset = 20};
    lead(p, 3, m);
    struct mirror_need need = source_offers(p, 0);
    assert_true(need.kind == NEED_LOST && need.offset == 6 && need.end_offset == 20);
    assert_int_equal(log_end_offset(p->log), 6);
    m.lost_offset = 6;
    lead(p, 3, m);
    assert_int_equal(source_offers(p, 0).kind, NEED_NOTHING);
    assert_int_equal(log_end_offset(p->log), 22);
    partition_free(p);
}

LOG_TEST(an_older_epoch_after_a_lost_range_shows_that_the_source_has_lost_ours)
{
    struct partition *p = leader_with_transactions();
    copy_batch(p, batch_of(-1, 0, false, 1), 6, 1);
    lose(p, 8, 20);
    struct mirror_need need = source_offers(p, 0);
    assert_true(need.kind == NEED_CUT && need.offset == 6);
    partition_free(p);
}

/* A follower of an older release fetches from its end at once, and may send that fetch twice. */
LOG_TEST(a_follower_that_was_told_to_cut_proves_nothing_by_the_same_fetch)
{
    struct partition *p = leader_with_transactions();
    struct follower_fetch f = {
        .replica = 2, .leader_epoch = partition_leader_epoch(p), .fetch_offset = 8};
    assert_int_equal(partition_follower_fetched(p, &f, 1, &(struct partition_effects){0}), 0);
    source_sends(p, 6, -1, 0, false);
    assert_int_equal(partition_follower_fetched(p, &f, 1, &(struct partition_effects){0}), 0);
    assert_int_equal(isr_find_follower(p, 2)->end_offset, -1);
    partition_free(p);
}

static const struct partition_mirroring FAILS_BACK = {
    .writers = WRITERS_SOURCE, .cuts = true, .keeps_longer = true, .own_epoch = 8, .end_offset = 6};

/* The transaction at offset 0 lost its marker by the failback. The source begins at 6. */
LOG_TEST(a_reopened_transaction_that_the_source_never_had_is_aborted)
{
    struct partition *p = leader_open(3);
    struct fetched answer = {.high_watermark = 6, .log_start_offset = 4, .diverging_epoch = -1};
    struct mirror_need need = {0};
    for (int offset = 0; offset < 8; offset += 2)
        source_sends(p, offset, offset == 0 ? 1 : -1, 0, offset == 0);
    lead(p, 3, FAILS_BACK);
    partition_mirror_stable(p, &answer, 4, &need); /* the source may still end it */
    assert_int_equal(need.kind, NEED_NOTHING);
    answer.log_start_offset = 6;
    partition_mirror_stable(p, &answer, 6, &need);
    assert_true(need.kind == NEED_CUT && need.offset == 4);
    struct partition_mirroring m = FAILS_BACK;
    lead(p, 3, m);
    m.lost_offset = 4;
    m.lost_end_offset = 6;
    lead(p, 3, m);
    assert_int_equal(source_answers(p, SLICE("")), NEED_NOTHING);
    assert_int_equal(log_last_stable_offset(p->log, 6), 6);
    assert_int_equal(log_start_offset(p->log), 0);
    partition_free(p);
}

/* The source had got its records compacted away, and has failed over before the marker. */
LOG_TEST(a_reopened_transaction_whose_records_the_source_lacks_makes_the_copy_begin_anew)
{
    struct partition *p = leader_with_transactions();
    struct fetched answer = {.high_watermark = 6, .diverging_epoch = -1};
    struct mirror_need need = {0};
    p->config.log.compact_enabled = true;
    lead(p, 3, FAILS_BACK);
    partition_mirror_stable(p, &answer, 0, &need);
    assert_int_equal(need.kind, NEED_NOTHING);
    partition_mirror_stable(p, &answer, 6, &need);
    assert_int_equal(need.kind, NEED_ANEW);
    lead(p, 1, FAILS_BACK);
    assert_int_equal(source_answers(p, SLICE("")), NEED_NOTHING);
    for (int offset = 0; offset < 6; offset += 2) /* but its store has them, without the marker */
        source_sends(p, offset, offset, 0, true);
    need.kind = NEED_NOTHING;
    partition_mirror_stable(p, &answer, 6, &need);
    assert_int_equal(need.kind, NEED_NOTHING);
    partition_free(p);
}

/* The source had ended it by a marker in a lost range, where this log has records. */
LOG_TEST(so_it_does_without_compaction_unless_the_source_lacks_older_records)
{
    struct partition *p = leader_open(3);
    for (int offset = 0; offset < 6; offset += 2)
        source_sends(p, offset, offset == 2 ? 1 : -1, 0, offset == 2);
    lead(p, 3, FAILS_BACK);
    for (int start = 0; start < 2; start++) {
        struct fetched answer = {
            .high_watermark = 6, .log_start_offset = start, .diverging_epoch = -1};
        struct mirror_need need = {0};
        partition_mirror_stable(p, &answer, 6, &need);
        assert_int_equal(need.kind, start == 0 ? NEED_ANEW : NEED_NOTHING);
    }
    partition_free(p);
}

/* After the failback, an unclean election at the source has brought back more of our records. */
LOG_TEST(what_is_copied_after_a_failback_is_not_cut_again)
{
    struct partition *p = leader_with_transactions();
    struct partition_mirroring m = FAILS_BACK;
    for (int i = 0; i < 9; i++)
        lead(p, 3, m);
    struct mirror_need need = source_offers(p, 3);
    assert_true(need.kind == NEED_END && need.offset == 8 && need.epoch == 3);
    assert_int_equal(log_end_offset(p->log), 6);
    m.end_offset = need.offset;
    m.end_epoch = need.epoch;
    lead(p, 3, m);
    assert_int_equal(source_offers(p, 3).kind, NEED_NOTHING);
    lead(p, 3, m);
    assert_int_equal(log_end_offset(p->log), 8);
    assert_int_equal(source_offers(p, m.own_epoch).kind, NEED_NOTHING);
    partition_free(p);
}

/* A round that has not ended, or that a crash has made it forget, may have gone by offset 6. */
LOG_TEST(a_cut_into_a_closed_segment_empties_a_compacted_log_whatever_counts_as_cleaned)
{
    for (int roll_at = 6; roll_at <= 8; roll_at += 2) {
        struct partition *p = leader_open(3);
        p->config.log.compact_enabled = true;
        for (int offset = 0; offset < 10; offset += 2) {
            if (offset == roll_at)
                assert_int_equal(log_roll(p->log, offset, 1), ERR_NONE);
            source_sends(p, offset, -1, 0, false);
        }
        lead(p, 3, FAILS_BACK);
        assert_int_equal(log_end_offset(p->log), roll_at == 6 ? 6 : 0);
        assert_int_equal(log_delete(partition_take_log(p)), 0);
        partition_free(p);
    }
}

/* Compaction has removed the producer's batch at offset 2, because it has a later one at 6. */
LOG_TEST(a_cut_that_takes_a_producers_last_sequence_empties_a_compacted_log)
{
    for (int compacted = 0; compacted < 2; compacted++) {
        struct partition *p = leader_open(3);
        source_sends(p, 0, 1, 0, false);
        if (!compacted)
            source_sends(p, 2, 1, 2, false);
        source_sends(p, 4, -1, 0, false);
        source_sends(p, 6, 1, 4, false);
        assert_int_equal(log_restore(p->log, 0, 4), ERR_NONE);
        lead(p, 3, FAILS_BACK);
        assert_int_equal(log_end_offset(p->log), compacted ? 0 : 6);
        assert_int_equal(log_delete(partition_take_log(p)), 0);
        partition_free(p);
    }
}

/* It has copied the gap at offset 2 from a replica that may have gone by the records at 6. */
static struct partition *compacted_leader_fails_back(bool with_gap)
{
    struct partition *p = leader_open(3);
    p->config.log.compact_enabled = true;
    for (int offset = 0; offset < 8; offset += offset == 0 && with_gap ? 4 : 2)
        source_sends(p, offset, -1, 0, false);
    p->high_watermark = 8;
    lead(p, 3, FAILS_BACK);
    return p;
}

LOG_TEST(a_cut_empties_a_log_that_another_replica_had_compacted)
{
    struct partition *p = compacted_leader_fails_back(true);
    assert_int_equal(log_end_offset(p->log), 0);
    partition_free(p);
}

/* The source may have purged the tombstones of values that they have. */
LOG_TEST(followers_begin_anew_with_a_leader_that_a_cut_has_emptied)
{
    struct partition *p = leader_with_transactions();
    struct mirror_position at;
    source_sends(p, 6, -1, 0, false);
    assert_int_equal(log_restore(p->log, 0, 8), ERR_NONE);
    assert_int_equal(purges_store(p, 0), ERR_NONE);
    lead(p, 2, FAILS_BACK);
    assert_true(purges_of_refusal(p).end_offset > FAILS_BACK.end_offset);
    assert_false(partition_mirror_position(p, &at));
    follower_reaches(p, 2, 0);
    assert_true(partition_mirror_position(p, &at));
    partition_free(p);
}

LOG_TEST(a_promotion_waits_for_a_follower_that_the_cut_may_have_emptied)
{
    struct partition *p = compacted_leader_fails_back(false);
    follower_reaches(p, 2, 6);
    follower_reaches(p, 3, 0);
    assert_int_equal(partition_mirror_committed(p), -1);
    follower_reaches(p, 3, 6);
    assert_int_equal(partition_mirror_committed(p), 6);
    partition_free(p);
}

LOG_TEST(a_promotion_also_waits_for_a_follower_of_an_uncompacted_log_that_began_anew)
{
    struct partition *p = leader_open(2);
    for (int offset = 0; offset < 6; offset += 2)
        source_sends(p, offset, -1, 0, false);
    p->high_watermark = 6;
    assert_int_equal(purges_store(p, 20), ERR_NONE);
    follower_reaches(p, 2, 6);
    assert_int_equal(partition_mirror_committed(p), 6);
    follower_reaches(p, 2, 0);
    assert_int_equal(partition_mirror_committed(p), -1);
    partition_free(p);
}

LOG_TEST(a_failback_below_the_start_of_an_empty_store_keeps_no_record)
{
    struct partition *p = leader_open(3);
    for (int offset = 0; offset < 12; offset += 2)
        source_sends(p, offset, -1, 0, false);
    p->tier.start_offset = p->tier.end_offset = 8;
    lead(p, 3, FAILS_BACK);
    assert_int_equal(log_start_offset(p->log), 8);
    assert_int_equal(log_end_offset(p->log), 8);
    partition_free(p);
}

LOG_TEST(nor_does_it_end_before_that_start_if_a_batch_reaches_across_it)
{
    struct partition *p = leader_open(3);
    struct partition_mirroring m = FAILS_BACK;
    for (int offset = 0; offset < 12; offset += 2)
        source_sends(p, offset, -1, 0, false);
    m.end_offset = p->tier.start_offset = p->tier.end_offset = 7;
    lead(p, 3, m);
    assert_int_equal(log_end_offset(p->log), 7);
    partition_free(p);
}

/* Only the store has the offsets 0 to 9 of epoch 1, and 10 to 19 of epoch 3. */
static struct partition *leader_with_all_in_the_store(void)
{
    struct partition *p = leader_open(3);
    struct buffer epochs = {0}, head = {0};
    assert_int_equal(partition_mirror_begin(p, 20, &(struct partition_effects){0}), ERR_NONE);
    tier_epochs_add(&epochs, 1, 0);
    tier_epochs_add(&epochs, 3, 10);
    tier_index_encode(&(struct tier_index){SLICE(""), .epochs = buffer_slice(&epochs)}, &head);
    p->tier =
        (struct partition_tier){.end_offset = 20, .last_epoch = 3, .index = buffer_slice(&head)};
    buffer_deinit(&epochs);
    for (int i = 0; i < 4; i++)
        lead(p, 3, FOLLOWS);
    return p;
}

LOG_TEST(a_copy_stops_if_its_store_has_an_epoch_that_the_source_has_lost)
{
    struct partition *p = leader_with_all_in_the_store();
    struct fetched answer = {.diverging_epoch = 1, .diverging_end_offset = 25};
    struct mirror_position at;
    struct mirror_need need;
    assert_true(partition_mirror_position(p, &at));
    assert_int_equal(partition_mirrored(p, at, &answer, 1, &need, &(struct partition_effects){0}),
                     ERR_NONE);
    assert_true(need.kind == NEED_STORED && need.offset == 10);
    partition_free(p);
}

/* A follower that still has those records would refuse an earlier epoch. */
LOG_TEST(a_lost_range_after_the_store_is_filled_in_the_stores_last_epoch)
{
    struct partition *p = leader_with_all_in_the_store();
    lose(p, 20, 30);
    assert_int_equal(source_answers(p, SLICE("")), NEED_NOTHING);
    assert_int_equal(log_epoch_at(p->log, 20), 3);
    partition_free(p);
}

LOG_TEST(a_source_tells_where_an_epoch_ends_that_only_its_store_has)
{
    struct partition *p = leader_with_all_in_the_store();
    struct partition_read read;
    lead(p, 3, (struct partition_mirroring){0});
    for (int epoch = 1; epoch <= 2; epoch++) {
        assert_int_equal(partition_read(p, 12, epoch, READ_TO_HIGH_WATERMARK, 0, false, &read), 0);
        assert_true(read.diverging && read.diverging_epoch == 1 && read.diverging_end_offset == 10);
    }
    assert_int_equal(partition_read(p, 12, 3, READ_TO_HIGH_WATERMARK, 0, false, &read),
                     ERR_OFFSET_MOVED_TO_TIERED_STORAGE);
    partition_free(p);
}

/* A new copy would begin after the store's end, and the store would keep its stale values. */
LOG_TEST(a_stale_copy_with_records_in_its_store_stops)
{
    struct partition *p = leader_with_transactions();
    struct buffer batch = batch_of(-1, 0, false, 1);
    struct mirror_position at;
    struct mirror_need need;
    p->config.log.compact_enabled = true;
    p->config.log.delete_retention_ms = 10;
    p->tier.end_offset = 4;
    batch_set_offset_and_epoch(batch.data, 8, 0);
    struct fetched answer = {.records = buffer_slice(&batch),
                             .high_watermark = 10,
                             .log_start_offset = 6,
                             .diverging_epoch = -1};
    assert_true(partition_mirror_position(p, &at));
    assert_int_equal(partition_mirrored(p, at, &answer, 100, &need, &(struct partition_effects){0}),
                     ERR_NONE);
    assert_int_equal(need.kind, NEED_STORED);
    buffer_deinit(&batch);
    partition_free(p);
}

/* The source answers with two records at `offset`. Its log ends at `end`. */
static struct mirror_need compacted_source_sends(struct partition *p, int64_t offset, int64_t end,
                                                 int64_t age_ms)
{
    struct buffer batch = batch_of(-1, 0, false, 5000);
    struct mirror_position at;
    struct mirror_need need;
    p->config.log.compact_enabled = true;
    p->config.log.delete_retention_ms = 1000;
    batch_set_offset_and_epoch(batch.data, offset, 0);
    struct fetched answer = {
        .records = buffer_slice(&batch), .high_watermark = end, .diverging_epoch = -1};
    assert_true(partition_mirror_position(p, &at));
    at.age_ms = age_ms;
    assert_int_equal(
        partition_mirrored(p, at, &answer, 5000, &need, &(struct partition_effects){0}), ERR_NONE);
    buffer_deinit(&batch);
    return need;
}

static void leader_delete(struct partition *p)
{
    assert_int_equal(log_delete(partition_take_log(p)), 0);
    partition_free(p);
}

LOG_TEST(a_copy_is_only_as_new_as_the_request_that_was_last_answered)
{
    for (int i = 0; i < 4; i++) {
        bool late = i & 1, caught_up = i & 2;
        struct partition *p = leader_open(3);
        assert_int_equal(compacted_source_sends(p, 0, 2, 4000).kind, NEED_NOTHING);
        assert_int_equal(compacted_source_sends(p, 2, caught_up ? 4 : 6, late ? 1001 : 1000).kind,
                         NEED_NOTHING);
        assert_int_equal(compacted_source_sends(p, 8, 10, 0).kind, late ? NEED_ANEW : NEED_NOTHING);
        leader_delete(p);
    }
}

/* A follower may have an older copy, with a value whose tombstone the source has purged. */
LOG_TEST(a_new_copy_notes_purges_once_before_it_takes_records)
{
    for (int gap = 0; gap < 2; gap++) {
        struct partition *p = leader_open(3);
        struct mirror_need need = compacted_source_sends(p, 4 * gap, 6, 0);
        assert_true(need.kind == NEED_PURGED && log_end_offset(p->log) == 0);
        assert_int_equal(partition_mirror_purged(p, need.offset), ERR_NONE);
        assert_true(log_purges(p->log).end_offset == 6 && log_purges(p->log).count == 1);
        assert_int_equal(compacted_source_sends(p, 4 * gap, 30, 0).kind, NEED_NOTHING);
        assert_int_equal(compacted_source_sends(p, 18, 30, 0).kind, NEED_NOTHING);
        assert_int_equal(log_end_offset(p->log), 20);
        leader_delete(p);
    }
}

LOG_TEST(a_leader_begins_anew_if_a_crash_has_interrupted_the_cut_of_a_failback)
{
    for (int i = 0; i < 3; i++) { /* its cut was finished, it was not, and it is copying again */
        struct partition *p = leader_open(3);
        source_sends(p, 0, -1, 0, false);
        assert_int_equal(purges_store(p, i == 0 ? 0 : 3), ERR_NONE);
        p->copy.begun = i == 2;
        lead(p, 3,
             (struct partition_mirroring){
                 .writers = WRITERS_SOURCE, .cuts = true, .end_offset = 2, .own_epoch = 1});
        assert_int_equal(log_end_offset(p->log), 2); /* the source may be lost */
        /* The batch is of an epoch before the promotion, so the copy goes on by rule 7. */
        assert_int_equal(compacted_source_sends(p, 2, 4, 0).kind, i == 1 ? NEED_ANEW : NEED_END);
        leader_delete(p);
    }
}

/* After a failover, both sites have used the offsets below that start for other records. */
LOG_TEST(a_leader_forgets_the_start_of_its_former_source)
{
    struct partition *p = leader_open(3);
    p->mirror->source_start_offset = 20;
    lead(p, 3, FOLLOWS);
    assert_int_equal(partition_mirror_start(p), 20);
    lead(p, 3, (struct partition_mirroring){.writers = WRITERS_SOURCE, .own_epoch = 2});
    assert_int_equal(partition_mirror_start(p), 0);
    partition_free(p);
}

LOG_TEST(a_log_that_begins_within_a_batch_takes_the_start_of_its_empty_store)
{
    struct partition *p = leader_open(3);
    bool behind;
    source_sends(p, 0, -1, 0, false);
    p->tier.start_offset = p->tier.end_offset = 1;
    p->high_watermark = 2;
    assert_int_equal(partition_mirror_take_start(p, &behind), ERR_NONE);
    assert_true(log_start_offset(p->log) == 1 && !behind);
    partition_free(p);
}

static bool is_duplicate(struct partition *p, int64_t time_ms, int64_t span_ms)
{
    struct buffer batch = batch_over(1, 0, false, time_ms, span_ms);
    struct partition_append_result result;
    struct batch_header h;
    assert_int_equal(batch_header_decode(buffer_slice(&batch), &h), 0);
    assert_int_equal(partition_append(p, batch.data, batch.size, &h, 1, time_ms, &result,
                                      &(struct partition_effects){0}),
                     ERR_NONE);
    buffer_deinit(&batch);
    return result.duplicate;
}

/* The log has only a snapshot of the producers, like a replica that has copied the tail. */
LOG_TEST(a_promoted_leader_knows_a_first_batch_that_only_the_store_has)
{
    struct partition *p = leader_open(3);
    struct buffer producers = {0};
    source_sends(p, 0, 1, 0, false);
    log_tail_producers(p->log, 2, &producers);
    assert_int_equal(log_tail_begin(p->log, 2, buffer_slice(&producers), 9), ERR_NONE);
    lead(p, 3, (struct partition_mirroring){.own_epoch = 2, .end_offset = 2});
    assert_true(is_duplicate(p, 1, 0));
    assert_false(is_duplicate(p, 10, 0)); /* another producer with that id */
    buffer_deinit(&producers);
    partition_free(p);
}

/* Applications may give their records any times. */
LOG_TEST(the_first_batch_of_another_producer_is_no_duplicate_because_its_times_overlap)
{
    for (int stored = 0; stored < 2; stored++) {
        struct partition *p = leader_open(3);
        struct buffer producers = {0};
        source_sends(p, 0, 1, 0, false);
        log_tail_producers(p->log, 2, &producers);
        if (stored)
            assert_int_equal(log_tail_begin(p->log, 2, buffer_slice(&producers), 9), ERR_NONE);
        lead(p, 3, (struct partition_mirroring){.own_epoch = 2, .end_offset = 2});
        assert_false(is_duplicate(p, 1, 5));
        buffer_deinit(&producers);
        assert_int_equal(log_delete(partition_take_log(p)), 0);
        partition_free(p);
    }
}

/* Compaction has written the delete horizon where the time of the first record was. */
LOG_TEST(a_delete_horizon_is_not_the_time_of_a_batch)
{
    struct partition *p = leader_open(3);
    struct batch_builder b;
    struct buffer batch = {0};
    batch_builder_init(&b);
    b.header.attributes |= BATCH_HORIZON;
    b.header.base_timestamp = 10;
    b.header.producer_id = 1;
    b.header.producer_epoch = 0;
    b.header.base_sequence = 0;
    for (int i = 0; i < 2; i++)
        batch_builder_append(&b, 1, SLICE_NULL, SLICE("v"), SLICE_NULL, 0);
    assert_int_equal(batch_builder_finish(&b, CODEC_NONE, 0, &batch), 0);
    batch_builder_deinit(&b);
    copy_batch(p, batch, 0, 0);
    lead(p, 3, (struct partition_mirroring){.own_epoch = 2, .end_offset = 2});
    assert_true(is_duplicate(p, 1, 0));
    assert_false(is_duplicate(p, 10, 0)); /* another producer with that id */
    assert_int_equal(log_time_at(p->log, 0), 1);
    partition_free(p);
}

/* Otherwise a failback would keep the other site's own records up to offset 20. */
LOG_TEST(a_promoted_leader_whose_log_has_started_over_keeps_the_mirror_end)
{
    struct partition *p = leader_open(1);
    struct mirror_position end;
    assert_int_equal(partition_mirror_begin(p, 20, &(struct partition_effects){0}), ERR_NONE);
    lead(p, 1, (struct partition_mirroring){.own_epoch = 2, .end_offset = 6});
    assert_true(partition_mirror_end(p, &end));
    assert_int_equal(end.offset, 6);
    partition_free(p);
}

/* The store may take records before the metadata has the mirror end. */
LOG_TEST(a_promoted_leader_finds_the_mirror_end_in_the_store)
{
    struct partition *p = leader_with_all_in_the_store();
    struct mirror_position end;
    lead(p, 1, (struct partition_mirroring){.own_epoch = 3, .end_offset = -1});
    assert_true(partition_mirror_end(p, &end));
    assert_int_equal(end.offset, 10);
    assert_int_equal(end.last_epoch, 1);
    lead(p, 1, (struct partition_mirroring){.own_epoch = 3, .end_offset = -1});
    assert_true(partition_mirror_end(p, &end));
    assert_int_equal(end.offset, 10);
    partition_free(p);
}

LOG_TEST(own_records_in_a_lost_range_stay)
{
    struct partition *p = leader_with_transactions();
    struct partition_mirroring promoted = {
        .own_epoch = 2, .end_offset = 6, .lost_offset = 6, .lost_end_offset = 100};
    lead(p, 3, promoted);
    int64_t offset = append(partition_log(p), 1, 2);
    lead(p, 3, promoted);
    assert_int_equal(log_end_offset(partition_log(p)), offset + 1);
    partition_free(p);
}

LOG_TEST(a_source_tells_where_an_epoch_before_all_of_its_own_ended)
{
    struct partition *p = leader_open(3);
    struct partition_read read;
    append(partition_log(p), 2, -1);
    lead(p, 3, (struct partition_mirroring){0});
    append(partition_log(p), 5, 2);
    assert_int_equal(partition_read(p, 3, 0, READ_TO_HIGH_WATERMARK, 0, false, &read), ERR_NONE);
    assert_true(read.diverging && read.diverging_epoch == 0 && read.diverging_end_offset == 2);
    assert_int_equal(partition_read(p, 2, 0, READ_TO_HIGH_WATERMARK, 0, false, &read), ERR_NONE);
    assert_false(read.diverging);
    partition_free(p);
}

/* A follower of a former source fails back to offset 5. */
static struct partition *follower_fails_back(struct log *log)
{
    struct partition_config c = {.log = log_config_default()};
    struct partition *p = partition_new(1, SLICE("t"), UUID_ZERO, 0, &c, log, 0);
    struct partition_state s = {
        .leader = 2,
        .leader_epoch = 9,
        .replicas = {1, 2},
        .replicas_count = 2,
        .isr = {2},
        .isr_count = 1,
        .mirror = {.writers = WRITERS_SOURCE, .cuts = true, .own_epoch = 8, .end_offset = 5}};
    enum error_code err = partition_apply(p, &s, 1, &(struct partition_effects){0});
    assert_true(err == ERR_NONE || fail_once.failed);
    return p;
}

FAIL_ONCE_TEST(a_cut_into_compacted_records_empties_the_log_despite_a_crash)
{
    struct log_config config = log_config_default();
    struct fetched answer = {.leader_epoch = 9, .records = SLICE("batch")};
    struct partition_effects fx = {0};
    bool crashed = true;
    for (int after = 0; crashed; after++) {
        fail_once_begin();
        struct log *log = open_new(&config);
        for (int i = 0; i < 10; i++)
            append(log, 1, 0);
        assert_int_equal(log_purges_store(log, 0), 0);
        assert_int_equal(log_restore(log, 0, 8), ERR_NONE);
        fail_once.lasting = true;
        fail_once_at(after, -EIO);
        partition_free(follower_fails_back(log));
        crashed = fail_once_end();

        assert_int_equal(log_open(test_folder, &faults.fs, &config, UUID_ZERO, false, 0, 1, &log),
                         ERR_NONE);
        assert_int_equal(log_restore(log, 0, 8), ERR_NONE);
        struct partition *p = follower_fails_back(log);
        assert_int_equal(purges_follow(p, &answer, (struct log_purges){0}, &fx), ERR_NONE);
        assert_int_equal(log_end_offset(log), 0);
        partition_free(p);
        strays_of(true);
    }
}

/* The store may still give up a first copy, and it does not tell the producers. */
LOG_TEST(a_follower_that_fails_back_behind_the_store_begins_at_its_start)
{
    for (int compacts = 0; compacts < 2; compacts++) {
        struct partition_config c = {.log = log_config_default()};
        c.log.compact_enabled = compacts;
        struct partition *p = partition_new(1, SLICE("t"), UUID_ZERO, 0, &c, open_new(&c.log), 0);
        struct partition_state s = {.leader = 2,
                                    .leader_epoch = 9,
                                    .replicas = {1, 2},
                                    .replicas_count = 2,
                                    .isr = {2},
                                    .isr_count = 1,
                                    .tier = {.version = 1, .start_offset = 2, .end_offset = 20},
                                    .mirror = FAILS_BACK};
        for (int offset = 0; offset < 12; offset += 2)
            source_sends(p, offset, -1, 0, false);
        assert_int_equal(partition_apply(p, &s, 1, &(struct partition_effects){0}), ERR_NONE);
        assert_int_equal(log_start_offset(p->log), 2);
        assert_int_equal(log_end_offset(p->log), 2);
        assert_int_equal(log_delete(partition_take_log(p)), 0);
        partition_free(p);
        assert_int_equal(strays_of(true).count, 1);
    }
}
