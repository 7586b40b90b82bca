/* The states of mirrored topics, and that the database gives each of them back. */
#include "coord/image/image_mirrors.h"
#include "proto/base/map.h"
#include "stored_kit.h"

constexpr int ANY_STATE = 0x7f;

static const struct uuid A = {{1}}, B = {{2}}, AT_SOURCE = {{9}};

static enum error_code create(struct node *n, const char *name, const char *cluster_id)
{
    struct image_config id = {SLICE(MIRROR_CLUSTER_ID), slice_from_text(cluster_id)};
    return RUN(n, create_mirror, slice_from_text(name), &id, 1);
}

static enum error_code follow(struct node *n, const char *name, struct uuid id, int32_t partitions)
{
    struct create_topic topic = {.name = slice_from_text(name),
                                 .topic_id = id,
                                 .partitions = partitions,
                                 .replication_factor = 1};
    return RUN(n, mirror_topic, SLICE("old"), AT_SOURCE, 7, 1, topic);
}

static enum error_code change(struct node *n, int8_t state, int64_t attempt,
                              struct command_mirrored *topics, int32_t count)
{
    return RUN(n, change_mirrored, SLICE("old"), ANY_STATE, state, SLICE("why"), 5, attempt, 100,
               false, topics, count);
}

static enum error_code note(struct node *n, int8_t kind, int32_t leader_epoch, int32_t epoch,
                            int64_t offset, int64_t end_offset)
{
    struct mirror_note one = {kind, A, 0, leader_epoch, epoch, offset, end_offset};
    assert_int_equal(RUN(n, note_mirrored, &one, 1), ERR_NONE);
    return command_value_error(kit_value(&n->k), 0);
}

static const struct image_topic *topic(struct node *n, struct uuid id)
{
    return image_find_topic_by_id(kit_image(&n->k), id);
}

static int32_t epoch(struct node *n)
{
    return topic(n, A)->partitions[0].leader_epoch;
}

static int set_up(void **state)
{
    struct node *n = *state = node_new();
    assert_int_equal(create(n, "old", "source"), ERR_NONE);
    assert_int_equal(follow(n, "a", A, 1), ERR_NONE);
    assert_int_equal(follow(n, "b", B, 1), ERR_NONE);
    return 0;
}

#define KIT_TEST(name) TEST_WITH(name, set_up, tear_down)

KIT_TEST(the_epoch_stays_above_the_sources)
{
    struct node *n = *state;
    int32_t first = epoch(n);
    assert_true(first > 7);
    assert_int_equal(note(n, MIRROR_NOTE_EPOCH, first, first - 1, 0, 0), ERR_NONE);
    assert_int_equal(epoch(n), first);
    assert_int_equal(note(n, MIRROR_NOTE_EPOCH, first, first, 0, 0), ERR_NONE);
    assert_true(epoch(n) > first);
    assert_int_equal(note(n, MIRROR_NOTE_CUT, first, 0, 3, 0), ERR_FENCED_LEADER_EPOCH);
    assert_int_equal(note(n, MIRROR_NOTE_EPOCH, -1, INT32_MAX, 0, 0), ERR_INVALID_REQUEST);
    assert_int_equal(follow(n, "a", A, 2), ERR_NONE);
    assert_true(topic(n, A)->partitions[1].leader_epoch > 7);
}

KIT_TEST(lost_ranges_join_and_a_cut_below_them_forgets_them)
{
    struct node *n = *state;
    assert_int_equal(note(n, MIRROR_NOTE_LOST, -1, 0, 5, 10), ERR_NONE);
    assert_int_equal(note(n, MIRROR_NOTE_LOST, -1, 0, 10, 20), ERR_NONE);
    assert_int_equal(note(n, MIRROR_NOTE_HOLD, -1, 0, 4, 0), ERR_NONE);
    struct mirror_partition p = topic_mirror_partition(topic(n, A), 0);
    assert_true(p.lost_offset == 5 && p.lost_end_offset == 20 && p.held_offset == 4);
    assert_int_equal(note(n, MIRROR_NOTE_CUT, -1, 0, 15, 0), ERR_NONE);
    assert_int_equal(topic_mirror_partition(topic(n, A), 0).lost_end_offset, 0);
}

KIT_TEST(a_lost_range_may_begin_earlier_but_not_later)
{
    struct node *n = *state;
    assert_int_equal(note(n, MIRROR_NOTE_LOST, -1, 0, 5, 10), ERR_NONE);
    int32_t before = epoch(n);
    assert_int_equal(note(n, MIRROR_NOTE_LOST, -1, 0, 3, 10), ERR_NONE);
    assert_int_equal(note(n, MIRROR_NOTE_LOST, -1, 0, 4, 10), ERR_NONE);
    assert_int_equal(topic_mirror_partition(topic(n, A), 0).lost_offset, 3);
    assert_int_equal(epoch(n), before + 1);
}

KIT_TEST(the_end_of_a_failback_is_raised_while_a_topic_follows)
{
    struct node *n = *state;
    struct command_mirror_end end = {.offset = 10, .epoch = 7};
    struct command_mirrored a = {A, AT_SOURCE, &end, 1};
    assert_int_equal(note(n, MIRROR_NOTE_END, -1, 8, 12, 0), ERR_INVALID_REQUEST);
    assert_int_equal(change(n, MIRROR_PROMOTED, 0, &a, 1), ERR_NONE);
    end.own_epoch = epoch(n) + 1;
    assert_int_equal(change(n, MIRROR_FOLLOWING, 0, &a, 1), ERR_NONE);
    assert_int_equal(note(n, MIRROR_NOTE_END, -1, 8, 9, 0), ERR_INVALID_REQUEST);
    assert_int_equal(note(n, MIRROR_NOTE_END, -1, end.own_epoch, 12, 0), ERR_INVALID_REQUEST);
    assert_int_equal(note(n, MIRROR_NOTE_END, -1, 8, 12, 0), ERR_NONE);
    struct mirror_partition p = topic_mirror_partition(topic(n, A), 0);
    assert_true(p.end_offset == 12 && p.end_epoch == 8);
}

KIT_TEST(a_copy_notes_only_that_its_source_was_empty)
{
    struct node *n = *state;
    assert_int_equal(note(n, MIRROR_NOTE_END, -1, -1, 1, 0), ERR_INVALID_REQUEST);
    assert_int_equal(note(n, MIRROR_NOTE_END, -1, 0, 0, 0), ERR_INVALID_REQUEST);
    assert_int_equal(note(n, MIRROR_NOTE_END, -1, -1, 0, 0), ERR_NONE);
    assert_int_equal(topic_mirror_partition(topic(n, A), 0).end_offset, 0);
    assert_int_equal(change(n, MIRROR_PROMOTED, 0, &(struct command_mirrored){.topic_id = A}, 1),
                     ERR_NONE);
    assert_int_equal(topic_mirror_partition(topic(n, A), 0).end_offset, -1);
}

KIT_TEST(a_promotion_takes_all_topics_or_none)
{
    struct node *n = *state;
    struct command_mirror_end end = {.offset = 10, .epoch = 7};
    struct command_mirrored both[] = {{.topic_id = A, .ends = &end, .ends_count = 1},
                                      {.topic_id = B}};
    int32_t first = epoch(n);
    assert_int_equal(change(n, MIRROR_CLOSING, 1, &both[0], 1), ERR_NONE);
    assert_int_equal(change(n, MIRROR_CLOSING, 2, &both[1], 1), ERR_NONE);
    assert_int_equal(change(n, MIRROR_PROMOTED, 1, both, 2), ERR_INVALID_REQUEST);
    assert_int_equal(topic_mirror_state(topic(n, A)), MIRROR_CLOSING);
    assert_int_equal(change(n, MIRROR_PROMOTED, 1, both, 1), ERR_NONE);
    struct mirror_partition p = topic_mirror_partition(topic(n, A), 0);
    assert_true(p.end_offset == 10 && p.end_epoch == 7 && p.own_epoch == epoch(n));
    assert_int_equal(epoch(n), first + MIRROR_EPOCHS_PROMOTED);
    assert_int_equal(note(n, MIRROR_NOTE_CUT, -1, 0, 3, 0), ERR_INVALID_REQUEST);
}

KIT_TEST(a_topic_follows_again_only_if_no_epoch_was_used_twice)
{
    struct node *n = *state;
    struct command_mirror_end end = {.offset = 10, .epoch = 7, .commits = SLICE("12345678")};
    struct command_mirrored a = {A, AT_SOURCE, &end, 1};
    assert_int_equal(change(n, MIRROR_PROMOTED, 0, &a, 1), ERR_NONE);
    assert_int_equal(change(n, MIRROR_SEALED, 1, &a, 1), ERR_NONE);
    end.own_epoch = epoch(n);
    assert_int_equal(change(n, MIRROR_FOLLOWING, 0, &a, 1), ERR_INVALID_REQUEST);
    end.own_epoch++;
    assert_int_equal(change(n, MIRROR_FOLLOWING, 0, &a, 1), ERR_NONE);
    assert_true(epoch(n) > end.own_epoch && topic_mirror_partition(topic(n, A), 0).cuts);
}

KIT_TEST(a_mirror_with_topics_is_deleted_only_by_stopping_them)
{
    struct node *n = *state;
    assert_int_equal(create(n, "old", "other"), ERR_DUPLICATE_RESOURCE);
    assert_int_equal(create(n, "self", "c"), ERR_INVALID_REQUEST);
    assert_int_equal(RUN(n, put_mirror_point, SLICE("old"), SLICE("point")), ERR_NONE);
    assert_int_equal(RUN(n, delete_mirror, SLICE("old"), false, 9), ERR_INVALID_REQUEST);
    assert_int_equal(RUN(n, delete_topic, B), ERR_NONE);
    assert_int_equal(RUN(n, delete_mirror, SLICE("old"), true, 9), ERR_NONE);
    assert_int_equal(topic_mirror_state(topic(n, A)), MIRROR_STOPPED);
    assert_int_equal(change(n, MIRROR_PROMOTED, 0, &(struct command_mirrored){.topic_id = A}, 1),
                     ERR_NONE);
}

static struct command_txn_value init(struct node *n, const char *id)
{
    assert_int_equal(RUN(n, init_txn_producer, slice_from_text(id), 1000, -1, -1, 1, 0), ERR_NONE);
    return command_value_txn(kit_value(&n->k));
}

KIT_TEST(an_imported_id_gets_a_producer_id_of_this_cluster_and_keeps_it)
{
    struct node *n = *state;
    struct command_imported_txn in = {{SLICE("t"), 7, 3}, 1000};
    assert_int_equal(RUN(n, import_txns, 1, -1, true, &in, 1), ERR_NONE);
    int64_t own = init(n, "t").producer_id;
    assert_true(own >> PRODUCER_RANGE_BITS > 0);
    assert_int_equal(RUN(n, init_txn_producer, SLICE("t"), 1000, 7, 3, 1, 0), ERR_PRODUCER_FENCED);
    assert_int_equal(RUN(n, import_txns, 1, -1, true, &in, 1), ERR_NONE);
    assert_int_equal(init(n, "t").producer_id, own);
}

static int64_t range_with(const char *own_id, const char *source_id)
{
    struct kit k;
    struct image_config id = {SLICE(MIRROR_CLUSTER_ID), slice_from_text(source_id)};
    struct form_cluster form = {.cluster_id = slice_from_text(own_id), .level = LEVEL_NOW};
    struct create_mirror mirror = {SLICE("m"), &id, 1};
    kit_init(&k);
    assert_int_equal(KIT_RUN(&k, form_cluster, &form), ERR_NONE);
    assert_int_equal(KIT_RUN(&k, create_mirror, &mirror), ERR_NONE);
    int64_t range = metadata_next_producer_id(k.m) >> PRODUCER_RANGE_BITS;
    kit_deinit(&k);
    return range;
}

TEST(two_sites_whose_ids_give_one_range_get_different_ones)
{
    char other[16] = "0";
    for (int i = 1; hash_bytes(slice_from_text(other)) % PRODUCER_RANGES !=
                    hash_bytes(SLICE("c")) % PRODUCER_RANGES;
         i++)
        snprintf(other, sizeof(other), "%d", i);
    assert_int_not_equal(range_with("c", other), range_with(other, "c"));
}
