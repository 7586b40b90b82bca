/* A follower whose log differs from its new leader's where the leader epochs do not tell. */
#include "tests/unit/replication/mirror_fixture.h"

#include <sys/stat.h>

/* A leader and its follower have the same log of a source. The follower then misses all
 * metadata. */
struct pair {
    struct partition *leader, *follower;
};

static struct pair pair_open(int leader_end, int follower_end, int64_t follower_watermark)
{
    struct partition_config c = {.log = log_config_default(), .write_caching = true};
    struct log *log;
    char dir[FS_PATH_MAX];
    struct pair pair = {.leader = leader_open(3)};
    snprintf(dir, sizeof(dir), "%s/follower", test_folder);
    assert_int_equal(log_open(dir, &faults.fs, &c.log, UUID_ZERO, false, 0, 1, &log), ERR_NONE);
    pair.follower = partition_new(2, SLICE("t"), UUID_ZERO, 0, &c, log, 0);
    for (int offset = 0; offset < leader_end; offset += 2)
        source_sends(pair.leader, offset, offset < 6 ? offset / 2 : -1, 0, offset < 6);
    for (int offset = 0; offset < follower_end; offset += 2)
        source_sends(pair.follower, offset, offset < 6 ? offset / 2 : -1, 0, offset < 6);
    pair.follower->high_watermark = follower_watermark;
    return pair;
}

static void batches_of(struct partition *p, int64_t offset, int32_t epoch, int32_t bytes_max,
                       struct partition_read *read, struct buffer *out)
{
    assert_int_equal(partition_read(p, offset, epoch, READ_TO_LOG_END, bytes_max, true, read), 0);
    struct file_range *range = &read->log.range;
    if (range->size == 0)
        return;
    size_t size = (size_t)range->size;
    assert_int_equal(pread(range->fd, buffer_reserve(out, size), size, range->position), size);
    out->size += size;
    range->release(range->owner);
}

static int remove_stray(void *arg, const char *name)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", test_folder, name);
    if (strstr(name, "-stray") == nullptr)
        return 0;
    ++*(int *)arg;
    return partition_folder_remove(&fs_real, path);
}

static int64_t follower_fetches(struct pair pair, int32_t bytes_max, enum error_code *err)
{
    struct partition_read read;
    struct fetched answer = {0};
    struct buffer bytes = {0};
    int64_t offset;
    int32_t epoch;
    assert_true(partition_fetch_position(pair.follower, &offset, &epoch, &answer.leader_epoch));
    batches_of(pair.leader, offset, epoch, bytes_max, &read, &bytes);
    answer.records = buffer_slice(&bytes);
    answer.diverging_epoch = read.diverging_epoch;
    answer.diverging_end_offset = read.diverging_end_offset;
    *err = partition_fetched(pair.follower, &answer, 1, &(struct partition_effects){0});
    buffer_deinit(&bytes);
    return offset;
}

/* Lets the follower fetch until it has the leader's log. Returns the lowest end that it had. */
static int64_t pair_converges(struct pair pair, int32_t bytes_max)
{
    struct partition_state s = pair.leader->state;
    struct partition_read read;
    struct buffer ours = {0}, theirs = {0};
    int64_t end = log_end_offset(pair.follower->log), lowest = end, offset;
    int count = 0;
    enum error_code err;
    s.mirror.lost_offset = 100; /* the metadata names only a later range */
    s.mirror.lost_end_offset = 110;
    assert_int_equal(partition_apply(pair.follower, &s, 1, &(struct partition_effects){0}), 0);
    for (int i = 0; i < 40; i++) {
        offset = follower_fetches(pair, bytes_max, &err);
        assert_int_equal(err, ERR_NONE);
        lowest = MIN(lowest, log_end_offset(pair.follower->log));
    }
    assert_int_equal(offset, log_end_offset(pair.leader->log));
    batches_of(pair.follower, 0, -1, INT32_MAX, &read, &ours);
    batches_of(pair.leader, 0, -1, INT32_MAX, &read, &theirs);
    assert_true(slice_equal(buffer_slice(&ours), buffer_slice(&theirs)));
    buffer_deinit(&ours);
    buffer_deinit(&theirs);
    assert_int_equal(log_delete(partition_take_log(pair.follower)), 0);
    assert_int_equal(fs_real.list(nullptr, test_folder, remove_stray, &count), 0);
    assert_int_equal(log_delete(partition_take_log(pair.leader)), 0);
    assert_int_equal(count > 0, lowest < MIN(end, offset));
    partition_free(pair.follower);
    partition_free(pair.leader);
    return lowest;
}

/* The leader fills [6, 12), the last three offsets with markers, and copies on to 16. */
LOG_TEST(a_follower_that_missed_a_lost_range_gives_up_only_what_differs)
{
    for (int i = 0; i < 7 * 4 * 2; i++) {
        int end = 6 + i % 7 * 2;
        struct pair pair = pair_open(6, end, i / 7 % 4 * 2);
        lose(pair.leader, 6, 12);
        assert_int_equal(source_answers(pair.leader, SLICE("")), NEED_NOTHING);
        source_sends(pair.leader, 12, -1, 0, false);
        source_sends(pair.leader, 14, -1, 0, false);
        assert_int_equal(pair_converges(pair, i < 28 ? 1 : INT32_MAX), 6);
    }
}

LOG_TEST(a_follower_finds_committed_batches_that_made_room_for_markers)
{
    for (int watermark = 0; watermark <= 6; watermark += 2) {
        struct pair pair = pair_open(4, 6, watermark);
        lose(pair.leader, 4, 8);
        assert_int_equal(source_answers(pair.leader, SLICE("")), NEED_NOTHING);
        assert_int_equal(pair_converges(pair, 1), 4);
    }
}

LOG_TEST(a_follower_with_an_equal_log_cuts_nothing)
{
    assert_int_equal(pair_converges(pair_open(10, 8, 0), 1), 8);
}

/* The source has gone from one history to another and back, and has deleted [8, 12) meanwhile. The
 * follower has only the first. The leader has the second before the range, and the first after. */
LOG_TEST(a_follower_gives_up_another_history_of_the_source_before_a_lost_range)
{
    for (int i = 0; i < 3 * 2; i++) {
        int common = i / 2 * 2;
        struct pair pair = pair_open(common, common, 8);
        for (int offset = common; offset < 8; offset += 2) {
            copy_batch(pair.leader, batch_of(-1, 0, false, 1), offset, 0);
            copy_batch(pair.follower, batch_of(-1, 0, false, 2), offset, offset < 6 ? 1 : 2);
        }
        lead(pair.leader, 3, FOLLOWS);
        lose(pair.leader, 8, 12);
        assert_int_equal(source_offers(pair.leader, 2).kind, NEED_NOTHING);
        assert_int_equal(pair_converges(pair, i % 2 ? 1 : INT32_MAX), common);
    }
}

/* Returns the error of its last fetch. */
static enum error_code follower_follows(struct pair pair, int isr_count)
{
    struct partition_state s = pair.leader->state;
    enum error_code err = ERR_NONE;
    s.isr_count = isr_count;
    s.partition_epoch += 3 - isr_count;
    assert_int_equal(partition_apply(pair.follower, &s, 1, &(struct partition_effects){0}), 0);
    for (int i = 0; i < 20; i++)
        (void)follower_fetches(pair, 1, &err);
    return err;
}

static void pair_close(struct pair pair)
{
    assert_int_equal(log_delete(partition_take_log(pair.follower)), 0);
    assert_int_equal(fs_real.list(nullptr, test_folder, remove_stray, &(int){0}), 0);
    assert_int_equal(log_delete(partition_take_log(pair.leader)), 0);
    partition_free(pair.follower);
    partition_free(pair.leader);
}

/* Only the follower has the transaction at offset 2, far below its watermark. The leader has copied
 * the log after a compaction, and has not got the marker. */
static struct pair pair_with_compacted_transaction(void)
{
    struct pair pair = pair_open(0, 0, 0);
    for (int offset = 0; offset < 10; offset += 2) {
        source_sends(pair.follower, offset, offset == 2 ? 1 : -1, 0, offset == 2);
        if (offset != 2)
            source_sends(pair.leader, offset, -1, 0, false);
    }
    pair.follower->high_watermark = 10;
    pair.follower->config.log.compact_enabled = true;
    partition_configure(pair.follower, &pair.follower->config);
    return pair;
}

LOG_TEST(no_transaction_stays_open_that_a_promoted_or_unclean_leader_lacks)
{
    for (int promoted = 0; promoted < 2; promoted++) {
        struct pair pair = pair_with_compacted_transaction();
        pair.follower->config.unclean_elections = !promoted;
        lead(pair.leader, 3, (struct partition_mirroring){.own_epoch = 2 * promoted});
        assert_int_equal(follower_follows(pair, 3), ERR_OPERATION_NOT_ATTEMPTED);
        assert_int_equal(log_end_offset(pair.follower->log), 10);
        assert_int_equal(follower_follows(pair, 1), ERR_NONE);
        assert_int_equal(log_end_offset(pair.follower->log), 10);
        assert_int_equal(log_last_stable_offset(pair.follower->log, 10), 10);
        pair_close(pair);
    }
}

/* It would be elected without the records that it copies again. */
LOG_TEST(a_replica_that_is_or_would_become_eligible_keeps_its_records_and_goes_on)
{
    for (int eligible = 0; eligible < 2; eligible++) {
        struct pair pair = pair_with_compacted_transaction();
        pair.follower->config.min_insync_replicas = 2;
        pair.leader->state.eligible = eligible;
        source_sends(pair.leader, 10, -1, 0, false);
        assert_int_equal(follower_follows(pair, 2 - eligible), ERR_NONE);
        assert_int_equal(log_truncations(pair.follower->log), 0);
        assert_int_equal(log_end_offset(pair.follower->log), 12);
        pair_close(pair);
    }
}

/* The follower has ended it as the promoted leader, and an unclean election loses that marker. */
LOG_TEST(nor_one_that_a_cut_opens_again)
{
    struct pair pair = pair_with_compacted_transaction();
    struct partition_mirroring promoted = {.own_epoch = 2};
    struct buffer marker = {0};
    batch_build_control(&marker, 1, 0, &(struct control_record){CONTROL_ABORT, 0}, 1);
    copy_batch(pair.follower, marker, 10, 2);
    pair.follower->high_watermark = 11;
    lead(pair.leader, 3, promoted);
    lead(pair.leader, 3, promoted);
    assert_int_equal(follower_follows(pair, 1), ERR_NONE);
    assert_int_equal(log_end_offset(pair.follower->log), 10);
    assert_int_equal(log_last_stable_offset(pair.follower->log, 10), 10);
    pair_close(pair);
}

/* Its own compaction has removed the records, after the marker that the leader lacks. */
LOG_TEST(nor_one_that_only_the_producers_state_has)
{
    struct pair pair = pair_with_compacted_transaction();
    struct batch_header gone = {.base_offset = 2, .attributes = BATCH_TRANSACTIONAL};
    assert_int_equal(log_truncate_fully(pair.follower->log, 0), ERR_NONE);
    for (int offset = 0; offset < 10; offset += offset == 0 ? 4 : 2)
        source_sends(pair.follower, offset, -1, 0, false);
    producers_update((struct producers *)log_producers(pair.follower->log), &gone, 1);
    assert_int_equal(follower_follows(pair, 1), ERR_NONE);
    assert_int_equal(log_last_stable_offset(pair.follower->log, 10), 10);
    pair_close(pair);
}

/* A round that has not ended may have replaced older values by the records from offset 6 on. */
LOG_TEST(a_follower_that_loses_committed_records_of_a_closed_segment_copies_a_compacted_log_anew)
{
    for (int watermark = 6; watermark <= 8; watermark += 2) {
        struct pair pair = pair_open(6, 8, watermark);
        struct partition_state s = pair.leader->state;
        enum error_code err;
        s.isr_count = 1;
        pair.follower->config.log.compact_enabled = true;
        assert_int_equal(log_roll(pair.follower->log, 8, 1), ERR_NONE);
        assert_int_equal(partition_apply(pair.follower, &s, 1, &(struct partition_effects){0}), 0);
        (void)follower_fetches(pair, 1, &err);
        assert_int_equal(log_end_offset(pair.follower->log), watermark == 6 ? 6 : 0);
        pair_close(pair);
    }
}

LOG_TEST(a_follower_keeps_the_open_transactions_that_its_leader_has)
{
    struct pair pair = pair_open(10, 8, 8);
    pair.follower->config.log.compact_enabled = true;
    assert_int_equal(pair_converges(pair, 1), 8);
}

/* Each has filled the range as a leader, and an unclean election came between. */
LOG_TEST(a_follower_compares_the_lost_range_also_below_its_watermark)
{
    struct pair pair = pair_open(6, 6, 0);
    struct partition_read read;
    struct buffer ours = {0}, theirs = {0};
    struct partition_state s = pair.leader->state;
    s.leader = 2;
    s.mirror.lost_offset = 6;
    s.mirror.lost_end_offset = 12;
    s.mirror.wall_ms = -1;
    assert_int_equal(partition_apply(pair.follower, &s, 1, &(struct partition_effects){0}), 0);
    log_segments_from(pair.follower->log, 0).items[0]->max_timestamp = 0; /* its filler's time */
    lose(pair.leader, 6, 12);
    FOR_EACH (p, ((struct partition *[]){pair.leader, pair.follower}), 2) {
        assert_int_equal(source_offers(*p, 0).kind, NEED_NOTHING);
        (*p)->high_watermark = 14;
    }
    assert_int_equal(follower_follows(pair, 1), ERR_NONE);
    batches_of(pair.follower, 0, -1, INT32_MAX, &read, &ours);
    batches_of(pair.leader, 0, -1, INT32_MAX, &read, &theirs);
    assert_true(slice_equal(buffer_slice(&ours), buffer_slice(&theirs)));
    buffer_deinit(&ours);
    buffer_deinit(&theirs);
    pair_close(pair);
}

/* It has copied the offsets 2 and 3 after the source compacted them, and the leader before. */
static struct pair pair_with_thinner_follower(int records_left, int64_t watermark)
{
    struct pair pair = pair_open(0, 0, 0);
    for (int offset = 0; offset < 6; offset += 2) {
        struct batch_builder b;
        struct buffer thinned = {0};
        source_sends(pair.leader, offset, -1, 0, false);
        if (offset != 2)
            source_sends(pair.follower, offset, -1, 0, false);
        if (offset != 2 || records_left == 0)
            continue;
        batch_builder_init(&b);
        batch_builder_append(&b, 1, SLICE_NULL, SLICE("v"), SLICE_NULL, 0);
        b.header.last_offset_delta = 1;
        assert_int_equal(batch_builder_finish(&b, CODEC_NONE, 0, &thinned), 0);
        batch_builder_deinit(&b);
        copy_batch(pair.follower, thinned, offset, 0);
    }
    pair.follower->high_watermark = watermark;
    pair.follower->config.log.compact_enabled = true;
    return pair;
}

LOG_TEST(a_follower_that_can_be_spared_copies_uncommitted_records_that_only_its_leader_has)
{
    for (int i = 0; i < 2 * 3; i++) {
        bool committed = i / 2 == 1, eligible = i / 2 == 2;
        struct pair pair = pair_with_thinner_follower(i % 2, committed ? 4 : 2);
        bool keeps = committed || eligible;
        pair.leader->state.eligible = eligible;
        if (!keeps)
            assert_int_equal(follower_follows(pair, 3), ERR_OPERATION_NOT_ATTEMPTED);
        assert_int_equal(follower_follows(pair, 1), ERR_NONE);
        assert_int_equal(log_end_offset(pair.follower->log), 6);
        assert_int_equal(log_size_bytes(pair.follower->log) < log_size_bytes(pair.leader->log),
                         keeps);
        pair_close(pair);
    }
}

/* It has noted purges that it has yet to copy. An unclean election has ended that history. */
LOG_TEST(only_the_watermark_proves_that_a_member_of_the_isr_lacks_no_tombstone)
{
    for (int i = 0; i < 4; i++) {
        bool mirrored = i & 1, behind = i & 2;
        struct pair pair = pair_open(10, 8, 8);
        struct partition_effects fx = {0};
        lead(pair.leader, 3, mirrored ? FOLLOWS : (struct partition_mirroring){0});
        assert_int_equal(partition_apply(pair.follower, &pair.leader->state, 1, &fx), ERR_NONE);
        assert_int_equal(purges_store(pair.follower, 20), ERR_NONE);
        struct fetched answer = {.leader_epoch = partition_leader_epoch(pair.leader),
                                 .records = SLICE("batch"),
                                 .high_watermark = behind ? 30 : 8};
        assert_int_equal(purges_follow(pair.follower, &answer, (struct log_purges){0}, &fx),
                         behind ? ERR_OPERATION_NOT_ATTEMPTED : ERR_NONE);
        assert_int_equal(log_end_offset(pair.follower->log), 8);
        pair_close(pair);
    }
}

/* The leader may have added it to the ISR already. */
LOG_TEST(a_copy_of_the_present_leader_that_has_reached_the_watermark_goes_on_after_a_purge)
{
    for (int i = 0; i < 3; i++) { /* such a copy, one that is behind, and one of another leader */
        struct pair pair = pair_open(10, 8, 8);
        struct partition_effects fx = {0};
        lead(pair.leader, 1, FOLLOWS);
        assert_int_equal(partition_apply(pair.follower, &pair.leader->state, 1, &fx), ERR_NONE);
        struct fetched answer = {.leader_epoch = partition_leader_epoch(pair.leader),
                                 .records = SLICE("batch"),
                                 .high_watermark = i == 1 ? 10 : 8};
        pair.follower->copy = (struct partition_copy){true, answer.leader_epoch - (i == 2), 0};
        assert_int_equal(purges_follow(pair.follower, &answer, (struct log_purges){20, 1}, &fx), 0);
        assert_int_equal(log_end_offset(pair.follower->log), i == 0 ? 8 : 0);
        pair_close(pair);
    }
}

/* It has restarted during a first copy, and can be elected with whatever it has. */
LOG_TEST(an_eligible_follower_of_a_mirror_keeps_a_copy_that_began_after_the_leaders_purges)
{
    enum { KEEPS, NOT_ELIGIBLE, BEHIND, OLDER_COPY, HALF_CUT, CASES };
    for (int i = 0; i < CASES; i++) {
        struct pair pair = pair_open(10, 8, 8);
        struct partition_effects fx = {0};
        lead(pair.leader, 1, FOLLOWS);
        pair.leader->state.eligible = i != NOT_ELIGIBLE;
        assert_int_equal(partition_apply(pair.follower, &pair.leader->state, 1, &fx), ERR_NONE);
        int64_t noted = i == OLDER_COPY ? 0 : i == HALF_CUT ? 21 : 20;
        assert_int_equal(purges_store(pair.follower, noted), ERR_NONE);
        struct fetched answer = {.leader_epoch = partition_leader_epoch(pair.leader),
                                 .records = SLICE("batch"),
                                 .high_watermark = i == BEHIND ? 10 : 8};
        assert_int_equal(purges_follow(pair.follower, &answer, (struct log_purges){20, 1}, &fx), 0);
        assert_int_equal(log_end_offset(pair.follower->log), i == KEEPS ? 8 : 0);
        pair_close(pair);
    }
}

LOG_TEST(a_stale_follower_empties_its_log_before_it_tells_a_position)
{
    struct pair pair = pair_open(10, 8, 0);
    struct partition_state s = pair.leader->state;
    struct partition_effects fx = {0};
    struct partition_read read;
    struct fetched answer = {0};
    int64_t offset;
    int32_t epoch;
    s.isr_count = 1;
    assert_int_equal(purges_store(pair.leader, 20), ERR_NONE); /* it copies the source anew */
    assert_int_equal(partition_apply(pair.follower, &s, 1, &fx), ERR_NONE);
    assert_true(partition_fetch_position(pair.follower, &offset, &epoch, &answer.leader_epoch));
    batches_of(pair.leader, offset, epoch, 1, &read, nullptr);
    answer.diverging_epoch = read.diverging_epoch;
    assert_int_equal(purges_follow(pair.follower, &answer, read.log.purges, &fx), ERR_NONE);
    assert_int_equal(log_end_offset(pair.follower->log), 0);
    assert_int_equal(pair_converges(pair, 1), 0);
}

/* It has the offsets 0 to 9 with open transactions, and has missed an unclean election. */
static struct pair follower_gets(int64_t start_offset, struct fetched answer)
{
    struct pair pair = pair_open(0, 10, 10);
    struct partition_effects fx = {0};
    lead(pair.leader, 1, (struct partition_mirroring){0});
    answer.leader_epoch = partition_leader_epoch(pair.leader);
    assert_int_equal(log_raise_start(pair.follower->log, start_offset), ERR_NONE);
    assert_int_equal(partition_apply(pair.follower, &pair.leader->state, 1, &fx), ERR_NONE);
    assert_int_equal(partition_fetched(pair.follower, &answer, 1, &fx), ERR_NONE);
    return pair;
}

LOG_TEST(a_follower_copies_new_records_at_offsets_that_it_had_deleted)
{
    struct pair pair = follower_gets(8, (struct fetched){.diverging_end_offset = 4});
    assert_int_equal(log_end_offset(pair.follower->log), 4);
    pair_close(pair);
}

LOG_TEST(a_follower_keeps_no_transaction_of_a_history_that_the_leader_cannot_confirm)
{
    struct pair pair = follower_gets(0, (struct fetched){.error_code = ERR_OFFSET_OUT_OF_RANGE,
                                                         .high_watermark = 6,
                                                         .log_start_offset = 6,
                                                         .diverging_epoch = -1});
    assert_int_equal(log_end_offset(pair.follower->log), 6);
    assert_int_equal(producers_first_open(log_producers(pair.follower->log)), INT64_MAX);
    pair_close(pair);
}

LOG_TEST(nor_the_start_of_such_a_history_if_the_cut_takes_all_its_batches)
{
    struct pair pair = follower_gets(6, (struct fetched){.error_code = ERR_OFFSET_OUT_OF_RANGE,
                                                         .high_watermark = 7,
                                                         .diverging_epoch = -1});
    assert_int_equal(log_end_offset(pair.follower->log), 0);
    pair_close(pair);
}

/* It may lead next, and a replica that returns then has to begin anew. */
LOG_TEST(a_new_follower_learns_the_purges_of_an_emptied_leader_before_it_tells_a_position)
{
    struct pair pair = pair_open(0, 0, 0);
    struct partition_effects fx = {0};
    struct partition_read read;
    struct fetched answer = {.diverging_epoch = -1};
    int64_t offset;
    int32_t epoch;
    pair.follower->config.log.compact_enabled = true;
    assert_int_equal(purges_store(pair.leader, 20), ERR_NONE);
    assert_int_equal(partition_apply(pair.follower, &pair.leader->state, 1, &fx), ERR_NONE);
    assert_true(partition_fetch_position(pair.follower, &offset, &epoch, &answer.leader_epoch));
    answer.error_code = partition_read(pair.leader, offset, epoch, READ_TO_LOG_END, 1, true, &read);
    assert_int_equal(purges_follow(pair.follower, &answer, read.log.purges, &fx), ERR_NONE);
    assert_int_equal(partition_fetched(pair.follower, &answer, 1, &fx), ERR_NONE);
    assert_int_equal(log_purges(pair.follower->log).end_offset, 20);
    assert_int_equal(pair_converges(pair, 1), 0);
}

/* The leader may have copied more when the next fetch comes, and would then take its position. */
LOG_TEST(a_follower_believes_a_leader_that_knows_none_of_its_epochs)
{
    struct pair pair = pair_open(0, 8, 0);
    struct partition_effects fx = {0};
    struct fetched answer = {.error_code = ERR_OFFSET_OUT_OF_RANGE,
                             .leader_epoch = partition_leader_epoch(pair.leader),
                             .diverging_epoch = -1};
    assert_int_equal(partition_apply(pair.follower, &pair.leader->state, 1, &fx), ERR_NONE);
    assert_int_equal(partition_fetched(pair.follower, &answer, 1, &fx), ERR_NONE);
    assert_int_equal(log_end_offset(pair.follower->log), 0);
    source_sends(pair.leader, 0, -1, 0, false);
    assert_int_equal(pair_converges(pair, 1), 0);
}

LOG_TEST(a_refused_comparison_cuts_nothing_if_its_records_have_left_the_disk_meanwhile)
{
    struct pair pair = pair_open(8, 8, 8);
    struct partition_effects fx = {0};
    struct fetched answer = {.error_code = ERR_OFFSET_OUT_OF_RANGE,
                             .leader_epoch = partition_leader_epoch(pair.leader),
                             .high_watermark = 8,
                             .diverging_epoch = -1};
    assert_int_equal(partition_apply(pair.follower, &pair.leader->state, 1, &fx), ERR_NONE);
    assert_true(partition_is_comparing(pair.follower));
    assert_int_equal(log_raise_start(pair.follower->log, 8), ERR_NONE);
    assert_int_equal(partition_fetched(pair.follower, &answer, 1, &fx), ERR_NONE);
    assert_int_equal(log_end_offset(pair.follower->log), 8);
    pair_close(pair);
}

/* The follower has the offsets 0 to 9, and their epochs are confirmed. */
static struct pair pair_with_store(int64_t watermark, int isr_count, int64_t lost_end_offset)
{
    struct pair pair = pair_open(10, 10, watermark);
    lead(pair.leader, isr_count, FOLLOWS);
    assert_int_equal(follower_follows(pair, isr_count), ERR_NONE);
    pair.follower->state.mirror.lost_offset = MAX(lost_end_offset - 2, 0);
    pair.follower->state.mirror.lost_end_offset = lost_end_offset;
    pair.follower->tier.end_offset = 8;
    partition_compare_begin(pair.follower);
    pair.follower->compare.step = COMPARE_BATCHES;
    return pair;
}

/* Returns the offset of the follower's next fetch. */
static int64_t sent_to_tail(struct pair pair, int64_t tail_offset, enum error_code expected)
{
    int64_t offset;
    struct fetched answer = {.error_code = ERR_OFFSET_MOVED_TO_TIERED_STORAGE,
                             .leader_epoch = partition_leader_epoch(pair.follower),
                             .diverging_epoch = -1,
                             .tail_offset = tail_offset};
    assert_int_equal(partition_fetched(pair.follower, &answer, 1, &(struct partition_effects){0}),
                     expected);
    assert_true(partition_fetch_position(pair.follower, &offset, &(int32_t){0}, &(int32_t){0}));
    return offset;
}

static int find_first_segment(void *size, const char *name)
{
    char path[FS_PATH_MAX];
    struct stat st;
    snprintf(path, sizeof(path), "%s/%s/00000000000000000000.log", test_folder, name);
    if (strstr(name, "-stray") != nullptr && stat(path, &st) == 0)
        *(int64_t *)size = st.st_size;
    return 0;
}

/* The store may have lost an object, so nothing is deleted. A full answer names no tail. */
LOG_TEST(after_a_lost_range_a_follower_sets_aside_what_it_cannot_compare)
{
    enum { BEHIND, NO_LOSS, COMMITTED, IN_ISR, ELIGIBLE, CASES };
    for (int k = 0; k < 2 * CASES; k++) {
        int i = k / 2;
        struct pair pair =
            pair_with_store(i == COMMITTED ? 8 : 4, i == IN_ISR ? 3 : 1, i == NO_LOSS ? 0 : 20);
        int64_t size = log_size_bytes(pair.follower->log), aside = 0;
        pair.follower->state.eligible = i == ELIGIBLE;
        assert_int_equal(sent_to_tail(pair, k % 2 ? 8 : -1, ERR_NONE), i == BEHIND ? 0 : 8);
        assert_int_equal(log_end_offset(pair.follower->log), i == BEHIND ? 0 : 10);
        assert_int_equal(fs_real.list(nullptr, test_folder, find_first_segment, &aside), 0);
        assert_int_equal(aside, i == BEHIND ? size : 0);
        pair_close(pair);
    }
}

LOG_TEST(metadata_from_before_the_upload_does_not_tell_whether_it_is_committed)
{
    struct pair pair = pair_with_store(4, 3, 20);
    assert_int_equal(sent_to_tail(pair, 10, ERR_NONE), 8);
    assert_int_equal(sent_to_tail(pair, 10, ERR_OFFSET_MOVED_TO_TIERED_STORAGE), 8);
    pair_close(pair);
}

/* The leader's disk may begin before the tail. */
LOG_TEST(an_old_range_in_the_store_does_not_end_the_comparison_at_the_watermark)
{
    struct pair pair = pair_with_store(6, 1, 2);
    assert_int_equal(sent_to_tail(pair, 8, ERR_NONE), 5);
    pair_close(pair);
}

/* Its next position would let it join the ISR, just before the next records empty its log. */
LOG_TEST(a_follower_that_is_cut_below_its_purges_begins_anew_at_once)
{
    for (int i = 0; i < 4; i++) {
        bool diverges = i & 1, purged = i & 2;
        struct pair pair = pair_open(0, 10, 0);
        struct partition_effects fx = {0};
        lead(pair.leader, 1, (struct partition_mirroring){0});
        struct fetched answer = {.error_code = diverges ? ERR_NONE : ERR_OFFSET_OUT_OF_RANGE,
                                 .leader_epoch = partition_leader_epoch(pair.leader),
                                 .high_watermark = 8,
                                 .diverging_epoch = diverges ? 0 : -1,
                                 .diverging_end_offset = 8};
        assert_int_equal(purges_store(pair.follower, purged ? 10 : 8), ERR_NONE);
        assert_int_equal(partition_apply(pair.follower, &pair.leader->state, 1, &fx), ERR_NONE);
        assert_int_equal(partition_fetched(pair.follower, &answer, 1, &fx), ERR_NONE);
        assert_int_equal(log_end_offset(pair.follower->log), purged ? 0 : 8);
        pair_close(pair);
    }
}

LOG_TEST(a_follower_whose_records_are_all_in_the_store_begins_anew_only_for_an_open_transaction)
{
    for (int open = 0; open < 2; open++) {
        struct pair pair = pair_open(0, 0, 0);
        struct partition_effects fx = {0};
        source_sends(pair.follower, 0, 1, 0, open);
        pair.follower->high_watermark = 2;
        assert_int_equal(log_raise_start(pair.follower->log, 2), ERR_NONE);
        lead(pair.leader, 1, (struct partition_mirroring){0});
        assert_int_equal(partition_apply(pair.follower, &pair.leader->state, 1, &fx), ERR_NONE);
        pair.follower->tier.end_offset = 2;
        struct fetched answer = {.leader_epoch = partition_leader_epoch(pair.leader),
                                 .records = SLICE("batch"),
                                 .high_watermark = 20};
        assert_int_equal(purges_follow(pair.follower, &answer, (struct log_purges){20, 1}, &fx), 0);
        assert_int_equal(log_end_offset(pair.follower->log), open ? 0 : 2);
        pair_close(pair);
    }
}

/* The leader has copied the gap from 2 to 4, so its first epoch ends earlier. */
LOG_TEST(a_gap_at_the_end_of_an_epoch_is_no_other_history)
{
    struct pair pair = pair_open(0, 0, 0);
    for (int offset = 0; offset < 8; offset += 2) {
        copy_batch(pair.follower, batch_of(-1, 0, false, 1), offset, offset / 4);
        if (offset != 2)
            copy_batch(pair.leader, batch_of(-1, 0, false, 1), offset, offset / 4);
    }
    pair.follower->high_watermark = 5;
    pair.follower->config.log.compact_enabled = true;
    lead(pair.leader, 3, FOLLOWS);
    assert_int_equal(follower_follows(pair, 3), ERR_NONE);
    assert_int_equal(log_truncations(pair.follower->log), 0);
    pair_close(pair);
}

/* No checksum covers a batch's leader epoch. */
LOG_TEST(nor_is_a_batch_that_differs_only_in_its_epoch)
{
    struct pair pair = pair_open(0, 0, 0);
    struct buffer damaged = batch_of(-1, 0, false, 1);
    copy_batch(pair.follower, batch_of(-1, 0, false, 1), 0, 1);
    batch_set_offset_and_epoch(damaged.data, 0, 0);
    assert_int_equal(
        partition_apply(pair.follower, &pair.leader->state, 1, &(struct partition_effects){0}),
        ERR_NONE);
    assert_int_equal(partition_compare_records(pair.follower, 0, buffer_slice(&damaged), 1,
                                               &(struct partition_effects){0}),
                     ERR_NONE);
    assert_int_equal(log_end_offset(pair.follower->log), 2);
    buffer_deinit(&damaged);
    pair_close(pair);
}
